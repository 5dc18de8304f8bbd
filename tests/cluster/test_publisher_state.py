"""Publishers beside different members number their messages identically, however late their journals begin."""

from dataclasses import replace

import pytest

from seriatim.errors import RecorderFailed
from seriatim.journal.format.layout import scan
from seriatim.marketdata import Publisher
from tests.cluster.member_journals import BLOCKS, Members
from tests.cluster.member_publishers import config, publish, state_from_the_start, store_truncated

pytestmark = [pytest.mark.system, pytest.mark.usefixtures("name_publishers")]


@pytest.mark.parametrize("snapshot_index", [None, pytest.param(10, marks=pytest.mark.smoke), 30])
def test_a_publisher_whose_journal_begins_at_a_snapshot_continues_the_feed_of_another(
    members: Members, snapshot_index: int | None
):
    """The other publisher has either no snapshot, or a snapshot from before or after this journal's first block."""
    store_truncated(members, 1)
    if snapshot_index:
        members.store(2, snapshot_index)
        publish(config(members, 2))
        assert scan(config(members, 2).log).snapshots == [snapshot_index]
    members.store(2, BLOCKS, snapshot_index or 0)
    if snapshot_index:
        members.truncate(2, 11)
    members.serve(2)
    assert publish(config(members, 1)) == state_from_the_start(members)


def test_the_first_publisher_begins_a_feed_if_none_has_one_and_the_others_wait_for_it(members: Members):
    for member in (1, 2, 3):
        store_truncated(members, member)
    for member in (1, 2):
        members.serve(member)
    for member in (1, 2):  # member 3 may have a feed
        with pytest.raises(RecorderFailed, match="waiting for another member"):
            Publisher(config(members, member), stopped=iter([False, True]).__next__).start()
    members.serve(3)
    members.wait_served()
    with pytest.raises(RecorderFailed, match="waiting for another member"):
        Publisher(config(members, 2), stopped=iter([False, True]).__next__).start()
    first = publish(config(members, 1))
    assert publish(config(members, 2)) == first != state_from_the_start(members)
    assert publish(replace(config(members, 3), cluster=None)) != first

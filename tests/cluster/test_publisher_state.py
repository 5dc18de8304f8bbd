"""Publishers beside different members number their messages identically, however late their journals begin."""

from dataclasses import replace

import pytest

from seriatim.cluster.admin.addresses import publisher_settings
from seriatim.errors import RecorderFailed
from seriatim.journal.format.layout import scan
from seriatim.marketdata import MarketReplica, Publisher, PublisherConfig
from seriatim.marketdata.settings import feed_of
from tests.cluster.test_catch_up import BLOCKS, KEY, Members, log, members

pytestmark = pytest.mark.system

__all__ = ["log", "members"]  # fixtures


@pytest.fixture(autouse=True)
def name_publishers(members: Members) -> None:
    """Add publisher channels to the cluster file. The tests never open them."""
    text = members.file.read_text()
    for member in (1, 2, 3):
        keys = "".join(f'{key} = "{value}"\n' for key, value in publisher_settings("127.0.0.1", 2 * member).items())
        text = text.replace(f"[member.{member}]\n", f"[member.{member}]\n{keys}")
    members.file.write_text(text)


def config(members: Members, member: int) -> PublisherConfig:
    journal = members.journal(member)
    folder = journal.parent
    settings = {"aeron_dir": str(folder / "no-driver"), "key": KEY, "segment_bytes": 1 << 20, "cluster": members.file}
    return PublisherConfig(journal=journal, log=folder / "public", **settings)


def publish(settings: PublisherConfig) -> bytes:
    """Catch up, take a snapshot, and return the heartbeat, the books with their statistics, and the bars."""
    with Publisher(settings) as publisher:
        publisher.catch_up()
        publisher.snapshots.take(market := publisher._market)
        return state_of(market)


def state_of(market: MarketReplica) -> bytes:
    return market.heartbeat().data.tobytes() + market.snapshot(0).data.tobytes() + market.price_history()


def state_from_the_start(members: Members) -> bytes:
    with MarketReplica(feed_of(members.cluster.cluster_id)) as market:
        for block in members.log:
            market.apply_with_packets(block)
        return state_of(market)


def store_truncated(members: Members, member: int) -> None:
    members.store(member, BLOCKS)
    members.truncate(member, 21, 25)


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

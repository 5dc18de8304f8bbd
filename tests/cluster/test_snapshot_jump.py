"""The recorder and the publisher of a member that continues from a snapshot, because the others have truncated."""

import pytest

from seriatim.config import RecorderConfig
from seriatim.errors import PositionGone
from seriatim.journal import Block, HistoryTruncated
from seriatim.journal.format.layout import snapshot_path
from seriatim.marketdata import Publisher
from seriatim.recorder import Recorder
from seriatim.recorder.builder.log_builder import LogBuilder
from seriatim.recorder.event_log import EventLog
from seriatim.recorder.event_log.layout import segments
from tests.cluster.member_journals import BLOCKS, KEY, Members
from tests.cluster.member_publishers import config, publish, state_from_the_start
from tests.waiting import wait_for

pytestmark = [pytest.mark.system, pytest.mark.usefixtures("name_publishers")]


SNAPSHOT_INDEX = 25


def recorder_config(members: Members, member: int) -> RecorderConfig:
    journal = members.journal(member)
    settings = {"aeron_dir": str(journal.parent / "no-driver"), "key": KEY, "segment_bytes": 1 << 20}
    return RecorderConfig(journal=journal, log=journal.parent / "events", **settings)


def catch_up_from_snapshot(members: Members) -> None:
    """Extend and truncate member 2's journal, so that member 1 catches up from a snapshot."""
    members.store(2, SNAPSHOT_INDEX)
    publish(config(members, 2))
    with Recorder(recorder_config(members, 2)) as recorder:
        recorder.catch_up()
        recorder.snapshots.take(recorder._replica)
    members.store(2, BLOCKS, SNAPSHOT_INDEX)
    members.truncate(2, 21)
    members.serve(2)
    members.wait_served(2)
    members.catch_up()


def run_until_history_truncated(members: Members, builder: LogBuilder) -> None:
    with builder:
        builder.catch_up()
        if builder.state.index:
            builder.snapshots.take(builder._replica)
        catch_up_from_snapshot(members)
        with pytest.raises(HistoryTruncated, match=f"Start the {builder.service_name} again"):
            wait_for(builder.do_work)


@pytest.mark.parametrize("stored", [0, 10])
def test_a_publisher_exits_and_continues_the_feed_after_a_restart(members: Members, stored: int):
    members.store(1, stored)
    run_until_history_truncated(members, Publisher(config(members, 1)))
    for _ in range(2):
        assert publish(config(members, 1)) == state_from_the_start(members)


@pytest.mark.parametrize("stored", [0, 10])
def test_a_recorder_exits_and_begins_a_new_log_after_a_restart(members: Members, stored: int):
    members.store(1, stored)
    settings = recorder_config(members, 1)
    run_until_history_truncated(members, Recorder(settings))
    for _ in range(2):
        with Recorder(settings) as recorder:
            recorder.catch_up()
            assert recorder.state.index == BLOCKS
    with EventLog(settings.log) as events:
        assert events.first_seq == Block(members.log[SNAPSHOT_INDEX]).first_seq
        with pytest.raises(HistoryTruncated):
            events.at(1)
    if stored:
        (folder,) = {path.parent for path in settings.log.glob("*/**/*.lmdb")}
        with EventLog(folder) as old:
            assert (old.first_seq, old.next_seq) == (1, Block(members.log[stored]).first_seq)


def test_a_recorder_keeps_its_log_if_no_snapshot_can_begin_a_new_one(members: Members):
    members.store(1, 10)
    settings = recorder_config(members, 1)
    run_until_history_truncated(members, Recorder(settings))
    snapshot_path(members.own, SNAPSHOT_INDEX).unlink()
    with pytest.raises(PositionGone):
        Recorder(settings).start()
    assert segments(settings.log) == [1]

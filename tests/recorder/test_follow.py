"""Following on the node's host: joining under load, restarts, truncation, rewinding."""

from pathlib import Path
from typing import Any

import numpy as np
import pytest

import seriatim
from seriatim.client import Client
from seriatim.config import ClientConfig
from seriatim.errors import ConfigError, FollowerBehind, LogRewound, PositionGone
from seriatim.journal import HistoryTruncated
from seriatim.journal.format.layout import segment_path
from seriatim.journal.storage.bounds import first_after_epoch, journal_end
from seriatim.recorder.event_log.layout import segments
from seriatim.recorder.follow import Follower, SequencedCommand
from seriatim.schemas import NewOrder, OpenEpoch
from seriatim.venue.supervisor.node import SupervisedNode
from tests.bus.bus_help import (
    NO_IDLE_TICKS_NS,
    SMALL_SEGMENTS,
    external_driver,
    flow,
    instrument,
    order,
    send_all,
    stamped,
)
from tests.recorder.recorder_help import WatchedRecorder, remove_segments, replayed_events, take_until
from tests.venue import ThreadedVenue
from tests.waiting import TIMEOUT_S

SOURCES: dict[str, dict[str, str]] = {
    "order": {"content": "order", "journal": "journal"},
    "events of the log": {"content": "events", "log": "log"},
    "events of a replica": {"content": "events", "journal": "journal"},
}


def start(folder: Path, source: str, from_seq: int = 1, **settings: Any) -> Follower:
    """Follow one of the `SOURCES`."""
    arguments: dict[str, Any] = {
        name: value if name == "content" else folder / value for name, value in SOURCES[source].items()
    }
    return seriatim.follow(from_seq, **arguments, **settings)


@pytest.mark.system
def test_followers_see_no_gaps_or_duplicates_under_load_and_crashes(tmp_path: Path):
    journal, log = tmp_path / "journal", tmp_path / "log"
    with external_driver() as aeron_dir:
        venue = SupervisedNode(journal, aeron_dir=aeron_dir, options=SMALL_SEGMENTS)
        with venue, Client(venue.client_config(timeout_s=TIMEOUT_S)) as client:
            client.call(instrument())
            with WatchedRecorder(journal, log, aeron_dir) as recorder:
                recorder.wait_for("recorder started")
                remote: dict[str, Any] = {"channel": "aeron:ipc", "aeron_dir": aeron_dir}
                followers = {source: start(tmp_path, source) for source in SOURCES}
                followers["remote order"] = seriatim.follow(1, "order", **remote)
                followers["remote events"] = seriatim.follow(1, "events", **remote)
                rows: dict[str, list[np.ndarray]] = {source: [] for source in followers}
                late_joiners: list[Follower] = []
                for iteration in range(40):
                    commands = flow(iteration, 500, first_id=1 + 500 * iteration)
                    if (sent := client.send(commands)) < len(commands):
                        send_all(client, commands[sent:])
                    client.poll()
                    if iteration == 20:
                        venue.kill()
                        venue.start()
                        late_joiners = [start(tmp_path, "order", 5_000), start(tmp_path, "events of the log", 3_000)]
                    if iteration == 30:
                        recorder.kill()
                        recorder.start()
                    for source, follow in followers.items():
                        batch = follow.poll()
                        rows[source] += [] if batch is None else [batch.rows]
                client.wait_all()
                end = venue.stop()["seq"]
                received = {
                    source: take_until(follow, end, earlier=rows[source]) for source, follow in followers.items()
                }
                joined = [take_until(follow, end) for follow in late_joiners]
    all_events = replayed_events(journal)
    for source in ("order", "remote order"):
        assert received[source]["seq"].tolist() == list(range(1, end + 1))
    for source in ("events of the log", "events of a replica", "remote events"):
        assert np.array_equal(received[source], all_events), source
    assert joined[0]["seq"].tolist() == list(range(5_000, end + 1))
    assert np.array_equal(joined[1], all_events[all_events["seq"] >= 3_000])


def test_followed_commands_match_the_journal_as_objects_and_as_arrays(recorded: Path):
    commands = stamped(recorded / "journal")
    end = journal_end(recorded / "journal")
    with start(recorded, "order") as follow:
        rows = take_until(follow, end)
    client_rows = rows[rows["session"] > 0]
    assert client_rows["seq"].tolist() == [command.seq for command in commands]
    assert client_rows["number"].tolist() == [command.number for command in commands]
    assert client_rows["length"].tolist() == [len(command.body) for command in commands]
    with start(recorded, "order") as follow:
        objects = follow.objects()
        first, *_, fourth = next(objects), next(objects), next(objects), next(objects)
        assert isinstance(first, SequencedCommand)
        assert isinstance(fourth, SequencedCommand)
        assert isinstance(first.message, OpenEpoch)
        assert (first.session, first.epoch) == (0, 1)
        assert isinstance(fourth.message, NewOrder)
        assert (fourth.session, fourth.number, fourth.message.cl_ord_id) == (1, 2, 1)


def test_an_iteration_ends_when_it_is_stopped(recorded: Path):
    with start(recorded, "events of the log") as follow:
        batch_count = 0
        for _ in follow:
            batch_count += 1
            if batch_count == 3:
                follow.stop()
        assert batch_count == 3


@pytest.mark.system
def test_following_can_start_within_a_commands_events(recorded: Path):
    all_events = replayed_events(recorded / "journal")
    position = all_events[all_events["index"] == 1][7]
    seq, index = int(position["seq"]), int(position["index"])
    expected = all_events[(all_events["seq"] > seq) | ((all_events["seq"] == seq) & (all_events["index"] >= index))]
    for source in ("events of the log", "events of a replica"):
        with start(recorded, source, seq, from_index=index) as follow:
            assert np.array_equal(take_until(follow, journal_end(recorded / "journal")), expected)


def test_a_truncated_position_reports_where_to_resume(copied: Path):
    remove_segments(copied / "journal", kept=2)
    with pytest.raises(PositionGone) as raised:
        start(copied, "order", 1)
    with start(copied, "order", raised.value.seq) as follow:
        rows = take_until(follow, journal_end(copied / "journal"))
        assert rows["seq"][0] == raised.value.seq > 1
    with pytest.raises(PositionGone):
        start(copied, "events of a replica", raised.value.seq)
    with start(copied, "events of the log") as follow:  # the event log still has the truncated part
        assert take_until(follow, 5)["seq"][0] == 3
    segment_path(copied / "log", 1).unlink()
    with pytest.raises(PositionGone) as raised:
        start(copied, "events of the log", 1)
    assert raised.value.seq == segments(copied / "log")[0]


def test_a_follower_overtaken_by_truncation_raises(copied: Path):
    with start(copied, "order") as follow:
        assert follow.poll() is not None
        remove_segments(copied / "journal", kept=1)
        with pytest.raises((PositionGone, HistoryTruncated)) as raised:
            take_until(follow, journal_end(copied / "journal"))
        assert isinstance(raised.value, PositionGone)
        assert raised.value.seq > follow.next_seq


@pytest.mark.parametrize("source", SOURCES)
def test_a_follower_beyond_the_end_of_a_crashed_epoch_must_rewind(recorded: Path, source: str):
    epoch_start = first_after_epoch(recorded / "journal", 1)
    assert epoch_start is not None
    with pytest.raises(LogRewound) as rewound:
        start(recorded, source, epoch_start + 5, epoch=1)
    assert rewound.value.seq == epoch_start
    with start(recorded, source, epoch_start, epoch=1) as follow:
        assert take_until(follow, epoch_start + 50)["seq"][0] >= epoch_start
    with start(recorded, source, epoch_start + 5, epoch=2) as follow:
        assert take_until(follow, epoch_start + 50)["seq"][0] >= epoch_start + 5


@pytest.mark.system
@pytest.mark.parametrize("source", ["order", "events of a replica"])
def test_a_follower_waiting_beyond_the_end_must_rewind_when_the_new_epoch_begins(tmp_path: Path, source: str):
    with SupervisedNode(tmp_path / "journal", durability="relaxed", options=SMALL_SEGMENTS) as venue:
        with Client(venue.client_config()) as client:
            client.call(instrument())
        end = venue.stop()["seq"]
        with start(tmp_path, source, end + 1_000, epoch=1) as follow:
            assert follow.poll() is None
            venue.start()
            with pytest.raises(LogRewound) as rewound:
                take_until(follow, end + 1_000)
    assert rewound.value.seq == end + 1


def test_behind_max_reports_lag_and_following_continues(recorded: Path):
    end = journal_end(recorded / "journal")
    with start(recorded, "order", behind_max=1_000) as follow:
        with pytest.raises(FollowerBehind) as behind:
            follow.poll()
        assert (behind.value.seq, behind.value.end_seq) == (1, end)
        assert follow.poll() is not None


def test_invalid_arguments_are_refused():
    invalid: list[dict[str, Any]] = [{}, {"content": "events"}, {"content": "books"}, {"from_seq": 0}]
    for settings in invalid:
        with pytest.raises(ConfigError):
            seriatim.follow(**settings)


def test_commands_can_be_followed_from_a_new_journal(tmp_path: Path, aeron_dir: str):
    with (
        ThreadedVenue(tmp_path, aeron_dir, is_recorded=False, tick_interval_ns=NO_IDLE_TICKS_NS),
        start(tmp_path, "order") as follow,
        Client(ClientConfig(aeron_dir=aeron_dir)) as client,
    ):
        client.call(instrument())
        client.call(order(1))
        assert take_until(follow, 4)["template_id"].tolist() == [32, 30, 60, 10]

"""Followers get the events that a recorder has not committed, and continue exactly if it loses them."""

import select
from contextlib import ExitStack
from pathlib import Path
from unittest.mock import patch

import numpy as np
import pytest

from seriatim.config import IPC
from seriatim.errors import LogRewound
from seriatim.recorder import Recorder
from seriatim.recorder.event_log import EventLog, tail
from seriatim.recorder.event_log.commit_request import is_commit_requested
from seriatim.recorder.event_log.reader import CommittedLog
from seriatim.recorder.follow import follow, ring
from tests.dataset.written_venue import OPERATOR
from tests.recorder.recorder_help import replayed_events, take_until
from tests.recorder.tail_venue import LosingRecorder, TailVenue
from tests.venue import RecorderThread
from tests.waiting import TIMEOUT_S, wait_for


def test_followers_ahead_of_a_lost_tail_wait_for_the_rebuild_and_continue_exactly(tmp_path: Path):
    venue = TailVenue(tmp_path)
    source = {"content": "events", "log": venue.log}
    with ExitStack() as stack:
        with venue.recorder() as recorder, venue.epoch():
            live, saving = (stack.enter_context(follow(**source)) for _ in range(2))
            rows = take_until(live, venue.stored_seq)
            live.fileno()
            assert live.poll() is None
            venue.trade(4, recorder)
            assert select.select([live], [], [], TIMEOUT_S)[0]
            rows = take_until(live, venue.seq, earlier=[rows])
            positions = [saving.position for _ in zip(rows, saving.objects(), strict=False)]
            venue.trade(3)
        with CommittedLog(venue.log) as log:
            assert log.next_seq == venue.stored_seq + 1
        resumed = [stack.enter_context(follow(**source, after=position)) for position in positions]
        assert (live.poll(), resumed[-1].poll()) == (None, None)
        expected = replayed_events(venue.folder)
        with venue.recorder() as recorder:
            venue.execute(recorder)
            assert np.array_equal(take_until(live, venue.seq, earlier=[rows]), expected)
            for count, follower in enumerate(resumed, 1):
                assert np.array_equal(take_until(follower, venue.seq), expected[count:])


@pytest.mark.parametrize("orders", [1, 9])
def test_a_restore_that_loses_only_the_tail_is_detected(tmp_path: Path, orders: int):
    venue = TailVenue(tmp_path)
    source = {"content": "events", "log": venue.log}
    with ExitStack() as stack:
        with venue.recorder() as recorder, venue.epoch():
            ahead, behind = (stack.enter_context(follow(**source)) for _ in range(2))
            rows = take_until(behind, venue.stored_seq)
            assert behind.poll() is None
            venue.trade(4, recorder)
            take_until(ahead, venue.seq)
        venue.restore()
        with venue.recorder() as recorder, venue.epoch():
            venue.trade(orders, recorder)
            for read in (
                ahead.poll,
                lambda: follow(**source, after=ahead.position),
                lambda: follow(ahead.next_seq, **source, epoch=1),
            ):
                with pytest.raises(LogRewound) as rewound:
                    read()
                assert rewound.value.seq == venue.stored_seq + 1
            assert np.array_equal(take_until(behind, venue.seq, earlier=[rows]), replayed_events(venue.folder))


@pytest.mark.parametrize(
    "last_seq",
    [
        lambda log, _: log.next_seq - 1,
        lambda log, venue: log.of_command(OPERATOR, venue._numbers[OPERATOR]).rows["seq"][-1],
        lambda log, _: log.session_events(OPERATOR, log.session_events(OPERATOR, 1).next_event).rows["seq"][-1],
        lambda log, venue: log.with_commands(venue.seq)[0].next_seq - 1,
        lambda log, venue: log.with_attribution(venue.seq).next_seq - 1,
    ],
)
def test_a_lookup_in_the_tail_waits_for_its_commit(tmp_path: Path, monkeypatch: pytest.MonkeyPatch, last_seq):
    monkeypatch.setattr("seriatim.recorder.recorder.SPEED_UP", 100 * LosingRecorder.commit_interval_s)
    venue = TailVenue(tmp_path)
    with venue.recorder() as recorder, venue.epoch(), EventLog(venue.log) as log, patch.object(tail, "time") as clock:
        clock.monotonic, clock.sleep = lambda: 0, lambda _: recorder.do_work()
        venue.trade(2, recorder)
        assert last_seq(log, venue) == venue.seq


def test_a_range_includes_the_tail_and_a_stuck_recorder_is_awaited_once(tmp_path: Path):
    venue = TailVenue(tmp_path)
    with venue.recorder() as recorder, venue.epoch(), EventLog(venue.log) as log, patch.object(tail, "time") as clock:
        clock.monotonic.side_effect = range(0, 1_000, 10)
        venue.trade(2, recorder)
        rows = np.concatenate([events.rows for events in log.range(1, 10**9)])
        assert np.array_equal(rows, replayed_events(venue.folder))
        assert log.next_seq == log.next_seq == venue.stored_seq + 1
        assert clock.sleep.call_count == 1


def test_a_follower_without_the_ring_gets_early_commits(tmp_path: Path, monkeypatch: pytest.MonkeyPatch):
    monkeypatch.setattr("seriatim.recorder.recorder.SPEED_UP", 100 * LosingRecorder.commit_interval_s)
    venue = TailVenue(tmp_path)
    with venue.recorder() as recorder, venue.epoch(), patch.object(ring, "Receiver") as denied:
        denied.open.return_value = None
        with follow(content="events", log=venue.log) as follower:
            venue.trade(2, recorder)
            wait_for(lambda: (recorder.do_work(), follower.poll(), follower.next_seq > venue.seq)[-1])
        assert not is_commit_requested(venue.log)


@pytest.mark.system
def test_remote_followers_continue_exactly_after_a_lost_tail(
    tmp_path: Path, aeron_dir: str, monkeypatch: pytest.MonkeyPatch
):
    venue = TailVenue(tmp_path, aeron_dir)
    with venue.recorder():
        monkeypatch.setattr(Recorder, "commit_interval_s", LosingRecorder.commit_interval_s)
        monkeypatch.setattr(Recorder, "__exit__", lambda recorder, *_: recorder.close())
    source = {"content": "events", "channel": IPC, "aeron_dir": aeron_dir, "timeout_s": TIMEOUT_S}
    with ExitStack() as stack, venue.epoch():
        with RecorderThread(venue.config):
            live = stack.enter_context(follow(**source))
            venue.trade(4)
            rows = take_until(live, venue.seq)
        with CommittedLog(venue.log) as log:
            assert log.next_seq == venue.stored_seq + 1
        venue.trade(3)
        expected = replayed_events(venue.folder)
        assert live.position is not None
        assert live.position.event_index == 1
        with RecorderThread(venue.config), follow(**source, after=live.position._replace(event_index=0)) as resumed:
            assert np.array_equal(take_until(live, venue.seq, earlier=[rows]), expected)
            assert np.array_equal(take_until(resumed, venue.seq), expected[len(rows) - 1 :])

"""A remote follower whose recorder stops, has a damaged log, or is replaced by the recorder of another journal."""

import time
from pathlib import Path

import numpy as np
import pytest

import seriatim
from seriatim.config import IPC
from seriatim.errors import Disconnected, FollowRefused
from seriatim.journal import JournalClosed
from seriatim.journal.storage.bounds import journal_end
from seriatim.recorder.event_log.layout import segments
from seriatim.recorder.follow import Follower
from seriatim.schemas import FollowEnd
from tests.recorder.recorder_help import (
    WatchedRecorder,
    caught_up,
    damage_segment,
    make_journal,
    replayed_events,
    take_until,
)
from tests.waiting import wait_for

pytestmark = pytest.mark.system

ATTEMPT_S = 5.0
"""A call that blocked on the recorder would take at least this long."""


def poll_until_lost(follow: Follower, durations_s: list[float]) -> None:
    """Poll until the follower raises, recording the duration of each poll."""

    def poll() -> None:
        started_at = time.monotonic()
        try:
            follow.poll()
        finally:
            durations_s.append(time.monotonic() - started_at)

    wait_for(poll)  # `poll` returns None, so only an exception ends the wait


@pytest.mark.serial
def test_a_poll_never_waits_for_a_recorder_and_gives_up_in_time(recorded: Path, tmp_path: Path, aeron_dir: str):
    with (
        caught_up(recorded / "journal", tmp_path / "log", aeron_dir) as recorder,
        seriatim.follow(1, "events", channel=IPC, aeron_dir=aeron_dir, timeout_s=ATTEMPT_S, reconnect_s=3.0) as follow,
    ):
        take_until(follow, 100)
        recorder.kill()
        durations_s: list[float] = []
        with pytest.raises(Disconnected, match="cannot reconnect"):
            poll_until_lost(follow, durations_s)
        assert max(durations_s) < ATTEMPT_S / 2
        resume_seq = follow.next_seq
        recorder.start()
        recorder.await_serving()
        rest = take_until(follow, journal_end(recorded / "journal"))  # polling again reconnects
    all_events = replayed_events(recorded / "journal")
    assert np.array_equal(rest, all_events[all_events["seq"] >= resume_seq])


def test_a_follower_does_not_switch_to_another_journal(recorded: Path, tmp_path: Path, aeron_dir: str):
    make_journal(tmp_path / "other", commands=30, starts=2)  # its second epoch could be mistaken for a rewound log
    rate_limit = ("--follower-mib-per-s", "1")
    for content in ("order", "events"):
        log = tmp_path / f"log of {content}"
        with WatchedRecorder(recorded / "journal", log, aeron_dir, *rate_limit) as recorder:
            recorder.await_serving()
            with seriatim.follow(1, content, channel=IPC, aeron_dir=aeron_dir) as follow:
                take_until(follow, 100)
                recorder.kill()
                with WatchedRecorder(tmp_path / "other", tmp_path / f"other {content}", aeron_dir) as other:
                    other.await_serving()
                    with pytest.raises(FollowRefused) as refused:
                        take_until(follow, 10**9)
                    assert refused.value.reason == FollowEnd.OTHER_JOURNAL
                recorder.start()
                recorder.await_serving()
                end = journal_end(recorded / "journal")
                assert take_until(follow, end)["seq"][-1] <= end  # the original recorder is back


def test_a_recorder_logs_why_it_cannot_serve_a_follower_and_rebuilds_its_log(copied: Path, aeron_dir: str):
    log = copied / "log"
    with caught_up(copied / "journal", log, aeron_dir) as recorder:
        damage_segment(log, segments(log)[1])
        with (
            pytest.raises(FollowRefused) as refused,
            seriatim.follow(1, "events", channel=IPC, aeron_dir=aeron_dir) as follow,
        ):
            take_until(follow, 10**9)
        assert refused.value.reason == FollowEnd.FAILED
        log_line = recorder.wait_for("follower disconnected: cannot read the log or journal")
        assert "checksum" in log_line["error"]
        wait_for(lambda: len(recorder.logged("caught up")) == 2)
        end = journal_end(copied / "journal")
        with seriatim.follow(1, "events", channel=IPC, aeron_dir=aeron_dir) as follow:
            assert np.array_equal(take_until(follow, end), replayed_events(copied / "journal"))


def test_a_follower_beyond_the_end_learns_the_end_seq(recorded: Path, tmp_path: Path, aeron_dir: str):
    end = journal_end(recorded / "journal")
    with caught_up(recorded / "journal", tmp_path / "log", aeron_dir):
        for content in ("order", "events"):
            with seriatim.follow(end + 50_000, content, channel=IPC, aeron_dir=aeron_dir) as follow:
                assert follow.poll() is None
                wait_for(lambda follow=follow: follow.poll() is None and follow.end_seq == end)


def test_a_closed_follower_does_not_return_buffered_batches(recorded: Path, tmp_path: Path, aeron_dir: str):
    with WatchedRecorder(recorded / "journal", tmp_path / "log", aeron_dir) as recorder:
        recorder.await_serving()
        follow = seriatim.follow(1, channel=IPC, aeron_dir=aeron_dir)
        wait_for(follow.poll)
        follow.close()
        with pytest.raises(JournalClosed):
            follow.poll()
        follow.close()

"""A follower fails over to another recorder if the current one responds but cannot supply the data."""

import shutil
from contextlib import ExitStack
from pathlib import Path

import numpy as np
import pytest

from seriatim.config import RecorderConfig
from seriatim.errors import PositionGone
from seriatim.journal.storage.bounds import journal_end
from seriatim.recorder import Recorder
from seriatim.recorder.follow import follow
from seriatim.venue.supervisor.helpers import free_port
from tests.recorder.recorder_help import remove_segments, replayed_events, take_until
from tests.venue import RecorderThread
from tests.waiting import TIMEOUT_S, wait_for

pytestmark = pytest.mark.system

KEY = b"k" * 32


def config(journal: Path, log: Path, aeron_dir: str) -> RecorderConfig:
    serve = (f"aeron:udp?endpoint=127.0.0.1:{free_port()}",)
    return RecorderConfig(journal=journal, log=log, aeron_dir=aeron_dir, serve=serve, key=KEY, segment_bytes=1 << 20)


def test_a_follower_leaves_a_recorder_whose_log_has_stalled(
    venue_folder: Path, aeron_dir: str, monkeypatch: pytest.MonkeyPatch
):
    """The stuck recorder keeps sending its position, as it would with a full disk."""
    journal, record_blocks = venue_folder / "journal", Recorder._record_blocks
    stuck, healthy = (config(journal, venue_folder / name, aeron_dir) for name in ("stuck", "log"))

    def record_the_first_blocks(recorder: Recorder) -> bool:
        if recorder.config is healthy:
            return record_blocks(recorder)
        while recorder.state.seq < 1_000:
            recorder._follower.read_journal(recorder.state.index + 1)
        recorder._follower.is_caught_up = False
        return False

    monkeypatch.setattr(Recorder, "_record_blocks", record_the_first_blocks)
    channels = [*stuck.serve, *healthy.serve]
    with (
        RecorderThread(stuck),
        RecorderThread(healthy),
        follow(1, "events", channel=channels, aeron_dir=aeron_dir, key=KEY, timeout_s=TIMEOUT_S) as follower,
    ):
        assert np.array_equal(take_until(follower, journal_end(journal)), replayed_events(journal))


def test_a_follower_fails_over_to_the_next_recorder_without_being_polled(venue_folder: Path, aeron_dir: str):
    journal = venue_folder / "journal"
    first, second = (config(journal, venue_folder / name, aeron_dir) for name in ("first", "log"))
    with RecorderThread(second), ExitStack() as stack:
        with RecorderThread(first):
            follower = follow(journal_end(journal), channel=[*first.serve, *second.serve], aeron_dir=aeron_dir, key=KEY)
            stack.enter_context(follower)
        wait_for(lambda: follower._source.channel == second.serve[0] and not follower._source.is_reconnecting)
        assert follower.wait(TIMEOUT_S).rows["seq"].tolist() == [journal_end(journal)]


def test_a_position_is_gone_only_if_no_recorder_has_it(venue_folder: Path, aeron_dir: str):
    journal = venue_folder / "journal"
    truncated = Path(shutil.copytree(journal, venue_folder / "truncated"))
    remove_segments(truncated, 2)
    late, whole = config(truncated, venue_folder / "late", aeron_dir), config(journal, venue_folder / "log", aeron_dir)
    settings = {"aeron_dir": aeron_dir, "key": KEY, "timeout_s": 60}
    with RecorderThread(late), RecorderThread(whole):
        with (
            pytest.raises(PositionGone, match="seq 1 was truncated"),
            follow(channel=[*late.serve, f"{late.serve[0]}|alias=again"], **settings) as follower,
        ):
            wait_for(follower.poll)
        with follow(channel=[*late.serve, *whole.serve], **settings) as follower:
            end_seq = journal_end(journal)
            assert take_until(follower, end_seq)["seq"].tolist() == list(range(1, end_seq + 1))

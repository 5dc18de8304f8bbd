"""An idle follower sleeps, and is woken by new commands and by `stop`."""

import gc
import os
import select
import subprocess
import sys
from concurrent.futures import ThreadPoolExecutor
from contextlib import ExitStack, closing
from pathlib import Path
from unittest.mock import patch

import pytest

from seriatim._transport.recorder_connection import RecorderConnectionPool
from seriatim.client.history import SessionHistory
from seriatim.config import IPC, ClientConfig
from seriatim.errors import NoAnswer
from seriatim.journal import JournalReader
from seriatim.journal.storage.bounds import journal_end
from seriatim.recorder.follow import Follower, follow, ring
from tests.bus.bus_help import flow, instrument, order, send_all
from tests.driver_thread import embedded_driver
from tests.recorder.recorder_help import node_without_ticks, take_until
from tests.recorder.tail_venue import TailVenue
from tests.venue import RecorderThread
from tests.waiting import TIMEOUT_S, wait_for

NEVER_S = 10 * TIMEOUT_S
FORKING = """
import os, select, seriatim
with seriatim.follow(content="events", **{source!r}) as follower:
    inherited = follower.fileno()
    if os.fork() == 0:
        try:
            print(type(follower.wait(60)).__name__, follower.fileno() != inherited, flush=True)
        except seriatim.SeriatimError as error:
            print(type(error).__name__, flush=True)
        os._exit(0)
    os.wait()
    assert select.select([follower], [], [], 0)[0]
"""


def read_when_readable(follower: Follower, seq: int) -> None:
    """Read up to `seq`, and then until the descriptor stays quiet."""
    while follower.next_seq <= seq:
        assert select.select([follower], [], [], TIMEOUT_S)[0]
        follower.poll()
    wait_for(lambda: follower.poll() is None and not select.select([follower], [], [], 0.1)[0])


def test_a_node_wakes_its_followers_which_read_no_file(tmp_path: Path, monkeypatch: pytest.MonkeyPatch):
    monkeypatch.setattr(ring, "WAIT_MAX_S", NEVER_S)
    journal = tmp_path / "journal"
    with ThreadPoolExecutor(1) as pool, ExitStack() as stack:
        with node_without_ticks(journal) as client:
            client.call(instrument())
            selecting, blocking = (stack.enter_context(follow(journal=journal)) for _ in range(2))
            take_until(blocking, seq := journal_end(journal))
            read_when_readable(selecting, seq)
            with patch.object(JournalReader, "run", side_effect=AssertionError):
                waiting = pool.submit(blocking.wait, NEVER_S)
                client.call(order(1))
                assert waiting.result(TIMEOUT_S)
                waiting = pool.submit(blocking.wait, NEVER_S)
                read_when_readable(selecting, seq + 1)
                blocking.stop()
                assert waiting.result(TIMEOUT_S) is None
        assert select.select([selecting], [], [], TIMEOUT_S)[0]


def test_without_a_ring_a_write_wakes_the_follower(tmp_path: Path, monkeypatch: pytest.MonkeyPatch):
    for name in ("RETRY_MIN_S", "WATCHED_RETRY_MAX_S"):
        monkeypatch.setattr(ring, name, NEVER_S)
    venue = TailVenue(tmp_path)
    with follow(journal=venue.folder) as follower:
        read_when_readable(follower, venue.seq)
        with venue.epoch():
            venue.trade(1)
        read_when_readable(follower, venue.seq)


@pytest.mark.system
def test_a_follower_that_is_lapped_or_outlives_its_node_continues_in_the_files(tmp_path: Path):
    journal = tmp_path / "journal"
    with ExitStack() as stack:
        with node_without_ticks(journal) as client:
            client.call(instrument())
            follower = stack.enter_context(follow(journal=journal))
            rows = take_until(follower, journal_end(journal))
            assert follower.poll() is None
            send_all(client, flow(1, 200_000))
            with patch.object(JournalReader, "run", autospec=True, side_effect=JournalReader.run) as read_files:
                rows = take_until(follower, journal_end(journal), earlier=[rows])
            assert read_files.called
            client.call(order(10**9))
        with node_without_ticks(journal):
            rows = take_until(follower, seq := journal_end(journal), earlier=[rows])
    assert rows["seq"].tolist() == list(range(1, seq + 1))


@pytest.mark.system
def test_a_remote_follower_sleeps_between_heartbeats(tmp_path: Path, aeron_dir: str):
    venue = TailVenue(tmp_path, aeron_dir)
    with RecorderThread(venue.config), follow(channel=IPC, aeron_dir=aeron_dir, timeout_s=TIMEOUT_S) as follower:
        read_when_readable(follower, venue.seq)
        with venue.epoch():
            venue.trade(1)
        read_when_readable(follower, venue.seq)


@pytest.mark.system
def test_a_query_is_woken_by_its_response(tmp_path: Path, aeron_dir: str):
    venue, pool = TailVenue(tmp_path, aeron_dir), RecorderConnectionPool()
    config = ClientConfig(aeron_dir=aeron_dir, recorder=IPC)
    history = SessionHistory(config, 1, 1, 20, lambda *_: None, lines=pool)

    def is_readable(timeout_s: float) -> bool:
        with pool.watching() as descriptors:
            return bool(select.select(descriptors, [], [], timeout_s)[0])

    with RecorderThread(venue.config), closing(pool), closing(history):
        wait_for(lambda: not history.poll() and history.epoch and not is_readable(0.02))
        with venue.epoch():
            venue.trade(10)
            while not history.poll():
                assert is_readable(TIMEOUT_S)
        with pool.watching() as descriptors:
            assert not descriptors


@pytest.mark.system
def test_a_forked_child_leaves_its_parent_s_wake_ups(tmp_path: Path, aeron_dir: str):
    def outcome(**source: object) -> str:
        command = [sys.executable, "-c", FORKING.format(source=source)]
        return subprocess.check_output(command, text=True, timeout=2 * TIMEOUT_S).splitlines()[-1]

    venue = TailVenue(tmp_path, aeron_dir)
    with RecorderThread(venue.config):
        assert outcome(channel=IPC, aeron_dir=aeron_dir, timeout_s=TIMEOUT_S) == "Events True"
        assert outcome(journal=str(venue.folder)) == outcome(log=str(venue.log)) == "UsedAfterFork"


@pytest.mark.system
def test_a_closed_remote_follower_needs_no_garbage_collection(tmp_path: Path, aeron_dir: str):
    with RecorderThread(TailVenue(tmp_path, aeron_dir).config), ExitStack() as stack:
        stack.callback(gc.enable)
        gc.disable()
        with follow(channel=IPC, aeron_dir=aeron_dir, timeout_s=TIMEOUT_S) as follower:
            link = f"/proc/self/fd/{follower.fileno()}"
            assert "eventpoll" in os.path.realpath(link)
        assert "eventpoll" not in os.path.realpath(link)


def test_a_follower_names_the_driver_that_it_lacks():
    with embedded_driver() as driver:
        pass
    with pytest.raises(NoAnswer, match="no media driver"):
        follow(channel=IPC, aeron_dir=driver.dir, timeout_s=0.05)

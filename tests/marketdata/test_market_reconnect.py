"""Receivers resume after their media driver is killed, or after it has timed them out while they were suspended."""

import json
import signal
import subprocess
import sys
from pathlib import Path

import pytest

from seriatim.aeron import CncFile
from seriatim.errors import Disconnected, NoAnswer
from seriatim.marketdata import Receiver
from seriatim.schemas import Side
from seriatim.tools.drill.book_checker import digest_of_engine
from seriatim.venue.supervisor.helpers import freeze
from tests.marketdata.market_help import HEARTBEAT_TYPE_ID, INSTRUMENT, Listener, market
from tests.waiting import TIMEOUT_S, wait_for

pytestmark = pytest.mark.system


def test_a_receiver_misses_no_message_across_a_driver_restart(tmp_path: Path):
    with market(tmp_path, None) as venue, Receiver(aeron_dir=venue.venue.aeron_dir) as receiver:
        listener = Listener(receiver)
        wait_for(listener.poll)
        for seed in range(2):
            venue.trade(1_500, seed)
            listener.check_complete(venue)
            venue.venue.kill()  # kills the node, and with it its embedded driver
            wait_for(lambda: not listener.poll())
            assert len(receiver.orders(INSTRUMENT, Side.BUY))
            venue.venue.start()
            venue.trade(1_500, seed + 10)
            listener.check_complete(venue)


def test_waiting_for_a_dead_driver_times_out_with_the_reason(tmp_path: Path):
    with market(tmp_path, None) as venue, Receiver(aeron_dir=venue.venue.aeron_dir) as receiver:
        venue.trade(100)
        venue.check(receiver)
        venue.venue.kill()
        wait_for(lambda: receiver.poll() is not None and not receiver.is_current)
        with pytest.raises(NoAnswer, match=r"no media driver|no market data"):
            receiver.wait_until_current(8.0)


def test_a_suspended_receiver_resumes_after_its_driver_has_timed_it_out(tmp_path: Path, aeron_dir: str):
    command = [sys.executable, "-m", "tests.marketdata.receiver_process", aeron_dir]
    pipe = subprocess.PIPE
    with (
        market(tmp_path, aeron_dir) as venue,
        subprocess.Popen(command, stdin=pipe, stdout=pipe, text=True, start_new_session=True) as process,
    ):
        try:
            assert process.stdout is not None
            assert process.stdout.readline() == "current\n"
            venue.trade(1_000)
            before = client_count(aeron_dir)
            freeze(process)
            venue.trade(2_000, seed=2)
            wait_for(lambda: client_count(aeron_dir) < before)
            number = venue.next_number()
            process.send_signal(signal.SIGCONT)
            output, _ = process.communicate(f"{number}\n", timeout=TIMEOUT_S)
        finally:
            process.kill()
    assert "found the media driver" in output
    result = json.loads(output.splitlines()[-1])
    assert result["digest"] == digest_of_engine(venue.engine, INSTRUMENT).hex()
    assert (result["next_number"], result["skipped"], result["in_order"]) == (number, 0, True)


def client_count(aeron_dir: str) -> int:
    """Return the number of the driver's clients."""
    with CncFile(aeron_dir) as file:
        return len(file.counters.find(HEARTBEAT_TYPE_ID))


def test_a_closed_receiver_refuses_to_poll_but_its_books_are_readable(tmp_path: Path, aeron_dir: str):
    with market(tmp_path, aeron_dir) as venue:
        receiver = Receiver(aeron_dir=aeron_dir)
        venue.trade(500)
        venue.check(receiver)
        receiver.close()
        receiver.close()
        assert not receiver.is_current
        assert len(receiver.levels(INSTRUMENT, Side.BUY))
        with pytest.raises(Disconnected, match="this receiver is closed"):
            receiver.poll()

"""`seriatim up` slows its heaviest senders while its recorders work but fall behind."""

import os
import signal
import socket
import subprocess
import sys
import threading
import time
from collections.abc import Iterator
from concurrent.futures import ThreadPoolExecutor
from contextlib import contextmanager
from pathlib import Path
from unittest.mock import patch

import pytest

from seriatim import Client
from seriatim.engine import EventKind, MassCancel, NewOrder, RiskScope, SetKillSwitch, SetLimits, Side
from tests.gateways.deployment import order
from tests.overload.venue import ELM, LoadedVenue, crossing_orders, send_all
from tests.waiting import TIMEOUT_S, wait_for

pytestmark = pytest.mark.system

ORDERS = crossing_orders(20_000)
ROOT = Path(__file__).parents[2]


@contextmanager
def slowed(pids: list[int]) -> Iterator[None]:
    """Let processes run for a tenth of the time."""
    is_over = threading.Event()

    def stutter() -> None:
        while not is_over.is_set():
            for number, seconds in (signal.SIGSTOP, 0.045), (signal.SIGCONT, 0.005):
                for pid in pids:
                    os.kill(pid, number)
                time.sleep(seconds)

    (thread := threading.Thread(target=stutter)).start()
    try:
        yield
    finally:
        is_over.set()
        thread.join()


def is_throttled_within(client: Client, rounds: int) -> bool:
    """Send ORDERS up to so many times. With an empty window, only a throttle keeps `send` from taking all."""
    for _ in range(rounds):
        sent = client.send(ORDERS)
        client.wait_all()
        if sent < len(ORDERS):
            return True
    return False


@pytest.mark.parametrize("nodes", [1, 3])
def test_slow_recorders_throttle_a_flood_and_nobody_else(tmp_path: Path, nodes: int):
    with LoadedVenue(tmp_path, nodes) as venue, venue.client() as heavy, venue.client() as light:
        with slowed(venue.recorder_pids()):
            assert is_throttled_within(heavy, 100)
            assert light.send(ORDERS[:1_000]) == 1_000
            assert heavy.call(MassCancel())["kind"][-1] == EventKind.MASS_CANCELLED
            send_all(heavy, ORDERS[:2_000])
            heavy.publish_many("news", [b"text"] * 2_000)
        assert not len(heavy.orders().orders)


def test_one_slow_member_throttles_nobody(tmp_path: Path):
    with LoadedVenue(tmp_path, 3) as venue, venue.client() as client:
        slow, *others = venue.recorder_pids()
        for pid in others:  # they would lag too on a small machine
            os.kill(pid, signal.SIGSTOP)
        try:
            with slowed([slow]):
                assert not is_throttled_within(client, 10)
        finally:
            for pid in others:
                os.kill(pid, signal.SIGCONT)


def test_the_setting_turns_it_off(tmp_path: Path):
    with (
        LoadedVenue(tmp_path, 1, "--no-back-pressure") as venue,
        venue.client() as client,
        slowed(venue.recorder_pids()),
    ):
        assert not is_throttled_within(client, 15)


def test_a_session_far_above_its_rate_limit_is_throttled(tmp_path: Path):
    with LoadedVenue(tmp_path, 1, "--no-back-pressure") as venue, venue.client() as client:
        client.call(SetLimits(RiskScope.SESSION, client.session, rate_interval_ns=10**9, messages_max=100))
        assert is_throttled_within(client, 5)
        assert client.call(MassCancel())["kind"][-1] == EventKind.MASS_CANCELLED
        assert len(client.call(NewOrder(1, ELM, Side.BUY, quantity=1, price=1))) == 1


def test_a_killed_session_that_keeps_sending_is_throttled(tmp_path: Path):
    with LoadedVenue(tmp_path, 1, "--no-back-pressure") as venue, venue.client() as client:
        client.call(SetKillSwitch(RiskScope.SESSION, client.session, engaged=True))
        assert is_throttled_within(client, 5)


def test_a_throttled_fix_firm_gets_every_response_and_its_neighbour_trades(tmp_path: Path):
    count = 13_000
    with LoadedVenue(tmp_path, 1) as venue, venue.client() as operator, venue.firm("LIGHT") as light:
        operator.call(SetLimits(RiskScope.ACCOUNT, 7, rate_interval_ns=10**9, messages_max=10))
        with venue.firm("HEAVY") as heavy:
            for number in range(count):
                heavy.send("D", order(str(number), 1, 1, "1", "ELM") | {1: 7})
            light.send("D", order("light", 1, 1, "1", "ELM"))
            assert light.receive(TIMEOUT_S)[39] == "0"
            statuses = [(report[11], report[39]) for report in (heavy.receive(TIMEOUT_S) for _ in range(count))]
    assert [name for name, _ in statuses] == [str(number) for number in range(count)]
    assert sum(status == "8" for _, status in statuses) > 12_000


@pytest.mark.serial
def test_cancel_on_disconnect_does_not_wait_for_the_backlog_of_a_throttled_fix_firm(tmp_path: Path):
    """The node allows 10,000 rejects and 1,000 more a second, so it throttles this flood only above 2,000 orders a
    second. Beside other tests, an unoptimized gateway can be slower.
    """
    count, tables = 20_000, '[fix.client.HEAVY]\ncancel-on-disconnect = "0s"\n'
    with LoadedVenue(tmp_path, 1, tables=tables) as venue, venue.client() as operator:
        operator.call(SetLimits(RiskScope.ACCOUNT, 7, rate_interval_ns=10**9, messages_max=10))
        (heavy := venue.firm("HEAVY")).log_on()
        heavy.send("D", order("resting", 1, 1, "5", "OAK"))
        assert heavy.receive(TIMEOUT_S)[39] == "0"
        wait_for(lambda: venue.request("GET", "/instruments/OAK/book")["bids"])
        # They are encoded first: the throttle would keep up with a slow sender, and leave no backlog.
        with patch.object(heavy, "_socket") as captured:
            for number in range(count):
                heavy.send("D", order(str(number), 1, 1, "1", "ELM") | {1: 7})
        with ThreadPoolExecutor(1) as reader:
            reading = reader.submit(lambda: all(iter(lambda: heavy._socket.recv(1 << 20), b"")))
            heavy._socket.settimeout(TIMEOUT_S)
            heavy._socket.sendall(b"".join(call.args[0] for call in captured.sendall.call_args_list))
            heavy._socket.shutdown(socket.SHUT_WR)
            reading.exception(TIMEOUT_S)
        heavy._close()
        wait_for(lambda: not venue.request("GET", "/instruments/OAK/book")["bids"])
        assert operator.call(MassCancel())["seq"][0] < count


@pytest.mark.soak
@pytest.mark.timeout(900)
@pytest.mark.parametrize("nodes", [1, 3])
def test_bystanders_trade_log_on_and_read_through_a_flood(nodes: int):
    subprocess.run([sys.executable, "-m", "tests.overload.soak", f"--nodes={nodes}"], cwd=ROOT, check=True)


@pytest.mark.soak
@pytest.mark.timeout(900)
@pytest.mark.parametrize("nodes", [1, 3])
@pytest.mark.parametrize("flags", [[], ["--no-back-pressure"]])
def test_services_reply_through_a_flood_on_another_topic(nodes: int, flags: list[str]):
    command = [sys.executable, "-m", "tests.overload.flooded_service", f"--nodes={nodes}", "--seconds=10", *flags]
    subprocess.run(command, cwd=ROOT, check=True)

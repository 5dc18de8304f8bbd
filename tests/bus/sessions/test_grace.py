"""Cancel on disconnect with a grace period: orders are cancelled only if the client does not reconnect in time."""

import subprocess
import sys
from pathlib import Path

import pytest

from seriatim.client import Client
from seriatim.engine import CancelOn, CancelOrder, ConfigureSession, EventKind
from seriatim.schemas import CancelReason, Side
from tests.bus.bus_help import counters, external_driver, instrument, order, replayed, small_node
from tests.waiting import TIMEOUT_S, wait_for

pytestmark = pytest.mark.system

LONG_GRACE, SHORT_GRACE = (ConfigureSession(CancelOn.DISCONNECT, grace_ns) for grace_ns in (10**13, 10**9))
"""`LONG_GRACE` lasts hours, so it never expires before the client reconnects, even on a busy machine."""

KILLED_PROGRAM = """
import os, signal, sys
from seriatim.client import Client
from seriatim.config import ClientConfig
from seriatim.engine import CancelOn, ConfigureSession, NewOrder, Side

aeron_dir, ingress, key, *graces = sys.argv[1:]
for grace_ns in map(int, graces):
    client = Client(ClientConfig(aeron_dir=aeron_dir, ingress=ingress, key=key.encode()))
    client.connect()
    client.call(ConfigureSession(CancelOn.DISCONNECT, grace_ns))
    client.call(NewOrder(1, 1, Side.BUY, 10, 10_000))
    print(client.session, flush=True)
os.kill(os.getpid(), signal.SIGKILL)
"""
"""A program that opens a session and enters an order for each grace period given, and then kills itself."""


def test_a_killed_clients_orders_stay_live_only_during_the_grace_period(journal: Path):
    with external_driver() as driver, small_node(journal, driver) as venue, Client(venue.client_config()) as other:
        other.call(instrument())
        arguments = driver, venue.ingress, venue.key.decode(), str(LONG_GRACE.grace_ns), str(SHORT_GRACE.grace_ns)
        result = subprocess.run(
            [sys.executable, "-c", KILLED_PROGRAM, *arguments], stdout=subprocess.PIPE, timeout=TIMEOUT_S, check=False
        )
        assert result.returncode == -9
        long_session, short_session = map(int, result.stdout.split())
        wait_for(lambda: counters(driver)["live orders"] == 2)
        wait_for(lambda: counters(driver)["live orders"] == 1)
        with Client(venue.client_config(), session=long_session) as client:
            sell_events = other.call(order(1, Side.SELL, quantity=4))
            assert [EventKind(kind) for kind in sell_events["kind"]] == [EventKind.ACCEPTED, EventKind.FILLED]
            (cancelled,) = client.call(CancelOrder(1))[-1:]
            assert (cancelled["kind"], cancelled["quantity"]) == (EventKind.CANCELLED, 6)
            assert cancelled["reason"] == CancelReason.REQUESTED
        with Client(venue.client_config(), session=short_session) as client:
            assert client.call(CancelOrder(1))[-1]["kind"] == EventKind.REJECTED


def test_a_node_restart_counts_as_a_disconnect(journal: Path):
    with small_node(journal) as venue:
        with Client(venue.client_config()) as trader, Client(venue.client_config()) as closed_client:
            trader.call(instrument())
            for client, settings in ((trader, LONG_GRACE), (closed_client, SHORT_GRACE)):
                client.call(settings)
                client.call(order(1))
            venue.kill()
            closed_client.close()
            venue.start()
            assert trader.call(order(2))[-1]["kind"] == EventKind.ACCEPTED
            wait_for(
                lambda: counters(venue.aeron_dir)["commands"] == 1 and counters(venue.aeron_dir)["live orders"] == 2
            )
            assert trader.call(CancelOrder(1))[-1]["kind"] == EventKind.CANCELLED
            wait_for(lambda: counters(venue.aeron_dir)["live orders"] == 1)
        state = venue.stop()
    assert state["live_orders"] == 1
    assert state["state_hash"] == replayed(journal).as_dict()["state_hash"]

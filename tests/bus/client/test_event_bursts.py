"""Event bursts larger than a client's backlog: active readers receive every event, slow consumers are cut off."""

from collections.abc import Iterator
from contextlib import ExitStack
from dataclasses import replace
from pathlib import Path

import numpy as np
import pytest

from seriatim.client import Client
from seriatim.config import ClientConfig
from seriatim.engine import COMMAND, CommandKind, EventKind
from seriatim.schemas import MissedReason, OrdType, Side, TimeInForce
from seriatim.sequencer.node import Node
from seriatim.venue.supervisor.helpers import free_port
from seriatim.venue.supervisor.services import GatewayProcess
from tests.bus.bus_help import counters, instrument, order, send_all, small_config
from tests.waiting import TIMEOUT_S, wait_for

pytestmark = pytest.mark.system

ORDERS = 60_000
"""The fills of this many orders take 6 MB, more than Aeron's buffer plus the total backlog of all clients."""


@pytest.fixture
def config(journal: Path, aeron_dir: str) -> Iterator[ClientConfig]:
    """Client settings for a node with a small backlog limit."""
    with Node(small_config(journal, aeron_dir, durability="relaxed", backlog_bytes=64 << 10)):
        yield ClientConfig(aeron_dir=aeron_dir)


def sell_orders(count: int) -> np.ndarray:
    """Build `count` sell orders of one lot each."""
    orders = np.zeros(count, COMMAND)
    orders["kind"], orders["ord_type"], orders["time_in_force"] = CommandKind.NEW_ORDER, OrdType.LIMIT, TimeInForce.DAY
    orders["instrument"], orders["side"], orders["price"], orders["quantity"] = 1, Side.SELL, 100, 1
    orders["cl_ord_id"] = np.arange(1, count + 1)
    return orders


def enter(client: Client, orders: np.ndarray) -> None:
    """Send the orders in batches small enough that their responses fit in the buffers."""
    for batch in np.array_split(orders, len(orders) // 2_000):
        send_all(client, batch)


def poll_fills(client: Client, count: int) -> np.ndarray:
    """Poll until `count` fills or an `EVENTS_MISSED` event have arrived, and return all events."""
    batches, remaining = [client.poll()], count
    while remaining > 0:
        kinds = batches[-1]["kind"]
        remaining -= count if (kinds == EventKind.EVENTS_MISSED).any() else int((kinds == EventKind.FILLED).sum())
        batches.append(next(client.events(timeout_s=TIMEOUT_S)) if remaining > 0 else client.poll())
    return np.concatenate(batches)


def test_both_parties_receive_every_fill_of_an_order_that_matches_thousands(config: ClientConfig):
    with Client(config) as maker, Client(config) as taker, Client(config) as other:
        other.call(instrument())
        enter(maker, sell_orders(ORDERS))
        number = taker.submit(order(1, Side.BUY, 100, ORDERS))
        for client, expected_number in ((taker, number), (maker, 0)):
            assert len(other.call(order(client.session, price=1))) == 1, "other clients are still served"
            received = poll_fills(client, ORDERS)
            filled = received[received["kind"] == EventKind.FILLED]
            assert filled["index"].tolist() == list(range(1, ORDERS + 1))
            assert set(filled["number"].tolist()) == {expected_number}
        assert taker.answered == number


def test_a_slow_consumer_is_cut_off_and_learns_how_many_events_it_missed(config: ClientConfig):
    with Client(config) as maker, Client(config) as taker:
        taker.call(instrument())
        enter(maker, sell_orders(ORDERS))
        buys = sell_orders(ORDERS)
        buys["side"] = Side.BUY
        enter(taker, buys)
        wait_for(lambda: counters(config.aeron_dir)["connections cut"] == 1)
        received = poll_fills(maker, ORDERS)
        missed = received[received["kind"] == EventKind.EVENTS_MISSED]
        assert (missed["reason"].tolist(), missed["session"].tolist()) == ([MissedReason.NO_RECORDER], [maker.session])
        assert int(missed["quantity"][0]) + int((received["kind"] == EventKind.FILLED).sum()) == ORDERS
        assert len(maker.call(order(ORDERS + 1, Side.SELL, 1_000))) == 1, "the session continues"


def test_a_slow_grpc_consumer_is_cut_off_too(config: ClientConfig):
    unreachable, fill_count = f"aeron:udp?endpoint=127.0.0.1:{free_port()}", 3 * ORDERS
    with ExitStack() as stack:
        gateway = stack.enter_context(GatewayProcess(config.aeron_dir, protocol="grpc"))
        remote = replace(config, ingress=unreachable, fallback=f"127.0.0.1:{gateway.port}")
        maker, taker = stack.enter_context(Client(remote)), stack.enter_context(Client(config))
        taker.call(instrument())
        enter(maker, sell_orders(fill_count))
        buys = sell_orders(fill_count)
        buys["side"] = Side.BUY
        enter(taker, buys)
        wait_for(lambda: counters(config.aeron_dir)["connections cut"] == 1)
        received = poll_fills(maker, fill_count)
        missed = received[received["kind"] == EventKind.EVENTS_MISSED]
        assert int(missed["quantity"].sum()) + int((received["kind"] == EventKind.FILLED).sum()) == fill_count
        assert len(maker.call(order(fill_count + 1, Side.SELL, 1_000))) == 1, "the session continues"

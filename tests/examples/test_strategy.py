"""Example: a strategy that keeps one bid and one offer in the book, tested under seeded faults and on a real node.

The strategy uses only a client, so it runs unchanged on a simulated and a real venue.
"""

from typing import Any

import numpy as np
import pytest

from seriatim.engine import EventKind
from seriatim.schemas import CancelOrder, Decimal, DefineInstrument, NewOrder, OrdType, Side, TimeInForce
from tests.waiting import TIMEOUT_S

INSTRUMENT = 7
ONE = Decimal(mantissa=1, exponent=0)
TERMS = DefineInstrument(instrument=INSTRUMENT, symbol="EXAMPLE", tick_size=ONE, lot_size=ONE)


class Quoter:
    """Quotes `half_spread` ticks around a given mid price by cancelling both orders and sending new ones."""

    def __init__(self, client: Any, half_spread: int = 2, quantity: int = 10) -> None:
        self.client = client
        self.half_spread, self.quantity = half_spread, quantity
        self.last_id = 0
        self.live: list[int] = []
        self.position = 0

    def quote(self, mid_price: int) -> None:
        for cl_ord_id in self.live:
            self.client.submit(CancelOrder(orig_cl_ord_id=cl_ord_id))
        self.live = [
            self._order(Side.BUY, mid_price - self.half_spread),
            self._order(Side.SELL, mid_price + self.half_spread),
        ]

    def on_events(self, events: np.ndarray) -> None:
        filled = events[(events["kind"] == EventKind.FILLED) & (events["session"] == self.client.session)]
        bought = filled["side"] == Side.BUY
        self.position += int(filled["quantity"][bought].sum()) - int(filled["quantity"][~bought].sum())

    def _order(self, side: Side, price: int) -> int:
        self.last_id += 1
        self.client.submit(
            NewOrder(
                cl_ord_id=self.last_id,
                instrument=INSTRUMENT,
                account=1,
                side=side,
                price=price,
                order_qty=self.quantity,
                ord_type=OrdType.LIMIT,
                time_in_force=TimeInForce.GOOD_TILL_CANCEL,
            )
        )
        return self.last_id


@pytest.fixture(autouse=True)
def _default_liveness(monkeypatch: pytest.MonkeyPatch) -> None:
    """A loaded machine may stall a process for longer than the short timeout of `node_process`."""
    monkeypatch.setattr("seriatim.tools.testing.node_process.LIVENESS_S", 5.0)


# `seriatim sim --help` describes each fault.
@pytest.mark.seriatim(seeds=10, clients=0, faults=("crash", "restart", "cut", "ghost", "twice", "slow-disk"))
def test_a_quoter_has_two_orders_in_the_book_under_any_fault(simulated_venue):
    client = simulated_venue.client()
    client.call(TERMS)
    quoter = Quoter(client)
    for mid_price in (100, 101, 99, 105):
        quoter.quote(mid_price)
        simulated_venue.run(200)
        quoter.on_events(client.poll())
    quoter.on_events(client.wait_all())
    assert quoter.position == 0
    assert simulated_venue.check().live_orders == 2


@pytest.mark.system
def test_a_quoter_continues_after_its_node_was_killed(node_process):
    with node_process.client(timeout_s=TIMEOUT_S) as client:
        client.call(TERMS)
        quoter = Quoter(client)
        quoter.quote(100)
        quoter.on_events(client.wait_all())
        node_process.kill()
        node_process.start()
        quoter.quote(103)
        quoter.on_events(client.wait_all())
        assert quoter.position == 0
    state = node_process.stop()
    assert state["live_orders"] == 2


@pytest.mark.system
def test_a_quoter_continues_after_a_full_disk_is_freed(node_process):
    with node_process.client(timeout_s=TIMEOUT_S) as client:
        client.call(TERMS)
        quoter = Quoter(client)
        node_process.fill_disk()
        quoter.quote(100)
        answered = client.answered
        node_process.free_disk()
        quoter.on_events(client.wait_all())
        assert client.answered == answered + 2
    assert node_process.stop()["live_orders"] == 2

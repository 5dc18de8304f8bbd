"""Invariants of any session: quantity is conserved, no book stays crossed, and ids are consecutive."""

import random

import pytest

from seriatim.engine import (
    Accepted,
    AcceptedExtended,
    Cancelled,
    Event,
    Filled,
    PhaseChanged,
    Reduced,
    Refreshed,
    Replaced,
    Side,
    TradingPhase,
    Triggered,
)
from tests.engine.engines import ENGINES
from tests.engine.harness import EngineHarness
from tests.engine.random_steps import ADMIN_RATIOS, perform, step
from tests.engine.soak import SeededChooser
from tests.tiers import short_and_long


class Ledger:
    """Tracks each order's remainder from the events alone."""

    def __init__(self) -> None:
        self.leaves: dict[int, int] = {}
        self.trades = 0
        self.phases: dict[int, TradingPhase] = {}

    def apply(self, event: Event) -> None:
        """Apply an event, asserting that it is consistent with the earlier ones."""
        match event:
            case Accepted() | AcceptedExtended():
                assert event.order_id == max(self.leaves, default=0) + 1
                self.leaves[event.order_id] = event.quantity
            case Filled():
                self.trades += 1
                assert event.trade_id == self.trades
                for party in (event.own, event.contra) if event.contra else ():
                    self.reduce(party.order_id, event.quantity, party.leaves)
            case Reduced():
                self.reduce(event.order_id, event.quantity, event.leaves)
            case Cancelled():
                self.reduce(event.order_id, event.quantity, 0)
            case Replaced():
                assert self.leaves[event.order_id] > 0
                self.leaves[event.order_id] = event.leaves
            case Refreshed():
                assert 0 < event.shown <= event.leaves == self.leaves[event.order_id]
            case Triggered():
                assert self.leaves[event.order_id] > 0
            case PhaseChanged():
                self.phases[event.instrument] = event.phase

    def reduce(self, order_id: int, quantity: int, leaves: int) -> None:
        """Reduce an order's remainder and check the result."""
        assert quantity > 0
        assert self.leaves[order_id] - quantity == leaves >= 0
        self.leaves[order_id] = leaves


@pytest.mark.parametrize("kind", ENGINES, ids=lambda kind: kind.__name__)
@pytest.mark.parametrize("seed", range(6))
@short_and_long("steps", 300, 1_000)
def test_no_lot_is_lost_and_no_book_stays_crossed(kind, seed, steps: int):
    chooser, ledger, engine, now_ns = SeededChooser(random.Random(seed)), Ledger(), kind(), 0
    harness = EngineHarness(engine)
    harness.define(1)
    harness.define(2)
    for _ in range(steps):
        drawn = step(chooser, ADMIN_RATIOS[seed % len(ADMIN_RATIOS)])
        now_ns += drawn.after_ns
        for event in perform(engine, drawn, now_ns):
            ledger.apply(event)
        live_ids = [order_id for order_id, leaves in ledger.leaves.items() if leaves]
        assert (engine.live_orders, engine.last_order_id) == (len(live_ids), len(ledger.leaves))
        for instrument in (1, 2):
            bids, asks = harness.book(Side.BUY, instrument), harness.book(Side.SELL, instrument)
            continuous = ledger.phases.get(instrument, TradingPhase.CONTINUOUS) == TradingPhase.CONTINUOUS
            if continuous and bids and asks:
                assert bids[0][0] < asks[0][0]
            assert (engine.indicative(instrument) is None) or not continuous
    assert ledger.trades > 0

"""Ids skip ahead after a restore. Earlier trades can still be busted, and both engines agree on every snapshot."""

from decimal import Decimal

import pytest

from seriatim.engine import BustTrade, Engine, Filled, NewOrder, Side, TradeBusted
from seriatim.engine.reference import ReferenceEngine
from seriatim.engine.state.limits import TRADES_RETAINED


def trade(engine):
    engine.apply(1, NewOrder(1, 1, Side.SELL, 1, 100))
    return next(event for event in engine.apply(1, NewOrder(2, 1, Side.BUY, 1, 100)) if isinstance(event, Filled))


def engine_with_instrument(kind, logic_version=7):
    engine = kind()
    engine.follow_logic(logic_version)
    engine.define_instrument(1, "OAK", tick_size=Decimal(1), lot_size=Decimal(1))
    return engine


def test_both_engines_skip_the_same_ids_and_bust_only_real_trades():
    snapshots = []
    for kind in (Engine, ReferenceEngine):
        engine, trade_ids = engine_with_instrument(kind), []
        for last in (TRADES_RETAINED + 1, 1 << 40, 1 << 41):
            trade_ids.append(trade(engine).trade_id)
            assert engine.skip_ids(last)
            assert not engine.skip_ids(last)
            engine = kind.load(engine.snapshot())
        fill = trade(engine)
        assert min(fill.trade_id, engine.last_order_id) > 1 << 41
        for trade_id in (*trade_ids, fill.trade_id):
            assert not isinstance(engine.apply(0, BustTrade(trade_id + 1))[0], TradeBusted)
            assert isinstance(engine.apply(0, BustTrade(trade_id))[0], TradeBusted)
        snapshots.append(engine.snapshot())
    assert snapshots[0] == snapshots[1]


@pytest.mark.parametrize("kind", [Engine, ReferenceEngine])
def test_ids_are_not_skipped_out_of_range_or_under_older_logic(kind):
    assert not engine_with_instrument(kind).skip_ids(2**61 + 1)
    assert not engine_with_instrument(kind, 6).skip_ids(1 << 40)

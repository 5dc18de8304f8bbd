"""Position arithmetic, as the HTTP gateway, the sinks and backtests use it."""

from decimal import Decimal, localcontext

import numpy as np
import pytest

from seriatim.engine import EVENT, EventKind, Side
from seriatim.engine.position import Position, net_quantity, trade_sides

FLAT = Position(Decimal("0.5"), Decimal(10))


def test_a_position_is_reduced_at_its_average_price_and_reversed_at_the_trades():
    long = FLAT.after(Side.BUY, 1, 20).after(Side.BUY, 3, 24)
    reduced = long.after(Side.SELL, 2, 26)
    short = reduced.after(Side.SELL, 3, 22)
    assert [(it.quantity, it.average_price, it.cost, it.realized_profit) for it in (FLAT, long, reduced, short)] == [
        (0, None, 0, 0),
        (40, Decimal("11.5"), 460, 0),
        (20, Decimal("11.5"), 230, 30),
        (-10, 11, -110, 20),
    ]
    assert short.profit(Decimal(9)) == 40


def test_neither_a_rounded_average_nor_the_threads_context_changes_the_profit():
    with localcontext(prec=2):
        position = FLAT.after(Side.BUY, 1, 2_000).after(Side.BUY, 2, 2_001).after(Side.SELL, 1, 2_003)
        assert position.profit(Decimal("1001.25")) == 30


def test_a_cost_beyond_128_bits_is_an_error():
    with pytest.raises(OverflowError, match="128 bits"):
        FLAT._replace(basis=(1, 2**127 - 1, 1)).after(Side.BUY, 1, 1)


def test_a_net_quantity_is_exact_beyond_64_bits():
    assert str(net_quantity([(Decimal(10), 2**100), (Decimal("0.1"), -3)])) == f"{2**100 * 10 - 1}.7"


def test_a_bust_reverses_both_sides_of_its_trade_and_a_reported_trade_has_none():
    events = np.zeros(4, EVENT)
    events["kind"] = EventKind.ACCEPTED, EventKind.FILLED, EventKind.FILLED, EventKind.TRADE_BUSTED
    events["order_id"], events["contra_order_id"] = (2, 2, 0, 2), (0, 1, 0, 1)
    events["session"], events["contra_session"], events["side"], events["quantity"] = 7, 8, Side.SELL, 5
    sides, lots = trade_sides(events)
    assert sides[["session", "order_id", "side"]].tolist() == [(7, 2, Side.SELL), (8, 1, Side.BUY)] * 2
    assert lots.tolist() == [-5, 5, 5, -5]
    assert [len(each) for each in trade_sides(events[::2])] == [0, 0]

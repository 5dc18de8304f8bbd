"""The uncross: its price under published rules, its allocation, and the phases that trigger it. Examples published
by venues are in `test_published_cases.py`.

Rules: London Stock Exchange, MIT201 "Guide to the trading system" (maximum executable volume, minimum surplus, market
pressure, reference price); Deutsche Börse, "Xetra market model equities" (principle of most executable volume; with
several limits, a surplus on the bid gives the highest, one on the ask the lowest, otherwise the reference price
decides).
"""

import pytest
from hypothesis import given, settings
from hypothesis import strategies as st

from seriatim.engine import Side, TradingPhase
from tests.engine.auction_example import Example, check_example, fill_book
from tests.engine.engines import ENGINES
from tests.engine.harness import DAY, FOK, GTD, IOC, ME, OTHER, EngineHarness

CONTINUOUS, AUCTION = TradingPhase.CONTINUOUS, TradingPhase.OPENING_AUCTION
CLOSING, CLOSED, HALT, PRE_OPEN = (
    TradingPhase.CLOSING_AUCTION,
    TradingPhase.CLOSED,
    TradingPhase.HALT,
    TradingPhase.PRE_OPEN,
)

XETRA = "by the rule of the Xetra market model: "
LSE = "by the rule of MIT201: "
EXAMPLES = [
    Example(
        XETRA + "exactly one limit has the most volume and the least surplus",
        bids=[(202, 200), (201, 200), (200, 300)],
        asks=[(198, 200), (199, 200), (200, 300)],
        outcome=(200, 700, 0),
    ),
    Example(
        XETRA + "several limits, and a surplus on the bid: the highest",
        bids=[(202, 400), (201, 200)],
        asks=[(199, 300), (198, 200)],
        outcome=(201, 500, 100),
        reference=200,
    ),
    Example(
        XETRA + "several limits, and a surplus on the ask: the lowest",
        bids=[(202, 300), (201, 200)],
        asks=[(199, 400), (198, 200)],
        outcome=(199, 500, -100),
        reference=200,
    ),
    Example(
        XETRA + "several limits without a surplus, and the reference price above them: the highest",
        bids=[(202, 300), (201, 200)],
        asks=[(199, 300), (198, 200)],
        outcome=(201, 500, 0),
        reference=203,
    ),
    Example(
        XETRA + "several limits without a surplus, and the reference price below them: the lowest",
        bids=[(202, 300), (201, 200)],
        asks=[(199, 300), (198, 200)],
        outcome=(199, 500, 0),
        reference=195,
    ),
    Example(
        XETRA + "no orders that can trade: no price",
        bids=[(200, 80)],
        asks=[(201, 80)],
        outcome=None,
        reference=199,
    ),
    Example(
        LSE + "maximum executable volume decides before surplus does",
        bids=[(103, 100), (102, 500)],
        asks=[(101, 100), (102, 300)],
        outcome=(102, 400, 200),
    ),
    Example(
        LSE + "minimum surplus decides among equal volumes",
        bids=[(105, 300), (103, 200)],
        asks=[(102, 300), (104, 100)],
        outcome=(104, 300, -100),
        reference=102,
    ),
    Example(
        LSE + "surpluses of both signs: the closest to the reference price",
        bids=[(105, 100), (101, 50)],
        asks=[(100, 100), (104, 50)],
        outcome=(104, 100, -50),
        reference=104,
    ),
    Example(
        LSE + "surpluses of both signs, and a reference price nearer to the other end",
        bids=[(105, 100), (101, 50)],
        asks=[(100, 100), (104, 50)],
        outcome=(100, 100, 50),
        reference=90,
    ),
    Example(
        "ours: of two equally close to the reference price, the higher",
        bids=[(104, 100)],
        asks=[(100, 100)],
        outcome=(104, 100, 0),
        reference=102,
    ),
    Example(
        "ours: without a reference price, the midpoint of the remaining candidates, rounded down, is used",
        bids=[(105, 100), (102, 10)],
        asks=[(100, 100), (103, 10)],
        outcome=(102, 100, 10),
    ),
]


@pytest.mark.parametrize("example", EXAMPLES, ids=lambda example: example.source)
def test_examples_by_published_rules(harness, example):
    check_example(harness, example)


def test_buys_and_sells_are_paired_by_price_then_queue(harness):
    harness.phase(AUCTION)
    harness.buy(1, 5, 101)
    harness.buy(2, 5, 102)
    harness.buy(3, 5, 101)
    harness.sell(4, 8, 101)
    harness.sell(5, 4, 100)
    assert harness.phase(CONTINUOUS) == [
        "uncrossed 12 @ 101",
        "2 buys 4 @ 101 with 5, auction",
        "2 buys 1 @ 101 with 4, auction",
        "1 buys 5 @ 101 with 4, auction",
        "3 buys 2 @ 101 with 4, auction",
        "instrument 1: CONTINUOUS",
    ]
    assert harness.queue(Side.BUY, 101) == [(3, 3)]


def test_icebergs_trade_in_full_keep_priority_and_refresh(harness):
    harness.phase(AUCTION)
    harness.sell(1, 25, 100, display_quantity=10)
    harness.sell(2, 10, 100, display_quantity=10)
    harness.sell(3, 30, 100, display_quantity=10)
    harness.buy(4, 38, 100)
    assert harness.engine.indicative(1) == (100, 38, -27)
    assert harness.phase(CONTINUOUS) == [
        "uncrossed 38 @ 100",
        "4 buys 25 @ 100 with 1, auction",
        "4 buys 10 @ 100 with 2, auction",
        "4 buys 3 @ 100 with 3, auction",
        "instrument 1: CONTINUOUS",
    ]
    assert harness.book(Side.SELL) == [(100, 10)]


def test_an_iceberg_whose_peak_shrinks_in_the_uncross_emits_a_refresh(harness):
    harness.phase(AUCTION)
    harness.sell(1, 25, 100, display_quantity=10)
    harness.buy(2, 18, 100)
    assert harness.phase(CONTINUOUS)[-2:] == ["1 shows 7 of 7", "instrument 1: CONTINUOUS"]


def test_an_iceberg_that_did_not_trade_is_left_alone(harness):
    harness.sell(1, 25, 100, display_quantity=10)
    harness.buy(2, 4, 100)
    harness.phase(AUCTION)
    harness.sell(3, 5, 99)
    harness.buy(4, 5, 99)
    assert harness.phase(CONTINUOUS)[:2] == ["uncrossed 5 @ 99", "4 buys 5 @ 99 with 3, auction"]
    assert harness.queue(Side.SELL, 100) == [(1, 6)]


def test_expired_orders_are_cancelled_before_the_uncross_and_excluded_from_the_indicative_price(harness):
    harness.phase(AUCTION)
    harness.buy(1, 5, 105, time_in_force=GTD, expire_time_ns=10, at=5)
    harness.buy(2, 5, 100)
    harness.sell(3, 5, 100)
    assert harness.engine.indicative(1) == (105, 5, 0)
    harness.buy(4, 1, 99, at=10)
    assert harness.engine.indicative(1) == (100, 5, 0)
    assert harness.phase(CONTINUOUS, at=10) == [
        "1 cancelled 5: EXPIRED",
        "uncrossed 5 @ 100",
        "2 buys 5 @ 100 with 3, auction",
        "instrument 1: CONTINUOUS",
    ]


def test_a_book_crossed_only_by_expired_orders_is_not_uncrossed(harness):
    harness.phase(AUCTION)
    harness.buy(1, 5, 105, time_in_force=GTD, expire_time_ns=10, at=5)
    harness.sell(2, 5, 100)
    assert harness.phase(CONTINUOUS, at=10) == ["1 cancelled 5: EXPIRED", "instrument 1: CONTINUOUS"]


@pytest.mark.parametrize(
    ("before", "after", "uncrosses"),
    [
        (AUCTION, CONTINUOUS, True),
        (AUCTION, CLOSED, True),
        (AUCTION, PRE_OPEN, True),
        (AUCTION, CLOSING, True),
        (AUCTION, HALT, False),
        (CLOSING, CLOSED, True),
        (CLOSING, HALT, False),
        (PRE_OPEN, CONTINUOUS, True),
        (PRE_OPEN, AUCTION, False),
        (PRE_OPEN, CLOSED, False),
        (PRE_OPEN, HALT, False),
        (AUCTION, AUCTION, False),
    ],
)
def test_leaving_an_auction_or_entering_continuous_trading_uncrosses(harness, before, after, uncrosses):
    harness.phase(before)
    harness.buy(1, 5, 100)
    harness.sell(2, 5, 100)
    events = harness.phase(after)
    assert events == ["uncrossed 5 @ 100", "1 buys 5 @ 100 with 2, auction"] * uncrosses + [
        f"instrument 1: {after.name}"
    ]


def test_a_halted_auction_is_uncrossed_when_trading_resumes(harness):
    harness.phase(AUCTION)
    harness.buy(1, 5, 100)
    harness.sell(2, 5, 100)
    harness.phase(HALT)
    assert harness.phase(CONTINUOUS)[0] == "uncrossed 5 @ 100"


@pytest.mark.parametrize("phase", [PRE_OPEN, AUCTION, CLOSING])
def test_orders_are_collected_changed_and_cancelled(harness, phase):
    harness.phase(phase)
    assert harness.buy(1, 5, 100) == ["1 accepted"]
    assert harness.sell(2, 5, 99, time_in_force=DAY) == ["2 accepted"]
    assert harness.sell(3, 5, 99, time_in_force=GTD, expire_time_ns=10) == ["3 accepted"]
    assert harness.sell(4, 5, 99, post_only=True) == ["4 accepted"]
    assert harness.sell(5, 5, stop_price=99) == ["5 accepted"]
    assert harness.sell(6, 5, 98, display_quantity=2) == ["6 accepted"]
    assert harness.replace(1, 6, 101) == ["1 replaced, 6 @ 101, priority lost"]
    assert harness.replace(4, 6, 98, OTHER) == ["4 replaced, 6 @ 98, priority lost"]
    assert harness.reduce(2, 1, OTHER) == ["2 reduced by 1 to 4"]
    assert harness.cancel(2, OTHER) == ["2 cancelled 4: REQUESTED"]
    assert harness.book(Side.SELL) == [(98, 8), (99, 5)]


@pytest.mark.parametrize("phase", [PRE_OPEN, AUCTION, CLOSING])
@pytest.mark.parametrize(
    ("price", "terms"),
    [
        (None, {}),
        (None, {"time_in_force": DAY}),
        (100, {"time_in_force": IOC}),
        (100, {"time_in_force": FOK}),
        (100, {"minimum_quantity": 1}),
        (None, {"stop_price": 100, "time_in_force": IOC}),
    ],
)
def test_immediate_orders_are_rejected_in_call_phases(harness, phase, price, terms):
    harness.phase(phase)
    assert harness.buy(1, 5, price, **terms) == ["rejected: WRONG_PHASE"]


@pytest.mark.parametrize(("phase", "reason"), [(CLOSED, "WRONG_PHASE"), (HALT, "HALTED")])
def test_only_cancels_and_reductions_are_accepted_while_closed_or_halted(harness, phase, reason):
    for cl_ord_id in (1, 2, 3):
        harness.buy(cl_ord_id, 5, 100)
    harness.phase(phase)
    assert harness.buy(4, 5, 100) == [f"rejected: {reason}"]
    assert harness.replace(1, 4, 100) == [f"rejected: {reason}"]
    assert harness.reduce(1, 1) == ["1 reduced by 1 to 4"]
    assert harness.cancel(1) == ["1 cancelled 4: REQUESTED"]
    assert harness.mass_cancel()[-1] == "mass cancelled 2"


def test_all_instruments_change_in_ascending_order(harness):
    harness.define(9)
    harness.define(3)
    assert harness.phase(HALT, None) == [f"instrument {number}: HALT" for number in (1, 2, 3, 9)]
    assert harness.phase(HALT, 3) == ["instrument 3: HALT"]


def test_day_orders_end_when_their_instrument_closes(harness):
    harness.buy(1, 5, 100, time_in_force=DAY)
    harness.buy(2, 5, 100)
    harness.buy(3, 5, stop_price=110, time_in_force=DAY)
    harness.buy(4, 5, 101, time_in_force=DAY, session=OTHER)
    harness.buy(5, 5, 100, time_in_force=DAY, instrument=2)
    assert harness.phase(CLOSED) == [
        "instrument 1: CLOSED",
        "1 cancelled 5: DAY_ENDED",
        "3 cancelled 5: DAY_ENDED",
        "4 cancelled 5: DAY_ENDED",
    ]
    assert harness.phase(CLOSED, None) == ["instrument 1: CLOSED", "instrument 2: CLOSED", "5 cancelled 5: DAY_ENDED"]


def test_a_closing_auction_trades_before_day_orders_are_cancelled(harness):
    harness.phase(CLOSING)
    harness.buy(1, 9, 100, ME, time_in_force=DAY)
    harness.sell(2, 5, 100, OTHER)
    assert harness.phase(CLOSED) == [
        "uncrossed 5 @ 100",
        "1 buys 5 @ 100 with 2, auction",
        "instrument 1: CLOSED",
        "1 cancelled 4: DAY_ENDED",
    ]


BOOK_SIDE = st.lists(st.tuples(st.integers(95, 105), st.integers(1, 9)), min_size=1, max_size=8)


@pytest.mark.system
@pytest.mark.parametrize("kind", ENGINES, ids=lambda kind: kind.__name__)
@settings(max_examples=100, deadline=None)
@given(bids=BOOK_SIDE, asks=BOOK_SIDE)
def test_the_price_maximises_volume_and_better_priced_orders_fill_completely(kind, bids, asks):
    harness = EngineHarness(kind())
    harness.define(1)
    harness.phase(AUCTION)
    fill_book(harness, Example("drawn", bids, asks, None))

    def volume(price: int) -> int:
        bought = sum(quantity for limit, quantity in bids if limit >= price)
        return min(bought, sum(quantity for limit, quantity in asks if limit <= price))

    max_volume = max(volume(price) for price in range(94, 107))
    indicative = harness.engine.indicative(1)
    assert (indicative is None) == (max_volume == 0)
    harness.phase(CONTINUOUS)
    if indicative is not None:
        price, traded, surplus = indicative
        assert traded == max_volume == volume(price)
        assert surplus == sum(q for limit, q in bids if limit >= price) - sum(q for limit, q in asks if limit <= price)
        assert all(level <= price for level, _ in harness.book(Side.BUY))
        assert all(level >= price for level, _ in harness.book(Side.SELL))

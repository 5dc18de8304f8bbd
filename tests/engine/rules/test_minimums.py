"""An instrument's minimum order quantity and value."""

from decimal import Decimal

import pytest

from seriatim.engine import AmendInstrument, FieldOutOfRangeError, Instrument, ReportExecution
from seriatim.engine.settings import settings_of
from tests.engine.harness import ME

QUANTITY, VALUE = ["rejected: QUANTITY_BELOW_MINIMUM"], ["rejected: VALUE_BELOW_MINIMUM"]


@pytest.mark.parametrize("terms", [{"price": 100}, {"stop_price": 100}, {"price": 100, "stop_price": 900}])
@pytest.mark.parametrize(("rule", "reject"), [({"order_quantity_min": 5}, QUANTITY), ({"order_value_min": 500}, VALUE)])
def test_no_entry_replace_or_reduction_gives_an_order_below_a_minimum(harness, terms, rule, reject):
    harness.rules(**rule)
    assert harness.buy(1, 4, **terms) == reject
    assert harness.buy(1, 6, **terms) == ["1 accepted"]
    assert harness.replace(1, 4, 100) == harness.reduce(1, 2) == reject
    assert harness.reduce(1, 1) + harness.reduce(1, 5) == ["1 reduced by 1 to 5", "1 cancelled 5: REQUESTED"]


def test_an_icebergs_slice_must_meet_the_minimums(harness):
    harness.rules(order_quantity_min=4, order_value_min=500)
    assert [harness.buy(1, 50, 100, display_quantity=lots) for lots in (3, 4, 5)] == [QUANTITY, VALUE, ["1 accepted"]]


def test_a_market_order_without_any_price_is_not_called_too_small(harness):
    harness.rules(order_value_min=500)
    assert harness.sell(1, 1_000)[0] == "1 accepted"


def test_a_market_order_is_valued_by_the_book_or_at_the_last_price(harness):
    harness.sell(1, 6, 100)
    harness.rules(order_value_min=500)
    assert harness.buy(2, 4) == VALUE
    assert [harness.buy(2, 5)[1] for _ in range(2)] == ["2 buys 5 @ 100 with 1", "2 buys 1 @ 100 with 1"]


def test_a_small_remainder_stays_and_can_be_repriced_and_executed(harness):
    harness.rules(order_quantity_min=5)
    harness.buy(1, 6, 100)
    harness.sell(2, 5, 100)
    assert harness.replace(1, 6, 101) == ["1 replaced, 1 @ 101, priority lost"]
    harness.buy(3, 5, 90)
    assert harness.do(ReportExecution(3, 4), ME) == ["3 reduced by 4 to 1: EXECUTED"]


def test_an_amendment_rounds_the_minimums_up(harness):
    harness.rules(order_quantity_min=5, order_value_min=501)
    harness.do(AmendInstrument(1, Instrument(9, "OAK", Decimal("0.05"), Decimal(2))))
    rules = settings_of(harness.engine.snapshot()).instrument(9).rules
    assert (rules.order_quantity_min, rules.order_value_min) == (3, 51)


@pytest.mark.parametrize("name", ["order_quantity", "order_value"])
def test_a_minimum_is_positive_and_at_most_its_maximum(harness, name):
    results = [harness.rules(**{f"{name}_min": minimum, f"{name}_max": 5})[0] for minimum in (0, 6, 5)]
    assert results == ["rejected: INVALID_RULES"] * 2 + ["done: 180 for 1"]


def test_logic_8_rejects_minimums_instead_of_ignoring_them(harness):
    harness.rules(order_quantity_min=5)
    with pytest.raises(FieldOutOfRangeError):
        harness.engine.follow_logic(8)
    harness.rules()
    harness.engine.follow_logic(8)
    assert harness.rules(order_quantity_min=5) == ["rejected: UNKNOWN_COMMAND"]

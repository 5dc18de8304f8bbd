"""Price bands, collars and order maxima of an instrument, and their effect on market orders."""

import pytest

from seriatim.engine import RiskScope, SetInstrumentRules, SetLimits, Side, TradingPhase
from seriatim.engine import SelfTradePrevention as Stp
from tests.engine.harness import FOK, GTD, ME, OTHER, EngineHarness


def test_new_instrument_rules_replace_the_previous_ones(harness):
    assert harness.rules(band_low=90, band_high=110) == ["done: 61 for 1"]
    assert harness.buy(1, 5, 89) == ["rejected: OUTSIDE_PRICE_BAND"]
    assert harness.sell(1, 5, 111) == ["rejected: OUTSIDE_PRICE_BAND"]
    assert harness.buy(1, 5, 90) == ["1 accepted"]
    assert harness.sell(2, 5, 110) == ["2 accepted"]
    assert harness.buy(3, 5, 89, instrument=2) == ["3 accepted"]
    assert harness.replace(1, 5, 111) == ["rejected: OUTSIDE_PRICE_BAND"]
    harness.rules()
    assert harness.replace(1, 5, 89) == ["1 replaced, 5 @ 89, priority lost"]


def test_a_band_applies_to_stop_prices_too(harness):
    harness.rules(band_low=90, band_high=110)
    assert harness.buy(1, 5, stop_price=111) == ["rejected: OUTSIDE_PRICE_BAND"]
    assert harness.buy(1, 5, 100, stop_price=111) == ["rejected: OUTSIDE_PRICE_BAND"]
    assert harness.buy(1, 5, 111, stop_price=100) == ["rejected: OUTSIDE_PRICE_BAND"]
    assert harness.buy(1, 5, stop_price=110) == ["1 accepted"]
    assert harness.replace(1, 5, 111) == ["rejected: OUTSIDE_PRICE_BAND"]


def test_a_band_applies_in_every_phase_and_a_collar_in_continuous_trading(harness):
    harness.rules(band_low=50, collar=5, reference_price=100)
    harness.phase(TradingPhase.PRE_OPEN)
    assert harness.buy(1, 5, 49) == ["rejected: OUTSIDE_PRICE_BAND"]
    assert harness.buy(1, 5, 110) == ["1 accepted"]
    harness.phase(TradingPhase.CONTINUOUS)
    assert harness.buy(2, 5, 110) == ["rejected: OUTSIDE_COLLAR"]
    assert harness.replace(1, 6, 110) == ["rejected: OUTSIDE_COLLAR"]
    assert harness.replace(1, 6, 105) == ["1 replaced, 6 @ 105, priority lost"]


def test_a_collar_is_around_the_last_price_or_else_the_reference_price(harness):
    harness.rules(collar=5)
    assert harness.buy(1, 1, 500) == ["1 accepted"]
    harness.cancel(1)
    harness.rules(collar=5, reference_price=200)
    assert harness.buy(1, 1, 206) == ["rejected: OUTSIDE_COLLAR"]
    harness.trade(205)
    assert harness.buy(1, 1, 210) == ["1 accepted"]
    assert harness.buy(2, 1, 211) == ["rejected: OUTSIDE_COLLAR"]
    assert harness.sell(2, 1, 199) == ["rejected: OUTSIDE_COLLAR"]
    assert harness.sell(2, 1, 500) == ["2 accepted"]
    assert harness.buy(3, 1, 1) == ["3 accepted"]


def test_a_market_order_trades_up_to_the_collar(harness):
    harness.rules(collar=5, reference_price=100)
    harness.sell(1, 2, 104)
    harness.sell(2, 2, 105)
    harness.sell(3, 2, 106)
    assert harness.buy(4, 9) == [
        "4 accepted",
        "4 buys 2 @ 104 with 1",
        "4 buys 2 @ 105 with 2",
        "4 cancelled 5: COLLAR",
    ]
    assert harness.book(Side.SELL) == [(106, 2)]


def test_a_market_order_that_runs_out_of_book_before_the_collar_is_unfilled(harness):
    harness.rules(collar=5, reference_price=100)
    harness.sell(1, 2, 104)
    assert harness.buy(2, 9)[1:] == ["2 buys 2 @ 104 with 1", "2 cancelled 7: UNFILLED"]


def test_fill_or_kill_and_minimum_quantity_stop_at_the_collar_with_their_own_reason(harness):
    harness.rules(collar=5, reference_price=100)
    harness.sell(1, 2, 104)
    harness.sell(2, 2, 106)
    assert harness.buy(3, 3, time_in_force=FOK)[1:] == ["3 cancelled 3: UNFILLED"]
    assert harness.buy(4, 3, minimum_quantity=3)[1:] == ["4 cancelled 3: MINIMUM_NOT_MET"]
    assert harness.buy(5, 3, minimum_quantity=2)[1:] == ["5 buys 2 @ 104 with 1", "5 cancelled 1: COLLAR"]


def test_a_collar_bound_below_zero_has_no_effect(harness):
    harness.rules(collar=50, reference_price=10)
    harness.buy(1, 2, 1)
    assert harness.sell(2, 5)[1:] == ["2 sells 2 @ 1 with 1", "2 cancelled 3: UNFILLED"]


def test_a_triggered_stop_limit_beyond_the_collar_is_cancelled(harness):
    harness.rules(collar=5)
    harness.trade(100)
    assert harness.buy(1, 5, 120, stop_price=100) == ["1 accepted", "1 triggered", "1 cancelled 5: COLLAR"]


def test_a_triggered_stop_trades_up_to_the_collar(harness):
    harness.rules(collar=5)
    harness.trade(100)
    harness.sell(1, 2, 105)
    harness.sell(2, 2, 106)
    assert harness.buy(3, 5, stop_price=100) == [
        "3 accepted",
        "3 triggered",
        "3 buys 2 @ 105 with 1",
        "3 cancelled 3: COLLAR",
    ]


def test_self_trade_prevention_precedes_the_collar_as_a_cancel_reason(harness):
    harness.rules(collar=5, reference_price=100)
    harness.sell(1, 2, 104, ME)
    harness.sell(2, 2, 106)
    assert harness.buy(3, 5, self_trade_prevention=Stp.CANCEL_NEWEST)[1:] == ["3 cancelled 5: SELF_TRADE"]


def test_maximum_quantity_and_value(harness):
    harness.rules(order_quantity_max=10, order_value_max=800, reference_price=100)
    assert harness.buy(1, 11, 1) == ["rejected: QUANTITY_ABOVE_MAXIMUM"]
    assert harness.buy(1, 9, 89) == ["rejected: VALUE_ABOVE_MAXIMUM"]
    assert harness.buy(1, 8, 100) == ["1 accepted"]
    assert harness.replace(1, 9, 100) == ["rejected: VALUE_ABOVE_MAXIMUM"]
    assert harness.buy(2, 9) == ["rejected: VALUE_ABOVE_MAXIMUM"]
    assert harness.buy(2, 8) == ["2 accepted", "2 cancelled 8: UNFILLED"]
    assert harness.buy(3, 9, stop_price=89) == ["rejected: VALUE_ABOVE_MAXIMUM"]
    assert harness.buy(3, 9, stop_price=88) == ["3 accepted"]
    assert harness.buy(4, 9, 80, stop_price=88) == ["4 accepted"]


def enter_offers(harness: EngineHarness) -> None:
    """Set a last price of 100 and offer 12 lots from 200 to 500, some hidden, expired or the buyer's own."""
    harness.trade(100)
    harness.sell(1, 1, 200)
    harness.sell(2, 5, 300, display_quantity=1)
    harness.sell(3, 2, 300, time_in_force=GTD, expire_time_ns=5)
    harness.sell(4, 2, 400, ME)
    harness.sell(5, 2, 500, at=10)


@pytest.mark.parametrize(
    ("quantity", "prevention", "value"),
    [
        (1, Stp.NONE, 200),
        (6, Stp.NONE, 1_700),
        (10, Stp.NONE, 3_500),
        (99, Stp.NONE, 9_900),
        (10, Stp.CANCEL_OLDEST, 2_700),
        (10, Stp.CANCEL_NEWEST, 1_700),
        (10, Stp.CANCEL_BOTH, 1_700),
        (9, Stp.DECREMENT, 2_200),
    ],
)
def test_a_market_order_is_valued_at_its_fills_but_at_least_at_the_last_price(new_harness, quantity, prevention, value):
    for value_max in (value, value - 1):
        for by_rules in (True, False):
            harness = new_harness()
            enter_offers(harness)
            rules = SetInstrumentRules(instrument=1, order_value_max=value_max)
            harness.do(rules if by_rules else SetLimits(RiskScope.SESSION, ME, order_value_max=value_max))
            events = harness.buy(9, quantity, self_trade_prevention=prevention)
            assert events[0] == ("9 accepted" if value_max == value else "rejected: VALUE_ABOVE_MAXIMUM")


def test_a_market_order_is_valued_only_up_to_the_collar(harness):
    enter_offers(harness)
    harness.rules(collar=200, order_value_max=1_700)
    assert harness.buy(9, 10)[-1] == "9 cancelled 4: COLLAR"


@pytest.mark.parametrize(
    ("version", "value_max", "last_event"),
    [
        (5, 1_500, "7 buys 1 @ 300 with 2"),
        (5, 1_499, "7 cancelled 5: VALUE_ABOVE_MAXIMUM"),
        (4, 1_499, "7 buys 1 @ 300 with 2"),
    ],
)
def test_a_stop_is_checked_again_when_it_becomes_a_market_order(new_harness, version, value_max, last_event):
    for by_rules in (True, False):
        harness = new_harness(logic_version=version)
        enter_offers(harness)
        if by_rules:
            harness.rules(order_value_max=value_max)
        else:
            harness.do(SetLimits(RiskScope.ACCOUNT, 3, order_value_max=value_max))
        assert harness.buy(7, 5, stop_price=110, account=3) == ["7 accepted"]
        events = harness.buy(9, 1, 200, OTHER)
        assert "7 triggered" in events
        assert [event for event in events if event.startswith("7 ")][-1] == last_event


def test_before_version_5_a_market_order_is_valued_at_the_last_price(new_harness):
    harness = new_harness(logic_version=4)
    enter_offers(harness)
    harness.rules(order_value_max=800)
    assert harness.buy(9, 9) == ["rejected: VALUE_ABOVE_MAXIMUM"]
    assert harness.buy(9, 8)[0] == "9 accepted"


def test_a_market_order_has_no_value_without_a_last_price_or_liquidity(harness):
    harness.rules(order_value_max=1)
    assert harness.buy(1, 9) == ["1 accepted", "1 cancelled 9: UNFILLED"]


def test_a_value_may_need_more_than_64_bits(harness):
    harness.rules(order_value_max=2**63 - 1)
    assert harness.buy(1, 10**12, 10**12) == ["rejected: VALUE_ABOVE_MAXIMUM"]
    assert harness.buy(1, 10**12, 9 * 10**6) == ["1 accepted"]


@pytest.mark.parametrize(
    "rules",
    [
        {"band_low": 101, "band_high": 100},
        {"band_low": 0},
        {"band_high": -1},
        {"band_high": 10**12 + 1},
        {"collar": 0},
        {"collar": 10**12 + 1},
        {"reference_price": 0},
        {"order_quantity_max": 0},
        {"order_quantity_max": 10**12 + 1},
        {"order_value_max": 0},
    ],
)
def test_invalid_rules_are_rejected_and_the_old_ones_remain(harness, rules):
    harness.rules(band_high=50)
    assert harness.rules(**rules) == ["rejected: INVALID_RULES"]
    assert harness.buy(1, 5, 51) == ["rejected: OUTSIDE_PRICE_BAND"]
    unknown = SetInstrumentRules(instrument=77, **rules)
    assert harness.do(unknown) == ["rejected: UNKNOWN_INSTRUMENT"]


def test_the_band_comes_before_the_collar_and_the_collar_before_the_maxima(harness):
    harness.rules(band_high=110, collar=5, reference_price=100, order_quantity_max=1)
    assert harness.buy(1, 5, 111, OTHER) == ["rejected: OUTSIDE_PRICE_BAND"]
    assert harness.buy(1, 5, 106, OTHER) == ["rejected: OUTSIDE_COLLAR"]
    assert harness.buy(1, 5, 105, OTHER) == ["rejected: QUANTITY_ABOVE_MAXIMUM"]

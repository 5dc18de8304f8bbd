"""Stop orders: trigger conditions, trigger order, and execution."""

from seriatim.engine import Side, TradingPhase
from tests.engine.harness import FOK, IOC, ME, OTHER


def test_a_stop_is_hidden_until_the_last_price_reaches_it(harness):
    assert harness.buy(1, 5, stop_price=105) == ["1 accepted"]
    assert harness.book(Side.BUY) == []
    assert harness.engine.live_orders == 1
    assert harness.engine.queue_position(ME, 1) is None
    harness.trade(104)
    harness.sell(2, 3, 106)
    harness.sell(3, 1, 105)
    assert harness.buy(4, 1, 105) == [
        "4 accepted",
        "4 buys 1 @ 105 with 3",
        "1 triggered",
        "1 buys 3 @ 106 with 2",
        "1 cancelled 2: UNFILLED",
    ]


def test_a_sell_stop_triggers_on_the_way_down(harness):
    harness.sell(1, 5, stop_price=95, price=94)
    harness.buy(2, 1, 95)
    assert harness.sell(3, 1, 95) == ["3 accepted", "3 sells 1 @ 95 with 2", "1 triggered"]
    assert harness.book(Side.SELL) == [(94, 5)]


def test_a_stop_that_is_already_reached_triggers_on_entry(harness):
    harness.trade(100)
    harness.sell(1, 5, 101)
    assert harness.buy(2, 5, stop_price=100) == ["2 accepted", "2 triggered", "2 buys 5 @ 101 with 1"]
    assert harness.buy(3, 5, 99, stop_price=101) == ["3 accepted", "3 triggered"]
    assert harness.book(Side.BUY) == [(99, 5)]


def test_stops_trigger_buys_first_then_by_stop_price_then_by_arrival(harness):
    harness.trade(100)
    harness.sell(1, 1, stop_price=99, price=50)
    harness.sell(2, 1, stop_price=98, price=50)
    harness.sell(3, 1, stop_price=99, price=50)
    harness.buy(4, 1, stop_price=103, price=40)
    harness.buy(5, 1, stop_price=102, price=40)
    harness.sell(6, 2, 110)
    assert harness.buy(7, 2, 110)[2:] == ["5 triggered", "4 triggered"]
    harness.cancel(4)
    harness.cancel(5)
    harness.buy(8, 2, 60)
    assert harness.sell(9, 2, 60)[2:] == ["1 triggered", "3 triggered", "2 triggered"]


def test_a_cascade_reevaluates_after_each_trigger(harness):
    harness.trade(100)
    for cl_ord_id, price in ((1, 101), (2, 103), (3, 105)):
        harness.sell(cl_ord_id, 1, price)
    harness.buy(4, 1, stop_price=101)
    harness.buy(5, 1, stop_price=103)
    harness.buy(6, 1, stop_price=106)
    assert harness.buy(7, 1, 101) == [
        "7 accepted",
        "7 buys 1 @ 101 with 1",
        "4 triggered",
        "4 buys 1 @ 103 with 2",
        "5 triggered",
        "5 buys 1 @ 105 with 3",
    ]
    assert harness.engine.live_orders == 1


def test_a_buy_may_trigger_a_sell_stop(harness):
    harness.trade(100)
    harness.buy(1, 1, 90)
    harness.sell(2, 1, stop_price=95)
    harness.buy(3, 1, stop_price=105)
    harness.sell(4, 1, 106)
    harness.sell(5, 1, stop_price=105, price=91)
    harness.sell(6, 1, 105)
    assert harness.buy(7, 1, 105) == ["7 accepted", "7 buys 1 @ 91 with 5", "2 triggered", "2 sells 1 @ 90 with 1"]


def test_stops_are_checked_only_against_the_final_price_of_a_sweep(harness):
    harness.trade(100)
    harness.sell(1, 1, 104)
    harness.sell(2, 1, 105)
    harness.sell(3, 1, stop_price=104, price=120)
    assert harness.buy(4, 2, 105)[1:] == ["4 buys 1 @ 104 with 1", "4 buys 1 @ 105 with 2"]


def test_fill_or_kill_is_evaluated_at_the_trigger(harness):
    harness.trade(100)
    harness.sell(1, 2, 105)
    assert harness.buy(2, 2, 110, stop_price=104, time_in_force=FOK) == ["2 accepted"]
    assert harness.buy(3, 1, 105)[2:] == ["2 triggered", "2 cancelled 2: UNFILLED"]


def test_an_immediate_stop_limit_waits_but_does_not_rest(harness):
    harness.trade(100)
    harness.buy(1, 5, 103, stop_price=102, time_in_force=IOC)
    harness.sell(2, 3, 102)
    assert harness.buy(3, 2, 102)[2:] == ["1 triggered", "1 buys 1 @ 102 with 2", "1 cancelled 4: UNFILLED"]


def test_a_triggered_stop_limit_joins_the_back_of_the_queue(harness):
    harness.trade(100)
    harness.buy(1, 5, 101, stop_price=102)
    harness.buy(2, 5, 101)
    harness.sell(3, 1, 102)
    harness.buy(4, 1, 102)
    assert harness.queue(Side.BUY, 101) == [(2, 5), (1, 5)]


def test_a_replace_changes_a_stops_trigger_price_but_a_stop_limits_limit_price(harness):
    harness.trade(100)
    harness.buy(1, 5, stop_price=105)
    harness.buy(2, 5, 110, stop_price=105)
    assert harness.replace(1, 9, 106) == ["1 replaced, 9 @ 106, priority kept"]
    assert harness.replace(2, 9, 106) == ["2 replaced, 9 @ 106, priority kept"]
    harness.sell(3, 1, 105)
    assert harness.buy(4, 1, 105)[2:] == ["2 triggered"]
    assert harness.book(Side.BUY) == [(106, 9)]
    assert harness.replace(1, 9, 105) == [
        "1 replaced, 9 @ 105, priority kept",
        "1 triggered",
        "1 cancelled 9: UNFILLED",
    ]


def test_waiting_stops_are_reduced_and_cancelled_like_other_orders(harness):
    harness.buy(1, 5, stop_price=105)
    assert harness.reduce(1, 2) == ["1 reduced by 2 to 3"]
    assert harness.cancel(1) == ["1 cancelled 3: REQUESTED"]
    harness.buy(2, 5, stop_price=105)
    harness.buy(3, 5, 90)
    assert harness.mass_cancel() == ["2 cancelled 5: REQUESTED", "3 cancelled 5: REQUESTED", "mass cancelled 2"]


def test_waiting_stops_count_against_capacity(new_harness):
    harness = new_harness(orders_max=1)
    harness.buy(1, 5, stop_price=105)
    assert harness.buy(2, 5, stop_price=105) == ["rejected: BOOK_FULL"]
    assert harness.buy(3, 5, 105) == ["rejected: BOOK_FULL"]


def test_stops_trigger_only_in_continuous_trading_and_are_checked_when_it_begins(harness):
    harness.trade(100)
    harness.phase(TradingPhase.PRE_OPEN)
    assert harness.buy(1, 5, 99, stop_price=100) == ["1 accepted"]
    assert harness.phase(TradingPhase.CONTINUOUS) == ["instrument 1: CONTINUOUS", "1 triggered"]


def test_an_uncross_price_triggers_stops(harness):
    harness.phase(TradingPhase.OPENING_AUCTION)
    harness.buy(1, 5, 100)
    harness.sell(2, 9, 100)
    harness.buy(3, 2, stop_price=100)
    assert harness.phase(TradingPhase.CONTINUOUS) == [
        "uncrossed 5 @ 100",
        "1 buys 5 @ 100 with 2, auction",
        "instrument 1: CONTINUOUS",
        "3 triggered",
        "3 buys 2 @ 100 with 2",
    ]


def test_more_than_256_triggers_span_frames(harness):
    harness.trade(100)
    for cl_ord_id in range(1, 301):
        harness.buy(cl_ord_id, 1, 50, stop_price=102)
    harness.sell(401, 1, 102, OTHER)
    events = harness.buy(402, 1, 102)
    assert events[2:] == [f"{cl_ord_id} triggered" for cl_ord_id in range(1, 257)]
    assert harness.engine.next_due == -(2**63)  # a task is unfinished
    assert harness.buy(403, 1, 10) == ["403 accepted"]
    assert harness.tick(1) == [f"{cl_ord_id} triggered" for cl_ord_id in range(257, 301)]
    assert harness.engine.next_due is None


def test_a_stop_limit_that_was_triggered_has_no_stop_price_any_more(harness):
    harness.trade(103)
    assert harness.buy(1, 8, 99, stop_price=103) == ["1 accepted", "1 triggered"]
    harness.rules(band_high=102)
    assert harness.replace(1, 3, 98) == ["1 replaced, 3 @ 98, priority lost"]

"""Execution conditions (fill-or-kill, minimum quantity, post-only) and order expiry."""

from seriatim.engine import SelfTradePrevention as Stp
from seriatim.engine import Side, TradingPhase
from tests.engine.harness import FOK, GTD, IOC, ME, OTHER, SECOND


def test_an_order_is_cancelled_unless_its_minimum_quantity_trades_on_entry(harness):
    harness.sell(1, 5, 100)
    assert harness.buy(2, 9, 100, minimum_quantity=6) == ["2 accepted", "2 cancelled 9: MINIMUM_NOT_MET"]
    assert harness.buy(3, 9, 100, minimum_quantity=5) == ["3 accepted", "3 buys 5 @ 100 with 1"]
    assert harness.book(Side.BUY) == [(100, 4)]


def test_a_minimum_quantity_applies_only_on_entry(harness):
    harness.sell(1, 5, 100)
    harness.buy(2, 9, 100, minimum_quantity=5)
    harness.sell(3, 1, 101)
    assert harness.replace(2, 9, 101) == ["2 replaced, 4 @ 101, priority lost", "2 buys 1 @ 101 with 3"]


def test_a_market_order_may_have_a_minimum(harness):
    harness.sell(1, 5, 100)
    assert harness.buy(2, 9, minimum_quantity=6)[1:] == ["2 cancelled 9: MINIMUM_NOT_MET"]
    assert harness.buy(2, 9, minimum_quantity=5)[1:] == ["2 buys 5 @ 100 with 1", "2 cancelled 4: UNFILLED"]


def test_post_only_is_rejected_rather_than_traded(harness):
    harness.sell(1, 5, 100)
    assert harness.buy(2, 5, 100, post_only=True) == ["rejected: WOULD_TRADE"]
    assert harness.buy(2, 5, 99, post_only=True) == ["2 accepted"]
    assert harness.replace(2, 5, 100) == ["rejected: WOULD_TRADE"]
    assert harness.replace(2, 6, 99) == ["2 replaced, 6 @ 99, priority lost"]
    assert harness.engine.last_order_id == 2


def test_post_only_counts_own_orders(harness):
    harness.sell(1, 5, 100, ME)
    assert harness.buy(2, 5, 100, post_only=True, self_trade_prevention=Stp.CANCEL_OLDEST) == ["rejected: WOULD_TRADE"]


def test_post_only_ignores_expired_orders(harness):
    harness.sell(1, 5, 100, time_in_force=GTD, expire_time_ns=10)
    assert harness.buy(2, 5, 100, post_only=True, at=10) == ["2 accepted", "1 cancelled 5: EXPIRED"]
    assert harness.book(Side.BUY) == [(100, 5)]


def test_capacity_is_checked_before_post_only(new_harness):
    harness = new_harness(orders_max=1)
    harness.sell(1, 5, 100)
    assert harness.buy(2, 5, 100, post_only=True) == ["rejected: BOOK_FULL"]


def test_an_expired_order_never_trades(harness):
    harness.sell(1, 5, 100, time_in_force=GTD, expire_time_ns=10)
    harness.sell(2, 5, 100)
    assert harness.buy(3, 5, 100, at=10) == ["3 accepted", "1 cancelled 5: EXPIRED", "3 buys 5 @ 100 with 2"]


def test_a_taker_does_not_cancel_expired_orders_beyond_its_limit(harness):
    harness.sell(1, 5, 101, time_in_force=GTD, expire_time_ns=10)
    assert harness.buy(2, 5, 100, at=10) == ["2 accepted"]
    assert harness.engine.live_orders == 2


def test_expired_orders_do_not_count_for_fill_or_kill_and_remain_if_it_is_killed(harness):
    harness.sell(1, 5, 100, time_in_force=GTD, expire_time_ns=10)
    harness.sell(2, 5, 100)
    assert harness.buy(3, 10, 100, time_in_force=FOK, at=10) == ["3 accepted", "3 cancelled 10: UNFILLED"]
    assert harness.buy(4, 5, 100, time_in_force=FOK)[1:] == ["1 cancelled 5: EXPIRED", "4 buys 5 @ 100 with 2"]


def test_an_expired_order_can_be_cancelled_and_reduced_but_not_replaced(harness):
    harness.buy(1, 5, 100, time_in_force=GTD, expire_time_ns=10)
    assert harness.replace(1, 5, 101, at=10) == ["rejected: UNKNOWN_ORDER"]
    assert harness.reduce(1, 2) == ["1 reduced by 2 to 3"]
    assert harness.cancel(1) == ["1 cancelled 3: REQUESTED"]


def test_a_tick_cancels_expired_orders_by_expiry_time_and_then_by_age(harness):
    harness.buy(1, 5, 100, time_in_force=GTD, expire_time_ns=20)
    harness.buy(2, 5, 100, time_in_force=GTD, expire_time_ns=10)
    harness.sell(3, 5, stop_price=90, time_in_force=GTD, expire_time_ns=20)
    harness.sell(4, 5, 110, time_in_force=GTD, expire_time_ns=30)
    assert harness.engine.next_due == 10
    assert harness.tick(9) == []
    assert harness.tick(20) == ["2 cancelled 5: EXPIRED", "1 cancelled 5: EXPIRED", "3 cancelled 5: EXPIRED"]
    assert harness.engine.next_due == 30


def test_an_order_that_is_expired_on_entry_is_rejected(harness):
    assert harness.buy(1, 5, 100, time_in_force=GTD, expire_time_ns=10, at=10) == ["rejected: INVALID_EXPIRE_TIME"]
    assert harness.buy(1, 5, 100, time_in_force=GTD, expire_time_ns=11) == ["1 accepted"]


def test_time_never_goes_backwards(harness):
    harness.tick(SECOND)
    assert harness.buy(1, 5, 100, time_in_force=GTD, expire_time_ns=SECOND, at=5) == ["rejected: INVALID_EXPIRE_TIME"]


def test_the_maximum_time_expires_only_orders_that_have_an_expire_time(harness):
    max_time_ns = 2**63 - 1
    harness.buy(1, 1, 100, time_in_force=GTD, expire_time_ns=max_time_ns)
    harness.sell(2, 5, 110, display_quantity=2)
    assert harness.engine.next_due == max_time_ns
    assert harness.tick(max_time_ns) == ["1 cancelled 1: EXPIRED"]
    assert harness.buy(3, 5, 110)[1] == "3 buys 2 @ 110 with 2"


def test_an_expired_stop_is_cancelled_instead_of_triggered(harness):
    harness.trade(100)
    harness.buy(1, 5, stop_price=101, time_in_force=GTD, expire_time_ns=10)
    harness.sell(2, 1, 101)
    assert harness.buy(3, 1, 101, OTHER, at=10)[2:] == ["1 cancelled 5: EXPIRED"]


def test_expiries_are_spread_over_ticks(harness):
    for cl_ord_id in range(1, 301):
        harness.buy(cl_ord_id, 1, 100, time_in_force=GTD, expire_time_ns=10)
    assert len(harness.tick(10)) == 256
    assert harness.engine.next_due == 10
    assert len(harness.tick(10)) == 44


def test_orders_expire_in_every_phase(harness):
    harness.buy(1, 1, 100, time_in_force=GTD, expire_time_ns=10)
    harness.phase(TradingPhase.CLOSED)
    assert harness.tick(10) == ["1 cancelled 1: EXPIRED"]


def test_the_remainder_of_an_immediate_order_is_cancelled_once(harness):
    harness.sell(1, 5, 100, ME)
    cancel_newest = {"time_in_force": IOC, "self_trade_prevention": Stp.CANCEL_NEWEST}
    assert harness.buy(2, 5, 100, **cancel_newest) == ["2 accepted", "2 cancelled 5: SELF_TRADE"]

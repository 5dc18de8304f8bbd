"""Risk limits, positions, rate limits and kill switches of sessions and accounts, and trade busts."""

import pytest

from seriatim.engine import (
    BustTrade,
    CancelOn,
    ConfigureSession,
    RiskScope,
    SetKillSwitch,
    SetLimits,
    SetPosition,
)
from seriatim.schemas import SessionEnd
from tests.engine.harness import IOC, ME, OTHER, SECOND

SESSION, ACCOUNT = RiskScope.SESSION, RiskScope.ACCOUNT
MILLISECOND = 1_000_000


def set_limits(harness, scope=SESSION, number=ME, **limits):
    return harness.do(SetLimits(scope, number, **limits))


def test_quantity_and_value_of_an_order_are_limited(harness):
    assert set_limits(harness, order_quantity_max=10, order_value_max=800) == [f"done: 66 for {ME}"]
    assert harness.buy(1, 11, 1) == ["rejected: QUANTITY_ABOVE_MAXIMUM"]
    assert harness.buy(1, 9, 89) == ["rejected: VALUE_ABOVE_MAXIMUM"]
    assert harness.buy(1, 9, 88) == ["1 accepted"]
    assert harness.replace(1, 11, 1) == ["rejected: QUANTITY_ABOVE_MAXIMUM"]
    assert harness.buy(2, 11, 100, OTHER) == ["2 accepted"]


def test_new_limits_replace_the_previous_ones(harness):
    set_limits(harness, order_quantity_max=1)
    set_limits(harness, open_orders_max=1)
    assert harness.buy(1, 5, 100) == ["1 accepted"]


def test_existing_orders_count_against_a_new_open_order_limit(harness):
    harness.buy(1, 1, 100)
    harness.buy(2, 1, stop_price=110)
    set_limits(harness, open_orders_max=3)
    assert harness.buy(3, 1, 100) == ["3 accepted"]
    assert harness.buy(4, 1, 100) == ["rejected: TOO_MANY_OPEN_ORDERS"]
    assert harness.buy(4, 1, stop_price=110) == ["rejected: TOO_MANY_OPEN_ORDERS"]
    assert harness.buy(4, 1, 100, time_in_force=IOC)[0] == "4 accepted"
    assert harness.replace(3, 2, 101) == ["3 replaced, 2 @ 101, priority lost"]
    harness.cancel(2)
    assert harness.buy(5, 1, 100) == ["5 accepted"]
    harness.sell(6, 2, 101)
    assert harness.buy(7, 1, 100) == ["7 accepted"]


def test_the_open_order_limit_may_be_zero(harness):
    set_limits(harness, open_orders_max=0)
    assert harness.buy(1, 1, 100) == ["rejected: TOO_MANY_OPEN_ORDERS"]


def test_the_position_limit_counts_trades_and_open_orders_on_the_same_side(harness):
    set_limits(harness, position_max=10)
    harness.sell(1, 4, 100)
    harness.buy(2, 4, 100)
    assert harness.buy(3, 7, 99) == ["rejected: POSITION_ABOVE_MAXIMUM"]
    assert harness.buy(3, 4, 99) == ["3 accepted"]
    assert harness.buy(4, 2, stop_price=120) == ["4 accepted"]
    assert harness.buy(5, 1, 99) == ["rejected: POSITION_ABOVE_MAXIMUM"]
    assert harness.sell(5, 15, 130, ME) == ["rejected: POSITION_ABOVE_MAXIMUM"]
    assert harness.sell(5, 14, 130, ME) == ["5 accepted"]
    assert harness.sell(6, 1, 130, ME) == ["rejected: POSITION_ABOVE_MAXIMUM"]
    assert harness.buy(6, 10, 99, instrument=2) == ["6 accepted"]


def test_a_replace_is_not_double_counted_against_the_position_limit(harness):
    set_limits(harness, position_max=10)
    harness.buy(1, 6, 99)
    harness.buy(2, 4, 99)
    assert harness.replace(1, 7, 99) == ["rejected: POSITION_ABOVE_MAXIMUM"]
    assert harness.replace(1, 6, 98) == ["1 replaced, 6 @ 98, priority lost"]
    harness.sell(3, 5, 98)
    assert harness.replace(1, 7, 98) == ["rejected: POSITION_ABOVE_MAXIMUM"]
    assert harness.replace(1, 6, 97) == ["1 replaced, 5 @ 97, priority lost"]


def test_a_position_starts_at_zero_when_limits_are_first_set_and_can_be_overridden(harness):
    harness.sell(1, 50, 100)
    harness.buy(2, 20, 100)
    set_limits(harness, position_max=10)
    assert harness.buy(3, 10, 100)[0] == "3 accepted"
    assert harness.buy(4, 1, 100) == ["rejected: POSITION_ABOVE_MAXIMUM"]
    assert harness.do(SetPosition(SESSION, ME, 1, -5)) == [f"done: 67 for {ME}"]
    assert harness.buy(4, 15, 100)[0] == "4 accepted"


def test_an_account_is_limited_across_sessions(harness):
    set_limits(harness, ACCOUNT, 5, position_max=10)
    assert harness.buy(1, 6, 100, ME, account=5) == ["1 accepted"]
    assert harness.buy(2, 5, 100, OTHER, account=5) == ["rejected: POSITION_ABOVE_MAXIMUM"]
    assert harness.buy(2, 5, 100, OTHER, account=6) == ["2 accepted"]
    assert harness.buy(3, 5, 100, OTHER) == ["3 accepted"]


def test_the_rate_is_counted_in_windows_that_start_at_their_first_message(harness):
    set_limits(harness, rate_interval_ns=SECOND, messages_max=2)
    assert harness.buy(1, 1, 100, at=5 * SECOND) == ["1 accepted"]
    assert harness.replace(1, 1, 101) == ["1 replaced, 1 @ 101, priority lost"]
    assert harness.buy(2, 1, 100, at=6 * SECOND - 1) == ["rejected: RATE_EXCEEDED"]
    assert harness.cancel(1) == ["1 cancelled 1: REQUESTED"]
    assert harness.buy(3, 1, 100, at=6 * SECOND) == ["3 accepted"]
    assert harness.buy(4, 1, 100, at=6 * SECOND) == ["4 accepted"]
    assert harness.buy(5, 1, 100, at=6 * SECOND) == ["rejected: RATE_EXCEEDED"]


def test_only_orders_that_reach_the_rate_check_count_against_the_rate(harness):
    set_limits(harness, rate_interval_ns=SECOND, messages_max=2, order_quantity_max=1)
    assert harness.buy(1, 1, 0) == ["rejected: INVALID_PRICE"]
    assert harness.buy(1, 2, 100) == ["rejected: QUANTITY_ABOVE_MAXIMUM"]
    assert harness.buy(1, 1, 100) == ["1 accepted"]
    assert harness.buy(2, 1, 100) == ["rejected: RATE_EXCEEDED"]


def test_the_sessions_limits_come_before_the_accounts(harness):
    set_limits(harness, SESSION, ME, order_quantity_max=1)
    set_limits(harness, ACCOUNT, 5, rate_interval_ns=SECOND, messages_max=1)
    assert harness.buy(1, 2, 100, account=5) == ["rejected: QUANTITY_ABOVE_MAXIMUM"]
    assert harness.buy(1, 1, 100, account=5) == ["1 accepted"]
    assert harness.buy(2, 1, 100, account=5) == ["rejected: RATE_EXCEEDED"]
    assert harness.buy(2, 1, 100, OTHER, account=5) == ["rejected: RATE_EXCEEDED"]


def test_a_kill_switch_rejects_all_orders_until_it_is_released(harness):
    harness.buy(1, 5, 100)
    harness.buy(2, 5, stop_price=120)
    harness.buy(3, 5, 100, OTHER)
    assert harness.do(SetKillSwitch(SESSION, ME, True)) == [
        f"done: 68 for {ME}",
        "1 cancelled 5: KILL_SWITCH",
        "2 cancelled 5: KILL_SWITCH",
    ]
    assert harness.buy(4, 5, 100) == ["rejected: KILLED"]
    assert harness.do(SetKillSwitch(SESSION, ME, False)) == [f"done: 68 for {ME}"]
    assert harness.buy(4, 5, 100) == ["4 accepted"]


def test_an_account_kill_switch_cancels_its_orders_in_all_sessions(harness):
    harness.buy(1, 5, 100, OTHER, account=5)
    harness.buy(2, 5, 100, ME, account=5)
    harness.buy(3, 5, 100, ME)
    assert harness.do(SetKillSwitch(ACCOUNT, 5)) == [
        "done: 68 for 5",
        "2 cancelled 5: KILL_SWITCH",
        "1 cancelled 5: KILL_SWITCH",
    ]
    assert harness.buy(4, 5, 100, OTHER, account=5) == ["rejected: KILLED"]
    assert harness.buy(4, 5, 100, OTHER) == ["4 accepted"]


def test_orders_rejected_by_a_kill_switch_do_not_count_for_the_rate(harness):
    set_limits(harness, rate_interval_ns=SECOND, messages_max=1)
    harness.do(SetKillSwitch(SESSION, ME))
    harness.buy(1, 5, 100)
    harness.do(SetKillSwitch(SESSION, ME, False))
    assert harness.buy(1, 5, 100) == ["1 accepted"]


def test_cancel_on_disconnect_is_set_by_limits_or_by_the_session(harness):
    set_limits(harness, cancel_on=CancelOn.DISCONNECT)
    harness.do(ConfigureSession(CancelOn.LOGOFF), ME)
    harness.buy(1, 5, 100)
    assert harness.close(ME, SessionEnd.LOGOFF) == ["1 cancelled 5: LOGGED_OFF"]
    harness.buy(2, 5, 100)
    assert harness.close(ME, SessionEnd.DISCONNECTED) == ["2 cancelled 5: DISCONNECTED"]
    set_limits(harness)
    harness.buy(3, 5, 100)
    assert harness.close(ME, SessionEnd.DISCONNECTED) == []


@pytest.mark.parametrize(
    "limits",
    [
        {"scope": 0},
        {"scope": 3},
        {"id": 0},
        {"order_quantity_max": 0},
        {"order_quantity_max": 10**12 + 1},
        {"order_value_max": 0},
        {"position_max": 0},
        {"position_max": 10**12 + 1},
        {"rate_interval_ns": SECOND},
        {"messages_max": 1},
        {"rate_interval_ns": SECOND, "messages_max": 0},
        {"rate_interval_ns": MILLISECOND - 1, "messages_max": 1},
        {"rate_interval_ns": 3600 * SECOND + 1, "messages_max": 1},
        {"rate_interval_ns": -1},
        {"cancel_on": 4},
        {"scope": ACCOUNT, "cancel_on": CancelOn.DISCONNECT},
    ],
)
def test_invalid_limits_are_rejected(harness, limits):
    assert harness.do(SetLimits(**({"scope": SESSION, "id": ME} | limits))) == ["rejected: INVALID_LIMITS"]


@pytest.mark.parametrize(
    "command",
    [
        SetPosition(0, ME, 1, 0),
        SetPosition(SESSION, 0, 1, 0),
        SetPosition(SESSION, ME, 1, 10**15 + 1),
        SetPosition(SESSION, ME, 1, -(10**15) - 1),
        SetKillSwitch(3, ME),
        SetKillSwitch(ACCOUNT, 0),
        ConfigureSession(4),
    ],
)
def test_other_invalid_settings_are_rejected(harness, command):
    assert harness.do(command) == ["rejected: INVALID_LIMITS"]


def test_a_position_needs_a_known_instrument(harness):
    assert harness.do(SetPosition(0, 0, 77, 0)) == ["rejected: UNKNOWN_INSTRUMENT"]


def test_a_bust_reverses_positions_and_leaves_the_book_unchanged(harness):
    set_limits(harness, position_max=10)
    set_limits(harness, SESSION, OTHER, position_max=10)
    harness.sell(1, 10, 100)
    harness.buy(2, 10, 100)
    assert harness.buy(3, 1, 100) == ["rejected: POSITION_ABOVE_MAXIMUM"]
    assert harness.do(BustTrade(1)) == ["trade 1 of 2 and 1 busted"]
    assert harness.buy(3, 10, 100) == ["3 accepted"]
    assert harness.sell(4, 10, 101) == ["4 accepted"]
    assert harness.do(BustTrade(1)) == ["rejected: UNKNOWN_TRADE"]


@pytest.mark.parametrize("trade_id", [0, 2, 2**64 - 1])
def test_an_unknown_trade_cannot_be_busted(harness, trade_id):
    harness.trade(100)
    assert harness.do(BustTrade(trade_id)) == ["rejected: UNKNOWN_TRADE"]


@pytest.mark.system
def test_only_the_last_65536_trades_can_be_busted(harness):
    for cl_ord_id in range(1, 67):
        harness.sell(cl_ord_id, 1_000, 100, display_quantity=1)
    harness.buy(100, 65_537, 100)
    assert harness.do(BustTrade(1)) == ["rejected: UNKNOWN_TRADE"]
    assert harness.do(BustTrade(2)) == ["trade 2 of 100 and 2 busted"]

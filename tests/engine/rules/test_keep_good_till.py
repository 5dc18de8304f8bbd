"""`CancelOn.KEEP_GOOD_TILL`: the end of a logon cancels only intraday orders."""

import pytest

from seriatim.engine import CancelOn, ConfigureSession, RiskScope, SetLimits
from seriatim.schemas import SessionEnd
from tests.engine.harness import DAY, GTD, ME, SECOND, EngineHarness

CANCEL_INTRADAY_ONLY = CancelOn.DISCONNECT | CancelOn.LOGOFF | CancelOn.KEEP_GOOD_TILL


def enter_mixed_orders(harness: EngineHarness) -> None:
    harness.buy(1, 5, 100)
    harness.buy(2, 5, 100, time_in_force=DAY)
    harness.buy(3, 5, 100, time_in_force=GTD, expire_time_ns=100 * SECOND)
    harness.buy(4, 5, 100, stop_price=200)
    harness.buy(5, 5, 100, stop_price=200, time_in_force=DAY)


@pytest.mark.parametrize("grace_ns", [None, SECOND])
def test_good_till_orders_survive_a_disconnect(harness: EngineHarness, grace_ns: int | None):
    harness.do(ConfigureSession(CANCEL_INTRADAY_ONLY, grace_ns), ME)
    enter_mixed_orders(harness)
    events = harness.close(ME, SessionEnd.DISCONNECTED) + harness.tick(2 * SECOND)
    assert events == ["2 cancelled 5: DISCONNECTED", "5 cancelled 5: DISCONNECTED"]


def test_no_order_is_exempt_from_a_cancel_that_the_operator_imposes(harness: EngineHarness):
    harness.do(ConfigureSession(CANCEL_INTRADAY_ONLY), ME)
    harness.do(SetLimits(RiskScope.SESSION, ME, cancel_on=CancelOn.DISCONNECT))
    enter_mixed_orders(harness)
    assert harness.close(ME, SessionEnd.LOGOFF) == ["2 cancelled 5: LOGGED_OFF", "5 cancelled 5: LOGGED_OFF"]
    assert harness.close(ME, SessionEnd.DISCONNECTED) == [f"{order} cancelled 5: DISCONNECTED" for order in (1, 3, 4)]


def test_a_long_scan_continues_after_a_snapshot_and_skips_newer_orders(harness: EngineHarness):
    harness.do(ConfigureSession(CANCEL_INTRADAY_ONLY), ME)
    for order in range(1, 301):
        harness.buy(order, 1, 100)
    harness.buy(301, 1, 100, time_in_force=DAY)
    assert harness.close(ME, SessionEnd.DISCONNECTED) == []
    harness.cancel(257)
    harness.buy(302, 1, 100, time_in_force=DAY)
    loaded = EngineHarness(type(harness.engine).load(harness.engine.snapshot()))
    assert loaded.tick(1) == harness.tick(1) == ["301 cancelled 1: DISCONNECTED"]


@pytest.mark.parametrize(("flags", "logic_version"), [(CancelOn.KEEP_GOOD_TILL, 7), (CANCEL_INTRADAY_ONLY, 6)])
def test_the_flag_needs_a_trigger_and_logic_version_7(new_harness, flags: CancelOn, logic_version: int):
    (event,) = new_harness(logic_version=logic_version).do(ConfigureSession(flags), ME)
    assert event.endswith("INVALID_LIMITS")

"""Incremental tasks run at most 256 steps per frame. Each tick runs due work, then resumes tasks in rotation."""

import pytest

from seriatim.engine import CancelOn, ConfigureSession, RiskScope, SchedulePhase, SetKillSwitch, Side, TradingPhase
from seriatim.schemas import SessionEnd
from tests.engine.harness import DAY, GTD, ME, OTHER, EngineHarness

UNFINISHED = -(2**63)
"""The value of `next_due` while a task is unfinished."""
CLOSED, CONTINUOUS, HALT, PRE_OPEN = (
    TradingPhase.CLOSED,
    TradingPhase.CONTINUOUS,
    TradingPhase.HALT,
    TradingPhase.PRE_OPEN,
)


def rest_orders(harness, cl_ord_ids: range, session: int = ME, **terms) -> None:
    for cl_ord_id in cl_ord_ids:
        harness.buy(cl_ord_id, 1, 100, session, **terms)


def test_a_mass_cancel_of_256_orders_completes_in_one_frame(harness):
    rest_orders(harness, range(1, 257))
    events = harness.mass_cancel()
    assert len(events) == 257
    assert events[-1] == "mass cancelled 256"
    assert harness.engine.next_due is None


def test_a_larger_mass_cancel_reports_that_more_follow(harness):
    rest_orders(harness, range(1, 601))
    assert harness.mass_cancel()[-2:] == ["256 cancelled 1: REQUESTED", "mass cancelled 256, more to come"]
    assert harness.engine.next_due == UNFINISHED
    assert harness.tick(1) == [f"{cl_ord_id} cancelled 1: REQUESTED" for cl_ord_id in range(257, 513)]
    assert harness.tick(1)[-2:] == ["600 cancelled 1: REQUESTED", "mass cancelled 600"]
    assert harness.engine.next_due is None
    assert harness.tick(1) == []


def test_visited_orders_count_as_steps_even_if_not_cancelled(harness):
    rest_orders(harness, range(1, 256))
    harness.sell(256, 1, 200, ME)
    harness.sell(257, 1, 200, ME)
    assert harness.mass_cancel(side=Side.SELL) == ["256 cancelled 1: REQUESTED", "mass cancelled 1, more to come"]
    assert harness.tick(1) == ["257 cancelled 1: REQUESTED", "mass cancelled 2"]


def test_a_task_ends_with_its_last_step(harness):
    rest_orders(harness, range(1, 513))
    harness.mass_cancel()
    events = harness.tick(1)
    assert len(events) == 257
    assert events[-1] == "mass cancelled 512"


def test_commands_run_between_slices_and_later_orders_are_spared(harness):
    rest_orders(harness, range(1, 301))
    harness.mass_cancel()
    assert harness.buy(400, 1, 100) == ["400 accepted"]
    assert harness.sell(401, 2, 100)[1:] == ["401 sells 1 @ 100 with 257", "401 sells 1 @ 100 with 258"]
    assert harness.replace(299, 1, 101) == ["299 replaced, 1 @ 101, priority lost"]
    assert harness.cancel(300) == ["300 cancelled 1: REQUESTED"]
    events = harness.tick(1)
    assert events[0] == "259 cancelled 1: REQUESTED"
    assert events[-2:] == ["299 cancelled 1: REQUESTED", "mass cancelled 297"]
    assert harness.engine.live_orders == 1


def test_a_task_whose_orders_are_gone_ends_with_the_next_tick(harness):
    rest_orders(harness, range(1, 258))
    harness.mass_cancel()
    harness.cancel(257)
    assert harness.tick(1) == ["mass cancelled 256"]


def test_the_next_task_gets_the_remaining_steps_of_a_tick(harness):
    rest_orders(harness, range(1, 301), ME)
    rest_orders(harness, range(301, 601), OTHER)
    harness.mass_cancel(ME)
    harness.mass_cancel(OTHER)
    assert harness.tick(1) == [
        *(f"{cl_ord_id} cancelled 1: REQUESTED" for cl_ord_id in range(257, 301)),
        "mass cancelled 300",
        *(f"{cl_ord_id} cancelled 1: REQUESTED" for cl_ord_id in range(557, 601)),
        "mass cancelled 300",
    ]


def test_a_new_commands_first_slice_does_not_wait_for_older_tasks(harness):
    rest_orders(harness, range(1, 601), ME)
    rest_orders(harness, range(601, 604), OTHER)
    harness.mass_cancel(ME)
    assert len(harness.mass_cancel(OTHER)) == 4


def with_pending_work(harness: EngineHarness) -> EngineHarness:
    """Leave 44 orders of a mass cancel pending, with an expiry and a phase change coming due."""
    rest_orders(harness, range(1, 301))
    harness.sell(301, 1, 200, time_in_force=GTD, expire_time_ns=10)
    harness.do(SchedulePhase(1, HALT, 5))
    harness.mass_cancel()
    return harness


def test_a_tick_runs_phases_then_expiries_then_unfinished_tasks(harness):
    events = with_pending_work(harness).tick(10)
    assert events[:3] == ["instrument 1: HALT", "301 cancelled 1: EXPIRED", "257 cancelled 1: REQUESTED"]
    assert events[-1] == "mass cancelled 300"


def test_before_version_5_unfinished_tasks_run_first(new_harness):
    events = with_pending_work(new_harness(logic_version=4)).tick(10)
    assert events[-3:] == ["mass cancelled 300", "301 cancelled 1: EXPIRED", "instrument 1: HALT"]


@pytest.mark.system
def test_a_large_mass_cancel_does_not_starve_other_tasks(harness):
    rest_orders(harness, range(1, 2001), ME)
    rest_orders(harness, range(2001, 2301), OTHER)
    harness.mass_cancel(ME)
    harness.mass_cancel(OTHER)
    assert len(harness.tick(1)) == 256
    harness.engine = type(harness.engine).load(harness.engine.snapshot())
    assert harness.tick(1)[43:46] == ["2300 cancelled 1: REQUESTED", "mass cancelled 300", "513 cancelled 1: REQUESTED"]


def test_expiries_leave_half_of_a_tick_to_unfinished_tasks(harness):
    rest_orders(harness, range(1, 601))
    rest_orders(harness, range(601, 1001), OTHER, time_in_force=GTD, expire_time_ns=10)
    harness.mass_cancel()
    events = harness.tick(10)
    assert [event.endswith("EXPIRED") for event in events] == [True] * 128 + [False] * 128


@pytest.mark.system
def test_a_phase_change_of_all_instruments_has_priority_and_a_scheduled_one_supersedes_it(new_harness):
    harness = new_harness()
    for instrument in range(3, 601):
        harness.define(instrument)
    rest_orders(harness, range(1, 1001))
    harness.mass_cancel()
    harness.do(SchedulePhase(600, PRE_OPEN, 5))
    harness.phase(HALT, None)
    assert harness.tick(5) == [
        "instrument 600: PRE_OPEN",
        *(f"instrument {number}: HALT" for number in range(257, 512)),
    ]
    events = harness.tick(5)
    assert events[87:90] == ["instrument 599: HALT", "257 cancelled 1: REQUESTED", "258 cancelled 1: REQUESTED"]


def test_a_kill_switch_cancels_over_several_frames(harness):
    rest_orders(harness, range(1, 301))
    events = harness.do(SetKillSwitch(RiskScope.SESSION, ME))
    assert events[0] == f"done: 68 for {ME}"
    assert events[1:] == [f"{cl_ord_id} cancelled 1: KILL_SWITCH" for cl_ord_id in range(1, 257)]
    assert harness.tick(1) == [f"{cl_ord_id} cancelled 1: KILL_SWITCH" for cl_ord_id in range(257, 301)]


def test_an_account_kill_switch_scans_all_orders_by_session(harness):
    rest_orders(harness, range(1, 251), OTHER)
    rest_orders(harness, range(251, 261), ME, account=5)
    rest_orders(harness, range(261, 263), OTHER, account=5)
    events = harness.do(SetKillSwitch(RiskScope.ACCOUNT, 5))
    assert events[1:] == [f"{cl_ord_id} cancelled 1: KILL_SWITCH" for cl_ord_id in range(251, 261)]
    assert harness.tick(1) == ["261 cancelled 1: KILL_SWITCH", "262 cancelled 1: KILL_SWITCH"]


def test_the_end_of_day_spans_frames_and_spares_the_next_day(harness):
    rest_orders(harness, range(1, 301), time_in_force=DAY)
    events = harness.phase(CLOSED)
    assert events == ["instrument 1: CLOSED", *(f"{cl_ord_id} cancelled 1: DAY_ENDED" for cl_ord_id in range(1, 256))]
    harness.phase(PRE_OPEN)
    harness.buy(301, 1, 100, time_in_force=DAY)
    assert harness.tick(1) == [f"{cl_ord_id} cancelled 1: DAY_ENDED" for cl_ord_id in range(256, 301)]
    assert harness.engine.live_orders == 1


def test_closing_many_instruments_changes_all_phases_before_cancelling_day_orders(new_harness):
    harness = new_harness()
    for instrument in range(3, 301):
        harness.define(instrument)
    harness.buy(1, 1, 100, time_in_force=DAY, instrument=1)
    harness.buy(2, 1, 100, time_in_force=DAY, instrument=300)
    assert harness.phase(CLOSED, None) == [f"instrument {number}: CLOSED" for number in range(1, 257)]
    assert harness.buy(3, 1, 100, instrument=300) == ["3 accepted"]
    assert harness.tick(1) == [
        *(f"instrument {number}: CLOSED" for number in range(257, 301)),
        "1 cancelled 1: DAY_ENDED",
        "2 cancelled 1: DAY_ENDED",
    ]


def test_closing_few_instruments_starts_cancelling_day_orders_in_the_same_frame(harness):
    rest_orders(harness, range(1, 255), time_in_force=DAY)
    rest_orders(harness, range(255, 258), time_in_force=DAY, instrument=2)
    events = harness.phase(CLOSED, None)
    assert events[:3] == ["instrument 1: CLOSED", "instrument 2: CLOSED", "1 cancelled 1: DAY_ENDED"]
    assert events[-1] == "254 cancelled 1: DAY_ENDED"
    assert harness.tick(1) == [f"{cl_ord_id} cancelled 1: DAY_ENDED" for cl_ord_id in (255, 256, 257)]


@pytest.mark.parametrize(
    ("bit", "end", "reason"),
    [
        (CancelOn.DISCONNECT, SessionEnd.DISCONNECTED, "DISCONNECTED"),
        (CancelOn.DISCONNECT, SessionEnd.REPLACED, "DISCONNECTED"),
        (CancelOn.DISCONNECT, SessionEnd.EXPIRED, "DISCONNECTED"),
        (CancelOn.LOGOFF, SessionEnd.LOGOFF, "LOGGED_OFF"),
        (CancelOn.DISCONNECT | CancelOn.LOGOFF, SessionEnd.LOGOFF, "LOGGED_OFF"),
        (CancelOn.DISCONNECT, SessionEnd.LOGOFF, None),
        (CancelOn.LOGOFF, SessionEnd.DISCONNECTED, None),
        (CancelOn(0), SessionEnd.DISCONNECTED, None),
    ],
)
def test_a_session_end_cancels_its_orders_if_configured(harness, bit, end, reason):
    rest_orders(harness, range(1, 301))
    rest_orders(harness, range(301, 303), OTHER)
    assert harness.do(ConfigureSession(bit), ME) == [f"done: 16 for {ME}"]
    first, second = range(1, 257), range(257, 301)
    assert harness.close(ME, end) == [f"{cl_ord_id} cancelled 1: {reason}" for cl_ord_id in first if reason]
    assert harness.tick(1) == [f"{cl_ord_id} cancelled 1: {reason}" for cl_ord_id in second if reason]
    assert harness.engine.live_orders == (2 if reason else 302)


def test_a_stop_cascade_ends_when_continuous_trading_ends(harness):
    harness.trade(100)
    for cl_ord_id in range(1, 301):
        harness.buy(cl_ord_id, 1, 50, stop_price=102)
    harness.sell(401, 1, 102)
    harness.buy(402, 1, 102)
    harness.phase(HALT)
    assert harness.tick(1) == []
    events = harness.phase(CONTINUOUS)
    assert events == ["instrument 1: CONTINUOUS", *(f"{cl_ord_id} triggered" for cl_ord_id in range(257, 301))]

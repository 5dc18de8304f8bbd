"""Ticks (unfinished tasks, expiries, scheduled phases, grace periods) and the end of a session."""

from seriatim.engine.reference.cancelling import IntradayCancelTask, SessionCancelTask, cancel
from seriatim.engine.reference.phases import enter_scheduled, follow_schedule, next_change, next_entry
from seriatim.engine.reference.risk import cancel_grace, cancels_on, stop_grace_on_logon_change
from seriatim.engine.state.engine_state import EngineState
from seriatim.engine.state.limits import FRAME_STEPS_MAX, TIME_MAX
from seriatim.engine.state.task import run, start_task
from seriatim.schemas import CancelOn, CancelReason, RiskScope, SessionEnd


def tick(state: EngineState) -> None:
    """Spend one frame's step budget in this order:

    1. Phase changes that are due.
    2. Ended grace periods, then expiries, until half of the budget is spent.
    3. Unfinished tasks.
    4. Further expiries.
    """
    state.started = state.tasks  # tasks that this tick starts are queued after the unfinished ones
    if state.logic_version < 5:
        tick_tasks_first(state)
        return
    steps = FRAME_STEPS_MAX
    while steps and (change := next_change(state)) is not None and change[0] <= state.now_ns:
        enter_scheduled(state, change[1])
        steps -= 1
    while steps > FRAME_STEPS_MAX // 2 and end_next_grace(state):
        steps -= 1
    while steps > FRAME_STEPS_MAX // 2 and expire_next(state):
        steps -= 1
    steps = run(state, state.tasks, steps)
    while steps and expire_next(state):
        steps -= 1


def tick_tasks_first(state: EngineState) -> None:
    """Run a tick as before logic version 5: unfinished tasks first."""
    steps = FRAME_STEPS_MAX
    while steps:
        if state.tasks:
            steps = run(state, state.tasks, steps)
        elif expire_next(state):
            steps -= 1
        elif (scheduled := next_entry(state)) is not None and scheduled[1].time_ns <= state.now_ns:
            follow_schedule(state, *scheduled)
            steps -= 1
        else:
            return


def expire_next(state: EngineState) -> bool:
    """Cancel the order that expired first. Return False if none has expired."""
    expiries = [
        (order.expire_ns, order.order_id, order) for order in state.live.values() if order.expire_ns is not None
    ]
    if not expiries or not state.is_expired(min(expiries)[2]):
        return False
    cancel(state, min(expiries)[2], CancelReason.EXPIRED)
    return True


def end_next_grace(state: EngineState) -> bool:
    """Start cancelling the orders of the session whose grace period ended first. Return False if none has ended."""
    deadlines = [(risk.grace_until_ns, session) for (_, session), risk in state.risks.items() if risk.grace_until_ns]
    until_ns, session = min(deadlines, default=(state.now_ns + 1, 0))
    if until_ns > state.now_ns:
        return False
    cancel_grace(state, session)
    start_cancel(state, session, CancelOn.DISCONNECT)
    return True


def session_closed(state: EngineState, session: int, end: SessionEnd) -> None:
    """Process the end of a logon: if so configured, cancel the session's orders or start its grace period."""
    if end == SessionEnd.EXPIRED:
        cancel_grace(state, session)
    stop_grace_on_logon_change(state, session)
    trigger = CancelOn.LOGOFF if end == SessionEnd.LOGOFF else CancelOn.DISCONNECT
    if not cancels_on(state, session, trigger):
        return
    risk = state.risks[RiskScope.SESSION, session]
    has_grace = risk.own_grace_ns is not None and not risk.cancel_on & CancelOn.DISCONNECT and state.logic_version >= 6
    if has_grace and end == SessionEnd.REPLACED:
        return
    if has_grace and end == SessionEnd.DISCONNECTED:
        if risk.grace_until_ns is None and any(order.session == session for order in state.live.values()):
            risk.grace_until_ns = min(state.now_ns + (risk.own_grace_ns or 0), TIME_MAX)
        return
    start_cancel(state, session, trigger)


def start_cancel(state: EngineState, session: int, trigger: CancelOn) -> None:
    """Start cancelling a session's orders. `KEEP_GOOD_TILL` is ignored if the operator has set `trigger`."""
    risk = state.risks[RiskScope.SESSION, session]
    keeps_good_till = risk.own_cancel_on & CancelOn.KEEP_GOOD_TILL and not risk.cancel_on & trigger
    reason = CancelReason.LOGGED_OFF if trigger == CancelOn.LOGOFF else CancelReason.DISCONNECTED
    start_task(
        state, (IntradayCancelTask if keeps_good_till else SessionCancelTask)(session, state.last_order_id, reason)
    )

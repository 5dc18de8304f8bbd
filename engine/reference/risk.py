"""Risk limits, positions and cancel-on-disconnect settings of sessions and accounts."""

from seriatim.engine.commands import ConfigureSession, SetKillSwitch, SetLimits, SetPosition
from seriatim.engine.events import Administered
from seriatim.engine.reference import cancelling
from seriatim.engine.state.engine_state import EngineState, RiskEntry, Trade
from seriatim.engine.state.enum_sets import is_member
from seriatim.engine.state.limits import (
    POSITION_MAX,
    RISK_ENTRIES_MAX,
    RISK_ENTRIES_OWN_MAX,
    owner_limit,
)
from seriatim.engine.state.rejection import check
from seriatim.engine.state.validation import is_valid_limits, is_valid_session_config
from seriatim.schemas import CancelOn, RejectReason, RiskScope, Side


def entry(state: EngineState, scope: int, number: int) -> RiskEntry:
    """Return the risk entry of a session or an account, creating it if needed."""
    key = RiskScope(scope), number
    check(
        key in state.risks or len(state.risks) < owner_limit(RISK_ENTRIES_MAX, state.logic_version),
        RejectReason.TOO_MANY_LIMITS,
    )
    return state.risks.setdefault(key, RiskEntry())


def check_scope(scope: int, number: int) -> None:
    """Reject an unknown scope or the id 0."""
    check(is_member(scope, RiskScope) and number != 0, RejectReason.INVALID_LIMITS)


def set_limits(state: EngineState, session: int, limits: SetLimits) -> None:
    """Replace all limits of a session or an account."""
    check_scope(limits.scope, limits.id)
    check(is_valid_limits(limits), RejectReason.INVALID_LIMITS)
    entry(state, limits.scope, limits.id).set_limits(limits)
    state.emit(Administered(66, limits.id, session))  # template id of SetLimits


def set_position(state: EngineState, session: int, command: SetPosition) -> None:
    """Overwrite the position of a session or an account in one instrument."""
    book = state.listed_book(command.instrument)
    check_scope(command.scope, command.id)
    check(abs(command.position) <= POSITION_MAX, RejectReason.INVALID_LIMITS)
    risk = entry(state, command.scope, command.id)
    for terms in (*book.earlier, book.terms):
        risk.positions.pop(terms.id, None)
        for counters in risk.counters.values():
            counters.traded.pop(terms.id, None)
    risk.positions[command.instrument] = command.position
    state.emit(Administered(67, command.id, session))  # template id of SetPosition


def set_kill_switch(state: EngineState, session: int, switch: SetKillSwitch) -> None:
    """Engage or release a kill switch. Engaging it cancels all live orders of the session or account."""
    check_scope(switch.scope, switch.id)
    check(switch.engaged in (0, 1), RejectReason.INVALID_LIMITS)
    entry(state, switch.scope, switch.id).killed = bool(switch.engaged)
    state.emit(Administered(68, switch.id, session))  # template id of SetKillSwitch
    if switch.engaged:
        cancelling.kill(state, RiskScope(switch.scope), switch.id)


def configure_session(state: EngineState, session: int, command: ConfigureSession) -> None:
    """Set the session's own cancel-on-disconnect and cancel-on-logoff flags and its grace period."""
    if state.logic_version < 6:
        command = ConfigureSession(command.cancel_on)
    check(is_valid_session_config(command, state.logic_version), RejectReason.INVALID_LIMITS)
    is_new = (RiskScope.SESSION, session) not in state.risks
    if command.cancel_on or not is_new:
        check(not is_new or may_create_entry(state, state.user(session)), RejectReason.TOO_MANY_LIMITS)
        risk = entry(state, RiskScope.SESSION, session)
        risk.own_cancel_on, risk.own_grace_ns, risk.grace_until_ns = command.cancel_on, command.grace_ns, None
    state.emit(Administered(16, session, session))  # template id of ConfigureSession


def may_create_entry(state: EngineState, user: str) -> bool:
    """Return True if a session may create its own risk entry. A user's entry count must be below the number of free
    entries.
    """
    available = owner_limit(2 * RISK_ENTRIES_OWN_MAX, state.logic_version) // 2 - len(state.risks)
    if not user:
        return available > 0
    return state.quota_used(user, [number for scope, number in state.risks if scope == RiskScope.SESSION]) < available


def cancels_on(state: EngineState, session: int, end: CancelOn) -> bool:
    """Return True if the session's orders are cancelled when it ends in this way."""
    risk = state.risks.get((RiskScope.SESSION, session), RiskEntry())
    return bool((risk.cancel_on | risk.own_cancel_on) & end)


def cancel_grace(state: EngineState, session: int) -> None:
    """Stop the session's grace period, if one is running."""
    if (RiskScope.SESSION, session) in state.risks:
        state.risks[RiskScope.SESSION, session].grace_until_ns = None


def stop_grace_on_logon_change(state: EngineState, session: int) -> None:
    """Stop a grace period when a logon begins or ends, unless the session has set `CancelOn.UNCONFIRMED_LOGON`."""
    risk = state.risks.get((RiskScope.SESSION, session))
    if risk is not None and not risk.own_cancel_on & CancelOn.UNCONFIRMED_LOGON:
        cancel_grace(state, session)


def update_positions(state: EngineState, trade: Trade, quantity: int) -> None:
    """Update both parties' positions by `quantity` lots; a negative quantity reverses the trade."""
    taker_bought = quantity if trade.side == Side.BUY else -quantity
    for bought, session, account in zip((taker_bought, -taker_bought), trade.sessions, trade.accounts, strict=True):
        for key, user in (((RiskScope.SESSION, session), ""), ((RiskScope.ACCOUNT, account), state.user(session))):
            if key in state.risks:
                traded = state.risks[key].counters[user].traded
                traded[trade.instrument] = traded.get(trade.instrument, 0) + bought

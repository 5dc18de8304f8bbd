"""Releases the state of expired sessions."""

from seriatim.engine.state.engine_state import EngineState
from seriatim.engine.state.limits import TRADES_RETAINED
from seriatim.schemas import RiskScope


def bustable_parties(state: EngineState) -> set[int]:
    """Return the sessions of the trades that are recent enough to be busted."""
    return {session for trade in state.trades[-TRADES_RETAINED:] for session in trade.sessions}


def release_risk_entry(state: EngineState, session: int) -> None:
    """Remove the limits, options and positions of an expired session, unless it has a live order."""
    if not _has_orders(state, session):
        state.risks.pop((RiskScope.SESSION, session), None)


def release_owner(state: EngineState, session: int) -> None:
    """Forget the owner of an expired session. An owner's only session stays: it shows that the name has had access."""
    has_another = any(id_ != session and state.includes(state.user(session), it) for id_, it in state.users.items())
    if has_another and not _has_orders(state, session) and (RiskScope.SESSION, session) not in state.risks:
        state.users.pop(session, None)


def _has_orders(state: EngineState, session: int) -> bool:
    return any(order.session == session for order in state.live.values())

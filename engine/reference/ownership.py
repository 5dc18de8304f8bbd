"""Ownership of sessions, accounts and self-trade groups, and each user's quota of live orders."""

from seriatim.engine.reference.extensions import count_bust
from seriatim.engine.reference.risk import stop_grace_on_logon_change
from seriatim.engine.state.credentials import UNCLAIMED
from seriatim.engine.state.engine_state import Assignment, EngineState
from seriatim.engine.state.limits import OPERATOR_RESERVE_DIVISOR, TRADES_RETAINED
from seriatim.engine.state.order import Order
from seriatim.engine.state.rejection import check
from seriatim.engine.state.validation import OPERATOR, is_trader_name
from seriatim.schemas import AssignedKind, RejectReason, RiskScope


def open_session(state: EngineState, session: int, user: str) -> None:
    """Process a logon. Only a session's first user counts; a session without one belongs to the operator."""
    stop_grace_on_logon_change(state, session)
    if state.logic_version >= 5 and user != OPERATOR:
        state.users.setdefault(session, user)


def set_tenant(state: EngineState, session: int, tenant: str, *, inherits: bool) -> bool:
    """Assign a session to a tenant. Return False if the session or the tenant already has another owner.

    With `inherits`, a new tenant's accounts start at its user's positions.
    """
    user = state.user(session)  # The session's tenant, if it already has one.
    if state.logic_version < 7 or user in state.tenants:
        return user == tenant
    if tenant not in state.tenants and inherits:
        for (scope, _), risk in state.risks.items():
            if scope == RiskScope.ACCOUNT:
                risk.counters[tenant].traded = dict(risk.counters[user].traded)
    if state.tenants.setdefault(tenant, user) != user:
        return False
    state.users[session] = tenant
    return True


def assign(state: EngineState, user: str, kind: AssignedKind, first: int, last: int) -> bool:
    """Reserve accounts or self-trade groups for a user. Return False if they cannot be assigned."""
    others = [other for other in state.assigned if other.kind == kind]
    free = all(last < other.first or other.last < first for other in others)
    valid = state.logic_version >= 5 and user != OPERATOR and 1 <= first <= last and free
    if valid:
        state.assigned.append(Assignment(kind, first, last, user))
    return valid


def begin_epoch(state: EngineState, version: int) -> None:
    """Begin an epoch, which clears all assignments. On the switch to logic version 5, each user's account starts at the
    formerly shared position.
    """
    state.assigned = []
    if state.logic_version < 5 <= version:
        for risk in state.risks.values():
            risk.positions = risk.all_positions(OPERATOR)
            risk.counters[OPERATOR].traded = {}
    if version < 6:
        for risk in state.risks.values():
            risk.grace_until_ns = None
    _reset_busted_lots(state, version)
    if state.logic_version < 9 <= version:
        tenants = (it.owner for it in state.funds.totals if " " in it.owner and is_trader_name(it.owner))
        state.credentials.bindings = dict.fromkeys(tenants, UNCLAIMED)
    state.logic_version = version


def _reset_busted_lots(state: EngineState, version: int) -> None:
    if version < 9:
        for order in state.live.values():
            order.busted = 0
    elif state.logic_version < 9:
        for trade in state.trades[-TRADES_RETAINED:]:
            if trade.busted:
                count_bust(state, trade)


def check_assignments(state: EngineState, order: Order) -> None:
    """Reject an order whose account or self-trade group is assigned to another user."""
    order_keys = (AssignedKind.ACCOUNT, order.account), (AssignedKind.SELF_TRADE_GROUP, order.group)
    for assignment in state.assigned:
        selected = any(
            kind == assignment.kind and assignment.first <= number <= assignment.last for kind, number in order_keys
        )
        check(not selected or state.includes(assignment.user, state.user(order.session)), RejectReason.ANOTHER_USERS)


def check_capacity(state: EngineState, user: str) -> None:
    """Check capacity for one more live order. The operator may fill every slot; a user's order count must be below the
    number of free slots.
    """
    available = state.orders_max - len(state.live)
    if user != OPERATOR:
        available -= state.orders_max // OPERATOR_RESERVE_DIVISOR  # the fraction reserved for the operator
    check(available > 0, RejectReason.BOOK_FULL)
    used = state.quota_used(user, [order.session for order in state.live.values()])
    check(user == OPERATOR or used < available, RejectReason.SHARE_USED)

"""Disabling and killing a user, in all sessions of the user and of its tenants."""

from dataclasses import replace

from seriatim.engine.commands import SetUserStatus
from seriatim.engine.customers import CustomerStatus
from seriatim.engine.events import Administered
from seriatim.engine.reference import cancelling, credentials, owner_names
from seriatim.engine.state.credentials import BindingStatus
from seriatim.engine.state.engine_state import EngineState, UserStatus
from seriatim.engine.state.enum_sets import is_member
from seriatim.engine.state.limits import RESTRICTED_USERS_MAX, owner_limit
from seriatim.engine.state.rejection import check
from seriatim.engine.state.validation import OPERATOR, is_user_name
from seriatim.schemas import RejectReason, RiskScope, UserAction

SET_USER_STATUS = 112
ADMINISTRATION = {*range(60, 70), 117, 118, *range(130, 134), *range(141, 145), *range(160, 167), SET_USER_STATUS}
ADMINISTRATION |= {*range(170, 174), 180, 188}
"""Template ids of the operator and treasury commands."""
CHANGES: dict[int, dict[str, bool]] = {
    UserAction.DISABLE: {"disabled": True},
    UserAction.ENABLE: {"disabled": False, "removed": False, "killed": False},
    UserAction.KILL: {"killed": True},
    UserAction.RELEASE: {"killed": False},
}


def set_listed(state: EngineState, user: str, *, listed: bool) -> bool:
    """Add a user to the user list or remove it. Return False if that cannot be recorded."""
    if state.logic_version < 7 or not is_user_name(user):
        return False
    before = state.statuses.get(user, UserStatus())
    removed = not listed and (before.listed or before.removed) and user not in state.customers
    _store(state, user, replace(before, listed=listed, removed=removed))
    if not listed and user in state.customers:
        state.credentials.bindings.pop(user, None)
    elif not listed:
        credentials.set_status(state, user, BindingStatus.REMOVED)
    return True


def set_user_status(state: EngineState, session: int, command: SetUserStatus) -> None:
    """Change the status of the given user, or of the given session's tenant."""
    user = state.user(command.session) if command.session else owner_names.resolve(state, command.user)
    is_owner = is_user_name(user) or (
        state.logic_version >= 9 and user in (*state.tenants, *state.credentials.bindings)
    )
    is_valid_target = (command.user == "" and user in state.tenants) if command.session else is_owner
    check(is_valid_target and user != OPERATOR and is_member(command.action, UserAction), RejectReason.INVALID_USER)
    before = state.statuses.get(user, UserStatus())
    after = replace(before, **CHANGES[command.action])
    if after.is_restricted and not before.is_restricted:
        restricted = sum(status.is_restricted for status in state.statuses.values())
        check(restricted < owner_limit(RESTRICTED_USERS_MAX, state.logic_version), RejectReason.TOO_MANY_LIMITS)
    _store(state, user, after)
    state.emit(Administered(SET_USER_STATUS, len(_sessions(state, user)), session))
    if command.action == UserAction.ENABLE:
        credentials.set_status(state, user, BindingStatus.LISTED)
    if command.action == UserAction.KILL:
        cancel_orders(state, user)


def cancel_orders(state: EngineState, user: str) -> None:
    """Cancel the orders of a user and its tenants."""
    for number in _sessions(state, user):
        cancelling.kill(state, RiskScope.SESSION, number)


def _sessions(state: EngineState, user: str) -> list[int]:
    return sorted(number for number, owner in state.users.items() if state.includes(user, owner))


def check_enabled(state: EngineState, session: int) -> None:
    """Reject the command if the session's tenant or user is disabled."""
    check(not any(status.is_disabled for status in _statuses(state, session)), RejectReason.USER_DISABLED)


def check_may_order(state: EngineState, session: int) -> None:
    """Reject the order if the session's tenant or user is disabled, closed, frozen or killed."""
    check_enabled(state, session)
    customer = state.customer_status(state.tenants.get(owner := state.user(session), owner))
    check(customer is not CustomerStatus.CLOSED, RejectReason.USER_DISABLED)
    check(customer is not CustomerStatus.FROZEN, RejectReason.CUSTOMER_FROZEN)
    check(not any(status.killed for status in _statuses(state, session)), RejectReason.KILLED)


def _statuses(state: EngineState, session: int) -> list[UserStatus]:
    return [status for user, status in state.statuses.items() if state.includes(user, state.user(session))]


def _store(state: EngineState, user: str, status: UserStatus) -> None:
    state.statuses[user] = status
    if status == UserStatus():
        del state.statuses[user]

"""Binds users and tenants to their secrets, and locks an owner whose name may have passed to a stranger."""

from seriatim.engine.customers import ListClient
from seriatim.engine.state.credentials import NO_SECRET, UNCLAIMED, Binding, BindingStatus
from seriatim.engine.state.engine_state import EngineState, UserStatus
from seriatim.engine.state.limits import CLIENTS_MAX
from seriatim.engine.state.rejection import check
from seriatim.engine.state.validation import OPERATOR, is_alias, is_trader_name
from seriatim.schemas import RejectReason

PRESENT = BindingStatus.LISTED, BindingStatus.LOCKED
IN_DOUBT = BindingStatus.RESTORED, BindingStatus.LOCKED


def list_client(state: EngineState, command: ListClient) -> bool:
    """List or remove a gateway's client. Return True if its owner is locked."""
    owner, aliases, binding = command.owner, state.credentials.aliases, state.credentials.bindings.get(command.owner)
    check(is_alias(command.alias) and is_trader_name(owner) and owner != OPERATOR, RejectReason.INVALID_OWNER)
    if command.listed:
        has_capacity = max(len(aliases), len(state.credentials.bindings)) < CLIENTS_MAX
        check(has_capacity or (command.alias, owner) in aliases, RejectReason.TOO_MANY_CUSTOMERS)
        aliases[command.alias, owner] = command.gateway
        if " " in owner:
            bind(state, owner, command.secret)
    elif command.secret == NO_SECRET or (
        binding and binding.status in PRESENT and binding.listed[8:] == command.secret[8:]
    ):
        aliases.pop((command.alias, owner), None)
        if " " in owner and all(owner != other for _, other in aliases):
            set_status(state, owner, BindingStatus.REMOVED)
    return state.credentials.status(owner) is BindingStatus.LOCKED


def bind(state: EngineState, owner: str, secret: bytes) -> None:
    """Record that an owner is listed with this secret."""
    before, (is_successor, reuses) = state.credentials.bindings.get(owner), divmod(secret[0], 128)
    if before is None:
        may_be_stranger = is_successor or owner in state.customers or state.statuses.get(owner, UserStatus()).removed
    elif before == UNCLAIMED:
        may_be_stranger = is_successor or reuses
    else:
        has_other_holder, has_other_hash = secret[1:8] != before.secret[1:8], secret[8:] != before.secret[8:]
        may_be_stranger = {
            BindingStatus.LISTED: has_other_hash and reuses > before.secret[0] % 128,
            BindingStatus.RESTORED: has_other_hash and has_other_holder,
            BindingStatus.REMOVED: has_other_hash,
            BindingStatus.LOCKED: True,
        }[before.status]
    holders = {*(it.owner for it in state.funds.totals), *(state.user(it.session) for it in state.live.values())}
    reached = {owner, *(each for each in state.users.values() if state.includes(owner, each))}
    awaits_funds = state.funds.is_used and (before.status in IN_DOUBT if before else is_successor)
    if may_be_stranger and (owner in state.customers or awaits_funds or holders & reached):
        state.credentials.bindings[owner] = Binding(
            BindingStatus.LOCKED, before.secret if before else NO_SECRET, secret
        )
    else:
        state.credentials.bindings[owner] = Binding(BindingStatus.LISTED, secret, secret)


def set_status(state: EngineState, owner: str, status: BindingStatus) -> None:
    """Change the status of an owner that is bound. `LISTED` also accepts the secret that was listed last."""
    if before := state.credentials.bindings.get(owner):
        secret = before.listed if status is BindingStatus.LISTED else before.secret
        state.credentials.bindings[owner] = Binding(status, secret, before.listed)


def mark_restored(state: EngineState) -> None:
    """Note that the log may have lost changes of the credentials."""
    for owner in state.credentials.bindings:
        if state.credentials.status(owner) is BindingStatus.LISTED:
            set_status(state, owner, BindingStatus.RESTORED)

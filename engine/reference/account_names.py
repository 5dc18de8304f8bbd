"""The permanent numbers of named accounts."""

from collections.abc import Iterator
from contextlib import contextmanager

from seriatim.engine.accounts import NameAccount, candidates
from seriatim.engine.events import Administered
from seriatim.engine.reference import owner_names
from seriatim.engine.state.engine_state import EngineState
from seriatim.engine.state.limits import ACCOUNT_NAMES_GUARANTEED, ACCOUNT_NAMES_MAX
from seriatim.engine.state.rejection import Rejection, check
from seriatim.engine.state.validation import is_trader_name
from seriatim.schemas import AssignedKind, RejectReason, RiskScope

NAME_ACCOUNT = 188


def number_of(state: EngineState, owner: str, name: bytes) -> int:
    """Return the number that a name has, or would get."""
    names, (hashed, *others) = state.account_names, candidates(name)
    if (owner, name) in names:
        return names[owner, name]
    own = {number for (holder, _), number in names.items() if holder == owner}
    funded = {wallet.account for wallet in state.funds.totals if wallet.owner == owner}
    first_owners_names = {number: each for (_, each), number in sorted(names.items(), reverse=True)}
    foreign = {number for number, each in first_owners_names.items() if each != name}
    if hashed not in own | (foreign - funded):
        return hashed
    limited = {number for scope, number in state.risks if scope == RiskScope.ACCOUNT} - first_owners_names.keys()
    taken = own | funded | foreign | limited
    free = [each for each in others if each not in taken and _assignees(state, each) <= _assignees(state, hashed)]
    check(bool(free) or hashed not in own, RejectReason.TOO_MANY_ACCOUNTS)
    return free[0] if free else hashed


def claim(state: EngineState, owner: str, name: bytes) -> int:
    """Return the number of a name, and record it."""
    names = state.account_names
    if (owner, name) not in names:
        own = sum(holder == owner for holder, _ in names)
        check(own < ACCOUNT_NAMES_GUARANTEED or own + len(names) < ACCOUNT_NAMES_MAX, RejectReason.TOO_MANY_ACCOUNTS)
    return names.setdefault((owner, name), number_of(state, owner, name))


@contextmanager
def unless_rejected(state: EngineState) -> Iterator[None]:
    """Keep the names that a command claims only if it is accepted."""
    before = dict(state.account_names)
    try:
        yield
    except Rejection:
        state.account_names = before
        raise


def name_account(state: EngineState, session: int, command: NameAccount) -> None:
    """Execute a decoded command, whose `name` is the hexadecimal digest."""
    owner = owner_names.existing(state, command.owner)
    check(is_trader_name(owner), RejectReason.INVALID_OWNER)
    state.emit(Administered(NAME_ACCOUNT, claim(state, owner, bytes.fromhex(command.name)), session))


def _assignees(state: EngineState, number: int) -> set[str]:
    return {it.user for it in state.assigned if it.kind == AssignedKind.ACCOUNT and it.first <= number <= it.last}

"""Resolves the name of an owner in a command, and decides whether funds may reach or leave that owner."""

from seriatim.engine.customers import CustomerStatus
from seriatim.engine.funds import FEES_OWNER
from seriatim.engine.reference.wallets import available
from seriatim.engine.state.credentials import BindingStatus
from seriatim.engine.state.engine_state import EngineState, UserStatus
from seriatim.engine.state.funds import Wallet
from seriatim.engine.state.rejection import check
from seriatim.engine.state.validation import OPERATOR, is_spelling, is_trader_name
from seriatim.schemas import RejectReason

VENUE_NAMES = {"venue:operator": OPERATOR, "venue:fees": FEES_OWNER}


def resolve(state: EngineState, name: str) -> str:
    """Return the owner that a command means by `name`, or reject the command."""
    if state.logic_version < 9 or not is_spelling(name) or _has_had_access(state, name):
        return name
    if name in VENUE_NAMES or name.startswith("user:"):
        return VENUE_NAMES.get(name, name.removeprefix("user:"))
    owners = [owner for alias, owner in state.credentials.aliases if alias == name]
    check(len(owners) == 1, RejectReason.INVALID_OWNER)
    return owners[0]


def existing(state: EngineState, name: str) -> str:
    """Like `resolve`, but a venue that has customers also rejects an unknown name."""
    owner = resolve(state, name)
    check(not (state.customers and is_trader_name(owner)) or is_known(state, owner), RejectReason.INVALID_OWNER)
    return owner


def payer(state: EngineState, wallet: Wallet) -> str:
    """Return the owner that a transfer debits. A wallet that has funds is taken literally."""
    owner = existing(state, wallet.owner) if _is_empty(state, wallet) else wallet.owner
    check(state.customer_status(owner) is not CustomerStatus.FROZEN, RejectReason.CUSTOMER_FROZEN)
    return owner


def payee(state: EngineState, wallet: Wallet, account_name: bytes) -> str:
    """Return the owner that a transfer credits. One that nobody can use must be in deficit."""
    owner = existing(state, wallet.owner)
    if state.logic_version >= 9 and (
        state.statuses.get(owner, UserStatus()).removed
        or state.customer_status(owner) is CustomerStatus.CLOSED
        or state.credentials.status(owner) in (BindingStatus.REMOVED, BindingStatus.LOCKED)
    ):
        account = state.account_names.get((owner, account_name), wallet.account)
        check(available(state, Wallet(owner, account, wallet.asset)) < 0, RejectReason.INVALID_OWNER)
    return owner


def is_known(state: EngineState, owner: str) -> bool:
    """Return True if the state shows that an owner exists, or once did."""
    return owner == OPERATOR or _has_had_access(state, owner) or has_funds_or_orders(state, owner)


def has_funds_or_orders(state: EngineState, owner: str) -> bool:
    """Return True if the owner has a wallet that is not empty, or a live order."""
    has_funds = any(wallet.owner == owner and not _is_empty(state, wallet) for wallet in state.funds.totals)
    return has_funds or any(state.user(order.session) == owner for order in state.live.values())


def _is_empty(state: EngineState, wallet: Wallet) -> bool:
    return not (state.funds.totals.get(wallet) or available(state, wallet))


def _has_had_access(state: EngineState, owner: str) -> bool:
    status, credentials = state.statuses.get(owner, UserStatus()), state.credentials
    names = *state.users.values(), *state.tenants.values(), *state.customers, *credentials.bindings
    return status.listed or status.removed or owner in names or any(owner == it for _, it in credentials.aliases)

"""Opening, freezing and closing customers, and issuing and revoking their keys."""

from dataclasses import replace

from seriatim.engine.customers import (
    Customer,
    CustomerCommand,
    CustomerStatus,
    IssueKey,
    ListClient,
    RevokeKey,
    SetCustomerStatus,
)
from seriatim.engine.events import Administered
from seriatim.engine.reference import credentials, owner_names, user_status
from seriatim.engine.state.engine_state import EngineState
from seriatim.engine.state.enum_sets import is_member
from seriatim.engine.state.limits import CUSTOMER_KEYS_MAX, CUSTOMERS_MAX, KEYS_MAX
from seriatim.engine.state.rejection import check
from seriatim.engine.state.validation import is_customer_name, is_valid_key
from seriatim.schemas import CustomerAction, RejectReason


def execute(state: EngineState, session: int, command: CustomerCommand, template: int) -> None:
    """Execute a command. It is a repeat if it leaves its customer unchanged."""
    if isinstance(command, ListClient):
        state.emit(Administered(template, int(credentials.list_client(state, command)), session))
        return
    command = replace(command, customer=owner_names.resolve(state, command.customer))
    match command:
        case SetCustomerStatus():
            after = _with_status(state, command)
        case IssueKey():
            after = _with_key(state, _find(state, command.customer), command)
        case RevokeKey():
            after = _without_key(_find(state, command.customer), command.key_hash)
    is_repeat = state.customers.get(after.name) == after
    state.emit(Administered(template, int(is_repeat), session))
    state.customers[after.name] = after
    state.customer_revision += not is_repeat
    if not is_repeat and command == SetCustomerStatus(CustomerAction.FREEZE, after.name):
        user_status.cancel_orders(state, after.name)


def _find(state: EngineState, name: str) -> Customer:
    check(name in state.customers, RejectReason.UNKNOWN_CUSTOMER)
    return state.customers[name]


def _with_status(state: EngineState, command: SetCustomerStatus) -> Customer:
    name, action = command.customer, command.action
    check(is_member(action, CustomerAction), RejectReason.INVALID_USER)
    if action == CustomerAction.OPEN and name not in state.customers:
        check(is_customer_name(name), RejectReason.INVALID_OWNER)
        check(not owner_names.is_known(state, name), RejectReason.NAME_IN_USE)
        check(len(state.customers) < CUSTOMERS_MAX, RejectReason.TOO_MANY_CUSTOMERS)
        return Customer(name, CustomerStatus.OPEN)
    customer = _find(state, name)
    is_closed = customer.status is CustomerStatus.CLOSED
    if action == CustomerAction.CLOSE:
        check(is_closed or not owner_names.has_funds_or_orders(state, name), RejectReason.CUSTOMER_NOT_EMPTY)
        return Customer(name, CustomerStatus.CLOSED)
    check(not is_closed, RejectReason.CUSTOMER_CLOSED)
    statuses = {CustomerAction.FREEZE: CustomerStatus.FROZEN, CustomerAction.UNFREEZE: CustomerStatus.OPEN}
    return replace(customer, status=statuses.get(action, customer.status))


def _with_key(state: EngineState, customer: Customer, key: IssueKey) -> Customer:
    check(customer.status is not CustomerStatus.CLOSED, RejectReason.CUSTOMER_CLOSED)
    if key in customer.keys:
        return customer
    used = {it for each in state.customers.values() for it in (*each.revoked, *(own.key_hash for own in each.keys))}
    check(is_valid_key(key) and key.key_hash not in used, RejectReason.INVALID_KEY)
    check(len(customer.keys) < CUSTOMER_KEYS_MAX and len(used) < KEYS_MAX, RejectReason.TOO_MANY_CUSTOMERS)
    return replace(customer, keys=(*customer.keys, key))


def _without_key(customer: Customer, key_hash: str | None) -> Customer:
    revoked = *customer.revoked, *(key.key_hash for key in customer.keys if key_hash in (None, key.key_hash))
    check(key_hash in (None, *revoked) or customer.status is CustomerStatus.CLOSED, RejectReason.UNKNOWN_KEY)
    keys = tuple(key for key in customer.keys if key.key_hash not in revoked)
    return replace(customer, keys=keys, revoked=revoked[-CUSTOMER_KEYS_MAX:])

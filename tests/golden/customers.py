"""Scenario of the golden journal `customers`, which `make.py` runs once on a real node."""

from decimal import Decimal

from seriatim.client import Client
from seriatim.engine import (
    Asset,
    BustTrade,
    CustomerAction,
    Deposit,
    FundedInstrument,
    Instrument,
    IssueKey,
    NameAccount,
    NewOrder,
    RevokeKey,
    SetCustomerStatus,
    SetInstrumentRules,
    SetUserStatus,
    Side,
    Transfer,
    UserAction,
    Withdraw,
    tenant_owner,
)
from seriatim.engine.customers import ListClient

ANN = tenant_owner("anna")
OLD, NEW = b"salt" + bytes([1] * 12), b"salt" + bytes([2] * 12)
COLLIDING_NAMES = "C074258", "C088775"


def under_version_8(operator: Client, ann: Client) -> None:
    """Leave an order that a bust has uncovered, and a deposit under a spelling."""
    market = FundedInstrument(Instrument(1, "OAK", Decimal("0.01"), Decimal(1)), "OAK", "USD", "0.001", "0.002")
    for command in Asset("OAK", 0), Asset("USD", 4), market, SetCustomerStatus(CustomerAction.OPEN, "cy"):
        operator.call(command)
    for number, wallet in enumerate([("", "OAK"), (ANN, "USD"), ("key:anna", "USD"), ("desk", "USD")], 1):
        operator.call(Deposit("bank", number, *wallet, 100))
    operator.call(NewOrder(50, 1, Side.SELL, 50, 100))
    ann.call(NewOrder(51, 1, Side.BUY, 10, 100))
    ann.call(NewOrder(52, 1, Side.SELL, 10, 200))
    operator.call(BustTrade(1))


def open_customers(operator: Client) -> None:
    """Open, key and fund customers, and fund a tenant by its alias and in named accounts."""
    for command in (
        *(SetCustomerStatus(CustomerAction.OPEN, name) for name in ("cy", "cy", "di", "ed", "desk")),
        *(IssueKey("cy", digit * 64, read_only=digit == "2", orders_per_second=5) for digit in "123"),
        RevokeKey("cy", "1" * 64),
        IssueKey("cy", "1" * 64),
        ListClient("key:anna", ANN, OLD, 7),
        Transfer("bank", 5, "key:anna", "key:anna", "USD", 100, to_account=COLLIDING_NAMES[0]),
        NameAccount("key:anna", COLLIDING_NAMES[1]),
        Deposit("bank", 6, "user:cy", "USD", 50),
        Deposit("bank", 7, "typo", "USD", 50),
        SetInstrumentRules(instrument=1, order_quantity_min=2, order_value_min=300),
    ):
        operator.call(command)


def trade(operator: Client, cy: Client) -> int:
    """Reach every status of a customer, lock a tenant, and return the seq of the snapshot to keep."""
    for cl_ord_id, (quantity, price) in enumerate([(1, 100), (2, 100), (5, 100), (5, 90)], 60):
        cy.call(NewOrder(cl_ord_id, 1, Side.BUY, quantity, price))
    cy.call(NewOrder(70, 1, Side.SELL, 5, 200))
    for command in (
        BustTrade(2),
        SetCustomerStatus(CustomerAction.FREEZE, "cy"),
        Withdraw("bank", 8, "cy", "USD", 1),
        *(SetCustomerStatus(CustomerAction.CLOSE, name) for name in ("cy", "ed")),
        ListClient("key:anna", ANN, OLD, 7, listed=False),
        ListClient("key:anna", ANN, NEW, 7),
    ):
        operator.call(command)
    return int(operator.call(Deposit("bank", 9, "key:anna", "USD", 1))["seq"][0])


def after_a_restart(operator: Client) -> None:
    """Lift the lock and the freeze."""
    operator.call(SetUserStatus(UserAction.ENABLE, "key:anna"))
    operator.call(SetCustomerStatus(CustomerAction.UNFREEZE, "cy"))
    operator.call(Transfer("bank", 10, "cy", "key:anna", "USD", 1, to_account=COLLIDING_NAMES[1]))

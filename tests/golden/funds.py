"""Scenario of the golden journal `funds`, which `make.py` runs once on a real node."""

from dataclasses import replace
from decimal import Decimal

from seriatim.client import Client
from seriatim.engine import (
    AmendInstrument,
    Asset,
    BustTrade,
    Deposit,
    FundedInstrument,
    Instrument,
    NewOrder,
    OrdType,
    SetFees,
    SetPhase,
    SettleWithdrawal,
    Side,
    TradingPhase,
    Transfer,
    Withdraw,
    tenant_owner,
)

ANN, BOB = tenant_owner("anna"), tenant_owner("bert")
ASSETS = Asset("OAK", 0), Asset("BTC", 8), Asset("DAI", 18)
BITCOIN = Instrument(3, "BTC/DAI", Decimal("0.5"), Decimal("0.0001"))
TRANSFERS = [
    Deposit("bank", 1, ANN, "DAI", "7000.000000000000000001"),
    Deposit("bank", 2, "", "DAI", 50),
    Deposit("bank", 3, BOB, "OAK", 60),
    Deposit("chain", 1, BOB, "BTC", "0.25"),
    Withdraw("chain", 2, BOB, "BTC", 1),
    Withdraw("chain", 3, BOB, "BTC", "0.01"),
    Withdraw("chain", 4, BOB, "BTC", "0.02"),
    Transfer("bank", 4, ANN, BOB, "DAI", 20, to_account=5),
]


def open_markets(operator: Client, ann: Client) -> None:
    """Fund two markets and three owners. Ann is not a tenant yet, so her order holds the operator's funds."""
    oak = FundedInstrument(Instrument(1, "OAK", Decimal("0.01"), Decimal(1)), "OAK", "DAI", "0.001", "0.002")
    bitcoin = FundedInstrument(BITCOIN, "BTC", "DAI", "-0.0001", "0.002", "0.005")
    rates = SetFees(0, "0.0015", owner=ANN), SetFees("-0.003", "0.001", 3, BOB)
    for command in *ASSETS, oak, bitcoin, *rates, *TRANSFERS:
        operator.call(command)
    ann.call(NewOrder(50, 1, Side.BUY, 10, 99))


def trade(operator: Client, ann: Client, bob: Client) -> int:
    """Fill every list of the snapshot's sections of funds, and return the seq of the snapshot to keep."""
    bob.call(NewOrder(51, 3, Side.SELL, 2_000, 134_001, display_quantity=300))
    ann.call(NewOrder(52, 3, Side.BUY, 900, ord_type=OrdType.STOP, stop_price=134_000))
    ann.call(NewOrder(53, 3, Side.BUY, 500, ord_type=OrdType.MARKET))
    operator.call(SetPhase(TradingPhase.OPENING_AUCTION, 1))
    bob.call(NewOrder(54, 1, Side.SELL, 4, 98))
    operator.call(SetPhase(TradingPhase.CONTINUOUS, 1))
    return int(operator.call(AmendInstrument(3, replace(BITCOIN, id=4, tick_size=Decimal("0.1"))))["seq"][-1])


def after_a_restart(operator: Client) -> None:
    """Retry every transfer, settle the withdrawals, and bust a trade whose proceeds are gone."""
    for command in (
        *TRANSFERS,
        SettleWithdrawal("chain", 5, 3, paid=True),
        SettleWithdrawal("chain", 6, 4, paid=False),
        Withdraw("chain", 7, ANN, "BTC", "0.05"),
        BustTrade(1),
        Withdraw("bank", 5, ANN, "DAI", 1),
    ):
        operator.call(command)

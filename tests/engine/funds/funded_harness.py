"""An engine harness that also moves funds, and shows balances and fees as text."""

from decimal import Decimal
from typing import Any

from seriatim.engine import Command, Deposit, Filled, FundedInstrument, Instrument, TradeBusted
from tests.engine.harness import ME, OPERATOR, OTHER, EngineHarness, summarize

MARKET = FundedInstrument(Instrument(1, "OAK", Decimal("0.01"), Decimal(1)), "OAK", "USD", "0.01", "0.02", "0.05")
"""Prices are in cents. A maker pays 1%, a taker 2%, and a buy holds 5%."""
NO_FUNDS = ["rejected: INSUFFICIENT_FUNDS"]


class FundedHarness(EngineHarness):
    """By default the user ann buys, and bob sells."""

    def __init__(self, engine: Any) -> None:
        super().__init__(engine)
        engine.session_opened(ME, "ann")
        engine.session_opened(OTHER, "bob")
        self._number = 0
        self.fees: list[tuple[str, str]] = []
        """The taker's and the maker's fee in each funded fill or bust of the last command."""

    def do(self, command: Command, session: int = OPERATOR, at: int | None = None) -> list[str]:
        events = self.engine.apply(session, command, at)
        trades = [event for event in events if isinstance(event, Filled | TradeBusted) and event.fee is not None]
        self.fees = [(f"{trade.fee:f}", f"{trade.contra_fee:f}") for trade in trades]
        return list(map(summarize, events))

    def accept(self, *commands: Command) -> None:
        """Execute commands that must not be rejected."""
        for command in commands:
            assert not self.do(command)[0].startswith("rejected"), command

    def next_transfer(self) -> tuple[str, int]:
        """Return the source and number of a new transfer."""
        self._number += 1
        return "bank", self._number

    def deposit(self, owner: str, asset: str, amount: int | str, account: int = 0) -> None:
        self.accept(Deposit(*self.next_transfer(), owner, asset, amount, account))

    def wallets(self, owner: str, account: int = 0) -> str:
        """Return the total of each wallet that is not empty, with any held amount in brackets."""
        return ", ".join(
            f"{each.total:f} {each.asset}" + (f" ({each.held:f})" if each.held else "")
            for each in self.engine.funds().balances
            if (each.owner, each.account) == (owner, account) and (each.total or each.held)
        )

    def cross(self, quantity: int = 10, price: int = 100, **options: Any) -> tuple[str, str]:
        """Let ann take an offer of bob's, and return their fees."""
        self.sell(901, quantity, price, **options)
        self.buy(902, quantity, price, **options)
        (fees,) = self.fees
        return fees

    def reload(self) -> None:
        """Continue from a snapshot."""
        self.engine = type(self.engine).load(self.engine.snapshot())

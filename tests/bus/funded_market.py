"""A funded market for tests of how fees are delivered."""

from decimal import Decimal
from typing import Any

from seriatim.engine import Asset, Deposit, FundedInstrument, Instrument


def funded_market(instrument: int, *owners: str, account: int = 0) -> list[Any]:
    """Return the commands that list `F<instrument>` and give each owner 100 lots and 1,000 USD. A tick is a cent,
    takers pay 0.25%, and makers get 0.01%.
    """
    terms = Instrument(instrument, f"F{instrument}", Decimal("0.01"), Decimal(1))
    deposits = [(owner, *each) for owner in owners for each in (("LOT", Decimal(100)), ("USD", Decimal(1_000)))]
    return [
        Asset("LOT", 0),
        Asset("USD", 18),
        FundedInstrument(terms, "LOT", "USD", Decimal("-0.0001"), Decimal("0.0025")),
        *(Deposit(terms.symbol, number, *each, account) for number, each in enumerate(deposits, 1)),
    ]

"""Commands that define assets, set fees and move funds.

Amounts are in whole assets, and rates are fractions. Both become `Decimal`, and a float raises `FieldOutOfRangeError`.
"""

from dataclasses import dataclass, fields
from decimal import Decimal
from typing import Any

from seriatim.engine.amounts import DecimalLike, exact_decimal


def set_fields(command: Any, *values: object) -> None:
    """Initialise a frozen dataclass whose constructor accepts more types than its fields hold."""
    for field, value in zip(fields(command), values, strict=True):
        object.__setattr__(command, field.name, value)


@dataclass(frozen=True, slots=True)
class Asset:
    """Defines an asset permanently. `name` has 1 to 16 graphic ASCII characters, and `decimals` is from 0 to 18.
    Repeating a definition is accepted.
    """

    name: str
    decimals: int


@dataclass(frozen=True, slots=True, init=False)
class SetFees:
    """Sets the fee rates of a funded instrument, or of an owner in one or all instruments.

    A rate is a fraction of a trade's value, such as "0.001" for 0.1%; a negative `maker_fee` is a rebate. With None for
    both, the owner's rates are removed.
    """

    maker_fee: Decimal | None
    taker_fee: Decimal | None
    instrument: int | None = None
    owner: str | None = None

    def __init__(
        self,
        maker_fee: DecimalLike | None,
        taker_fee: DecimalLike | None,
        instrument: int | None = None,
        owner: str | None = None,
    ) -> None:
        maker = None if maker_fee is None else exact_decimal("maker_fee", maker_fee)
        taker = None if taker_fee is None else exact_decimal("taker_fee", taker_fee)
        set_fields(self, maker, taker, instrument, owner)


@dataclass(frozen=True, slots=True, init=False)
class Deposit:
    """Credits a wallet with `amount`, in whole assets. `owner` is a customer or user, "key:NAME", "fix:COMPID",
    "venue:operator", "venue:fees", or the `owner` of a `Balance`. `account` is a number, or a name as in FIX's
    `Account` (1).

    `source` names the system that sends transfers, and `number` counts its transfers of all kinds from 1. A retry is
    never executed: it gets the original reject, or an `Administered` whose `id` is 1.
    """

    source: str
    number: int
    owner: str
    asset: str
    amount: Decimal
    account: int | str = 0

    def __init__(  # noqa: PLR0917
        self, source: str, number: int, owner: str, asset: str, amount: DecimalLike, account: int | str = 0
    ) -> None:
        set_fields(self, source, number, owner, asset, exact_decimal("amount", amount), account)


@dataclass(frozen=True, slots=True, init=False)
class Withdraw:
    """Holds `amount` as a pending withdrawal, until a `SettleWithdrawal`. The fields are those of `Deposit`."""

    source: str
    number: int
    owner: str
    asset: str
    amount: Decimal
    account: int | str = 0

    def __init__(  # noqa: PLR0917
        self, source: str, number: int, owner: str, asset: str, amount: DecimalLike, account: int | str = 0
    ) -> None:
        set_fields(self, source, number, owner, asset, exact_decimal("amount", amount), account)


@dataclass(frozen=True, slots=True)
class SettleWithdrawal:
    """Ends the source's pending withdrawal whose number is `withdrawal`. If `paid`, the amount leaves the wallet;
    otherwise it is available again. This command takes its own `number`, like a `Deposit`.
    """

    source: str
    number: int
    withdrawal: int
    paid: bool


@dataclass(frozen=True, slots=True, init=False)
class Transfer:
    """Moves available funds to the wallet of `to_owner` and `to_account`. The other fields are those of `Deposit`."""

    source: str
    number: int
    owner: str
    to_owner: str
    asset: str
    amount: Decimal
    account: int | str = 0
    to_account: int | str = 0

    def __init__(  # noqa: PLR0917
        self,
        source: str,
        number: int,
        owner: str,
        to_owner: str,
        asset: str,
        amount: DecimalLike,
        account: int | str = 0,
        to_account: int | str = 0,
    ) -> None:
        set_fields(self, source, number, owner, to_owner, asset, exact_decimal("amount", amount), account, to_account)


TransferCommand = Deposit | Withdraw | SettleWithdrawal | Transfer

"""A venue's assets, fees, balances and transfers at one point of the log. Amounts are exact, in whole assets."""

from collections.abc import Iterator, Mapping
from dataclasses import dataclass, field
from decimal import Decimal
from functools import lru_cache
from typing import Any

from seriatim._core import engine as native
from seriatim.engine.amounts import EXACT, from_millionths, from_units
from seriatim.engine.commands import FundedInstrument, Instrument
from seriatim.engine.errors import FieldOutOfRangeError
from seriatim.engine.funds_commands import Asset, SetFees, Withdraw
from seriatim.engine.state.validation import instrument
from seriatim.engine.values import hashed_name, user_name

FEES_OWNER = "venue fees"
"""The owner that receives fees and pays rebates."""
EXTERNAL_OWNER = "venue external"
"""The other side of deposits and withdrawals. Its total is minus the asset's supply."""
TENANT_PREFIX = "t "
"""The start of every `tenant_owner`. No user name has a space."""

_LABEL_BYTES = 64


@dataclass(frozen=True, slots=True)
class Balance:
    """The balance of one wallet."""

    owner: str
    """A user, "" for the operator, a `tenant_owner`, "venue fees" or "venue external"."""
    account: int
    asset: str
    total: Decimal
    held: Decimal
    """The part of the total that is reserved for live orders and pending withdrawals."""

    @property
    def available(self) -> Decimal:
        """The amount that can be spent. A bust can make it negative."""
        return EXACT.subtract(self.total, self.held)


@dataclass(frozen=True, slots=True)
class TransferSource:
    """A system that numbers its deposits, withdrawals and transfers."""

    name: str
    last_number: int
    restored_after: int | None
    """The last number at the latest restore from a backup, if any. Higher numbers sent before it were lost."""


@dataclass(frozen=True, slots=True)
class Funds:
    """The funds of a venue, or of one owner. Each tuple is sorted."""

    assets: tuple[Asset, ...] = ()
    instruments: tuple[FundedInstrument, ...] = ()
    """The funded instruments with their current rates, including those in `retired`."""
    fees: tuple[SetFees, ...] = ()
    """The owners' own rates, as the commands that would set them."""
    balances: tuple[Balance, ...] = ()
    sources: tuple[TransferSource, ...] = ()
    withdrawals: tuple[Withdraw, ...] = ()
    """The pending withdrawals."""
    retired: frozenset[int] = frozenset()
    """The ids of the funded instruments that were amended or delisted."""
    owners: Mapping[str, tuple[str, str]] = field(default_factory=dict, hash=False)
    """The user and the tenant label of each known owner; a user's label is empty. An engine alone knows none."""


def tenant_owner(label: str, user: str = "") -> str:
    """Return the owner of a tenant's wallets. `label` is the `tenant` of its logons, and `user` its gateway's user."""
    if not (isinstance(label, str) and label.isprintable() and 0 < len(label.encode()) <= _LABEL_BYTES):
        raise FieldOutOfRangeError("label", label, f"one line of 1 to {_LABEL_BYTES} bytes in UTF-8")
    return hashed_name(TENANT_PREFIX, user_name(user) + label.encode().ljust(_LABEL_BYTES, b"\0"))


def effective_fees(funds: Funds, owner: str) -> Iterator[tuple[Instrument, Decimal, Decimal]]:
    """Yield each listed funded instrument with an owner's maker and taker rate. At a trade, a rebate is also limited to
    the taker's fee.
    """
    own, zero = {entry.instrument: entry for entry in funds.fees if entry.owner == owner}, Decimal(0)
    for funded in funds.instruments:
        if funded.terms.id not in funds.retired:
            rates, cap = own.get(funded.terms.id) or own.get(None) or funded, funded.fee_cap
            yield funded.terms, min(rates.maker_fee or zero, cap), min(rates.taker_fee or zero, cap)


def read_funds(payload: bytes | bytearray | memoryview) -> Funds:
    """Parse the payload of a `FUND` section or of a funds query, which may be empty. Raises `SnapshotError`."""
    if not payload:
        return Funds()
    entries = native.read_funds(payload)
    return Funds(
        tuple(Asset(*each) for each in entries["assets"]),
        _funded_instruments(tuple(entries["instruments"])),
        tuple(
            SetFees(from_millionths(maker), from_millionths(taker), number, owner)
            for owner, number, maker, taker in entries["fees"]
        ),
        tuple(
            Balance(owner, account, asset, from_units(*total), from_units(*held))
            for (owner, account, asset), total, held in entries["balances"]
        ),
        tuple(TransferSource(*each) for each in entries["sources"]),
        tuple(
            Withdraw(source, number, owner, asset, from_units(*amount), account)
            for source, number, (owner, account, asset), amount in entries["withdrawals"]
        ),
        frozenset(entries["retired"]),
    )


@lru_cache(maxsize=1)  # each query for balances repeats them, and validation is slow
def _funded_instruments(entries: tuple[tuple[Any, ...], ...]) -> tuple[FundedInstrument, ...]:
    return tuple(
        FundedInstrument(instrument(*terms), base, quote, *map(from_millionths, rates))
        for terms, base, quote, rates in entries
    )

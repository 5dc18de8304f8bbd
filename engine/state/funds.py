"""The state of assets, wallets, fees and transfers. Amounts are in an asset's smallest unit, rates in millionths."""

from dataclasses import dataclass, field
from typing import NamedTuple

from seriatim.engine.state.limits import SUPPLY_MAX_UNITS, SUPPLY_MAX_WHOLE, WALLETS_MAX
from seriatim.schemas import RejectReason


class Wallet(NamedTuple):
    """Identifies a wallet."""

    owner: str
    account: int
    asset: str


class Rates(NamedTuple):
    """A pair of fee rates."""

    maker: int
    taker: int


class Funding(NamedTuple):
    """The assets and fees of a funded instrument."""

    base: str
    quote: str
    rates: Rates
    cap: int


class Settlement(NamedTuple):
    """The owners of a funded trade's parties, and the rates that they paid. The taker is first."""

    owners: tuple[str, str]
    rates: tuple[int, int]


@dataclass
class Source:
    """A sender of numbered transfers."""

    last_number: int = 0
    restored_after: int | None = None
    results: list[tuple[int, RejectReason]] = field(default_factory=list)
    """The digest and result of the most recent transfers, oldest first."""


@dataclass
class FundsState:
    """All funds. Holds are not stored: they follow from the live orders and the pending withdrawals."""

    assets: dict[str, int] = field(default_factory=dict)
    """Decimals by asset."""
    instruments: dict[int, Funding] = field(default_factory=dict)
    rates: dict[tuple[str, int | None], Rates] = field(default_factory=dict)
    """Rates by owner and instrument, which is None for all."""
    totals: dict[Wallet, int] = field(default_factory=dict)
    sources: dict[str, Source] = field(default_factory=dict)
    withdrawals: dict[tuple[str, int], tuple[Wallet, int]] = field(default_factory=dict)
    """The wallet and amount of each pending withdrawal, by source and number."""
    wallets_max: int = WALLETS_MAX
    """Tests lower it. Snapshots do not keep it."""

    @property
    def is_used(self) -> bool:
        """True if there is anything to store."""
        return bool(self.assets or self.rates or self.sources)

    def maximum(self, asset: str) -> int:
        """Return the asset's maximum supply."""
        return min(SUPPLY_MAX_UNITS, SUPPLY_MAX_WHOLE * 10 ** self.assets[asset])

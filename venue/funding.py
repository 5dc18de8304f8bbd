"""An instrument's assets and fees, as an operator states them in a venue file or on the command line."""

from dataclasses import dataclass, replace
from decimal import Decimal
from fractions import Fraction

from seriatim.client._funds import query_funds
from seriatim.config import IPC, ClientConfig
from seriatim.engine import Asset, FundedInstrument, Funds, Instrument
from seriatim.engine.amounts import EXACT, decimals_of, rate_text
from seriatim.engine.state.limits import ASSET_DECIMALS_MAX, TICK_LOT_DIGITS_MAX
from seriatim.errors import ConfigError, FollowRefused, NoAnswer
from seriatim.metrics.counters import counts

OPTIONAL_TIMEOUT_S = 2.0


@dataclass(frozen=True, slots=True)
class Funding:
    """The assets and rates of one instrument. Raises ConfigError if they contradict each other."""

    base: str
    quote: str
    maker_fee: Decimal = Decimal(0)
    taker_fee: Decimal = Decimal(0)
    fee_cap: Decimal | None = None

    def __post_init__(self) -> None:
        if self.base == self.quote:
            raise ConfigError(f"base and quote are both {self.base}; name two assets")
        if self.fee_cap is not None and self.fee_cap < (highest := max(self.maker_fee, self.taker_fee)):
            raise ConfigError(f"the rate {rate_text(highest)} is above fee-cap, {rate_text(self.fee_cap)}")

    def command(self, terms: Instrument, current: FundedInstrument | None) -> FundedInstrument:
        """The definition. An omitted cap stays the `current` one if that covers the rates."""
        cap = self.fee_cap
        if cap is None:
            cap = max(self.maker_fee, self.taker_fee, current.fee_cap if current else Decimal(0))
        return FundedInstrument(terms, self.base, self.quote, self.maker_fee, self.taker_fee, cap)


def funding_of(funds: Funds, instrument: int | None) -> FundedInstrument | None:
    """The definition of a funded instrument; None for any other id."""
    return next((each for each in funds.instruments if each.terms.id == instrument), None)


def optional_funds(config: ClientConfig) -> Funds | None:
    """The venue's funds, for a command that also works without them; None unless a recorder serves them promptly."""
    if config.ingress_channels == (IPC,) and all(each.who != "recorder" for each in counts(config.aeron_dir)):
        return None
    try:
        return query_funds(replace(config, timeout_s=min(config.timeout_s, OPTIONAL_TIMEOUT_S)), all_owners=True)
    except (NoAnswer, FollowRefused):
        return None


def asset_named(name: str, assets: tuple[Asset, ...]) -> Asset:
    """Look up an asset. Raises ConfigError."""
    if asset := next((each for each in assets if each.name == name), None):
        return asset
    similar = next((each.name for each in assets if each.name.lower() == name.lower()), None)
    advice = f"did you mean {similar}?" if similar else "define it with `seriatim admin asset define`"
    raise ConfigError(f"the venue has no asset {name}; {advice}")


def check_sizes(terms: Instrument, base: Asset, quote: Asset) -> None:
    """Raise ConfigError, with the decimals and sizes that would work, if a trade could need a fraction of a unit."""
    tick, lot = terms.tick_size, terms.lot_size
    step = EXACT.normalize(EXACT.multiply(tick, lot))
    if decimals_of(lot) > base.decimals:
        raise ConfigError(
            f"a lot is {lot:f} {base.name}, but {base.name} has {base.decimals} decimals. Use "
            f"{_finer_asset('base', lot)}a lot size that is a multiple of {Decimal(1).scaleb(-base.decimals):f}"
        )
    if decimals_of(step) > quote.decimals:
        factor = (Fraction(step) * 10**quote.decimals).denominator
        wider_tick, larger_lot = (EXACT.normalize(EXACT.multiply(size, factor)) for size in (tick, lot))
        raise ConfigError(
            f"tick size × lot size is {step:f} {quote.name}, but {quote.name} has {quote.decimals} decimals. Use "
            f"{_finer_asset('quote', step)}sizes whose product is a multiple of "
            f"{Decimal(1).scaleb(-quote.decimals):f}, such as the lot size {larger_lot:f} or the tick size "
            f"{wider_tick:f}"
        )
    if len(step.as_tuple().digits) > TICK_LOT_DIGITS_MAX:
        raise ConfigError(f"tick size × lot size is {step:f}; it may have {TICK_LOT_DIGITS_MAX} significant digits")


def _finer_asset(side: str, size: Decimal) -> str:
    return f"a {side} asset with {decimals_of(size)} decimals, or " if decimals_of(size) <= ASSET_DECIMALS_MAX else ""

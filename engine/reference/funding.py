"""Operator commands that define assets, fund instruments and set fees."""

from decimal import Decimal
from fractions import Fraction

from seriatim.engine.commands import FundedInstrument, Instrument
from seriatim.engine.events import Administered
from seriatim.engine.funds import EXTERNAL_OWNER, FEES_OWNER
from seriatim.engine.funds_commands import Asset, SetFees
from seriatim.engine.reference import owner_names
from seriatim.engine.reference.administration import check_definition, define
from seriatim.engine.reference.wallets import open_wallets, whole_units
from seriatim.engine.state.engine_state import EngineState
from seriatim.engine.state.funds import Funding, Rates, Wallet
from seriatim.engine.state.limits import (
    ASSET_DECIMALS_MAX,
    ASSETS_MAX,
    FEE_RATE_MAX,
    OWNER_RATES_MAX,
    TICK_LOT_DIGITS_MAX,
    TICK_LOT_EXPONENT_MAX,
    owner_limit,
)
from seriatim.engine.state.rejection import check
from seriatim.engine.state.validation import is_trader_name, is_user_name
from seriatim.schemas import RejectReason


def define_asset(state: EngineState, session: int, asset: Asset) -> None:
    """Define an asset, or confirm an equal definition."""
    assets = state.funds.assets
    fits = assets[asset.name] == asset.decimals if asset.name in assets else len(assets) < ASSETS_MAX
    check(is_user_name(asset.name) and asset.decimals <= ASSET_DECIMALS_MAX and fits, RejectReason.INVALID_ASSET)
    open_wallets(state, Wallet(FEES_OWNER, 0, asset.name), Wallet(EXTERNAL_OWNER, 0, asset.name))
    assets[asset.name] = asset.decimals
    state.emit(Administered(160, 0, session))  # template id of DefineAsset


def define_funded(state: EngineState, session: int, command: FundedInstrument) -> None:
    """Define a funded instrument, fund an existing one, or change its rates and cap."""
    terms, new = command.terms, funding_of(command)
    old = state.funds.instruments.get(terms.id)
    check_definition(state, terms)
    check_funding(state, terms, new)
    check(old is None or (old.base, old.quote) == (new.base, new.quote), RejectReason.INSTRUMENT_EXISTS)
    if old is None or old.cap != new.cap:
        check(not state.resting(terms.id) and not state.stops(terms.id), RejectReason.INSTRUMENT_HAS_ORDERS)
    state.funds.instruments[terms.id] = new
    define(state, session, terms)


def check_funding(state: EngineState, terms: Instrument, funding: Funding) -> None:
    """Check the assets, sizes and rates of a funded instrument."""
    funds = state.funds
    check(funding.base in funds.assets and funding.quote in funds.assets, RejectReason.UNKNOWN_ASSET)
    check(funding.base != funding.quote, RejectReason.INVALID_ASSET)
    lot, value = whole_units(terms, funds.assets[funding.base], funds.assets[funding.quote]) or (0, 0)
    check(0 < lot <= funds.maximum(funding.base) and value <= funds.maximum(funding.quote), RejectReason.INEXACT_SIZES)
    digits = len(str(value).rstrip("0"))
    fits = digits <= TICK_LOT_DIGITS_MAX and len(str(value)) - digits <= TICK_LOT_EXPONENT_MAX
    check(fits, RejectReason.INEXACT_SIZES)
    check(are_valid_rates(funding.rates, funding.cap), RejectReason.INVALID_FEES)


def are_valid_rates(rates: Rates, cap: int) -> bool:
    """Return True if the rates and their cap are in range."""
    return 0 <= rates.taker <= cap <= FEE_RATE_MAX and -FEE_RATE_MAX <= rates.maker <= cap


def set_fees(state: EngineState, session: int, command: SetFees) -> None:
    """Set an instrument's rates, or set or remove an owner's."""
    funds, instrument, owner = state.funds, command.instrument, command.owner
    if instrument is not None:
        state.listed_book(instrument)
    if owner is not None and not (command.maker_fee is None and (owner, instrument) in funds.rates):
        owner = owner_names.existing(state, owner)
    check(owner is None or is_trader_name(owner), RejectReason.INVALID_OWNER)
    has_target = owner is not None if instrument is None else instrument in funds.instruments
    check(has_target, RejectReason.INVALID_FEES)
    rates, missing = rates_of(command), [command.maker_fee, command.taker_fee].count(None)
    if owner is not None and missing == 2:
        funds.rates.pop((owner, instrument), None)
    else:
        cap = FEE_RATE_MAX if instrument is None else funds.instruments[instrument].cap
        check(not missing and are_valid_rates(rates, cap), RejectReason.INVALID_FEES)
        if owner is not None:
            check(
                (owner, instrument) in funds.rates
                or len(funds.rates) < owner_limit(OWNER_RATES_MAX, state.logic_version),
                RejectReason.INVALID_FEES,
            )
            funds.rates[owner, instrument] = rates
        elif instrument is not None:
            funds.instruments[instrument] = funds.instruments[instrument]._replace(rates=rates)
    state.emit(Administered(162, instrument or 0, session))  # template id of SetFees


def pass_on_funding(state: EngineState, retired: int, successor: int | None) -> None:
    """Give a retired id's funding and its owners' rates to its successor. Without one, drop the rates."""
    funds = state.funds
    moved = {key[0]: funds.rates.pop(key) for key in list(funds.rates) if key[1] == retired}
    if successor is not None and retired in funds.instruments:
        funds.instruments[successor] = funds.instruments[retired]
        funds.rates |= {(owner, successor): rates for owner, rates in moved.items()}


def funding_of(command: FundedInstrument) -> Funding:
    """Return the funding that a command defines."""
    return Funding(command.base, command.quote, rates_of(command), _millionths(command.fee_cap))


def rates_of(command: FundedInstrument | SetFees) -> Rates:
    """Return a command's rates, with 0 for a missing one."""
    return Rates(_millionths(command.maker_fee), _millionths(command.taker_fee))


def _millionths(rate: Decimal | None) -> int:
    return int(Fraction(rate or 0) * 1_000_000)

"""Explains a command's result or rejection from the venue's funds, if a recorder serves them."""

from collections.abc import Iterator
from operator import itemgetter
from typing import Any

from seriatim.config import ClientConfig
from seriatim.engine import AmendInstrument, Asset, BustTrade, Command, FundedInstrument, Funds, Instrument, SetFees
from seriatim.engine.amounts import rate_text
from seriatim.errors import CommandRejected, ConfigError
from seriatim.schemas import RejectReason
from seriatim.tools.commands.admin.funds_report import amount_cell, funds_report
from seriatim.tools.commands.admin.instrument_names import abbreviate
from seriatim.tools.commands.admin.wallet_owners import WalletOwners
from seriatim.venue.funding import asset_named, check_sizes, funding_of, optional_funds

EXPLAINED = (
    RejectReason.UNKNOWN_ASSET,
    RejectReason.INVALID_ASSET,
    RejectReason.INEXACT_SIZES,
    RejectReason.INVALID_FEES,
)


def explained(error: CommandRejected, command: Command, config: ClientConfig) -> CommandRejected:
    """The rejection, with the values that would work."""
    if error.reason in EXPLAINED and (funds := optional_funds(config)):
        try:
            _check(command, funds)
        except ConfigError as cause:
            return CommandRejected(f"{str(error).partition(':')[0]}: {cause}", error.reason)
    return error


def _check(command: Command, funds: Funds) -> None:
    match command:
        case Asset(name) if defined := next((each for each in funds.assets if each.name == name), None):
            raise ConfigError(f"{name} has {defined.decimals} decimals for good; for others, name a new asset")
        case FundedInstrument(terms, base, quote):
            check_sizes(terms, asset_named(base, funds.assets), asset_named(quote, funds.assets))
        case AmendInstrument(instrument, successor) if current := funding_of(funds, instrument):
            _check(FundedInstrument(successor, current.base, current.quote), funds)
        case SetFees(maker, taker, instrument) if instrument is not None:
            if (current := funding_of(funds, instrument)) is None:
                raise ConfigError(f"instrument {instrument} has no assets; define it with --base and --quote")
            if max(maker or 0, taker or 0) > current.fee_cap:
                raise ConfigError(
                    f"the fee cap of {current.terms.symbol} is {rate_text(current.fee_cap)}; to raise it, cancel the "
                    "instrument's orders, and define it again with --fee-cap"
                )


def funds_notes(command: Command, config: ClientConfig) -> tuple[list[str], dict[str, Any]]:
    """Further lines and JSON fields for an executed command."""
    if not isinstance(command, BustTrade | Instrument | SetFees):
        return [], {}
    if (funds := optional_funds(config)) is None or not funds.assets:
        return [], {}
    if isinstance(command, Instrument):
        warning = f"{command.symbol} has no funds check; to add one, define it again with --base and --quote"
        return [] if funding_of(funds, command.id) else [warning], {}
    if isinstance(command, SetFees):
        return list(_capped(command, funds)), {}
    report = funds_report(funds, WalletOwners(config, funds).name_of)
    deficits, wallet_of = report["deficits"], itemgetter("owner", "account", "asset")
    lines = [
        f"{each['owner']} has a deficit of {amount_cell(each['available'].copy_abs())} {each['asset']} in account "
        f"{each['account']}"
        for each in deficits
    ]
    in_deficit = set(map(wallet_of, deficits))
    uncovered = [each for each in report["withdrawals"] if wallet_of(each) in in_deficit]
    lines += [
        f"withdrawal {each['number']} of source {each['source']} is no longer covered; cancel it unless it is paid"
        for each in uncovered
    ]
    return lines or ["no wallet is in deficit"], {"deficits": deficits, "uncovered_withdrawals": uncovered}


def _capped(fees: SetFees, funds: Funds) -> Iterator[str]:
    highest = max(fees.maker_fee or 0, fees.taker_fee or 0)
    symbols = [
        each.terms.symbol for each in funds.instruments if each.fee_cap < highest and each.terms.id not in funds.retired
    ]
    if symbols and fees.instrument is None:
        yield f"a lower fee cap limits these rates in {abbreviate(symbols)}"

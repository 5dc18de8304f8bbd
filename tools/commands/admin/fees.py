"""`seriatim admin fees`, and the options that give an instrument its assets and fees."""

from dataclasses import replace
from decimal import Decimal
from functools import partial
from typing import Any

import click

from seriatim.config import ClientConfig
from seriatim.engine import Instrument, SetFees
from seriatim.errors import ConfigError
from seriatim.tools.commands.admin.execution import Action, execute, sends_command
from seriatim.tools.commands.admin.instrument_names import InstrumentName
from seriatim.tools.commands.admin.wallet_owners import OWNER_HELP, WalletOwners, unchecked_option
from seriatim.tools.options.shared import option, stacked
from seriatim.venue.funding import Funding, funding_of, optional_funds
from seriatim.venue.values import Rate, Symbol

maker_option = partial(
    option, "--maker-fee", type=Rate(may_rebate=True), help="Rate of the resting order; negative for a rebate."
)
taker_option = partial(option, "--taker-fee", type=Rate(), help="Rate of the incoming order, such as 0.1% or 10bp.")
funding_options = stacked(
    option("--base", type=Symbol(), metavar="ASSET", help="The asset that is traded. Orders then need funds."),
    option("--quote", type=Symbol(), metavar="ASSET", help="The asset of prices and fees."),
    maker_option(),
    taker_option(),
    option("--fee-cap", type=Rate(), help="Limit of later rates, which buy orders hold. [default: the higher rate]"),
)
instrument_argument = click.argument("instrument", type=InstrumentName(), required=False)

command = click.Group("fees", help="Set the fee rates of instruments and owners.")


def funding_from(options: dict[str, Any]) -> dict[str, Any]:
    """The `funding_options` that are given."""
    given = {name: value for name, value in options.items() if value is not None}
    if given and not {"base", "quote"} <= given.keys():
        raise click.UsageError("an instrument with a funds check or fees needs both --base and --quote.")
    return given


def define_funded(terms: Instrument, given: dict[str, Any], config: ClientConfig, as_json: bool) -> None:
    """Send a funded instrument's definition. Omitted rates stay. Raises ConfigError if they are unknown."""
    funding, funds = Funding(**given), optional_funds(config)
    if funds is None and not {"maker_fee", "taker_fee"} <= given.keys():
        raise ConfigError("no recorder has the current rates; give both --maker-fee and --taker-fee")
    if current := funds and funding_of(funds, terms.id):
        funding = replace(Funding(funding.base, funding.quote, current.maker_fee, current.taker_fee), **given)
    execute(config, funding.command(terms, current), as_json)


@command.command("set", short_help="Set an instrument's or an owner's rates.", epilog=OWNER_HELP)
@instrument_argument
@maker_option(required=True)
@taker_option(required=True)
@option("--owner", metavar="OWNER", help="Set this owner's rates, in INSTRUMENT or else in all instruments.")
@unchecked_option
@sends_command
def set_command(
    instrument: int | None, maker_fee: Decimal, taker_fee: Decimal, owner: str | None, unchecked: bool
) -> SetFees | Action:
    """Set the rates of INSTRUMENT or of an owner, up to the instrument's cap. Live orders stay.

    \b
    Examples:
      seriatim admin fees set BTC/USD --maker-fee 0.1% --taker-fee 0.2%
      seriatim admin fees set --owner alice --maker-fee -1bp --taker-fee 5bp
    """
    if instrument is None and owner is None:
        raise click.UsageError("give an INSTRUMENT, --owner or both.")
    fees = SetFees(maker_fee, taker_fee, instrument)
    return fees if owner is None else partial(_set_for_owner, fees, owner, unchecked)


@command.command("clear", short_help="Remove an owner's rates.", epilog=OWNER_HELP)
@instrument_argument
@option("--owner", metavar="OWNER", required=True, help="The owner.")
@sends_command
def clear_command(instrument: int | None, owner: str) -> Action:
    """Remove the rates that `set` has given an owner with the same INSTRUMENT, or without one.

    \b
    Examples:
      seriatim admin fees clear --owner alice
    """
    return partial(_set_for_owner, SetFees(None, None, instrument), owner, False)


def _set_for_owner(fees: SetFees, name: str, unchecked: bool, config: ClientConfig, as_json: bool) -> None:
    execute(config, replace(fees, owner=WalletOwners(config).resolve(name, unchecked=unchecked)), as_json)

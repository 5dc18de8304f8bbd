"""`seriatim admin asset` and `seriatim admin funds`: assets, transfers and balances."""

import json
from functools import partial
from typing import Any

import click

from seriatim.config import ClientConfig
from seriatim.engine import Asset, Deposit, SettleWithdrawal, Transfer, Withdraw
from seriatim.engine.state.credentials import BindingStatus
from seriatim.engine.state.limits import ASSET_DECIMALS_MAX
from seriatim.tools.commands.admin.accounts import ACCOUNT
from seriatim.tools.commands.admin.execution import Action, plain, sends_command
from seriatim.tools.commands.admin.funds_report import funds_report, report_tables
from seriatim.tools.commands.admin.param_types import Amount
from seriatim.tools.commands.admin.transfers import DEFAULT_SOURCE, NEXT, send_transfer
from seriatim.tools.commands.admin.wallet_owners import OWNER_HELP, WalletOwners, unchecked_option
from seriatim.tools.options.param_types import Integer
from seriatim.tools.options.shared import option, stacked
from seriatim.tools.output.tables import console, print_line
from seriatim.venue.values import INT64_MAX, Symbol

NUMBER = Integer(1, INT64_MAX)
HELP = f"""Deposit, withdraw and transfer funds, and show balances.

Transfers need the operator's key or the role `treasury`. Each has a number within its source, and is executed at most
once. Without --number it takes the next one; after a timeout or Ctrl-C, it prints the command that retries it.

{OWNER_HELP} Looking up owners, numbers and balances needs a recorder.

\b
Examples:
  seriatim admin funds deposit alice 1000 USD
  seriatim admin funds show
"""

asset = click.Group("asset", help="Define the assets that wallets hold.")
command = click.Group("funds", help=HELP, short_help="Deposit, withdraw, transfer and show balances.")

numbering_options = stacked(
    option("--source", type=Symbol(), metavar="NAME", default=DEFAULT_SOURCE, help="The series of its number."),
    option("--number", type=NUMBER, metavar="N", help="Its number; a repeat changes nothing. [default: the next]"),
)
amount_parameters = stacked(
    click.argument("amount", type=Amount()),
    click.argument("asset", type=Symbol()),
    option("--account", type=ACCOUNT, default=0, help="The account of OWNER: a number or a name."),
    numbering_options,
    unchecked_option,
)


@asset.command("define", short_help="Define an asset.")
@click.argument("name", type=Symbol())
@option(
    "--decimals", type=Integer(0, ASSET_DECIMALS_MAX), required=True, help="Decimals of its amounts. They never change."
)
@sends_command
def define_command(name: str, decimals: int) -> Asset:
    """Define an asset with a NAME of up to 16 characters. Repeating a definition changes nothing.

    A base asset needs the decimals of the lot size, and a quote asset those of tick size × lot size. To trade
    0.00000001 BTC at prices in cents, USD needs 10 decimals.

    \b
    Examples:
      seriatim admin asset define BTC --decimals 8
      seriatim admin asset define USD --decimals 10
    """
    return Asset(name, decimals)


@command.command("deposit", short_help="Add funds to a wallet.", epilog=OWNER_HELP)
@click.argument("owner")
@amount_parameters
@sends_command
def deposit_command(*, number: int | None, unchecked: bool, **fields: Any) -> Action:
    """Add AMOUNT of ASSET to the wallet of OWNER.

    \b
    Examples:
      seriatim admin funds deposit alice 1000 USD
      seriatim admin funds deposit key:bot 0.5 BTC --source bank --number 17
    """
    return partial(send_transfer, Deposit(number=number or NEXT, **fields), unchecked)


@command.command("withdraw", short_help="Hold funds for a withdrawal.", epilog=OWNER_HELP)
@click.argument("owner")
@amount_parameters
@sends_command
def withdraw_command(*, number: int | None, unchecked: bool, **fields: Any) -> Action:
    """Hold AMOUNT of ASSET in the wallet of OWNER. Pay it out, and then `settle` the withdrawal.

    \b
    Examples:
      seriatim admin funds withdraw fix:DESK 250.50 USD
    """
    return partial(send_transfer, Withdraw(number=number or NEXT, **fields), unchecked)


@command.command("settle", short_help="End a pending withdrawal.")
@click.argument("withdrawal", type=NUMBER)
@click.argument("result", type=click.Choice(["paid", "cancelled"]))
@numbering_options
@sends_command
def settle_command(withdrawal: int, result: str, source: str, number: int | None) -> Action:
    """End the pending WITHDRAWAL with this number in --source.

    If it is paid, the amount leaves the wallet. If it is cancelled, the amount is available again.

    \b
    Examples:
      seriatim admin funds settle 3 paid
      seriatim admin funds settle 18 cancelled --source bank --number 19
    """
    return partial(send_transfer, SettleWithdrawal(source, number or NEXT, withdrawal, result == "paid"), False)


@command.command("transfer", short_help="Move funds between wallets.", epilog=OWNER_HELP)
@click.argument("owner")
@click.argument("to_owner")
@amount_parameters
@option("--to-account", type=ACCOUNT, default=0, help="The account of TO_OWNER: a number or a name.")
@sends_command
def transfer_command(*, number: int | None, unchecked: bool, **fields: Any) -> Action:
    """Move AMOUNT of ASSET from OWNER to TO_OWNER.

    \b
    Examples:
      seriatim admin funds transfer alice alice 100 USD --to-account 7
      seriatim admin funds transfer venue:fees venue:operator 12.50 USD
    """
    return partial(send_transfer, Transfer(number=number or NEXT, **fields), unchecked)


@command.command("show", short_help="Show balances, withdrawals, rates and sources.", epilog=OWNER_HELP)
@click.argument("owner", required=False)
@sends_command
def show_command(owner: str | None) -> Action:
    """Show the assets, fee rates, balances, deficits, pending withdrawals, sources and locks, or those of one OWNER.

    After a restore, each source has the number from which its earlier transfers are lost.

    \b
    Examples:
      seriatim admin funds show
      seriatim admin funds show key:bot --json
    """

    def show(config: ClientConfig, as_json: bool) -> None:
        owners = WalletOwners(config)
        funds = owners.funds if owner is None else owners.funds_with_supplies(owner)
        report = funds_report(funds, owners.name_of, None if owner is None else owners.resolve(owner))
        if owner is None:
            locked = owners.locked()
        else:
            locked = [owner] if owners.binding_of(owner) is BindingStatus.LOCKED else []
        if locked:
            report["locked"] = [{"owner": name} for name in locked]
        if as_json:
            print(json.dumps(plain(report)))
            return
        for table in report_tables(report):
            console.print(table, crop=False)
        if not report["balances"]:
            print_line("there are no balances" if report["assets"] else "no asset is defined")

    return show

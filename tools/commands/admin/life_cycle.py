"""`seriatim admin instrument add`, `import`, `amend`, `rename` and `delist`."""

import json
from contextlib import suppress
from dataclasses import asdict, replace
from decimal import Decimal
from functools import partial
from pathlib import Path
from typing import Any

import click

from seriatim.client import administer, fetch_instruments
from seriatim.client._operator_session import operator_client
from seriatim.config import ClientConfig
from seriatim.engine import AmendInstrument, DelistInstrument, InstrumentTable
from seriatim.errors import CommandRejected, ConfigError, NoRecorder
from seriatim.tools.commands.admin.execution import Action, execute, plain, sends_command
from seriatim.tools.commands.admin.fees import define_funded, funding_from, funding_options
from seriatim.tools.commands.admin.instrument_file import InstrumentRow, plan_listing, read_instruments, unused_columns
from seriatim.tools.commands.admin.instrument_names import BySymbol, resolve_terms
from seriatim.tools.commands.admin.param_types import ID
from seriatim.tools.commands.admin.result_text import describe_result
from seriatim.tools.commands.admin.targets import INSTRUMENT
from seriatim.tools.options.param_types import NonEmptyPath
from seriatim.tools.options.shared import option
from seriatim.tools.output.tables import print_line
from seriatim.venue.funding import optional_funds
from seriatim.venue.values import Price, Symbol

NEW_ID = option("--new-id", type=ID, help="An unused ID above the current one. [default: above all IDs]")


@click.command("add", short_help="List a new instrument under the next free ID.")
@click.argument("symbol", type=Symbol())
@option("--tick-size", type=Price(), metavar="SIZE", required=True, help="Price increment, such as 0.01.")
@option("--lot-size", type=Price(), metavar="SIZE", required=True, help="Quantity increment, such as 1.")
@funding_options
@sends_command
def add_command(symbol: str, tick_size: Decimal, lot_size: Decimal, **options: Any) -> Action:
    """List SYMBOL under the next free ID. It starts in continuous trading. This needs a recorder.

    \b
    Examples:
      seriatim admin instrument add ASH --tick-size 0.01 --lot-size 1
      seriatim admin instrument add BTC/USD --tick-size 0.01 \\
          --lot-size 0.00000001 --base BTC --quote USD --taker-fee 0.2%
    """
    funding = funding_from(options)

    def add(config: ClientConfig, as_json: bool) -> None:
        table = fetch_instruments(config)
        missing = plan_listing([InstrumentRow(symbol, tick_size, lot_size)], table, relist=True)
        terms = missing[0] if missing else table[symbol]
        if funding:
            define_funded(terms, funding, config, as_json)
        else:
            execute(config, terms, as_json)

    return add


@click.command("import", short_help="List the instruments of a CSV file.")
@click.argument("file", type=NonEmptyPath(exists=True, dir_okay=False))
@option("--dry-run", is_flag=True, help="Check the file and print what would be listed.")
@sends_command
def import_command(file: Path, dry_run: bool) -> Action:
    """List the instruments of a CSV FILE with the columns symbol, tick size, lot size and optionally id.

    The whole file is checked first. Instruments that the venue has, or had before an amendment or a delisting, are
    skipped, so the command can be repeated. It needs a recorder, unless every row has an id.

    Columns may also have names such as ticker, price increment or round lot. Separators, UTF-16, title rows, decimal
    commas and currency signs are detected. A comment begins with # and a space; write the symbol #OAK as '#OAK.

    \b
    Examples:
      seriatim admin instrument import instruments.csv --dry-run
      seriatim admin instrument import instruments.csv
    """
    return partial(_import, read_instruments(file), unused_columns(file), dry_run)


def _import(rows: list[InstrumentRow], unused: list[str], dry_run: bool, config: ClientConfig, as_json: bool) -> None:
    try:
        table = fetch_instruments(config)
    except NoRecorder as error:
        if any(row.id is None for row in rows):
            raise NoRecorder(f"{error}, or give every row an id") from error
        table = InstrumentTable(())
    missing = plan_listing(rows, table)
    asset_column = next((name for name in unused if name.lower().startswith(("base", "quote"))), None)
    if missing and asset_column and (funds := optional_funds(config)) and funds.assets:
        raise ConfigError(
            f"an import lists instruments without a funds check; remove the column {asset_column!r}, or use "
            "`seriatim admin instrument add` or venue.toml"
        )
    if missing and not dry_run:
        with operator_client(config) as client:
            for terms in missing:
                try:
                    administer(client, terms)
                except CommandRejected as error:
                    raise CommandRejected(f"{terms.symbol}: {error}; earlier rows were applied", error.reason) from None
    current = {(terms.symbol, terms.tick_size, terms.lot_size) for terms in (*table, *missing)}
    outdated = [row.symbol for row in rows if row[:3] not in current]
    unchanged = len(rows) - len(missing) - len(outdated)
    if as_json:
        result = {"done": not dry_run, "listed": [asdict(terms) for terms in missing], "unchanged": unchanged}
        print(json.dumps(plain({**result, "outdated": outdated, "unused_columns": unused})))
        return
    lines = [line for terms in missing for line in describe_result(terms, ())]
    lines += (f"{symbol} was skipped: it has since been amended or delisted" for symbol in outdated)
    lines += (f"the column {name!r} is not used" for name in unused)
    print_line("\n".join([*lines, f"{len(missing):,} {'would be ' * dry_run}listed, {unchanged:,} unchanged"]))


@click.command("amend", short_help="Change the tick size or the lot size.")
@INSTRUMENT
@option("--tick-size", type=Price(), metavar="SIZE", help="The new price increment.")
@option("--lot-size", type=Price(), metavar="SIZE", help="The new quantity increment.")
@NEW_ID
@sends_command
def amend_command(instrument: int, tick_size: Decimal | None, lot_size: Decimal | None, new_id: int | None) -> Action:
    """Change the tick size or the lot size of INSTRUMENT, and cancel all of its orders.

    It continues under a new ID, with its phase, schedule, rules and positions. Orders for the old ID are rejected. This
    needs a recorder.

    \b
    Examples:
      seriatim admin instrument amend OAK --tick-size 0.005
    """
    sizes = {name: size for name, size in (("tick_size", tick_size), ("lot_size", lot_size)) if size is not None}
    if not sizes:
        raise click.UsageError("give --tick-size, --lot-size or both.")
    return partial(_amend, instrument, sizes, new_id)


@click.command("rename", short_help="Change the symbol.")
@INSTRUMENT
@click.argument("symbol", type=Symbol())
@NEW_ID
@sends_command
def rename_command(instrument: int, symbol: str, new_id: int | None) -> Action:
    """Give INSTRUMENT a new SYMBOL, and cancel all of its orders.

    As with `amend`, it continues under a new ID. Earlier trades keep the old symbol. This needs a recorder.

    \b
    Examples:
      seriatim admin instrument rename OAK OAKS
    """
    return partial(_amend, instrument, {"symbol": symbol}, new_id)


def _amend(instrument: int, changes: dict[str, Any], new_id: int | None, config: ClientConfig, as_json: bool) -> None:
    table = fetch_instruments(config)
    _check_unambiguous(instrument, table)
    terms = resolve_terms(instrument, table)
    successor = replace(terms, id=table.next_id if new_id is None else new_id, **changes)
    # A repeated command only confirms the definition, and cancels nothing.
    execute(config, terms if replace(terms, **changes) == terms else AmendInstrument(terms.id, successor), as_json)


@click.command("delist", short_help="End trading permanently.")
@INSTRUMENT
@option("--yes", is_flag=True, help="Confirm the delisting, which cannot be undone.")
@sends_command
def delist_command(instrument: int, yes: bool) -> Action:
    """Close INSTRUMENT permanently, cancel all of its orders and free its symbol. Trades and positions stay.

    \b
    Examples:
      seriatim admin instrument delist OAK --yes
    """
    if not yes:
        raise click.UsageError("a delisting cannot be undone; confirm it with --yes, or use `seriatim admin halt`.")
    return partial(_delist, instrument)


def _delist(instrument: int, config: ClientConfig, as_json: bool) -> None:
    if not isinstance(instrument, BySymbol):
        with suppress(NoRecorder):  # delisting by ID needs no recorder
            _check_unambiguous(instrument, fetch_instruments(config))
    execute(config, DelistInstrument(instrument), as_json)


def _check_unambiguous(instrument: int, table: InstrumentTable) -> None:
    """Refuse an ID whose digits are or were another instrument's symbol, because retiring it cannot be undone."""
    if isinstance(instrument, BySymbol) or instrument not in table:
        return
    by_id = table.current(instrument)
    for other in (*table, *(table[each] for each in table.retired)):
        if other.symbol.isdecimal() and int(other.symbol) == instrument and table.current(other.id) != by_id:
            raise click.UsageError(
                f"{other.symbol} is both an ID and a symbol; write symbol:{by_id.symbol} or symbol:{other.symbol}."
            )


COMMANDS = add_command, import_command, amend_command, rename_command, delist_command

"""`seriatim journal import`: an exchange's market data as a journal."""

import json
from collections.abc import Iterator
from contextlib import contextmanager
from datetime import datetime, tzinfo
from decimal import Decimal, InvalidOperation
from pathlib import Path
from typing import Any

import click

from seriatim.dataset.times import format_time, parse_zone
from seriatim.errors import InvalidMoment
from seriatim.tools.options.param_types import NonEmptyPath
from seriatim.tools.options.shared import FILE, json_option, option
from seriatim.tools.output import progress
from seriatim.tools.output.tables import console, plain_table, print_line

FORMATS = ("lobster", "itch", "dbn", "databento-csv", "csv")
INSTRUMENTS_SHOWN = 3
CONTENTS = {
    "messages": "messages",
    "applied": "messages applied",
    "confirmations": "of those, confirmations without a command",
    "other_messages": "messages that are not about orders",
    "adds": "new orders",
    "cancels": "cancels",
    "replaces": "replaces",
    "clears": "books cleared",
    "halts": "halts",
    "busts": "trades busted",
    "hidden_trades": "hidden trades",
    "auction_executions": "executions in auctions",
    "executions": "executions",
    "executed_quantity": "executed quantity",
    "times_adjusted": "out-of-order timestamps adjusted",
}


def _zone(_context: click.Context, _parameter: click.Parameter, name: str | None) -> tzinfo | None:
    try:
        return None if name is None else parse_zone(name)
    except InvalidMoment as error:
        raise click.BadParameter(f"{error}.") from None


def _size(_context: click.Context, _parameter: click.Parameter, text: str | None) -> Decimal | None:
    try:
        size = None if text is None else Decimal(text)
        if size is None or (0 < size < 10**9 and size.scaleb(18) % 1 == 0 and len(size.as_tuple().digits) <= 18):
            return size if size is None else size.quantize(Decimal(1)) if size % 1 == 0 else size.normalize()
    except InvalidOperation:
        pass
    raise click.BadParameter(f"{text!r} is not a size such as 0.01.")


def _columns(_context: click.Context, _parameter: click.Parameter, pairs: tuple[str, ...]) -> dict[str, str]:
    if invalid := [pair for pair in pairs if "=" not in pair]:
        raise click.BadParameter(f"{invalid[0]!r} is not FIELD=NAME, such as time=ts_exchange.")
    return {field: name for field, _, name in (pair.partition("=") for pair in pairs)}


def _journal(_context: click.Context, _parameter: click.Parameter, folder: Path) -> Path:
    if folder.exists() and not folder.is_dir():
        raise click.BadParameter(f"'{folder}' is a file: end the command with a new directory for the journal.")
    return folder


@click.command("import", short_help="Create a journal from an exchange's market data.")
@click.argument("files", metavar="FILE...", nargs=-1, required=True, type=FILE)
@click.argument("folder", metavar="JOURNAL", type=NonEmptyPath(), callback=_journal, is_eager=True)
@option("--format", type=click.Choice(FORMATS), help="Format of FILE. [default: detected from its content]")
@option(
    "--symbol",
    multiple=True,
    metavar="SYMBOL",
    help="Import only this symbol; repeatable. Names the instrument of a file without symbols.",
)
@option(
    "--date",
    "day",
    type=click.DateTime(["%Y-%m-%d"]),
    metavar="YYYY-MM-DD",
    help="Date for timestamps that have none. [default: the date in the name of FILE]",
)
@option(
    "--zone",
    callback=_zone,
    metavar="ZONE",
    help="Time zone for timestamps that have none. [default: New York; for CSV, UTC]",
)
@option(
    "--tick-size",
    callback=_size,
    metavar="SIZE",
    help="Tick size. [default: the one that FILE implies; 0.0001 for LOBSTER and ITCH]",
)
@option(
    "--lot-size",
    callback=_size,
    metavar="SIZE",
    help="Lot size, for CSV. [default: the finest decimal place in FILE that fits]",
)
@option(
    "--column",
    multiple=True,
    callback=_columns,
    metavar="FIELD=NAME",
    help="CSV column of a field, such as time, id, action, status or price; FIELD= reads none. Repeatable.",
)
@option("--trades", type=FILE, help="CSV file of the exchange's trades, which become the journal's.")
@option("--order-book", type=FILE, help="LOBSTER's order book file. [default: the one beside FILE, or in its archive]")
@option("--no-order-book", is_flag=True, help="Ignore LOBSTER's order book file.")
@option(
    "--findings",
    type=NonEmptyPath(dir_okay=False),
    help="Write every message that differs or is left out to this new file, as JSON lines.",
)
@json_option
def import_command(
    files: tuple[Path, ...], folder: Path, day: datetime | None, findings: Path | None, as_json: bool, **settings: Any
) -> None:
    """Create a journal in the new directory JOURNAL from the market data in FILE, with its original times.

    FILE is a LOBSTER message file, Nasdaq ITCH 5.0, Databento's market by order (DBN or CSV), or a CSV file of order
    events with named columns. It may be compressed. The report shows where our matching differs from the exchange's,
    and what was left out. If the import fails or is interrupted, no journal is created.

    Several files, in any order, make one journal. They must have one format, and must not overlap in time. Databento's
    status files may be among them, and give the trading hours.

    \b
    Examples:
      seriatim journal import AAPL_2012-06-21_message_50.csv.gz aapl
      seriatim journal import 01302019.NASDAQ_ITCH50.gz day --symbol MSFT
      seriatim journal import *.mbo.dbn.zst *.status.dbn.zst march
      seriatim journal import orders.csv.gz btc --trades trades.csv --json
    """
    from seriatim.dataset.importing.feed import ImportOptions  # noqa: PLC0415 - loads NumPy and the engine
    from seriatim.dataset.importing.importer import import_file  # noqa: PLC0415

    options = ImportOptions(date=day and day.date(), **settings)
    if findings is not None and findings.resolve().is_relative_to(folder.resolve()):
        raise click.UsageError("--findings must be outside JOURNAL")
    with _json_lines(findings) as write, progress("importing", 1) as advance_to:
        report = import_file(files, folder, options, on_progress=advance_to, on_finding=write)
    if as_json:
        print(json.dumps(report))
    else:
        _print_report(files, report)


@contextmanager
def _json_lines(path: Path | None) -> Iterator[Any]:
    """Yield a function that writes JSON lines to a new file; None without a `path`. An exception removes the file."""
    if path is None:
        yield None
        return
    with path.open("xb", buffering=0) as file:  # unbuffered, so that a full disk fails the import before it completes

        def write(value: dict[str, Any]) -> None:
            line = json.dumps(value).encode() + b"\n"
            try:
                while line:
                    line = line[file.write(line) :]
            except OSError as error:
                error.filename = str(path)
                raise

        try:
            yield write
        except BaseException:
            path.unlink()
            raise


def _print_report(files: tuple[Path, ...], report: dict[str, Any]) -> None:
    contents = {label: report[name] for name, label in CONTENTS.items() if report[name]}
    if report["executions"]:
        contents["executions that our matching reproduces"] = report["executions_reproduced"]
    if trades := report["exchange_trades"]:
        contents["trades of the exchange"] = trades["trades"]
        contents["trades that our matching reproduces"] = trades["reproduced"]
    if (volume := report["volume"])["file"] is not None:
        contents["volume"] = volume["file"]
    title = files[0].name if len(files) == 1 else f"{len(files):,} files"
    _print_counts(f"{title} ({report['format']})", contents)
    for title, findings in (
        ("Where our matching differs", report["differences"].values()),
        ("Reported, not matched", [each for each in report["left_out"].values() if "reported" in each]),
        ("Left out", [each for each in report["left_out"].values() if "reported" not in each]),
    ):
        if findings:
            table = plain_table(title, "count", "first message")
            for finding in findings:
                first = next(map(_location, finding.get("examples", ())), "")
                table.add_row(finding["description"], f"{finding['count']:,}", first)
            console.print(table)
    counts = {name.replace("_", " "): report[name] for name in ("commands", "trades", "live_orders", "snapshots")}
    counts |= {"volume": volume["journal"], "matched volume": volume["matched"], "reported volume": volume["reported"]}
    _print_counts(f"Journal {report['journal']}", {"instruments": len(report["instruments"]), **counts})
    print_line(f"From {format_time(report['first_time_ns'])} to {format_time(report['last_time_ns'])}")
    for terms in report["instruments"][:INSTRUMENTS_SHOWN]:
        print_line("Instrument {id} is {symbol}, with tick size {tick_size} and lot size {lot_size}".format(**terms))
    for note in report["notes"]:
        print_line(f"Note: {note}")
    for warning in report["warnings"]:
        print_line(f"Warning: {warning}")


def _location(example: dict[str, Any]) -> str:
    number = f"{example['message']:,}" if example["message"] else ""
    return f"{Path(example['file']).name}: {number}" if "file" in example else number


def _print_counts(title: str, counts: dict[str, int | float]) -> None:
    table = plain_table("", "", show_header=False)
    for label, count in counts.items():
        table.add_row(label, f"{count:,}")
    print_line(title)
    console.print(table)

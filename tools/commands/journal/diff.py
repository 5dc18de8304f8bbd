"""`seriatim journal diff`: compare a journal with another, with its event log, or with a replay that omits commands."""

import json
import sys
from dataclasses import asdict
from decimal import Decimal
from pathlib import Path
from typing import TYPE_CHECKING, Any

import click

from seriatim.dataset.times import Moment
from seriatim.tools.commands.journal.options import KEY_FILE
from seriatim.tools.options.moments import SeqOrTime, journal_range, range_options
from seriatim.tools.options.param_types import Integer, NonEmptyPath
from seriatim.tools.options.shared import json_option, option
from seriatim.tools.output.labels import utc
from seriatim.tools.output.tables import console, plain_table, print_line

if TYPE_CHECKING:
    from seriatim.dataset.diff import ComparedLog, Diff, ExecutedCommand

SHOWN_BY_DEFAULT = 10
"""Number of trades, instruments and wallets that the text shows without --count."""


@click.command("diff", short_help="Compare two journals, or one with and without a command.")
@click.argument("a", type=NonEmptyPath())
@click.argument("b", type=NonEmptyPath(), required=False)
@option(
    "--without",
    "omitted",
    type=Integer(1),
    metavar="SEQ",
    multiple=True,
    help="Instead of B: compare with A as if this command had been rejected. Repeatable.",
)
@range_options
@option("--b-since", type=SeqOrTime(), help="Start B at this moment. [default: --since, unless --b-until is given]")
@option("--b-until", type=SeqOrTime(), help="End B at this moment. [default: --until, unless --b-since is given]")
@option(
    "--count",
    type=Integer(0),
    help=f"Maximum number of differing trades to show per journal. [default: {SHOWN_BY_DEFAULT}; all with --json]",
)
@option("--exit-code", is_flag=True, help="Exit with 3 if there is a difference.")
@KEY_FILE
@json_option
def diff_command(
    *,
    a: Path,
    b: Path | None,
    omitted: tuple[int, ...],
    count: int | None,
    exit_code: bool,
    as_json: bool,
    **selection: Any,
) -> None:
    """Compare the journal in directory A with B: the first difference, the trades in only one, totals and balances.

    B is another journal, such as that of another day, a backup or a cluster member; or it is the event log that a
    recorder of any release has made of A. Order and trade ids that merely shift do not count, nor do the seqs and times
    of different journals. To compare two periods of one journal, omit B and give --b-since or --b-until.

    --without replays the later commands, with their ids adjusted to refer to the same orders and trades. Traders'
    reactions are not simulated.

    \b
    Examples:
      seriatim journal diff my-venue/journal my-venue/journal
      seriatim journal diff my-venue/journal --without 100
      seriatim journal diff my-venue/journal --until 100 --b-since 101 --json
    """
    diff = compare(a, b, omitted, **selection)
    if as_json:
        print_json(diff, count)
    else:
        print_diff(diff, SHOWN_BY_DEFAULT if count is None else count)
    if exit_code and diff:
        sys.exit(3)


def compare(
    a: Path,
    b: Path | None,
    omitted: tuple[int, ...],
    *,
    since: Moment | None,
    until: Moment | None,
    b_since: Moment | None,
    b_until: Moment | None,
    key_file: Path | None,
) -> "Diff":
    """Open the two sides that the options select, and compare them."""
    from seriatim.dataset.diff import diff_event_log, diff_journals, is_event_log  # noqa: PLC0415 - loads NumPy
    from seriatim.dataset.omission import RangeWithOmission  # noqa: PLC0415
    from seriatim.dataset.source import JournalRange  # noqa: PLC0415

    has_b_range = b_since is not None or b_until is not None
    if (b is not None or has_b_range) == bool(omitted):
        raise click.UsageError("Give either B, or --without, or --b-since and --b-until.")
    if is_event_log(a):
        raise click.UsageError(f"{a} is not a journal; an event log can only be B.")
    with journal_range(a, key_file, since, until) as first:
        if b is not None and is_event_log(b):
            if has_b_range:
                raise click.UsageError("An event log is compared seq by seq; use --since and --until.")
            return diff_event_log(first, b)
        second = first
        if not omitted:
            second = JournalRange(b or a, *((b_since, b_until) if has_b_range else (since, until)), key=first.key)
        for seq in sorted(set(omitted)):
            second = RangeWithOmission(second, seq)
        return diff_journals(first, second)


def print_diff(diff: "Diff", count: int) -> None:
    """Print a comparison as text."""
    for name, log in (("A", diff.a), ("B", diff.b)):
        extent = f"seq {log.first_seq} to {log.last_seq}" if log.first_seq <= log.last_seq else "no commands"
        print_line(f"{name}: {log.name}, {extent}, {log.rejects:,} rejected")
    print()
    print_line(repr(diff))
    if not diff:
        return
    for title, log in (("Gone, only in A", diff.a), ("New, only in B", diff.b)):
        if log.own_trade_count and count:
            print()
            print_line(title + (f" (the first {count:,}; raise --count)" if log.own_trade_count > count else ""))
            print_trades(log, count)
    print_totals(diff, max(count, SHOWN_BY_DEFAULT))
    print_balances(diff, max(count, SHOWN_BY_DEFAULT))


def print_trades(log: "ComparedLog", count: int) -> None:
    """Print the trades that only this side has."""
    rows: list[tuple[str, ...]] = [
        ("time, UTC", "seq", "trade", "symbol", "price", "quantity", "buy order", "sell order", "", "")
    ]
    for trade in log.own_trades(count):
        fields = trade.seq, trade.trade_id, trade.symbol, f"{trade.price:f}", f"{trade.quantity:f}"
        orders = trade.buy_order_id or "reported", trade.sell_order_id or "reported"
        fees = "" if trade.buy_fee is None else f"buy fee {trade.buy_fee:f}, sell fee {trade.sell_fee:f}"
        cells = utc(trade.time_ns), *fields, *orders, "bust" if trade.is_bust else "", fees
        rows.append(tuple(map(str, cells)))
    print_aligned(rows)


def print_balances(diff: "Diff", count: int) -> None:
    """Print the wallets that differ between A and B."""
    if not diff.balances:
        return
    rows: list[tuple[str, ...]] = [("owner", "account", "asset", "total in A", "total in B", "held in A", "held in B")]
    for owner, tenant, account, asset, *amounts in diff.balances[:count]:
        rows.append((tenant or owner, str(account), asset, *(f"{amount:f}" for amount in amounts)))
    print()
    print_aligned(rows)
    if len(diff.balances) > count:
        print_line(f"{len(diff.balances) - count:,} more wallets differ; raise --count")


def print_aligned(rows: list[tuple[str, ...]]) -> None:
    """Print right-aligned columns, in lines that never wrap."""
    widths = [max(map(len, column)) for column in zip(*rows, strict=True)]
    print_line("\n".join("  ".join(map(str.rjust, row, widths)).rstrip() for row in rows))


def print_totals(diff: "Diff", count: int) -> None:
    """Print the totals of each instrument whose totals differ between A and B."""
    from rich.text import Text  # noqa: PLC0415

    from seriatim.dataset.diff import InstrumentTotals  # noqa: PLC0415

    a, b, nothing = diff.a.totals, diff.b.totals, InstrumentTotals()
    symbols = [symbol for symbol in sorted({*a, *b}) if a.get(symbol) != b.get(symbol)]
    for symbol in symbols[:count]:
        table = plain_table("", "A", "B", "B - A")
        table.columns[0].header = Text(symbol)
        for name, old, new in zip(nothing._fields, a.get(symbol, nothing), b.get(symbol, nothing), strict=True):
            change = "" if old is None or new is None or old == new else f"{Decimal(new - old):+,f}"
            table.add_row(name, *("-" if value is None else f"{Decimal(value):,f}" for value in (old, new)), change)
        console.print(table)
    if len(symbols) > count:
        print_line(f"The totals of {len(symbols) - count:,} more instruments differ; raise --count")


def print_json(diff: "Diff", count: int | None) -> None:
    """Print a comparison as one JSON object. Its trades may not fit in memory, so they are printed as they are read."""
    encode = json.JSONEncoder(default=lambda value: f"{value:f}").encode
    print(encode(summary_json(diff)).removesuffix("}"), end="")
    for name, log in (("gone", diff.a), ("new", diff.b)):
        print(f', "{name}": [', end="")
        for index, trade in enumerate(log.own_trades(count)):
            fees = {"buy_fee": trade.buy_fee, "sell_fee": trade.sell_fee}
            sys.stdout.write(", " * (index > 0) + encode(trade._asdict() | fees))
        print("]", end="")
    print("}")


def summary_json(diff: "Diff") -> dict[str, Any]:
    """A comparison without its trades. Prices and quantities are Decimals."""
    first = diff.first and {
        "kind": diff.first.kind,
        "seq": diff.first.seq,
        "a": diff.first.a and command_json(diff.first.a),
        "b": diff.first.b and command_json(diff.first.b),
    }
    result = {"differs": bool(diff), "first_difference": first}
    for name, own, log in (("a", "gone", diff.a), ("b", "new", diff.b)):
        totals = {symbol: each._asdict() for symbol, each in log.totals.items()}
        extent = {"name": log.name, "first_seq": log.first_seq, "last_seq": log.last_seq}
        result[name] = {**extent, "rejects": log.rejects, "totals": totals}
        result[f"{own}_count"] = log.own_trade_count
    return {**result, "balances": [each._asdict() for each in diff.balances]}


def command_json(executed: "ExecutedCommand") -> dict[str, Any]:
    """A command and its events, with prices in ticks as in `journal dump`."""
    from seriatim.dataset._command_fields import command_fields  # noqa: PLC0415
    from seriatim.schemas.plain import plain  # noqa: PLC0415

    command, message = executed.command, executed.command.message
    if isinstance(message, bytes):
        body = {"bytes": message.hex()}
    else:
        body = {"message": type(message).__name__, "fields": command_fields(message)}
    events = [{"event": type(event).__name__, **plain(asdict(event))} for event in executed.events]
    return {"seq": command.seq, "time_ns": command.time_ns, "session": command.session, **body, "events": events}

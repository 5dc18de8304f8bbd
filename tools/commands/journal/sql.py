"""`seriatim journal sql`: query a journal's tables."""

from pathlib import Path

import click

from seriatim._common.extras import optional_extra
from seriatim.dataset.times import Moment
from seriatim.tools.commands.journal.options import JOURNAL, KEY_FILE
from seriatim.tools.options.moments import journal_range, range_options
from seriatim.tools.options.param_types import Integer, NonEmptyPath
from seriatim.tools.options.shared import option
from seriatim.tools.output import emit

ROWS_SHOWN = 1000
"""Maximum rows of the text table, which is held in memory to align its columns."""


@click.command("sql", short_help="Query orders, trades, quotes, funds and messages with SQL.")
@JOURNAL
@click.argument("query")
@range_options
@option("--csv", "as_csv", is_flag=True, help="Print CSV in which text and long ids stay text in a spreadsheet.")
@option("--verbatim", is_flag=True, help="With --csv: omit the apostrophes that mark text for a spreadsheet.")
@option("--parquet", type=NonEmptyPath(dir_okay=False), metavar="FILE", help="Write the rows to this Parquet file.")
@option(
    "--decimals", type=Integer(0, 18), help="Decimal places of prices and quantities. [default: 9, or more if needed]"
)
@KEY_FILE
@option("--json", "as_json", is_flag=True, help="Print a JSON line for each row; with --parquet, the summary.")
def sql_command(
    *,
    folder: Path,
    query: str,
    since: Moment | None,
    until: Moment | None,
    as_csv: bool,
    verbatim: bool,
    parquet: Path | None,
    decimals: int | None,
    key_file: Path | None,
    as_json: bool,
) -> None:
    """Run QUERY, in DuckDB's SQL, on the journal in directory JOURNAL.

    The tables are commands, order_events, trades, quotes, sessions, instruments, messages, postings and transfers;
    "DESCRIBE trades" lists the columns of one. They are computed from the journal as they are read. Times are in UTC.
    Payloads are printed in hexadecimal; decode(payload) gives their text.

    \b
    Examples:
      seriatim journal sql my-venue/journal "DESCRIBE trades"
      seriatim journal sql my-venue/journal "SELECT sum(quantity) FROM trades"
      seriatim journal sql my-venue/journal "FROM trades" --since 10:15 --csv
      seriatim journal sql my-venue/journal "FROM quotes" --parquet quotes.parquet
    """
    check_usage(query, parquet, as_csv=as_csv, verbatim=verbatim, as_json=as_json)
    with optional_extra("query"):
        from seriatim.dataset.sql import run_query  # noqa: PLC0415 - optional
        from seriatim.tools.output import rows  # noqa: PLC0415 - optional

    shown = written = None
    with journal_range(folder, key_file, since, until) as source, run_query(source, query, decimals) as result:
        if result is None:
            if parquet or as_csv:
                raise click.UsageError("the last statement of QUERY has no result to write")
        elif parquet is not None:
            written = rows.write_parquet(result, parquet)
        elif as_csv:
            rows.print_csv(result, verbatim=verbatim)
        elif as_json:
            rows.print_json(result)
        else:
            shown = rows.first_rows(result, ROWS_SHOWN + 1)
    if written is not None:
        emit({"file": str(parquet), "rows": written}, as_json)
    if shown is not None:  # after the progress bar, which would wrap the lines
        rows.print_rows(shown[:ROWS_SHOWN])
        if len(shown) > ROWS_SHOWN:
            click.echo(f"stopped after {ROWS_SHOWN:,} rows; use --csv, --json or --parquet for all rows", err=True)


def check_usage(query: str, parquet: Path | None, *, as_csv: bool, verbatim: bool, as_json: bool) -> None:
    """Raise click.UsageError for an empty query, or options that contradict each other."""
    if as_csv and (as_json or parquet):
        raise click.UsageError(f"--csv and {'--json' if as_json else '--parquet'} are different formats; give only one")
    if verbatim and not as_csv:
        raise click.UsageError("--verbatim applies only to --csv")
    if not query.strip():
        raise click.UsageError('QUERY is empty; try "FROM trades"')

"""`seriatim journal report`: the end-of-day report."""

from datetime import datetime
from pathlib import Path

import click

from seriatim._common.extras import optional_extra
from seriatim.dataset.times import parse_zone
from seriatim.tools.commands.journal.options import JOURNAL, KEY_FILE
from seriatim.tools.options.moments import journal_range
from seriatim.tools.options.shared import option


@click.command("report", short_help="Print a day's open, high, low, close and volume.")
@JOURNAL
@option("--day", type=click.DateTime(["%Y-%m-%d"]), metavar="YYYY-MM-DD", help="The day. [default: the journal's last]")
@option("--zone", metavar="ZONE", help="Time zone of the day. [default: that of the instrument's calendar, or UTC]")
@option("--csv", "as_csv", is_flag=True, help="Print CSV in which symbols stay text in a spreadsheet.")
@option("--verbatim", is_flag=True, help="With --csv: omit the apostrophes that mark text for a spreadsheet.")
@KEY_FILE
@option("--json", "as_json", is_flag=True, help="Print a JSON line for each instrument.")
def report_command(
    *,
    folder: Path,
    day: datetime | None,
    zone: str | None,
    as_csv: bool,
    verbatim: bool,
    key_file: Path | None,
    as_json: bool,
) -> None:
    """Print the end-of-day report of the journal in directory JOURNAL.

    Each instrument has a row with its first, highest, lowest and last trade price, its volume, number of trades and
    VWAP, from midnight to midnight. These include reported trades, whose volume is also shown separately. Busted trades
    do not count, even if the bust came on a later day.

    \b
    Examples:
      seriatim journal report my-venue/journal
      seriatim journal report my-venue/journal --zone America/New_York --csv
    """
    if as_csv and as_json:
        raise click.UsageError("--csv and --json are different formats; give only one")
    if verbatim and not as_csv:
        raise click.UsageError("--verbatim applies only to --csv")
    with optional_extra("query"):
        from seriatim.dataset.day_report import day_report  # noqa: PLC0415 - optional
        from seriatim.tools.output import rows  # noqa: PLC0415 - optional

    with journal_range(folder, key_file) as source:
        report = day_report(source, day.date() if day else None, None if zone is None else parse_zone(zone))
    if as_csv:
        rows.print_csv(report.to_reader(), verbatim=verbatim)
    elif as_json:
        rows.print_json(report.to_batches())
    else:
        rows.print_rows(report)

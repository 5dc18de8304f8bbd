"""`seriatim journal plot`: chart an instrument's trading day."""

from datetime import UTC
from pathlib import Path

import click

from seriatim._common.extras import optional_extra
from seriatim.dataset.times import Moment, PartialTime, format_time, parse_zone
from seriatim.tools.commands.journal.options import JOURNAL, KEY_FILE
from seriatim.tools.options.moments import journal_range, range_options, typed_zone
from seriatim.tools.options.param_types import NonEmptyPath
from seriatim.tools.options.shared import json_option, option
from seriatim.tools.output import emit, replacing

SUFFIXES = (".png", ".html", ".htm")


@click.command("plot", short_help="Draw price, spread, volume and depth, as PNG or HTML.")
@JOURNAL
@click.argument("path", metavar="[FILE]", type=NonEmptyPath(dir_okay=False), required=False)
@option("--symbol", help="Instrument to draw. [default: the one whose quote changes most often]")
@range_options
@option("--zone", help="Zone of the time axis and the range, such as 'New York'. [default: the range's, or UTC]")
@KEY_FILE
@json_option
def plot_command(
    *,
    folder: Path,
    path: Path | None,
    symbol: str | None,
    since: Moment | None,
    until: Moment | None,
    zone: str | None,
    key_file: Path | None,
    as_json: bool,
) -> None:
    """Draw an instrument of JOURNAL: its prices, a heat map of its depth, its spread and its volume.

    FILE ends in .png or .html, and is replaced if it exists. By default it is a PNG in the current directory, named
    after the journal. The book is sampled at the end of each of up to 750 intervals. Of an imported file, only
    the depth that it vouches for is drawn, and a caption says what is missing.

    \b
    Examples:
      seriatim journal plot my-venue/journal
      seriatim journal plot my-venue/journal day.html --symbol OAK
      seriatim journal plot my-venue/journal open.png --until "9:45 New York"
    """
    path = path or Path(f"{folder.resolve().name}.png")
    if path.suffix.lower() not in SUFFIXES:
        raise click.UsageError(f"FILE must end in .png or .html, but is {path}")
    axis_zone = (typed_zone(since, until) or UTC) if zone is None else parse_zone(zone)
    since, until = (each.in_zone(axis_zone) if isinstance(each, PartialTime) else each for each in (since, until))
    with optional_extra("plot"):
        from seriatim.dataset.chart import draw, render  # noqa: PLC0415 - optional
        from seriatim.dataset.journal import Journal  # noqa: PLC0415 - loads the engine
        from seriatim.dataset.market_series import market_series  # noqa: PLC0415 - optional
        from seriatim.dataset.tables import DECIMALS_MAX  # noqa: PLC0415 - loads the engine

    with journal_range(folder, key_file, since, until) as source:
        series = market_series(Journal(source, DECIMALS_MAX), symbol)
    with replacing(path) as file:
        file.write(render(draw(series, axis_zone), as_html=path.suffix.lower() != ".png"))
    start, end = (format_time(int(time_ns), axis_zone) for time_ns in series.edges_ns[[0, -1]])
    result = {"file": str(path), "symbol": series.instrument.symbol, "start": start, "end": end}
    emit({**result, "intervals": len(series.volume), "trades": series.trades}, as_json)

"""`seriatim drill years`: a complete venue trades for many days, with truncation, backups, lost disks and restores."""

from dataclasses import asdict
from importlib.util import find_spec
from pathlib import Path
from typing import Any

import click

from seriatim.errors import ConfigError, NodeFailed, SeriatimError
from seriatim.tools.drill.options import drill, drill_folder
from seriatim.tools.drill.years.incidents import draw_incidents
from seriatim.tools.drill.years.plot import plot
from seriatim.tools.drill.years.run import years_drill
from seriatim.tools.drill.years.stores import drill_stores
from seriatim.tools.options.param_types import Integer, NonEmptyPath
from seriatim.tools.options.shared import option
from seriatim.tools.output import progress


@click.command("years", short_help="Trade for many days through backups, lost disks and restores.")
@option("--days", type=Integer(1), default=60, help="Number of trading days.")
@option("--orders", type=Integer(12, 1_000_000), default=6_000, help="Orders on a day when all clients trade.")
@option("--postgres", metavar="ADDRESS", help="Also run a sink into this new PostgreSQL database.")
@option("--redis", metavar="ADDRESS", help="Also run a sink into this new database of a single Redis server.")
@option("--plot", "plot_file", type=NonEmptyPath(dir_okay=False), help="Plot each day's measurements in this SVG file.")
@drill
def command(
    *, days: int, orders: int, postgres: str | None, redis: str | None, plot_file: Path | None, seed: int
) -> dict[str, Any]:
    """Run a complete venue for many trading days, with FIX, HTTP and Python clients and a Parquet sink.

    A day ends with a close, logouts and a FIX sequence reset; no clock is advanced. All logs are truncated as far as
    their readers allow. In random order, days are interrupted by a backup, a restart, a crash, lost logs, a restore or
    a lost disk, and some clients stay away. Clients and sinks continue as the manual describes.

    No id may be issued twice. After each day every store, the public book, and each client's position and live orders
    must equal the journal's, unless the client was notified of a gap. From 30 days on, disk and memory in the last
    third of the run may be at most 1.5 times those in the first. --json includes each day's measurements.

    \b
    Examples:
      seriatim drill years --plot years.svg
      seriatim drill years --days 250 --json \\
          --postgres postgresql://localhost/drill --redis redis://localhost/9
    """
    if find_spec("pyarrow") is None:
        raise ConfigError("this command needs pyarrow: pip install pyarrow")
    if plot_file:
        plot_file.write_text("")  # fail before the run, not after it
    with drill_folder() as folder, progress("trading", days) as advance:
        stores = drill_stores(folder / "tables", postgres, redis)
        with years_drill(folder / "journal", folder / "log", stores, orders=orders, seed=seed) as run:
            for day, incident in enumerate(draw_incidents(days, seed), 1):
                try:
                    run.trade_day(incident)
                except SeriatimError as error:
                    raise NodeFailed(f"seed {seed}, day {day}, incident {incident}: {error}") from error
                advance(day)
                if run.checker.examples:
                    break  # it would recur every day
            result = run.result()
    if plot_file:
        plot_file.write_text(plot(run.days))
    daily = {"daily": list(map(asdict, run.days))} if click.get_current_context().params["as_json"] else {}
    return {"seed": seed, **daily, **result}

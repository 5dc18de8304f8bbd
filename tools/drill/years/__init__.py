"""`seriatim drill years`: a complete venue trades for many days, with truncation, backups, lost disks and restores."""

from contextlib import ExitStack, closing
from dataclasses import asdict
from importlib.util import find_spec
from pathlib import Path
from typing import Any

import click

from seriatim.errors import ConfigError, NodeFailed, SeriatimError
from seriatim.tools.drill.options import drill, drill_folder
from seriatim.tools.drill.years.incidents import draw_incidents
from seriatim.tools.drill.years.measurements import CHECKED_DAYS_MIN
from seriatim.tools.drill.years.plot import plot
from seriatim.tools.drill.years.run import YearsDrill
from seriatim.tools.drill.years.stores import drill_stores
from seriatim.tools.drill.years.venue import DrillVenue
from seriatim.tools.options.param_types import Integer, NonEmptyPath
from seriatim.tools.options.shared import option
from seriatim.tools.output import progress
from seriatim.venue.supervisor.driver import supervised_driver

SNAPSHOTS_PER_DAY = 4


@click.command("years", short_help="Trade for many days through backups, lost disks and restores.")
@option("--days", type=Integer(1), default=60, help="Number of trading days.")
@option("--orders", type=Integer(12, 1_000_000), default=6_000, help="Orders on a day when all clients trade.")
@option("--no-failures", is_flag=True, help="Only trade and back up, so that no restart hides a leak.")
@option("--postgres", metavar="ADDRESS", help="Also run a sink into this new PostgreSQL database.")
@option("--redis", metavar="ADDRESS", help="Also run a sink into this new database of a single Redis server.")
@option("--plot", "plot_file", type=NonEmptyPath(dir_okay=False), help="Plot each day's measurements in this SVG file.")
@drill
def command(
    *,
    days: int,
    orders: int,
    no_failures: bool,
    postgres: str | None,
    redis: str | None,
    plot_file: Path | None,
    seed: int,
) -> dict[str, Any]:
    """Run a complete venue for many trading days, with FIX, HTTP and Python clients and a Parquet sink.

    A day ends with a close, logouts and a FIX sequence reset; no clock is advanced. All logs are truncated as far as
    their readers allow. In random order, days are interrupted by a backup, a restart, a crash, lost logs, a restore or
    a lost disk, and some clients stay away. Clients and sinks continue as the manual describes.

    No id may be issued twice. After each day every store, the public book, and each client's position and live orders
    must equal the journal's, unless the client was notified of a gap that the drill expects. A run of 30 days or more
    also limits growth from its first third to its last: 50 % for a process's memory, 50 % plus 2 MiB for a log, and
    50 % plus 100 ms for a logon. Such a run begins with 65,536 unmeasured trades, because the venue's state grows until
    it holds that many. --json includes each day's measurements.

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
    with ExitStack() as stack:
        folder, aeron_dir = stack.enter_context(drill_folder()), stack.enter_context(supervised_driver())
        stores, snapshot_every = drill_stores(folder / "tables", postgres, redis), orders // SNAPSHOTS_PER_DAY
        venue = DrillVenue(folder / "journal", folder / "log", aeron_dir, stores, snapshot_every=snapshot_every)
        stack.enter_context(venue).start()
        run = stack.enter_context(closing(YearsDrill(venue, orders=orders, seed=seed)))
        advance = stack.enter_context(progress("trading", days))
        if days >= CHECKED_DAYS_MIN:
            run.warm_up()
        for day, incident in enumerate(draw_incidents(days, seed, has_failures=not no_failures), 1):
            try:
                run.trade_day(incident)
            except SeriatimError as error:
                failure = f"seed {seed}, day {day}, incident {incident}: {error}"
                raise NodeFailed(f"{failure}\n{venue.log_tails()}") from error
            advance(day)
            if run.checker.examples:
                break  # the violation would recur every day
        result = run.result()
    if plot_file:
        plot_file.write_text(plot(run.days))
    daily = {"daily": list(map(asdict, run.days))} if click.get_current_context().params["as_json"] else {}
    return {"seed": seed, **daily, **result}

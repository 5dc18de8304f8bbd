"""`seriatim driver`: run a standalone Aeron media driver."""

from collections.abc import Callable

import click

from seriatim._common.limits import CLIENT_LIVENESS_NS
from seriatim._common.log import Log
from seriatim._transport.driver_warnings import DriverWarnings
from seriatim._transport.drivers import start_driver
from seriatim.tools.options.param_types import Number
from seriatim.tools.options.service import service
from seriatim.tools.options.shared import driver_option, option
from seriatim.venue.runtime.readiness import notify_serving
from seriatim.venue.runtime.signals import stop_signals
from seriatim.venue.runtime.wakeups import Wakeups

POLL_S = 1.0
"""Interval between checks where nothing wakes the loop, as for the driver's warnings."""

log = Log("seriatim.driver")


@click.command("driver")
@driver_option("Media driver directory; nodes and clients must use the same one")
@option("--low-latency", is_flag=True, help="Busy-spin when idle, which uses a whole core.")
@option(
    "--liveness-s",
    type=Number(1.0, 9.0),
    default=CLIENT_LIVENESS_NS / 1e9,
    help="Seconds without a heartbeat after which a node or client is considered dead.",
)
@service()
def command(*, aeron_dir: str, low_latency: bool, liveness_s: float, parent_exited: Callable[[], bool]) -> None:
    """Run a standalone Aeron media driver until SIGINT or SIGTERM.

    By default a node embeds a driver, which stops with it. A standalone driver outlives nodes, so clients and gateways
    stay attached to it while a node restarts.

    \b
    Example: a node that can be restarted while clients stay attached
      seriatim driver --aeron-dir /dev/shm/venue
      seriatim node my-journal --aeron-dir /dev/shm/venue --external-driver
    """
    with stop_signals() as stopped, Wakeups() as wakeups, start_driver(aeron_dir, low_latency, liveness_s) as driver:
        log.info("driver started", aeron_dir=driver.dir)
        notify_serving()
        with DriverWarnings(driver.dir, "seriatim.driver") as warnings:
            while not stopped.is_set() and not parent_exited():
                wakeups.take(POLL_S)
                warnings.log_new()
    log.info("driver stopped", aeron_dir=driver.dir)

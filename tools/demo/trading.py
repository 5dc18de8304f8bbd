"""The demo's trading time: it checks the processes, drives the failover and updates the statistics."""

import time
from collections.abc import Callable, Iterator
from contextlib import contextmanager
from threading import Event

from rich.live import Live

from seriatim.tools.demo.book import BookFollower
from seriatim.tools.demo.failover import Failover
from seriatim.tools.demo.stats import Interval
from seriatim.tools.demo.steps import Steps
from seriatim.tools.demo.table import PLAIN_HEADER, plain_line, render
from seriatim.tools.demo.traders import Traders
from seriatim.tools.demo.venue import followed_journal, node_statuses
from seriatim.venue.supervisor.venue import SupervisedVenue

POLL_S = 0.1
UPDATE_S = 1.0

View = Callable[[Interval, float], None]
"""Shows an interval, given the seconds that are left."""


@contextmanager
def open_view(venue: SupervisedVenue, steps: Steps) -> Iterator[View]:
    """Yield the live view on a terminal, and otherwise one that prints a line per update."""
    if not steps.console.is_terminal:
        steps.print(PLAIN_HEADER)
        yield lambda interval, left_s: steps.print(plain_line(interval, left_s))
        return
    with BookFollower(followed_journal(venue)) as follower, Live(console=steps.console, auto_refresh=False) as live:

        def update(interval: Interval, left_s: float) -> None:
            nodes = node_statuses(venue)
            book = follower.advance_to(max(node.seq for node in nodes))
            live.update(render(interval, nodes, book, left_s), refresh=True)

        yield update


def watch(
    venue: SupervisedVenue,
    traders: Traders,
    failover: Failover | None,
    *,
    seconds: float,
    steps: Steps,
    view: View,
    stopped: Event,
) -> None:
    """Watch the trading until `stopped` is set, or until the time is up and the failover is over. Raises NodeFailed."""
    previous, previous_s, update_at_s, elapsed_s = traders.stats.copy(), 0.0, UPDATE_S, 0.0
    started_at = time.monotonic()
    while elapsed_s < seconds or (failover is not None and not failover.is_over):
        if stopped.wait(max(min(POLL_S, started_at + update_at_s - time.monotonic()), 0)):
            return
        elapsed_s = time.monotonic() - started_at
        if elapsed_s >= update_at_s:
            current = traders.stats.copy()
            view(Interval.between(previous, current, elapsed_s - previous_s), max(seconds - elapsed_s, 0))
            previous, previous_s, update_at_s = current, elapsed_s, (elapsed_s // UPDATE_S + 1) * UPDATE_S
        venue.check_running(excused=failover.down if failover else ())
        traders.check()
        if failover is not None and (message := failover.advance(elapsed_s)):
            steps.print(message, "bold yellow")

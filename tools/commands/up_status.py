"""Shows the state of a venue's processes while `seriatim up` keeps them running."""

import time
from collections.abc import Callable, Iterator
from contextlib import ExitStack
from functools import partial

from rich.console import Group
from rich.live import Live
from rich.table import Table
from rich.text import Text

from seriatim._common.log import Log
from seriatim.metrics._activity import Activity
from seriatim.tools.commands.top import rates
from seriatim.tools.output.labels import printable
from seriatim.tools.output.tables import console, plain_table
from seriatim.venue.components import Component, warn
from seriatim.venue.local_cluster import LeaderActivity
from seriatim.venue.log_relay import write_unless_blocked

log = Log("seriatim.up")

POLL_S = 0.5
IDLE_REFRESH_S = 2.0
"""Interval between samples while the view stays the same. A sample costs more than an idle process does in a second."""


def supervise(
    components: list[Component],
    activity: Activity | LeaderActivity,
    stopped: Callable[[float], bool],
    *,
    live_view: bool,
    as_json: bool = False,
) -> None:
    """Keep the components running until `stopped(seconds)`, which waits up to that long, returns True."""
    with ExitStack() as stack:
        view = LiveView(stack.enter_context(Live(console=console, auto_refresh=False)), activity) if live_view else None
        while not stopped(POLL_S):
            exited = [component for component in components if component.poll()]
            if view is not None:
                view.update(components)
                continue
            for component in exited:
                if as_json:
                    log.error("a process has exited", reason=component.exit_reason, component=component.name)
                else:
                    write_unless_blocked(partial(warn, exit_line(component)))


class LiveView:
    """The tables on a terminal. They are drawn only when they change."""

    def __init__(self, live: Live, activity: Activity | LeaderActivity) -> None:
        self._live, self._activity, self._sample_at = live, activity, 0.0
        self._health: object = None
        self._shown: object = None

    def update(self, components: list[Component]) -> None:
        """Sample the venue, unless it was idle a moment ago and no process has started or exited."""
        health = [(each.name, each.supervised.is_ready, each.restarts, each.exit_reason) for each in components]
        if health == self._health and time.monotonic() < self._sample_at:
            return
        self._health, tables = health, (status_table(components), rates(self._activity.sample()))
        shown = health, console.size, [(column.header, *column.cells) for table in tables for column in table.columns]
        if shown == self._shown:
            self._sample_at = time.monotonic() + IDLE_REFRESH_S
            return
        group, self._sample_at = Group(tables[0], *exit_reasons(components), tables[1]), 0.0
        if write_unless_blocked(partial(self._live.update, group, refresh=True)):
            self._shown = shown


def exit_line(component: Component) -> str:
    """The name and the exit reason, which may quote a user's text."""
    return printable(f"{component.name}: {component.exit_reason}")


def exit_reasons(components: list[Component]) -> Iterator[Text]:
    """Yield the exit reason of each component that is not ready."""
    for component in components:
        if not component.supervised.is_ready:
            yield Text(exit_line(component), style="red", no_wrap=True, overflow="ellipsis")


def status_table(components: list[Component]) -> Table:
    table = plain_table("component", "state", "restarts", "location")
    for component in components:
        for name, location in component.services.items():
            table.add_row(name, component.state, str(component.restarts), location)
    return table

"""Shows the state of a venue's processes while `seriatim up` keeps them running."""

from collections.abc import Callable, Iterator
from contextlib import ExitStack

from rich.console import Group
from rich.live import Live
from rich.table import Table
from rich.text import Text

from seriatim.metrics._activity import Activity
from seriatim.tools.output.tables import console, plain_table
from seriatim.tools.top import rates
from seriatim.venue.components import Component, warn
from seriatim.venue.local_cluster import LeaderActivity

POLL_S = 0.5


def supervise(
    components: list[Component],
    activity: Activity | LeaderActivity,
    stopped: Callable[[float], bool],
    *,
    live_view: bool,
) -> None:
    """Keep the components running until `stopped(seconds)`, which waits up to that long, returns True."""
    with ExitStack() as stack:
        live = stack.enter_context(Live(console=console, auto_refresh=False)) if live_view else None
        while not stopped(POLL_S):
            exited = [component for component in components if component.poll()]
            if live is not None:
                live.update(
                    Group(status_table(components), *exit_reasons(components), rates(activity.sample())), refresh=True
                )
                continue
            for component in exited:
                warn(f"{component.name}: {component.exit_reason}")


def exit_reasons(components: list[Component]) -> Iterator[Text]:
    """Yield the exit reason of each component that is not ready."""
    for component in components:
        if not component.supervised.is_ready:
            yield Text(f"{component.name}: {component.exit_reason}", style="red", no_wrap=True, overflow="ellipsis")


def status_table(components: list[Component]) -> Table:
    table = plain_table("component", "state", "restarts", "location")
    for component in components:
        table.add_row(component.name, component.state, str(component.restarts), component.location)
    return table

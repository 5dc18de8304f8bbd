"""Keeps the processes of a venue running, and shows their state."""

import re
import time
from collections.abc import Callable, Iterator
from contextlib import ExitStack
from dataclasses import dataclass

from rich.console import Group
from rich.live import Live
from rich.table import Table
from rich.text import Text

from seriatim.metrics._activity import Activity
from seriatim.tools.cluster.local import LeaderActivity
from seriatim.tools.output.tables import console, plain_table, stderr_console
from seriatim.tools.top import rates
from seriatim.venue.supervisor.cluster import SupervisedMember
from seriatim.venue.supervisor.process import SupervisedProcess

STOP_TIMEOUT_S = 30.0
POLL_S = 0.5
RESTART_DELAY_S = 2.0
"""Delay before a component that has exited is restarted."""


@dataclass
class Component:
    """A supervised process of the venue, with its restart state."""

    name: str
    supervised: SupervisedProcess
    configured: str
    """Its directory or addresses as configured. The HTTP gateway reports its own address."""
    exited_at: float = 0.0
    restarts: int = 0
    exit_reason: str = ""
    """Reason for its last exit."""

    def __post_init__(self) -> None:
        self.supervised.on_log = self._show_expiry

    def _show_expiry(self, line: str) -> None:
        """Print certificate expiry warnings from the component's log, which is otherwise hidden."""
        if re.match(r"\S+ (warning|error): a certificate ", line):
            warn(f"{self.name}: {line}")

    @property
    def state(self) -> str:
        """The state as shown in the table."""
        if not self.supervised.is_ready:
            return "restarting"
        if isinstance(self.supervised, SupervisedMember):
            return "leader" if self.supervised.counters().get("is leader") else "follower"
        return "running"

    @property
    def page(self) -> str:
        """URL of the trading page. Only the HTTP gateway has one, and reports it when it starts."""
        return self.supervised.ready_fields.get("address", "") if self.name == "http" else ""

    @property
    def location(self) -> str:
        """Its directory or addresses, as text."""
        if not self.page:
            return self.configured
        scheme = "wss" if self.page.startswith("https:") else "ws"
        return f"{self.page}, market data {scheme}://{self.supervised.ready_fields['market_data']}"

    def poll(self) -> bool:
        """Restart the process after a delay if it has exited. Return True if it has exited for a new reason."""
        if self.supervised.is_running:
            return False
        now = time.monotonic()
        if not self.exited_at:
            previous_reason, self.exited_at, self.exit_reason = self.exit_reason, now, self.supervised.exit_reason()
            return self.exit_reason != previous_reason
        if now - self.exited_at > RESTART_DELAY_S:
            self.exited_at, self.restarts = 0.0, self.restarts + 1
            self.supervised.spawn()
        return False


def warn(*lines: str) -> None:
    """Print to standard error."""
    for line in lines:
        stderr_console.print(line, markup=False, highlight=False, soft_wrap=True)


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


def stop_component(component: Component) -> None:
    """Stop a component gracefully; kill it after the timeout."""
    component.supervised.terminate(STOP_TIMEOUT_S)
    component.supervised.close()

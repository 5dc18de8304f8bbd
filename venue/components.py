"""Keeps the processes of a venue running, and reports their state."""

import os
import sys
import time
from contextlib import suppress
from dataclasses import dataclass, field

from seriatim import _build
from seriatim._common.log import Log
from seriatim.venue.log_relay import LogRelay
from seriatim.venue.supervisor.cluster import SupervisedMember
from seriatim.venue.supervisor.process import SupervisedProcess
from seriatim.venue.supervisor.watchdog import Watchdog

log = Log("seriatim.up")

STOP_TIMEOUT_S = 30.0
RESTART_DELAY_S = 2.0
"""Delay before a component that has exited is restarted."""
REINSTALLED = "Seriatim was installed again, so this process restarts with other code; restart `seriatim up`"


def _installed_at_ns() -> int:
    """The time of a file that every installation writes; 0 while it is missing."""
    with suppress(OSError):
        return os.stat(_build.__file__).st_mtime_ns
    return 0


@dataclass
class Component:
    """A supervised process of the venue, with its restart state. It is ended if it is frozen."""

    name: str
    supervised: SupervisedProcess
    configured: str
    """Its directory or addresses as configured. The HTTP gateway reports its own address."""
    exited_at: float = 0.0
    restarts: int = 0
    exit_reason: str = ""
    """Reason for its last exit."""
    public_log: str = ""
    """The publisher's directory, for a recorder that also runs the publisher."""
    restart_delay_s: float = RESTART_DELAY_S
    is_deferred: bool = field(default=False, init=False)
    """True while its first start has to wait."""
    _installed_ns: int = field(default_factory=_installed_at_ns, init=False)

    def __post_init__(self) -> None:
        self._relay = LogRelay(self.name, prints=self.supervised.subcommand == "service")
        self.supervised.on_log, self.supervised.watchdog = self._relay.on_line, Watchdog(self._relay.on_freeze)

    def forward_log(self) -> None:
        """Repeat the component's whole log in this process's, not only its warnings and errors."""
        self._relay.show_all()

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

    @property
    def services(self) -> dict[str, str]:
        """The location of each service that the process runs, by name."""
        publisher = {self.name.replace("recorder", "market data"): self.public_log} if self.public_log else {}
        return {self.name: self.location, **publisher}

    def poll(self) -> bool:
        """Restart the process after a delay if it has exited. Return True if it has exited for a new reason."""
        self._relay.poll()
        if self.is_deferred or self.supervised.is_running:
            return False
        now = time.monotonic()
        if not self.exited_at:
            previous_reason, self.exited_at, self.exit_reason = self.exit_reason, now, self.supervised.exit_reason()
            return self.exit_reason != previous_reason
        if now - self.exited_at > self.restart_delay_s:
            self.exited_at, self.restarts = 0.0, self.restarts + 1
            if _installed_at_ns() != self._installed_ns:
                log.warning(REINSTALLED, component=self.name)
            self.supervised.spawn()
        return False

    def close(self) -> None:
        """Kill the process if it is running, and release its resources."""
        self.supervised.close()


def warn(*lines: str) -> None:
    """Print to standard error."""
    for line in lines:
        print(line, file=sys.stderr, flush=True)


def stop_component(component: Component) -> None:
    """Stop a component gracefully; kill it after the timeout."""
    component.supervised.terminate(STOP_TIMEOUT_S)
    component.close()

"""Plans and supervises the copies of the services in a venue file."""

import time
from collections.abc import Iterator
from dataclasses import dataclass, field
from pathlib import Path

from seriatim.cluster.admin.init import CLUSTER_FILE
from seriatim.metrics.counters import Counts
from seriatim.venue.components import RESTART_DELAY_S, Component
from seriatim.venue.file import VenueFile
from seriatim.venue.runtime.parent import SERVICE_PATH_VARIABLE
from seriatim.venue.supervisor.process import SupervisedProcess
from seriatim.venue.supervisor.venue import SupervisedVenue

RESTART_DELAY_MAX_S = 300.0
HEALTHY_S = 60.0
"""A copy that has served for this long is restarted quickly again."""


def plan_copies(
    venue: VenueFile, supervised: SupervisedVenue, key_file: Path | None
) -> Iterator[tuple[str, tuple[str, ...]]]:
    """Yield the name and command of each copy. They read the local event logs in turn, and hold claims on them."""
    logs = [member.event_log for member in supervised.cluster.members] if supervised.cluster else [supervised.log]
    connection = [f"--aeron-dir={supervised.aeron_dir}", *([f"--key-file={key_file}"] if key_file else [])]
    if (cluster_file := supervised.folder / CLUSTER_FILE).exists():
        connection.append(f"--cluster={cluster_file}")
    for name, entry in venue.services.items():
        for index in range(entry.replicas or len(logs)):
            options = f"--log={logs[index % len(logs)]}", *connection, *entry.options  # the last --key-file counts
            yield f"service {name} {index + 1}", ("service", entry.target, *options)


@dataclass(kw_only=True)
class ServiceComponent(Component):
    """A copy of a service. It would fail again at the same input, so the delay doubles with each restart."""

    counts: Counts
    _unready_at: float = field(default_factory=time.monotonic)

    @classmethod
    def add_to(cls, venue: SupervisedVenue, name: str, arguments: tuple[str, ...]) -> "ServiceComponent":
        """Add a copy to a venue. It finds modules in the working and the venue's directory. Its log is shown."""
        path = str(venue.folder.absolute())
        process = venue.add(name, SupervisedProcess(arguments, environment={SERVICE_PATH_VARIABLE: path}))
        component = cls(name, process, arguments[1], counts=Counts("supervisor", name, venue.aeron_dir))
        component.forward_log()
        return component

    @property
    def state(self) -> str:
        """The state as shown in the table. A copy stays `failed` until it has caught up again."""
        return "running" if self.supervised.is_ready else "failed" if self.exit_reason else "starting"

    def poll(self) -> bool:
        """Also adjust the delay, and publish the state."""
        restarts, now = self.restarts, time.monotonic()
        has_new_reason = super().poll()
        if self.restarts > restarts:
            self.restart_delay_s = min(2 * self.restart_delay_s, RESTART_DELAY_MAX_S)
        if not self.supervised.is_ready:
            self._unready_at = now
        elif now - self._unready_at > HEALTHY_S:
            self.restart_delay_s = RESTART_DELAY_S
        self.counts["service failed"], self.counts["service restarts"] = int(self.state == "failed"), self.restarts
        self.counts.write()
        return has_new_reason

    def close(self) -> None:
        """Also remove the counters."""
        with self.counts:
            super().close()

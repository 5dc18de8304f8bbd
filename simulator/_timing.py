"""The time scale of a simulated venue: fast, or that of real processes."""

import os
from dataclasses import dataclass, fields
from typing import Any

from seriatim._common.limits import IMAGE_LIVENESS_NS
from seriatim.cluster.config import ClusterConfig, load_cluster
from seriatim.cluster.failure_detector import SETTLE_NS, UNACKNOWLEDGED_PROBES, probe_interval_ns
from seriatim.config import ClientConfig, NodeConfig
from seriatim.errors import ConfigError
from seriatim.services._process.process import TAKEOVER_MIN_NS, TAKEOVER_STEP_NS, TAKEOVER_STEPS
from seriatim.simulator.client import TIMEOUT_S

WAIT_TIMEOUTS = 20
"""Election or stall timeouts for which a venue waits at least. A member with an unhealthy disk campaigns after five."""


@dataclass(frozen=True, slots=True, kw_only=True)
class Timeouts:
    """The production settings that the native venue needs; see `simulator/src/timing.rs`."""

    election_ns: int
    stall_ns: int
    tick_ns: int
    liveness_ns: int
    dead_process_ns: int
    dead_machine_ns: int


@dataclass(frozen=True, slots=True, kw_only=True)
class Timing:
    """The durations that depend on the time scale. The defaults are those of fast timing.

    Attributes:
        timeouts: None under fast timing.
        nodes: The default number of nodes.
        timeout_s: A client's `timeout_s`.
        reconnect_s: A client's `reconnect_s`.
        wait_s: Timeout for a condition, and for the venue to settle.
        takeover_ns: Range of the takeover timeout of a service's copy.
        service_fault_ns: Range of the duration of a copy's fault. Some end before a takeover, and some after it.
        recovery_ns: A time that exceeds every seeded fault and takeover.
        skip_ns_min: `advance` simulates shorter idle periods, and skips longer ones.
    """

    timeouts: Timeouts | None = None
    nodes: int = 1
    timeout_s: float = TIMEOUT_S
    reconnect_s: float = TIMEOUT_S
    wait_s: float = TIMEOUT_S
    takeover_ns: tuple[int, int] = (10_000_000, 20_000_000)
    service_fault_ns: tuple[int, int] = (1_000_000, 60_000_000)
    recovery_ns: int = 500_000_000
    skip_ns_min: int = 500_000_000

    @property
    def is_production(self) -> bool:
        """True if everything lasts as long as on real processes."""
        return self.timeouts is not None


def read_timing(timing: str | os.PathLike[str]) -> Timing:
    """Interpret the `timing` of a `SimulatedVenue`. Raises ConfigError."""
    if timing == "fast":
        return Timing()
    if timing == "production":
        defaults = _defaults(ClusterConfig)
        return _production(1, defaults["election_timeout_ns"], defaults["stall_timeout_ns"])
    if not isinstance(timing, str | os.PathLike) or not os.path.isfile(os.path.expanduser(timing)):
        raise ConfigError(f"timing is {timing!r}; it must be 'fast', 'production' or the path of a cluster file")
    cluster = load_cluster(os.fspath(timing))
    return _production(len(cluster.members), cluster.election_timeout_ns, cluster.stall_timeout_ns)


def _production(nodes: int, election_ns: int, stall_ns: int) -> Timing:
    client, slowest_ns = _defaults(ClientConfig), max(election_ns, stall_ns)
    takeover_max_ns = TAKEOVER_MIN_NS + TAKEOVER_STEPS * TAKEOVER_STEP_NS
    timeouts = Timeouts(
        election_ns=election_ns,
        stall_ns=stall_ns,
        tick_ns=_defaults(NodeConfig)["tick_interval_ns"],
        liveness_ns=IMAGE_LIVENESS_NS,
        dead_process_ns=SETTLE_NS,
        dead_machine_ns=UNACKNOWLEDGED_PROBES * probe_interval_ns(election_ns),
    )
    return Timing(
        timeouts=timeouts,
        nodes=nodes,
        timeout_s=client["timeout_s"],
        reconnect_s=client["reconnect_s"],
        wait_s=max(client["reconnect_s"], WAIT_TIMEOUTS * slowest_ns / 1e9),
        takeover_ns=(TAKEOVER_MIN_NS, takeover_max_ns),
        service_fault_ns=(TAKEOVER_MIN_NS // 10, 3 * takeover_max_ns),
        recovery_ns=max(IMAGE_LIVENESS_NS, 5 * slowest_ns),
        skip_ns_min=3_600 * 10**9,
    )


def _defaults(settings: type[ClusterConfig | ClientConfig | NodeConfig]) -> dict[str, Any]:
    return {field.name: field.default for field in fields(settings)}

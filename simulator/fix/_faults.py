"""The seed's faults of FIX gateways. Each waits for a message, because a random time would rarely hit one in flight."""

import math
from random import Random
from typing import TYPE_CHECKING, NamedTuple

from seriatim.simulator.fix._gateway import SimulatedFixGateway

if TYPE_CHECKING:
    from seriatim.simulator.venue import SimulatedVenue

WEIGHTS = {"fix-kill": 1, "fix-cut": 2}
STRIKE_S = 0.000_1, 0.002
"""A fault follows its message within one of these times: that of a TCP segment, or that of a commit."""


class Durations(NamedTuple):
    """The times of faults, in virtual seconds."""

    window: float
    """The longest wait for a message."""
    outage: tuple[float, float]
    """Range of the time for which a gateway is dead, or for which one side does not notice a cut."""
    recovery: float
    """Time without these faults after a kill, in which the venue releases the sessions and clients log on again."""


FAST, PRODUCTION = Durations(0.005, (0.001, 0.03), 0.0), Durations(0.25, (0.5, 1.7), 8.0)


class FaultInjector:
    """Injects one fault at a time."""

    def __init__(self, venue: "SimulatedVenue", names: list[str], gateways: list[SimulatedFixGateway]) -> None:
        self._timeline, self._names, self._gateways = venue._timeline, names, gateways
        self._durations = PRODUCTION if venue._timing.is_production else FAST
        self.injected: dict[int, str] = {}
        self.due_at = math.inf
        """The time at which the pending fault strikes."""
        self._number, self._name, self._random, self._recovered_at = 0, "", Random(0), 0.0
        self._target: SimulatedFixGateway | None = None

    def poll(self, scheduled: list[tuple[int, int]], now: float) -> None:
        """Inject the pending fault if it is due, and take a new one by its number and seed."""
        if now >= self.due_at:
            self.cancel()
            self._inject(now)
        for number, seed in scheduled:
            if self._names and self._gateways and self.due_at == math.inf and now >= self._recovered_at:
                self._number, self._random, self._target = number, Random(seed), None
                self._name = self._random.choices(self._names, [WEIGHTS[name] for name in self._names])[0]
                self.due_at = now + self._durations.window

    def on_traffic(self, gateway: SimulatedFixGateway, now: float) -> None:
        """Aim the pending fault at a gateway that has just sent or received a message."""
        if self.due_at < math.inf and self._target is None:
            self._target, self.due_at = gateway, now + self._random.uniform(0, self._random.choice(STRIKE_S))

    def cancel(self) -> None:
        """Drop the pending fault."""
        self.due_at = math.inf

    def _inject(self, now: float) -> None:
        gateway = self._target or self._random.choice(self._gateways)
        outage_s = self._random.uniform(*self._durations.outage)
        self.injected[self._number] = self._name
        self._timeline.note(f"fault {self._number}", f"{self._name}, {gateway._label}")
        if self._name == "fix-kill":
            gateway._kill(now + outage_s)
            self._recovered_at = now + self._durations.recovery
        else:
            gateway_delay_ns, client_delay_ns = self._random.choices((0, round(outage_s * 1e9)), k=2)
            gateway._native.cut(gateway._index, gateway_delay_ns, client_delay_ns)

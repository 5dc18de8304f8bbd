"""A test's handle on a simulated service."""

import math
from collections.abc import Callable
from typing import TYPE_CHECKING, Generic, TypeVar, cast

from seriatim.errors import ConfigError
from seriatim.services import Service
from seriatim.services._execution.executor import Executor
from seriatim.simulator.services._checker import Replay
from seriatim.simulator.services._copy import Copy

if TYPE_CHECKING:
    from seriatim.simulator.venue import SimulatedVenue

S = TypeVar("S", bound=Service)

REPLICAS_MAX = 8
"""Each copy takes a share of the simulation's steps from the nodes."""


class SimulatedService(Generic[S]):
    """The copies of a service, as returned by `SimulatedVenue.service`."""

    def __init__(self, venue: "SimulatedVenue", factory: Callable[[], S], replicas: int, name: str | None) -> None:
        if type(replicas) is not int or not 1 <= replicas <= REPLICAS_MAX:
            raise ConfigError(f"replicas is {replicas!r}; it must be a whole number from 1 to {REPLICAS_MAX}")
        instance = _instance_of(factory)
        self.name = type(instance).__name__ if name is None else name
        """The name that identifies its outputs in the log."""
        self._venue, self._replicas = venue, replicas
        self._versions: dict[int, Callable[[], Service]] = {Executor(instance, self.name).version: factory}
        self._replay = Replay(self.name, self._versions, venue._log)
        if any(other.name == self.name for other in venue._services):
            raise ConfigError(f"this venue has a service {self.name} already; pass another name")
        self._copies = [Copy(venue, self.name, index + 1, factory) for index in range(replicas)]

    @property
    def state(self) -> S:
        """An instance that has executed the whole committed log, and that no fault affects. Do not change it."""
        self._refresh_log()
        return cast("S", self._replay.catch_up().machine.service)

    @property
    def counts(self) -> dict[str, int]:
        """The numbers of `outputs` in the log, of `takeovers` of the session, and of `restores` from a snapshot."""
        self._refresh_log()
        return {
            "outputs": len(self._replay.catch_up().numbers),
            "takeovers": max(sum(copy.activations for copy in self._copies) - 1, 0),
            "restores": sum(copy.restores for copy in self._copies),
        }

    def deploy(self, factory: Callable[[], Service]) -> None:
        """Start as many copies of a higher `logic_version`. It takes over as time passes, and the old copies exit."""
        if (version := Executor(_instance_of(factory), self.name).version) <= max(self._versions):
            raise ConfigError(f"the new code needs a logic_version above {max(self._versions)}, and has {version}")
        self._versions[version] = factory
        self._venue._timeline.note("the test", f"deploys version {version} of {self.name}")
        for _ in range(self._replicas):
            self._add_copy(factory)

    def _add_copy(self, factory: Callable[[], Service]) -> Copy:
        self._copies.append(copy := Copy(self._venue, self.name, len(self._copies) + 1, factory))
        self._venue._services.add_copy(copy)
        return copy

    def kill(self) -> None:
        """Kill the active copy, as SIGKILL does. It restarts from a snapshot at the venue's `heal` or `check`.

        If no copy is active, as when an idle service has lost that copy, it kills another. Raises ConfigError if all
        are killed or paused.
        """
        self._choose_victim("kills").kill(math.inf)

    def pause(self) -> None:
        """Like `kill`, but the copy hangs with its logon alive, and later continues."""
        self._choose_victim("pauses").hang(math.inf)

    def _refresh_log(self) -> None:
        if not self._venue.has_ended:
            self._venue._log.refresh()

    def _choose_victim(self, verb: str) -> Copy:
        copies = [copy for copy in self._copies if not (copy.is_stopped and copy.is_idle)]
        if not copies:
            raise ConfigError(f"all copies of service {self.name} are killed or paused; call the venue's heal()")
        self._venue.run_until(
            lambda: self._active_copy() or all(copy.is_idle for copy in copies), f"no copy of {self.name} became active"
        )
        victim = self._active_copy() or copies[0]
        self._venue._timeline.note("the test", f"{verb} {victim.label}")
        return victim

    def _active_copy(self) -> Copy | None:
        active = [copy for copy in self._copies if copy.is_active]
        return max(active, key=lambda copy: copy.active_since_ns, default=None)


def _instance_of(factory: Callable[[], Service]) -> Service:
    if not callable(factory) or (instance := factory()) is factory():
        raise ConfigError("each copy needs its own instance: pass the class, or a function that creates one")
    return instance

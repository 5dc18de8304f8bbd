"""Chooses the state from which a copy starts, and starts again. A process and the simulator drive the same code."""

from collections.abc import Callable, Iterable

from seriatim.errors import ServiceFailed
from seriatim.recorder.service_table import DENIED_OUTPUT, Callback, ServiceEntry
from seriatim.services._execution.executor import Failure
from seriatim.services._execution.snapshot_format import ServiceSnapshot
from seriatim.services._protocol.errors import Restart, drops_snapshot, replaced, retired, skippable
from seriatim.services._protocol.machine import ServiceMachine
from seriatim.services._service import Service


class LifeCycle:
    """Holds what a copy has learned from its earlier machines. With a `failure`, it only logs that."""

    def __init__(self, new_service: Callable[[], Service], failure: Failure | None = None) -> None:
        self._new_service, self._failure = new_service, failure
        self._stops: set[int] = set()
        self._skips: set[Callback] = set()
        self._handed: ServiceSnapshot | None = None
        self._unusable_seq = 0
        self.start: ServiceSnapshot | None = None
        """The snapshot of the current machine."""

    def new_machine(
        self,
        entry: ServiceEntry,
        own_snapshots: Callable[[int], Iterable[ServiceSnapshot]],
        fetch: Callable[[ServiceEntry], ServiceSnapshot | None],
    ) -> ServiceMachine:
        """Return a machine with the newest state that fits. `own_snapshots` yields the copy's own of a
        `snapshot_version`, newest first, and `fetch` reads the one in the log. Raises ConfigError and ServiceFailed.
        """
        skips = self._skips.union(entry.skips)
        if self._failure is not None and self._failure.callback in skips and self._failure.callback[1] != DENIED_OUTPUT:
            self._failure = None
        stops = self._stops.union(entry.stops)
        machine = ServiceMachine(self._new_service(), entry.name, entry.user, skips, stops, stops_before=self._failure)
        if entry.is_retired:
            raise retired(machine)
        if entry.version > machine.version:
            raise replaced(machine, entry.version, entry.version_seq)
        if self._failure is not None and entry.failure is not None and entry.failure[0] == self._failure.callback:
            raise skippable(machine, self._failure)
        if entry.is_listed:
            machine.admit()
        own = own_snapshots(machine.service.snapshot_version)
        self.start = next((each for each in own if max(each.logic_version, 1) == machine.version), None)
        stored_seq = max(entry.state_seq, self._handed.position.seq if self._handed else 0)
        is_own_current = self.start and self.start.logic_version and self.start.position.seq >= stored_seq
        stored = None if is_own_current else self._stored(machine, entry, fetch)
        if (start := stored or self.start) is not None:
            if max(start.logic_version, 1) < machine.version and not machine.has_snapshots:
                raise drops_snapshot(machine)
            if self._failure is not None and self._failure.trigger_seq <= start.position.seq:
                self._failure = machine.stops_before = None  # another copy has handled that input
            self.start = start
            machine.restore(start)
        return machine

    def _stored(
        self, machine: ServiceMachine, entry: ServiceEntry, fetch: Callable[[ServiceEntry], ServiceSnapshot | None]
    ) -> ServiceSnapshot | None:
        stored = self._handed
        if (stored is None or stored.position.seq < entry.state_seq) and entry.state_seq not in (0, self._unusable_seq):
            stored = fetch(entry) or stored
        if stored is None or stored.version == machine.service.snapshot_version:
            return stored
        if max(stored.logic_version, 1) < machine.version or self._handed is not None:
            raise ServiceFailed(
                f"version {machine.version} of service {machine.name} needs the state in the log, which has the "
                f"snapshot_version {stored.version}: it cannot replay an earlier version. Keep that snapshot_version, "
                "and let `restore` read the old format too",
                stored.position.seq,
            )
        return None

    def learn(self, machine: ServiceMachine, error: Restart | ServiceFailed) -> None:
        """Prepare the next machine, or raise the error if the copy must exit.

        A callback that raises may leave any state. So the next machine runs up to it, to log the state before it.
        """
        if isinstance(error, Restart):
            self._handed = error.snapshot or self._handed
            self._skips.update([error.skip] if error.skip else ())
            self._stops.update([error.stop] if error.stop else ())
        elif machine.failure is None or self._failure is not None:
            raise error
        else:
            self._failure = machine.failure

    def forget_history(self, *, is_start_unusable: bool) -> None:
        """Drop what was learned from a history that the log no longer has."""
        self._skips, self._stops, self._handed, self._failure = set(), set(), None, None
        if is_start_unusable and self.start is not None:
            self._unusable_seq = self.start.position.seq

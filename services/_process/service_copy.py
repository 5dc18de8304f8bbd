"""Drives a `Runner` with a real follower, real clients and snapshot files."""

import os
import socket
import time
from collections.abc import Callable, Iterator
from contextlib import closing
from dataclasses import dataclass, replace
from pathlib import Path
from threading import Event

from seriatim._common.log import Log
from seriatim.aeron import AeronError, DriverDeniedError
from seriatim.client import Client
from seriatim.config import ClientConfig
from seriatim.errors import (
    ConfigError,
    Disconnected,
    FollowRefused,
    LogRewound,
    NoAnswer,
    PositionGone,
    ServiceFailed,
    SnapshotRefused,
)
from seriatim.journal.errors import EventLogDamaged, EventLogMismatch
from seriatim.recorder.event_log.position import LogPosition
from seriatim.recorder.event_log.record import NO_EVENTS, Events
from seriatim.recorder.follow.bus import BusFollower
from seriatim.recorder.service_table import ServiceEntry
from seriatim.schemas import FollowEnd
from seriatim.services._execution.executor import Executor, Failure
from seriatim.services._execution.snapshot_format import ServiceId, ServiceSnapshot
from seriatim.services._process.service_log import ServiceLog
from seriatim.services._process.snapshot_store import SnapshotStore
from seriatim.services._process.snapshotter import Snapshotter
from seriatim.services._protocol.errors import Reread, Restart
from seriatim.services._protocol.intervals import Intervals
from seriatim.services._protocol.life_cycle import LifeCycle
from seriatim.services._protocol.machine import ServiceMachine
from seriatim.services._protocol.runner import Phase, Runner
from seriatim.services._service import Service

log = Log("seriatim.service")

IDLE_S = 1.0
"""The longest wait for a batch. An idle copy notices a lost session or a due snapshot within this time."""
IDLE_ADVANCE_NS = 3_600 * 10**9
"""Interval at which an idle copy's position, and so its snapshot, follows the ticks. Retention would overtake it."""
RETRY_S = 0.5
RECONNECT_S = 5.0
"""A client reconnects silently for this long. Then the runner logs the outage, and starts over."""
DRAIN_S, DRAIN_MAX_S, DRAIN_POLL_S = 1.5, 20.0, 0.005
"""A stopping copy waits this long for the log to confirm the next of its outputs and records, and at most for all."""
TABLE_WAIT_S = 5.0
"""A new host's recorder first shows old snapshots, whose history it lacks. A copy waits this long for the next."""
LABEL_HOST_BYTES = 50
OUTAGES = AeronError, Disconnected, EventLogDamaged, EventLogMismatch, FileNotFoundError, NoAnswer
TEMPORARY_REFUSALS = FollowEnd.FAILED, FollowEnd.TOO_MANY


@dataclass(frozen=True, slots=True)
class CopySettings:
    """The settings of a copy. Without an `event_log`, it follows a recorder of `config`."""

    new_service: Callable[[], Service]
    service: ServiceId
    snapshots: Path
    config: ClientConfig
    event_log: Path | None
    snapshot_interval_s: float
    from_snapshot: Path | None = None
    """The file to start from, in place of the newest snapshot."""


class _Stopped(Exception):
    """Ends a wait before the copy runs."""


class ServiceCopy:
    """One copy of a service. Other threads may call `stop`, and read the public attributes. Raises ConfigError."""

    def __init__(self, settings: CopySettings, takeover_ns: int, failure: Failure | None = None) -> None:
        self._has_events = Executor(settings.new_service(), *settings.service).has_events
        self.settings, self._source = settings, ServiceLog(settings.config, settings.event_log, self._check_stop)
        self._intervals = Intervals(takeover_ns, int(settings.snapshot_interval_s * 1e9), IDLE_ADVANCE_NS)
        self._life_cycle = LifeCycle(settings.new_service, failure)
        self._store, self._entry = SnapshotStore(settings.snapshots, settings.service), ServiceEntry(*settings.service)
        self._entry_changed_at = time.monotonic()
        self.runner: Runner | None = None
        self.snapshotter: Snapshotter | None = None
        self.has_synced = False
        """True once the current machine has verified the whole log. Until then it takes no snapshot."""
        self.is_executing = False
        """True during the callbacks for a batch."""
        self.has_pending_outputs = False
        self.read_seq = 0
        """The last seq that was read, which may be a tick after the machine's."""
        self.outage = ""
        """The reason why the log cannot be followed."""
        self._follower: BusFollower | None = None
        self._is_venue_checked = False
        self._stopped = Event()

    def run(self) -> None:
        """Run until `stop`. If the log's history changes, start again from a snapshot that is on the new one.

        Raises ServiceFailed, PositionGone, and the errors for a user who may not read or publish.
        """
        while not self._stopped.is_set():
            try:
                machine = self._restore()
            except _Stopped:
                return
            except (*OUTAGES, FollowRefused) as error:
                self._outlast(error)
                continue
            start = machine.position
            try:
                self._run_machine(machine)
            except (Restart, ServiceFailed) as error:
                self._life_cycle.learn(machine, error)
                if isinstance(error, Restart) and error.needs_table:
                    self._stopped.wait(RETRY_S)  # for the table
            except (FollowRefused, LogRewound, PositionGone) as error:
                self._on_other_history(machine, error, has_moved=machine.position != start)

    def stop(self) -> None:
        """Have `run` take a snapshot and return."""
        self._stopped.set()
        if (follower := self._follower) is not None:
            follower.stop()

    def _check_stop(self) -> None:
        if self._stopped.is_set():
            raise _Stopped

    def _outlast(self, error: Exception) -> None:
        """Pause after an outage, or raise the error if it is none."""
        is_forbidden = isinstance(error, FollowRefused) and error.reason == FollowEnd.NOT_ALLOWED
        if is_forbidden and not (self._source.is_private or self._has_events):
            self._source.is_private = True
            return
        if _is_permanent(error):
            raise error
        self.outage = str(error)
        self._stopped.wait(RETRY_S)

    def _restore(self) -> ServiceMachine:
        """Return a machine with the newest snapshot."""
        settings, earlier_seq = self.settings, self._entry.state_seq
        entry = self._entry = self._source.entry(settings.service)
        if self.runner is None and entry.new_name not in ("", settings.service.name):
            raise ConfigError(
                f"service {entry.name} was renamed to {entry.new_name}, and its first name stays taken. Use the new "
                "name, or an unused one for another service"
            )
        if entry.state_seq != earlier_seq:
            self._entry_changed_at = time.monotonic()
        if entry.name != self._store.service.name:
            self._store = SnapshotStore(settings.snapshots, ServiceId(entry.name, entry.user))
        store, loaded = self._store, list[tuple[Path, ServiceSnapshot]]()

        def own_snapshots(version: int) -> Iterator[ServiceSnapshot]:
            for each in self._load(version):
                loaded[:] = [each]
                yield each[1]

        fetch = self._source.fetch if settings.from_snapshot is None else lambda _: None
        machine, start = self._life_cycle.new_machine(entry, own_snapshots, fetch), self._life_cycle.start
        store.restored = next((path for path, snapshot in loaded if snapshot is start), None)
        if settings.from_snapshot is not None and start is None:
            raise ConfigError(f"cannot start from {settings.from_snapshot}: it is of another logic_version")
        origin = store.restored or (f"the log's, after seq {machine.seq}" if start else "none")
        log.info("service started", service=machine.name, version=machine.version, snapshot=str(origin))
        return machine

    def _load(self, version: int) -> Iterator[tuple[Path, ServiceSnapshot]]:
        if (path := self.settings.from_snapshot) is None:
            return self._store.load(version)
        try:
            return iter([(path, self._store.read(path, version))])
        except SnapshotRefused as error:
            raise ConfigError(f"cannot start from {path}: {error}") from None

    def _on_other_history(
        self, machine: ServiceMachine, error: FollowRefused | LogRewound | PositionGone, *, has_moved: bool
    ) -> None:
        reason, store = position_problem(error), self._store
        self._life_cycle.forget_history(is_start_unusable=not has_moved and store.restored is None)
        if has_moved:
            log.warning("service discards its state", service=machine.name, seq=machine.seq, reason=reason)
        elif self.settings.from_snapshot is not None:
            raise ConfigError(f"cannot start from {self.settings.from_snapshot}: {reason}") from None
        elif store.restored is not None:
            store.skip(store.restored, reason)
        elif self._life_cycle.start is None and isinstance(error, PositionGone):
            may_change = self.settings.event_log is not None or self._entry.state_seq
            if not may_change or time.monotonic() > self._entry_changed_at + TABLE_WAIT_S:
                raise missing_history(machine, store, error.seq) from None
            self._stopped.wait(RETRY_S)

    def _run_machine(self, machine: ServiceMachine) -> None:
        settings, self.has_synced, start = self.settings, False, self._life_cycle.start
        claimed_log = None if self._entry.version else settings.event_log
        label = f"{socket.gethostname().encode()[:LABEL_HOST_BYTES].decode(errors='ignore')}, pid {os.getpid()}"
        with Snapshotter(machine, self._store, settings.snapshot_interval_s, claimed_log) as snapshotter:
            self.snapshotter = snapshotter
            while not self._stopped.is_set():
                self.runner = runner = Runner(machine, self._new_client, time.monotonic_ns, self._intervals, label)
                try:
                    with closing(runner):
                        follower = self._follow(machine)
                        if not self.has_synced:
                            snapshotter.claim(machine.seq + 1 if start is None else self._store.needed_seq(start))
                        self._serve(runner, follower, snapshotter)
                        return
                except Reread:
                    pass
                except (*OUTAGES, FollowRefused) as error:
                    self._outlast(error)
                finally:
                    self._close_follower()
            if self.has_synced:
                snapshotter.take()

    def _serve(self, runner: Runner, follower: BusFollower, snapshotter: Snapshotter) -> None:
        machine = runner.machine
        while not self._stopped.is_set():
            wait_s = min(runner.turn() / 1e9, IDLE_S)
            if not self._is_venue_checked and runner.sync_probe is not None:
                self._source.check_same_venue(runner.sync_probe)
                self._is_venue_checked = True
            self.has_synced |= runner.phase in (Phase.ACTIVE, Phase.STANDBY) and not (
                machine.is_candidate or machine.stops_before
            )
            if self.has_synced:
                snapshotter.poll()
            session = self._followed_session(machine)
            if (batch := follower.wait(wait_s)) is not None:
                self._apply(runner, batch, follower)
                if machine.session and machine.session != session and self.settings.event_log is None:
                    if self._source.is_private:
                        raise Restart  # it has not received the replies to this session
                    follower = self._follow(machine)  # the recorder can now omit others' replies and outputs
            elif (position := follower.read_position) is not None:
                self._skip_ticks(machine, position)
        self._drain(runner, follower, snapshotter)

    def _drain(self, runner: Runner, follower: BusFollower, snapshotter: Snapshotter) -> None:
        """The copy executes no more inputs, so that no output in the log is newer than its last snapshot."""
        machine, began_at = runner.machine, time.monotonic()
        runner.stop()
        if self.has_synced and not machine.log_version:
            snapshotter.take()
        progress, deadline = None, began_at
        while self.has_synced and not (runner.has_ended and snapshotter.unconfirmed is None):
            runner.turn()
            if progress != (
                progress := (machine.outputs.logged, machine.recorded.handed_over_at_ns, machine.last_snapshot is None)
            ):
                deadline = min(time.monotonic() + DRAIN_S, began_at + DRAIN_MAX_S)
            if time.monotonic() > deadline:
                snapshotter.take()
                if machine.log_version and runner.phase is Phase.ACTIVE and not runner.has_ended:
                    advice = "run this version again before you deploy another"
                    log.warning("service could not log its last state", service=machine.name, advice=advice)
                return
            if (batch := follower.poll()) is None:
                time.sleep(DRAIN_POLL_S)
            else:
                self._apply(runner, batch, follower)
            snapshotter.poll()

    def _apply(self, runner: Runner, batch: object, follower: BusFollower) -> None:
        position = follower.position
        assert isinstance(batch, Events)
        assert position is not None
        self.is_executing, self.read_seq = True, runner.machine.seq
        try:
            runner.apply(batch, position)
        finally:
            self.is_executing, self.has_pending_outputs = False, len(runner.machine.outputs) > 0

    def _skip_ticks(self, machine: ServiceMachine, position: LogPosition) -> None:
        """With records, the holder's marks move the position instead."""
        self.read_seq, time_ns = position.seq, position.time_ns or 0
        if machine.position and not machine.log_version and (machine.position.time_ns or 0) + IDLE_ADVANCE_NS < time_ns:
            machine.apply(NO_EVENTS, position)

    def _followed_session(self, machine: ServiceMachine) -> int:
        """A private stream needs the session from its start. Otherwise the log is trusted more than the table."""
        return machine.session or (self._entry.session if self._source.is_private else 0)

    def _follow(self, machine: ServiceMachine) -> BusFollower:
        """Replace the follower."""
        self._close_follower()
        session = self._followed_session(machine)
        after = machine.read_position or machine.position
        self._follower = self._source.follow(machine.service.from_seq, after, machine.topics, session)
        self.outage = ""
        if machine.lookalikes is not None:
            machine.lookalikes.sees_all_users = not (self._source.is_private and self._source.hides_services)
        return self._follower

    def _close_follower(self) -> None:
        follower, self._follower = self._follower, None
        if follower is not None:
            follower.close()

    def _new_client(self, name: str, yields: bool) -> Client:
        return Client(replace(self.settings.config, reconnect_s=RECONNECT_S), name=name, yields=yields)


def _is_permanent(error: Exception) -> bool:
    if isinstance(error, FollowRefused):
        return error.reason not in TEMPORARY_REFUSALS
    return isinstance(error, DriverDeniedError)


def position_problem(error: FollowRefused | LogRewound | PositionGone) -> str:
    """The reason why a state cannot be continued. Raises `error` if it does not concern the state."""
    if isinstance(error, LogRewound):
        return f"the venue was restored, and has lost seq {error.seq} and all later ones"
    if isinstance(error, PositionGone):
        return "the history after it was truncated"
    if error.reason != FollowEnd.OTHER_JOURNAL:
        raise error
    return "it is from another venue"


def missing_history(machine: Executor, store: SnapshotStore, first_seq: int) -> PositionGone:
    """The error for a service that has neither its history nor a usable snapshot."""
    return PositionGone(
        f"service {machine.name} needs the log from seq {machine.service.from_seq}, but it was truncated before seq "
        f"{first_seq}, and the log has no snapshot with snapshot_version {machine.service.snapshot_version}. If it was "
        f"renamed, run `seriatim service rename`. If it is new, set its from_seq to {first_seq} or later. Otherwise "
        f"put a recent snapshot of another copy into {store.folder}",
        first_seq,
    )

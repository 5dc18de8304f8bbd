"""Drives a `Runner` with a real follower, real clients and snapshot files."""

import time
from contextlib import closing, suppress
from dataclasses import dataclass, replace
from pathlib import Path
from threading import Event

from seriatim._common.log import Log
from seriatim.aeron import AeronError, DriverDeniedError
from seriatim.client import Client
from seriatim.config import ClientConfig
from seriatim.errors import ConfigError, Disconnected, FollowRefused, LogRewound, NoAnswer, PositionGone
from seriatim.journal.errors import EventLogDamaged, EventLogMismatch, HistoryTruncated
from seriatim.recorder.event_log import EventLog
from seriatim.recorder.event_log.position import LogPosition
from seriatim.recorder.event_log.record import NO_EVENTS, Events
from seriatim.recorder.follow.bus import BusFollower, VenueBus
from seriatim.recorder.follow.bus_request import BusRequest
from seriatim.recorder.follow.sources import Batch
from seriatim.schemas import FollowEnd
from seriatim.services._loading import new_machine
from seriatim.services._machine import ServiceMachine
from seriatim.services._runner import Phase, Runner
from seriatim.services._sender import ProbeAck
from seriatim.services._service import Service
from seriatim.services._snapshot_store import SnapshotStore
from seriatim.services._snapshotter import Snapshotter

log = Log("seriatim.service")

IDLE_S = 1.0
"""The longest wait for a batch. An idle copy notices a lost session or a due snapshot within this time."""
IDLE_ADVANCE_NS = 3_600 * 10**9
"""Interval at which an idle copy's position, and so its snapshot, follows the ticks. Retention would overtake it."""
RETRY_S = 0.5
RECONNECT_S = 5.0
"""A client reconnects silently for this long. Then the runner logs the outage, and starts over."""
RECORDER_TIMEOUT_S = 2.0
"""Time for a connection to one recorder. It is short because a stop must wait for it."""
DRAIN_S, DRAIN_POLL_S = 1.0, 0.005
"""A stopping copy waits this long for the log to confirm its outputs."""
OUTAGES = AeronError, Disconnected, EventLogDamaged, EventLogMismatch, FileNotFoundError, NoAnswer
TEMPORARY_REFUSALS = FollowEnd.FAILED, FollowEnd.TOO_MANY


@dataclass(frozen=True, slots=True)
class CopySettings:
    """The settings of a copy. Without an `event_log`, it follows a recorder of `config`."""

    service_class: type[Service]
    store: SnapshotStore
    config: ClientConfig
    event_log: Path | None
    snapshot_interval_s: float


class ServiceCopy:
    """One copy of a service. Other threads may call `stop`, and read the public attributes."""

    def __init__(self, settings: CopySettings, takeover_ns: int) -> None:
        self.settings, self._takeover_ns = settings, takeover_ns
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
        self._unchecked_log = settings.event_log
        self._stopped = Event()

    def run(self) -> None:
        """Run until `stop`. If the log's history changes, start again from a snapshot that is on the new one.

        Raises ServiceFailed, PositionGone, and the errors for a user who may not read or publish.
        """
        store = self.settings.store
        while not self._stopped.is_set():
            machine, needed_seq = self._restore()
            start = machine.position
            try:
                self._run_machine(machine, needed_seq)
            except (FollowRefused, LogRewound, PositionGone) as error:
                reason = position_problem(error)
                if machine.position != start:
                    log.warning("service discards its state", service=machine.name, seq=machine.seq, reason=reason)
                elif store.restored is not None:
                    store.skip(store.restored, reason)
                elif isinstance(error, PositionGone):
                    raise missing_history(machine, store, error.seq) from None

    def stop(self) -> None:
        """Have `run` take a snapshot and return."""
        self._stopped.set()
        if (follower := self._follower) is not None:
            follower.stop()

    def _restore(self) -> tuple[ServiceMachine, int]:
        """Return a machine with the newest snapshot, and the first seq to claim."""
        store = self.settings.store
        machine = new_machine(self.settings.service_class, store.service)
        store.restored, snapshot = next(store.load(machine.service.snapshot_version), (None, None))
        log.info("service started", service=machine.name, snapshot=str(store.restored or "none"))
        if snapshot is None:
            return machine, machine.seq + 1
        machine.restore(snapshot)
        return machine, store.needed_seq(snapshot)

    def _run_machine(self, machine: ServiceMachine, needed_seq: int) -> None:
        settings, self.has_synced = self.settings, False
        with Snapshotter(machine, settings.store, settings.snapshot_interval_s, settings.event_log) as snapshotter:
            self.snapshotter = snapshotter
            while not self._stopped.is_set():
                self.runner = runner = Runner(machine, self._new_client, time.monotonic_ns, self._takeover_ns)
                try:
                    with closing(runner):
                        follower, self.outage = self._follow(machine), ""
                        if not self.has_synced:
                            snapshotter.claim(needed_seq)
                        self._serve(runner, follower, snapshotter)
                        return
                except (*OUTAGES, FollowRefused) as error:
                    if _is_permanent(error):
                        raise
                    self.outage = str(error)
                finally:
                    self._close_follower()
                self._stopped.wait(RETRY_S)
            if self.has_synced:
                snapshotter.take()

    def _serve(self, runner: Runner, follower: BusFollower, snapshotter: Snapshotter) -> None:
        while not self._stopped.is_set():
            wait_s = min(runner.turn() / 1e9, IDLE_S)
            if runner.phase is Phase.CLAIMING:
                runner.machine.check_user()
            if self._unchecked_log is not None and runner.sync_probe is not None:
                _check_same_venue(self._unchecked_log, runner.sync_probe)
                self._unchecked_log = None
            self.has_synced = self.has_synced or runner.phase in (Phase.ACTIVE, Phase.STANDBY)
            if self.has_synced:
                snapshotter.poll()
            if (batch := follower.wait(wait_s)) is not None:
                session = runner.machine.session
                self._apply(runner, batch, follower)
                if runner.machine.session != session and self.settings.event_log is None:
                    follower = self._follow(runner.machine)  # the recorder can now omit others' replies and outputs
            elif (position := follower.read_position) is not None:
                self._skip_ticks(runner.machine, position)
        self._drain(runner, follower, snapshotter)

    def _drain(self, runner: Runner, follower: BusFollower, snapshotter: Snapshotter) -> None:
        if self.has_synced:
            snapshotter.take()
        deadline = time.monotonic() + DRAIN_S
        while snapshotter.unconfirmed is not None and time.monotonic() < deadline:
            runner.turn()
            if (batch := follower.poll()) is None:
                time.sleep(DRAIN_POLL_S)
            else:
                self._apply(runner, batch, follower)
                snapshotter.poll()

    def _apply(self, runner: Runner, batch: Batch, follower: BusFollower) -> None:
        position = follower.position
        assert isinstance(batch, Events)
        assert position is not None
        self.is_executing, self.read_seq = True, runner.machine.seq
        runner.apply(batch, position)
        self.is_executing, self.has_pending_outputs = False, len(runner.machine.outputs) > 0

    def _skip_ticks(self, machine: ServiceMachine, position: LogPosition) -> None:
        self.read_seq, time_ns = position.seq, position.time_ns or 0
        if machine.position and (machine.position.time_ns or 0) + IDLE_ADVANCE_NS < time_ns < machine.next_timer_ns:
            machine.apply(NO_EVENTS, position)

    def _follow(self, machine: ServiceMachine) -> BusFollower:
        """Replace the follower. A recorder omits the messages that the machine would drop, with their acks."""
        self._close_follower()
        config = self.settings.config.current()
        config = replace(config, timeout_s=RECORDER_TIMEOUT_S * max(len(config.recorders), 1))
        bus, wanted = (
            VenueBus(None, self.settings.event_log, config),
            BusRequest(False, tuple(machine.topics), machine.session),
        )
        self._follower = bus.follow(machine.service.from_seq, machine.position, wanted)
        return self._follower

    def _close_follower(self) -> None:
        follower, self._follower = self._follower, None
        if follower is not None:
            follower.close()

    def _new_client(self, name: str, yields: bool) -> Client:
        return Client(replace(self.settings.config, reconnect_s=RECONNECT_S), name=name, yields=yields)


def _check_same_venue(folder: Path, probe: ProbeAck) -> None:
    """Raise ConfigError if an event log contradicts the node, before that gets outputs for another venue's inputs."""
    with EventLog(folder) as event_log, suppress(HistoryTruncated):
        if (record := event_log.at(probe.seq)) is not None and probe.time_ns not in record.events.rows["time_ns"]:
            raise ConfigError(f"the event log in {folder} is not that of the venue in --aeron-dir or --cluster")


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


def missing_history(machine: ServiceMachine, store: SnapshotStore, first_seq: int) -> PositionGone:
    """The error for a service that has neither its history nor a usable snapshot."""
    return PositionGone(
        f"service {machine.name} needs the log from seq {machine.service.from_seq}, but it was truncated before seq "
        f"{first_seq}. Put a recent snapshot of another copy, with snapshot_version "
        f"{machine.service.snapshot_version}, into {store.folder}. Or start a new service: give it an unused name, and "
        f"set its from_seq to {first_seq} or later",
        first_seq,
    )

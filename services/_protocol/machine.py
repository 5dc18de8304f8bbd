"""One copy's view of its service: the executor, the outputs that the log has not shown, and what the records say."""

import math
from collections.abc import Collection
from typing import NamedTuple

import numpy as np

from seriatim._core import bus
from seriatim.errors import ServiceFailed
from seriatim.recorder.event_log.position import LogPosition
from seriatim.recorder.event_log.record import Events
from seriatim.recorder.service_table import DENIED_OUTPUT, Callback
from seriatim.schemas import (
    Boolean,
    ManageService,
    ServiceAction,
    ServiceFailure,
    ServiceMark,
    ServiceSettled,
    ServiceStarted,
    ServiceState,
)
from seriatim.services._execution.executor import Executor, Failure, Slice, cut
from seriatim.services._execution.outputs import OutputQueue, Outputs, describe
from seriatim.services._execution.records import ServiceRecord, StateAssembler, encode_record
from seriatim.services._execution.sets import rebuild_sets
from seriatim.services._execution.snapshot_format import ServiceSnapshot, decode_snapshot
from seriatim.services._protocol.lookalikes import Lookalikes
from seriatim.services._service import TIME_NS_MAX, Service

NOTHING_SETTLED = ServiceSettled(
    seq=0,
    time=0,
    outputs=0,
    last_input=0,
    next_timer=0,
    hands_over=Boolean.FALSE,
    has_snapshots=Boolean.FALSE,
    has_sets=Boolean.FALSE,
)


class Restart(Exception):
    """The copy must start again, with a newer table and with what it has found in the log."""

    def __init__(self, *, snapshot: ServiceSnapshot | None = None, skip: Callback | None = None, stop: int = 0) -> None:
        super().__init__()
        self.snapshot, self.skip, self.stop = snapshot, skip, stop
        self.needs_table = not (snapshot or skip or stop)


class StoredState(NamedTuple):
    """A snapshot in the log."""

    seq: int
    time_ns: int
    """The time of its last part."""
    size_bytes: int


class ServiceMachine(Executor):
    """An executor that compares its outputs with the log's, and follows the service's records.

    A *frozen* machine executes nothing, but reads on. A *candidate* has a higher version than the log: it sends nothing
    until it has taken over, and takes the older version's outputs as given.

    With `stops_before`, it freezes before that failure.
    """

    def __init__(
        self,
        service: Service,
        name: str,
        user: str = "",
        skips: Collection[Callback] = (),
        stops: Collection[int] = (),
        *,
        stops_before: Failure | None = None,
    ) -> None:
        super().__init__(service, name, user, skips, stops)
        self.session_name, self.stops_before = bus.SERVICE_PREFIX + name, stops_before
        self.read_position: LogPosition | None = None
        self.outputs = OutputQueue(name, 0, Outputs([], []))
        self.rejects = b""
        """The reasons for which its outputs in the last batch were rejected, apart from the engine's."""
        self._outputs_at_freeze: OutputQueue | None = None
        self.is_retired = self.is_failure_logged = self._has_failure = False
        self.is_overtaken = False
        """True if it is frozen, and another copy has handled later inputs."""
        self.settled, self.settled_at_ns = NOTHING_SETTLED, 0
        self.unsettled_seq = 0
        """The last seq that a holder must settle."""
        self.hand_over_request: ServiceRecord | None = None
        """The pending request of a higher version."""
        self.needs_mark = False
        """True if the last start is the first of its version, or follows a snapshot that no mark has caused."""
        self.takes_snapshots = False
        self._returns_snapshots = True
        self._is_outdated = False
        """True for a candidate if the older version has handled inputs after its snapshot."""
        self.output_seq = 0
        """The seq of the last output that it has read."""
        self.mark_seq = self.marked_at_ns = 0
        self.last_snapshot: ServiceSnapshot | None = None
        self.is_snapshot_marked = False
        """True if a mark has caused `last_snapshot`, so that every copy has rebuilt its sets there."""
        self.snapshot_error: ServiceFailed | None = None
        """Set while `snapshot` fails."""
        self.stored = StoredState(0, 0, 0)
        self._restored_seq = self._restored_outputs = 0
        self.lookalikes: Lookalikes | None = Lookalikes(name, user)
        self._assembler = StateAssembler()

    @property
    def read_seq(self) -> int:
        """The last seq that was read or skipped."""
        return self.seq if self.read_position is None else self.read_position.seq

    @property
    def is_candidate(self) -> bool:
        """True until the log shows a start of its version, unless that is 1."""
        return max(self.log_version, 1) < self.version

    @property
    def can_take_over(self) -> bool:
        """For a candidate: true if it knows of each input whether the older version has handled it."""
        is_recomputed = not self._needs_snapshot and self.outputs.logged == self.settled.outputs
        return not self.is_frozen and (self._restored_seq > 0 or is_recomputed)

    @property
    def last_input(self) -> int:
        """The state has not changed after this seq."""
        return max(self.trigger_seq, self._restored_seq)

    def started(self, holder: str) -> bytes:
        """The command with which it becomes the holder."""
        seq, outputs, from_seq = self._restored_seq or self.settled.seq, self.outputs.logged, self.service.from_seq
        fields = ServiceStarted(logic_version=self.version, seq=seq, outputs=outputs, from_seq=from_seq, holder=holder)
        return encode_record(fields, "".join(f"{topic}\0" for topic in self.reserved).encode())

    @property
    def is_routine_start(self) -> bool:
        """True if outputs may follow that command at once. Otherwise a reject, or a skip before it, may come."""
        is_unusual = self.is_frozen or self._has_failure or self.hand_over_request is not None
        return self.log_version == self.version and not is_unusual

    def progress(self) -> ServiceSettled:
        """The record that settles all that it has executed, once the log has the outputs."""
        return ServiceSettled(
            seq=self.seq,
            time=(self.position and self.position.time_ns) or 0,
            outputs=self.outputs.computed,
            last_input=self.last_input,
            next_timer=int(min(self.next_timer_ns, TIME_NS_MAX)),
            hands_over=Boolean.TRUE if self.is_frozen else Boolean.FALSE,
            has_sets=Boolean.TRUE if self.has_sets else Boolean.FALSE,
            has_snapshots=Boolean.TRUE
            if self.has_timers or (self.has_snapshots and self._returns_snapshots)
            else Boolean.FALSE,
        )

    @property
    def awaited_timer_ns(self) -> float:
        """The time from which a standby expects the holder to fire a timer. Its own timer may be the wrong one."""
        if self.settled.seq and self.last_input <= self.settled.seq:
            holder_ns = self.settled.next_timer
            return max(self.next_timer_ns, math.inf if holder_ns == TIME_NS_MAX else holder_ns)
        return self.next_timer_ns

    def admit(self) -> None:
        """Accept that it acts on old inputs, also if another service has."""
        self.lookalikes = None

    def check_new(self, *, can_admit: bool) -> None:
        """Raise ConfigError if it has never sent anything, and seems to repeat the outputs of another service. A venue
        that records no services cannot admit one, so there only the name counts.
        """
        if self.lookalikes is not None and self.outputs:
            if not self.session:
                self.lookalikes.check_user(self.seq, can_admit=can_admit)
            if can_admit:
                is_exact = self.version == 1 and not self._context.timers.has_repeated
                self.lookalikes.check_outputs(self.outputs.pending().commands, self.seq, is_replay_exact=is_exact)

    def check_upgrade(self) -> None:
        """For a candidate: raise ServiceFailed if it could not continue the old version, or never hand over itself."""
        if self.stops_before is not None and not (
            self._restored_seq and (self._is_outdated or not self.handed_over_at_ns)
        ):
            raise self.stops_before.error  # otherwise that input is the old version's
        has_timers = self.has_timers or self._needs_snapshot
        if has_timers and self.settled.seq and not (self._restored_seq or self.mark_seq):
            raise lacks_snapshot(self)
        if self.snapshot() is None and self._restored_seq:
            raise drops_snapshot(self)

    @property
    def _needs_snapshot(self) -> bool:
        return self.settled.has_snapshots is Boolean.TRUE

    def denied(self) -> ServiceFailed:
        """Note that its user may not send the next output, and return the error."""
        number, (cause_seq, trigger_seq) = self.outputs.logged + 1, self.outputs.next_seqs
        (output,) = self.outputs.commands_from(number, 1)
        error = ServiceFailed(
            f"service {self.name} may not send its output {number}, {describe(output)}. "
            "Its user lacks the role or the right on that topic, or is disabled, or another service has reserved the "
            f"reply. Nothing is lost: correct that, and start it again. A kill switch on its session {self.session} "
            "discards the output",
            cause_seq,
        )
        self.failure = Failure(error, (cause_seq, DENIED_OUTPUT), trigger_seq)
        return error

    @property
    def is_frozen(self) -> bool:
        """True between `freeze` and `thaw`."""
        return self._outputs_at_freeze is not None

    def freeze(self) -> None:
        """Execute nothing after `position`."""
        if self._outputs_at_freeze is None:
            self._outputs_at_freeze = self.outputs.copy()

    def thaw(self) -> None:
        """Continue with the batch after `position`."""
        if self._outputs_at_freeze is not None:
            self.outputs, self._outputs_at_freeze, self.is_overtaken = self._outputs_at_freeze, None, False
            self.hand_over_request, self.read_position, self.settled = None, self.position, NOTHING_SETTLED

    def apply(self, batch: Events, position: LogPosition) -> None:
        """Read the next batch. Raises ServiceFailed, ServiceDiverged and Restart."""
        self.rejects = b""
        if self.stops_before is not None and not self.is_frozen and position.seq >= self.stops_before.trigger_seq:
            if batch.rows["seq"][0] < self.stops_before.trigger_seq:
                head, end, batch = cut(batch, position, self.stops_before.trigger_seq - 1)
                self.apply(head, end)
            self.freeze()
        for part in self._slices(batch, position):
            self._apply(part)

    def _apply(self, part: Slice) -> None:
        was_candidate, log_version, last_input = self.is_candidate, self.log_version, self.last_input
        for record in part.records:
            if isinstance(record.fields, ManageService):
                self._on_request(record, record.fields)
        computed = Outputs([], [])
        if not self.is_frozen:
            self.outputs.extend(computed := self._run(part), self._context.triggers)
            if part.has_events_to_settle or self.last_input > last_input:
                self.unsettled_seq = self.seq
        self.read_position = part.position
        self._confirm(part, is_candidate=was_candidate)
        for record in part.records:
            if not isinstance(record.fields, ManageService):
                self._on_record(record, log_version, is_candidate=was_candidate)
        if self.lookalikes is not None:
            if self.outputs.logged or self.log_version:
                self.admit()
            else:
                self.lookalikes.read(part.batch, computed.commands)

    def _confirm(self, part: Slice, *, is_candidate: bool) -> None:
        batch, outputs = part.batch, self.outputs
        if not batch.commands:
            return
        logged, numbers = self.logged_in(batch)
        self.output_seq = logged.seqs[-1] if numbers else self.output_seq
        if self.is_overtaken:
            return
        if is_candidate and not self._restored_seq:
            outputs.logged = numbers[-1] if numbers else outputs.logged
        elif is_candidate and numbers and numbers[-1] > self._restored_outputs:
            self.freeze()
            self.is_overtaken = self._is_outdated = True
        elif self.is_frozen and len(numbers) > len(outputs):
            count, self.is_overtaken = len(outputs), True
            outputs.confirm(Outputs(logged.commands[:count], logged.seqs[:count]), numbers[:count])
        else:
            outputs.confirm(logged, numbers)
        self.rejects += bus.message_rejects(np.ascontiguousarray(batch.rows), batch.commands, self.session)

    def _on_request(self, record: ServiceRecord, request: ManageService) -> None:
        match request.action:
            case ServiceAction.SKIP if (skip := (request.seq, request.callback)) not in self._dispatcher.skips:
                raise Restart(skip=skip)
            case ServiceAction.HAND_OVER if request.logic_version > self.version:
                self.hand_over_request, self.unsettled_seq = record, max(self.unsettled_seq, record.seq)
            case ServiceAction.RETIRE:
                self.is_retired = True
            case ServiceAction.ADMIT:
                self.is_retired = False
                self.admit()
            case _:
                pass

    def _on_record(self, record: ServiceRecord, log_version: int, *, is_candidate: bool) -> None:
        match record.fields:
            case ServiceStarted() as started:
                self._on_started(record, started, log_version, is_candidate=is_candidate)
            case ServiceSettled() as settled:
                self._on_settled(record, settled, is_candidate=is_candidate)
            case ServiceMark() if not self.is_frozen:
                self.unsettled_seq, self.mark_seq, self.marked_at_ns = record.seq, record.seq, record.time_ns
                if self.takes_snapshots and not is_candidate:
                    self.take_snapshot()
            case ServiceState() as state:
                self._on_state(record, state, is_candidate=is_candidate)
            case ServiceFailure() as failure:
                own, self._has_failure = self.stops_before and self.stops_before.callback, True
                self.is_failure_logged = (failure.seq, failure.callback) == own
            case _:
                pass

    def _on_started(
        self, record: ServiceRecord, started: ServiceStarted, log_version: int, *, is_candidate: bool
    ) -> None:
        if started.logic_version > self.version:
            raise replaced(self, started.logic_version, started.seq)
        if is_candidate and started.logic_version == self.version:
            if self._is_outdated or self._restored_seq not in (0, started.seq):
                raise Restart
            self.log_version = self.version  # also if it has frozen before a failure
        self.needs_mark = started.logic_version > log_version or self.settled.hands_over is Boolean.TRUE
        if self.hand_over_request is not None and self.hand_over_request.time_ns <= self.handed_over_at_ns:
            self.hand_over_request = None
        self.settled_at_ns, self.is_failure_logged, self._has_failure = 0, False, False
        if not self.is_frozen:
            self.unsettled_seq = record.seq

    @property
    def handed_over_at_ns(self) -> int:
        """The log time at which the frozen holder last logged anything; 0 unless the holder is frozen."""
        return self.settled_at_ns if self.settled.hands_over is Boolean.TRUE else 0

    def _on_settled(self, record: ServiceRecord, settled: ServiceSettled, *, is_candidate: bool) -> None:
        self.settled, self.settled_at_ns = settled, record.time_ns
        if self.hand_over_request and self.hand_over_request.seq <= settled.seq and not self.handed_over_at_ns:
            self.hand_over_request = None  # the holder has found it too old
        if is_candidate and not self._restored_seq:
            self.outputs.drop_settled(settled.seq)
        elif is_candidate:
            if settled.last_input > self._restored_seq:
                self.freeze()
                self._is_outdated = True
        elif settled.seq >= self._restored_seq and not self.is_overtaken:
            self.outputs.check_settled(settled.seq, record.seq)
        last_seq = self.seq if self.stops_before is None else self.stops_before.trigger_seq - 1
        self.is_overtaken |= self.is_frozen and settled.seq > last_seq

    def _on_state(self, record: ServiceRecord, state: ServiceState, *, is_candidate: bool) -> None:
        if self.settled_at_ns:
            self.settled_at_ns = record.time_ns
        if not state.bytes_left:
            self.stored = StoredState(state.seq, record.time_ns, state.bytes_before + len(record.trailer))
        if state.seq <= self._restored_seq:
            return
        if is_candidate:
            if (content := self._assembler.add(state, record.trailer)) is not None:
                raise Restart(snapshot=decode_snapshot(content)[1])
        elif not state.bytes_left and self.handed_over_at_ns and state.seq == self.settled.seq:
            self._on_stop(state.seq)

    def _on_stop(self, seq: int) -> None:
        """Other copies will start after this seq, with rebuilt sets. This one must go back if it has used its own."""
        if seq > self.seq:
            self._stops = sorted({seq, *self._stops}, reverse=True)
        elif seq not in self.stops and rebuild_sets(self.service):
            if self.last_input > seq:
                raise Restart(stop=seq)
            self.stops, self.has_sets = self.stops | {seq}, True

    def take_snapshot(self) -> None:
        """Set `last_snapshot`, or else `snapshot_error`."""
        try:
            self.last_snapshot, self.snapshot_error = self.snapshot(), None
        except ServiceFailed as error:
            self.snapshot_error = error
        else:
            self.is_snapshot_marked = self.seq == self.mark_seq
            self._returns_snapshots = self.last_snapshot is not None or self.position is None

    @property
    def agreed_snapshot(self) -> ServiceSnapshot | None:
        """`last_snapshot`, once the log shows that every copy continues as one would that starts from it."""
        if (snapshot := self.last_snapshot) is None:
            return None
        seq, is_confirmed = snapshot.position.seq, self.outputs.logged >= snapshot.logged + len(snapshot.pending.seqs)
        is_shared = not (self.log_version or self.settled.seq) or (
            seq <= self.settled.seq and (self.is_snapshot_marked or seq == self.stored.seq)
        )
        return snapshot if is_confirmed and is_shared else None

    def snapshot(self) -> ServiceSnapshot | None:
        snapshot, outputs = (
            super().snapshot(),
            self.outputs if self._outputs_at_freeze is None else self._outputs_at_freeze,
        )
        return snapshot and snapshot._replace(logged=outputs.logged, pending=outputs.pending())

    def restore(self, snapshot: ServiceSnapshot) -> None:
        self.outputs = OutputQueue(self.name, snapshot.logged, snapshot.pending)
        self._restored_seq, self._restored_outputs = snapshot.position.seq, self.outputs.computed
        self.marked_at_ns = snapshot.position.time_ns or 0
        super().restore(snapshot)


def replaced(machine: ServiceMachine, newer: int, seq: int) -> ServiceFailed:
    """The error of a copy whose version may no longer send."""
    return ServiceFailed(
        f"version {newer} of service {machine.name} has taken over after seq {seq}, and this copy has version "
        f"{machine.version}. Start it with the new code. To roll back, give the old code the logic_version "
        f"{newer + 1}",
        seq,
    )


def lacks_snapshot(machine: ServiceMachine) -> ServiceFailed:
    """The error of a candidate whose timers would be computed again."""
    return ServiceFailed(
        f"version {machine.version} of service {machine.name} cannot take over: with timers it needs a snapshot. "
        'First give the running version a `snapshot`, which may return b"", without a higher logic_version',
        machine.seq,
    )


def drops_snapshot(machine: ServiceMachine) -> ServiceFailed:
    """The error of a candidate that would inherit a state, and could not store it."""
    return ServiceFailed(
        f"version {machine.version} of service {machine.name} needs `snapshot` and `restore`, because the old version "
        'has a state. They may ignore it, and return b""',
        machine.seq,
    )


def retired(machine: ServiceMachine) -> ServiceFailed:
    """The error of a copy of a retired service."""
    text = f"service {machine.name} is retired. Stop starting it, or let it run again with `seriatim service admit`"
    return ServiceFailed(text, machine.seq)

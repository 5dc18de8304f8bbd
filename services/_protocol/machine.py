"""One copy's view of its service: the executor, the outputs that the log has not shown, and what the records say."""

from collections.abc import Collection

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
from seriatim.services._execution.records import ServiceRecord, StateAssembler
from seriatim.services._execution.sets import rebuild_sets
from seriatim.services._execution.snapshot_format import ServiceSnapshot, decode_snapshot
from seriatim.services._protocol.errors import Restart, replaced
from seriatim.services._protocol.lookalikes import Lookalikes
from seriatim.services._protocol.recorded_state import RecordedState
from seriatim.services._service import TIME_NS_MAX, Service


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
        self.is_overtaken = False
        """True if it is frozen, and another copy has handled later inputs."""
        self.recorded = RecordedState()
        self.unsettled_seq = 0
        """The last seq that a holder must settle."""
        self.takes_snapshots = False
        self._returns_snapshots = True
        self.is_outdated = False
        """True for a candidate if the older version has handled inputs after its snapshot."""
        self.output_seq = 0
        """The seq of the last output that it has read."""
        self.last_snapshot: ServiceSnapshot | None = None
        self.is_snapshot_marked = False
        """True if a mark has caused `last_snapshot`, so that every copy has rebuilt its sets there."""
        self.snapshot_error: ServiceFailed | None = None
        """Set while `snapshot` fails."""
        self.restored_seq = 0
        """The seq of the snapshot that it has started from; 0 for none."""
        self._restored_outputs = 0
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
        is_recomputed = not self.recorded.has_snapshots and self.outputs.logged == self.recorded.settled.outputs
        return not self.is_frozen and (self.restored_seq > 0 or is_recomputed)

    @property
    def last_input(self) -> int:
        """The state has not changed after this seq."""
        return max(self.trigger_seq, self.restored_seq)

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

    @property
    def is_failure_logged(self) -> bool:
        """True if the log has the failure of `stops_before`."""
        return self.stops_before is not None and self.recorded.failure == self.stops_before.callback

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
            self.read_position = self.position
            self.recorded.rewind()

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
        if is_candidate and not self.restored_seq:
            outputs.logged = numbers[-1] if numbers else outputs.logged
        elif is_candidate and numbers and numbers[-1] > self._restored_outputs:
            self.freeze()
            self.is_overtaken = self.is_outdated = True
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
                self.recorded.hand_over_request, self.unsettled_seq = record, max(self.unsettled_seq, record.seq)
            case ServiceAction.RETIRE:
                self.recorded.is_retired = True
            case ServiceAction.ADMIT:
                self.recorded.is_retired = False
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
                self.recorded.on_mark(record)
                self.unsettled_seq = record.seq
                if self.takes_snapshots and not is_candidate:
                    self.take_snapshot()
            case ServiceState() as state:
                self._on_state(record, state, is_candidate=is_candidate)
            case ServiceFailure() as failure:
                self.recorded.failure = failure.seq, failure.callback
            case _:
                pass

    def _on_started(
        self, record: ServiceRecord, started: ServiceStarted, log_version: int, *, is_candidate: bool
    ) -> None:
        if started.logic_version > self.version:
            raise replaced(self, started.logic_version, started.seq)
        if is_candidate and started.logic_version == self.version:
            if self.is_outdated or self.restored_seq not in (0, started.seq):
                raise Restart
            self.log_version = self.version  # also if it has frozen before a failure
        self.recorded.on_started(is_new_version=started.logic_version > log_version)
        if not self.is_frozen:
            self.unsettled_seq = record.seq

    def _on_settled(self, record: ServiceRecord, settled: ServiceSettled, *, is_candidate: bool) -> None:
        self.recorded.on_settled(record, settled)
        if is_candidate and not self.restored_seq:
            self.outputs.drop_settled(settled.seq)
        elif is_candidate:
            if settled.last_input > self.restored_seq:
                self.freeze()
                self.is_outdated = True
        elif settled.seq >= self.restored_seq and not self.is_overtaken:
            self.outputs.check_settled(settled.seq, record.seq)
        last_seq = self.seq if self.stops_before is None else self.stops_before.trigger_seq - 1
        self.is_overtaken |= self.is_frozen and settled.seq > last_seq

    def _on_state(self, record: ServiceRecord, state: ServiceState, *, is_candidate: bool) -> None:
        self.recorded.on_state(record, state)
        if state.seq <= self.restored_seq:
            return
        if is_candidate:
            if (content := self._assembler.add(state, record.trailer)) is not None:
                raise Restart(snapshot=decode_snapshot(content)[1])
        elif not state.bytes_left and self.recorded.handed_over_at_ns and state.seq == self.recorded.settled.seq:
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
            self.is_snapshot_marked = self.seq == self.recorded.mark_seq
            self._returns_snapshots = self.last_snapshot is not None or self.position is None

    @property
    def agreed_snapshot(self) -> ServiceSnapshot | None:
        """`last_snapshot`, once the log shows that every copy continues as one would that starts from it."""
        if (snapshot := self.last_snapshot) is None:
            return None
        seq, is_confirmed = snapshot.position.seq, self.outputs.logged >= snapshot.logged + len(snapshot.pending.seqs)
        is_shared = not (self.log_version or self.recorded.settled.seq) or (
            seq <= self.recorded.settled.seq and (self.is_snapshot_marked or seq == self.recorded.stored.seq)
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
        self.restored_seq, self._restored_outputs = snapshot.position.seq, self.outputs.computed
        self.recorded.marked_at_ns = snapshot.position.time_ns or 0
        super().restore(snapshot)

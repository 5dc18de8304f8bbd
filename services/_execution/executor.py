"""A service as a state machine: batches of the log go in, and outputs come out. It has no I/O and reads no clock."""

import inspect
from collections.abc import Callable, Collection, Iterator
from typing import NamedTuple, TypeVar

import numpy as np

from seriatim._core import bus
from seriatim._transport.session_claim import SESSION_NAME_BYTES_MAX
from seriatim.errors import ConfigError, ServiceFailed
from seriatim.recorder.event_log.position import LogPosition
from seriatim.recorder.event_log.record import Events
from seriatim.recorder.follow.messages import select_items
from seriatim.recorder.service_table import Callback
from seriatim.schemas import Publish, RejectReason, ServiceMark, ServiceStarted
from seriatim.services._execution.context import ACTIVE, Context
from seriatim.services._execution.dispatcher import Dispatcher, Stamp, callback_of, describe_input
from seriatim.services._execution.outputs import Outputs
from seriatim.services._execution.records import STATE, ServiceRecord, records_among, session_in
from seriatim.services._execution.sets import rebuild_sets
from seriatim.services._execution.snapshot_format import ServiceSnapshot
from seriatim.services._execution.timers import Timers
from seriatim.services._service import Service

T = TypeVar("T")

CALLBACKS = ("on_message", "on_event", "on_timer", "snapshot", "restore")
NAME_BYTES_MAX = SESSION_NAME_BYTES_MAX - len(bus.SERVICE_PREFIX)
SETTINGS_MAX = {"from_seq": 2**63 - 1, "snapshot_version": 2**63 - 1, "logic_version": 2**31 - 1}
PUBLISH = Publish.TEMPLATE_ID.to_bytes(2, "little")


class Failure(NamedTuple):
    """A callback that has raised, or that hangs."""

    error: ServiceFailed
    callback: Callback
    trigger_seq: int
    """The command at which it ran."""


class Slice(NamedTuple):
    """A part of a batch. Only its last record can change how the next commands are executed."""

    batch: Events
    position: LogPosition
    records: list[ServiceRecord]
    has_events_to_settle: bool
    """True if it has more than the acks of probes."""


class Executor:
    """Executes the service `name` of `user`, which is empty for the operator. Discard it after any error.

    It leaves out the callbacks in `skips`, and rebuilds the service's sets at each mark and after each of the `stops`.
    Raises ConfigError for an invalid service, and ServiceFailed if the service's code raises.
    """

    def __init__(
        self, service: Service, name: str, user: str = "", skips: Collection[Callback] = (), stops: Collection[int] = ()
    ) -> None:
        _check_service(service, name)
        self.service, self.name, self.user, self.topics = service, name, user, list(service.topics)
        self.version, self.reserved = service.logic_version, self.topics if service.reserves_replies else []
        self.has_events, self.has_snapshots = _overrides(service, "on_event"), _overrides(service, "snapshot")
        self.has_timers = _overrides(service, "on_timer")
        self.position: LogPosition | None = None
        """The last event that was executed."""
        self.log_version = 0
        """The version that may send at that position; 0 before the service's first record."""
        self.earlier_outputs = 0
        """The number of outputs before that version's first start, if it has executed that."""
        self.probe_seq = 0
        """The last probe or record of its session, apart from the parts of snapshots."""
        self.failure: Failure | None = None
        self.has_sets = False
        """True once it has rebuilt one."""
        self._is_denied = False
        """True if its user was not allowed to send its last output."""
        self.stops, self._stops = frozenset(stops), sorted(stops, reverse=True)
        self._context = Context(Timers(), 0)
        try:
            self._selection = bus.Selection(self.topics, 0)
        except (TypeError, ValueError) as error:
            raise ConfigError(f"the topics of service {name} are {service.topics!r}: {error}") from None
        self._dispatcher = Dispatcher(service, self._context, skips)

    @property
    def seq(self) -> int:
        """The last seq that was executed or skipped."""
        return self.service.from_seq - 1 if self.position is None else self.position.seq

    @property
    def session(self) -> int:
        """The service's session; 0 until the log has shown it."""
        return self._context.session

    @property
    def trigger_seq(self) -> int:
        """The command at which its last callback ran; 0 before the first."""
        return self._dispatcher.trigger_seq

    @property
    def next_timer_ns(self) -> float:
        """The earliest deadline; infinite without timers."""
        return self._context.timers.next_ns

    def execute(self, batch: Events, position: LogPosition) -> Outputs:
        """Run the callbacks for the next batch, and return their outputs."""
        outputs = Outputs([], [])
        for part in self._slices(batch, position):
            commands, seqs = self._run(part)
            outputs.commands.extend(commands)
            outputs.seqs.extend(seqs)
        return outputs

    def logged_in(self, batch: Events) -> tuple[Outputs, list[int]]:
        """This service's outputs in the batch that it has just executed, and their numbers."""
        seqs, numbers, commands = bus.logged_outputs(np.ascontiguousarray(batch.rows), batch.commands, self.session)
        return Outputs(commands, seqs), numbers

    def _slices(self, batch: Events, position: LogPosition) -> Iterator[Slice]:
        if not self.session:
            self._set_session(session_in(batch, self.name, self.user))
        probes = bus.probes(np.ascontiguousarray(batch.rows), batch.commands) if batch.commands else []
        for seq, _, sender, payload in probes:
            if sender == self.session and payload[2:4] != STATE:
                self.probe_seq = seq
        has_events_to_settle, records = len(batch) > len(probes), []
        for record in records_among(probes, self.session, self.name, self.user) if probes else ():
            records.append(record)
            if isinstance(record.fields, ServiceStarted | ServiceMark):
                head, end, batch = cut(batch, position, record.seq)
                yield Slice(head, end, records, has_events_to_settle)
                records = []
        if len(batch) or not probes:
            yield Slice(batch, position, records, has_events_to_settle)

    def _run(self, part: Slice) -> Outputs:
        context, batch = self._context, part.batch
        context.outputs, context.causes, context.triggers = [], [], {}
        while self._stops and self._stops[-1] <= part.position.seq and len(batch):
            if (seq := self._stops.pop()) >= batch.rows["seq"][0]:
                head, end, batch = cut(batch, part.position, seq)
                self._dispatch(head, end)
            self.has_sets |= rebuild_sets(self.service)
        self._dispatch(batch, part.position)
        for record in part.records[-1:]:
            if isinstance(started := record.fields, ServiceStarted) and started.logic_version > self.log_version:
                self.log_version, self.earlier_outputs = started.logic_version, started.outputs
                context.exchanges.is_limited = True
            elif isinstance(record.fields, ServiceMark):
                self.has_sets |= rebuild_sets(self.service)
        return Outputs(context.outputs, context.causes)

    def _dispatch(self, batch: Events, position: LogPosition) -> None:
        context, end_ns = self._context, position.time_ns or 0
        items = select_items(batch, self._selection, events=self.has_events)
        context.exchanges.own_replies = _once(self._own_replies, batch)
        own_stamps = _once(self._own_stamps, batch)
        if self.has_timers and (self._is_denied or RejectReason.OUTPUT_NOT_ALLOWED.value in batch.rows["reason"]):
            own_stamps()
        ACTIVE.context = context
        try:
            self._dispatcher.run(items, own_stamps, end_ns)
        except (Exception, SystemExit) as error:
            self.failure = self.failure_of(self._error(describe_input(context.cause), context.cause.seq, error))
            raise self.failure.error from error
        finally:
            ACTIVE.context = None
        context.exchanges.end_batch(end_ns)
        self.position = position

    def failure_of(self, error: ServiceFailed) -> Failure:
        """The failure of the current callback. Another thread may call this while that hangs."""
        return Failure(error, callback_of(self._context.cause), self.trigger_seq)

    def _own_stamps(self, batch: Events) -> list[Stamp]:
        rows, stamps = np.ascontiguousarray(batch.rows), []
        for seq, time_ns, is_trigger, is_denied in bus.own_commands(rows, batch.commands, self.session):
            self._is_denied = self._is_denied if is_denied is None else is_denied
            if is_trigger:
                stamps.append((seq, time_ns, not self._is_denied))
        return stamps

    def _own_replies(self, batch: Events) -> dict[int, int]:
        logged = zip(*self.logged_in(batch)[0], strict=True)
        return {seq: int.from_bytes(command[8:16], "little") for command, seq in logged if command[2:4] == PUBLISH}

    def _set_session(self, session: int) -> None:
        if session:
            self._context.session, self._selection = session, bus.Selection(self.topics, session)

    def snapshot(self) -> ServiceSnapshot | None:
        """The current state; None before the first batch, or if the service takes no snapshots."""
        if self.position is None or (data := self._call("snapshot", self.service.snapshot)) is None:
            return None
        if not isinstance(data, bytes | bytearray):
            raise ServiceFailed(
                f"snapshot of service {self.name} must return bytes, not {type(data).__name__}", self.seq
            )
        context = self._context
        return ServiceSnapshot(
            position=self.position,
            version=self.service.snapshot_version,
            data=bytes(data),
            session=context.session,
            timers=context.timers.single.in_order(),
            logged=0,
            pending=Outputs([], []),
            logic_version=self.log_version,
            repeating=tuple(context.timers.repeating_in_order()),
            is_denied=self._is_denied,
            exchanges=context.exchanges.save() if self.log_version else None,
        )

    def restore(self, snapshot: ServiceSnapshot) -> None:
        """Load a snapshot of the service's `snapshot_version`, before the first batch."""
        self.position, self.log_version = snapshot.position, snapshot.logic_version
        self._context.timers = Timers(snapshot.timers, snapshot.repeating)
        if snapshot.exchanges is not None:
            self._context.exchanges.load(snapshot.exchanges)
        self._stops = [seq for seq in self._stops if seq > self.seq]
        self._is_denied = snapshot.is_denied
        self._set_session(snapshot.session)
        self._call("restore", lambda: self.service.restore(snapshot.data))
        if snapshot.logic_version or self.seq in self.stops:
            self.has_sets |= rebuild_sets(self.service)

    def _call(self, name: str, callback: Callable[[], T]) -> T:
        try:
            return callback()
        except (Exception, SystemExit) as error:
            raise self._error(f"{name}, after seq {self.seq}", self.seq, error) from error

    def _error(self, where: str, seq: int, error: BaseException) -> ServiceFailed:
        return ServiceFailed(f"service {self.name} raised {error!r} in {where}. Fix its code, and start it again", seq)


def cut(batch: Events, position: LogPosition, seq: int) -> tuple[Events, LogPosition, Events]:
    """The events up to `seq`, of which there must be some, their end, and the later events."""
    if (count := int(batch.rows["seq"].searchsorted(np.uint64(seq), "right"))) < len(batch):
        seq, time_ns, index = batch.rows[["seq", "time_ns", "index"]][count - 1].tolist()
        position = position._replace(
            seq=seq, time_ns=time_ns, event_index=None if position.event_index is None else index
        )
    return batch.where(slice(count)), position, batch.where(slice(count, None))


def _once(read: Callable[[Events], T], batch: Events) -> Callable[[], T]:
    results: list[T] = []

    def result() -> T:
        if not results:
            results.append(read(batch))
        return results[0]

    return result


def _overrides(service: Service, callback: str) -> bool:
    return getattr(getattr(service, callback), "__func__", None) is not getattr(Service, callback)


def check_name(name: str) -> None:
    """Raise ConfigError for an invalid service name."""
    if not (isinstance(name, str) and name.isprintable() and 0 < len(name.encode()) <= NAME_BYTES_MAX):
        raise ConfigError(f"{name!r} is not a valid service name: it must be one line of 1 to {NAME_BYTES_MAX} bytes")


def _check_service(service: Service, name: str) -> None:
    if not isinstance(service, Service):
        raise ConfigError(f"{type(service).__name__} is not a subclass of seriatim.Service")
    check_name(name)
    if isinstance(service.topics, str) or not isinstance(service.topics, Collection):
        raise ConfigError(f"the topics of service {name} are {service.topics!r}; they must be a list of texts")
    for setting, limit in SETTINGS_MAX.items():
        if type(value := getattr(service, setting)) is not int or not 0 < value <= limit:
            raise ConfigError(f"{setting} of service {name} is {value!r}; it must be a whole number from 1 to {limit}")
    if type(service.reserves_replies) is not bool or (service.reserves_replies and not service.topics):
        raise ConfigError(f"reserves_replies of service {name} must be True or False, and True needs `topics`")
    deferred = inspect.iscoroutinefunction, inspect.isgeneratorfunction, inspect.isasyncgenfunction
    for callback in CALLBACKS:
        if any(is_deferred(getattr(service, callback)) for is_deferred in deferred):
            raise ConfigError(f"{callback} of service {name} must be a plain method, without async or yield")

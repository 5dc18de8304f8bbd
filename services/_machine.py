"""A service as a state machine: batches of the log go in, and outputs come out. It has no I/O and reads no clock.

A timer's callback sees its deadline as the time, and timestamps never decrease. So any event at or after the deadline
can fire it, and the result does not depend on how the log is cut into batches.
"""

import inspect
from collections.abc import Callable, Collection
from typing import NamedTuple, TypeVar

import numpy as np

from seriatim._core import bus
from seriatim._transport.session_claim import SESSION_NAME_BYTES_MAX
from seriatim.auth.users import user_label
from seriatim.client._messages import SequencedMessage
from seriatim.errors import ConfigError, ServiceFailed
from seriatim.recorder.event_log.position import LogPosition
from seriatim.recorder.event_log.record import Events
from seriatim.recorder.follow.messages import Item, select_items
from seriatim.services._context import ACTIVE, Context
from seriatim.services._outputs import OutputQueue, Outputs
from seriatim.services._service import Service
from seriatim.services._timers import Timer, Timers

T = TypeVar("T")

CALLBACKS = ("on_message", "on_event", "on_timer", "snapshot", "restore")
NAME_BYTES_MAX = SESSION_NAME_BYTES_MAX - len(bus.SERVICE_PREFIX)


class ServiceSnapshot(NamedTuple):
    """All that a copy needs to continue after `position`."""

    position: LogPosition
    version: int
    data: bytes
    session: int
    timers: list[Timer]
    logged: int
    pending: Outputs


class ServiceMachine:
    """One copy of the service `name` of `user`, which is empty for the operator. Discard it after any error.

    Raises ConfigError for an invalid service, and ServiceFailed if the service's code raises.
    """

    def __init__(self, service: Service, name: str, user: str = "") -> None:
        _check_service(service, name)
        self.service, self.name, self.session_name = service, name, bus.SERVICE_PREFIX + name
        self._user, self.topics = user_label(user), list(service.topics)
        self._has_events = getattr(service.on_event, "__func__", None) is not Service.on_event
        self.position: LogPosition | None = None
        """The last event that was applied."""
        self.outputs = OutputQueue(name, 0, Outputs([], []))
        self.rejects = b""
        """The reasons for which its messages in the last batch were rejected."""
        self._context = Context(Timers(), 0)
        self._other_user = ""
        """Another user who has run a service of this name before this one's first command."""
        try:
            self._selection = bus.Selection(self.topics, 0)
        except (TypeError, ValueError) as error:
            raise ConfigError(f"the topics of service {name} are {service.topics!r}: {error}") from None

    @property
    def seq(self) -> int:
        """The last seq that was applied or skipped."""
        return self.service.from_seq - 1 if self.position is None else self.position.seq

    @property
    def session(self) -> int:
        """The service's session; 0 until the log has shown it."""
        return self._context.session

    @property
    def next_timer_ns(self) -> float:
        """The earliest deadline; infinite without timers."""
        return self._context.timers.next_ns

    def apply(self, batch: Events, position: LogPosition) -> None:
        """Execute the next batch, which ends at `position`, and compare the outputs. Raises ServiceDiverged."""
        self.outputs.extend(self.execute(batch, position))
        self.outputs.confirm(*self.logged_in(batch))
        self.rejects = bus.message_rejects(np.ascontiguousarray(batch.rows), batch.commands, self._context.session)

    def execute(self, batch: Events, position: LogPosition) -> Outputs:
        """Run the callbacks for the next batch, and return their outputs without queueing them."""
        context = self._context
        if not context.session and batch.commands:
            self._find_session(batch.attribution)
        items = select_items(batch, self._selection, events=self._has_events)
        context.outputs, context.causes = [], []
        ACTIVE.context = context
        try:
            self._dispatch(items, position.time_ns or 0)
        except (Exception, SystemExit) as error:
            raise self._failure(_describe_input(context.cause), context.cause.seq, error) from error
        finally:
            ACTIVE.context = None
        self.position = position
        return Outputs(context.outputs, context.causes)

    def logged_in(self, batch: Events) -> tuple[Outputs, list[int]]:
        """This service's outputs in the batch that it has just executed, and their numbers."""
        rows = np.ascontiguousarray(batch.rows)
        seqs, numbers, commands = bus.logged_outputs(rows, batch.commands, self._context.session)
        return Outputs(commands, seqs), numbers

    def _dispatch(self, items: list[Item], end_ns: int) -> None:
        context, on_message, on_event = self._context, self.service.on_message, self.service.on_event
        timers = context.timers
        for item in items:
            if timers.next_ns <= item.time_ns:
                self._fire_timers(item.time_ns)
            context.cause = item
            if isinstance(item, SequencedMessage):
                on_message(item)
            else:
                on_event(item)
        self._fire_timers(end_ns)

    def _fire_timers(self, now_ns: int) -> None:
        context = self._context
        while context.timers.next_ns <= now_ns:
            timer = context.cause = context.timers.pop()
            self.service.on_timer(timer.name)

    def _find_session(self, attribution: bytes) -> None:
        for session, user, name in bus.service_sessions(attribution):
            if name != self.name:
                continue
            if user == self._user:
                self._set_session(session)
                return
            self._other_user = user

    def check_user(self) -> None:
        """Raise ConfigError if this service is new, and would repeat the outputs that it has sent as another user."""
        if self._other_user and not self._context.session and self.outputs:
            raise ConfigError(
                f"service {self.name} has run as {self._other_user}. As {self._user} it is a new service, and would "
                f"act on the old inputs again. Run it as {self._other_user}. Or give it an unused name, and set its "
                f"from_seq to {self.seq + 1} to skip them"
            )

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
        context, version = self._context, self.service.snapshot_version
        timers, logged, pending = context.timers.in_order(), self.outputs.logged, self.outputs.pending()
        return ServiceSnapshot(self.position, version, bytes(data), context.session, timers, logged, pending)

    def restore(self, snapshot: ServiceSnapshot) -> None:
        """Load a snapshot of the service's `snapshot_version`, before the first batch."""
        self.position, self._context.timers = snapshot.position, Timers(snapshot.timers)
        self.outputs = OutputQueue(self.name, snapshot.logged, snapshot.pending)
        self._set_session(snapshot.session)
        self._call("restore", lambda: self.service.restore(snapshot.data))

    def _call(self, name: str, callback: Callable[[], T]) -> T:
        try:
            return callback()
        except (Exception, SystemExit) as error:
            raise self._failure(f"{name}, after seq {self.seq}", self.seq, error) from error

    def _failure(self, where: str, seq: int, error: BaseException) -> ServiceFailed:
        return ServiceFailed(f"service {self.name} raised {error!r} in {where}. Fix its code, and start it again", seq)


def _describe_input(cause: Item | Timer) -> str:
    if isinstance(cause, Timer):
        return f"on_timer, for the timer {cause.name!r} of the input at seq {cause.seq}"
    if isinstance(cause, SequencedMessage):
        return f"on_message, for the message on {cause.topic!r} at seq {cause.seq}"
    return f"on_event, for the {type(cause.event).__name__} at seq {cause.seq}"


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
    for setting in ("from_seq", "snapshot_version"):
        if type(value := getattr(service, setting)) is not int or not 0 < value < 2**63:
            raise ConfigError(f"{setting} of service {name} is {value!r}; it must be a whole number from 1")
    deferred = inspect.iscoroutinefunction, inspect.isgeneratorfunction, inspect.isasyncgenfunction
    for callback in CALLBACKS:
        if any(is_deferred(getattr(service, callback)) for is_deferred in deferred):
            raise ConfigError(f"{callback} of service {name} must be a plain method, without async or yield")

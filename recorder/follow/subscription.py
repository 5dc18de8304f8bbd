"""Subscribes to published messages."""

import math
from collections import deque
from collections.abc import Sequence
from datetime import UTC, datetime, timedelta
from pathlib import Path
from typing import Generic, Literal, Protocol, Self, TypeAlias, TypeVar, cast, overload

from seriatim._common.closeable import Closeable
from seriatim._common.virtual import require_real_time
from seriatim._transport.state_query import NodeState
from seriatim.client._messages import SequencedMessage
from seriatim.config import ClientConfig, check_time
from seriatim.errors import ConfigError, PositionGone
from seriatim.journal import JournalClosed
from seriatim.recorder.event_log import Events, SequencedEvent
from seriatim.recorder.event_log.position import LogPosition
from seriatim.recorder.follow.arguments import EPOCH_MAX, SEQ_MAX, TIME_MAX, check_integer
from seriatim.recorder.follow.bus import BusFollower, VenueBus
from seriatim.recorder.follow.bus_request import BusRequest
from seriatim.recorder.follow.messages import Item, select_items

Start: TypeAlias = Literal["beginning", "now"] | int | datetime | LogPosition | None
T = TypeVar("T", bound=Item)

STEP_S = 0.5
"""Interval at which the position of a waiting subscription is brought up to date."""


class BusReader(Protocol):
    """The part of a `BusFollower` that a subscription uses."""

    @property
    def journal_id(self) -> str: ...

    @property
    def read_position(self) -> LogPosition | None: ...

    def wait(self, timeout_s: float) -> Events | None: ...

    def stop(self) -> None: ...

    def close(self) -> None: ...


class Bus(Protocol):
    """A real or simulated log; see `VenueBus`."""

    def monotonic(self) -> float: ...

    def end(self) -> NodeState: ...

    def follow(self, from_seq: int, after: LogPosition | None, wanted: BusRequest) -> BusReader: ...


class Inbox(Generic[T]):
    """The items of one batch that were not returned yet. `start` and `end` are the positions around the batch."""

    def __init__(self, items: Sequence[T], start: LogPosition | None, end: LogPosition | None) -> None:
        self._batch, self._start, self.end = items, start, end
        self.items = deque(items)

    @property
    def position(self) -> LogPosition | None:
        """The position before the next item."""
        if not (left := len(self.items)) or self.end is None:
            return self.end
        if left == len(self._batch):
            return self._start
        last = self._batch[-left - 1]
        index = last.index if isinstance(last, SequencedEvent) else None
        return self.end._replace(seq=last.seq, time_ns=last.time_ns, event_index=index)

    def take_all(self) -> list[T]:
        """Remove and return the items."""
        items, self.items = list(self.items), deque()
        return items


class Subscription(Closeable, Generic[T]):
    """The result of `subscribe`: an endless iterator, and a context manager. Only `stop` is thread-safe."""

    def __init__(
        self, bus: Bus, topics: Sequence[str], *, start: Start = "beginning", events: bool = False, recipient: int = 0
    ) -> None:
        self._bus, self._events = bus, events
        self._wanted = BusRequest(not events, tuple(topics), recipient, _time_ns(start))
        try:
            self._selection = self._wanted.selection()
        except (TypeError, ValueError) as error:
            raise ConfigError(f"cannot subscribe to {topics!r}, with one topic per argument: {error}") from None
        self._is_stopped = self._is_closed = False
        self._is_from_oldest = start in (None, "beginning")
        end = bus.end() if start == "now" else NodeState(self._first_seq(start) - 1)
        self._from_seq = end.seq + 1
        first = LogPosition("", end.seq, *end.stamp) if end.seq and end.stamp else None
        if isinstance(start, LogPosition):
            first = start
        reader = self._open(first)
        if first is None and end.seq:
            first = LogPosition("", end.seq, EPOCH_MAX, None)  # with the last epoch and no time, it is on every history
        if first is not None and start == "now":
            first = first._replace(journal_id=reader.journal_id)
        self._inbox: Inbox[T] = Inbox([], None, first)
        self._reader: BusReader | None = reader

    def _first_seq(self, start: Start) -> int:
        if self._is_from_oldest or isinstance(start, datetime | LogPosition):
            return 1
        if not hasattr(start, "__index__"):
            raise ConfigError(f"start is {start!r}; it must be 'beginning', 'now', a seq, a datetime or a LogPosition")
        return check_integer("start", start, 1, SEQ_MAX)

    def _open(self, after: LogPosition | None) -> BusReader:
        wanted = self._wanted if after is None else self._wanted._replace(from_time_ns=0)
        while True:
            try:
                return self._bus.follow(self._from_seq, after, wanted)
            except PositionGone as gone:
                if after is not None or not self._is_from_oldest or gone.seq <= self._from_seq:
                    raise
                self._from_seq = gone.seq

    @property
    def position(self) -> LogPosition | None:
        """The `start` at which another subscription continues after the last item that was returned. It also advances
        while this one waits on a quiet topic. It is None until the log's beginning, or a start time, has been read.
        """
        return self._inbox.position

    def receive(self, timeout_s: float | None = None) -> T | None:
        """Wait for the next item; None after `timeout_s`, or once `stop` is called."""
        return self._inbox.items.popleft() if self._fill(timeout_s) else None

    def receive_many(self, timeout_s: float | None = None) -> list[T]:
        """Wait for the next batch of items; empty after `timeout_s`, or once `stop` is called."""
        return self._inbox.take_all() if self._fill(timeout_s) else []

    def __iter__(self) -> Self:
        return self

    def __next__(self) -> T:
        if (self._inbox.items and not self._is_stopped) or self._fill(None):
            return self._inbox.items.popleft()
        raise StopIteration

    def _fill(self, timeout_s: float | None) -> bool:
        """Return True once there is an item."""
        if self._is_closed:
            raise JournalClosed("this subscription is closed")
        left_s = checked_timeout(timeout_s)
        deadline = self._bus.monotonic() + left_s
        while not (self._inbox.items or self._is_stopped):
            self._read(min(left_s, STEP_S))
            if (left_s := deadline - self._bus.monotonic()) <= 0:
                break
        return bool(self._inbox.items) and not self._is_stopped

    def _read(self, timeout_s: float) -> None:
        start = self._inbox.end
        self._reader = reader = self._reader or self._open(start)
        try:
            batch = reader.wait(timeout_s)
            items = [] if batch is None else select_items(batch, self._selection, events=self._events)
            end = reader.read_position or start
            if start is None and end is not None and (from_ns := self._wanted.from_time_ns):
                items = [item for item in items if item.time_ns >= from_ns]
                end = end if (end.time_ns or 0) >= from_ns else None
            self._inbox = Inbox(cast("list[T]", items), start, end)
        except BaseException:  # the reader may be past a batch that was not stored, as after Ctrl-C
            self._reader = None
            reader.close()
            raise

    def stop(self) -> None:
        """End the iteration, and any wait. May be called from any thread."""
        self._is_stopped = True
        if (reader := self._reader) is not None:
            reader.stop()

    def close(self) -> None:
        """Release all resources; `position` stays. Idempotent."""
        self._is_stopped = self._is_closed = True
        reader, self._reader = self._reader, None
        if reader is not None:
            reader.close()


def checked_timeout(timeout_s: float | None) -> float:
    """A timeout in seconds; infinite for None. Raises ConfigError."""
    if timeout_s is None:
        return math.inf
    check_time("timeout_s", timeout_s, positive=False)
    return timeout_s


def _time_ns(start: Start) -> int:
    if not isinstance(start, datetime):
        return 0
    if start.utcoffset() is None:
        raise ConfigError(f"the start {start} has no time zone; add one, such as tzinfo=datetime.UTC")
    microseconds = (start - datetime.fromtimestamp(0, UTC)) // timedelta(microseconds=1)
    return min(max(1_000 * microseconds + getattr(start, "nanosecond", 0), 1), TIME_MAX)


@overload
def subscribe(
    *topics: str,
    start: Start = "beginning",
    events: Literal[False] = False,
    journal: Path | str | None = None,
    log: Path | str | None = None,
    config: ClientConfig | None = None,
) -> Subscription[SequencedMessage]: ...
@overload
def subscribe(
    *topics: str,
    start: Start = "beginning",
    events: bool,
    journal: Path | str | None = None,
    log: Path | str | None = None,
    config: ClientConfig | None = None,
) -> Subscription[Item]: ...
def subscribe(
    *topics: str,
    start: Start = "beginning",
    events: bool = False,
    journal: Path | str | None = None,
    log: Path | str | None = None,
    config: ClientConfig | None = None,
) -> Subscription[SequencedMessage] | Subscription[Item]:
    """Receive each `SequencedMessage` of these topics once, in log order, also through failovers. Without topics,
    receive all messages and replies.

    Raises the errors of `follow`.

    Args:
        topics: Exact names.
        start: "beginning" (or None) for the oldest retained message, "now" for those published after this call, a seq,
            a `datetime` with a time zone, or the `position` of an earlier subscription.
        events: Also receive every `SequencedEvent`, such as fills, in one order with the messages.
        journal: Read a node's journal on this host, in place of a recorder's stream.
        log: Read a recorder's event log on this host, in place of its stream or the journal.
        config: The venue, and a user with the role `observe`, or with these `read-topics`; by default a node on this
            machine. Beside `journal` or `log` it supplies the operator's key, and the node that defines "now".
    """
    require_real_time("use a blocking subscription", "use subscribe_async")
    return Subscription[Item](VenueBus(journal, log, config), topics, start=start, events=events)


def follow_bus(
    from_seq: int,
    *,
    after: LogPosition | None = None,
    journal: Path | str | None = None,
    log: Path | str | None = None,
    config: ClientConfig | None = None,
) -> BusFollower:
    """Follow all events and bus commands `after` a position, or else from `from_seq`. Internal: it feeds services."""
    return VenueBus(journal, log, config).follow(from_seq, after, BusRequest())

import asyncio
from collections.abc import Sequence
from typing import Any, Final, Generic, Literal, Self, TypedDict, TypeVar, final, type_check_only

from numpy.typing import NDArray

from seriatim._core.bus import Selection
from seriatim._transport.read_values import MessageFields, Position, StateFields, StreamOutput

__all__ = [
    "Batch",
    "Goal",
    "Lanes",
    "Link",
    "PacedLoad",
    "Read",
    "Request",
    "Session",
    "acknowledged",
    "encode_order",
    "load_link",
    "load_messages",
    "load_session",
]

_T_co = TypeVar("_T_co", covariant=True)

@type_check_only
class Logon(TypedDict):
    session: int
    epoch: int
    window: int
    next_in: int
    counts_from: int
    logic_version: int
    generation: int

@final
class Request:
    """A client call in progress. Only one thread may use it at a time."""

    @property
    def number(self) -> int:
        """The command number, available once the command has been sent."""
    def step(self) -> bool:
        """Advance without blocking. Returns True once `finish` will not block; call `finish` before other requests."""
    def wait(self) -> bool:
        """Block until the request is complete. Return True if the session has events, without consuming them."""
    def finish(self) -> bytearray | None:
        """Block until the request is complete, and return its events as EVENT rows, if there are any."""
    def cancel(self) -> None:
        """Abandon the request, and return its events to the session, even after `finish`."""

@final
class Read(Generic[_T_co]):
    """A read of a link, which continues in the background until `close`; see `client/src/reader.rs`."""

    @staticmethod
    def state(link: Link, what: str, symbol: str, timeout_s: float) -> Read[StateFields]: ...
    @staticmethod
    def query(
        link: Link,
        what: str,
        forms: Sequence[tuple[int, bytes, int, bytes]],
        freshness: str,
        timeout_s: float,
        has_no_deadline: bool,
    ) -> Read[tuple[int, bytes, bytearray]]:
        """A form is the oldest schema version that knows a request, the request, its proof's offset and its trailer.
        The output is the index of the form that was sent, the last header and the payload.
        """
    @staticmethod
    def history(
        link: Link, session: int, first: int, last: int, timeout_s: float
    ) -> Read[tuple[int, bytes, bytes] | Literal[True]]:
        """The outputs are epochs with their rows and commands, and then True."""
    @staticmethod
    def follow(
        link: Link, content: str, start: Position, timeout_s: float, has_long_timeouts: bool
    ) -> Read[StreamOutput]: ...
    @staticmethod
    def subscribe(
        link: Link,
        selection: Selection,
        with_events: bool,
        is_private: bool,
        from_time_ns: int,
        start: Position,
        timeout_s: float,
    ) -> Read[StreamOutput]: ...
    @property
    def id(self) -> int: ...
    @property
    def is_ready(self) -> bool:
        """True if `take` has an output or an error."""
    def poll(self) -> _T_co | None:
        """Receive without blocking, check the timeout, and `take`."""
    def take(self) -> _T_co | None:
        """Return the next output, or raise the error that follows the last one."""
    def wait(self, timeout_s: float) -> bool:
        """Block until the read is ready or `Link.wake` is called, and return `is_ready`."""
    def status(self) -> tuple[int, str, bool, int | None, bytes]:
        """The fields of a stream's `StreamStatus`."""
    def acknowledge(self, seq: int, is_new: bool) -> None:
        """Name the request of an expected reply. `is_new` is False if an earlier command has published it."""
    def no_reply_error(self, topic: str, waited_s: float) -> Exception: ...
    def close(self) -> None: ...

@final
class Goal:
    """The condition that completes a request."""

    SEND: Final[Goal]
    EVENTS: Final[Goal]
    RESPONSE: Final[Goal]
    LOGON: Final[Goal]
    BATCH_CAPACITY: Final[Goal]
    ALL_RESPONSES: Final[Goal]
    OUTCOME: Final[Goal]
    READABLE: Final[Goal]
    DELIVERY: Final[Goal]

@final
class Lanes:
    """The requests and reads that tasks await on one link. Only the thread of `loop` may use it."""

    @property
    def loop(self) -> asyncio.AbstractEventLoop | None: ...
    @property
    def has_waits(self) -> bool: ...
    def bind(self, event_loop: asyncio.AbstractEventLoop) -> None:
        """Serve another loop, and cancel the requests of the tasks that the earlier one will never resume."""
    def completes_at_once(self, request: Request, /) -> bool:
        """Step a request that is in no lane, unless the task must yield, wait for its turn, or `bind` first."""
    def may_continue(self, is_complete: bool) -> bool:
        """True if a request is complete, and its task need not yield to the loop yet."""
    def join(self, request: Request, lane: tuple[Goal, float | None]) -> None: ...
    def step(self, request: Request) -> bool:
        """Like `Request.step`, but an unsent command waits for the earlier ones."""
    def suspend(self, request: Request, future: asyncio.Future[Any]) -> None:
        """Have a check complete the future when the request is complete or has failed."""
    def leave(self, request: Request) -> None: ...
    def join_read(self, read: Read[Any], future: asyncio.Future[Any]) -> None:
        """Have a check complete the future when the read is ready."""
    def leave_read(self, read: Read[Any]) -> None: ...
    def arm(self) -> None:
        """Make the link's descriptor readable when something arrives or a request times out."""
    def check(self) -> None:
        """Wake the tasks that can continue, and arm the descriptor for the others."""
    def wake_reads(self) -> None: ...
    def wake_all(self) -> None:
        """Check every request, after the link was closed."""

@final
class Batch:
    """Messages of one topic, whose acks are counted instead of queued. No method blocks."""

    def push(self, payload: object, /) -> Request | None:
        """Send a message, or return a request to finish before trying again. Raises the reject of an earlier one."""
    def all_responses(self) -> Request: ...
    def last_seq(self) -> int:
        """The result after `all_responses`. Raises CommandRejected."""
    def progress(self) -> tuple[str, int, int, int]:
        """A description, and the numbers of messages published, sent and rejected."""
    def end(self) -> None:
        """Leave the outstanding responses to the next poll."""

@final
class Session:
    """A session of a link. No method blocks; those that return a `Request` start one."""

    @property
    def slot(self) -> int: ...
    @property
    def next_number(self) -> int: ...
    @property
    def answered(self) -> int: ...
    @property
    def last_event(self) -> tuple[int, int]: ...
    @property
    def last_known_event(self) -> tuple[int, int]:
        """The newest event that the session knows of. Earlier ones may still await recovery."""
    @property
    def commands_by_path(self) -> tuple[int, int]: ...
    @property
    def has_unconfirmed(self) -> bool: ...
    @property
    def is_closed(self) -> bool: ...
    def logon(self) -> Logon: ...
    def set_credentials(self, credentials: list[bytes]) -> None:
        """Set the API keys that later logons name."""
    def log_on(self) -> Request: ...
    def logged_on(self) -> Request: ...
    def expect_reply(self, topic: str) -> Read[MessageFields]:
        """Begin to wait for the reply to a message that is sent afterwards."""
    def send(self, rows: NDArray[Any]) -> int | None:
        """Send COMMAND rows and return how many; None while the session is not logged on."""
    def send_encoded(self, commands: list[bytes]) -> tuple[int, int]: ...
    def command(
        self,
        message: object,
        key: str | bytes | None,
        key_life_s: float | None,
        next_in: int | None,
        awaits_response: bool,
        /,
    ) -> Request: ...
    def batch(self, topic: str, key: tuple[bytes, int] | None) -> Batch:
        """`key` is 16 bytes and their lifetime in nanoseconds. Raises ValueError for an invalid topic."""
    def events(self, limit: int, timeout_s: float, spans_outage: bool) -> Request:
        """Wait for events. With `spans_outage`, time without a logon does not count towards the timeout."""
    def all_responses(self) -> Request: ...
    def query(self, number: int) -> bool: ...
    def outcome(self, number: int, timeout_s: float) -> Request | None:
        """Query a command's outcome. Returns None if no command has had this number."""
    def delivered(self, timeout_s: float) -> Request:
        """Wait until the node has all commands. The session accepts no more, and must be closed afterwards."""
    def is_flushed(self) -> bool:
        """True if the session is logged on, and Aeron has accepted all commands."""
    def close(self) -> None: ...

@final
class Link:
    """A connection and its sessions. Any thread may use it."""

    READ: Final[type[Read[Any]]]
    """The class of its reads. A simulated link has another."""

    def __new__(cls, settings: tuple[Any, ...]) -> Self: ...
    waits: bool
    """False if a call fails instead of waiting for the node or for send capacity."""
    @property
    def is_forked(self) -> bool: ...
    @property
    def is_connected(self) -> bool: ...
    @property
    def connections(self) -> int: ...
    @property
    def address_changes(self) -> int:
        """Increases whenever `addresses` may have changed."""
    @property
    def is_on_fallback(self) -> bool: ...
    @property
    def relay(self) -> str | None: ...
    def update_relay(self, channel: str | None) -> tuple[bool, bool]:
        """Offer a new relay's channel, or None. Returns whether the link needs a relay, and whether it has one."""
    def open(self) -> bool:
        """Begin to connect. Returns False if it is open already."""
    def close(self) -> None: ...
    def reconfigure(self, settings: tuple[Any, ...]) -> None:
        """Adopt the channels, the key and the authorities in `settings`."""
    def addresses(self) -> tuple[Any, ...]:
        """The fields of `seriatim._transport.discovery.Addresses`."""
    def session(self, claim: object, last_event: tuple[int, int] | None) -> Session: ...
    def connected(self) -> Request: ...
    def reconnected(self, timeout_s: float) -> Request: ...
    def ready(self, timeout_s: float) -> list[int]:
        """The slots of the sessions that have something to read."""
    def set_early_outcomes(self, is_on: bool) -> None: ...
    def failed(self) -> list[int]:
        """The slots of the sessions whose next call raises."""
    def watch_reads(self) -> int | None:
        """Arm the descriptor for any news of the reads since `clear`, and return it; None if there is no read."""
    def watch_stream(self, stream: Read[StreamOutput]) -> None:
        """Arm the descriptor for the next poll of a stream."""
    def wake(self, read: Read[Any]) -> None:
        """End a read's wait, and make the descriptor readable."""
    def prefer_recorder(self, channel: str) -> None: ...
    def lanes(self) -> Lanes: ...
    def fileno(self) -> int: ...
    def clear(self) -> None:
        """Reset the readiness of `fileno()`."""

def acknowledged(response: bytes) -> tuple[int, bool]:
    """Read the events of a message's `call`. Returns its seq, and False if an earlier command may have published it.
    Raises CommandRejected or NoAnswer.
    """

def encode_order(order: object, key: object, key_life_s: object, next_in: object) -> bytes | None:
    """Encode a command as `Session.command` does. Returns None if it needs the Python encoder."""

def load_session(
    session: Session,
    rows: NDArray[Any],
    id_stride: int,
    window: int,
    seconds: float,
    latencies_ns: NDArray[Any],
    rate: int | None,
    is_hot: bool,
) -> tuple[int, int, int]:
    """Send the rows repeatedly, and time each response. Returns commands, fills and nanoseconds."""

def load_messages(
    session: Session,
    bodies: NDArray[Any],
    body_bytes: int,
    window: int,
    seconds: float,
    count_max: int,
    latencies_ns: NDArray[Any],
) -> tuple[int, int, int]:
    """Like `load_session`, for encoded messages of one length. Each use increments a message's last eight bytes."""

def load_link(
    sessions: Sequence[Session],
    rows: NDArray[Any],
    id_stride: int,
    window: int,
    seconds: float,
    latencies_ns: NDArray[Any],
) -> tuple[int, int, int]:
    """Like `load_session`, on several sessions of one link, which share `latencies_ns` equally."""

@final
class PacedLoad:
    """One open-loop load on the sessions of a link. Other threads may watch and stop it."""

    def __new__(cls) -> Self: ...
    @property
    def acked(self) -> int: ...
    def stop(self) -> None:
        """End the sending. `run` still waits for the commands in flight."""
    def run(
        self,
        sessions: Sequence[Session],
        rows: NDArray[Any],
        id_stride: int,
        first: int,
        count: int,
        rate: int,
        start_ns: int,
        seqs: NDArray[Any],
        acked_ns: NDArray[Any],
    ) -> tuple[int, int, list[int]]:
        """Send `count` commands of the cyclic flow from position `first`, and sample as many as the arrays hold. Times
        are those of `time.monotonic_ns`. Returns the commands sent, the last seq, and the event counts by kind.
        """

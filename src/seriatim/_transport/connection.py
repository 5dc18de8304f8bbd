"""How a client gets to a node: two Aeron streams, a challenge and a logon."""

import hashlib
import hmac
import math
import struct
import time
from collections.abc import Iterator
from contextlib import contextmanager, suppress
from dataclasses import dataclass
from typing import Any, Protocol, TypeVar

from seriatim._common.limits import DRIVER_TIMEOUT_MS, MEMBER_SILENCE_S
from seriatim._native import ffi, lib
from seriatim._transport.drivers import add_asleep_counter, check_accepted, driver_runs
from seriatim._transport.response_stream import Streams, new_correlation_id
from seriatim._transport.session_claim import Claim
from seriatim.aeron import Aeron, AeronError
from seriatim.auth.users import NAME_BYTES_MAX
from seriatim.config import INGRESS_STREAM, ClientConfig
from seriatim.errors import Disconnected, LogonRefused, NoAnswer, SessionExpired
from seriatim.schemas import (
    Boolean,
    Challenge,
    Disconnect,
    Durability,
    Event,
    Logon,
    RefusalReason,
    Refused,
    SessionOpened,
    decode,
)

T = TypeVar("T")

PROTOCOL_VERSION = 2
POLL_PAUSE_S = 0.0005
FRAGMENTS_PER_LOOK = 64
ASKED_AGAIN = 19, 20
"""Types of Aeron's counters of what was asked for again: in streams that a driver sends, and that it receives."""
STREAM = struct.Struct("<8xii")
"""Session and stream in the key of such a counter."""
FRAME_ALIGNMENT = 8


class NotLeader(NoAnswer):
    """A member of a cluster refused the connection. `leader` is the id of the leader, or 0 if it knows none."""

    def __init__(self, message: str, leader: int) -> None:
        super().__init__(message)
        self.leader = leader


@dataclass(frozen=True, slots=True)
class LoggedOn:
    """What a logon gave."""

    session: int
    epoch: int
    next_number: int
    window: int
    next_event: int
    """The number of the first event that it is told; 0 from a node that does not number them."""
    order_epoch: int
    """The epoch of the log, if a crash takes what was told; else 0."""
    takes_copies: bool
    """Whether it gets copies of what others are told."""
    next_in: int = 1
    """What its gateway expects next from its own client."""
    counts_from: int = 1
    """The event with which the count of its gateway began."""
    logic_version: int = 0
    """The rules under which its commands are executed; 0 from a node too old to report them."""

    def native(self) -> Any:
        """As the native session takes it."""
        names = [name for name, _ in ffi.typeof("seriatim_logon_t").fields]
        return ffi.new("seriatim_logon_t *", {name: getattr(self, name) for name in names})


class SessionConnection(Protocol):
    """What a session needs of the connection that it is logged on over: its own, or a link's."""

    def log_on(self, claim: Claim) -> LoggedOn:
        """Logs the session on."""
        ...

    def open_session(self, logon: LoggedOn, last_event: Any, session: Any) -> int:
        """Makes the native session after its first logon; gives the native result."""
        ...

    def resume_session(self, session: Any, logon: LoggedOn, trouble: Any) -> int:
        """Has the native session go on after another logon; gives the native result."""
        ...

    def is_alive(self) -> bool:
        """Whether the node is still there."""
        ...

    def heard_bytes(self) -> int:
        """How much has been read from the node."""
        ...

    def close(self) -> None:
        """The session is done with it."""
        ...


class Connection:
    """One client's streams to and from a node.

    Raises Disconnected if there is no driver, NoAnswer if no node answers, NotLeader if a follower does.
    """

    def __init__(
        self, config: ClientConfig, deadline: float = math.inf, ingress: str = "", attempt_s: float = math.inf
    ) -> None:
        """`deadline`, of the monotonic clock, for the logon too, should the config's timeout be later. `ingress`
        replaces the config's channel. `attempt_s` limits the wait for the challenge.
        """
        self._config = config
        self.ingress = ingress or config.ingress
        begin = time.monotonic()
        self._deadline = min(begin + config.timeout_s, deadline)
        self._patience_s = round(max(self._deadline - begin, 0.0), 1)
        with reaching():
            self._await_driver()
        try:
            self._aeron = Aeron(config.aeron_dir, name="seriatim-client", driver_timeout_ms=DRIVER_TIMEOUT_MS)
        except AeronError as error:
            raise Disconnected(f"no media driver: {error}. Start a node, or `seriatim driver`") from error
        try:
            with reaching():
                self._open(attempt_s)
        except BaseException:
            self.close()
            raise

    def _await_driver(self) -> None:
        # Aeron itself would wait for as long as a driver may be silent, whatever our own patience is.
        while not driver_runs(self._config.aeron_dir):
            if time.monotonic() > self._deadline:
                where, waited_s = self._config.aeron_dir, self._patience_s
                raise Disconnected(
                    f"no media driver in {where} (waited {waited_s} s); start a node, or `seriatim driver`"
                )
            time.sleep(POLL_PAUSE_S)

    def _open(self, attempt_s: float) -> None:
        config = self._config
        self._asleep = add_asleep_counter(self._aeron)
        streams = Streams(self._aeron, self.ingress, INGRESS_STREAM, config.egress)
        self._subscription, self._publication = streams.subscription, streams.publication
        limits = self._deadline, self._patience_s
        self._deadline, self._patience_s = min(limits, (time.monotonic() + attempt_s, attempt_s))
        self._wait(lambda: self._publication.is_connected, "no node listens on {ingress}; is it running?")
        self._offer(streams.connect(PROTOCOL_VERSION))
        self._nonce = bytes(self._await_message(Challenge, streams.correlation_id)[0].nonce)
        self._deadline, self._patience_s = limits

    def renew(self) -> None:
        """Its patience begins anew: it was made ahead of its logon."""
        self._patience_s = self._config.timeout_s
        self._deadline = time.monotonic() + self._patience_s

    def native(self) -> Any:
        """What the native session goes over."""
        with reaching():
            streams = {
                "client": self._aeron.pointer,
                "publication": self._publication.pointer,
                "subscription": self._subscription.pointer,
                "asleep": ffi.cast("int64_t *", self._asleep.address),
            }
            return ffi.new("seriatim_streams_t *", streams)

    def open_session(self, logon: LoggedOn, last_event: Any, session: Any) -> int:
        """The native session that has this connection for itself."""
        return lib.seriatim_session_new(self.native(), logon.native(), last_event, session)

    def resume_session(self, session: Any, logon: LoggedOn, trouble: Any) -> int:
        """The same after a connection before this one."""
        return lib.seriatim_session_resume(session, self.native(), logon.native(), trouble)

    def is_alive(self) -> bool:
        """Whether the node is still there at both ends."""
        try:
            return not self._aeron.closed and self._publication.is_connected and self._subscription.is_connected
        except AeronError:
            return False

    def heard_bytes(self) -> int:
        """How much has been read from the node; its heartbeats make it grow when nothing else does."""
        with reaching():
            return sum(image.position for image in self._subscription.images)

    def sent_again(self) -> tuple[int, int]:
        """How often either side has had to ask for something again that was lost, and how many bytes have got through.
        Raises AeronError."""
        publication, subscription = self._publication, self._subscription
        images = subscription.images
        counters = [counter for type_id in ASKED_AGAIN for counter in self._aeron.counters.find(type_id)]
        streams = {(publication.session_id, publication.stream_id)}
        streams |= {(image.session_id, subscription.stream_id) for image in images}
        times = sum(counter.value for counter in counters if STREAM.unpack_from(counter.key) in streams)
        return times, publication.position + sum(image.position for image in images)

    def try_out(self) -> int:
        """While nobody is logged on: sends what the node passes over, and takes the heartbeats that have come; gives
        how many. Raises AeronError."""
        self._publication.offer(Disconnect(session=0, session_epoch=0).encode())
        return self._subscription.poll(lambda *_: None, FRAGMENTS_PER_LOOK)

    def log_on(self, claim: Claim) -> LoggedOn:
        """Logs a session on. Raises LogonRefused, NoAnswer or Disconnected."""
        with reaching():
            return self._log_on(claim)

    def logon_message(self, correlation_id: int, claim: Claim) -> bytes:
        """A logon that answers this connection's challenge."""
        user = self._config.user
        logon = Logon(
            correlation_id=correlation_id,
            session=claim.session,
            proof=prove(self._config.key, self._nonce, claim, user),
            instance=claim.instance,
            resumes=Boolean.TRUE if claim.resumes else Boolean.FALSE,
            user=user,
        )
        return logon.encode() + claim.encode()

    def _log_on(self, claim: Claim) -> LoggedOn:
        correlation_id = new_correlation_id()
        self._offer(self.logon_message(correlation_id, claim))
        opened, event = self._await_message(SessionOpened, correlation_id)
        is_relaxed = event is not None and event.durability is Durability.RELAXED
        return LoggedOn(
            opened.session,
            opened.session_epoch,
            opened.next_number,
            opened.window,
            next_event=opened.next_event or 0,
            order_epoch=event.epoch if event is not None and is_relaxed else 0,
            takes_copies=opened.takes_copies is Boolean.TRUE,
            next_in=opened.next_in or 1,
            counts_from=opened.counts_from or 1,
            logic_version=opened.logic_version or 0,
        )

    def close(self) -> None:
        """Closes both streams, whatever has become of the driver."""
        with suppress(AeronError):
            self._aeron.close()

    def _wait(self, condition: Any, why: str) -> None:
        while not condition():
            check_accepted(self._aeron)
            if time.monotonic() > self._deadline:
                raise NoAnswer(why.format(ingress=self.ingress) + f" (waited {self._patience_s} s)")
            time.sleep(POLL_PAUSE_S)

    def _offer(self, message: bytes) -> None:
        self._wait(lambda: self._publication.offer(message) > 0, "the node on {ingress} does not read")

    def _await_message(self, kind: type[T], correlation_id: int) -> tuple[T, Event | None]:
        """The next message of that kind, and the header in front of it if it is an event's body."""
        found: list[tuple[T, Event | None]] = []
        heard_at = time.monotonic()

        def on_fragment(data: memoryview, _header: object) -> None:
            for event, message in frames(data):
                if isinstance(message, kind):
                    found.append((message, event))
                elif isinstance(message, Refused) and message.number == correlation_id:
                    raise self._refusal(message)
                elif isinstance(message, Challenge) and not message.correlation_id:
                    raise NoAnswer(f"the leader on {self.ingress} stepped down during the logon")

        def arrived() -> bool:
            nonlocal heard_at
            if self._subscription.poll(on_fragment, 1):  # what follows a logon belongs to the hot path
                heard_at = time.monotonic()
            elif kind is SessionOpened and self._config.members and time.monotonic() - heard_at > MEMBER_SILENCE_S:
                raise NoAnswer(f"the leader on {self.ingress} was lost during the logon")
            return bool(found)

        self._wait(arrived, f"the node on {{ingress}} sent no {kind.__name__}")
        return found[0]

    def _refusal(self, refused: Refused) -> LogonRefused | NotLeader:
        if refused.reason is not RefusalReason.NOT_LEADER:
            return refused_logon(refused.reason)
        state = f"follows member {refused.expected}" if refused.expected else "knows no leader"
        return NotLeader(f"the member on {self.ingress} {state}", refused.expected)


def refused_logon(reason: RefusalReason) -> LogonRefused:
    """What a client is told whose logon is refused."""
    error = SessionExpired if reason is RefusalReason.SESSION_EXPIRED else LogonRefused
    return error(REFUSALS.get(reason, reason.name.lower()), reason)


@contextmanager
def reaching() -> Iterator[None]:
    """What Aeron raises on the way to a node is Disconnected."""
    try:
        yield
    except AeronError as error:
        raise Disconnected(f"cannot reach the node: {error}") from error


def prove(key: bytes, nonce: bytes, claim: Claim, user: str) -> bytes:
    """The answer to a challenge: that we know the key, for this logon and no other."""
    logon = claim.session.to_bytes(4, "little") + claim.instance.to_bytes(8, "little") + bytes((claim.resumes,))
    name = user.encode("ascii").ljust(NAME_BYTES_MAX, b"\0")
    return hmac.digest(key, nonce + logon + name + claim.encode(), hashlib.sha256)


REFUSALS = {
    RefusalReason.UNSUPPORTED_VERSION: "the node speaks another version; install the same release on both sides",
    RefusalReason.LOGON_DENIED: "the key is not the node's, or not this user's; check user and key on both sides",
    RefusalReason.ANOTHER_USERS: "the session belongs to another user or tenant; log on with session 0 for a new one",
    RefusalReason.UNKNOWN_SESSION: "the node knows no such session; log on with session 0 for a new one",
    RefusalReason.SESSION_EXPIRED: "nobody was logged on to this session for too long; log on with session 0",
    RefusalReason.STALE_EPOCH: "another client has logged the session on since; this one is out",
    RefusalReason.TOO_MANY_SESSIONS: "the venue has opened as many sessions as it may",
    RefusalReason.SHARE_USED: "the user has opened as many sessions as there is room left for others; take up one",
    RefusalReason.SESSION_IN_USE: "another client is logged on to the session, and this logon yields",
    RefusalReason.NOT_FOR_OTHERS: "the user has no role `gateway`, or none that the other one has; see --users",
    RefusalReason.USER_DISABLED: "the user is disabled, or was removed from the list of users; the operator can "
    "enable it with `seriatim admin user enable`",
    RefusalReason.USER_NOT_LISTED: "the user is not in the node's list, and the node runs with --listed-users-only",
    RefusalReason.INTAKE_STOPPED: "the node's journal is full or was moved; see its log",
}


def messages(data: memoryview) -> Iterator[Any]:
    """The messages of one fragment of egress; an event gives its body."""
    return (message for _, message in frames(data))


def frames(data: memoryview) -> Iterator[tuple[Event | None, Any]]:
    """The frames of a message, with the header in front of each event's body. Copies, because the fragment goes
    away."""
    offset = 0
    copy = bytes(data)
    while offset < len(copy):
        message = decode(copy, offset)
        offset += message.encoded_length
        if isinstance(message, Event):
            yield message, decode(copy, offset)
            offset += message.body_length
        else:
            yield None, message
        offset = -(-offset // FRAME_ALIGNMENT) * FRAME_ALIGNMENT

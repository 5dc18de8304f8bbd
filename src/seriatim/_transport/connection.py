"""How a client gets to a node: two Aeron streams, a challenge and a logon."""

import hashlib
import hmac
import math
import time
from collections.abc import Iterator
from contextlib import contextmanager, suppress
from dataclasses import dataclass
from typing import Any, TypeVar

from seriatim._common.limits import DRIVER_TIMEOUT_MS, MEMBER_SILENCE_S
from seriatim._core.client import refusal_text
from seriatim._native import ffi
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

    def native(self) -> Any:
        """What the native session goes over."""
        with reaching():
            asleep = ffi.cast("void *", self._asleep.address)
            return ffi.new(
                "void *[]", [self._aeron.pointer, self._publication.pointer, self._subscription.pointer, asleep]
            )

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
    return (SessionExpired if reason is RefusalReason.SESSION_EXPIRED else LogonRefused)(refusal_text(reason), reason)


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

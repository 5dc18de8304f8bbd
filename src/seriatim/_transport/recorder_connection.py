"""A connection to a recorder's replay service, opened step by step so that the caller never blocks."""

import threading
import time
import weakref
from collections.abc import Callable, Iterator
from contextlib import contextmanager, suppress

from seriatim._common.limits import DRIVER_TIMEOUT_MS
from seriatim._core.waiter import Waiter
from seriatim._transport.drivers import check_accepted, cnc_inode_of, is_driver_running
from seriatim._transport.lookup import Lookup
from seriatim._transport.response_stream import Streams
from seriatim.aeron import Aeron, AeronError, FragmentAssembler, Header
from seriatim.aeron._waiter import attach_waiter
from seriatim.auth._follow_proof import PROTOCOL_VERSION, Request, proof_of
from seriatim.config import FOLLOW_STREAM, IPC, ClientConfig
from seriatim.errors import Disconnected
from seriatim.schemas import Challenge, CodecError, decode

FRAGMENTS_PER_POLL = 64
CONNECT_INTERVAL_S = 0.5
STEP_MIN_S, STEP_MAX_S, STEP_SHARE = 0.001, 0.05, 0.2
"""The pause between two steps of connecting: its bounds, and its share of the time spent so far."""

MakeRequest = Callable[[int, bytes], Request]
"""Builds a request from a correlation id and a proof."""

IDLE_TIMEOUT_S = 2.0
"""Idle time after which a pooled connection is discarded, because the recorder will soon close it."""
DISCOVERY_TIMEOUT_S = 2.0
"""Time for which a client without a configured recorder looks for one."""


def recorder_channel(config: ClientConfig) -> str:
    """The recorder channel of a client without `recorders`: the configured one, or else a local single node's ingress.
    Empty if there is none.
    """
    if config.recorder is not None:
        return config.recorder
    return config.ingress if config.ingress.startswith(IPC) and not config.members else ""


def signed_request(key: bytes, request: MakeRequest, correlation_id: int, nonce: bytes) -> bytes:
    """Encode a request with its proof."""
    return request(correlation_id, proof_of(key, nonce, request(correlation_id, bytes(32)))).encode()


class RecorderConnection:
    """A connection to one recorder. `sending` sends a request, and `poll` passes each message of the response to
    `on_message`, which may raise. After a complete response, `sending` can send another request over the same
    streams. Responses return on the same flow, or on `response_channel`. `tls_ca` encrypts UDP.
    `waiter` is woken when a response arrives.
    """

    stream_id, protocol_version = FOLLOW_STREAM, PROTOCOL_VERSION

    def __init__(
        self,
        aeron_dir: str,
        channel: str,
        response_channel: str | None,
        on_message: Callable[[memoryview], None],
        tls_ca: bytes | None,
        *,
        waiter: Waiter | None = None,
    ) -> None:
        self.waiter = waiter or Waiter()
        self._began_at = time.monotonic()
        self._aeron_dir, self.channel = aeron_dir, channel
        self._response_channel, self._tls_ca = response_channel, tls_ca
        self.on_message = on_message
        """The message handler. A query that reuses the connection replaces it."""
        this = weakref.proxy(self)  # a cycle would keep the waiter's descriptors open until a garbage collection
        self._assembler = FragmentAssembler(lambda data, header: this._on_fragment(data, header))  # noqa: PLW0108
        self._aeron: Aeron | None = None
        self.has_slow_lookup = False
        """True while it waits for a slow name lookup."""
        self.is_reached = False
        """True once a recorder has subscribed to the requests."""
        self.schema_version = 0
        """The recorder's schema version, once it has sent its challenge."""
        self._nonce = b""
        self._sender: int | None = None

    @classmethod
    def for_client(
        cls, config: ClientConfig, channel: str, on_message: Callable[[memoryview], None]
    ) -> "RecorderConnection":
        """Create a connection to one of a client's recorders."""
        return cls(
            config.aeron_dir, channel, None if channel.startswith(IPC) else config.egress, on_message, config.tls_ca
        )

    def sending(self, encode: Callable[[int, bytes], bytes]) -> Iterator[str]:
        """Connect if necessary, and send the request that `encode` makes of the correlation id and the challenge's
        nonce. Whenever it must wait, it yields the message to report if that wait times out. Raises Disconnected, and
        any error of `on_message`.
        """
        no_recorder = f"no recorder serves followers on {self.channel}"
        self._began_at = time.monotonic()
        try:
            if not self._nonce:
                while not is_driver_running(self._aeron_dir):
                    yield f"no media driver in {self._aeron_dir}"
                cnc_inode = cnc_inode_of(self._aeron_dir)
                for timeout_message in self._open(no_recorder):
                    yield timeout_message
                    if cnc_inode_of(self._aeron_dir) != cnc_inode:
                        raise Disconnected(f"the media driver in {self._aeron_dir} has stopped")
            streams = self._streams
            signed = encode(streams.correlation_id, self._nonce)
            while not streams.offer(signed):
                yield no_recorder
        except AeronError as error:
            raise Disconnected(f"cannot reach a recorder on {self.channel}: {error}") from error

    def _open(self, no_recorder: str) -> Iterator[str]:
        """Open both streams, and wait for the recorder's challenge."""
        lookup = Lookup(self.channel)
        self._aeron = aeron = Aeron(self._aeron_dir, name="seriatim-follower", driver_timeout_ms=DRIVER_TIMEOUT_MS)
        attach_waiter(aeron, self.waiter)
        yield no_recorder
        while True:
            while not lookup.is_done:
                self.has_slow_lookup = lookup.is_slow
                yield lookup.timeout_message
            self.has_slow_lookup = False
            self._streams = streams = Streams(aeron, lookup, self.stream_id, self._response_channel, self._tls_ca)
            while not (streams.publication.is_connected or lookup.has_changed()):
                yield no_recorder
            if streams.publication.is_connected:
                break
            streams.close()
            lookup = Lookup(self.channel)
        lookup.confirm()
        self.is_reached = True
        connect = streams.connect(self.protocol_version)
        resend_at = 0.0
        while not self._nonce:
            # Resend the Connect, because the recorder that read it may have died.
            if time.monotonic() > resend_at and streams.offer(connect):
                resend_at = time.monotonic() + CONNECT_INTERVAL_S
            yield f"the recorder on {self.channel} sent no challenge"
            check_accepted(aeron)
            self.poll()

    @property
    def step_s(self) -> float:
        """The time until the next step of `sending`. Nothing wakes a client when its request stream connects."""
        return min(max(STEP_SHARE * (time.monotonic() - self._began_at), STEP_MIN_S), STEP_MAX_S)

    @property
    def is_subscribed(self) -> bool:
        """True while a recorder is subscribed to the requests. Its response stream may take long to allocate."""
        with suppress(AeronError):
            return self.is_reached and self._streams.publication.is_connected
        return False

    @property
    def is_connected(self) -> bool:
        """True if the response stream is connected. Raises AeronError."""
        return self._streams.subscription.is_connected

    def poll(self) -> int:
        """Read the response stream, and return the fragment count. Raises AeronError, and any error of `on_message`."""
        fragments = self._streams.subscription.poll(self._assembler, FRAGMENTS_PER_POLL)
        if fragments == FRAGMENTS_PER_POLL:
            self.waiter.wake()
        if not self._nonce and self._aeron is not None:
            self._streams.flush()
        return fragments

    def _on_fragment(self, data: memoryview, header: Header) -> None:
        if self._sender in (None, header.session_id):  # ignore other recorders that send on the same stream
            for message in self._streams.messages_in(data):
                self._on_response(message, header)

    def _on_response(self, data: memoryview, header: Header) -> None:
        if self._sender is None:
            with suppress(CodecError):
                message = decode(data)
                if isinstance(message, Challenge):
                    self._sender, self._nonce = header.session_id, bytes(message.nonce)
                    self.schema_version = message.acting_version
                    return
        self.on_message(data)

    def close(self) -> None:
        """Close the connection. Idempotent."""
        if self._aeron is not None:
            self._aeron.close()
            self._aeron = None


class RecorderConnectionPool:
    """Idle recorder connections, which any thread may reuse: connecting takes longer than most responses."""

    def __init__(self) -> None:
        self._idle: list[tuple[float, RecorderConnection]] = []
        self._lock = threading.Lock()
        self.in_use: set[RecorderConnection] = set()
        """The connections of the queries in progress."""
        self._has_completed = False

    @contextmanager
    def watching(self) -> Iterator[list[int]]:
        """For the one thread that runs all of this pool's queries: yield descriptors, one of which is readable when
        the queries need a poll. There are none right after a response, which the next query may be waiting for.
        """
        connections, self._has_completed = [] if self._has_completed else list(self.in_use), False
        for connection in connections:
            connection.waiter.arm(connection.step_s)
        yield [connection.waiter.fileno() for connection in connections]
        for connection in connections:
            connection.waiter.clear()

    def acquire(self, channel: str, stream_id: int = FOLLOW_STREAM) -> RecorderConnection | None:
        """Return an idle connection to the server on `channel`, or None. Closes the unusable ones that it finds."""
        while True:
            with self._lock:
                expired_at = time.monotonic() - IDLE_TIMEOUT_S
                candidates = [
                    (at, idle)
                    for at, idle in self._idle
                    if (idle.channel, idle.stream_id) == (channel, stream_id) or at <= expired_at
                ]
                if not candidates:
                    return None  # other queries may still use the connections to other recorders
                since, connection = candidates[-1]
                self._idle.remove(candidates[-1])
            with suppress(AeronError):
                if since > expired_at and connection.is_connected:
                    return connection
            connection.close()

    def release(self, connection: RecorderConnection) -> None:
        """Add a connection whose response is complete."""
        with self._lock:
            self.in_use.discard(connection)
            self._has_completed = True
            self._idle.append((time.monotonic(), connection))

    @property
    def has_idle(self) -> bool:
        """True if there are connections."""
        return bool(self._idle)

    @property
    def has_expired(self) -> bool:
        """True if there are connections, and all have been idle for too long."""
        with self._lock:
            return bool(self._idle) and time.monotonic() - self._idle[-1][0] >= IDLE_TIMEOUT_S

    def close(self) -> None:
        """Close the idle connections. This call blocks. The pool stays usable."""
        with self._lock:
            idle, self._idle = self._idle, []
        for _, connection in idle:
            connection.close()

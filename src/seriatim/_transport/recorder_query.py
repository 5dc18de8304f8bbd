"""A query to a recorder, which is resent whenever its connection is lost."""

import struct
import time
from collections.abc import Callable, Iterator
from typing import Any

import numpy as np

from seriatim._common.limits import NODE_SILENCE_S
from seriatim._core.crc import crc32c
from seriatim._transport.discovery import ADDRESSES_POLL_S, Discovery
from seriatim._transport.driver_warnings import with_mtu_warning
from seriatim._transport.recorder_choice import STEP_MAX_S, RecorderChoice
from seriatim._transport.recorder_connection import (
    DISCOVERY_TIMEOUT_S,
    MakeRequest,
    RecorderConnection,
    RecorderConnectionPool,
    signed_request,
)
from seriatim._transport.state_query import SCHEMA_VERSION_MIN, NodeQuery
from seriatim.aeron import AeronError
from seriatim.auth._follow_proof import Request
from seriatim.config import ClientConfig
from seriatim.errors import Disconnected, FollowRefused, LogonRefused, NoAnswer, NoRecorder
from seriatim.schemas import CodecError, FollowEnd, FollowEnded, FollowPosition, RefusalReason, decode

RETRY_PAUSE_S = 0.05
FINAL_REASONS = {FollowEnd.DENIED, FollowEnd.NOT_ALLOWED, FollowEnd.UNSUPPORTED_VERSION, FollowEnd.FAILED}
"""The end reasons for which a retry would get the same response."""
SEQ_TRAILER, SEQ_MARK = struct.Struct("<8sQ"), b"reflects"
"""Names the seq that a response must reflect. It precedes a request's other trailer."""
Trailer = bytes | Callable[[int], bytes]
"""The bytes after a request, or a function that returns them for the recorder's schema version."""


def split_seq(trailer: bytes) -> tuple[int, bytes]:
    """Return the seq that a request's trailer names, or 0, and the rest of the trailer."""
    if trailer.startswith(SEQ_MARK) and len(trailer) >= SEQ_TRAILER.size:
        return SEQ_TRAILER.unpack_from(trailer)[1], trailer[SEQ_TRAILER.size :]
    return 0, trailer


class RecorderQuery:
    """A non-blocking query. `what` names the requested data in errors. `request` builds the request for each new
    connection, and may leave out data that has already arrived.

    A recorder must respond within `timeout_s`; if none is configured, one must subscribe within `DISCOVERY_TIMEOUT_S`.
    With a `pool`, the query borrows a connection until the response is complete.

    It fails over to the next recorder when one is unreachable, lacks the data, or lags because its member is down.

    A query that `is_current` reflects all that a cluster has acknowledged before it began: it first asks the leader for
    its seq. That takes a commit, so periodic queries do without it. With `asks_node`, it also asks a node that is not
    known as a cluster's: a `relaxed` one acknowledges commands before its journal has them.

    A recorder before `schema_version_min` is left, unless `older` has a conversion of the request, and its trailer.
    """

    def __init__(
        self,
        config: ClientConfig,
        what: str,
        request: MakeRequest,
        timeout_s: float,
        pool: RecorderConnectionPool | None = None,
        *,
        trailer: Trailer = b"",
        is_current: bool = False,
        asks_node: bool = False,
        schema_version_min: int = 0,
        older: tuple[Callable[[Any], Request], bytes] | None = None,
    ) -> None:
        self._asks_node, self._schema_version_min, self._older = asks_node, schema_version_min, older
        self._discovery, self._is_current = Discovery(config), is_current
        self._leader: NodeQuery | None = None
        self._seq = 0
        """The seq that the response must reflect."""
        self._end_seq: int | None = None
        """The end of the recorder's journal when the request reached it."""
        self._is_lagging = False
        """True if a recorder has taken the request, and was left because it had no current response."""
        self._pool, self._trailer = pool, trailer
        self._config, self._what, self._request, self._timeout_s = config, what, request, timeout_s
        self._responses: list[tuple[Any, memoryview]] = []
        self._connection: RecorderConnection | None = None
        self._connecting: Iterator[str] | None = None
        self._failure = "no connection has been attempted yet"
        self._retry_at = self._received_at = 0.0
        self._slow_channels: set[str] = set()
        """The recorders to which a new connection did not open in time."""
        self._choose_servers()
        self.start_timeout()

    def _choose_servers(self) -> None:
        addresses = self._discovery.addresses
        self._awaits_addresses = addresses.is_pending and self._discovery.learns_recorders and not addresses.recorders
        self._choice = RecorderChoice(self._discovery)
        if self._is_current and (addresses.is_cluster or self._asks_node) and addresses.recorders:
            self._leader = NodeQuery(self._config, self._discovery, self._pool)

    def start_timeout(self) -> None:
        """Set the deadline for the first response, counted from now."""
        self._started_at = time.monotonic()
        is_configured = self._config.recorder or self._config.recorders or self._discovery.learns_recorders
        self._deadline = self._started_at + (self._timeout_s if is_configured else DISCOVERY_TIMEOUT_S)

    @property
    def is_in_flight(self) -> bool:
        """True if the request is sent and its response has not ended."""
        return self._connection is not None and self._connecting is None

    @property
    def schema_version(self) -> int:
        """The schema version of the connected recorder; 0 without one."""
        return 0 if self._connection is None else self._connection.schema_version

    def poll(self) -> list[tuple[Any, memoryview]]:
        """Advance without blocking, and return the messages that have arrived, each with its payload. A FollowEnded is
        the last message of a response; a poll after it resends the request. Raises NoAnswer and FollowRefused.
        """
        now = time.monotonic()
        if now < self._retry_at or not self._has_addresses(now) or not self._has_seq(now):
            return []
        try:
            if self._connection is None or self._connecting is not None:
                self._connect(now)
            elif self._connection.poll():
                self._received_at = now
            elif now - self._received_at > NODE_SILENCE_S or not self._connection.is_connected:
                self._is_lagging = self._connection.is_connected
                self.retry("the connection was lost")
            if self._connection is not None and self._choice.is_overdue(now, self._connection):
                self._is_lagging |= self.is_in_flight
                if not self.is_in_flight:
                    self._slow_channels.add(self._connection.channel)
                self.retry(
                    f"the recorder on {self._connection.channel} is lagging" if self.is_in_flight else self._failure
                )
        except (AeronError, Disconnected) as error:
            self.retry(str(error))
        if now > self._deadline and not self.is_in_flight:
            is_found = self._connection is not None and self._connection.is_subscribed
            if not is_found or now > self._started_at + self._timeout_s:
                raise self.timeout_error()
        responses, self._responses = self._responses, []
        return responses

    def _has_addresses(self, now: float) -> bool:
        """Return False while a client without a recorder waits for a member to name them."""
        if self._awaits_addresses:
            self._discovery.start()
            self._choose_servers()
        if self._awaits_addresses:
            self._failure = "none is configured, and no node responds that could name one"
            self._retry_at = now + ADDRESSES_POLL_S
            if now > self._deadline:
                raise self.timeout_error()
        return not self._awaits_addresses

    def _has_seq(self, now: float) -> bool:
        """Advance the query to the leader. Return True once a recorder can be asked."""
        if self._leader is None:
            return True
        try:
            state = self._leader.poll()
        except LogonRefused as error:
            self.close()
            is_denied = error.reason == RefusalReason.LOGON_DENIED
            raise FollowRefused(str(error), FollowEnd.DENIED if is_denied else FollowEnd.NOT_ALLOWED) from None
        if state is not None:
            self._leader, self._seq, self._choice = None, state.seq, RecorderChoice(self._discovery)
            self._deadline = max(self._deadline, now + DISCOVERY_TIMEOUT_S)
        elif now > self._started_at + self._timeout_s:
            raise self.timeout_error()
        return state is not None

    def wait(self) -> None:
        """Block until the next poll is due, for at most 50 ms."""
        if self._leader is not None:
            self._leader.wait()
        elif self._connection is None:
            time.sleep(max(self._retry_at - time.monotonic(), 0.0))
        else:
            self._connection.waiter.wait(STEP_MAX_S if self.is_in_flight else self._connection.step_s)

    def _take_idle_connection(self, pool: RecorderConnectionPool) -> None:
        """Stop connecting if another query has released a connection to a slow recorder. On a busy machine, open
        connections still work when new ones time out.
        """
        for channel in self._slow_channels:
            if (connection := pool.acquire(channel)) is not None:
                self.close()
                self._slow_channels.remove(channel)
                self._choice.return_to(channel)
                self._use(connection)
                return

    def _use(self, connection: RecorderConnection) -> Iterator[str]:
        """Begin to send the request over `connection`, and return the iterator that drives the attempt."""
        connection.on_message = self._on_message
        self._connection = connection
        if self._pool is not None:
            self._pool.in_use.add(connection)
        self._connecting = connection.sending(self._encode)
        return self._connecting

    def _encode(self, correlation_id: int, nonce: bytes) -> bytes:
        self._end_seq = None
        seq = SEQ_TRAILER.pack(SEQ_MARK, self._seq) if self._seq and self.schema_version >= SCHEMA_VERSION_MIN else b""
        request = self._request
        trailer = self._trailer(self.schema_version) if callable(self._trailer) else self._trailer
        if self._older is not None and self.schema_version < self._schema_version_min:
            convert = self._older[0]
            request, trailer = (lambda *fields: convert(self._request(*fields))), self._older[1]
        return signed_request(self._config.key, request, correlation_id, nonce) + seq + trailer

    def _connect(self, now: float) -> None:
        if self._pool is not None:
            self._take_idle_connection(self._pool)
        if (steps := self._connecting) is None:
            channel = self._choice.channel
            if not channel:
                setting = (
                    "`recorder` of each member in the cluster file" if self._config.members else "ClientConfig.recorder"
                )
                self._failure = f"none is configured ({setting})"
                if self._discovery.learns_recorders:
                    self._failure += ", and no node names one to this user and key"
                raise self.timeout_error()
            idle = self._pool.acquire(channel) if self._pool is not None else None
            steps = self._use(idle or RecorderConnection.for_client(self._config, channel, self._on_message))
        timeout_message = next(steps, None)
        if 0 < self.schema_version < self._schema_version_min and self._older is None:
            self._leave_old_recorder()
        elif timeout_message is None:
            self._connecting, self._received_at = None, now
            self._deadline = max(self._deadline, self._started_at + self._timeout_s)
        else:
            self._failure = timeout_message

    def _leave_old_recorder(self) -> None:
        reason = f"the recorder on {self._choice.channel} is too old to serve {self._what}; upgrade it"
        if not self._choice.should_ask_others(self._choice.channel):
            raise FollowRefused(reason, FollowEnd.UNSUPPORTED_VERSION)
        self.retry(reason)

    def _on_message(self, data: memoryview) -> None:
        if self._connection is None:
            return  # an earlier message of this poll has closed the connection
        data = memoryview(bytes(data))  # Aeron's buffer is valid only during this call
        try:
            message: Any = decode(data)
        except CodecError:
            return
        self._deadline = time.monotonic() + self._timeout_s  # the recorder is alive, though it may lag
        if isinstance(message, FollowPosition):
            self._end_seq = message.end_seq if self._end_seq is None else self._end_seq
            return
        # An older recorder cannot wait for a seq, but it does wait for the end of its journal.
        is_stale = self.schema_version < SCHEMA_VERSION_MIN and (self._end_seq or 0) < self._seq
        if is_stale and not isinstance(message, FollowEnded):
            self._is_lagging = True
            self.retry(f"the recorder on {self._connection.channel} is lagging")
            return
        lacks_data = isinstance(message, FollowEnded) and message.reason in (FollowEnd.GONE, FollowEnd.FAILED)
        if lacks_data and self._choice.should_ask_others(self._connection.channel):
            self.retry(f"the recorder on {self._connection.channel} does not have the data")
            return
        self._choice.on_response(self._connection.channel)
        payload = data[message.encoded_length :]
        if isinstance(message, FollowEnded):
            if message.reason is FollowEnd.COMPLETE:
                self._release()
            else:
                self.retry(f"the recorder ended the response: {message.reason.name.lower()}")
        elif crc32c(payload) != message.crc:
            self.retry("the response has an invalid checksum")
            return
        self._responses.append((message, payload))

    def _release(self) -> None:
        """Return the connection to the pool, or close it, after a complete response."""
        if self._pool is not None and self._connection is not None:
            self._pool.release(self._connection)
            self._connection = None
        self.close()

    def retry(self, reason: str) -> None:
        """Close the connection. The query is resent over a new one after `RETRY_PAUSE_S`."""
        if self._connection is not None:
            self._choice.on_failure(self._connection.channel)
        self._disconnect()
        self._failure = reason
        self._retry_at = time.monotonic() + RETRY_PAUSE_S

    def timeout_error(self) -> NoAnswer:
        """Return the error to raise when the query has timed out."""
        needed = f" as of seq {self._seq}" if self._seq else ""
        lag = f"the recorder has not caught up enough to serve {self._what}{needed}; check it and its node"
        lag = with_mtu_warning(lag, self._config.aeron_dir)
        if self.is_in_flight:
            return NoAnswer(lag)
        self.close()
        if self._leader is not None:
            return self._leader.timeout_error(self._what)
        if self._is_lagging:
            return NoRecorder(lag)
        return NoRecorder(f"a recorder is needed for {self._what}, but {self._failure}. Start one: seriatim recorder")

    def refusal_error(self, reason: FollowEnd) -> FollowRefused:
        """Return the error to raise when a recorder refuses the query for `reason`."""
        return _refusal_error(self._what, reason)

    def close(self) -> None:
        """Disconnect. A later `poll` reconnects."""
        self._discovery.stop()
        self._disconnect()

    def _disconnect(self) -> None:
        self._connecting = None
        if self._leader is not None:
            self._leader.close()
        if self._connection is not None:
            if self._pool is not None:
                self._pool.in_use.discard(self._connection)
            self._connection.close()
            self._connection = None


def _refusal_error(what: str, reason: FollowEnd) -> FollowRefused:
    return FollowRefused(f"a recorder refused to serve {what}: {reason.name.lower()}", reason)


def query_rows(
    config: ClientConfig,
    what: str,
    request: MakeRequest,
    *layouts: np.dtype,
    check: Callable[[], None] = lambda: None,
    **options: Any,
) -> tuple[Any, np.ndarray]:
    """Like `query_chunks`, but return the rows, in that one of the `layouts` which the recorder has sent."""
    header, data = query_chunks(config, what, request, lambda it: it.rows_left, check=check, **options)
    if (row := next((each for each in layouts if each.itemsize == header.row_bytes), None)) is None:
        raise _refusal_error(what, FollowEnd.UNSUPPORTED_VERSION)
    return header, np.frombuffer(data, row)


def query_chunks(
    config: ClientConfig,
    what: str,
    request: MakeRequest,
    remaining: Callable[[Any], int],
    *,
    check: Callable[[], None],
    is_current: bool = True,
    **options: Any,
) -> tuple[Any, bytearray]:
    """Run a `RecorderQuery` with these `options`, blocking until a chunk's header has nothing `remaining`. Return that
    header, and the joined payloads.

    Raises FollowRefused, and NoRecorder or NoAnswer after `config.timeout_s`. `check` may raise to end the wait.
    """
    chunks: list[memoryview] = []

    def build_request(correlation_id: int, proof: bytes) -> Request:
        chunks.clear()  # a new connection delivers all of them again
        return request(correlation_id, proof)

    query = RecorderQuery(config, what, build_request, config.timeout_s, is_current=is_current, **options)
    deadline, result = time.monotonic() + config.timeout_s, None
    try:
        while True:
            for header, data in query.poll():
                if isinstance(header, FollowEnded):
                    if result is None and header.reason is not FollowEnd.STOPPING:
                        raise query.refusal_error(header.reason)
                else:
                    chunks.append(data)
                    if not remaining(header):
                        result = header, bytearray().join(chunks)
            if result is not None and not (options.get("pool") and query.is_in_flight):  # reuse needs the end
                return result
            if time.monotonic() > deadline:
                raise query.timeout_error()
            check()
            query.wait()
    finally:
        query.close()

"""Asks a single node or a cluster's leader for its seq, and for the instrument of a symbol. It opens no session.

A leader responds only after a later commit, so the response covers all that was acknowledged before the query began.
"""

import hmac
import struct
import time
from collections.abc import Iterator
from contextlib import closing, suppress
from typing import NamedTuple

from seriatim._common.limits import NODE_SILENCE_S
from seriatim._transport.discovery import Discovery
from seriatim._transport.recorder_choice import known_leader, prefer_recorder_of
from seriatim._transport.recorder_connection import STEP_MAX_S, RecorderConnection, RecorderConnectionPool
from seriatim._transport.response_stream import PROTOCOL_VERSION, new_correlation_id
from seriatim.aeron import AeronError, Header
from seriatim.config import INGRESS_STREAM, ClientConfig
from seriatim.errors import Disconnected, LogonRefused, NoAnswer
from seriatim.schemas import (
    Boolean,
    Challenge,
    CodecError,
    Heartbeat,
    Leadership,
    Logon,
    RefusalReason,
    Refused,
    StateQuery,
    StateReport,
    decode,
)

SCHEMA_VERSION_MIN = 7
"""Nodes of earlier schema versions do not know a `StateQuery`."""
NEXT_MEMBER_S = 0.25
"""Time without a response after which the next member is asked as well."""
FRAME_ALIGNMENT_BYTES = 8
PROVEN_FIELDS = struct.Struct("<IQ?16s")
"""The fields of a `Logon` that its proof covers: session, instance, resumes and user."""


class NodeState(NamedTuple):
    """A node's response."""

    seq: int
    instrument: int = 0
    matches: int | None = None
    """The number of listed instruments with the symbol; None if the node is too old to look it up."""


class _NodeConnection(RecorderConnection):
    """A node has the same handshake as a recorder, but puts several frames into a message."""

    stream_id, protocol_version = INGRESS_STREAM, PROTOCOL_VERSION

    def _on_response(self, data: memoryview, header: Header) -> None:
        with suppress(CodecError):
            while data:
                length = decode(data).encoded_length
                super()._on_response(data[:length], header)
                data = data[length + -length % FRAME_ALIGNMENT_BYTES :]


class _Attempt:
    """The query at one member. If that is a follower, the request is repeated when it has been elected."""

    def __init__(self, config: ClientConfig, symbol: str, connection: RecorderConnection) -> None:
        self._config, self._symbol, self.connection = config, symbol, connection
        self._correlation_id = new_correlation_id()
        self._received_at = time.monotonic()
        self._sending: Iterator[str] = connection.sending(self._request)
        self._is_confirmed = False
        self._state: NodeState | None = None
        self.is_refused = False
        connection.on_message = self._on_message

    def poll(self) -> NodeState | None:
        """Advance without blocking. Raises AeronError, Disconnected and LogonRefused."""
        if next(self._sending, None) is None:
            self.connection.poll()
        if time.monotonic() - self._received_at > NODE_SILENCE_S:
            raise Disconnected("the node is silent")
        return self._state

    def _request(self, _connect_id: int, nonce: bytes) -> bytes:
        """An older node gets only the logon, which resumes no session. It refuses that after a later commit too."""
        config, knows_query = self._config, self.connection.schema_version >= SCHEMA_VERSION_MIN
        query = StateQuery(symbol=self._symbol).encode() if knows_query else b""
        proof = hmac.digest(config.key, nonce + PROVEN_FIELDS.pack(0, 0, True, config.user.encode()) + query, "sha256")
        logon = Logon(
            correlation_id=self._correlation_id,
            session=0,
            proof=proof,
            instance=0,
            resumes=Boolean.TRUE,
            user=config.user,
        )
        return logon.encode() + query

    def _on_message(self, data: memoryview) -> None:
        self._received_at = time.monotonic()
        match message := decode(data):
            case StateReport() if message.correlation_id == self._correlation_id:
                self._state = NodeState(message.seq, message.instrument, message.count)
            case Refused() if message.number == self._correlation_id:
                self._on_refusal(message.reason)
            case Leadership() | Heartbeat() if self._is_confirmed:
                self._state = NodeState(message.seq)
            case Leadership() if self.is_refused and message.leader == message.member:
                self._sending, self.is_refused = self.connection.sending(self._request), False
            case Challenge():
                raise Disconnected("the leader has stepped down")

    def _on_refusal(self, reason: RefusalReason) -> None:
        if reason is RefusalReason.UNKNOWN_SESSION:
            self._is_confirmed = True
        elif reason in (RefusalReason.NOT_LEADER, RefusalReason.INTAKE_STOPPED):
            self.is_refused = True
        else:
            raise LogonRefused(f"the node refused a query: {reason.name.lower()}; check the user and its key", reason)


class NodeQuery:
    """A non-blocking query. It begins with the last known leader, and adds one member after another. With a `pool`, the
    connection to the leader is kept for the next query. If no known member leads, it starts the `discovery`.
    """

    def __init__(
        self, config: ClientConfig, discovery: Discovery, pool: RecorderConnectionPool | None = None, symbol: str = ""
    ) -> None:
        self._config, self._pool, self._symbol = config.current(), pool, symbol
        self._discovery, addresses = discovery, discovery.addresses
        self._is_cluster, leader = addresses.is_cluster, addresses.leader or known_leader(self._config)
        self._unasked = sorted(addresses.members, key=lambda channel: channel != leader)
        self._known, self._asked = set(self._unasked), 0
        self._attempts: list[_Attempt] = []
        self._next_member_at = 0.0
        self._failure = ""

    def poll(self) -> NodeState | None:
        """Return the response, or None if it has not arrived yet. Raises LogonRefused."""
        self._ask_next()
        for attempt in list(self._attempts):
            was_refused = attempt.is_refused
            try:
                state = attempt.poll()
            except (AeronError, Disconnected) as error:
                self._failure = f" ({attempt.connection.channel}: {error})"
                self._drop(attempt)
                continue
            if state is not None:
                self._complete(attempt)
                return state
            if attempt.is_refused and not was_refused:
                self._next_member_at, self._is_cluster = 0.0, True
        return None

    def _ask_next(self) -> None:
        if time.monotonic() < self._next_member_at:
            return
        if self._is_cluster and self._asked >= len(self._known):
            self._discovery.start()
            self._unasked[:0] = [each for each in self._discovery.addresses.members if each not in self._known]
            self._known.update(self._unasked)
        if not self._unasked:
            return
        self._asked += 1
        channel, self._next_member_at = self._unasked.pop(0), time.monotonic() + NEXT_MEMBER_S
        idle = None if self._pool is None else self._pool.acquire(channel, INGRESS_STREAM)
        connection = idle or _NodeConnection.for_client(self._config, channel, lambda _: None)
        self._attempts.append(_Attempt(self._config, self._symbol, connection))
        if self._pool is not None:
            self._pool.in_use.add(connection)

    def _complete(self, attempt: _Attempt) -> None:
        if (channel := attempt.connection.channel) != known_leader(self._config):
            prefer_recorder_of(self._config, self._discovery.addresses, channel)
        if self._pool is not None:
            self._attempts.remove(attempt)
            self._pool.release(attempt.connection)
        self.close()

    def _drop(self, attempt: _Attempt) -> None:
        self._attempts.remove(attempt)
        self._unasked.append(attempt.connection.channel)
        if self._pool is not None:
            self._pool.in_use.discard(attempt.connection)
        attempt.connection.close()

    def wait(self) -> None:
        """Block until the next poll is due, for at most 50 ms."""
        if self._attempts:
            connection = self._attempts[-1].connection
            connection.waiter.wait(connection.step_s)
        else:
            time.sleep(STEP_MAX_S)

    def timeout_error(self, what: str) -> NoAnswer:
        """Return the error to raise when the query for `what` has timed out."""
        if not self._is_cluster:
            return NoAnswer(f"cannot look up {what}: the node does not respond{self._failure}; check that it runs")
        return NoAnswer(
            f"cannot look up {what}: no leader with a majority confirms what is current{self._failure}; "
            "see `seriatim cluster status`"
        )

    def close(self) -> None:
        """Disconnect. A later `poll` reconnects."""
        self._discovery.stop()
        for attempt in list(self._attempts):
            self._drop(attempt)


def look_up_symbol(config: ClientConfig, symbol: str) -> NodeState:
    """Ask the node for a symbol, and block until it responds. Raises NoAnswer and LogonRefused."""
    return query_node(config, f"the symbol {symbol}", symbol)


def query_node(config: ClientConfig, what: str, symbol: str = "") -> NodeState:
    """Run a query, and block until the node responds. `what` names the requested data in errors."""
    deadline = time.monotonic() + config.timeout_s
    with closing(NodeQuery(config, Discovery(config), symbol=symbol)) as query:
        while (state := query.poll()) is None:
            if time.monotonic() > deadline:
                raise query.timeout_error(what)
            query.wait()
    return state

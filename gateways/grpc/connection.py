"""The Aeron side of one client's connection: a stream to the node or the recorder, and one for responses."""

from collections.abc import Iterable
from typing import get_args

from seriatim._transport.lookup import Lookup
from seriatim._transport.response_stream import Streams
from seriatim.aeron import Aeron, MessageBatch, UnknownHostError
from seriatim.auth._follow_proof import PROTOCOL_VERSION as FOLLOW_VERSION
from seriatim.auth._follow_proof import Request
from seriatim.config import FOLLOW_STREAM, INGRESS_STREAM
from seriatim.errors import SeriatimError
from seriatim.gateways.grpc.outstanding import OutstandingLogons, frame_offsets, template_of
from seriatim.gateways.grpc.quota import ConnectionQuota
from seriatim.gateways.grpc.routes import VenueRoutes
from seriatim.metrics.counters import Counts
from seriatim.schemas import Challenge, CodecError, Connect, FollowEnded, Heartbeat, Leadership, Logon, Refused, decode

INGRESS_BYTES_MAX = 64 << 10
"""Size of the largest message that a node or a recorder accepts."""
RESPONSE_BUFFER_BYTES = 2 << 20
"""Buffer size for the responses of one poll. A recorder's largest message is 1 MiB."""
SCHEMA_VERSION_BYTES = slice(6, 8)
"""The version in an SBE header. That of the client's Connect decides which reasons the node sends."""
SHORT_EVENTS_TRAILER = b"shortevt"
"""The only trailer of a Connect that is passed on: another might request frames that this gateway cannot read."""

Authentication = Logon | Request
"""The messages that name a user and authenticate it to the venue."""
AUTHENTICATION_TEMPLATES = {kind.TEMPLATE_ID for kind in get_args(Authentication)}
PERIODIC_TEMPLATES = Heartbeat.TEMPLATE_ID, Leadership.TEMPLATE_ID
PRE_LOGON_TEMPLATES = {kind.TEMPLATE_ID for kind in (Challenge, Refused, Heartbeat, Leadership, FollowEnded)}
"""The messages that a venue also sends to unauthenticated peers."""


class BadMessage(SeriatimError, ValueError):
    """A client has sent a message that the venue would not accept."""


def implies_logon(response: bytes | memoryview) -> bool:
    """Return True if a response has a frame that only authenticated peers get. A heartbeat may precede it."""
    return any(template_of(response, offset) not in PRE_LOGON_TEMPLATES for offset in frame_offsets(bytes(response)))


def is_heartbeat(response: memoryview) -> bool:
    """Return True if a response holds only a node's heartbeat, or a member's announcement of the leader."""
    return all(template_of(response, offset) in PERIODIC_TEMPLATES for offset in frame_offsets(bytes(response)))


def read_authentication(message: bytes) -> tuple[str, int]:
    """Return the user and the correlation id of an `Authentication`. Raises BadMessage if it cannot be decoded."""
    try:
        authentication = decode(message)
        assert isinstance(authentication, Authentication)
        return authentication.user or "", authentication.correlation_id
    except CodecError as error:
        raise BadMessage(f"the message cannot be decoded: {error}") from None


def read_connect(message: bytes) -> Connect:
    """Decode a Connect. Raises BadMessage for any other message."""
    try:
        connect = decode(message)
    except CodecError as error:
        raise BadMessage(f"the message cannot be decoded: {error}") from None
    if not isinstance(connect, Connect):
        raise BadMessage("the first message of a connection must be a Connect")
    return connect


class VenueConnection:
    """A connection opened for a client's Connect, to the leader or a recorder. Raises BadMessage, AeronError."""

    def __init__(
        self, aeron: Aeron, routes: VenueRoutes, connect: Connect, counts: Counts, quota: ConnectionQuota
    ) -> None:
        self._routes, self._counts, self._quota = routes, counts, quota
        self._user: str | None = None
        """The user that the client has named; not yet authenticated."""
        self._leader, self.is_to_recorder = routes.last_leader, connect.protocol_version == FOLLOW_VERSION
        self.channel, stream = (
            (routes.recorder, FOLLOW_STREAM) if self.is_to_recorder else (self._leader, INGRESS_STREAM)
        )
        if not self.channel:
            raise BadMessage("this gateway has no recorder configured")
        self._aeron, self._stream_id, self._lookup, self._is_open = aeron, stream, Lookup(self.channel), False
        self._batch = MessageBatch(RESPONSE_BUFFER_BYTES, 1_024)
        self._has_batch = False
        self.is_logged_on = False
        """True once the venue has authenticated the client."""
        self.logons = OutstandingLogons()
        self._awaits_challenge = True
        self._awaits_recorder = False

    def try_connect(self) -> bool:
        """Open the streams once the venue's address is known, and return `is_connected`. Raises AeronError."""
        if not self._is_open and self._lookup.is_done:
            venue = self._routes.venue
            try:
                self._streams = Streams(self._aeron, self._lookup, self._stream_id, venue.egress, venue.tls_ca)
            except UnknownHostError:
                self._routes.skip_recorder(self.channel)
                raise
            self._is_open = True
        if self._is_open and self.is_connected:
            self._lookup.confirm()
            return True
        if self._is_open and self._lookup.has_changed():
            self._streams.close()
            self._lookup, self._is_open = Lookup(self.channel), False
        return False

    @property
    def has_pending_responses(self) -> bool:
        """True until the venue has sent its challenge, ended every logon, and completed a request to a recorder."""
        return self._awaits_challenge or self._awaits_recorder or bool(self.logons)

    @property
    def is_connected(self) -> bool:
        """True if the venue is subscribed to this connection. Raises AeronError."""
        return self._streams.publication.is_connected

    @property
    def is_superseded(self) -> bool:
        """True if the leader has changed. Aeron alone takes seconds to notice that the old leader's machine is dead."""
        return self._routes.leader() not in (None, self._leader)

    def offer(self, message: bytes) -> bool:
        """Send a message, or return False under back pressure. Raises BadMessage, QuotaExceeded, AeronError."""
        if len(message) > INGRESS_BYTES_MAX:
            raise BadMessage(f"a message of {len(message)} bytes is too long; the limit is {INGRESS_BYTES_MAX}")
        template = template_of(message)
        if template in AUTHENTICATION_TEMPLATES:
            user, correlation_id = read_authentication(message)
            self._set_user(user)
            if self.is_to_recorder:
                self._awaits_recorder = True
            elif template == Logon.TEMPLATE_ID:
                self.logons.on_request(correlation_id)
        elif template == Connect.TEMPLATE_ID:
            # Responses come to the gateway, whichever channel the client names.
            connect = read_connect(message)
            self._streams.correlation_id = connect.correlation_id
            rewritten = bytearray(self._streams.connect(connect.protocol_version))
            rewritten[SCHEMA_VERSION_BYTES] = message[SCHEMA_VERSION_BYTES]
            if message.startswith(SHORT_EVENTS_TRAILER, connect.encoded_length):
                rewritten += SHORT_EVENTS_TRAILER
            message = bytes(rewritten)
        is_sent = self._streams.offer(message)
        self._counts["messages in"] += is_sent
        return is_sent

    def _set_user(self, user: str) -> None:
        if self._user not in (None, user):
            raise BadMessage("a gRPC connection serves one user; open another for a second user")
        self._user = user
        self._quota.check(self, user)

    def receive(self) -> bool:
        """Poll, unless a batch is waiting for `responses`. Return True if there is one. Raises AeronError."""
        self._has_batch = self._has_batch or bool(self._streams.subscription.poll_batch(self._batch))
        return self._has_batch

    def responses(self) -> Iterable[memoryview]:
        """Poll for responses, which are valid until the next poll. Raises QuotaExceeded, AeronError."""
        received = self._batch if self.receive() else ()
        self._has_batch = False
        responses = [response for each in received for response in self._streams.messages_in(each)]
        self._streams.flush()
        if not responses:
            return ()
        self._counts["messages out"] += len(responses)
        self._awaits_challenge = False
        for response in responses:
            if not self.is_to_recorder:
                self.logons.on_response(response)
            elif template_of(response) == FollowEnded.TEMPLATE_ID:
                self._awaits_recorder = False
        if not self.is_logged_on:
            self.is_logged_on = any(map(implies_logon, responses))
            if self.is_logged_on:
                self._quota.acquire(self, self._user or "")
        return responses

    def close(self) -> None:
        """Close the connection, which ends its logons."""
        self._quota.release(self)
        if self._is_open:
            self._streams.close()

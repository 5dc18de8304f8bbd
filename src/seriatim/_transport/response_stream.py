"""Opens the request and response streams to a node or a recorder. The client's `Connect` names the response stream,
and the server responds with a challenge.
"""

import os
from functools import cached_property

from seriatim._core.route import SHARES_SOCKETS_TYPE_ID, on_same_flow
from seriatim._core.tls import Tunnel
from seriatim._transport.drivers import with_small_terms
from seriatim._transport.lookup import Lookup
from seriatim._transport.tunnel import TunnelEnd
from seriatim.aeron import Aeron, Channel, Subscription
from seriatim.config import IPC
from seriatim.schemas import Connect

STREAM_IDS = range(1_000, 2**31 - 1)


class Streams:
    """A client's request and response streams, once the lookup `requests` is done. A stream id in its channel overrides
    `stream_id`. With `tls_ca` they are encrypted, unless both use IPC.
    """

    def __init__(
        self, aeron: Aeron, requests: Lookup, stream_id: int, responses: str | None, tls_ca: bytes | None
    ) -> None:
        self.subscription, channel = subscribe_to_responses(aeron, requests, responses)
        self._stream = self.subscription.stream_id
        stream_id = channel.parameters.get("stream_id", stream_id)
        self.publication = aeron.add_exclusive_publication(with_small_terms(str(channel)), stream_id)
        self.correlation_id = new_correlation_id()
        """The correlation id of the `Connect` and of its response."""
        self._tls_ca = None if channel.media == "ipc" and self.subscription.channel.startswith(IPC) else tls_ca

    @property
    def _responses(self) -> str:
        return self.subscription.resolved_channel or self.subscription.channel

    @cached_property
    def _tunnel(self) -> TunnelEnd | None:
        if self._tls_ca is None:
            return None
        return TunnelEnd(Tunnel.connect(self._tls_ca, self._responses, self._stream), self.publication)

    def offer(self, message: bytes) -> bool:
        """Send a message, or return False under back pressure. Raises AeronError."""
        return (self._tunnel or self.publication).offer(message) >= 0

    def messages_in(self, received: memoryview) -> list[memoryview]:
        """Return the responses in an Aeron message. Raises AeronError."""
        return [received] if self._tunnel is None else [memoryview(each) for each in self._tunnel.decrypt(received)]

    def flush(self) -> None:
        """Continue a TLS handshake; call it after each poll. Raises AeronError."""
        if self._tunnel is not None:
            self._tunnel.flush()

    def connect(self, protocol_version: int) -> bytes:
        """Encode the `Connect`, which names the response stream."""
        return Connect(
            correlation_id=self.correlation_id,
            response_stream=self._stream,
            protocol_version=protocol_version,
            response_channel=self._responses,
        ).encode()

    def close(self) -> None:
        """Close both streams."""
        self.publication.close()
        self.subscription.close()


def subscribe_to_responses(aeron: Aeron, requests: Lookup, responses: str | None) -> tuple[Subscription, Channel]:
    """Subscribe to a server's responses, and return the subscription and the channel on which to publish requests.
    Without a channel in `responses`, both share one UDP flow if they can. Raises Aeron's errors.
    """
    if responses and requests.has_failed:  # the driver may have another name service, as in another container
        return aeron.add_subscription(responses, new_stream_id()), Channel.parse(requests.channel)
    route = requests.route
    channel = Channel.parse(route.channel)
    if responses or not route.can_share_socket or not aeron.counters.find(SHARES_SOCKETS_TYPE_ID):
        return aeron.add_subscription(responses or route.responses, new_stream_id()), channel
    subscription = aeron.add_subscription(on_same_flow(route.responses), new_stream_id())
    return subscription, channel.replace(response_correlation_id=subscription.registration_id)


def new_stream_id() -> int:
    """Return a random stream id, which is very unlikely to be in use on this driver."""
    return STREAM_IDS.start + int.from_bytes(os.urandom(4), "little") % len(STREAM_IDS)


PROTOCOL_VERSION = 2
"""The protocol version sent in a `Connect` to a node."""


def new_correlation_id() -> int:
    """Return a random 63-bit correlation id."""
    return int.from_bytes(os.urandom(8), "little") >> 1

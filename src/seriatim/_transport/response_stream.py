"""Opens the request and response streams to a node or a recorder. The client's `Connect` names the response stream,
and the server responds with a challenge.
"""

import os

from seriatim._core.route import response_channel
from seriatim._transport.drivers import with_small_terms
from seriatim.aeron import Aeron, Channel, Subscription
from seriatim.schemas import Connect

STREAM_IDS = range(1_000, 2**31 - 1)


class Streams:
    """A client's request and response streams. A stream id in the channel `requests` overrides `stream_id`."""

    def __init__(self, aeron: Aeron, requests: str, stream_id: int, responses: str | None) -> None:
        self.subscription, self._stream = subscribe_to_responses(aeron, requests, responses)
        stream_id = Channel.parse(requests).parameters.get("stream_id", stream_id)
        self.publication = aeron.add_exclusive_publication(with_small_terms(requests), stream_id)
        self.correlation_id = new_correlation_id()
        """The correlation id of the `Connect` and of its response."""

    def connect(self, protocol_version: int) -> bytes:
        """Encode the `Connect`, which names the response stream."""
        return Connect(
            correlation_id=self.correlation_id,
            response_stream=self._stream,
            protocol_version=protocol_version,
            response_channel=self.subscription.resolved_channel or self.subscription.channel,
        ).encode()


def subscribe_to_responses(aeron: Aeron, requests: str, responses: str | None) -> tuple[Subscription, int]:
    """Subscribe to the responses of the server on the channel `requests`, and return the subscription and its stream
    id. The channel `responses` defaults to IPC for IPC, and otherwise to the local address that routes to the server.
    """
    stream = new_stream_id()
    channel = responses or response_channel(requests)
    return aeron.add_subscription(channel, stream), stream


def new_stream_id() -> int:
    """Return a random stream id, which is very unlikely to be in use on this driver."""
    return STREAM_IDS.start + int.from_bytes(os.urandom(4), "little") % len(STREAM_IDS)


PROTOCOL_VERSION = 2
"""The version that a `Connect` to a node names."""


def new_correlation_id() -> int:
    """Return a random 63-bit correlation id."""
    return int.from_bytes(os.urandom(8), "little") >> 1

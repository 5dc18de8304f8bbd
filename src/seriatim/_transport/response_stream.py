"""How a client of a node or a recorder begins: it opens a stream to ask on and one for the answers, and says where that
is. What comes back first is a challenge."""

import os

from seriatim._core.route import response_channel
from seriatim._transport.drivers import with_small_terms
from seriatim.aeron import Aeron, Channel, Subscription
from seriatim.schemas import Connect

STREAM_IDS = range(1_000, 2**31 - 1)


class Streams:
    """The two streams of one client, asked on `stream_id` of the channel `asked_on`, unless that names another one."""

    def __init__(self, aeron: Aeron, asked_on: str, stream_id: int, answered_on: str | None) -> None:
        self.subscription, self._stream = open_answers(aeron, asked_on, answered_on)
        stream_id = Channel.parse(asked_on).parameters.get("stream_id", stream_id)
        self.publication = aeron.add_exclusive_publication(with_small_terms(asked_on), stream_id)
        self.correlation_id = new_correlation_id()
        """The first message has it, and the answer to that."""

    def connect(self, protocol_version: int) -> bytes:
        """The first message: where to answer."""
        return Connect(
            correlation_id=self.correlation_id,
            response_stream=self._stream,
            protocol_version=protocol_version,
            response_channel=self.subscription.resolved_channel or self.subscription.channel,
        ).encode()


def open_answers(aeron: Aeron, asked_on: str, answered_on: str | None) -> tuple[Subscription, int]:
    """Subscribe to the responses to requests on the channel `asked_on`, and return the subscription and its stream id.
    The channel `answered_on` defaults to IPC for IPC, and otherwise to the local address that routes to the server.
    """
    stream = new_stream_id()
    channel = answered_on or response_channel(asked_on)
    return aeron.add_subscription(channel, stream), stream


def new_stream_id() -> int:
    """One that nobody else on this driver has, but for a chance in millions."""
    return STREAM_IDS.start + int.from_bytes(os.urandom(4), "little") % len(STREAM_IDS)


PROTOCOL_VERSION = 2
"""The version that a `Connect` to a node names."""


def new_correlation_id() -> int:
    """What nobody else draws."""
    return int.from_bytes(os.urandom(8), "little") >> 1

"""Validates the response channel that a possibly unauthenticated peer asks a service to open."""

import time
from collections.abc import Iterable
from contextlib import closing

from seriatim._core.node import is_allowed_response_channel
from seriatim._core.route import channel_to_source
from seriatim._transport.lookup import LOOKUP_CHECK_S, Lookup
from seriatim.aeron import Channel, ConfigurationError, Subscription


def channel_to_peer(
    subscriptions: Iterable[Subscription], session_id: int, uri: str, term_bytes: int, *, beyond_loopback: bool
) -> Channel:
    """Like `response_channel_for`, but on the flow of the peer's requests if `uri` asks for that. They have arrived in
    this session of one of the `subscriptions`.
    """
    for subscription in subscriptions:
        if (image := subscription.image(session_id)) is not None:
            with closing(image):
                source = channel_to_source(uri, image.source_identity)
            if source is not None:
                channel = response_channel_for(source, term_bytes, beyond_loopback=beyond_loopback)
                return channel.replace(response_correlation_id=subscription.registration_id)
    return _resolved(response_channel_for(uri, term_bytes, beyond_loopback=beyond_loopback))


def _resolved(channel: Channel) -> Channel:
    """Replace a host name, because a service waits while its driver opens a channel. Raises UnknownHostError if the
    lookup is slow; the peer's repeated request then finds the result.
    """
    lookup = Lookup(str(channel))
    while not (lookup.is_done or lookup.is_slow):
        time.sleep(LOOKUP_CHECK_S)
    return Channel.parse(lookup.route.channel)


def response_channel_for(uri: str, term_bytes: int, *, beyond_loopback: bool) -> Channel:
    """The channel to open for a peer that asked for responses on `uri`. The rules are the node's: no parameters that
    would let a peer choose buffer sizes or local ports, and no remote address unless `beyond_loopback`.

    Raises ConfigurationError.
    """
    channel, text = Channel.parse(uri), uri.encode()
    if not is_allowed_response_channel(text, beyond_loopback=True):
        raise ConfigurationError(f"a response channel must be aeron:ipc, or aeron:udp with an endpoint, not {uri!r}")
    if not is_allowed_response_channel(text, bool(beyond_loopback)):
        raise ConfigurationError(f"responses may not leave this machine, so {uri!r} is refused")
    return channel.replace(term_length_bytes=term_bytes)

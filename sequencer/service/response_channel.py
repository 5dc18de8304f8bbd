"""Validates the response channel that a possibly unauthenticated peer asks a service to open."""

from seriatim._core.node import is_allowed_response_channel
from seriatim.aeron import Channel, ConfigurationError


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

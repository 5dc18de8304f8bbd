"""An outgoing packet stream. Under back pressure, packets are queued briefly, and then dropped.

Receivers request what was dropped, or take a snapshot. So a subscriber that does not read delays the others on its
channel only briefly: it is untethered, and Aeron evicts it. See `src/reader/rejoin.rs` for its return.
"""

from contextlib import ExitStack, closing

from seriatim._core.follower import Outbox
from seriatim.aeron import Aeron, Channel, ExclusivePublication

EVICTION_TIMEOUT_NS = 200_000_000
"""An untethered subscriber that has not read for this long is evicted at the driver's next timer check."""
RESTING_TIMEOUT_NS = 1_000_000_000
"""Time until the driver returns an evicted subscription. A receiver closes it before, unless its process is stopped."""
TERM_BYTES = 4 << 20
"""The term length of each stream. A stream takes the memory of three terms."""


def with_eviction(channel: Channel) -> Channel:
    """Add the timeouts for untethered subscribers. Aeron takes them from the publication on IPC, but from the
    subscription on UDP.
    """
    return channel.with_defaults(
        untethered_window_limit_timeout_ns=EVICTION_TIMEOUT_NS, untethered_resting_timeout_ns=RESTING_TIMEOUT_NS
    )


def publisher_channel(uri: str) -> Channel:
    """Return the channel with a publisher's defaults, which keep slow subscribers from blocking it."""
    channel = with_eviction(Channel.parse(uri)).with_defaults(term_length_bytes=TERM_BYTES)
    is_multi_destination = channel.media == "udp" and (is_multicast(channel) or "control" in channel.parameters)
    return channel.with_defaults(flow_control="max") if is_multi_destination else channel


def is_multicast(channel: Channel) -> bool:
    """Return True if the channel's endpoint is a multicast group."""
    host = channel.parameters.get("endpoint", "").rpartition(":")[0].strip("[]")
    first_octet = host.partition(".")[0]
    return (first_octet.isdigit() and 224 <= int(first_octet) <= 239) or host.lower().startswith("ff")


def open_stream(aeron: Aeron, stack: ExitStack, uri: str, stream: int) -> ExclusivePublication:
    """Open a publisher's stream, until `stack` closes. Raises Aeron's errors."""
    return stack.enter_context(closing(aeron.add_exclusive_publication(publisher_channel(uri), stream)))


def outbox_of(publication: ExclusivePublication) -> Outbox:
    """Return a sender of packets that never waits for a subscriber."""
    return Outbox(publication._gate.address)

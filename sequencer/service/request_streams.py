"""Limits the memory that senders without a key cost a server; see `aeron/io/c/stream_admission.c`."""

import time
from collections import deque
from collections.abc import Iterable

from seriatim._native import lib
from seriatim.aeron import Aeron, Subscription

LINGER_S = 2.0
"""Time for which a closed response stream usually keeps its memory."""


def subscribe_to_requests(aeron: Aeron, channel: str, stream_id: int, charge_bytes: int) -> Subscription:
    """Subscribe to a server's channel. Until it is trusted, each UDP stream counts against the port's budget, as if its
    terms had at least `charge_bytes`. Raises AeronError.
    """
    is_udp = channel.startswith("aeron:udp?")
    return aeron.add_subscription(f"{channel}|min-charge={charge_bytes}" if is_udp else channel, stream_id)


def trust(subscriptions: Iterable[Subscription], session_id: int) -> None:
    """Stop counting the stream of a sender that has proved its key."""
    for subscription in subscriptions:
        if (image := subscription.image(session_id)) is not None:
            with image._gate as pointer:
                lib.seriatim_image_trust(pointer)
            image.close()


class LingeringStreams:
    """Counts the response streams to senders without a key that are closed, but still take memory."""

    def __init__(self, count_max: int) -> None:
        self._closed_at: deque[float] = deque(maxlen=count_max)

    def add(self) -> None:
        """Count a stream that has just been closed."""
        self._closed_at.append(time.monotonic())

    @property
    def is_full(self) -> bool:
        """True while no further stream may be opened."""
        return len(self._closed_at) == self._closed_at.maxlen and time.monotonic() - self._closed_at[0] < LINGER_S

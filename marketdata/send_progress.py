"""Asks for back pressure while the media driver cannot send the feed over UDP as fast as it is published.

The publisher would otherwise look prompt, and drop packets for all receivers. A feed that waits for its receivers'
windows does not count, so that no receiver can delay an order.
"""

import math
import time
from collections import deque
from collections.abc import Callable

from seriatim.aeron import Aeron, Counter, ExclusivePublication

SENDER_POSITION_TYPE_ID, SENDER_LIMIT_TYPE_ID = 2, 9
"""Aeron's counters `snd-pos` and `snd-lmt`."""
DATAGRAM_BYTES_MAX = 64 << 10
"""A sender that is closer than this to its limit may be waiting for a receiver."""
SAMPLE_S = 0.01
BEHIND_S = 0.05
"""The node is shown the sender's progress once a packet has waited this long."""
RECOVERED_S = 3.0
"""That ends once no packet has waited for a whole sample interval during this time."""


class SendBacklog:
    """The seq up to which one stream's packets are sent."""

    def __init__(self) -> None:
        self._marks: deque[tuple[float, int, int]] = deque()
        """The time, the publication's position and the seq of each sample that the sender has not reached."""
        self._sent_seq, self._shown_until = 0, -math.inf

    def sample(self, now: float, seq: int, position: int, sent: int, limit: int) -> int | None:
        """Return the seq, or None if the sender keeps up. The packets through `seq` end at `position`. The sender is
        at `sent`, and its receivers allow it to go up to `limit`.
        """
        marks = self._marks
        marks.append((now, position, seq))
        is_waiting = limit - sent < DATAGRAM_BYTES_MAX
        while marks and (is_waiting or marks[0][1] <= sent):
            self._sent_seq = marks.popleft()[2]
        if marks and now - marks[0][0] >= (SAMPLE_S if now < self._shown_until else BEHIND_S):
            self._shown_until = now + RECOVERED_S
        return self._sent_seq if now < self._shown_until else None


class SendProgress:
    """Watches one publication. `add_counter` returns a new counter that the node takes for a reader's. Raises
    Aeron's errors.
    """

    def __init__(
        self,
        aeron: Aeron,
        publication: ExclusivePublication,
        published_seq: Callable[[], int],
        add_counter: Callable[[], Counter],
    ) -> None:
        self._publication, self._published_seq, self._add_counter = publication, published_seq, add_counter
        self._counters, self._backlog = aeron.counters, SendBacklog()
        ids = {each.type_id: each.id for each in self._counters.find(None, publication.original_registration_id)}
        self._ids = ids[SENDER_POSITION_TYPE_ID], ids[SENDER_LIMIT_TYPE_ID]
        self._counter: Counter | None = None
        self._sample_at = 0.0

    @property
    def until_due_s(self) -> float:
        """The time until the next poll, while the node depends on it."""
        return math.inf if self._counter is None else self._sample_at - time.monotonic()

    def poll(self) -> None:
        """Take a sample if one is due. May wait for the driver."""
        if (now := time.monotonic()) < self._sample_at:
            return
        self._sample_at = now + SAMPLE_S
        published = self._published_seq(), self._publication.position
        seq = self._backlog.sample(now, *published, *self._counters.values(self._ids))
        if seq is not None:
            self._counter = self._counter or self._add_counter()
            self._counter.value = seq
        elif self._counter is not None:
            self._counter.close()
            self._counter = None

"""The times that a copy works with."""

import math
from typing import NamedTuple


class Intervals(NamedTuple):
    """The settings of one copy, and the times that follow from them."""

    takeover_ns: int
    """A standby takes over when an output or a timer is overdue by this. It should differ between copies."""
    snapshot_ns: int
    """The interval of marks while the log has events."""
    idle_snapshot_ns: float = math.inf
    """The interval of marks on an idle log, whose ticks retention must be able to remove."""

    @property
    def settle_ns(self) -> int:
        """From an event to the record that settles it. That must come before a wrong standby takes over."""
        return self.takeover_ns // 4

    def hand_over_ns(self, state_bytes: int) -> int:
        """The time that a new version gets to load a state of this size, at 10 MB/s, and to start."""
        return 20 * self.takeover_ns + 100 * state_bytes

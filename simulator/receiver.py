"""`seriatim.marketdata.Receiver` on a simulated venue."""

import os
from typing import TYPE_CHECKING

import numpy as np

from seriatim.errors import ConfigError, Disconnected, NoAnswer
from seriatim.marketdata import Books, Receiver
from seriatim.simulator.feed._line import FeedLine

if TYPE_CHECKING:
    from seriatim.simulator.venue import SimulatedVenue


class SimulatedReceiver(Receiver):
    """The public feed of a simulated venue, from its first message. The production receiver reads a simulated publisher
    beside each member. Only `wait_until_current` advances virtual time.

    Under the default faults, a poll recovers at once whatever was lost. Name `feed-cut` and `feed-gap` among the
    venue's `faults` for outages and snapshots.
    """

    def __init__(self, venue: "SimulatedVenue", books: Books | None = None) -> None:
        self.books = Books() if books is None else books
        self._venue, self._pid, self._is_closed = venue, os.getpid(), False
        faults = ("feed-loss",) if venue._feed_faults is None else venue._feed_faults
        self._status = self._line = FeedLine(venue._feed, self.books, faults, asks=True, gap_max=None)
        self._line.join(from_start=True)

    def poll(self) -> np.ndarray:
        """Apply the messages that have arrived since the last poll, and return them as an UPDATE array."""
        if self._is_closed:
            raise Disconnected("this receiver is closed; create a new one")
        self._line.poll(settles=True)
        return self.books.updates()

    def wait_until_current(self, timeout_s: float = 10.0) -> None:
        """Poll at least once, and run the venue until `is_current` is true, discarding the updates. Raises NoAnswer."""

        def is_current() -> bool:
            self.poll()
            return self.is_current

        if not (
            is_current() or (timeout_s > 0 and self._venue._run_until(is_current, faults=True, timeout_s=timeout_s))
        ):
            raise NoAnswer(f"{self._line.explain('the simulated feed')} (waited {timeout_s} s)")

    def fileno(self) -> int:
        """Raises ConfigError: no descriptor can wait for virtual time."""
        raise ConfigError("a simulated receiver has no descriptor; call the venue's run(), then poll()")

    def close(self) -> None:
        """Stop receiving; the books remain readable."""
        self._is_closed = True
        self._line.close()

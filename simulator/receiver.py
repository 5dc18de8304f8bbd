"""`seriatim.marketdata.Receiver` on a simulated venue."""

from typing import TYPE_CHECKING

import numpy as np

from seriatim.errors import ConfigError, Disconnected
from seriatim.marketdata import Books, MarketReplica, Receiver

if TYPE_CHECKING:
    from seriatim.simulator.venue import SimulatedVenue

FEED = 1


class SimulatedReceiver(Receiver):
    """The public feed of a simulated venue, from its first message. The production publisher's encoder turns the
    committed log into packets, and no packet is lost. No call advances virtual time.
    """

    def __init__(self, venue: "SimulatedVenue", books: Books | None = None) -> None:
        self.books = Books() if books is None else books
        self._venue, self._market = venue, MarketReplica(FEED)
        self._blocks = 0
        self._is_closed = False

    def poll(self) -> np.ndarray:
        """Apply the messages of the blocks committed since the last poll, and return them as an UPDATE array."""
        if self._is_closed:
            raise Disconnected("this receiver is closed; create a new one")
        for block in self._venue.native.blocks(self._blocks):
            packets = self._market.apply_with_packets(block)
            self.books.take(packets.data, packets.offsets, packets.lengths)
            self._blocks += 1
        heartbeat = self._market.heartbeat()
        self.books.take(heartbeat.data, heartbeat.offsets, heartbeat.lengths)
        return self.books.updates()

    requests_sent = live_publishers = 0

    @property
    def is_current(self) -> bool:
        """True after the first poll."""
        return self.books.is_all_current

    @property
    def is_silent(self) -> bool:
        """Always False."""
        return False

    @property
    def lag_s(self) -> float:
        """Always 0."""
        return 0.0

    def wait_until_current(self, timeout_s: float = 10.0) -> None:  # noqa: ARG002
        """Poll once, which brings the books up to date, and discard the updates."""
        self.poll()

    def fileno(self) -> int:
        """Raises ConfigError: no descriptor can wait for virtual time."""
        raise ConfigError("a simulated receiver has no descriptor; call the venue's run(), then poll()")

    def close(self) -> None:
        """Stop receiving; the books remain readable."""
        self._is_closed = True

"""The order book of the demo's live view, from a replica that follows a journal."""

import time
from dataclasses import dataclass
from pathlib import Path

import numpy as np

from seriatim._common.closeable import Closeable
from seriatim.journal import JournalReader
from seriatim.schemas import Side
from seriatim.sequencer.replica import Replica

DEPTH = 6
READ_S_MAX = 0.3
"""Time limit of one update. Under a load that the replica cannot follow, the book lags and the view does not."""


@dataclass(frozen=True, slots=True)
class TopOfBook:
    """The best levels of one instrument, best first, as LEVEL arrays."""

    bids: np.ndarray
    asks: np.ndarray


class BookFollower(Closeable):
    """Follows the book of instrument 1 in a growing journal."""

    def __init__(self, journal: Path) -> None:
        self._reader, self._replica = JournalReader(journal), Replica()
        self._next_seq = 1

    def advance_to(self, seq: int) -> TopOfBook:
        """Apply blocks until `seq` is reached, none is ready, or `READ_S_MAX` has passed, and return the book."""
        deadline = time.monotonic() + READ_S_MAX
        while self._next_seq <= seq and time.monotonic() < deadline and (run := self._reader.run()) is not None:
            self._replica.apply(run.data)
            self._next_seq = run.end.next_seq
        return TopOfBook(self._replica.levels(1, Side.BUY, DEPTH), self._replica.levels(1, Side.SELL, DEPTH))

    def close(self) -> None:
        self._reader.close()
        self._replica.close()

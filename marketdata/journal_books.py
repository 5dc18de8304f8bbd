"""Public books built directly from a journal, from its start and as it grows, without a publisher or a driver."""

from pathlib import Path

import numpy as np

from seriatim._common.closeable import Closeable
from seriatim.auth.keys import bare_key
from seriatim.errors import PositionGone
from seriatim.journal.maintenance.inventory import check_complete
from seriatim.journal.storage.bounds import journal_start
from seriatim.marketdata.books import Books
from seriatim.marketdata.replica import MarketReplica
from seriatim.recorder.follow.sources import JournalSource

FEED = 1
"""The feed id. These packets never leave the process, so any value will do."""


class JournalBooks(Closeable):
    """Public books built from a journal, which a node may be writing. Call `poll` until `has_caught_up` is true, and
    then as often as needed. `key` authenticates the operator's skip overrides. A context manager; not thread-safe.

    Raises the journal's errors, PositionGone if it was truncated, and OverrideRefused.
    """

    def __init__(self, journal: Path | str, *, key: bytes = b"") -> None:
        self.books = Books()
        """The books built so far."""
        self.has_caught_up = False
        """True if the last poll found nothing new."""
        check_complete(Path(journal))
        if (first_seq := journal_start(Path(journal))) > 1:
            raise PositionGone(
                f"the journal in {journal} was truncated and begins with seq {first_seq}, but public books need "
                "the whole history: receive them from a publisher instead",
                first_seq,
            )
        self._source = JournalSource(Path(journal), 1)
        try:
            self._market = MarketReplica(FEED, self._source.skips(bare_key(key)))
        except BaseException:
            self._source.close()
            raise

    def poll(self) -> np.ndarray:
        """Execute the next blocks, if there are any, and return their public messages as an UPDATE array."""
        run = self._source.run()  # reads a run of consecutive blocks
        self.has_caught_up = run is None
        if run is not None:
            packets = self._market.tell(run.data)  # executes the blocks
            self.books.take(packets.data, packets.offsets, packets.lengths)
        return self.books.updates()

    @property
    def end_seq(self) -> int:
        """The last seq of the journal."""
        return self._source.end_seq

    def close(self) -> None:
        """Close the journal. The books remain readable."""
        self._source.close()
        self._market.close()

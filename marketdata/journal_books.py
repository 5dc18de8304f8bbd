"""Public books built directly from a journal, from its start and as it grows, without a publisher or a driver."""

from contextlib import ExitStack, closing
from pathlib import Path

import numpy as np

from seriatim._common.closeable import Closeable
from seriatim._common.log import Log
from seriatim.auth.keys import strip_key
from seriatim.errors import PositionGone
from seriatim.journal import HistoryTruncated, JournalReader
from seriatim.journal.maintenance.inventory import check_complete
from seriatim.journal.storage.bounds import journal_start
from seriatim.marketdata.books import Books
from seriatim.marketdata.replica import MarketReplica, Packets
from seriatim.recorder.follow.sources import JournalSource, Wakeup
from seriatim.sequencer.recovery.snapshot_store import replica_for_full_replay

log = Log("seriatim.marketdata")

FEED = 1
"""The feed id. These packets never leave the process, so any value will do."""


class JournalBooks(Closeable):
    """Public books built from a journal, which a node may be writing. Call `poll` until `has_caught_up` is true, and
    then as often as needed. `key` authenticates the operator's skip overrides. A context manager; not thread-safe.

    On a truncated journal the books begin at its oldest snapshot, with a SNAPSHOT update per instrument, and the
    statistics count the trades from there on.

    Raises the journal's errors, PositionGone if it was truncated beyond its snapshots, and OverrideRefused.
    """

    def __init__(self, journal: Path | str, *, key: bytes = b"") -> None:
        self.has_caught_up = False
        """True if the last poll found nothing new."""
        self._wakeup: Wakeup | None = None
        check_complete(Path(journal))
        with ExitStack() as stack:
            self._market = stack.enter_context(_oldest_replica(Path(journal), strip_key(key)))
            self._source = stack.enter_context(closing(JournalSource(Path(journal), self._market.state.seq + 1)))
            self._source.continue_after(self._market.state.index)
            self._source.watch_skips(self._market, strip_key(key))
            stack.pop_all()
        self.books = books_of(self._market)
        """The books built so far."""

    def poll(self) -> np.ndarray:
        """Execute the next blocks, if there are any, and return their public messages as an UPDATE array."""
        run = self._source.run()  # reads a run of consecutive blocks
        self.has_caught_up = run is None
        if run is not None:
            take(self.books, self._market.apply_with_packets(run.data))  # executes the blocks
        return self.books.updates()

    def wait(self, timeout_s: float) -> None:
        """Wait until `poll` may find something new, for at most `timeout_s`."""
        self._wakeup = self._wakeup or self._source.open_wakeup()
        self._wakeup.wait(timeout_s)

    @property
    def end_seq(self) -> int:
        """The last seq of the journal."""
        return self._source.end_seq

    def close(self) -> None:
        """Close the journal. The books remain readable."""
        self._source.close()
        if self._wakeup is not None:
            self._wakeup.close()
            self._wakeup = None
        self._market.close()


def books_of(market: MarketReplica) -> Books:
    """Build books from a replica's current state. The replica's later packets can be applied to them."""
    books = Books()
    if market.listed:
        take(books, market.heartbeat())
    for index in range(market.listed):
        take(books, market.snapshot(index))
    return books


def take(books: Books, packets: Packets) -> None:
    """Apply a replica's packets to `books`."""
    books.take(packets.data, packets.offsets, packets.lengths)


def _oldest_replica(journal: Path, key: bytes) -> MarketReplica:
    with JournalReader(journal) as reader:
        try:
            return MarketReplica.continuing(replica_for_full_replay(reader, key, log), FEED)
        except HistoryTruncated as error:
            raise PositionGone(str(error), journal_start(journal)) from error

"""The public books that a gateway serves, maintained by a dedicated thread."""

import threading
import time
from collections.abc import Callable, Sequence
from typing import Protocol

import numpy as np

from seriatim._common.log import Log
from seriatim._core import marketdata as core
from seriatim.errors import FeedChanged, SeriatimError, SnapshotRefused
from seriatim.marketdata import Books, PublisherChannels
from seriatim.marketdata.price_history import HistoryReceiver
from seriatim.marketdata.rows import UPDATE

log = Log("seriatim.gateway")

EAGER_S = 0.005
"""Period after a packet during which the feed is polled more often, because further packets are likely."""
EAGER_PAUSE_S, PAUSE_S, IDLE_PAUSE_S = 1e-4, 1e-3, 1e-2
"""Pause after an empty poll: within `EAGER_S` of a packet, later, and while there are no subscribers."""
RETRY_S = 1.0
LOSS_CHECK_S = 1.0
HISTORY_CHECK_S = 0.05


class HistoryConsumer(Protocol):
    """The part of a gateway that serves bars from the publisher's price history."""

    def needs_history(self) -> bool: ...
    def load_history(self, snapshot: bytearray, /) -> None: ...


class SharedBooks(Books):
    """Books that a gateway's native side reads. `share` hands them over, and `changed` signals new updates."""

    def __init__(self, share: Callable[[core.Books], None], changed: Callable[[], None]) -> None:
        super().__init__()
        self._changed, self.received_at = changed, 0.0
        share(self.native())

    def take(self, data: np.ndarray, offsets: np.ndarray, lengths: np.ndarray, source: int = 0) -> None:
        """Apply packets and signal the change."""
        super().take(data, offsets, lengths, source)
        self._changed()
        self.received_at = time.monotonic()

    def updates(self) -> np.ndarray:
        """Return no updates, because the native side consumes them."""
        return np.zeros(0, UPDATE)


class MarketFeed:
    """Follows publishers from `start` until `close`. `share` and `changed` are passed to `SharedBooks`, and `bars` is
    given the price history on demand.
    """

    def __init__(
        self,
        publishers: Sequence[PublisherChannels],
        aeron_dir: str,
        share: Callable[[core.Books], None],
        changed: Callable[[], None],
        bars: HistoryConsumer | None = None,
    ) -> None:
        self._publishers, self._aeron_dir, self._share, self._changed = publishers, aeron_dir, share, changed
        self._bars, self._needs_history, self._history_check_at = bars, False, 0.0
        self.has_subscribers = False
        """True if a subscriber needs each change at once. Otherwise the feed is polled less often."""
        self._stopped = threading.Event()
        self._thread: threading.Thread | None = None

    def start(self) -> None:
        """Start the thread, unless it is running."""
        if self._thread is None:
            self._thread = threading.Thread(target=self._run, name="seriatim-market", daemon=True)
            self._thread.start()

    def close(self) -> None:
        """Stop the thread and wait for it."""
        self._stopped.set()
        if self._thread is not None:
            self._thread.join()

    def _run(self) -> None:
        books, last_error = SharedBooks(self._share, self._changed), ""
        while not self._stopped.is_set():
            try:
                with HistoryReceiver(publishers=self._publishers, aeron_dir=self._aeron_dir, books=books) as receiver:
                    last_error = ""
                    self._follow(receiver, books)
            except FeedChanged as error:
                log.warning("market data source changed: a restored or different venue", error=str(error))
                books = SharedBooks(self._share, self._changed)
            except SeriatimError as error:
                if str(error) != last_error:
                    log.warning("market data subscription failed", error=str(error))
                last_error = str(error)
                self._stopped.wait(RETRY_S)

    def _follow(self, receiver: HistoryReceiver, books: SharedBooks) -> None:
        next_check_at, skipped = 0.0, receiver.feed_state.counts["skipped"]
        while not self._stopped.is_set():
            if time.monotonic() >= next_check_at:
                next_check_at = time.monotonic() + LOSS_CHECK_S
                if receiver.feed_state.counts["skipped"] > skipped:
                    skipped = receiver.feed_state.counts["skipped"]
                    log.warning("market data gap: clients get new snapshots and miss some trades")
            received_at = books.received_at
            receiver.poll()
            if self._bars is not None:
                self._fetch_history(receiver, self._bars)
            if books.received_at == received_at:
                pause_s = EAGER_PAUSE_S if time.monotonic() - received_at < EAGER_S else PAUSE_S
                time.sleep(pause_s if self.has_subscribers else IDLE_PAUSE_S)

    def _fetch_history(self, receiver: HistoryReceiver, bars: HistoryConsumer) -> None:
        if not self._needs_history and time.monotonic() >= self._history_check_at:
            self._history_check_at = time.monotonic() + HISTORY_CHECK_S
            self._needs_history = bars.needs_history()
        if self._needs_history and (history := receiver.poll_history()) is not None:
            self._needs_history = False  # if this copy is too old, the next check requests another
            receiver.end_history()
            try:
                bars.load_history(history)
            except SnapshotRefused as error:
                self._history_check_at = time.monotonic() + RETRY_S
                log.warning("the publisher's price history is unusable, so there are no bars", error=str(error))

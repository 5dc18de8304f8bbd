"""The public books that a gateway serves, maintained by a dedicated thread."""

import threading
import time
from collections import deque
from collections.abc import Callable, Sequence
from typing import Protocol

import numpy as np

from seriatim._common.log import Log
from seriatim._core import marketdata as core
from seriatim._core.waiter import Waiter
from seriatim.errors import FeedChanged, SeriatimError, SnapshotRefused
from seriatim.gateways.waiting import wait_readable
from seriatim.marketdata import Books, PublisherChannels
from seriatim.marketdata.price_history import HistoryReceiver
from seriatim.marketdata.rows import UPDATE

log = Log("seriatim.gateway")

BATCH_S, BATCH_PACKETS = 0.1, 48
"""Without subscribers the feed is read after this time, or sooner if that many packets are expected by then. They fill
up to half of Aeron's default receiver window.
"""
BATCH_GROWTH = 1 / 16
"""The interval grows by at most this share of the time that passes. A busy feed that falls silent has usually stalled,
and a reader that slept through the burst after it would block the other receivers until it is evicted.
"""
CATCH_UP_TIMEOUT_S = 0.1
"""Time that a query waits for the feed's thread, which may be opening streams."""
GAP_MAX = 1 << 20
"""A gateway that is more messages behind takes snapshots, because it serves no books while it recovers. A publisher's
default rate per requester sends this many in about half a second.
"""
RETRY_S = 1.0
LOSS_CHECK_S = 1.0


def next_batch_s(batch_s: float, elapsed_s: float, packets: int) -> float:
    """The interval that follows `batch_s`, now that `packets` have arrived within `elapsed_s`."""
    filled_s = elapsed_s * BATCH_PACKETS / packets if packets else BATCH_S
    return min(BATCH_S, filled_s, batch_s + elapsed_s * BATCH_GROWTH)


class BooksConsumer(Protocol):
    """The native side of a gateway, which reads the books."""

    def set_books(self, books: core.Books, /) -> None: ...
    def books_changed(self) -> None: ...


class HistoryConsumer(Protocol):
    """The part of a gateway that serves bars from the publisher's price history."""

    def needs_history(self) -> bool: ...
    def load_history(self, snapshot: bytearray, /) -> None: ...


class SharedBooks(Books):
    """Books that a gateway's native side reads."""

    def __init__(self, consumer: BooksConsumer) -> None:
        super().__init__()
        consumer.set_books(self.native())

    def updates(self) -> np.ndarray:
        """Return no updates, because the native side consumes them."""
        return np.zeros(0, UPDATE)


class MarketFeed:
    """Follows publishers from `start` until `close`, for `consumer`. `bars` is given the price history on demand.

    While `has_subscribers()`, each packet wakes the thread, which then rests for `pause_s`. Otherwise it reads in
    batches, so that an order costs neither this process nor the publisher a wake-up.
    """

    def __init__(
        self,
        publishers: Sequence[PublisherChannels],
        aeron_dir: str,
        consumer: BooksConsumer,
        has_subscribers: Callable[[], bool],
        *,
        bars: HistoryConsumer | None = None,
        pause_s: float = 0.0,
    ) -> None:
        self._publishers, self._aeron_dir, self._consumer = publishers, aeron_dir, consumer
        self._has_subscribers, self._pause_s = has_subscribers, pause_s
        self._bars, self._needs_history, self._history_check_at = bars, False, 0.0
        self.waiter = Waiter()
        """Wake this when the first subscriber has arrived."""
        self._catch_ups: deque[threading.Event] = deque()
        self._is_following = False
        self._stopped = threading.Event()
        self._thread: threading.Thread | None = None

    def start(self) -> None:
        """Start the thread, unless it is running."""
        if self._thread is None:
            self._thread = threading.Thread(target=self._run, name="seriatim-market", daemon=True)
            self._thread.start()

    def catch_up(self) -> None:
        """Block until the packets that have arrived so far are applied."""
        if self._is_following:
            self._catch_ups.append(applied := threading.Event())
            self.waiter.wake()
            applied.wait(CATCH_UP_TIMEOUT_S)

    def close(self) -> None:
        """Stop the thread and wait for it."""
        self._stopped.set()
        self.waiter.wake()
        if self._thread is not None:
            self._thread.join()

    def _run(self) -> None:
        books, last_error = SharedBooks(self._consumer), ""
        while not self._stopped.is_set():
            try:
                with HistoryReceiver(
                    publishers=self._publishers, aeron_dir=self._aeron_dir, books=books, gap_max=GAP_MAX
                ) as receiver:
                    last_error, self._is_following = "", True
                    try:
                        self._follow(receiver)
                    finally:
                        self._is_following = False
            except FeedChanged as error:
                log.warning("market data source changed: a restored or different venue", error=str(error))
                books = SharedBooks(self._consumer)
            except SeriatimError as error:
                if str(error) != last_error:
                    log.warning("market data subscription failed", error=str(error))
                last_error = str(error)
                self._stopped.wait(RETRY_S)

    def _follow(self, receiver: HistoryReceiver) -> None:
        books, polled_at, loss_check_at, batch_s = receiver.books, time.monotonic(), 0.0, BATCH_S
        received, skipped = books.received_counts[0], books.feed_state.counts["skipped"]
        while not self._stopped.is_set():
            self._poll(receiver)
            packets, now = books.received_counts[0] - received, time.monotonic()
            batch_s = next_batch_s(batch_s, now - polled_at, packets)
            if now >= loss_check_at:
                earlier, skipped, loss_check_at = skipped, books.feed_state.counts["skipped"], now + LOSS_CHECK_S
                if skipped > earlier:
                    log.warning("market data gap: clients get new snapshots and miss some trades")
            if self._needs_history or not books.is_all_current:
                self._wait(RETRY_S, receiver.fileno())
            elif self._has_subscribers():
                if not (self._pause_s and self._wait(self._pause_s)):
                    self._wait(RETRY_S, receiver.fileno())
            else:
                self._wait(batch_s)
            received, polled_at = received + packets, now

    def _poll(self, receiver: HistoryReceiver) -> None:
        catch_ups = len(self._catch_ups)
        receiver.poll()
        self._consumer.books_changed()
        for _ in range(catch_ups):
            self._catch_ups.popleft().set()
        if self._bars is not None:
            self._fetch_history(receiver, self._bars)

    def _wait(self, timeout_s: float, *descriptors: int) -> bool:
        """Wait for the descriptors. Return True if another thread has woken this one."""
        own = self.waiter.fileno()
        if is_woken := own in wait_readable([own, *descriptors], timeout_s):
            self.waiter.clear()
        return is_woken

    def _fetch_history(self, receiver: HistoryReceiver, bars: HistoryConsumer) -> None:
        if not self._needs_history and time.monotonic() >= self._history_check_at:
            self._needs_history = bars.needs_history()
        if self._needs_history and (history := receiver.poll_history()) is not None:
            self._needs_history = False  # if this copy is too old, the next check requests another
            receiver.end_history()
            try:
                bars.load_history(history)
            except SnapshotRefused as error:
                self._history_check_at = time.monotonic() + RETRY_S
                log.warning("the publisher's price history is unusable, so there are no bars", error=str(error))

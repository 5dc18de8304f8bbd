"""A receiver's resources on a media driver: a line to each publisher, and gap recovery."""

import math
import time
from collections.abc import Sequence
from itertools import count

from seriatim._common.log import Log
from seriatim._core.marketdata import LineReader, poll_current
from seriatim._transport.lookup import LOOKUP_CHECK_S
from seriatim.aeron import Aeron, ConfigurationError, RegistrationError, StorageSpaceError
from seriatim.errors import FeedChanged
from seriatim.marketdata.books import Books
from seriatim.marketdata.line import SILENCE_S, Line, LineLookups
from seriatim.marketdata.recovery import GapRecovery
from seriatim.marketdata.rejoin import RejoinPolicy
from seriatim.marketdata.settings import ReceiverChannels

log = Log("seriatim.receiver")

RECOVERY_CHECK_S = 0.01
"""The interval at which requests are checked and retried while a live feed is incomplete, and of the polls of a
receiver that is evicted.
"""
LAG_MAX_S = 2.0
"""The lag from which books are not current, as in the gateways."""
DRAIN_PACKETS_MAX = 2_048
"""Buffered packets that one duty cycle applies: a window of the feed. A longer cycle would get the receiver evicted."""
REOPEN_S = 1.0
"""A line whose name is unknown, or that the driver has refused, is retried after this long."""


class ReceiverStreams:
    """A receiver's streams on one media driver. `requests_sent` is the number of requests sent earlier. Raises Aeron's
    errors. A line that cannot be opened yet is skipped, as long as another is open.
    """

    def __init__(
        self, aeron: Aeron, books: Books, channels: Sequence[ReceiverChannels], requests_sent: int, gap_max: int | None
    ) -> None:
        self._aeron, self._books, self._channels = aeron, books, channels
        self.lines: list[Line] = []
        self._native_books = books.native()
        self._readers: list[LineReader] = []
        """The readers of all lines, while native code can do a whole duty cycle."""
        self.due_at = 0.0
        """The time at which `do_work` is due, unless something arrives earlier."""
        self._unopened, self._indices = [LineLookups(each) for each in channels], count()
        self._refusals: dict[ReceiverChannels, Exception] = {}
        self._reopen_at = self._polled_at = 0.0
        self._open_first_lines()
        self._recovery = GapRecovery(books, self.lines, requests_sent, gap_max)
        self._rejoin = RejoinPolicy()
        self._received, self._foreign = books.received_counts  # messages of this feed, and of others
        self._received_at = time.monotonic()
        self._has_received = False

    def _open_first_lines(self) -> None:
        """Block until a line is open and only slow lookups remain. Raises an error if no line can be opened."""
        self._open_resolved()
        while any(not (self.lines and any(lookup.is_slow for lookup in each.all)) for each in self._unopened):
            time.sleep(LOOKUP_CHECK_S)
            self._open_resolved()
        if not self.lines:
            raise next(iter(self._refusals.values()))

    def open_lines(self) -> None:
        """Open the missing lines, replace the outdated ones, and rejoin after an eviction. Waits for the driver, but
        for no name lookup.
        """
        working = [line.channels for line in self.lines if line.check_flows(self._polled_at)]
        if time.monotonic() >= self._reopen_at:
            covered = working + [each.channels for each in self._unopened]
            self._unopened += [LineLookups(each) for each in self._channels if each not in covered]
        self._open_resolved()
        if self._rejoin.try_rejoin(time.monotonic()):
            for line in self.lines:
                line.rejoin()

    def _open_resolved(self) -> None:
        for lookups in [each for each in self._unopened if all(lookup.is_done for lookup in each.all)]:
            self._unopened.remove(lookups)
            channels = lookups.channels
            self._close_lines([line for line in self.lines if line.channels == channels])
            try:
                self.lines.append(Line(self._aeron, self._books, lookups, next(self._indices)))
                self._refusals.pop(channels, None)
            except StorageSpaceError:
                raise
            except (RegistrationError, ConfigurationError) as error:
                if channels not in self._refusals and (self.lines or self._unopened):
                    log.warning("publisher skipped until its channel opens", channel=channels.channel, error=str(error))
                self._refusals[channels], self._reopen_at = error, time.monotonic() + REOPEN_S

    def _close_lines(self, lines: list[Line]) -> None:
        self._readers = []
        for line in lines:
            self.lines.remove(line)
            line.close()

    def adjust_snapshots(self) -> None:
        """Leave the snapshot cycles while the books are current, because they repeat every order. A line that cannot
        request anything stays, so that it recovers quickly. May block.
        """
        for line in self.lines:
            if self._books.is_all_current:
                if line.has_request_channel:
                    line.leave_snapshots()
            elif line.is_live and (state := self._books.feed_state).gap is None and not state.is_exact:
                line.join_snapshots()

    def change_lines(self, channels: Sequence[ReceiverChannels]) -> None:
        """Close the lines that are not among `channels`, and begin to open the missing ones."""
        self._close_lines([line for line in self.lines if line.channels not in channels])
        self._unopened = []
        self._channels, self._reopen_at = channels, 0.0
        self.open_lines()

    @property
    def requests_sent(self) -> int:
        """The number of requests sent."""
        return self._recovery.requests_sent

    @property
    def is_silent(self) -> bool:
        """True if nothing has been received for `SILENCE_S`, or nothing at all on these streams."""
        return not self._has_received or time.monotonic() - self._received_at > SILENCE_S

    def do_work(self) -> bool:
        """Apply received packets and request missing ones. Return True if any arrived. Raises FeedChanged."""
        now = self._polled_at = time.monotonic()
        if self._readers and (counts := poll_current(self._native_books, self._readers, now)):
            due_at = math.inf
        else:
            self._native_books.set_drain_budget(DRAIN_PACKETS_MAX)
            try:
                due_at = now + self._poll_lines()
            finally:
                self._native_books.set_drain_budget(None)
            counts, now = self._books.received_counts, time.monotonic()
        has_received = self._check_feed(*counts, now)
        stale_at = min(self._received_at + SILENCE_S, now + LAG_MAX_S - self._native_books.lag_s)
        self.due_at = stale_at if now <= stale_at < due_at else due_at
        return has_received

    def _poll_lines(self) -> float:
        """Run a duty cycle that handles every case, and return the time until the next is due."""
        books, lines, self._readers = self._books, self.lines, []
        backlogs = sum(line.poll_messages(lines) for line in lines)
        needs_snapshots = not books.is_all_current
        backlogs += sum(line.poll_snapshots(are_needed=needs_snapshots) for line in lines)
        backlogs += self._recovery.poll()
        is_current, is_evicted = books.is_all_current, any(line.is_evicted for line in lines)
        self._rejoin.on_poll(time.monotonic(), is_evicted=is_evicted)
        is_observed = getattr(books.take, "__func__", None) is not Books.take  # an override must see every packet
        if is_current and not (is_evicted or is_observed):
            self._readers = [line.reader for line in lines]
        if backlogs:
            return 0.0
        return RECOVERY_CHECK_S if is_evicted or (not is_current and any(line.is_live for line in lines)) else math.inf

    def _check_feed(self, received: int, foreign: int, now: float) -> bool:
        if received != self._received:
            self._received, self._foreign, self._received_at, self._has_received = received, foreign, now, True
            return True
        if foreign > self._foreign and now - self._received_at > SILENCE_S:
            raise FeedChanged(
                f"the feed on {' and '.join(each.channel for each in self._channels)} has ended: the venue was "
                "restored, or the channel now carries another feed. Its last messages may be void; create a new "
                "receiver, which starts from a snapshot"
            )
        return False

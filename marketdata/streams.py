"""A receiver's resources on a media driver: a line to each publisher, and gap recovery."""

import math
import time
from collections.abc import Sequence
from itertools import count

from seriatim._common.log import Log
from seriatim._core.marketdata import LineReader, poll_current
from seriatim.aeron import Aeron, ConfigurationError, RegistrationError, StorageSpaceError
from seriatim.errors import FeedChanged
from seriatim.marketdata.books import Books
from seriatim.marketdata.line import SILENCE_S, Line
from seriatim.marketdata.recovery import GapRecovery
from seriatim.marketdata.settings import ReceiverChannels

log = Log("seriatim.receiver")

RECOVERY_CHECK_S = 0.01
"""The interval at which requests are checked and retried while a live feed is incomplete."""
REOPEN_S, REOPEN_FACTOR = 5.0, 20
"""A line that the driver refused is retried after `REOPEN_S`, or `REOPEN_FACTOR` times the duration of the last attempt
if that is longer. An attempt blocks the other lines, and a name lookup can be slow.
"""


class ReceiverStreams:
    """A receiver's streams on one media driver. `requests_sent` is the number of requests sent earlier. Raises Aeron's
    errors. A channel that the driver refuses is skipped, as long as another line is open.
    """

    def __init__(self, aeron: Aeron, books: Books, channels: Sequence[ReceiverChannels], requests_sent: int) -> None:
        self._aeron, self._books, self._channels = aeron, books, channels
        self.lines: list[Line] = []
        self._native_books = books.native()
        self._readers: list[LineReader] = []
        """The readers of all lines, while native code can do a whole duty cycle."""
        self.due_at = 0.0
        """The time at which `do_work` is due, unless something arrives earlier."""
        self._unopened, self._indices = list(channels), count()
        self._reopen_at = 0.0
        self.open_lines()
        self._recovery = GapRecovery(books, self.lines, requests_sent)
        self._received, self._foreign = books.received_counts  # messages of this feed, and of others
        self._received_at = time.monotonic()
        self._has_received = False

    def open_lines(self) -> None:
        """Open the lines that are not open yet, if an attempt is due. May block."""
        if not self._unopened or (started_at := time.monotonic()) < self._reopen_at:
            return
        self._readers = []
        refusals: dict[str, Exception] = {}
        for channels in list(self._unopened):
            try:
                self.lines.append(Line(self._aeron, self._books, channels, next(self._indices)))
                self._unopened.remove(channels)
            except StorageSpaceError:
                raise
            except (RegistrationError, ConfigurationError) as error:
                refusals[channels.channel] = error
        for channel, error in refusals.items():
            if not self.lines:
                raise error
            if not self._reopen_at:
                log.warning("publisher skipped until its channel opens", channel=channel, error=str(error))
        now = time.monotonic()
        self._reopen_at = now + max(REOPEN_S, REOPEN_FACTOR * (now - started_at))

    def adjust_snapshots(self) -> None:
        """Leave the snapshot cycles while the books are current, because they repeat every order. A line that cannot
        request anything stays, so that it recovers quickly. May block.
        """
        for line in self.lines:
            if self._books.is_all_current:
                if line.has_request_channel:
                    line.leave_snapshots()
            elif line.is_live and self._books.feed_state.gap is None:
                line.join_snapshots()

    def change_lines(self, channels: Sequence[ReceiverChannels]) -> None:
        """Close the lines that are not among `channels` and open the missing ones, which blocks."""
        self._readers = []
        for line in [line for line in self.lines if line.channels not in channels]:
            self.lines.remove(line)
            line.close()
        self._unopened = [each for each in channels if all(line.channels != each for line in self.lines)]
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
        now = time.monotonic()
        if self._readers and (counts := poll_current(self._native_books, self._readers, now)):
            due_at = math.inf
        else:
            due_at = now + self._poll_lines()
            counts, now = self._books.received_counts, time.monotonic()
        has_received = self._check_feed(*counts, now)
        silent_at = self._received_at + SILENCE_S
        self.due_at = silent_at if now <= silent_at < due_at else due_at
        return has_received

    def _poll_lines(self) -> float:
        """Run a duty cycle that handles every case, and return the time until the next is due."""
        books, lines, self._readers = self._books, self.lines, []
        backlogs = sum(line.poll_messages(lines) for line in lines)
        needs_snapshots = not books.is_all_current
        backlogs += sum(line.poll_snapshots(are_needed=needs_snapshots) for line in lines)
        backlogs += self._recovery.poll()
        is_current = books.is_all_current
        if is_current and getattr(books.take, "__func__", None) is Books.take:  # an override must see every packet
            self._readers = [line.reader for line in lines]
        if backlogs:
            return 0.0
        return RECOVERY_CHECK_S if not is_current and any(line.is_live for line in lines) else math.inf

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

"""The iterator that `follow` returns."""

import math
import os
import time
from collections.abc import Iterator

from seriatim._common.closeable import Closeable
from seriatim.errors import FollowerBehind
from seriatim.journal import JournalClosed
from seriatim.recorder.event_log import SequencedEvent
from seriatim.recorder.event_log.position import LogPosition
from seriatim.recorder.follow.commands import SequencedCommand
from seriatim.recorder.follow.sources import Batch, FollowedSource, Wakeup, position_after

POLL_TIMEOUT_S = 0.01
LAG_INTERVAL_S = 1.0


class Follower(Closeable):
    """The result of `follow`: an endless iterator over batches, and a context manager. Not thread-safe.

    It raises FollowerBehind at most once a second. If its journal disappears, it waits `reconnect_s` for a node on a
    replacement.
    """

    def __init__(self, source: FollowedSource, behind_max: int | None = None, after: LogPosition | None = None) -> None:
        self._source = source
        self._batch_position = after
        self._item: SequencedCommand | SequencedEvent | None = None
        """The last object yielded from the current batch."""
        self._behind_max = behind_max
        self._lag_checked_at = 0.0
        self._stopped = False
        self._wakeup: Wakeup | None = source.open_wakeup()
        """None after `close`."""
        self._has_descriptor, self._pid = False, os.getpid()

    @property
    def next_seq(self) -> int:
        """The seq after the last one that was returned."""
        return self._source.next_seq

    @property
    def position(self) -> LogPosition | None:
        """The position of the last command or event that was returned, to pass to `follow` as `after`. Initially it is
        the `after` that this follower was opened with.
        """
        return position_of(self._item, self._batch_position)

    @property
    def end_seq(self) -> int:
        """The last seq of the log, as far as this follower knows."""
        return self._source.end_seq

    def poll(self) -> Batch | None:
        """The next batch; None if there is none yet, or none was found within a few milliseconds.

        Raises `JournalClosed` after `close`.
        """
        wakeup = self._require_open()
        self._check_lag()
        if not self._has_descriptor:
            return self._next_batch()
        wakeup.clear()
        try:
            return self._next_batch()
        finally:
            wakeup.arm()

    def _next_batch(self) -> Batch | None:
        deadline = time.monotonic() + POLL_TIMEOUT_S
        while (batch := self._source.poll()) is not None:
            if len(batch):
                self._batch_position, self._item = position_after(batch, *self._source.origin), None
                return batch
            if time.monotonic() > deadline:
                break
        self._source.pause()
        return None

    def wait(self, timeout_s: float) -> Batch | None:
        """Wait for the next batch; None after `timeout_s`, or once `stop` is called."""
        deadline = time.monotonic() + timeout_s
        while not self._stopped:
            if (batch := self.poll()) is not None or time.monotonic() >= deadline:
                return batch
            if not self._stopped:
                self._require_open().wait(deadline - time.monotonic())
        return None

    def fileno(self) -> int:
        """A descriptor for `select` that is readable when `poll` is due: when the log has grown, or the
        source needs a check. That poll may return None. Unregister it before `close`, which closes it.

        Raises `JournalClosed` after `close`.
        """
        wakeup = self._require_open()
        if not self._has_descriptor:
            self._has_descriptor = True
            wakeup.wake()
        return wakeup.fileno()

    def __iter__(self) -> Iterator[Batch]:
        """Yield batches as they arrive, until `stop` is called."""
        while (batch := self.wait(math.inf)) is not None:
            yield batch

    def objects(self) -> Iterator[SequencedCommand | SequencedEvent]:
        """Yield commands or events one by one. `SequencedEvent.event` is an event of `seriatim.engine`, such as
        `Filled`; `SequencedCommand.message` is a message of `seriatim.schemas`.
        """
        for batch in self:
            for self._item in batch.objects():
                yield self._item

    def stop(self) -> None:
        """End the iteration after the current batch. May be called from any thread."""
        self._stopped = True
        if (wakeup := self._wakeup) is not None:
            wakeup.wake()

    def _require_open(self) -> Wakeup:
        if self._wakeup is None:
            raise JournalClosed("this follower is closed")
        if self._pid != os.getpid():  # the child must not consume its parent's wake-ups
            self._wakeup, self._has_descriptor, self._pid = self._source.open_wakeup(), False, os.getpid()
        return self._wakeup

    def _check_lag(self) -> None:
        now = time.monotonic()
        if self._behind_max is None or now - self._lag_checked_at < LAG_INTERVAL_S:
            return
        self._lag_checked_at = now
        end_seq = self.end_seq
        if end_seq - self.next_seq >= self._behind_max:
            raise FollowerBehind(self.next_seq, end_seq)

    def close(self) -> None:
        """Release all resources. Idempotent."""
        wakeup, self._wakeup = self._wakeup, None
        self._source.close()
        if wakeup is not None:
            wakeup.close()


def position_of(item: SequencedCommand | SequencedEvent | None, batch: LogPosition | None) -> LogPosition | None:
    """The position of `item`, given `batch`, the end position of its batch. Without an item, return `batch`."""
    if item is None or batch is None:
        return batch
    if isinstance(item, SequencedCommand):
        return LogPosition(batch.journal_id, item.seq, item.epoch, item.time_ns)
    return LogPosition(batch.journal_id, item.seq, batch.epoch, item.time_ns, item.index)

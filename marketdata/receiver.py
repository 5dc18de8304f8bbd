"""A receiver of the public feed. Its books are exact whenever it reports them as current, despite any packet loss."""

import os
import time

import numpy as np

from seriatim._common.closeable import Closeable
from seriatim._common.virtual import require_real_time
from seriatim.marketdata.base_receiver import BaseReceiver


class Receiver(BaseReceiver, Closeable):
    """Order books built from the public feed, exact and less than two seconds old whenever `is_current` is true. Call
    `poll` often; the books change only during calls. A context manager; not thread-safe.

    It survives restarts of the publisher and the media driver by requesting the messages that it missed. No number is
    skipped or repeated, unless a gap cannot be filled; a snapshot then restores the books. A receiver that needs only
    the books can set `gap_max`: if it misses a message and is more than this many behind, it takes the snapshot.

    `channel` is the channel on which to subscribe to the feed. `requests` is the publisher's request channel, by
    default IPC if `channel` is IPC. Without one, or if `asks` is false, a gap invalidates all books until the next
    snapshots. Responses arrive on `response_channel`, by default on the flow of the requests, also through NAT.
    `books` can be a subclass of `Books` that observes the packets.

    For redundant publishers, pass `cluster` (a cluster file) or `publishers` (a list) in place of `channel` and
    `requests`. The receiver subscribes to all, and applies each message from whichever delivers it first. It is
    current while any publisher is current, and can request retransmissions and snapshots from any of them.

    Receivers with the same media driver and channel share a buffer. One that holds it up for 200 ms is evicted, and
    rejoins once it is polled again. On UDP that timeout overrides the driver's, so set a longer one in `channel`:
    `|untethered-window-limit-timeout=5s`. With `|reliable=false` the receiver requests all lost packets itself, and
    beside `control`, `|endpoint=HOST:0` chooses the interface.

    Raises ConfigError for invalid arguments, or if no media driver is running.
    """

    def _start(self) -> None:
        require_real_time("use a blocking Receiver", "use AsyncReceiver")
        self._is_closed = self._is_watched = False
        self._connect()
        try:
            self._read(announces=False)
        except BaseException:
            self.close()
            raise

    def poll(self) -> np.ndarray:
        """Apply the received packets, request missing ones, and return the applied messages as an UPDATE array. It
        never waits.

        Raises FeedChanged if another feed has replaced the one that it followed, as after a restore; Disconnected after
        `close`; UsedAfterFork in a forked child.
        """
        if self._is_closed or self._pid != os.getpid():
            self._check_usable(is_closed=True)
        if time.monotonic() >= self._check_at:
            self._follow_cluster()
        try:
            self._read(announces=self._is_watched)
        finally:
            if self._is_watched:
                self._reader.arm()
        return self.books.updates()

    def fileno(self) -> int:
        """Return a descriptor for `select` that is readable when `poll` is due: when packets arrive, and for timers
        such as the check of the lines. That poll may return nothing. Unregister it before `close`, which closes it.

        Raises Disconnected after `close`, UsedAfterFork in a forked child.
        """
        self._check_usable(is_closed=self._is_closed)
        if not self._is_watched:
            self._is_watched = True
            self._waiter.wake()
        return self._waiter.fileno()

    def wait_until_current(self, timeout_s: float = 10.0) -> None:
        """Poll at least once, and until `is_current` is true, discarding the updates. Raises NoAnswer, and the errors
        of `poll`.
        """
        deadline, was_watched, self._is_watched = time.monotonic() + timeout_s, self._is_watched, True
        try:
            while True:
                self.poll()
                if self._has_become_current(deadline, timeout_s):
                    return
                self._reader.wait(deadline - time.monotonic())
        finally:
            self._is_watched = was_watched

    def close(self) -> None:
        """Close the streams; the books remain readable. In a forked child the parent's streams stay open."""
        was_closed, self._is_closed = self._is_closed, True
        if not was_closed and self._pid == os.getpid():
            self._close_reader()

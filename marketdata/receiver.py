"""A receiver of the public feed. Its books are exact whenever it reports them as current, despite any packet loss."""

import os
import time

import numpy as np

from seriatim._common.closeable import Closeable
from seriatim._core.timer import PollTimer
from seriatim.marketdata.base_receiver import BaseReceiver

IDLE_S = 2e-4


class Receiver(BaseReceiver, Closeable):
    """Order books built from the public feed, exact whenever `is_current` is true. Call `poll` often; the books change
    only during calls. A context manager; not thread-safe.

    It survives restarts of the publisher and the media driver by requesting the messages that it missed. No number is
    skipped or repeated, unless a gap cannot be filled; a snapshot then restores the books.

    `channel` is the channel on which to subscribe to the feed. `requests` is the publisher's request channel, by
    default IPC if `channel` is IPC. Without one, or if `asks` is false, a gap invalidates all books until the next
    snapshots. Responses arrive on `response_channel`, by default at the local address that routes to the publisher.
    `books` can be a subclass of `Books` that observes the packets.

    For redundant publishers, pass `cluster` (a cluster file) or `publishers` (a list) in place of `channel` and
    `requests`. The receiver subscribes to all, and applies each message from whichever delivers it first. It is
    current while any publisher is current, and can request retransmissions and snapshots from any of them.

    Raises ConfigError for invalid arguments, or if no media driver is running.
    """

    def _start(self) -> None:
        self._is_closed = False
        self._timer: PollTimer | None = None
        self._connect()
        self._link.do_work()

    def poll(self) -> np.ndarray:
        """Apply the received packets, request missing ones, and return the applied messages as an UPDATE array. Blocks
        only to open streams: at a new media driver, or to a publisher that it has not reached yet.

        Raises FeedChanged if another feed has replaced the one that it followed, as after a restore; Disconnected after
        `close`; UsedAfterFork in a forked child.
        """
        self._check_usable(is_closed=self._is_closed)
        self._maintain_lines()
        has_received = self._link.do_work()
        if self._timer is not None:
            self._timer.rearm(has_received)
        return self.books.updates()

    def fileno(self) -> int:
        """Return a descriptor for `select` that is readable when `poll` is due: at once after packets, and within a
        millisecond otherwise. That poll may return nothing. Unregister it before `close`, which closes it.

        Raises Disconnected after `close`, UsedAfterFork in a forked child.
        """
        self._check_usable(is_closed=self._is_closed)
        self._timer = self._timer or PollTimer()
        return self._timer.fileno()

    def wait_until_current(self, timeout_s: float = 10.0) -> None:
        """Poll at least once, and until `is_current` is true, discarding the updates. Raises NoAnswer, and the errors
        of `poll`.
        """
        deadline = time.monotonic() + timeout_s
        while True:
            updates = self.poll()
            if self._has_become_current(deadline, timeout_s):
                return
            if not len(updates):
                time.sleep(IDLE_S)

    def close(self) -> None:
        """Close the streams; the books remain readable. In a forked child the parent's streams stay open."""
        self._is_closed, self._timer = True, None
        if self._pid == os.getpid():
            self._link.close()

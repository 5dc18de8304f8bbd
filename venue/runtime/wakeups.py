"""Wakes a command's main loop, so that it need not poll for signals, requests or its parent's exit."""

import os
import select
import socket
from collections.abc import Callable
from contextlib import ExitStack, suppress
from dataclasses import dataclass

from seriatim._common.closeable import Closeable
from seriatim.venue.runtime.signals import on_hangup, on_stop

EVENTS_MAX = 16
READ_BYTES = 4096


@dataclass(frozen=True, slots=True)
class StopCondition:
    """A loop's stop condition. The loop calls it when `fileno()` is readable, and at least once a second."""

    check: Callable[[], bool]
    fileno: Callable[[], int]

    def __call__(self) -> bool:
        return self.check()


class Wakeups(Closeable):
    """A descriptor that becomes readable on a signal of `stop_signals`, when the parent exits, and when a watched
    descriptor gets new input. A context manager.
    """

    def __init__(self) -> None:
        with ExitStack() as stack:
            self._epoll = stack.enter_context(select.epoll())
            pair = socket.socketpair(type=socket.SOCK_STREAM | socket.SOCK_NONBLOCK)
            self._reader, self._writer = (stack.enter_context(end) for end in pair)
            self.watch(self._reader.fileno())
            with suppress(OSError, AttributeError):  # the parent is outside this PID namespace, or there is no pidfd
                stack.callback(os.close, parent := os.pidfd_open(os.getppid()))
                self.watch(parent)
            stack.enter_context(on_stop(self._wake))
            stack.enter_context(on_hangup(self._wake))
            self._stack = stack.pop_all()

    def watch(self, descriptor: int) -> None:
        """Watch a descriptor until it is closed. Input that stays unread causes no second wake-up."""
        self._epoll.register(descriptor, select.EPOLLIN | select.EPOLLET)

    def fileno(self) -> int:
        """The descriptor, which `take` clears."""
        return self._epoll.fileno()

    def take(self, timeout_s: float = 0.0) -> bool:
        """Wait for a wake-up and clear it. Return False on timeout."""
        if not self._epoll.poll(timeout_s, EVENTS_MAX):
            return False
        with suppress(BlockingIOError):
            self._reader.recv(READ_BYTES)
        return True

    def close(self) -> None:
        """Close the descriptors."""
        self._stack.close()

    def _wake(self) -> None:
        with suppress(OSError):  # full, or closed meanwhile
            self._writer.send(b"\0")

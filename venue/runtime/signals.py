"""Signal handling: a graceful stop for running commands, and an immediate exit during imports."""

import _thread
import os
import signal
import threading
from collections.abc import Callable, Iterator
from contextlib import contextmanager, nullcontext

INTERRUPTED = 130
"""The exit code after Ctrl-C."""

_hangup_callbacks: list[Callable[[], None]] = []
_stop_callbacks: list[Callable[[], None]] = []
_received: set[int] = set()
"""Holds SIGHUP once it has arrived inside `stop_signals`."""


class Terminated(BaseException):
    """Raised on SIGTERM or SIGHUP. Like KeyboardInterrupt, it unwinds the stack so that cleanup runs."""

    def __init__(self, number: int) -> None:
        super().__init__(number)
        self.exit_code = 128 + number


@contextmanager
def raise_on_terminate() -> Iterator[None]:
    """Raise Terminated on the first SIGTERM or SIGHUP. Later ones are ignored, so that cleanup can finish."""

    def terminate(number: int, _: object) -> None:
        for signum in previous:
            signal.signal(signum, signal.SIG_IGN)
        raise Terminated(number)

    previous = {number: signal.getsignal(number) for number in (signal.SIGTERM, signal.SIGHUP)}
    for number, handler in previous.items():
        if handler is not signal.SIG_IGN:  # an ignored signal, as under nohup, stays ignored
            signal.signal(number, terminate)
    try:
        yield
    finally:
        for number, handler in previous.items():
            signal.signal(number, handler)


@contextmanager
def stop_signals() -> Iterator[threading.Event]:
    """Yield an event that SIGINT and SIGTERM set instead of ending the process.

    SIGHUP sets it only if the process has lost its terminal, and not under nohup. Other SIGHUPs go to `on_hangup`.
    """
    stopped = threading.Event()
    is_nohup = signal.getsignal(signal.SIGHUP) is signal.SIG_IGN
    is_nohup |= signal.SIGHUP in signal.pthread_sigmask(signal.SIG_BLOCK, ())
    had_terminal = has_terminal() and not is_nohup

    def set_and_wake() -> None:
        stopped.set()
        for callback in _stop_callbacks.copy():
            callback()

    def stop(*_: object) -> None:
        # Set the event from another thread: the interrupted thread may hold the event's lock in `wait`.
        _thread.start_new_thread(set_and_wake, ())

    def hang_up(*_: object) -> None:
        if had_terminal and not has_terminal():
            stop()
            return
        _received.add(signal.SIGHUP)
        for callback in _hangup_callbacks:
            callback()

    handlers = {signal.SIGINT: stop, signal.SIGTERM: stop, signal.SIGHUP: hang_up}
    previous = {number: signal.signal(number, handler) for number, handler in handlers.items()}
    try:
        with _hangup_blocked_in_children() if is_nohup else nullcontext():
            yield stopped
    finally:
        for number, handler in previous.items():
            signal.signal(number, handler)
        _received.clear()


@contextmanager
def on_stop(callback: Callable[[], None]) -> Iterator[None]:
    """Call `callback` in another thread whenever a signal has set the event of `stop_signals`."""
    _stop_callbacks.append(callback)
    try:
        yield
    finally:
        _stop_callbacks.remove(callback)


@contextmanager
def on_hangup(callback: Callable[[], None]) -> Iterator[None]:
    """Call `callback` for each SIGHUP inside `stop_signals`, and at once if one has already arrived. It runs in a
    signal handler, so it must take no lock.
    """
    _hangup_callbacks.append(callback)
    try:
        if signal.SIGHUP in _received:
            callback()
        yield
    finally:
        _hangup_callbacks.remove(callback)


@contextmanager
def _hangup_blocked_in_children() -> Iterator[None]:
    """Keep nohup's protection for child processes: exec resets a handled signal to its default, but keeps the mask.
    An idle thread receives the signal for this process.
    """
    done = threading.Event()
    mask = signal.pthread_sigmask(signal.SIG_UNBLOCK, {signal.SIGHUP})
    threading.Thread(target=done.wait, name="seriatim-hangup", daemon=True).start()
    signal.pthread_sigmask(signal.SIG_BLOCK, {signal.SIGHUP})
    try:
        yield
    finally:
        signal.pthread_sigmask(signal.SIG_SETMASK, mask)
        done.set()


def has_terminal() -> bool:
    """True if this process has a controlling terminal (credentials(7)); False once that terminal is closed."""
    try:
        os.close(os.open("/dev/tty", os.O_RDWR | os.O_NOCTTY))
    except OSError:
        return False
    return True


@contextmanager
def exit_on_interrupt() -> Iterator[None]:
    """Exit immediately on Ctrl-C. For imports, which need no cleanup and cannot be interrupted safely."""
    previous = signal.getsignal(signal.SIGINT)
    if previous is not signal.SIG_IGN:
        signal.signal(signal.SIGINT, lambda *_: os._exit(INTERRUPTED))
    try:
        yield
    finally:
        signal.signal(signal.SIGINT, previous)

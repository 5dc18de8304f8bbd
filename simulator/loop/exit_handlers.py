"""Keeps the `atexit` handlers of a program in virtual time from live venues. They run after it, in real time."""

import atexit
from collections.abc import Callable
from functools import wraps
from threading import main_thread
from typing import Any

from seriatim._common.virtual import LIBRARY_THREADS, VIRTUAL


def guard_exit_handlers() -> None:
    """Make `atexit.register` enclose such a handler in two others, which refuse and allow clients."""
    real = atexit.register

    @wraps(real)
    def register(handler: Callable[..., Any], /, *args: Any, **kwargs: Any) -> Callable[..., Any]:
        if VIRTUAL.venue is None:
            return real(handler, *args, **kwargs)
        real(LIBRARY_THREADS.discard, main_thread())  # the last to be registered runs first
        real(handler, *args, **kwargs)
        real(LIBRARY_THREADS.add, main_thread())
        return handler

    atexit.register = register

"""Reserves a core for the node's agent. Otherwise the scheduler wakes the journal thread and the driver on whichever
core they last ran on, where they delay orders.
"""

import os
from collections.abc import Iterator
from contextlib import contextmanager

from seriatim.errors import ConfigError

THIS_THREAD = 0


@contextmanager
def avoiding_core(core: int | None) -> Iterator[None]:
    """Keep threads and processes started within this block off `core` permanently, unless there is no other core.

    Raises ConfigError if this process may not use the core. An isolated core (`isolcpus`) is accepted.
    """
    if core is None:
        yield
        return
    original_cores = os.sched_getaffinity(THIS_THREAD)
    try:
        _pin_to(core)
        os.sched_setaffinity(THIS_THREAD, original_cores - {core} or original_cores)
        yield
    finally:
        os.sched_setaffinity(THIS_THREAD, original_cores)


def _pin_to(core: int) -> None:
    """Pin this thread to `core`, which also tests that the process may use it. Raises ConfigError."""
    try:
        os.sched_setaffinity(THIS_THREAD, {core})
    except (OSError, OverflowError) as error:
        cores = ", ".join(map(str, sorted(os.sched_getaffinity(THIS_THREAD))))
        raise ConfigError(f"core (--core) is {core}, which this process may not use; it runs on {cores}") from error

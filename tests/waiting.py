"""How tests wait: for a condition, under one shared timeout."""

import time
from collections.abc import Callable
from typing import TypeVar

T = TypeVar("T")

TIMEOUT_S = 60.0
"""The bound of every wait that should succeed. It only ends a hang, so it is generous."""


def wait_for(condition: Callable[[], T | None]) -> T:
    """Poll `condition` and return its first truthy value; fail after TIMEOUT_S. A long wait polls less often."""
    __tracebackhide__ = True
    start_s = time.monotonic()
    while not (value := condition()):
        waited_s = time.monotonic() - start_s
        assert waited_s < TIMEOUT_S, f"condition not met within {TIMEOUT_S} s"
        time.sleep(0.001 if waited_s < 1 else 0.005)
    return value

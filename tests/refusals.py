"""Matches an error by its reason code, so that tests do not depend on the wording of its message."""

from collections.abc import Callable
from enum import Enum
from typing import Any


def has_reason(reason: Enum) -> Callable[[Any], bool]:
    """Return a `check` for `pytest.raises`."""
    return lambda error: error.reason == reason

"""Integer bounds, units of time, and the validation of integer arguments."""

from operator import index
from typing import Any

U32_MAX = 2**32 - 1
U64_MAX = 2**64 - 1
UNITS_NS = {"ms": 10**6, "s": 10**9, "min": 60 * 10**9, "h": 3_600 * 10**9}


def whole_number(value: Any, what: str, low: int, high: int) -> int:
    """Return `value` as an int. Raises TypeError if it is not an integer, and ValueError if it is out of bounds; both
    messages give the valid range of `what`.
    """
    try:
        number = int(index(value))  # converts a bool too
    except TypeError:
        raise TypeError(f"{_expected(what, low, high)}, not {value!r}") from None
    if not low <= number <= high:
        raise ValueError(f"{_expected(what, low, high)}, not {number:,}")
    return number


def _expected(what: str, low: int, high: int) -> str:
    return f"{what} must be a whole number from {low:,} to {high:,}"

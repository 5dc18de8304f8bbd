"""Accounts and self-trade groups that are assigned to one user, as numbers and ranges."""

import re
from collections.abc import Iterable, Sequence
from itertools import pairwise
from typing import Any

from seriatim.errors import ConfigError

NUMBER_MAX = 2**32 - 1
"""Highest account or self-trade group number. The lowest is 1, since 0 means none."""

RANGES_MAX = 65_536
"""Maximum number of ranges across all users: a node appends all of them to the log at each start."""

Span = tuple[int, int]
"""First and last number of an inclusive range."""

RANGE = re.compile(r"(\d+)\s*-\s*(\d+)", re.ASCII)


def spans(numbers: Sequence[int | range], what: str) -> list[Span]:
    """Merge numbers and ranges into ascending, disjoint spans. Raises ConfigError, which calls the list `what`."""
    if not isinstance(numbers, Sequence) or isinstance(numbers, str | bytes | range):
        raise ConfigError(f"{what} is {numbers!r}; it must be a list, such as [7, range(100, 200)]")
    merged: list[Span] = []
    for first, last in sorted(_span(item, what) for item in numbers):
        if merged and first <= merged[-1][1] + 1:
            merged[-1] = merged[-1][0], max(last, merged[-1][1])
        else:
            merged.append((first, last))
    return merged


def _span(numbers: Any, what: str) -> Span:
    if isinstance(numbers, range) and numbers.step == 1 and len(numbers):
        first, last = numbers[0], numbers[-1]
    elif isinstance(numbers, int) and not isinstance(numbers, bool):
        first = last = numbers
    else:
        raise ConfigError(f"{what} has {numbers!r}; it must be a list of numbers and ranges")
    if not 1 <= first <= last <= NUMBER_MAX:
        raise ConfigError(f"{what} has {first if first < 1 else last}; valid numbers are from 1 to {NUMBER_MAX}")
    return first, last


def read_numbers(value: Any, what: str) -> tuple[int | range, ...]:
    """Parse a list from a users file: numbers, and ranges such as "100-199". Raises ConfigError."""
    if not isinstance(value, list):
        raise ConfigError(f'{what} is {value!r}; it must be a list, such as [7, "100-199"]')
    return tuple(_parse_item(item, what) for item in value)


def _parse_item(value: Any, what: str) -> int | range:
    match = RANGE.fullmatch(value.strip()) if isinstance(value, str) else None
    if match and int(match[1]) <= int(match[2]):
        return range(int(match[1]), int(match[2]) + 1)
    if isinstance(value, int):
        return value
    raise ConfigError(f'{what} has {value!r}; it must be a list of numbers and ranges, such as [7, "100-199"]')


def check_disjoint(owned: Iterable[tuple[str, list[Span]]], what: str) -> None:
    """Raise ConfigError if a number is assigned to two users."""
    all_spans = sorted((first, last, user) for user, user_spans in owned for first, last in user_spans)
    for (_, last, user), (first, _, other) in pairwise(all_spans):
        if first <= last:
            raise ConfigError(f"{what} {first} belongs to two users, {user!r} and {other!r}; assign it to only one")

"""Per-owner state that is freed when many owners have come and gone."""

import time
from collections import OrderedDict
from typing import Generic, TypeVar

K = TypeVar("K")
V = TypeVar("V")

KEPT = 1_000
"""Entries that stay however long they are idle, so that the clients of a small venue never wait for another logon."""
IDLE_S = 60.0
"""Time for which any further entry stays. It exceeds the timeouts of a request."""
EVICTIONS_MAX = 200
"""Entries that are freed at once, because ending a logon delays the requests of others."""


class IdleCache(Generic[K, V]):
    """Values in the order of their last use."""

    def __init__(self) -> None:
        self._entries = OrderedDict[K, tuple[V, float]]()

    def get(self, key: K) -> V | None:
        """Return a value, which counts as a use."""
        return None if (entry := self._entries.get(key)) is None else self.use(key, entry[0])

    def use(self, key: K, value: V) -> V:
        """Store a value as the most recently used, and return it."""
        self._entries[key] = value, time.monotonic()
        self._entries.move_to_end(key)
        return value

    def put(self, key: K, value: V) -> V:
        """Like `use`, but first drop the idle entries."""
        self.take_idle()
        return self.use(key, value)

    def pop(self, key: K) -> V | None:
        """Remove a value, and return it."""
        return self._entries.pop(key, (None,))[0]

    def values(self) -> list[V]:
        """Return all values."""
        return [value for value, _ in self._entries.values()]

    @property
    def has_idle(self) -> bool:
        """True if an entry need not stay."""
        return len(self._entries) > KEPT and next(iter(self._entries.values()))[1] <= time.monotonic() - IDLE_S

    def take_idle(self) -> list[tuple[K, V]]:
        """Remove the entries that need not stay, and return them."""
        idle: list[tuple[K, V]] = []
        while self.has_idle and len(idle) < EVICTIONS_MAX:
            key, (value, _) = self._entries.popitem(last=False)
            idle.append((key, value))
        return idle

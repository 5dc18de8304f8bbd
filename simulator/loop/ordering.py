"""Ordered substitutes for asyncio's sets of objects that hash by address."""

import asyncio.tasks
from collections.abc import Iterable, Iterator
from typing import Any
from weakref import WeakKeyDictionary

from seriatim._common.virtual import VIRTUAL


class OrderedSet(set[Any]):
    """Iterates in the order of the constructor's argument, and then of the calls of `add`."""

    def __init__(self, items: Iterable[Any] = ()) -> None:
        super().__init__()
        self._ranks: dict[int, int] = {}
        self._added = 0
        for item in items:
            self.add(item)

    def add(self, item: Any) -> None:
        if item not in self:
            self._ranks[hash(item)], self._added = self._added, self._added + 1
            super().add(item)

    def pop(self) -> Any:
        for item in self:
            self.remove(item)
            return item
        return super().pop()  # raises

    def __iter__(self) -> Iterator[Any]:
        return iter(sorted(super().__iter__(), key=lambda item: self._ranks.get(hash(item), self._added)))


class OrderedWeakSet(WeakKeyDictionary[Any, None]):
    """Holds a loop's asynchronous generators."""

    def add(self, item: Any) -> None:
        self[item] = None

    def discard(self, item: Any) -> None:
        self.pop(item, None)


def order_asyncio_sets() -> None:
    """Make `as_completed` and `wait` keep the order of their arguments in virtual time.

    They put coroutines and futures into a `set` before the loop sees them, so that name is the only seam.
    """
    asyncio.tasks.__dict__["set"] = _new_set


def _new_set(items: Iterable[Any] = ()) -> set[Any]:
    return set(items) if VIRTUAL.venue is None else OrderedSet(items)

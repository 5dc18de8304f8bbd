"""Follows large tables of which few entries change. No table or value may be mutated later, and no value is None.

Tables that `with_changes` has made from one another are compared by those changes. Otherwise an unchanged entry costs
one comparison, which is quickest if it is still the same object.
"""

from collections.abc import Callable, Mapping
from typing import Generic, TypeVar

K = TypeVar("K")
V = TypeVar("V")
R = TypeVar("R")

STEPS_KEPT = 4
"""Enough to lead from a change's trial or preview to its commit."""


class _Changed(dict[K, V]):
    """A table with the names that each of its last steps has changed. A step's identity stands for its result."""

    steps: tuple[list[K], ...] = ()


def _touched(old: Mapping[K, V], new: Mapping[K, V]) -> list[K] | None:
    """The names in which two tables may differ; None if they have no recent common origin."""
    if isinstance(old, _Changed) and isinstance(new, _Changed):
        own, other = ({id(step): step for step in each.steps} for each in (old, new))
        if common := [each for each in own if each in other]:
            later = (step for steps in (own, other) for step in [*steps.values()][[*steps].index(common[-1]) + 1 :])
            return [name for step in later for name in step]
    return None


def changes_between(old: Mapping[K, V], new: Mapping[K, V]) -> dict[K, V | None]:
    """The new and changed entries, and None for each deleted one."""
    if old is new:
        return {}
    if (names := _touched(old, new)) is not None:
        return {name: new.get(name) for name in names if old.get(name) != new.get(name)}
    get = old.get
    changes: dict[K, V | None] = {
        name: each for name, each in new.items() if (was := get(name)) is not each and was != each
    }
    if len(old) + sum(name not in old for name in changes) > len(new):
        changes.update((name, None) for name in old if name not in new)
    return changes


def with_changes(table: Mapping[K, V], changes: Mapping[K, V | None]) -> dict[K, V]:
    """A copy of a table after changes, in which None deletes an entry."""
    changed = _Changed(table)
    changed.steps = (*getattr(table, "steps", ()), list(changes))[-STEPS_KEPT:]
    for name, value in changes.items():
        if value is None:
            changed.pop(name, None)
        else:
            changed[name] = value
    return changed


class DerivedTable(Generic[K, V, R]):
    """Maps a pure function over a table, and calls it only for the entries that differ from those of the last table.
    Results are shared between calls, and keep the order of a table that was built anew. Thread-safe.
    """

    def __init__(self, derive: Callable[[K, V], R]) -> None:
        self._derive = derive
        self._last: tuple[Mapping[K, V], Mapping[K, R]] = {}, {}

    def __call__(self, table: Mapping[K, V]) -> Mapping[K, R]:
        """The result for each entry."""
        old, results = self._last
        if table is old:
            return results
        if (names := _touched(old, table)) is not None:
            results = dict(results)
            for name in names:
                if name in table:
                    results[name] = self._derive(name, table[name])
                else:
                    results.pop(name, None)
        else:
            get, derive = old.get, self._derive
            results = {
                name: results[name] if (was := get(name)) is each or was == each else derive(name, each)
                for name, each in table.items()
            }
        self._last = table, results
        return results

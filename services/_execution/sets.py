"""Makes the order of a service's sets follow from their content.

With a fixed hash seed, the order of a set still depends on its history, which a restore loses. So each copy rebuilds
its sets wherever another copy may start from a snapshot.
"""

import gc
import sys
from collections import deque
from collections.abc import Iterator
from functools import cache
from types import SimpleNamespace
from typing import Any

from seriatim.services._service import Service

CONTAINERS = dict, list, tuple, deque, set, SimpleNamespace


def rebuild_sets(service: object) -> bool:
    """Rebuild the service's sets. Return True if it has any."""
    sets = list(_sets_of(service))
    for each in sets:
        _rebuild(each)
    return bool(sets)


def has_sets(service: object) -> bool:
    """True if the service's state has a set."""
    return next(_sets_of(service), None) is not None


def _sets_of(service: object) -> Iterator[set[Any]]:
    """The sets among its attributes and those of its classes, also within containers and the user's own objects."""
    class_values = [value for kind in own_classes(type(service)) for value in vars(kind).values()]
    seen, level = {id(service)}, [service, class_values]
    while level:
        referents, level = gc.get_referents(*level), []
        for each in filter(gc.is_tracked, referents):
            if _is_state(type(each)) and id(each) not in seen:
                seen.add(id(each))
                level.append(each)
                if isinstance(each, set):
                    yield each


def own_classes(service_class: type) -> list[type]:
    """A service's class and its bases, without those of the product and the standard library."""
    return [kind for kind in service_class.__mro__ if _is_state(kind) and kind.__module__ != Service.__module__]


@cache
def _is_state(kind: type) -> bool:
    """False for classes, functions, loggers and the like, which lead to the rest of the process."""
    is_foreign = kind.__module__.partition(".")[0] in sys.stdlib_module_names or issubclass(kind, type)
    return issubclass(kind, CONTAINERS) or not is_foreign


def _rebuild(items: set[Any]) -> None:
    ordered = sorted(set.__iter__(items), key=hash)
    if len(set(map(hash, ordered))) < len(ordered):  # as for -1 and -2
        ordered.sort(key=lambda each: (hash(each), repr(each)))
    set.clear(items)
    set.add(items, 0)
    set.pop(items)  # `clear` keeps the slot at which `pop` continues
    set.clear(items)
    set.update(items, ordered)

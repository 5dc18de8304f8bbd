"""The state that a test's run in virtual time shares with its run on the real loop: fixtures and parameters."""

import threading
from collections.abc import Callable, Generator, Iterable
from contextlib import contextmanager, suppress
from pathlib import Path
from typing import Any, NamedTuple

import pytest

from seriatim.tools.testing._coroutines import is_async


class WideFixture(NamedTuple):
    """A fixture whose scope is wider than a function, as it was last set up."""

    request: Any
    is_async: bool
    has_workers: bool


class WideFixtures:
    """Records which of those fixtures work in real time."""

    def __init__(self) -> None:
        self._by_definition: dict[pytest.FixtureDef[Any], WideFixture] = {}

    @contextmanager
    def recorded(self, definition: pytest.FixtureDef[Any], request: pytest.FixtureRequest) -> Generator[None]:
        """Surround a fixture's setup."""
        older, was_async = workers(), is_async(definition.func)
        yield
        self._by_definition[definition] = WideFixture(request, was_async, bool(workers() - older))

    def work_in_real_time(self, item: Any) -> bool:
        """True if one of a running test's fixtures has threads, processes or a real event loop."""
        return any(it.is_async or it.has_workers for it in self._of(item).values())

    def end_async(self, item: Any) -> None:
        """Tear down a running test's `async def` fixtures, so that they are set up again. Virtual time has bound their
        queues to its loop, and broken their connections.
        """
        for definition, fixture in reversed(self._of(item).items()):
            if fixture.is_async and definition.cached_result is not None:
                definition.finish(fixture.request)

    def _of(self, item: Any) -> dict[pytest.FixtureDef[Any], WideFixture]:
        return {it: self._by_definition[it] for it in item._request._fixture_defs.values() if it in self._by_definition}


def workers() -> set[threading.Thread | int]:
    """Return the threads of this process, and the IDs of the children of the calling thread."""
    children: list[str] = []
    with suppress(OSError):  # an option of the kernel
        children = Path("/proc/thread-self/children").read_text().split()
    return {*threading.enumerate(), *map(int, children)}


def saved_contents(values: Iterable[Any]) -> Callable[[], None]:
    """Return a function that restores the lists, sets and dictionaries among these values, and those within them."""
    pending, saved = list(values), dict[int, tuple[Any, Any]]()
    while pending:
        if type(value := pending.pop()) in (list, set, dict, tuple) and id(value) not in saved:
            saved[id(value)] = value, type(value)(value)
            pending += value.values() if isinstance(value, dict) else value

    def restore() -> None:
        for value, contents in saved.values():
            if isinstance(value, list):
                value[:] = contents
            elif not isinstance(value, tuple):
                value.clear()
                value.update(contents)

    return restore

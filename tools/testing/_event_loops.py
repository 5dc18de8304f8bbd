"""Chooses the event loop of an `async def` test of a simulated venue.

A test that trades through `AsyncClient()` needs virtual time. One that runs a server or a thread beside
`simulated_venue.client()` needs the real loop of a plugin such as pytest-asyncio. Both can have the same markers, so a
test begins in virtual time, and is run again on the real loop if it fails after it has behaved like the second kind.
That failure may have been real, so a warning reports it.
"""

import inspect
import os
import threading
import warnings
from contextlib import ExitStack
from typing import TYPE_CHECKING, Any

import pytest

from seriatim.tools.testing._fixtures import workers

if TYPE_CHECKING:
    from seriatim.simulator.venue import SimulatedVenue
    from seriatim.tools.testing._guard import Guard

KNOWN_RUNNERS = "python", "anyio"
"""Plugins that call a test themselves, but run no coroutine without a marker."""


class LoopChoice:
    """The state of that choice for one test."""

    def __init__(self, *, may_rerun: bool = False) -> None:
        self.may_rerun = may_rerun
        self.venue: SimulatedVenue | None = None
        """The venue of the run in virtual time."""
        self.wants_real_loop = self.was_refused = self.is_rerun = False
        self.guard: Guard | None = None
        self._older_workers, self._has_workers = workers() if may_rerun else set(), False
        self._is_guarded = False

    def note_workers(self) -> None:
        """Note whether the test's fixtures have started a thread or a process."""
        if self.venue is not None:
            virtual = self.venue._loop._threads
            new = workers() - self._older_workers
            self._has_workers = any(not isinstance(it, threading.Thread) or it.ident not in virtual for it in new)

    def note_skip(self, error: BaseException) -> None:
        """A test may skip itself because virtual time has refused it something."""
        if self.venue is not None and self.venue._loop.has_refused:
            self.note_failure(error, has_real_fixtures=False)

    def note_failure(self, error: BaseException, *, has_real_fixtures: bool) -> None:
        """Decide by the first failure in virtual time."""
        from seriatim._transport.sandbox import venue_owner  # noqa: PLC0415 - every pytest run loads this module
        from seriatim.errors import NotSimulated  # noqa: PLC0415

        venue, self.venue = self.venue, None
        if venue is not None:
            loop, configs = venue._loop, venue._loop._venue.configs
            self.was_refused = loop.has_refused or isinstance(error, NotSimulated)
            is_simulated = venue._fix or any(it is None or venue_owner(it, os.getpid()) != "test" for it in configs)
            is_real = self.was_refused or has_real_fixtures or self._has_workers or loop.has_started_thread or configs
            self.wants_real_loop = bool(is_real and not is_simulated)

    def guard_until_teardown(self, item: pytest.Item) -> None:
        """Keep the test away from live venues."""
        from seriatim.tools.testing._guard import Guard  # noqa: PLC0415 - as above

        if not self._is_guarded:
            self.guard, stack = Guard(is_strict=self.is_rerun), ExitStack()
            stack.enter_context(self.guard.applied())
            self._is_guarded = True
            stack.callback(setattr, self, "_is_guarded", False)
            item.addfinalizer(stack.close)

    def check_connections(self) -> None:
        """Raise NotSimulated if the process of a guarded test is connected to a live venue."""
        if self._is_guarded and self.guard is not None:
            self.guard.check_connections()


def warn_of_rerun(item: pytest.Item, replaced: pytest.TestReport) -> None:
    """Add a warning to pytest's summary. It bypasses the filters, because `-W error` must not fail the test."""
    crash = getattr(replaced.longrepr, "reprcrash", None)
    error = (crash.message if crash else replaced.longreprtext).partition("\n")[0]
    warning = pytest.PytestWarning(
        f"this test was run again on a real event loop, with fast timing, because it uses threads, sockets or "
        f"processes and did not pass in virtual time: {error}\n"
        f'Mark it with @pytest.mark.seriatim(timing="production") to see that failure, or with timing="fast" to run it '
        f"on the real loop only."
    )
    message = warnings.WarningMessage(warning, type(warning), str(item.path), (item.location[1] or 0) + 1)
    arguments = {"warning_message": message, "when": "runtest", "nodeid": item.nodeid, "location": None}
    item.ihook.pytest_warning_recorded.call_historic(kwargs=arguments)


def is_coroutine_test(item: Any) -> bool:
    """True for an `async def` test."""
    return inspect.iscoroutinefunction(getattr(item, "obj", None))


def is_on_real_loop(item: Any, *, is_virtual: bool) -> bool:
    """True for an `async def` test, also a wrapped one, unless it `is_virtual` and no real loop runs it already."""
    function = getattr(item, "obj", None)
    function = getattr(getattr(function, "hypothesis", None), "inner_test", function)
    if function is None or not inspect.iscoroutinefunction(inspect.unwrap(function)):
        return False
    import asyncio  # noqa: PLC0415 - as above

    from seriatim._common.virtual import VIRTUAL  # noqa: PLC0415

    return not is_virtual or (VIRTUAL.venue is None and asyncio._get_running_loop() is not None)


def needs_trio(item: Any) -> bool:
    """True for a test of pytest-trio, or of anyio's trio backend."""
    backend = item.callspec.params.get("anyio_backend") if hasattr(item, "callspec") else None
    return (backend[0] if isinstance(backend, tuple) else backend) == "trio" or bool(item.get_closest_marker("trio"))


def has_real_loop(item: Any) -> bool:
    """True if another plugin would run this `async def` test."""
    hooks = item.ihook.pytest_pyfunc_call.get_hookimpls()
    others = [it for it in hooks if not (it.wrapper or it.hookwrapper or it.plugin_name in KNOWN_RUNNERS)]
    return bool(others or item.get_closest_marker("asyncio") or "anyio_backend" in item.fixturenames)

"""Keeps an `async def` test of a simulated venue that runs on a real event loop away from live venues."""

import asyncio
import os
import socket
import subprocess
import sys
import threading
from collections.abc import Generator
from concurrent.futures import ProcessPoolExecutor
from contextlib import contextmanager
from contextvars import copy_context
from functools import cache, partial, wraps
from multiprocessing.pool import Pool
from typing import Any

import pytest
import uvloop

from seriatim._transport import sandbox
from seriatim.client._native_link import OPEN_LINKS


class Guard:
    """Refuses connections to live venues. If it `is_strict`, that includes every server that could be one."""

    active: "Guard | None" = None

    def __init__(self, *, is_strict: bool) -> None:
        self._is_strict = is_strict
        self._refused = ("venue", "unknown") if is_strict else ("venue",)
        self.strays: list[str] = []
        """The venues and servers that the test has tried to reach."""

    @contextmanager
    def applied(self) -> Generator[None]:
        """Guard all threads of this process, and the Seriatim clients of its new children and its process pools."""
        _add_hooks()
        with pytest.MonkeyPatch.context() as patch:
            patch.setenv(sandbox.VARIABLE, str(os.getpid()))
            patch.setattr(Guard, "active", self)
            patch.setattr(uvloop.Loop, "create_connection", self._guarded(uvloop.Loop.create_connection))
            patch.setattr(subprocess.Popen, "__init__", _with_variable(subprocess.Popen.__init__))
            for loop in asyncio.BaseEventLoop, uvloop.Loop:
                patch.setattr(loop, "create_task", _as_test_task(loop.create_task))
            yield

    def check_connections(self) -> None:
        """Raise NotSimulated if the process is connected already, because no guard sees what is sent there."""
        for host, port in sandbox.connected_peers():
            self._check_server(host, port)
        for link in list(OPEN_LINKS):
            sandbox.refuse_live_venue(link.config)

    def _guarded(self, create_connection: Any) -> Any:
        """uvloop connects without an audit event."""

        async def guarded(loop: Any, factory: Any, host: Any = None, port: Any = None, **options: Any) -> Any:
            if port is not None:
                self._check_server(host, int(port))
            return await create_connection(loop, factory, host, port, **options)

        return guarded

    def _check_server(self, host: str | bytes, port: int) -> None:
        if sandbox.port_owner("tcp", os.fsdecode(host or ""), port, os.getpid()) in self._refused:
            raise sandbox.stray(f"{os.fsdecode(host)}:{port}")

    def audit(self, event: str, arguments: tuple[Any, ...]) -> None:
        """Raise NotSimulated for an event that could lead to a live venue."""
        if event == sandbox.STRAY_EVENT:
            self.strays.append(arguments[0])
        elif event == sandbox.NO_DRIVER_EVENT and self._is_strict:
            raise sandbox.stray(f"the venue of {arguments[0]}")
        elif event == "socket.connect":
            connection, address = arguments
            if connection.family in (socket.AF_INET, socket.AF_INET6) and connection.type == socket.SOCK_STREAM:
                self._check_server(*address[:2])
        elif event == "subprocess.Popen" and self._is_strict:
            program, _, _, environment = arguments
            if environment is not None and sandbox.VARIABLE not in map(os.fsdecode, environment):
                raise sandbox.stray(f"the venues that {program} could find without {sandbox.VARIABLE} in its `env`")


def _with_variable(init: Any) -> Any:
    @wraps(init)
    def guarded(*args: Any, **options: Any) -> None:
        if options.get("env") is not None:
            options["env"] = {**options["env"], sandbox.VARIABLE: str(os.getpid())}
        init(*args, **options)

    return guarded


def _as_test_task(create_task: Any) -> Any:
    """A task with a given context is a plugin's, which may use that context for later tests too."""

    @wraps(create_task)
    def guarded(*args: Any, **options: Any) -> Any:
        if options.get("context") is None:
            (context := copy_context()).run(sandbox.IN_TEST_TASK.set, True)
            options["context"] = context
        return create_task(*args, **options)

    return guarded


def _is_guarded() -> bool:
    return Guard.active is not None or sandbox.was_started_by_test()


@cache
def _add_hooks() -> None:
    """They stay for good, because a test's threads and tasks may outlive it."""
    after_test, start = Guard(is_strict=False), threading.Thread.start

    def audit(event: str, arguments: tuple[Any, ...]) -> None:
        if Guard.active is not None:
            Guard.active.audit(event, arguments)
        elif event == "socket.connect" and sandbox.was_started_by_test():
            after_test.audit(event, arguments)

    @wraps(start)
    def start_guarded(self: threading.Thread) -> None:
        if _is_guarded():
            sandbox.TEST_THREADS.add(self)
        start(self)

    sys.addaudithook(audit)
    threading.Thread.start = start_guarded
    _guard_calls(ProcessPoolExecutor, "submit")
    for name in "apply_async", "_map_async", "imap", "imap_unordered":
        _guard_calls(Pool, name)


def _guard_calls(kind: type, name: str) -> None:
    """Replace a method that takes a function for a pool's workers."""
    real = getattr(kind, name)

    @wraps(real)
    def method(pool: object, /, *args: Any, **kwargs: Any) -> Any:
        if _is_guarded():
            guarded = partial(partial, sandbox.call_for_test, os.getpid())
            if args:
                args = guarded(args[0]), *args[1:]
            elif "func" in kwargs:
                kwargs["func"] = guarded(kwargs["func"])
        return real(pool, *args, **kwargs)

    setattr(kind, name, method)

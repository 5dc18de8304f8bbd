"""Keeps an `async def` test of a simulated venue that runs on a real event loop away from live venues."""

import os
import socket
import sys
from collections.abc import Generator
from contextlib import contextmanager
from functools import cache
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
        """Guard all threads of this process, and the Seriatim clients of its new children."""
        _add_audit_hook()
        with pytest.MonkeyPatch.context() as patch:
            patch.setenv(sandbox.VARIABLE, str(os.getpid()))
            patch.setattr(Guard, "active", self)
            patch.setattr(uvloop.Loop, "create_connection", self._guarded(uvloop.Loop.create_connection))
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


@cache
def _add_audit_hook() -> None:
    sys.addaudithook(lambda event, arguments: Guard.active and Guard.active.audit(event, arguments))

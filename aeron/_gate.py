"""The Python side of a gate: ``with gate as pointer`` keeps an Aeron object from being freed during a call."""

import atexit
import weakref
from enum import IntEnum
from typing import Any, Protocol

from seriatim.aeron._library import ffi, lib
from seriatim.aeron.errors import AeronError, BusyError, ClosedError, ForkedError


class ResourceKind(IntEnum):
    """The kind of object that a gate guards, numbered as in the C header."""

    DRIVER = 1
    CLIENT = 2
    PUBLICATION = 3
    EXCLUSIVE_PUBLICATION = 4
    SUBSCRIPTION = 5
    COUNTER = 6
    IMAGE = 7


class _Client(Protocol):
    def _close_error(self) -> AeronError | None: ...


class Gate:
    """The owner of one Aeron object. Closing is safe in any order, from any thread and from inside callbacks.

    `inbox` is the queue in which the object's native callbacks leave errors and image events for Python.
    """

    __slots__ = ("__weakref__", "_client", "name", "pointer", "resource")

    def __init__(
        self,
        kind: ResourceKind,
        resource: Any,
        name: str,
        *,
        context: Any = None,
        parent: "Gate | None" = None,
        inbox: Any = None,
        client: _Client | None = None,
    ) -> None:
        null = ffi.NULL
        gate = ffi.new("seriatim_gate_t **")
        parent_gate, inbox = parent.pointer if parent else null, inbox if inbox is not None else null
        result = lib.seriatim_gate_new(kind, resource, context or null, parent_gate, inbox, gate)
        assert result >= 0, kind
        self.pointer = ffi.gc(gate[0], lib.seriatim_gate_free)
        self.resource = resource
        self.name = name
        self._client = client

    def __enter__(self) -> Any:
        result = lib.seriatim_gate_enter(self.pointer)
        if result < 0:
            raise self.refusal(result)
        return self.resource

    def __exit__(self, *_: object) -> None:
        lib.seriatim_gate_leave(self.pointer)

    @property
    def address(self) -> int:
        """The gate's address, for native code that shares it."""
        return int(ffi.cast("uintptr_t", self.pointer))

    @property
    def closed(self) -> bool:
        """True once calls are refused."""
        if lib.seriatim_gate_enter(self.pointer) < 0:
            return True
        lib.seriatim_gate_leave(self.pointer)
        return False

    def close(self) -> int:
        """Refuse further calls. The last call in progress releases the object."""
        result: int = lib.seriatim_gate_close(self.pointer)
        return result

    def refusal(self, code: int) -> AeronError:
        """The exception for a refused call."""
        if code == lib.SERIATIM_FORKED:
            return ForkedError(f"{self.name} was opened before a fork; open it again in the child process")
        if code == lib.SERIATIM_BUSY:
            return BusyError(f"{self.name} is already being polled; one poll at a time")
        error = self._client._close_error() if self._client is not None else None
        return error or ClosedError(f"{self.name} is closed")


class Closable(Protocol):
    """An object that is closed at interpreter exit."""

    def close(self) -> None: ...


class Borrower(Protocol):
    """An object whose native code keeps pointers to Aeron objects, without entering their gates."""

    def _release_at_exit(self) -> bool:
        """Stop using the pointers. Return False if another thread still does."""
        ...


_borrowers: "weakref.WeakSet[Borrower]" = weakref.WeakSet()
_open_drivers: "weakref.WeakSet[Closable]" = weakref.WeakSet()
_open_clients: "weakref.WeakSet[Closable]" = weakref.WeakSet()


def close_at_exit(owner: Closable, *, driver: bool = False) -> None:
    """Close `owner` at interpreter exit, all clients before all drivers."""
    (_open_drivers if driver else _open_clients).add(owner)


def release_at_exit(borrower: Borrower) -> None:
    """Have `borrower` release its pointers at interpreter exit, before the clients are closed."""
    _borrowers.add(borrower)


@atexit.register
def _close_all() -> None:
    """Close all clients and drivers. If a daemon thread still uses Aeron's pointers, the clients stay open."""
    are_released = [borrower._release_at_exit() for borrower in list(_borrowers)]
    for owner in [*(_open_clients if all(are_released) else ()), *_open_drivers]:
        owner.close()

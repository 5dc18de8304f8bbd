"""The lifecycle that a node and a cluster member share: the `with` block, a fork, and the program's exit."""

import atexit
import os
import threading
import weakref
from abc import ABC, abstractmethod
from contextlib import suppress
from typing import Self

import seriatim.aeron  # noqa: F401 - registers its exit handler first, so that clients and drivers outlive the nodes
from seriatim.errors import SeriatimError, UsedAfterFork
from seriatim.journal.errors import JournalError
from seriatim.sequencer.replica import State

_nodes: "weakref.WeakSet[NodeLifecycle]" = weakref.WeakSet()


class NodeLifecycle(ABC):
    """Base class of `Node` and `ClusterMember`. Each belongs to the process that started it, and stops at its exit."""

    def __init__(self) -> None:
        self._pid = os.getpid()
        self._ended = threading.Event()
        self._stop_lock = threading.RLock()
        """Keeps one `stop` from closing Aeron while another frees the native node. A signal handler may re-enter it."""
        _nodes.add(self)

    @abstractmethod
    def start(self) -> None:
        """Recover the journal and start. Sets `_pid`."""

    @abstractmethod
    def stop(self) -> State:
        """Stop, and return the final state. Raises the node's failure, if it had one."""

    @abstractmethod
    def _is_running(self) -> bool:
        """True between `start` and `stop`."""

    def wait(self, timeout_s: float | None = None) -> bool:
        """Block until the node ends by itself. Return False on timeout."""
        self._check_not_forked()
        return self._ended.wait(timeout_s)

    def __enter__(self) -> Self:
        self.start()
        return self

    def __exit__(self, kind: type[BaseException] | None, *_: object) -> None:
        if self._pid != os.getpid():
            return  # in a forked child: the node belongs to the parent and keeps running
        try:
            self.stop()
        except SeriatimError as error:
            if kind is None or isinstance(error, JournalError):  # the body's error must not hide unwritten commands
                raise

    def _check_not_forked(self) -> None:
        if self._pid != os.getpid():
            raise UsedAfterFork(f"this node runs in process {self._pid}; a forked child cannot use it")


@atexit.register
def _stop_all() -> None:
    for node in list(_nodes):
        if node._is_running() and node._pid == os.getpid():
            with suppress(Exception):  # the failure is already logged
                node.stop()

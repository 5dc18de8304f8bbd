"""A real node in a child process, for fault injection tests."""

import resource
import signal
import subprocess
from contextlib import ExitStack
from pathlib import Path
from typing import Any, Self

from seriatim.client import Client
from seriatim.errors import ConfigError, NodeFailed
from seriatim.venue.supervisor.helpers import freeze
from seriatim.venue.supervisor.node import SupervisedNode
from seriatim.venue.supervisor.venue import SupervisedVenue

LIVENESS_S = 2.0
OPTIONS = ("--segment-mib", "4")


class NodeProcess:
    """`seriatim node` with its journal in `folder`, and a standalone media driver that outlives it.

    Entering the context starts both. `kill()` followed by `start()` is a crash and a recovery; connected clients
    reconnect automatically. Methods that act on the process raise NodeFailed if it is not running, except `start` and
    `kill`.
    """

    def __init__(self, folder: Path, *, durability: str = "fsync", options: tuple[str, ...] = OPTIONS) -> None:
        self.folder = folder
        self._durability, self._options = durability, options
        self._stack = ExitStack()
        self.venue: SupervisedNode | None = None
        """The supervised node process, once it has been started."""

    @property
    def journal(self) -> Path:
        """The journal directory."""
        return self.folder / "journal"

    def __enter__(self) -> Self:
        if self.venue is not None:
            raise ConfigError("this node was already entered; `kill` or `stop` it, then `start` it again")
        try:
            processes = self._stack.enter_context(SupervisedVenue(self.folder))
            processes.add_driver(liveness_s=LIVENESS_S)
            self.venue = processes.add_node(*self._options, durability=self._durability)
            processes.start()
        except BaseException:
            self._close()
            raise
        return self

    def __exit__(self, *_: object) -> None:
        if self.venue is not None and self.venue.is_running:
            self.resume()
        self._close()

    def client(self, *, session: int = 0, **settings: Any) -> Client:
        """Create an unconnected client. `settings` are fields of ClientConfig; others raise ConfigError."""
        return Client(self._supervised().client_config(**settings), session=session)

    def start(self) -> None:
        """Restart the node after `kill` or `stop`. Raises ConfigError if it is running, NodeFailed if it fails to
        start.
        """
        self._supervised().start()

    def stop(self) -> dict[str, Any]:
        """Stop the node gracefully and return its final state. Raises NodeFailed if it has already exited."""
        return self._supervised().stop()

    def kill(self) -> None:
        """Send SIGKILL, unless the node has already exited."""
        self._supervised().kill()

    def pause(self) -> None:
        """Freeze the node with SIGSTOP. If it is paused for more than 2 s, Aeron times it out and it exits."""
        freeze(self._process())

    def resume(self) -> None:
        """Unfreeze the node with SIGCONT."""
        self._process().send_signal(signal.SIGCONT)

    def fill_disk(self) -> None:
        """Simulate a full disk: all further writes fail, because the node's file size limit is set to zero."""
        self._limit_file_size(0)

    def free_disk(self) -> None:
        """Undo `fill_disk`. The node resumes automatically."""
        self._limit_file_size(resource.RLIM_INFINITY)

    def _supervised(self) -> SupervisedNode:
        if self.venue is None:
            raise NodeFailed("this node was not started; use it as a context manager")
        return self.venue

    def _process(self) -> subprocess.Popen[str]:
        venue = self._supervised()
        if venue.process is None or not venue.is_running:
            raise NodeFailed("this node is not running; start it again")
        return venue.process

    def _limit_file_size(self, size_bytes: int) -> None:
        resource.prlimit(self._process().pid, resource.RLIMIT_FSIZE, (size_bytes, resource.RLIM_INFINITY))

    def _close(self) -> None:
        self._stack.close()
        self.venue = None

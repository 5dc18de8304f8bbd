"""Control requests, such as a settings reload, to local processes that run under the same system account.

Each process has a Unix socket and a description in a private directory in shared memory. Unlike a signal, a request
has a response, and reaches other containers that share the memory.
"""

import json
import os
import secrets
import socket
import stat
from collections.abc import Callable, Mapping
from contextlib import suppress
from dataclasses import dataclass
from pathlib import Path
from typing import Any

from seriatim.config import driver_folder, memory_folder
from seriatim.errors import ConfigError, NoAnswer, SeriatimError

MESSAGE_BYTES_MAX = 128 << 10
"""Limit of a request and of a response, each of which must fit into a socket's default buffer."""
TIMEOUT_S = 30.0

Commands = Mapping[str, Callable[..., Any]]
"""Handlers by name. Their keyword arguments and results are JSON values, and they may raise SeriatimError."""


@dataclass(frozen=True, slots=True)
class LocalProcess:
    """A running process that accepts requests."""

    kind: str
    pid: int
    aeron_dir: str
    files: dict[str, str]
    """Absolute paths of its settings files, by purpose, such as `key`, `users`, `cluster` or `http`; and `journal`."""
    address: str

    def __str__(self) -> str:
        return f"{self.kind} (pid {self.pid})"

    def reads(self, file: Path) -> bool:
        """True if `file` is one of its settings files."""
        return any(os.path.realpath(own) == os.path.realpath(file) for own in self.files.values())

    def request(self, command: str, /, timeout_s: float = TIMEOUT_S, **arguments: Any) -> Any:
        """Run a command in the process. Raises ConfigError if it refuses, and NoAnswer, after which it may still run
        the command.
        """
        try:
            with _new_socket(timeout_s) as connection:
                connection.connect(self.address)
                connection.send(json.dumps([command, arguments]).encode())
                response = json.loads(connection.recv(MESSAGE_BYTES_MAX))
        except (OSError, ValueError) as error:
            raise NoAnswer(f"{self} did not respond ({error}); see its log") from None
        if "error" in response:
            raise (NoAnswer if response.get("is_unconfirmed") else ConfigError)(response["error"])
        return response["result"]


def local_processes() -> list[LocalProcess]:
    """The running processes of all venues, including suspended ones. Removes the files of those that were killed."""
    processes = []
    for description in _folder().glob("*.json"):
        address = description.with_suffix(".sock")
        try:
            with _new_socket(0) as probe, suppress(BlockingIOError):  # the backlog of a suspended process fills up
                probe.connect(str(address))
            processes.append(LocalProcess(**json.loads(description.read_text()), address=str(address)))
        except (ConnectionRefusedError, FileNotFoundError):
            _remove(address)
    return sorted(processes, key=lambda process: process.pid)


class ControlServer:
    """Runs the commands that other processes request, in the thread that calls `poll`. `watch` receives each
    descriptor whose input needs such a call.
    """

    def __init__(
        self,
        kind: str,
        aeron_dir: str,
        files: Mapping[str, Path],
        commands: Commands,
        watch: Callable[[int], None] = lambda _: None,
    ) -> None:
        local_processes()  # removes stale files
        self._commands, self._watch = commands, watch
        self._address = _folder() / f"{secrets.token_hex(8)}.sock"
        self._connections: list[socket.socket] = []
        self._listener = _new_socket(0)
        paths = {purpose: os.path.abspath(file.expanduser()) for purpose, file in files.items()}
        description = {"kind": kind, "pid": os.getpid(), "aeron_dir": driver_folder(aeron_dir), "files": paths}
        try:
            self._listener.bind(str(self._address))
            self._listener.listen()
            watch(self._listener.fileno())
            self._address.with_suffix(".new").write_text(json.dumps(description))
            self._address.with_suffix(".new").replace(self._address.with_suffix(".json"))
        except OSError:
            self.close()
            raise

    def poll(self) -> None:
        """Handle the requests that have arrived, without waiting for any."""
        with suppress(OSError):
            while True:
                self._connections.append(self._listener.accept()[0])
                self._watch(self._connections[-1].fileno())
        for connection in list(self._connections):
            try:
                if request := connection.recv(MESSAGE_BYTES_MAX, socket.MSG_DONTWAIT):
                    connection.send(json.dumps(self._respond(request)).encode(), socket.MSG_DONTWAIT)
            except BlockingIOError:
                continue
            except OSError:
                pass  # the caller has given up
            self._connections.remove(connection)
            connection.close()

    def _respond(self, request: bytes) -> dict[str, Any]:
        try:
            command, arguments = json.loads(request)
            return {"result": self._commands[command](**arguments)}
        except (SeriatimError, OSError) as error:
            return {"error": str(error), "is_unconfirmed": isinstance(error, NoAnswer)}
        except (KeyError, TypeError, ValueError) as error:
            return {"error": f"the request is not supported ({error!r}); use the same release as the process"}

    def close(self) -> None:
        """Stop listening, and remove the files."""
        _remove(self._address)
        for connection in (self._listener, *self._connections):
            connection.close()


def _new_socket(timeout_s: float) -> socket.socket:
    connection = socket.socket(socket.AF_UNIX, socket.SOCK_SEQPACKET)
    connection.settimeout(timeout_s)
    return connection


def _remove(address: Path) -> None:
    for suffix in (".sock", ".new", ".json"):
        address.with_suffix(suffix).unlink(missing_ok=True)


def _folder() -> Path:
    """Create the directory. Raises ConfigError unless it is private, because any account could have created it."""
    folder = Path(f"{memory_folder()}.control")
    folder.mkdir(0o700, exist_ok=True)
    status = folder.lstat()
    if status.st_uid != os.getuid() or status.st_mode & (stat.S_IRWXG | stat.S_IRWXO):
        raise ConfigError(f"{folder} is open to other system accounts; remove it")
    return folder

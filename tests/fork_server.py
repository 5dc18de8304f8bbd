"""Starts supervised `seriatim` processes by forking an interpreter that has already imported them.

Imports take most of the processor time of a short-lived node, and the tests start thousands. A forked process is an
ordinary child of its caller, with its own command line, environment and streams. Any other command line, and any
setting that a new interpreter would read at its start, gets a new interpreter.
"""

import ctypes
import gc
import inspect
import json
import os
import resource
import socket
import subprocess
import sys
import threading
import time
from collections.abc import Sequence
from importlib import import_module
from pathlib import Path
from typing import Any

from seriatim._common.process_title import set_title
from seriatim._common.spares import run_module

PRELOADED = (
    "seriatim.tools.main",
    *(f"seriatim.tools.commands.{name}" for name in ("node", "driver", "recorder", "marketdata", "gateway", "sink")),
    *(f"seriatim.gateways.{name}" for name in ("fix.gateway", "http.server")),
    "seriatim.cluster.member",
    "seriatim.cluster.peer_service.server",
    "seriatim.recorder.truncation.worker",
    "seriatim.sinks.runner",
)
READ_AT_START = "LD_", "GLIBC_", "MALLOC_", "PYTHON", "AERON_DIR", "LANG", "LC_", "TZ"
"""Prefixes of the environment variables that the loader, the interpreter or an import reads."""
LIMITS = sorted({value for name, value in vars(resource).items() if name.startswith("RLIMIT_")})
COMMAND_LINE_BYTES = 4096
REQUEST_BYTES = 1 << 17
PR_SET_CHILD_SUBREAPER = 36

execute_child = subprocess.Popen._execute_child  # type: ignore[attr-defined]


def inherited_state(environment: dict[str, str]) -> object:
    """The settings that a new process would take from its caller, and that a forked one takes from the server."""
    variables = {name: value for name, value in environment.items() if name.startswith(READ_AT_START)}
    umask = next(line for line in Path("/proc/self/status").read_text().splitlines() if line.startswith("Umask"))
    namespaces = [os.readlink(f"/proc/thread-self/ns/{name}") for name in ("net", "mnt", "ipc", "uts")]
    limits = [*map(resource.getrlimit, LIMITS)]
    return variables, namespaces, limits, os.sched_getaffinity(0), os.nice(0), os.geteuid(), umask


def without_safe_path(command: Sequence[Any]) -> list[str]:
    """A command line without Python's option -P, which the server has itself."""
    return [os.fsdecode(word) for index, word in enumerate(command) if (index, word) != (1, "-P")]


class ForkServer:
    """The caller's side. The server starts with the first request, and exits when its caller does."""

    def __init__(self) -> None:
        self._connection: socket.socket | None = None
        self._pid, self._lock = os.getpid(), threading.Lock()
        self._state = inherited_state(dict(os.environ))

    def install(self) -> None:
        """Serve this process's calls of `subprocess.Popen`."""
        signature = inspect.signature(execute_child)

        def execute(process: Any, *arguments: Any) -> None:
            call = signature.bind(process, *arguments).arguments
            if not self._can_fork(call):
                return execute_child(process, *arguments)
            sys.audit("subprocess.Popen", sys.executable, call["args"], call["cwd"], call["env"])
            process.pid, process._child_created = self._fork(call), True
            ends = "p2cread", "p2cwrite", "c2pread", "c2pwrite", "errread", "errwrite"
            return process._close_pipe_fds(*(call[name] for name in ends))

        subprocess.Popen._execute_child = execute  # type: ignore[attr-defined]

    def _can_fork(self, call: dict[str, Any]) -> bool:
        command = call["args"]
        if call["shell"] or not isinstance(command, list | tuple):
            return False
        if (command := without_safe_path(command))[:2] != [sys.executable, "-m"]:
            return False
        is_supervised = command[2] == "seriatim" and "--with-parent" in command
        is_eligible = is_supervised or command[2].startswith("seriatim.")
        is_plain = [call[name] for name in ("preexec_fn", "uid", "gid", "umask")] == [None, None, None, -1]
        state = inherited_state(call["env"] or dict(os.environ))
        is_alike = self._pid == os.getpid() and state == self._state
        return is_eligible and is_plain and is_alike and os.path.isdir(call["cwd"] or ".")

    def _fork(self, call: dict[str, Any]) -> int:
        streams = enumerate(call[name] for name in ("p2cread", "c2pwrite", "errwrite"))
        files = {number: number if given == -1 else given for number, given in streams}
        files |= {number: number for number in call["pass_fds"]}
        request = {
            "command": without_safe_path(call["args"]),
            "environment": call["env"] or dict(os.environ),
            "directory": os.path.abspath(call["cwd"] or "."),
            "new_session": call["start_new_session"],
            "group": call["process_group"],
            "descriptors": [*files],
        }
        with self._lock:
            self._connection = self._connection or self._start()
            # The server forks twice, and this process adopts the orphan; see prctl(2).
            ctypes.CDLL(None).prctl(PR_SET_CHILD_SUBREAPER, 1)
            try:
                socket.send_fds(self._connection, [json.dumps(request).encode()], [*files.values()])
                return int(self._connection.recv(32))
            except BaseException:  # such as an interrupt, after which the next request would get this one's response
                self._connection.close()
                self._connection = None
                raise
            finally:
                ctypes.CDLL(None).prctl(PR_SET_CHILD_SUBREAPER, 0)

    def _start(self) -> socket.socket:
        ours, theirs = socket.socketpair(type=socket.SOCK_SEQPACKET)
        with theirs:
            command = [sys.executable, "-P", __file__, str(theirs.fileno()), " " * COMMAND_LINE_BYTES]
            streams = {"stdin": subprocess.DEVNULL, "stdout": subprocess.DEVNULL}
            self._server = subprocess.Popen(command, pass_fds=[theirs.fileno()], **streams)
        return ours


def serve(connection: socket.socket) -> None:
    """Fork a process for each request. Returns only in those, when their command has ended."""
    while True:
        message, received, _, _ = socket.recv_fds(connection, REQUEST_BYTES, 16)
        if not message:
            os._exit(0)
        if not (intermediate := os.fork()):
            intermediate = os.getpid()
            if os.fork():
                os._exit(0)
            while os.getppid() == intermediate:
                time.sleep(0.0002)
            return become(json.loads(message), received, connection)
        os.waitpid(intermediate, 0)
        for descriptor in received:
            os.close(descriptor)


def become(request: dict[str, Any], received: list[int], connection: socket.socket) -> None:
    """Take on the requested settings, report this process to its new parent, and run the command."""
    if request["new_session"]:
        os.setsid()
    elif request["group"] >= 0:
        os.setpgid(0, request["group"])
    os.chdir(request["directory"])
    set_title(request["command"])  # the parent may read it at once
    with connection:
        connection.send(str(os.getpid()).encode())
    run_module(request["command"], dict(zip(request["descriptors"], received, strict=True)), request["environment"])


def main() -> None:
    gc.disable()
    for name in PRELOADED:
        import_module(name)
    gc.freeze()
    gc.enable()
    serve(socket.socket(fileno=int(sys.argv[1])))


if __name__ == "__main__":
    main()

"""Child processes that are not `seriatim` commands, such as traders and benchmark peers, and ports for them."""

import json
import os
import signal
import subprocess
import sys
from collections.abc import Iterator, Sequence
from contextlib import AbstractContextManager, contextmanager, suppress
from typing import Any

from seriatim._common.ports import free_ports
from seriatim._common.spares import spare, start_process


@contextmanager
def python_process(*arguments: object, launcher: Sequence[str] = (), **options: Any) -> Iterator[subprocess.Popen[str]]:
    """Run Python with these arguments, after the command prefix `launcher`, and kill it on exit. `options` are those of
    `Popen`.
    """
    with start_process([*launcher, sys.executable, *map(str, arguments)], text=True, **options) as process:
        try:
            yield process
        finally:
            process.kill()


def trader_process(
    module: str, launcher: Sequence[str] = (), **settings: Any
) -> AbstractContextManager[subprocess.Popen[str]]:
    """Run a trader module, shielded from Ctrl-C. It receives `settings` and `parent_pid` as a JSON object."""
    argument = json.dumps({**settings, "parent_pid": os.getpid()})
    return python_process("-m", module, argument, launcher=launcher, start_new_session=True)


def spare_trader(module: str) -> AbstractContextManager[None]:
    """A `spare` for a `trader_process`."""
    return spare(module, text=True, start_new_session=True)


def freeze(process: subprocess.Popen[Any]) -> None:
    """Send SIGSTOP to a child and wait until it has stopped, which can take a while on a busy machine."""
    process.send_signal(signal.SIGSTOP)
    if process.returncode is None:
        with suppress(ChildProcessError):  # another thread has seen it exit
            os.waitid(os.P_PID, process.pid, os.WSTOPPED | os.WEXITED | os.WNOWAIT)


def free_port() -> int:
    """Reserve a port for a TCP or UDP server."""
    return free_ports(1)[0]

"""Child processes that are not `seriatim` commands, such as traders and benchmark peers, and ports for them."""

import json
import os
import socket
import subprocess
import sys
from collections.abc import Iterator
from contextlib import AbstractContextManager, contextmanager
from typing import Any


@contextmanager
def python_process(*arguments: object, **options: Any) -> Iterator[subprocess.Popen[str]]:
    """Run Python with these arguments, and kill it on exit. `options` are those of `Popen`."""
    with subprocess.Popen([sys.executable, *map(str, arguments)], text=True, **options) as process:
        try:
            yield process
        finally:
            process.kill()


def trader_process(module: str, **settings: Any) -> AbstractContextManager[subprocess.Popen[str]]:
    """Run a trader module, out of reach of Ctrl-C. It receives `settings` and `parent_pid` as a JSON object."""
    return python_process("-m", module, json.dumps({**settings, "parent_pid": os.getpid()}), start_new_session=True)


def free_port(host: str = "127.0.0.1", kind: socket.SocketKind = socket.SOCK_STREAM) -> int:
    """A port that is unused at this moment."""
    with socket.socket(type=kind) as probe:
        probe.bind((host, 0))
        return probe.getsockname()[1]

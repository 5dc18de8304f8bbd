"""A private Redis server for a test."""

import shutil
import socket
import subprocess
import tempfile
from pathlib import Path
from typing import Self

import pytest
from redis import Redis

from seriatim.sinks.redis import RedisStore
from seriatim.venue.supervisor.helpers import free_port
from tests.waiting import wait_for

PROGRAM = shutil.which("redis-server")


class RedisServer:
    """A context manager that listens on `host`. `options` go to `redis-server`. `kill` followed by `start` simulates a
    crash. Skips the test if Redis is not installed.
    """

    def __init__(self, *options: str, host: str = "127.0.0.1") -> None:
        if PROGRAM is None:
            pytest.skip("there is no Redis server on this machine")
        self._host = host
        self._scratch = tempfile.TemporaryDirectory(prefix="seriatim-redis-")
        self.folder = Path(self._scratch.name)
        self.port = free_port()
        self.address = f"redis://{host}:{self.port}"
        self._options = ("--appendonly", "yes", "--save", "", "--protected-mode", "no", *options)
        self.process: subprocess.Popen[bytes] | None = None

    def __enter__(self) -> Self:
        self.start()
        return self

    def start(self) -> None:
        assert PROGRAM is not None
        location_options = ("--bind", self._host, "--port", str(self.port), "--dir", str(self.folder))
        self.process = subprocess.Popen([PROGRAM, *location_options, *self._options], stdout=subprocess.DEVNULL)
        wait_for(self._is_ready)

    def _is_ready(self) -> bool:
        with socket.socket() as probe:
            if probe.connect_ex((self._host, self.port)):
                return False
            probe.sendall(b"PING\r\n")
            return not probe.recv(64).startswith(b"-LOADING")

    def client(self, database: int = 0) -> Redis:
        return Redis(self._host, self.port, db=database, decode_responses=True)

    def kill(self) -> None:
        """Kill the server with SIGKILL."""
        assert self.process is not None
        self.process.kill()
        self.process.wait()

    def __exit__(self, *_: object) -> None:
        self.kill()
        self._scratch.cleanup()


def open_store(address: str) -> RedisStore:
    return RedisStore(address, "a journal")

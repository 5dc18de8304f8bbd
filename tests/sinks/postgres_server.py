"""A private PostgreSQL server for a test."""

import os
import shutil
import signal
import socket
import subprocess
import tempfile
import time
from glob import glob
from pathlib import Path
from typing import Any, Self

import psycopg
import pytest

BIN = next(iter(sorted(glob("/usr/lib/postgresql/*/bin"), reverse=True)), None)


class PostgresServer:
    """A context manager that listens on `host`. `kill` followed by `start` simulates a crash. Skips the test if
    PostgreSQL is not installed.
    """

    def __init__(self, host: str = "127.0.0.1") -> None:
        if BIN is None:
            pytest.skip("there is no PostgreSQL server on this machine")
        self._host = host
        # Not one of pytest's temporary directories, which the user `postgres` cannot enter.
        self._scratch = tempfile.TemporaryDirectory(prefix="seriatim-postgres-")
        self.folder = Path(self._scratch.name)
        with socket.create_server((host, 0)) as probe:
            self.port = probe.getsockname()[1]
        self.address = f"postgresql://postgres@{host}:{self.port}/postgres"
        self._user: dict[str, Any] = (
            {"user": "postgres", "group": "postgres", "extra_groups": []} if os.getuid() == 0 else {}
        )
        self.process: subprocess.Popen[bytes] | None = None

    def __enter__(self) -> Self:
        if self._user:
            shutil.chown(self.folder, "postgres")
        initdb = [f"{BIN}/initdb", "--username", "postgres", "--auth", "trust", "--no-sync", "-D", self.folder / "data"]
        subprocess.run(initdb, check=True, capture_output=True, cwd="/", **self._user)
        with open(self.folder / "data/pg_hba.conf", "a") as rules:
            rules.write("host all all samenet trust\n")
        self.start()
        return self

    def start(self) -> None:
        """Start the server, retrying while the children of a killed one are still exiting."""
        options = ["-D", str(self.folder / "data"), "-p", str(self.port), "-k", "", "-h", self._host]
        devnull = subprocess.DEVNULL
        deadline = time.monotonic() + 30
        self.process = None
        while True:
            if self.process is None or self.process.poll() is not None:
                self.process = subprocess.Popen(
                    [f"{BIN}/postgres", *options], stderr=devnull, stdout=devnull, cwd="/", **self._user
                )
            try:
                psycopg.connect(self.address).close()
                return
            except psycopg.OperationalError:
                assert time.monotonic() < deadline
                time.sleep(0.05)

    def kill(self) -> None:
        """Kill the postmaster; its children notice and exit."""
        assert self.process is not None
        self.process.kill()
        self.process.wait()

    def __exit__(self, *_: object) -> None:
        assert self.process is not None
        self.process.send_signal(signal.SIGQUIT)
        self.process.wait(30)
        self._scratch.cleanup()

    def database(self, name: str) -> str:
        """Create a database and return its address."""
        with psycopg.connect(self.address, autocommit=True) as connection:
            connection.execute(f"CREATE DATABASE {name}")
        return self.address_of(name)

    def address_of(self, database: str) -> str:
        return self.address.removesuffix("postgres") + database

    def fetch_all(self, query: str, database: str) -> list[tuple[Any, ...]]:
        with psycopg.connect(self.address_of(database)) as connection:
            return connection.execute(query).fetchall()

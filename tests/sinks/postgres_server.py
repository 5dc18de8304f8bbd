"""A private PostgreSQL server for a test."""

import os
import shutil
import signal
import subprocess
import tempfile
import time
from collections.abc import Iterator
from contextlib import contextmanager
from glob import glob
from pathlib import Path
from typing import Any, Self

import psycopg
import pytest

from seriatim.venue.supervisor.helpers import free_port
from tests.waiting import TIMEOUT_S, wait_for

BIN = next(iter(sorted(glob("/usr/lib/postgresql/*/bin"), reverse=True)), None)
PGBOUNCER = shutil.which("pgbouncer", path=f"{os.environ['PATH']}:/usr/sbin")
ACCESS_RULES = """
local all all trust
host all with_password samenet scram-sha-256
host all all samenet trust
"""
POOLER_CONFIG = """
[databases]
* = host={host} port={server_port}
[pgbouncer]
listen_addr = {host}
listen_port = {port}
unix_socket_dir =
auth_type = trust
auth_file = {folder}/users
pool_mode = transaction
server_reset_query_always = 1
"""
"""The last setting discards the session's state after every transaction, as if another client had the connection."""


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
        self.port = free_port()
        self.address = f"postgresql://postgres@{host}:{self.port}/postgres"
        self.socket_address = f"postgresql://postgres@:{self.port}/postgres?host={self.folder}"
        self._user: dict[str, Any] = (
            {"user": "postgres", "group": "postgres", "extra_groups": []} if os.getuid() == 0 else {}
        )
        self.process: subprocess.Popen[bytes] | None = None

    def __enter__(self) -> Self:
        if self._user:
            shutil.chown(self.folder, "postgres")
        initdb = [f"{BIN}/initdb", "--username", "postgres", "--auth", "trust", "--no-sync", "-D", self.folder / "data"]
        subprocess.run(initdb, check=True, capture_output=True, cwd="/", **self._user)
        (self.folder / "data/pg_hba.conf").write_text(ACCESS_RULES)
        self.start()
        return self

    def start(self) -> None:
        """Start the server, retrying while the children of a killed one are still exiting."""
        options = ["-D", str(self.folder / "data"), "-p", str(self.port), "-k", str(self.folder), "-h", self._host]
        options += ["-c", "wal_level=logical"]
        devnull = subprocess.DEVNULL
        deadline = time.monotonic() + TIMEOUT_S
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
        self.process.wait(TIMEOUT_S)
        self._scratch.cleanup()

    @contextmanager
    def pooler(self) -> Iterator[int]:
        """Run PgBouncer in transaction mode, and yield its port. Skips the test if it is not installed."""
        if PGBOUNCER is None:
            pytest.skip("there is no PgBouncer on this machine")
        port, config = free_port(), self.folder / "pgbouncer.ini"
        (self.folder / "users").write_text('"postgres" ""\n')
        config.write_text(POOLER_CONFIG.format(host=self._host, server_port=self.port, port=port, folder=self.folder))
        with subprocess.Popen([PGBOUNCER, "--quiet", config], cwd="/", **self._user) as process:
            try:
                wait_for(
                    lambda: psycopg.pq.PGconn.ping(f"host={self._host} port={port}".encode()) == psycopg.pq.Ping.OK
                )
                yield port
            finally:
                process.kill()

    def database(self, name: str, options: str = "") -> str:
        """Create a database and return its address."""
        self.execute(f"CREATE DATABASE {name} {options}")
        return self.address_of(name)

    def execute(self, statement: str, database: str = "postgres") -> None:
        with psycopg.connect(self.address_of(database), autocommit=True) as connection:
            connection.execute(statement.encode())

    def address_of(self, database: str) -> str:
        return self.address.removesuffix("postgres") + database

    def fetch_all(self, query: str, database: str, encoding: str = "UTF8") -> list[tuple[Any, ...]]:
        with psycopg.connect(self.address_of(database), client_encoding=encoding) as connection:
            return connection.execute(query).fetchall()

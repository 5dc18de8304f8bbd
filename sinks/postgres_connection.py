"""The PostgreSQL sink's connection. It keeps no state between transactions, so that a pooler may share the server's."""

import os
import re
import socket
from collections.abc import Iterator
from contextlib import contextmanager, suppress
from typing import Any

import psycopg
from psycopg.conninfo import conninfo_to_dict

from seriatim.errors import ConfigError
from seriatim.sinks.store import StoreBusy, StoreUnavailable

Connection = psycopg.Connection[Any]

DEAD_CONNECTION_MS = 15_000
"""Time after which an unresponsive connection counts as dead; TCP's defaults would take hours. The server applies the
same timeout, which releases the locks of an unfinished batch.
"""
KEEPALIVE = {"keepalives_idle": 5, "keepalives_interval": 5, "keepalives_count": 2}
DEFAULTS = {
    "fallback_application_name": "seriatim",
    # All text is ASCII, and this is the only client encoding that every server encoding allows.
    "client_encoding": "SQL_ASCII",
    "connect_timeout": 10,
    "tcp_user_timeout": DEAD_CONNECTION_MS,
    **KEEPALIVE,
}
SERVER_SETTINGS = {f"tcp_{name}": value for name, value in {"user_timeout": DEAD_CONNECTION_MS, **KEEPALIVE}.items()}
IDLE_IN_TRANSACTION = "60s"
"""Releases the locks of a sink that has vanished behind a pooler, where the server's keepalives do not reach it."""
SET_TIMEOUTS = f"""
    SELECT {", ".join(f"set_config('{name}', '{value}', true)" for name, value in SERVER_SETTINGS.items())},
        CASE current_setting('idle_in_transaction_session_timeout')
            WHEN '0' THEN set_config('idle_in_transaction_session_timeout', '{IDLE_IN_TRANSACTION}', true) END
"""
CANCEL_TIMEOUT_S = 1.0
DEFAULT_PORT = "5432"
BUSY_STATES = "25", "40", "53", "55P03", "57014"
"""SQLSTATE prefixes: read-only or a transaction's timeout, a deadlock, no resources, a lock's or a statement's
timeout.
"""
MISPLACED_AT = re.compile(r"\w+://[^?]*[/@][^?]*@")
"""Matches a URI in which libpq would take a part of the password for the host, the port or the database."""
INVALID_ADDRESS = (
    "invalid PostgreSQL address: expected postgresql://USER@HOST:PORT/DATABASE, with special characters "
    "percent-encoded. Put the password in ~/.pgpass or PGPASSWORD"
)


def connect(address: str) -> Connection:
    """Connect. Parameters in the address override the defaults."""
    settings = _parse(address)
    if "," in _setting(address, "host") and "PGTARGETSESSIONATTRS" not in os.environ:
        settings.setdefault("target_session_attrs", "read-write")  # or the sink would wait on a standby
    connection = psycopg.connect(autocommit=True, prepare_threshold=None, **{**DEFAULTS, **settings})
    connection.isolation_level = psycopg.IsolationLevel.READ_COMMITTED
    return connection


def location_of(address: str, connection: Connection) -> str:
    """Return `HOST:PORT/DATABASE`. It names the sink's claim, so it lists all hosts and survives a failover."""
    pgconn = connection.pgconn
    host, port, database = (name.decode(errors="replace") for name in (pgconn.host, pgconn.port, pgconn.db))
    if "," in (hosts := _setting(address, "host")):
        host, port = hosts, _setting(address, "port").strip(",") or DEFAULT_PORT
    return f"{host}:{port}/{database}"


def _setting(address: str, name: str) -> str:
    return _parse(address).get(name) or os.environ.get(f"PG{name.upper()}", "")


def _parse(address: str) -> dict[str, Any]:
    """Parse the address. The error quotes nothing of it."""
    try:
        settings: dict[str, Any] = conninfo_to_dict(address)
    except (psycopg.ProgrammingError, UnicodeError):
        raise ConfigError(INVALID_ADDRESS) from None
    if MISPLACED_AT.match(address) or not re.fullmatch(r"[\d,]*", settings.get("port", "")):
        raise ConfigError(INVALID_ADDRESS)
    return settings


@contextmanager
def transaction(connection: Connection) -> Iterator[None]:
    """A transaction that the server aborts if the sink vanishes."""
    with connection.transaction():
        connection.execute(SET_TIMEOUTS.encode())
        yield


def interrupt(connection: Connection) -> None:
    """End the statement that another thread waits for, and the connection."""
    with suppress(psycopg.Error, OSError), socket.socket(fileno=os.dup(connection.fileno())) as duplicate:
        with suppress(psycopg.Error):  # a server that waits on a lock does not notice a closed connection
            connection.cancel_safe(timeout=CANCEL_TIMEOUT_S)
        duplicate.shutdown(socket.SHUT_RDWR)


@contextmanager
def translated_errors() -> Iterator[None]:
    """Convert psycopg's errors to StoreBusy, StoreUnavailable, or ConfigError if they are permanent."""
    try:
        yield
    except psycopg.Error as error:
        text = " ".join(str(error).split())
        if (error.sqlstate or "").startswith(BUSY_STATES):
            raise StoreBusy(f"the database accepts no writes: {text}") from error
        if isinstance(error, psycopg.OperationalError | psycopg.InterfaceError):
            raise StoreUnavailable(f"the database is unavailable: {text}") from error
        raise ConfigError(f"the database cannot be used: {text}") from error

"""The PostgreSQL sink's connection. It keeps no state between transactions, so that it works behind a pooler."""

import os
import re
import socket
from collections.abc import Iterator
from contextlib import ExitStack, closing, contextmanager, suppress
from functools import partial
from threading import Event, Timer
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
"""SQLSTATE prefixes of transient errors: read-only or transaction timeout (25), deadlock (40), insufficient resources
(53), lock timeout (55P03) and statement timeout (57014).
"""
MISPLACED_AT = re.compile(r"\w+://[^?]*[/@][^?]*@")
"""Matches a URI in which libpq would mistake part of the password for the host, the port or the database."""
INVALID_ADDRESS = (
    "invalid PostgreSQL address: expected postgresql://USER@HOST:PORT/DATABASE, with special characters "
    "percent-encoded. Put the password in ~/.pgpass or PGPASSWORD"
)


def connect(address: str) -> Connection:
    """Connect, preferring a writable server. Parameters in the address override the defaults."""
    settings = _parse(address)
    with ExitStack() as stack:
        first = stack.enter_context(closing(_connect(settings)))
        has_target_attrs = "target_session_attrs" in settings or "PGTARGETSESSIONATTRS" in os.environ
        if not has_target_attrs and is_read_only(first):
            # The address, a service file or DNS may list further servers.
            with suppress(psycopg.OperationalError):
                return _connect({**settings, "target_session_attrs": "read-write"})
        stack.pop_all()
    return first


def is_read_only(connection: Connection) -> bool:
    """True on a standby, and if transactions are read-only by default."""
    return bool(connection.execute("SELECT WHERE current_setting('transaction_read_only')::boolean").rowcount)


def _connect(settings: dict[str, Any]) -> Connection:
    connection = psycopg.connect(autocommit=True, prepare_threshold=None, **{**DEFAULTS, **settings})
    connection.isolation_level = psycopg.IsolationLevel.READ_COMMITTED
    return connection


def location_of(address: str, connection: Connection) -> str:
    """Return `HOST:PORT/DATABASE` with all hosts, so that the name of the sink's claim survives a failover."""
    pgconn = connection.pgconn
    host, port, database = (name.decode(errors="replace") for name in (pgconn.host, pgconn.port, pgconn.db))
    # psycopg passes the hosts to libpq one by one, unless they are in a service file, which only libpq reads.
    libpq_options = {option.keyword.decode(): (option.val or b"").decode(errors="replace") for option in pgconn.info}
    for setting in (partial(_setting, address), libpq_options.__getitem__):
        if "," in setting("host"):
            return f"{setting('host')}:{setting('port').strip(',') or DEFAULT_PORT}/{database}"
    return f"{host}:{port}/{database}"


def _setting(address: str, name: str) -> str:
    return _parse(address).get(name) or os.environ.get(f"PG{name.upper()}", "")


def _parse(address: str) -> dict[str, Any]:
    """Parse the address. Errors do not quote it, because it may contain a password."""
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
        if connection.closed:  # psycopg would leave the block without a commit, and without an error
            raise psycopg.OperationalError("the connection was closed before the commit")


def interrupt(connection: Connection) -> None:
    """Cancel the statement that another thread is running, and shut down the connection."""
    with suppress(psycopg.Error, OSError), socket.socket(fileno=os.dup(connection.fileno())) as duplicate:
        with suppress(psycopg.Error):  # a server that waits on a lock does not notice a closed connection
            connection.cancel_safe(timeout=CANCEL_TIMEOUT_S)
        duplicate.shutdown(socket.SHUT_RDWR)


@contextmanager
def time_limit(connection: Connection, seconds: float) -> Iterator[None]:
    """Interrupt the block after `seconds`. Keepalives notice neither a server that hangs, nor a pooler that has lost
    its server.
    """
    expired = Event()

    def expire() -> None:
        expired.set()
        interrupt(connection)

    timer = Timer(seconds, expire)
    timer.start()
    try:
        yield
    except StoreUnavailable as error:
        if expired.is_set():
            raise StoreUnavailable(f"the database has not responded within {seconds:g} s") from error
        raise
    finally:
        timer.cancel()
        timer.join()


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

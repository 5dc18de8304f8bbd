"""Passes rows to PostgreSQL."""

from collections.abc import Iterable, Sequence
from datetime import UTC, datetime, timedelta
from typing import Any

from seriatim.sinks.postgres_connection import Connection

EPOCH = datetime(1970, 1, 1, tzinfo=UTC)


def copy_rows(connection: Connection, table: str, rows: Iterable[Sequence[Any]]) -> None:
    """Append rows to a table, whose name may be followed by a list of columns."""
    with connection.cursor() as cursor, cursor.copy(f"COPY seriatim.{table} FROM STDIN".encode()) as copy:
        for row in rows:
            copy.write_row(row)


def time_of(time_ns: int) -> datetime:
    """Convert a log timestamp, truncating it to microseconds."""
    return EPOCH + timedelta(microseconds=time_ns // 1000)

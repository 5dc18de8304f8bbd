"""PostgreSQL sink: orders, trades and positions.

Each batch is written in one transaction with its checkpoint, so every event is applied exactly once across crashes.
"""

from collections.abc import Iterable, Iterator, Sequence
from contextlib import contextmanager
from datetime import UTC, datetime, timedelta
from typing import Any

import numpy as np
import psycopg
from psycopg.conninfo import conninfo_to_dict

from seriatim._common.closeable import Closeable
from seriatim.engine import instrument_of
from seriatim.engine.order_state import OrderState, accepts, earlier_orders, states_after
from seriatim.errors import ConfigError
from seriatim.recorder.event_log import Events
from seriatim.sinks import history
from seriatim.sinks.postgres_schema import MIGRATIONS
from seriatim.sinks.store import Checkpoint, StoreUnavailable

EPOCH = datetime(1970, 1, 1, tzinfo=UTC)
STATE_COLUMNS = "order_id, cl_ord_id, price, stop_price, quantity, left_to_trade, filled, value, cancel_reason"
"""The columns of an `OrderState`."""
IMMUTABLE_COLUMNS = ["seq", "session", "instrument", "account", "side", "ord_type", "time_in_force"]
"""The immutable columns of an order, apart from its time. The event's fields have the same names."""
TRADE_COLUMNS = "time, trade_id, seq, instrument, price, quantity, buy_order, sell_order"
CHANGES_TABLE = f"""
    CREATE TEMPORARY TABLE changes ON COMMIT DELETE ROWS AS SELECT {STATE_COLUMNS} FROM seriatim.orders WITH NO DATA
"""
READ_STATES = f"SELECT {STATE_COLUMNS} FROM seriatim.orders WHERE order_id = ANY(%s)"
APPLY_CHANGES = """
    UPDATE seriatim.orders SET
        cl_ord_id = changes.cl_ord_id, price = changes.price, stop_price = changes.stop_price,
        quantity = changes.quantity, left_to_trade = changes.left_to_trade, filled = changes.filled,
        value = changes.value, cancel_reason = changes.cancel_reason
    FROM changes WHERE orders.order_id = changes.order_id
"""
UPDATE_POSITIONS = """
    WITH moved AS (
        SELECT *, quantity AS lots FROM seriatim.trades WHERE trade_id = ANY(%(made)s)
        UNION ALL SELECT *, -quantity FROM seriatim.trades WHERE trade_id = ANY(%(busted)s)
    ), sides AS (
        SELECT buy_order AS order_id, instrument, lots FROM moved
        UNION ALL SELECT sell_order, instrument, -lots FROM moved
    )
    INSERT INTO seriatim.positions AS positions
    SELECT session, account, sides.instrument, sum(lots)
    FROM sides JOIN seriatim.orders USING (order_id) GROUP BY 1, 2, 3
    ON CONFLICT (session, account, instrument) DO UPDATE SET lots = positions.lots + excluded.lots
"""
ADVISORY_LOCK = 5303
"""Key of the advisory lock that serializes the start-up of sinks on one database."""
KEEPALIVE = {"keepalives_idle": 5, "keepalives_interval": 5, "keepalives_count": 2}
DEAD_CONNECTION_MS = 15_000
"""Time after which an unresponsive connection counts as dead; TCP's defaults would take hours. The server applies the
same timeout, which releases the locks of an unfinished batch.
"""


class PostgresStore(Closeable):
    """A connection to the database.

    Raises StoreUnavailable, and ConfigError if the database rejects a statement, belongs to another journal, or was
    migrated by a later release.
    """

    events_max = 50_000
    pause_s = 0.0

    def __init__(self, address: str, journal: str) -> None:
        with _translated_errors():
            self._connection = _connect(address)
            info = self._connection.info
            self.location = f"{info.host}:{info.port}/{info.dbname}"
            with self._connection.transaction():
                self._migrate()
                self.checkpoint = self._load_checkpoint(journal)
            self._connection.execute(CHANGES_TABLE)

    def _migrate(self) -> None:
        self._connection.execute("SELECT pg_advisory_xact_lock(%s)", (ADVISORY_LOCK,))
        self._connection.execute("CREATE SCHEMA IF NOT EXISTS seriatim")
        self._connection.execute("CREATE TABLE IF NOT EXISTS seriatim.version (version int NOT NULL)")
        row = self._connection.execute("SELECT version FROM seriatim.version").fetchone()
        version = 0 if row is None else row[0]
        if version > len(MIGRATIONS):
            raise ConfigError("the database was migrated by a later release; use that release's `seriatim sink`")
        if version < len(MIGRATIONS):
            for migration in MIGRATIONS[version:]:
                self._connection.execute(migration)
            self._connection.execute("DELETE FROM seriatim.version")
            self._connection.execute("INSERT INTO seriatim.version VALUES (%s)", (len(MIGRATIONS),))

    def _load_checkpoint(self, journal: str) -> Checkpoint:
        # The row lock waits for a batch that a previous connection may still be committing.
        row = self._connection.execute("SELECT journal, seq, index FROM seriatim.place FOR UPDATE").fetchone()
        if row is None:
            self._connection.execute("INSERT INTO seriatim.place VALUES (%s, 1, 0)", (journal,))
            return Checkpoint(1, 0)
        if row[0] != journal:
            raise ConfigError("the database belongs to another journal; use another database")
        return Checkpoint(row[1], row[2])

    def write(self, events: Events) -> None:
        """Write a batch and advance the checkpoint, atomically.

        Raises StoreUnavailable, and ConfigError if another sink has moved the checkpoint.
        """
        checkpoint, instruments = Checkpoint.after(events), map(instrument_of, events.terms)
        with _translated_errors(), self._connection.transaction():
            self._advance_checkpoint(checkpoint)
            with self._connection.cursor() as cursor:
                cursor.executemany(
                    "INSERT INTO seriatim.instruments VALUES (%s, %s, %s, %s) ON CONFLICT DO NOTHING",
                    [
                        (instrument.id, instrument.symbol, f"{instrument.tick_size:f}", f"{instrument.lot_size:f}")
                        for instrument in instruments
                    ],
                )
            self._write_orders(events.rows)
            self._write_trades(events.rows)
        self.checkpoint = checkpoint

    def _write_orders(self, events: np.ndarray) -> None:
        """Insert the orders that were accepted in this batch, and update the earlier orders that it changes."""
        stored = self._connection.execute(READ_STATES, [earlier_orders(events)])
        earlier = [OrderState._make(None if value is None else int(value) for value in row) for row in stored]
        states, accepted = states_after(events, earlier), accepts(events)
        rows = (
            (*states[order_id], time_of(time_ns), *terms)
            for order_id, time_ns, *terms in accepted[["order_id", "time_ns", *IMMUTABLE_COLUMNS]].tolist()
        )
        self._copy(f"seriatim.orders ({STATE_COLUMNS}, time, {', '.join(IMMUTABLE_COLUMNS)})", rows)
        self._copy("changes", (states[state.order_id] for state in earlier))
        self._connection.execute(APPLY_CHANGES)

    def _write_trades(self, events: np.ndarray) -> None:
        trades = history.trades(events)
        is_new = trades["quantity"] > 0
        times = map(time_of, trades["time_ns"][is_new].tolist())
        columns = (trades[name][is_new].tolist() for name in TRADE_COLUMNS.split(", ")[1:])
        self._copy(f"seriatim.trades ({TRADE_COLUMNS})", zip(times, *columns, strict=True))
        new_ids, busted_ids = trades["trade_id"][is_new].tolist(), trades["trade_id"][~is_new].tolist()
        self._connection.execute("UPDATE seriatim.trades SET busted = true WHERE trade_id = ANY(%s)", [busted_ids])
        self._connection.execute(UPDATE_POSITIONS, {"made": new_ids, "busted": busted_ids})

    def _advance_checkpoint(self, checkpoint: Checkpoint) -> None:
        cursor = self._connection.execute(
            "UPDATE seriatim.place SET seq = %s, index = %s WHERE (seq, index) = (%s, %s)",
            (*checkpoint, *self.checkpoint),
        )
        if cursor.rowcount != 1:
            raise ConfigError("another sink is writing to this database; stop one of them")

    def _copy(self, table: str, rows: Iterable[Sequence[Any]]) -> None:
        with self._connection.cursor() as cursor, cursor.copy(f"COPY {table} FROM STDIN".encode()) as copy:
            for row in rows:
                copy.write_row(row)

    def close(self) -> None:
        """Close the connection."""
        self._connection.close()


def _connect(address: str) -> psycopg.Connection[Any]:
    """Connect. Parameters in the address override the defaults."""
    settings: dict[str, Any] = {
        "application_name": "seriatim",
        "connect_timeout": 10,
        "tcp_user_timeout": DEAD_CONNECTION_MS,
    }
    connection = psycopg.connect(autocommit=True, **{**settings, **KEEPALIVE, **conninfo_to_dict(address)})
    for name, value in {"user_timeout": DEAD_CONNECTION_MS, **KEEPALIVE}.items():
        connection.execute("SELECT set_config(%s, %s, false)", (f"tcp_{name}", str(value)))
    return connection


@contextmanager
def _translated_errors() -> Iterator[None]:
    try:
        yield
    except psycopg.OperationalError as error:
        raise StoreUnavailable(f"the database is unavailable: {str(error).strip()}") from error
    except psycopg.ProgrammingError as error:  # an invalid address, or missing privileges
        raise ConfigError(f"the database cannot be used: {str(error).strip()}") from error


def time_of(time_ns: int) -> datetime:
    """Convert a log timestamp, truncating it to microseconds."""
    return EPOCH + timedelta(microseconds=time_ns // 1000)

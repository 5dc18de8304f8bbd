"""Reads the contents of each store as its users would, and computes the expected contents from the event log."""

from collections import defaultdict
from collections.abc import Iterator
from dataclasses import dataclass
from decimal import Decimal
from itertools import count
from pathlib import Path
from typing import Any, Protocol

import duckdb
import numpy as np
from redis import Redis

from seriatim.engine import EventKind, event_values
from seriatim.journal import JournalReader
from seriatim.recorder.event_log import EventLog, Events
from seriatim.schemas import Side
from seriatim.sequencer.recovery.replay import replay
from seriatim.sequencer.replica import Replica
from seriatim.sinks import redis
from seriatim.sinks.store import Checkpoint, Store
from seriatim.tools.main import cli
from tests.sinks.postgres_server import PostgresServer
from tests.sinks.redis_server import RedisServer

CENT = Decimal("0.01")
Trade = tuple[int, Decimal, int, int, int]
"""Trade id, price, quantity, buy order id and sell order id."""
DATABASE_NUMBERS = count(1)


@dataclass(slots=True)
class Contents:
    """Orders, trades and positions."""

    orders: list[int]
    """The ids of all accepted orders."""
    left: dict[int, int]
    """Remaining quantity by open order."""
    trades: list[Trade]
    """Trades that were not busted."""
    positions: dict[int, int]
    """Non-zero positions by session."""


class StoreReader(Protocol):
    """A test's view of one sink's store."""

    arguments: tuple[str, ...]
    """Arguments of `seriatim sink`: the kind of sink and its options."""

    def contents(self) -> Contents: ...


def write(log: Path, store: StoreReader, *options: str) -> None:
    """Run the sink up to the end of the log, propagating its errors."""
    name, *arguments = store.arguments
    cli(["sink", name, str(log), *arguments, *options, "--once"], standalone_mode=False)


def write_batch(store: Store, events: Events) -> None:
    """Write events to an open store, without a sink."""
    store.write(events, Checkpoint.after(events))


class PostgresReader:
    """A new PostgreSQL database."""

    def __init__(self, server: PostgresServer, name: str, options: str = "") -> None:
        self._server, self.name = server, name
        self.address = server.database(name, options)
        self.arguments = "postgres", "--to", self.address

    def _query(self, query: str) -> list[tuple[Any, ...]]:
        return self._server.fetch_all(query, self.name, "SQL_ASCII")

    def contents(self) -> Contents:
        trades = self._query(
            "SELECT trade_id, price * tick_size, quantity, buy_order, sell_order FROM seriatim.trades "
            "JOIN seriatim.instruments ON id = instrument WHERE NOT busted ORDER BY 1"
        )
        positions = "SELECT session, sum(lots)::bigint FROM seriatim.positions GROUP BY 1 HAVING sum(lots) <> 0"
        return Contents(
            [order for (order,) in self._query("SELECT order_id FROM seriatim.orders ORDER BY 1")],
            {order: int(leaves) for order, leaves in self._query('SELECT order_id, "left" FROM seriatim.open_orders')},
            trades,  # type: ignore[arg-type]
            dict(self._query(positions)),  # type: ignore[arg-type]
        )


class RedisReader:
    """One database of a Redis server."""

    def __init__(self, server: RedisServer, database: int) -> None:
        self.redis = server.client(database)
        self.arguments = "redis", "--to", f"{server.address}/{database}"

    def _stream(self, name: str) -> Iterator[dict[str, str]]:
        return (entry for _, entry in self.redis.xrange(f"{{seriatim}}:{name}") if entry.get("what") != "restored")

    def contents(self) -> Contents:
        trades: dict[int, Trade] = {}
        for entry in self._stream("trades"):
            trade_id, quantity = int(entry["trade_id"]), int(entry["quantity"])
            if quantity < 0:
                del trades[trade_id]
            else:
                assert trade_id not in trades
                trades[trade_id] = (
                    *(trade_id, Decimal(entry["price"]), quantity),
                    *(int(entry["buy_order"]), int(entry["sell_order"])),
                )
        keys = list(self.redis.scan_iter("{seriatim}:order:*", count=10_000))
        with self.redis.pipeline(transaction=False) as pipe:
            for key in keys:
                pipe.hget(key, "left")
            leaves = pipe.execute()
        positions: dict[int, int] = defaultdict(int)
        for holder, quantity in self.redis.hgetall("{seriatim}:positions").items():
            positions[int(holder.partition("/")[0])] += int(quantity)
        return Contents(
            sorted(int(entry["order_id"]) for entry in self._stream("orders") if entry["what"] == "accepted"),
            {int(key.rpartition(":")[2]): int(quantity) for key, quantity in zip(keys, leaves, strict=True)},
            sorted(trades.values()),
            {session: quantity for session, quantity in positions.items() if quantity},
        )


class ParquetReader:
    """A directory of Parquet files, read with DuckDB."""

    def __init__(self, folder: Path) -> None:
        self.folder = folder
        self.arguments = "parquet", "--to", str(folder)

    def fetch_all(self, query: str) -> list[tuple[Any, ...]]:
        """Run a query on the views `orders`, `executions` and `trades`."""
        with duckdb.connect() as connection:
            for table in ("orders", "executions", "trades"):
                if (self.folder / table).exists():
                    connection.execute(f"CREATE VIEW {table} AS FROM '{self.folder}/{table}/**/*.parquet'")
            return connection.execute(query).fetchall()

    def contents(self) -> Contents:
        changes = 'SELECT order_id, seq, event, "left" FROM orders UNION ALL SELECT order_id, seq, event, "left" '
        leaves = self.fetch_all(
            f'SELECT order_id, arg_max("left", seq * 100000 + event) AS now FROM ({changes} FROM executions '
            "WHERE quantity > 0) GROUP BY 1 HAVING now > 0"
        )
        trades = self.fetch_all(
            "SELECT trade_id, price, quantity, buy_order, sell_order FROM trades "
            "WHERE trade_id NOT IN (SELECT trade_id FROM trades WHERE quantity < 0) ORDER BY 1"
        )
        positions = self.fetch_all(
            "SELECT session, sum(CASE side WHEN 'buy' THEN quantity ELSE -quantity END) AS now FROM executions "
            "GROUP BY 1 HAVING now <> 0"
        )
        return Contents(
            [order for (order,) in self.fetch_all("SELECT order_id FROM orders WHERE what = 'accepted' ORDER BY 1")],
            {order: int(quantity) for order, quantity in leaves},
            trades,  # type: ignore[arg-type]
            {session: int(quantity) for session, quantity in positions},
        )


def events_of(log: Path) -> Events:
    """Return all events of the log."""
    with EventLog(log) as events:
        batches = list(events.range(events.first_seq, events.next_seq))
    return Events(
        np.concatenate([batch.rows for batch in batches]), np.concatenate([batch.listings for batch in batches])
    )


def expected_contents(log: Path, *later_logs: Path) -> Contents:
    """Compute the expected contents by applying the events in order. Each later log continues the previous one."""
    rows = events_of(log).rows
    for later in (events_of(later_log).rows for later_log in later_logs):
        rows = np.concatenate((rows, later[later["seq"] > rows["seq"][-1]]))
    leaves: dict[int, int] = {}
    trades: dict[int, Trade] = {}
    positions: dict[int, int] = defaultdict(int)
    for row in event_values(rows):
        sign = 1 if row.side == Side.BUY else -1
        match row.kind:
            case EventKind.ACCEPTED | EventKind.ACCEPTED_EXTENDED:
                leaves[row.order_id] = row.quantity
            case EventKind.CANCELLED:
                leaves[row.order_id] = 0
            case EventKind.REDUCED | EventKind.REPLACED:
                leaves[row.order_id] = row.leaves
            case EventKind.FILLED:
                leaves[row.order_id], leaves[row.contra_order_id] = row.leaves, row.contra_leaves
                orders = (row.order_id, row.contra_order_id)[::sign]
                # In a fill or a bust, the `orig_cl_ord_id` column holds the trade id.
                trades[row.orig_cl_ord_id] = (
                    row.orig_cl_ord_id,
                    row.price * CENT,
                    row.quantity,
                    *orders,
                )
            case EventKind.TRADE_BUSTED:
                del trades[row.orig_cl_ord_id]
                sign = -sign
        if row.kind in (EventKind.FILLED, EventKind.TRADE_BUSTED):
            positions[row.session] += sign * row.quantity
            positions[row.contra_session] -= sign * row.quantity
    return Contents(
        sorted(leaves.keys() - {0}),  # 0 is either side of a reported trade
        {order: quantity for order, quantity in leaves.items() if quantity},
        sorted(trades.values()),
        {session: quantity for session, quantity in positions.items() if quantity},
    )


def quantity_in_book(journal: Path) -> int:
    """Replay the journal and return the total resting quantity of instrument 1."""
    with Replica() as replica, JournalReader(journal) as reader:
        replay((block.data for block in reader), replica)
        levels = [replica.levels(1, side, 10_000) for side in (Side.BUY, Side.SELL)]
        return sum(int(side_levels["quantity"].sum()) for side_levels in levels)


def files_in(folder: Path) -> dict[Path, bytes]:
    return {path: path.read_bytes() for path in folder.glob("[!s]*/**/*.parquet")}


def hashes_of(client: Redis) -> dict[str, Any]:
    return {key: client.hgetall(key) for key in client.scan_iter(_type="hash", count=10_000) if key != redis.CHECKPOINT}


def new_database(postgres: PostgresServer) -> PostgresReader:
    return PostgresReader(postgres, f"numbered_{next(DATABASE_NUMBERS)}")

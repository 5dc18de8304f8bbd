"""Reads each sink's store as its users would. The drill's lot size is 1, so quantities are lots."""

import os
from collections import Counter
from collections.abc import Callable
from dataclasses import dataclass
from functools import partial
from pathlib import Path
from typing import Any

from seriatim.tools.drill.years.checker import Holdings

REDIS_PREFIX = "{seriatim}:"
REDIS_PAGE = 10_000


@dataclass(frozen=True, slots=True)
class DrillStore:
    """The options of a sink, and the reader of its store."""

    options: tuple[str, ...]
    read: Callable[[], Holdings]


def drill_stores(tables: Path, postgres: str | None, redis: str | None) -> dict[str, DrillStore]:
    """The stores by kind of sink: Parquet files in `tables`, and the servers that have an address."""
    stores = {"parquet": DrillStore(("--to", str(tables), "--interval", "1"), partial(read_parquet, tables))}
    for kind, address, read in (("postgres", postgres, read_postgres), ("redis", redis, read_redis)):
        if address is not None:
            stores[kind] = DrillStore(("--to", address), partial(read, address))
    return stores


def read_postgres(address: str) -> Holdings:
    import psycopg  # noqa: PLC0415 - optional

    queries = (
        "SELECT trade_id, quantity FROM seriatim.trades WHERE NOT busted",
        'SELECT order_id, "left"::bigint FROM seriatim.open_orders',
        "SELECT session, sum(lots)::bigint FROM seriatim.positions GROUP BY 1",
    )
    with psycopg.connect(address) as connection:
        return Holdings(*(dict(connection.execute(query).fetchall()) for query in queries))


def read_redis(address: str) -> Holdings:
    from redis import Redis  # noqa: PLC0415 - optional

    client: Any = Redis.from_url(address, decode_responses=True, password=os.environ.get("REDISCLI_AUTH"))
    with client:
        trades: Counter[int] = Counter()
        start = "-"
        while entries := client.xrange(f"{REDIS_PREFIX}trades", start, count=REDIS_PAGE):
            for _, entry in entries:
                if entry.get("what") != "restored":
                    trades[int(entry["trade_id"])] += int(entry["quantity"])
            start = f"({entries[-1][0]}"
        keys = client.scan_iter(f"{REDIS_PREFIX}order:*", count=REDIS_PAGE)
        live_orders = {int(key.rpartition(":")[2]): int(client.hget(key, "left") or 0) for key in keys}
        positions = client.hgetall(f"{REDIS_PREFIX}positions")
    return Holdings(trades, live_orders, {int(key.partition("/")[0]): int(lots) for key, lots in positions.items()})


def read_parquet(folder: Path) -> Holdings:
    """Read the trades and positions. The Parquet sink has no table of live orders."""
    trades: Counter[int] = Counter()
    positions: Counter[int] = Counter()
    for trade_id, lots in _parquet_sums(folder / "trades", "trade_id"):
        trades[trade_id] += lots
    for session, side, lots in _parquet_sums(folder / "executions", "session", "side"):
        positions[session] += lots if side == "buy" else -lots
    return Holdings(trades, positions=positions)


def _parquet_sums(table: Path, *keys: str) -> list[tuple[Any, ...]]:
    """The keys and total quantity of each group of rows."""
    import pyarrow.parquet as pq  # noqa: PLC0415 - optional

    if not table.exists():
        return []
    sums = pq.read_table(table, columns=[*keys, "quantity"]).group_by(list(keys)).aggregate([("quantity", "sum")])
    columns = [*(sums[key] for key in keys), sums["quantity_sum"].cast("int64")]
    return list(zip(*(column.to_pylist() for column in columns), strict=True))

"""Compares a Parquet sink's tables with a journal's, by the same queries."""

from pathlib import Path

import duckdb

from seriatim import open_journal
from tests.sinks.store_readers import ParquetReader

NAMES = "user", "session_name", "client_order_id"
ORDER_COLUMNS = ", ".join(("seq, event, epoch_ns(time), symbol, order_id, session", *NAMES))
"""The columns of one order's event."""
TRADE_COLUMNS = ", ".join(("seq, event, trade_id, quantity", *(f"{s}_{n}" for s in ("buy", "sell") for n in NAMES)))
"""The columns of a trade, with both of its sides."""
QUERIES = {
    f"SELECT {ORDER_COLUMNS}, what, reason FROM orders": (
        f"SELECT {ORDER_COLUMNS}, kind, reason FROM order_events "
        "WHERE kind IN ('accepted', 'reduced', 'replaced', 'cancelled')"
    ),
    f"SELECT {ORDER_COLUMNS}, side, trade_id, price, quantity, liquidity FROM executions": (
        f"SELECT {ORDER_COLUMNS}, side, trade_id, trade_price, trade_quantity, liquidity FROM order_events "
        "WHERE trade_id IS NOT NULL"
    ),
    # A sink has the price of a reported trade only to the nearest tick.
    f"SELECT {TRADE_COLUMNS}, if(buy_order > 0, price, 0), nullif(buy_order, 0), nullif(sell_order, 0) FROM trades": (
        f"SELECT {TRADE_COLUMNS}, if(reported IS NULL, price, 0), buy_order_id, sell_order_id FROM trades"
    ),
}
"""Maps each query on the sink's files to the equivalent query on the journal."""


def assert_equals_the_journal(store: ParquetReader, folder: Path) -> None:
    journal = open_journal(folder)
    with duckdb.connect() as connection:
        connection.register("order_events", journal.order_events).register("trades", journal.trades)
        for sink_query, journal_query in QUERIES.items():
            expected = connection.sql(f"{journal_query} ORDER BY seq, event").fetchall()
            assert expected
            assert store.fetch_all(f"{sink_query} ORDER BY seq, event") == expected

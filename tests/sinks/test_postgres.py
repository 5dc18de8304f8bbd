"""The PostgreSQL sink: migrations, quantities, limits and overlapping connections."""

from concurrent.futures import ThreadPoolExecutor
from decimal import Decimal

import numpy as np
import psycopg
import pytest

from seriatim.engine import Engine, Instrument, NewOrder, ReduceOrder, Side, command_row
from seriatim.errors import ConfigError
from seriatim.recorder.event_log import NO_EVENTS, Events
from seriatim.sinks.postgres import PostgresStore
from seriatim.sinks.postgres_schema import MIGRATIONS
from seriatim.sinks.store import Checkpoint, StoreBusy, StoreUnavailable, Superseded
from tests.sinks.postgres_server import PostgresServer
from tests.sinks.store_readers import write_batch
from tests.waiting import wait_for

LOCK_WAIT_QUERY = "SELECT true FROM pg_stat_activity WHERE wait_event_type = 'Lock'"


OLD_ORDERS = """
    INSERT INTO seriatim.instruments VALUES (1, 'OAK', 0.01, 10);
    INSERT INTO seriatim.orders VALUES
        (1, 2, now(), 1, 1, 1, 0, 1, 2, 1, 10000, 6, 4),
        (2, 3, now(), 1, 2, 1, 0, 1, 3, 1, 10100, 5, 5),
        (3, 4, now(), 1, 3, 1, 0, 1, 3, 1, NULL, 5, 5),
        (4, 5, now(), 1, 4, 1, 0, 1, 4, 1, 10200, 5, 5),
        (5, 6, now(), 1, 5, 1, 0, 1, 2, 1, 10000, 7, 0);
    CREATE VIEW mine AS SELECT order_id, quantity FROM seriatim.open_orders;
"""
"""Rows in the first schema: an order for 6 with a busted fill of 2; two stops, the first with a replaced price; a stop
limit; and a closed order.
"""


def test_a_sink_resumes_after_the_batch_that_its_previous_connection_is_still_committing(postgres: PostgresServer):
    address = postgres.database("committing")
    with ThreadPoolExecutor() as pool, PostgresStore(address, "a journal") as predecessor:
        with predecessor._connection.transaction():
            predecessor._advance_checkpoint(Checkpoint(7, 0))
            opening_successor = pool.submit(PostgresStore, address, "a journal")
            wait_for(lambda: opening_successor.done() or postgres.fetch_all(LOCK_WAIT_QUERY, "postgres"))
        with opening_successor.result() as successor:
            assert successor.checkpoint == Checkpoint(7, 0)


def test_the_migration_corrects_rows_of_the_first_schema(postgres: PostgresServer):
    address = postgres.database("old")
    with psycopg.connect(address) as connection:
        connection.execute("CREATE SCHEMA seriatim; CREATE TABLE seriatim.version AS SELECT 1 AS version")
        connection.execute(MIGRATIONS[0].encode())
        connection.execute("INSERT INTO seriatim.place VALUES ('a journal', 7, 0)")
        connection.execute(OLD_ORDERS)
        for table, key in (("place", "journal"), ("version", "version")):  # as for logical replication
            connection.execute(f"ALTER TABLE seriatim.{table} ADD PRIMARY KEY ({key})".encode())
    for _ in range(2):
        with PostgresStore(address, "a journal") as store:
            assert store.checkpoint == Checkpoint(7, 0)
    prices = "SELECT order_id, price, stop_price FROM seriatim.open_orders ORDER BY 1"
    assert postgres.fetch_all(prices, "old") == [(1, 100, None), (2, None, 101), (3, None, None), (4, 102, None)]
    assert postgres.fetch_all("SELECT * FROM mine ORDER BY 1", "old") == [(1, 40), (2, 50), (3, 50), (4, 50)]
    assert postgres.fetch_all("SELECT quantity FROM seriatim.orders WHERE order_id = 5", "old") == [(7,)]


@pytest.mark.parametrize("batches", [1, 4])
def test_the_quantity_of_a_reduced_order_is_filled_plus_leaves(postgres: PostgresServer, batches: int):
    engine, name = Engine(), f"reduced_{batches}"
    engine.apply(0, Instrument(1, "OAK", tick_size=Decimal("0.01"), lot_size=Decimal(1)))
    commands = [NewOrder(1, 1, Side.BUY, 9, 100), NewOrder(2, 1, Side.SELL, 2, 100), ReduceOrder(1, 3)]
    rows = engine.apply_array(np.concatenate([command_row(1, command) for command in commands]))
    rows["seq"] = rows["number"] + 1
    with PostgresStore(postgres.database(name), "a journal") as store:
        for part in np.array_split(rows, batches):
            write_batch(store, Events(part, NO_EVENTS.terms))
    sizes = "SELECT quantity, filled, left_to_trade FROM seriatim.orders WHERE order_id = 1"
    assert postgres.fetch_all(sizes, name) == [(6, 2, 4)]


def trade_events(quantity: int) -> Events:
    """Return a trade between the highest session ids, with the highest order and trade ids."""
    engine = Engine()
    engine.apply(0, Instrument(1, "OAK", tick_size=Decimal("0.01"), lot_size=Decimal(1)))
    commands = NewOrder(2**64 - 1, 1, Side.BUY, 1, 100), NewOrder(2, 1, Side.SELL, 1, 100)
    rows = engine.apply_array(np.concatenate([command_row(1 + n, command) for n, command in enumerate(commands)]))
    rows["seq"], rows["quantity"] = rows["number"] + 1, quantity
    for name in ("session", "contra_session"):
        rows[name][rows[name] > 0] += 2**32 - 3
    for name in ("order_id", "contra_order_id", "orig_cl_ord_id"):
        rows[name][rows[name] > 0] += 2**53 - 3
    return Events(rows, NO_EVENTS.terms)


def test_the_highest_ids_and_a_position_beyond_a_bigint_are_exact(postgres: PostgresServer):
    with PostgresStore(postgres.database("large"), "a journal") as store:
        postgres.execute(f"INSERT INTO seriatim.positions VALUES ({2**32 - 2}, 0, 1, {2**63 - 1})", "large")
        postgres.execute("CREATE VIEW mine AS SELECT lots FROM seriatim.positions", "large")
        with pytest.raises(ConfigError, match="view mine"):
            write_batch(store, trade_events(7))
        postgres.execute("DROP VIEW mine", "large")
        write_batch(store, trade_events(7))
    positions = postgres.fetch_all("SELECT session, lots FROM seriatim.positions ORDER BY 1", "large")
    assert positions == [(2**32 - 2, 2**63 + 6), (2**32 - 1, -7)]
    trades = postgres.fetch_all("SELECT trade_id, buy_order, sell_order FROM seriatim.trades", "large")
    assert trades == [(2**53 - 2, 2**53 - 2, 2**53 - 1)]


def test_a_second_sink_is_superseded_but_one_whose_commits_were_lost_retries(postgres: PostgresServer):
    address = postgres.database("shared")
    with PostgresStore(address, "a journal") as first, PostgresStore(address, "a journal") as second:
        write_batch(first, trade_events(1))
        with pytest.raises(Superseded, match="another sink"):
            write_batch(second, trade_events(1))
        first.check()
        postgres.execute("UPDATE seriatim.place SET seq = 1, funds_at = NULL", "shared")
        for call in (first.check, lambda: write_batch(first, trade_events(1))):
            with pytest.raises(StoreUnavailable, match="lost commits"):
                call()


def test_a_database_that_has_become_read_only_fails_the_check(postgres: PostgresServer):
    with PostgresStore(postgres.database("demoted"), "a journal") as store:
        store._connection.execute("SET default_transaction_read_only = on")
        for call in (store.check, lambda: write_batch(store, trade_events(1))):
            with pytest.raises(StoreBusy, match="read-only"):
                call()

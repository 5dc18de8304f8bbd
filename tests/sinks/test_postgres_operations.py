"""The PostgreSQL sink on production-like databases: pooled, replicated, restricted, slow, and losing commits."""

import os
import signal
from functools import partial
from pathlib import Path

import psycopg
import pytest
from psycopg.conninfo import make_conninfo

from seriatim.errors import ConfigError
from seriatim.metrics.counters import Counts
from seriatim.recorder.event_log import EventLog
from seriatim.sinks.postgres import PostgresStore
from seriatim.sinks.postgres_schema import MIGRATIONS
from seriatim.sinks.source import journal_id_of
from seriatim.sinks.store import StoreBusy, StoreUnavailable
from seriatim.venue.supervisor.helpers import free_port
from tests.bus.bus_help import popen
from tests.sinks.crashes import SinkProcess
from tests.sinks.postgres_server import PostgresServer
from tests.sinks.sink_thread import SinkThread, sink_thread
from tests.sinks.store_readers import Contents, PostgresReader, events_of, expected_contents, write, write_batch
from tests.waiting import TIMEOUT_S, wait_for

LOCK_WAITS = "SELECT pid FROM pg_stat_activity WHERE wait_event_type = 'Lock' AND datname = current_database()"
SLOW_LARGE_BATCHES = """
    CREATE FUNCTION delay() RETURNS trigger LANGUAGE plpgsql AS $$
        BEGIN PERFORM pg_sleep(600) FROM added HAVING count(*) > 1000; RETURN NULL; END $$;
    CREATE TRIGGER delay AFTER INSERT ON seriatim.orders REFERENCING NEW TABLE AS added EXECUTE FUNCTION delay();
    ALTER DATABASE timeout SET statement_timeout = '500ms';
"""


@pytest.fixture(scope="module")
def expected(log: Path) -> Contents:
    return expected_contents(log)


def create_tables(log: Path, store: PostgresReader) -> None:
    PostgresStore(store.address, journal_id_of(log)).close()


def await_end(log: Path, sink: SinkThread) -> None:
    with EventLog(log) as events:
        wait_for(lambda: sink.metric("seq") == events.next_seq - 1 and sink.metric("connected"))


def test_behind_pgbouncer_the_sink_writes_and_refills(
    log: Path, postgres: PostgresServer, expected: Contents, monkeypatch: pytest.MonkeyPatch
):
    """The pooler keeps the sink's connection open when the server behind it changes."""
    monkeypatch.setattr(PostgresStore, "events_max", 500)  # psycopg would prepare a statement on its sixth use
    store = PostgresReader(postgres, "pooled")
    with postgres.pooler() as port:
        address = store.address.replace(f":{postgres.port}/", f":{port}/")
        with sink_thread(log, partial(PostgresStore, address)) as sink:
            await_end(log, sink)
            assert not sink.logged("cannot write to the store")
            events = sink.metric("events") or 0
            postgres.execute("ALTER SCHEMA seriatim RENAME TO lost", store.name)
            wait_for(lambda: sink.metric("events") == 2 * events)
    assert store.contents() == expected


@pytest.mark.system
def test_commits_that_a_failover_loses_on_a_quiet_venue_are_written_again(
    log: Path, postgres: PostgresServer, expected: Contents
):
    store, standby = PostgresReader(postgres, "failing"), PostgresReader(postgres, "standby")
    create_tables(log, standby)
    with sink_thread(log, partial(PostgresStore, store.address)) as sink:
        await_end(log, sink)
        postgres.execute("DROP DATABASE failing (FORCE)")
        wait_for(lambda: sink.metric("connected") == 0)
        postgres.execute("ALTER DATABASE standby RENAME TO failing")
        wait_for(lambda: sink.metric("connected") and store.contents() == expected)


def test_the_store_location_does_not_depend_on_which_host_responds(postgres: PostgresServer):
    ports = f"{free_port()},{postgres.port}"
    address = make_conninfo(postgres.database("two_hosts"), host="127.0.0.1,127.0.0.1", port=ports)
    with PostgresStore(address, "a journal") as store:
        assert store.location == f"127.0.0.1,127.0.0.1:{ports}/two_hosts"


@pytest.mark.system
def test_the_sink_finds_the_writable_server_of_a_service(
    postgres: PostgresServer, tmp_path: Path, monkeypatch: pytest.MonkeyPatch
):
    monkeypatch.setenv("PGSERVICEFILE", str(tmp_path / "services"))
    with PostgresServer() as standby:
        ports = f"{standby.port},{postgres.port}"
        (tmp_path / "services").write_text(f"[venue]\nhost=127.0.0.1,127.0.0.1\nport={ports}\nuser=postgres\n")
        for server in (standby, postgres):
            server.database("service")
        standby.execute("ALTER DATABASE service SET default_transaction_read_only = on")
        with PostgresStore("service=venue dbname=service", "a journal") as store:
            assert store.location == f"127.0.0.1,127.0.0.1:{ports}/service"
        postgres.execute("ALTER DATABASE service SET default_transaction_read_only = on")
        with pytest.raises(StoreBusy, match="read-only"):
            PostgresStore(make_conninfo(postgres.address_of("service"), host="127.0.0.1,127.0.0.1", port=ports), "")


def test_a_server_that_hangs_fails_a_check_and_a_batch(
    log: Path, postgres: PostgresServer, monkeypatch: pytest.MonkeyPatch
):
    """TCP keepalives cannot detect this: the kernel still answers them, as with a pooler whose server is gone."""
    address = postgres.database("hanging")
    for name in ("CHECK_TIMEOUT_S", "WRITE_TIMEOUT_S"):
        monkeypatch.setattr(f"seriatim.sinks.postgres.{name}", 0.05)
    for call in (PostgresStore.check, partial(write_batch, events=events_of(log))):
        with PostgresStore(address, "a journal") as store:
            backend = store._connection.info.backend_pid
            os.kill(backend, signal.SIGSTOP)
            try:
                with pytest.raises(StoreUnavailable, match="has not responded"):
                    call(store)
            finally:
                os.kill(backend, signal.SIGCONT)


def test_a_database_that_refuses_every_batch_does_not_count_as_connected(
    log: Path, postgres: PostgresServer, monkeypatch: pytest.MonkeyPatch
):
    store, reported = PostgresReader(postgres, "refusing"), list[int]()
    monkeypatch.setattr(Counts, "write", lambda counts: reported.append(counts["connected"]))
    create_tables(log, store)
    with psycopg.connect(store.address) as holder:
        holder.execute("LOCK seriatim.orders")
        with sink_thread(log, partial(PostgresStore, store.address)) as sink:
            ((backend,),) = wait_for(lambda: postgres.fetch_all(LOCK_WAITS, store.name))
            wait_for(lambda: reported[-1:] == [1])
            postgres.execute(f"SELECT pg_cancel_backend({backend})")
            wait_for(lambda: sink.logged("sink started") == 2)
            reported.clear()
            wait_for(lambda: len(reported) > 1)
            assert reported[-1] == 0
            holder.rollback()
            wait_for(lambda: reported[-1] == 1)


def test_a_migration_may_exceed_the_transaction_timeout(postgres: PostgresServer, monkeypatch: pytest.MonkeyPatch):
    if not postgres.fetch_all("SELECT true FROM pg_settings WHERE name = 'transaction_timeout'", "postgres"):
        pytest.skip("PostgreSQL has a transaction_timeout from version 17 on")
    monkeypatch.setattr("seriatim.sinks.postgres.MIGRATIONS", (*MIGRATIONS, "SELECT pg_sleep(2.1)"))
    PostgresStore(make_conninfo(postgres.database("slow"), options="-c transaction_timeout=2s"), "a journal").close()


def test_the_sink_waits_for_a_read_only_database(log: Path, postgres: PostgresServer, expected: Contents):
    """The waiting sink publishes metrics. It also waits through an outage, because the address has proved valid."""
    store = PostgresReader(postgres, "read_only")
    postgres.execute("ALTER DATABASE read_only SET default_transaction_read_only = on")
    with sink_thread(log, partial(PostgresStore, store.address)) as sink:
        wait_for(lambda: sink.logged("read-only transaction") and sink.metric("connected") == 0)
        postgres.execute("ALTER DATABASE read_only ALLOW_CONNECTIONS false")
        wait_for(lambda: sink.logged("not currently accepting connections"))
        postgres.execute("ALTER DATABASE read_only RESET default_transaction_read_only")
        postgres.execute("ALTER DATABASE read_only ALLOW_CONNECTIONS true")
        await_end(log, sink)
    assert store.contents() == expected


def test_batches_shrink_until_they_fit_the_statement_timeout(log: Path, postgres: PostgresServer, expected: Contents):
    store = PostgresReader(postgres, "timeout")
    create_tables(log, store)
    postgres.execute(SLOW_LARGE_BATCHES, store.name)
    with sink_thread(log, partial(PostgresStore, store.address)) as sink:
        await_end(log, sink)
        assert sink.logged("statement timeout")
    postgres.execute("ALTER DATABASE timeout RESET statement_timeout")
    assert store.contents() == expected


@pytest.mark.parametrize("encoding", ["SQL_ASCII", "EUC_TW", "MULE_INTERNAL"])
def test_any_server_encoding_works(log: Path, postgres: PostgresServer, expected: Contents, encoding: str):
    """Python has no codec for EUC_TW, and PostgreSQL cannot convert MULE_INTERNAL to UTF-8."""
    store = PostgresReader(postgres, encoding.lower(), f"TEMPLATE template0 LOCALE 'C' ENCODING '{encoding}'")
    for _ in range(2):
        write(log, store)
    assert store.contents() == expected


def test_all_tables_can_be_replicated_logically(
    log: Path, postgres: PostgresServer, expected: Contents, monkeypatch: pytest.MonkeyPatch
):
    monkeypatch.setattr(PostgresStore, "events_max", 2_000)  # so that rows are updated
    store, replica = PostgresReader(postgres, "publisher"), PostgresReader(postgres, "subscriber")
    postgres.execute("CREATE PUBLICATION venue FOR ALL TABLES", store.name)
    create_tables(log, store)
    create_tables(log, replica)
    # Within one server, a subscription cannot create its own slot.
    postgres.execute("SELECT pg_create_logical_replication_slot('venue', 'pgoutput')", store.name)
    subscribe = f"CREATE SUBSCRIPTION venue CONNECTION '{store.address}' PUBLICATION venue"
    postgres.execute(f"{subscribe} WITH (create_slot = false, copy_data = false)", replica.name)
    write(log, store)
    wait_for(lambda: replica.contents() == expected)
    postgres.execute("DROP SUBSCRIPTION venue", replica.name)


def test_a_user_needs_only_the_schema_and_no_password_in_the_address(
    log: Path, postgres: PostgresServer, expected: Contents, monkeypatch: pytest.MonkeyPatch
):
    store = PostgresReader(postgres, "restricted")
    postgres.execute(
        "CREATE ROLE with_password LOGIN PASSWORD 'Tr0ub4dor'; CREATE SCHEMA seriatim AUTHORIZATION with_password; "
        "REVOKE TEMPORARY ON DATABASE restricted FROM PUBLIC",
        store.name,
    )
    store.arguments = "postgres", "--to", store.address.replace("postgres@", "with_password@")
    with pytest.raises(ConfigError, match="no password supplied"):
        write(log, store)
    monkeypatch.setenv("PGPASSWORD", "Tr0ub4dor")
    write(log, store)
    assert store.contents() == expected


@pytest.mark.system
@pytest.mark.parametrize("table", ["place", "orders"], ids=["while it opens", "while it writes"])
def test_a_sink_that_waits_on_a_lock_stops_on_sigterm(log: Path, postgres: PostgresServer, table: str):
    store = PostgresReader(postgres, f"locked_{table}")
    create_tables(log, store)
    sink = SinkProcess(log, store)
    with psycopg.connect(store.address) as holder:
        holder.execute(f"LOCK seriatim.{table}".encode())
        try:
            sink.spawn()
            wait_for(lambda: postgres.fetch_all(LOCK_WAITS, store.name))
            assert sink.terminate(TIMEOUT_S)
            assert popen(sink).returncode == 0, sink.log_tail()
        finally:
            sink.close()
    assert store.contents().orders == []


def test_a_sink_that_waits_on_a_lock_stays_in_the_metrics(log: Path, postgres: PostgresServer):
    store = PostgresReader(postgres, "blocked")
    create_tables(log, store)
    with psycopg.connect(store.address) as holder:
        holder.execute("LOCK seriatim.orders")
        with sink_thread(log, partial(PostgresStore, store.address)) as sink:
            wait_for(lambda: postgres.fetch_all(LOCK_WAITS, store.name))
            wait_for(lambda: sink.metric("seq") == 0)
        wait_for(lambda: not postgres.fetch_all(LOCK_WAITS, store.name))  # the statement was cancelled

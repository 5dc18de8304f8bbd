"""The Redis sink on production-like servers: shared with readers, short of memory, restricted, or clustered."""

import signal
from collections.abc import Iterator
from concurrent.futures import ThreadPoolExecutor, wait
from dataclasses import replace
from decimal import Decimal
from functools import partial
from pathlib import Path
from typing import Any

import numpy as np
import pytest
from redis.client import Pipeline

from seriatim.engine import EventKind, Side
from seriatim.errors import ConfigError
from seriatim.recorder.event_log import Events
from seriatim.sinks import exporter, source
from seriatim.sinks.redis import RedisStore, _set_fields
from seriatim.sinks.redis_script import execute_as_script
from seriatim.sinks.store import BatchRefused, StoreBusy, StoreUnavailable
from seriatim.venue.supervisor.helpers import free_port
from tests.sinks.batches import split_batches
from tests.sinks.redis_server import RedisServer, open_store
from tests.sinks.sink_thread import sink_thread
from tests.sinks.store_readers import RedisReader, events_of, expected_contents, write, write_batch
from tests.waiting import wait_for

TRADES = "{seriatim}:trades"


@pytest.fixture
def server() -> Iterator[RedisServer]:
    with RedisServer() as server:
        yield server


@pytest.mark.system
@pytest.mark.parametrize("moment", ["before the batch", "before the transaction", "before the script"])
def test_a_foreign_entry_stops_the_whole_batch_until_the_stream_is_repaired(
    log: Path, server: RedisServer, monkeypatch: pytest.MonkeyPatch, moment: str
):
    reader, (first, second) = RedisReader(server, 0), split_batches(events_of(log), 2)
    with open_store(server.address) as store:
        write_batch(store, first)
        before = reader.contents()
        reader.redis.copy(TRADES, "copy")
        add, trim = partial(reader.redis.xadd, TRADES, {"just": "a test"}), partial(reader.redis.xtrim, TRADES, 1)
        if moment == "before the batch":
            add()
        else:
            before_transactions(monkeypatch, [add] if moment == "before the transaction" else [trim, add])
        with pytest.raises(StoreUnavailable, match="another client has added"):
            write_batch(store, second)
    reader.redis.rename("copy", TRADES)
    assert reader.contents() == before
    with open_store(server.address) as store:
        write_batch(store, second)
    assert reader.contents() == expected_contents(log)


def before_transactions(monkeypatch: pytest.MonkeyPatch, actions: list[Any]) -> None:
    """Pop and run the next action before each MULTI, after the sink has checked the keys."""
    multi = Pipeline.multi

    def delayed_multi(pipe: Pipeline) -> None:
        if actions:
            actions.pop(0)()
        multi(pipe)

    monkeypatch.setattr(Pipeline, "multi", delayed_multi)


def test_a_key_of_another_type_stops_the_whole_batch(log: Path, server: RedisServer):
    client = server.client()
    for name in ("trades", "positions", "instruments"):
        with open_store(server.address) as store:
            client.set(f"{{seriatim}}:{name}", "text")
            with pytest.raises(StoreUnavailable, match=r"not a stream|WRONGTYPE"):
                write_batch(store, events_of(log))
        assert client.dbsize() == 2
        client.flushdb()


def test_readers_may_create_groups_first_and_delete_entries(
    log: Path, server: RedisServer, monkeypatch: pytest.MonkeyPatch
):
    client, (first, second) = server.client(), split_batches(events_of(log), 2)
    client.xgroup_create(TRADES, "readers", "$", mkstream=True)
    with RedisStore(server.address, "a journal", keep=1_000_000) as store:
        write_batch(store, first)
        ((_, entries),) = client.xreadgroup("readers", "one", {TRADES: ">"})
        deletions = [partial(client.xdel, TRADES, entry_id) for entry_id, _ in entries]
        before_transactions(monkeypatch, deletions)
        write_batch(store, second)
    contents, expected = RedisReader(server, 0).contents(), expected_contents(log)
    assert contents == replace(expected, trades=expected.trades[len(entries) - len(deletions) :])


def test_a_script_takes_more_fields_than_lua_can_unpack(server: RedisServer):
    with server.client().pipeline() as pipe:
        _set_fields(pipe, "hash", dict.fromkeys(range(5_000), 2**64 - 1))
        assert execute_as_script(pipe, {})
    assert server.client().hvals("hash") == [str(2**64 - 1)] * 5_000


def test_a_starting_sink_waits_for_a_server_that_refuses_writes(log: Path, server: RedisServer):
    server.client().config_set("min-replicas-to-write", 1)
    with sink_thread(log, partial(RedisStore, server.address)) as sink:
        wait_for(lambda: sink.logged("NOREPLICAS") and sink.metric("connected") == 0)


def test_an_error_does_not_reveal_a_password_from_the_environment(log: Path, monkeypatch: pytest.MonkeyPatch):
    monkeypatch.setenv("REDISCLI_AUTH", "Tr0ub4dor")
    with RedisServer("--rename-command", "AUTH", "") as server, pytest.raises(ConfigError, match="AUTH") as raised:
        write(log, RedisReader(server, 0), "--to", f"{server.address}?protocol=2")
    assert "Tr0ub4dor" not in str(raised.value)


@pytest.mark.system
def test_batches_shrink_when_memory_is_short(log: Path, server: RedisServer, monkeypatch: pytest.MonkeyPatch):
    monkeypatch.setattr(exporter, "RETRY_S", 0.01)
    reader = RedisReader(server, 0)
    reader.redis.config_set("maxmemory", reader.redis.info("memory")["used_memory"] + (3 << 20))
    journal = source.journal_id_of(log)
    with RedisStore(server.address, journal) as store, pytest.raises(BatchRefused, match="maxmemory"):
        write_batch(store, events_of(log))
    write(log, reader)
    assert reader.contents() == expected_contents(log)


def test_a_smaller_keep_frees_a_server_that_is_out_of_memory(log: Path, server: RedisServer):
    reader = RedisReader(server, 0)
    write(log, reader)
    reader.redis.config_set("maxmemory", 1)
    with RedisStore(server.address, source.journal_id_of(log), keep=10) as store:
        store.check()
    assert reader.redis.xlen("{seriatim}:orders") < 200


def test_a_user_needs_no_dangerous_commands(log: Path, server: RedisServer, monkeypatch: pytest.MonkeyPatch):
    reader = RedisReader(server, 0)
    reader.redis.execute_command("ACL SETUSER sink on >secret ~{seriatim}:* +@all -@dangerous")
    monkeypatch.setenv("REDISCLI_AUTH", "secret")
    write(log, reader, "--to", server.address.replace("//", "//sink@"))
    assert reader.contents() == expected_contents(log)
    assert {entry["object"] for entry in reader.redis.acl_log()} == {"info"}


@pytest.mark.parametrize("password", ["se#cret", "se/cret", "12?cret", "12/cret"])
def test_an_unescaped_password_is_refused_without_being_revealed(password: str):
    with pytest.raises(ConfigError, match="percent-encoded") as raised:
        open_store(f"redis://:{password}@127.0.0.1")
    assert "cret" not in str(raised.value)


def test_a_check_notices_lost_writes_and_a_read_only_server(log: Path, server: RedisServer):
    client = server.client()
    with open_store(server.address) as store:
        write_batch(store, next(split_batches(events_of(log), 20)))
        store.check()
        client.replicaof("127.0.0.1", server.port)
        with pytest.raises(StoreBusy, match="read only"):
            store.check()
        client.replicaof("NO", "ONE")
        client.flushdb()
        with pytest.raises(StoreUnavailable, match="lost writes"):
            store.check()


def test_a_call_that_waits_for_the_server_can_be_interrupted(server: RedisServer):
    assert server.process is not None
    with open_store(server.address) as store, ThreadPoolExecutor(1) as pool:
        server.process.send_signal(signal.SIGSTOP)
        call = pool.submit(store.check)
        while not wait([call], 0.2).done:
            store.interrupt()
        with pytest.raises(StoreUnavailable, match="was stopped") as raised:
            call.result()
    assert "Timeout" not in str(raised.value.__cause__)


def test_positions_and_ids_are_exact_at_their_limits(log: Path, server: RedisServer):
    events, lots, lot_size = events_of(log), 2**63 - 1, Decimal("1.23456789012345678")
    rows = events.rows[(events.rows["kind"] == EventKind.FILLED) & (events.rows["instrument"] == 1)][:3].copy()
    rows["side"], rows["quantity"], rows["session"], rows["contra_session"] = Side.BUY, lots, 2**32 - 1, 2**32 - 2
    rows["order_id"] = rows["orig_cl_ord_id"] = 2**53 - 1 - 2 * np.arange(3)
    client = server.client()
    terms = f'{{"symbol": "OAK", "tick_size": "0.01", "lot_size": "{lot_size}"}}'
    open_store(server.address).close()
    client.hset("{seriatim}:instruments", "1", terms)
    with open_store(server.address) as store:
        for part in split_batches(Events(rows, events.listings[:0]), 2):
            write_batch(store, part)
    units, fraction = divmod(3 * lots * 123456789012345678, 10**17)
    total = f"{units}.{fraction:017}"
    assert client.hgetall("{seriatim}:positions") == {"4294967295/OAK": total, "4294967294/OAK": f"-{total}"}
    assert [int(entry["trade_id"]) for _, entry in client.xrange(TRADES)] == rows["order_id"].tolist()


def test_known_nodes_are_kept_if_the_server_refuses_to_list_them(server: RedisServer):
    nodes = [("127.0.0.1", server.port)]
    RedisStore(server.address, "a journal", nodes=nodes).close()
    assert nodes == [("127.0.0.1", server.port)]


def cluster_node() -> tuple[RedisServer, int]:
    """Return a server and the port of its cluster bus."""
    port = free_port()
    options = "--cluster-enabled", "yes", "--cluster-port", str(port), "--repl-diskless-sync-delay", "0"
    return RedisServer(*options, "--cluster-announce-ip", "127.0.0.1"), port


@pytest.mark.system
def test_a_sink_follows_the_failover_of_a_cluster(log: Path):
    (primary, _), (replica, bus_port) = cluster_node(), cluster_node()
    events, nodes = events_of(log), list[tuple[str, int]]()
    with primary, replica:
        old, new = primary.client(), replica.client()

        def is_up() -> bool:
            return new.execute_command("CLUSTER INFO")["cluster_state"] == "ok"

        old.execute_command("CLUSTER ADDSLOTSRANGE", 0, 16_383)
        old.execute_command("CLUSTER MEET", "127.0.0.1", replica.port, bus_port)
        wait_for(lambda: is_up() and old.execute_command("CLUSTER INFO")["cluster_state"] == "ok")
        new.execute_command("CLUSTER REPLICATE", old.execute_command("CLUSTER MYID"))
        wait_for(lambda: new.info("replication").get("master_link_status") == "up")
        open_store(replica.address).close()  # redirected to the primary
        with RedisStore(primary.address, "a journal", nodes=nodes) as store:
            write_batch(store, next(split_batches(events, 2)))
            primary.kill()
            with pytest.raises(StoreUnavailable):
                store.check()
        new.execute_command("CLUSTER FAILOVER", "TAKEOVER")
        wait_for(is_up)
        with RedisStore(primary.address, "a journal", nodes=nodes) as store:
            write_batch(store, next(split_batches(events, 1, store.checkpoint)))
        assert RedisReader(replica, 0).contents() == expected_contents(log)

"""The Redis sink: stream entries, trimming, connection options and server requirements.

`write(log, store)` runs the sink against the database of `store`, a `RedisReader`.
"""

import socket
from pathlib import Path

import pytest

from seriatim.errors import ConfigError
from seriatim.sinks.store import StoreUnavailable
from seriatim.tools.main import cli
from seriatim.venue.supervisor.helpers import free_port
from tests.gateways.deployment import self_signed
from tests.sinks.batches import split_batches
from tests.sinks.conftest import SYMBOLS
from tests.sinks.redis_server import PROGRAM, RedisServer, open_store
from tests.sinks.store_readers import RedisReader, events_of, expected_contents, write, write_batch

pytestmark = pytest.mark.skipif(PROGRAM is None, reason="there is no Redis server on this machine")

ENTRIES_PER_NODE = 100
"""Redis trims a stream in nodes of this many entries."""


def test_an_entry_has_enum_names_and_exact_prices(log: Path):
    with RedisServer() as server:
        store = RedisReader(server, 0)
        write(log, store)
        ((entry_id, order),) = store.redis.xrange("{seriatim}:orders", count=1)
        ((_, trade),) = store.redis.xrange("{seriatim}:trades", count=1)
        assert entry_id.endswith("-0")
        assert (order["what"], order["ord_type"], order["time_in_force"]) == ("accepted", "limit", "good_till_cancel")
        assert order["symbol"] in SYMBOLS
        assert len(trade["price"].partition(".")[2]) == 2
        assert trade["time"].endswith("Z")


def test_keep_trims_the_streams(log: Path):
    with RedisServer() as server:
        store = RedisReader(server, 0)
        store.arguments += ("--keep", "200")
        write(log, store)
        for name in ("orders", "executions", "trades"):
            assert 200 <= store.redis.xlen(f"{{seriatim}}:{name}") < 200 + ENTRIES_PER_NODE
        assert store.contents().left == expected_contents(log).left


@pytest.mark.system
def test_a_second_sink_detects_that_the_checkpoint_has_moved(log: Path):
    events = events_of(log)
    with RedisServer() as server, open_store(server.address) as first, open_store(server.address) as second:
        write_batch(first, events)
        with pytest.raises(StoreUnavailable, match="another sink"):
            write_batch(second, events)
        with open_store(server.address) as successor:
            assert successor.checkpoint == first.checkpoint
        assert RedisReader(server, 0).contents() == expected_contents(log)


def test_the_order_hashes_do_not_depend_on_the_batches(log: Path):
    def hashes_after(batches: int) -> dict[str, dict[str, str]]:
        with open_store(f"{server.address}/{batches}") as sink:
            for batch in split_batches(events_of(log), batches):
                write_batch(sink, batch)
        redis = RedisReader(server, batches).redis
        return {key: redis.hgetall(key) for key in redis.scan_iter("{seriatim}:order:*", 10_000)}

    with RedisServer() as server:
        assert hashes_after(15) == hashes_after(1) != {}


def test_order_hashes_from_an_older_sink_stay_without_quantity_and_filled(log: Path):
    first, second = split_batches(events_of(log), 2)
    with RedisServer() as server:
        store = RedisReader(server, 0)
        with open_store(server.address) as sink:
            write_batch(sink, first)
            keys = list(store.redis.scan_iter("{seriatim}:order:*"))
            for key in keys:
                store.redis.hdel(key, "quantity", "filled")
            write_batch(sink, second)
        assert store.contents() == expected_contents(log)
        assert not any(store.redis.hexists(key, "quantity") for key in keys)


@pytest.mark.parametrize(
    ("address", "message"),
    [
        ("localhost", "such as redis://localhost"),
        ("redis://127.0.0.1:{port}", "refused"),
        ("redis://127.0.0.1:x", "address"),
    ],
)
def test_an_invalid_address_is_reported(log: Path, address: str, message: str):
    with socket.socket() as not_listening:
        not_listening.bind(("127.0.0.1", 0))
        target = address.format(port=not_listening.getsockname()[1])
        with pytest.raises(ConfigError, match=message):
            cli(["sink", "redis", str(log), "--to", target, "--once"], standalone_mode=False)


def test_the_password_comes_from_the_address_or_the_environment(monkeypatch: pytest.MonkeyPatch):
    with RedisServer("--requirepass", "secret") as server:
        with pytest.raises(StoreUnavailable, match="password"):
            open_store(server.address)
        open_store(server.address.replace("//", "//:secret@")).close()
        monkeypatch.setenv("REDISCLI_AUTH", "secret")
        open_store(server.address).close()


def test_tls_requires_a_trusted_certificate(tmp_path: Path):
    self_signed(tmp_path, "redis")
    files = ("--tls-cert-file", f"{tmp_path}/redis.pem", "--tls-key-file", f"{tmp_path}/redis.key")
    port = free_port()
    with RedisServer("--tls-port", str(port), *files, "--tls-auth-clients", "no"):
        with pytest.raises(StoreUnavailable, match="certificate"):
            open_store(f"rediss://127.0.0.1:{port}")
        open_store(f"rediss://127.0.0.1:{port}?ssl_ca_certs={tmp_path}/redis.pem").close()


def test_a_server_that_evicts_keys_is_refused():
    with RedisServer("--maxmemory-policy", "allkeys-lru") as server, pytest.raises(ConfigError, match="noeviction"):
        open_store(server.address)


def test_streams_without_a_checkpoint_are_refused(log: Path):
    with RedisServer() as server:
        store = RedisReader(server, 0)
        write(log, store)
        store.redis.delete("{seriatim}:place")
        with pytest.raises(ConfigError, match="delete"):
            write(log, store)

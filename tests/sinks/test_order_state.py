"""Stores report the same order state as the HTTP gateway, however the log is split into batches."""

import random
from collections.abc import Iterator
from decimal import Decimal
from pathlib import Path
from typing import Any

import pytest

from seriatim.client import administer
from seriatim.engine import BustTrade
from seriatim.recorder.event_log import EventLog
from seriatim.sinks.postgres import PostgresStore
from seriatim.sinks.redis import RedisStore
from tests.bus.bus_help import instrument
from tests.gateways.deployment import Deployment
from tests.gateways.http_venue import HttpClient, http_venue
from tests.sinks.batches import split_batches
from tests.sinks.postgres_server import PostgresServer
from tests.sinks.redis_server import RedisServer
from tests.sinks.store_readers import events_of, write_batch
from tests.waiting import wait_for

pytestmark = pytest.mark.system

TRADERS = "alice", "bob"
STEPS = 300
KINDS = "limit", "limit", "limit", "stop", "stop limit", "change", "change", "cancel", "bust"
TERMS = "quantity", "filled", "left", "price", "stop_price"

Terms = dict[int, tuple[Decimal | None, ...]]
"""`TERMS` of each order."""


class Workload:
    """Two traders who enter, change and cancel orders at random, and an operator who busts their trades."""

    def __init__(self, deployment: Deployment, web: HttpClient, seed: int) -> None:
        self._deployment, self._web, self._random = deployment, web, random.Random(seed)
        self._owners: dict[int, str] = {}
        self._busted: set[int] = set()

    def trade(self, steps: int) -> None:
        """Perform this many random actions."""
        with self._deployment.operator() as operator:
            for _ in range(steps):
                who, kind = self._random.choice(TRADERS), self._random.choice(KINDS)
                if kind == "bust":
                    trades = {entry["trade_id"] for entry in self._request("GET", "/executions", who)} - self._busted
                    for trade in sorted(trades)[-1:]:  # the latest, because its orders may still be live
                        administer(operator, BustTrade(trade))
                        self._busted.add(trade)
                elif kind in ("change", "cancel"):
                    live = [entry["id"] for entry in self._request("GET", "/orders", who)]
                    for order_id in self._random.sample(live, min(1, len(live))):
                        self._cancel_or_change(kind, f"/orders/{order_id}", who)
                else:
                    self._send(kind, who)

    def _price(self) -> str:
        return f"{100 + self._random.randint(-4, 4) / 100:.2f}"

    def _cancel_or_change(self, kind: str, path: str, who: str) -> None:
        if kind == "cancel":
            self._request("DELETE", path, who)
        else:
            self._request("PATCH", path, who, {"price": self._price(), "quantity": self._random.randint(5, 90)})

    def _send(self, kind: str, who: str) -> None:
        order = {"instrument": "OAK", "side": self._random.choice(("buy", "sell"))}
        order["quantity"] = self._random.randint(1, 9) ** 2
        if kind != "stop":
            order["price"] = self._price()
        if kind != "limit":
            order["stop_price"] = self._price()
        self._owners[self._request("POST", "/orders", who, order)["id"]] = who

    def _request(self, method: str, path: str, who: str, body: Any = None) -> Any:
        return self._web.request(method, path, body, who=who).body

    def all_orders(self) -> Terms:
        """Return the gateway's view of all orders, including closed ones."""
        return dict(
            terms_of(self._request("GET", f"/orders/{order_id}", who)) for order_id, who in self._owners.items()
        )

    def open_orders(self) -> Terms:
        """Return the gateway's view of the open orders."""
        return dict(terms_of(order) for who in TRADERS for order in self._request("GET", "/orders", who))


def terms_of(order: dict[str, Any]) -> tuple[int, tuple[Decimal | None, ...]]:
    """Return the id and the `TERMS` of an order in a gateway response."""
    return order["id"], tuple(Decimal(order[name]) if name in order else None for name in TERMS)


@pytest.fixture(scope="module")
def traded(tmp_path_factory: pytest.TempPathFactory) -> Iterator[tuple[Workload, Path]]:
    """A finished workload and its event log."""
    folder = tmp_path_factory.mktemp("traded")
    with http_venue(folder) as (deployment, web):
        workload = Workload(deployment, web, seed=11)
        workload.trade(STEPS)
        with deployment.operator() as operator, EventLog(folder / "log") as events:
            last_seq = int(administer(operator, instrument())["seq"][0])
            wait_for(lambda: events.next_seq > last_seq)
        yield workload, folder / "log"


@pytest.mark.parametrize("batches", [1, 20, 10_000])
def test_postgres_agrees_with_the_gateway(traded: tuple[Workload, Path], postgres: PostgresServer, batches: int):
    (workload, log), name = traded, f"in_{batches}"
    with PostgresStore(postgres.database(name), "a journal") as store:
        for part in split_batches(events_of(log), batches):
            write_batch(store, part)

    def query_terms(query: str) -> Terms:
        return {order_id: tuple(terms) for order_id, *terms in postgres.fetch_all(query, name)}

    from_view = 'SELECT order_id, quantity, filled, "left", price, stop_price FROM seriatim.open_orders'
    from_table = """
        SELECT order_id, quantity * lot_size, filled * lot_size, left_to_trade * lot_size, price * tick_size,
            stop_price * tick_size
        FROM seriatim.orders JOIN seriatim.instruments ON id = instrument
    """
    assert query_terms(from_view) == workload.open_orders()
    assert query_terms(from_table) == workload.all_orders()


@pytest.mark.parametrize("batches", [1, 20, 10_000])
def test_redis_agrees_with_the_gateway(traded: tuple[Workload, Path], batches: int):
    workload, log = traded
    with RedisServer() as server:
        with RedisStore(server.address, "a journal") as store:
            for part in split_batches(events_of(log), batches):
                write_batch(store, part)
        redis = server.client(0)
        stored: Terms = {}
        for key in redis.scan_iter("{seriatim}:order:*"):
            order = redis.hgetall(key)
            terms = (Decimal(order[name]) if name in order else None for name in TERMS)
            stored[int(key.rpartition(":")[2])] = tuple(terms)
    assert stored == workload.open_orders()

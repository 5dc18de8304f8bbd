"""Crash test: traders send orders over HTTP while the processes and links on the way to three stores fail at random.

    python -m tests.sinks.crashes --seconds 300 --seed 7

In the end each store must hold exactly the orders and executions that the traders received, each once.
Needs root, to create two network namespaces.
"""

import json
import random
import ssl
import sys
import threading
import time
from collections import Counter
from collections.abc import Mapping
from contextlib import ExitStack
from decimal import Decimal
from itertools import chain
from pathlib import Path
from typing import Any

import click

from seriatim.client import administer
from seriatim.engine import TimeInForce
from seriatim.recorder.event_log import EventLog
from seriatim.tools.drill.options import seed_or_random
from seriatim.tools.network.switch import ALL_UDP
from seriatim.tools.options.param_types import Integer
from seriatim.tools.traders.base import Order, order_near_mid
from seriatim.tools.traders.http import HttpTrader
from seriatim.tools.traders.retrying_http import OUTAGE, RetryingHttpClient
from seriatim.venue.runtime.scratch import scratch_folder
from seriatim.venue.supervisor.process import SupervisedProcess
from tests.bus.bus_help import instrument
from tests.gateways.deployment import Deployment
from tests.gateways.http_venue import KEYS
from tests.gateways.networks import DESK, DESK_HOST, VENUE_HOST, machines
from tests.sinks.postgres_server import PostgresServer
from tests.sinks.redis_server import RedisServer
from tests.sinks.split_venue import FaultyRoute, RemoteProcess, Victim, split_venue
from tests.sinks.store_readers import (
    Contents,
    ParquetReader,
    PostgresReader,
    RedisReader,
    StoreReader,
    expected_contents,
    write,
)
from tests.waiting import wait_for

TRADERS = "alice", "bob"
ORDERS_PER_BATCH = 50
KILL_INTERVAL_S_MAX = 1.0
"""The longest time between two kills, not counting restarts."""
VICTIMS_PER_ROUND = 1, 1, 2, 3
"""The number of victims per round is drawn from these."""
ATTEMPT_S = 30.0
"""Time after which a trader repeats a request that the network may have dropped."""
FINISH_S = 120.0
"""The timeout of each wait at the end of a run."""

Execution = tuple[int, int, Decimal, int]
"""Trade id, order id, price and quantity."""


class SinkProcess(SupervisedProcess):
    """A `seriatim sink` process."""

    def __init__(self, log: Path, store: StoreReader, *options: str) -> None:
        super().__init__(("sink", *store.arguments, str(log), *options))


class BatchFlow(threading.Thread):
    """Sends batches of random orders over HTTP, and collects their ids and executions."""

    def __init__(self, port: int, tls: ssl.SSLContext, who: str, seed: int) -> None:
        super().__init__(name=who, daemon=True)
        self.client = RetryingHttpClient(
            [(DESK, port)], KEYS[who], timeout_s=ATTEMPT_S, retried={*OUTAGE, 429}, tls=tls
        )
        self.orders: list[int] = []
        self.executions: list[Execution] = []
        self._trader = HttpTrader(self.client)
        self._trader.on_accepted = lambda order_id, _: self.orders.append(order_id)
        self._trader.on_execution = lambda each: self.executions.append(
            (each["trade_id"], each["order_id"], Decimal(each["price"]), int(each["quantity"]))
        )
        self._random, self._stop_requested = random.Random(seed), threading.Event()

    def run(self) -> None:
        """Trade until `finish` is called."""
        while not self._stop_requested.is_set():
            self._trader.trade([self._order() for _ in range(ORDERS_PER_BATCH)])

    def finish(self) -> None:
        """Stop once every order has a final response."""
        assert self.is_alive(), f"{self.name} has failed"
        self._stop_requested.set()
        self.join(FINISH_S)
        assert not self.is_alive(), f"{self.name} has waited for a response for {FINISH_S} s"

    def read_executions(self) -> int:
        """Fetch new executions and return the total count."""
        self._trader.await_responses()
        return len(self.executions)

    def _order(self) -> Order:
        time_in_force = self._random.choice((*[TimeInForce.GOOD_TILL_CANCEL] * 3, TimeInForce.IMMEDIATE_OR_CANCEL))
        return order_near_mid(self._random, 12, time_in_force)


def run_crash_test(folder: Path, seed: int, seconds: float) -> dict[str, Any]:
    """Run the test in an empty directory. `faults` in the result lists processes that exited unexpectedly, and stores
    that differ from what the traders received.
    """
    log = folder / "log"
    with ExitStack() as stack:
        network = stack.enter_context(machines())
        stack.enter_context(network.inside(VENUE_HOST))
        deployment, tls = stack.enter_context(split_venue(folder, network))
        with network.inside(DESK_HOST):
            postgres, redis = PostgresServer(DESK), RedisServer(host=DESK)
            stack.enter_context(postgres)
            stack.enter_context(redis)
        stores = [PostgresReader(postgres, "crashes"), RedisReader(redis, 0), ParquetReader(folder / "tables")]
        sinks = {f"sink {store.arguments[0]}": stack.enter_context(SinkProcess(log, store)) for store in stores}
        ports = {"clients": deployment.gateway.port, "venue": ALL_UDP, "PostgreSQL": postgres.port, "Redis": redis.port}
        victims: dict[str, Victim] = {
            "node": deployment.node,
            "recorder": deployment.recorder,
            "PostgreSQL": RemoteProcess(postgres, network),
            "Redis": RemoteProcess(redis, network),
            **{f"network of {name}": FaultyRoute(network, port, seed) for name, port in ports.items()},
            "gateway": deployment.gateway,
            **sinks,
        }
        traders = [BatchFlow(deployment.gateway.port, tls, who, seed + index) for index, who in enumerate(TRADERS)]
        for trader in traders:
            trader.start()
        processes = {"recorder": deployment.recorder, "gateway": deployment.gateway, **sinks}
        kills, exited = _kill(victims, processes, random.Random(seed), seconds)
        for trader in traders:
            trader.finish()
        _await_log(deployment, log)
        expected = expected_contents(log)
        wait_for(lambda: 2 * len(expected.trades) <= sum(map(BatchFlow.read_executions, traders)))
        for sink, store in zip(sinks.values(), stores, strict=True):
            sink.kill()
            write(log, store)
        contents = {"event log": expected, **{store.arguments[0]: store.contents() for store in stores}}
    orders = sorted(chain.from_iterable(trader.orders for trader in traders))
    executions = sorted(chain.from_iterable(trader.executions for trader in traders))
    return {
        "kills": sum(kills.values()),
        "of_each": dict(kills),
        "orders": len(orders),
        "executions": len(executions),
        "asked_again": sum(trader.client.failures.total() for trader in traders),
        "seed": seed,
        "faults": [
            *(f"{name} exited unexpectedly: {log_line}" for name, log_line in exited.items()),
            *(f"{name}: orders" for name, actual in contents.items() if actual.orders != orders),
            *(f"{name}: executions" for name, actual in contents.items() if _executions(actual) != executions),
            *(f"{name}: open quantities or positions" for name, actual in contents.items() if actual != expected),
        ],
    }


def _executions(contents: Contents) -> list[Execution]:
    """Both sides of each trade."""
    return sorted(
        (trade, order, price, quantity) for trade, price, quantity, *sides in contents.trades for order in sides
    )


def _kill(
    victims: Mapping[str, Victim], processes: Mapping[str, SupervisedProcess], rng: random.Random, seconds: float
) -> tuple[Counter[str], dict[str, str]]:
    """Repeatedly kill a few victims and restart them in the order of `victims`. Return the kills per victim, and the
    last log line of each process that exited without being killed.
    """
    kills, exited, deadline = Counter[str](), dict[str, str](), time.monotonic() + seconds
    while time.monotonic() < deadline:
        time.sleep(rng.uniform(0, KILL_INTERVAL_S_MAX))
        exited |= {name: process.log[-1] for name, process in processes.items() if not process.is_running}
        chosen = rng.sample(list(victims), rng.choice(VICTIMS_PER_ROUND))
        for name in chosen:
            victims[name].kill()
        for name in filter(chosen.__contains__, victims):
            victims[name].start()
        kills.update(chosen)
    return kills, exited


def _await_log(deployment: Deployment, log: Path) -> None:
    """Wait until the recorder has caught up."""
    with deployment.operator() as client, EventLog(log) as events:
        last_seq = int(administer(client, instrument())["seq"][0])
        wait_for(lambda: events.next_seq > last_seq)


@click.command()
@click.option("--seconds", type=Integer(1), default=300, show_default=True)
@click.option("--seed", type=Integer(0), help="Random by default; printed with the result.")
def main(seconds: int, seed: int | None) -> None:
    """Run the crash test and print the result. Exits with 1 if it finds a fault."""
    with scratch_folder("seriatim-crashes-") as folder:
        result = run_crash_test(folder / "venue", seed_or_random(seed), seconds)
    print(json.dumps(result, indent=2))
    sys.exit(bool(result["faults"]))


if __name__ == "__main__":
    main()

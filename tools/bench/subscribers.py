"""`seriatim bench subscribers`: order latency with thousands of market data subscribers, some of them slow consumers.

One client trades over Aeron with one order in flight: alone, with the subscribers, and alone again. Its orders change
the book, so there are updates to publish throughout.
"""

import json
import subprocess
import sys
import threading
import time
from collections.abc import Iterator
from contextlib import contextmanager
from dataclasses import dataclass, field
from pathlib import Path
from typing import Any

import click
import numpy as np

from seriatim.client import Client, administer
from seriatim.errors import NoAnswer
from seriatim.gateways.http.keys import hash_of, new_secret
from seriatim.tools.bench.load import load, terms, trading, wait_prepared
from seriatim.tools.bench.machine import machine
from seriatim.tools.bench.options import WINDOW_MAX, benchmark
from seriatim.tools.bench.percentiles import percentiles_us
from seriatim.tools.bench.usage import resident_bytes
from seriatim.tools.options.param_types import Integer, Number
from seriatim.tools.options.shared import option
from seriatim.tools.output import progress
from seriatim.venue.supervisor.helpers import free_port
from seriatim.venue.supervisor.services import SMALL_LOG
from seriatim.venue.supervisor.venue import Stage, SupervisedVenue

FIRST_MESSAGE_TIMEOUT_S = 120.0
POLL_S = 0.1


@dataclass
class Subscribers:
    """The subscriber process and the counters that it has printed."""

    process: "subprocess.Popen[str]"
    lines: list[tuple[float, dict[str, int]]] = field(default_factory=list)
    """Monotonic time and counters of each line."""

    def read_output(self) -> None:
        """Collect the process's output. Runs in its own thread."""
        assert self.process.stdout is not None
        for line in self.process.stdout:
            self.lines.append((time.monotonic(), json.loads(line)))

    def await_first_message(self, count: int) -> None:
        """Wait until `count` subscribers have received a message or are disconnected. Raises NoAnswer."""
        deadline = time.monotonic() + FIRST_MESSAGE_TIMEOUT_S
        while not self.lines or self.lines[-1][1]["told"] + self.lines[-1][1]["lost"] < count:
            if time.monotonic() > deadline or self.process.poll() is not None:
                raise NoAnswer(f"not all {count} subscribers received a message: {self.lines[-1:]}")
            time.sleep(POLL_S)


@contextmanager
def run_subscribers(port: int, key: str, clients: int, slow_consumers: int) -> Iterator[Subscribers]:
    """Run `clients` connected subscribers, of which `slow_consumers` never read."""
    command = [
        sys.executable,
        "-P",
        "-m",
        "seriatim.tools.bench.subscriber_process",
        str(port),
        key,
        str(clients),
        str(slow_consumers),
    ]
    with subprocess.Popen(command, stdout=subprocess.PIPE, text=True) as process:
        subscribers = Subscribers(process)
        reader = threading.Thread(target=subscribers.read_output, daemon=True)
        reader.start()
        try:
            subscribers.await_first_message(clients - slow_consumers)
            yield subscribers
        finally:
            process.kill()
            reader.join()


def measure(clients: int, slow_consumers: int, seconds: float, folder: Path) -> dict[str, Any]:
    """Run the benchmark with its journal in `folder`."""
    key, config = new_secret(), folder / "http.toml"
    config.write_text(f'[key.bench]\nhash = "{hash_of(key)}"\n')
    port = free_port()
    options = ("--config", str(config), "--market-data", f"127.0.0.1:{port}")
    with progress("measuring", 4) as advance_to, SupervisedVenue(folder) as venue:
        node, [recorder] = venue.add_node(), venue.add_recorders(*SMALL_LOG)
        venue.add_publishers()
        gateway = venue.add_gateway("http", *options)
        venue.start(Stage.NODES)
        with Client(node.client_config()) as trader:
            administer(trader, terms())
            venue.start()
            recorder.kill()
            wait_prepared(venue.journal)
            assert gateway.process is not None
            process, flow = gateway.process.pid, trading()
            load(trader, 1, seconds / 10, flow)
            before_bytes = resident_bytes(process)
            alone = [load(trader, 1, seconds / 4, flow)]
            advance_to(1)
            with run_subscribers(port, key, clients, slow_consumers) as subscribers:
                first_sample = subscribers.lines[-1]
                with_subscribers = load(trader, 1, seconds, flow)
                last_sample, bytes_per_subscriber = (
                    subscribers.lines[-1],
                    (resident_bytes(process) - before_bytes) / clients,
                )
            advance_to(3)
            alone.append(load(trader, 1, seconds / 4, flow))
        advance_to(4)
    alone_ns = np.concatenate([run.latencies_ns for run in alone])
    alone_us, with_subscribers_us = percentiles_us(alone_ns), percentiles_us(with_subscribers.latencies_ns)
    messages_per_second = (last_sample[1]["messages"] - first_sample[1]["messages"]) / (
        last_sample[0] - first_sample[0]
    )
    return {
        "subscribers": clients,
        "deaf": slow_consumers,
        "deaf_let_go": last_sample[1]["cut_off"],
        "others_lost": last_sample[1]["lost"],
        "told_per_second": round(messages_per_second),
        "bytes_per_subscriber": round(bytes_per_subscriber),
        "alone_latency_us": alone_us,
        "beside_latency_us": with_subscribers_us,
        "p99_over_alone": round(with_subscribers_us["p99"] / alone_us["p99"], 2),
        "machine": machine(),
    }


@click.command("subscribers", short_help="Measure order latency with market data subscribers.")
@option("--subscribers", "count", type=Integer(1, WINDOW_MAX), default=10_000, help="Number of subscribers.")
@option(
    "--slow-consumers",
    "--deaf",
    "deaf",
    type=Integer(0, WINDOW_MAX),
    default=200,
    help="Number of subscribers that never read.",
)
@option("--seconds", type=Number(1), default=25, help="Duration with subscribers, in seconds.")
@benchmark("orders with market data subscribers")
def command(*, count: int, deaf: int, seconds: float, folder: Path) -> dict[str, Any]:
    """Measure order latency with and without WebSocket market data subscribers.

    One client sends orders over Aeron, one at a time, in `fsync` mode. Subscribers that never read are disconnected
    within 20 seconds.

    \b
    Examples:
      seriatim bench subscribers
      seriatim bench subscribers --subscribers 1000 --slow-consumers 20 --json
    """
    if deaf >= count:
        raise click.UsageError("--slow-consumers must be less than --subscribers")
    return measure(count, deaf, seconds, folder)

"""`seriatim bench marketdata`: builder cost, receiver throughput and publishing latency.

Builder: the difference between a plain replica and one that also builds public packets, on the same blocks. Receiver:
the time to apply all those packets. Latency: with one order in flight in `fsync` mode, the time from the client's event
to the receiver's update for the same seq, in one process. The client's event follows the commit, so this is the time
from persisted to published, minus the delivery time to the client.
"""

import time
from pathlib import Path
from typing import Any

import click
import numpy as np

from seriatim.client import Client, administer
from seriatim.engine import EventKind
from seriatim.journal import JournalReader
from seriatim.marketdata import Books, MarketReplica, Receiver
from seriatim.sequencer.replica import Replica
from seriatim.tools.bench import engine_flow
from seriatim.tools.bench.machine import machine
from seriatim.tools.bench.options import benchmark
from seriatim.tools.bench.percentiles import percentiles_us
from seriatim.tools.flow.run import run
from seriatim.tools.options.param_types import Integer
from seriatim.tools.options.shared import option
from seriatim.venue.supervisor.node import SupervisedNode
from seriatim.venue.supervisor.venue import SupervisedVenue

PASSES = 3
TIMEOUT_S = 5.0
NON_TRADE_EVENTS = {EventKind.ACCEPTED, EventKind.REJECTED, EventKind.CANCELLED}


def measure(operations: int, orders: int, idle_mode: str, folder: Path) -> dict[str, Any]:
    """Run the benchmark with its journals in `folder`."""
    commands = engine_flow.generate(operations, lambda _: None)
    return {
        "idle_mode": idle_mode,
        **measure_throughput(commands, folder / "cores"),
        "added_latency_us": percentiles_us(measure_latency(commands[:orders], idle_mode, folder / "latency")),
        "machine": machine(),
    }


def measure_throughput(commands: np.ndarray, journal: Path) -> dict[str, Any]:
    """Throughput of the native builder and receiver, as the best of several passes."""
    with SupervisedNode(journal, durability="relaxed") as venue:
        with Client(venue.client_config()) as client:
            administer(client, engine_flow.TERMS)
            run(client, commands)
        venue.stop()
    with JournalReader(journal) as reader:
        blocks = [bytes(block.data) for block in reader]
    plain_s = min(timed(Replica(), blocks) for _ in range(PASSES))
    publishing_s, packets, messages = min((build_packets(blocks) for _ in range(PASSES)), key=lambda pass_: pass_[0])
    receive_ns = min(receive(packets) for _ in range(PASSES))
    return {
        "operations": len(commands),
        "messages_public": messages,
        "packets": len(packets[1]),
        "packet_bytes": int(packets[2].sum()),
        "replay_commands_per_second": round(len(commands) / plain_s),
        "publishing_commands_per_second": round(len(commands) / publishing_s),
        "builder_messages_per_second": round(messages / max(publishing_s - plain_s, 1e-9)),
        "receiver_messages_per_second": round(messages / receive_ns * 1e9),
    }


def timed(replica: Replica, blocks: list[bytes]) -> float:
    """Seconds to execute the blocks."""
    start_s = time.perf_counter()
    for block in blocks:
        replica.apply(block)
    return time.perf_counter() - start_s


def build_packets(blocks: list[bytes]) -> tuple[float, tuple[np.ndarray, np.ndarray, np.ndarray], int]:
    """Execute the blocks and build their packets. Returns the seconds taken, the packets and their message count."""
    data, offsets, lengths, elapsed_s, end = [], [], [], 0.0, 0
    with MarketReplica(1) as market:
        for block in blocks:
            start_s = time.perf_counter()
            packets = market.apply_with_packets(block)
            elapsed_s += time.perf_counter() - start_s
            padding = np.zeros(-len(packets.data) % 8, np.uint8)
            data += [packets.data.copy(), padding]
            offsets.append(packets.offsets + end)
            lengths.append(packets.lengths.copy())
            end += len(packets.data) + len(padding)
        return (
            elapsed_s,
            (np.concatenate(data), np.concatenate(offsets), np.concatenate(lengths)),
            market.next_number - 1,
        )


def receive(packets: tuple[np.ndarray, np.ndarray, np.ndarray]) -> int:
    """Nanoseconds for a receiver to apply the packets."""
    books = Books()
    elapsed_ns = books.native().measure(packets)
    assert books.feed_state.is_current
    return elapsed_ns


def measure_latency(commands: np.ndarray, idle_mode: str, folder: Path) -> list[int]:
    """Nanoseconds from each order's client event to its public update. Orders without an update are omitted."""
    samples = []
    folder.mkdir()
    with SupervisedVenue(folder) as venue:
        venue.add_driver()
        node = venue.add_node()
        venue.add_publishers(*(("--low-latency",) if idle_mode == "hot" else ()))
        venue.start()
        with Client(node.client_config()) as client, Receiver(aeron_dir=venue.aeron_dir) as receiver:
            administer(client, engine_flow.TERMS)
            receiver.wait_until_current()
            for index in range(len(commands)):
                samples += one_order(client, receiver, commands[index : index + 1])
    return samples


def one_order(client: Client, receiver: Receiver, command: np.ndarray) -> list[int]:
    """Send one order and return its latency sample, if it has one."""
    assert client.send(command) == 1
    events = client.poll()
    while not len(events):
        events = client.poll()
    event_ns, seq = time.perf_counter_ns(), int(events["seq"].max())
    while client.answered < client.next_number - 1:
        client.poll()
    deadline = time.monotonic() + (TIMEOUT_S if is_public(events) else 0.0)
    while time.monotonic() < deadline:
        updates = receiver.poll()
        if len(updates) and int(updates["seq"].max()) >= seq:
            return [max(0, time.perf_counter_ns() - event_ns)]
    return []


def is_public(events: np.ndarray) -> bool:
    """True if the book changed: not for rejects or for immediate orders that did not trade."""
    kinds = set(events["kind"].tolist())
    return not kinds <= NON_TRADE_EVENTS or (len(kinds) == 1 and EventKind.REJECTED not in kinds)


@click.command("marketdata", short_help="Measure market data throughput and latency.")
@option("--operations", type=Integer(1_000), default=500_000, help="Number of commands.")
@option(
    "--idle-mode",
    type=click.Choice(["hot", "parked"]),
    default="parked",
    help="hot: the publisher busy-spins when idle. parked: it sleeps until the journal is written (its default).",
)
@option("--orders", type=Integer(1), default=3_000, help="Number of latency samples.")
@benchmark("market data")
def command(*, operations: int, idle_mode: str, orders: int, folder: Path) -> dict[str, Any]:
    """Measure the market data feed: publisher cost, receiver throughput and latency.

    Reports what deriving the feed adds to a replay, the receiver's throughput, and the time from a client's own event
    to the public update (`fsync`, one order in flight, publisher in a separate process).

    \b
    Examples:
      seriatim bench marketdata
      seriatim bench marketdata --operations 100000 --orders 500 --json
    """
    return measure(operations, orders, idle_mode, folder)

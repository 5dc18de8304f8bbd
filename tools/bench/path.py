"""`seriatim bench path`: the whole order path (client → node → journal → engine → client), against its baselines.

Node and client are separate processes, and the client's loop is native. Throughput is measured with a full window,
round trips with one command in flight. Latency runs from submitting a command to reading its last event.
"""

import time
from contextlib import closing
from dataclasses import dataclass
from pathlib import Path
from typing import Any

import click
import lmdb
import numpy as np

from seriatim._common.limits import DRIVER_SETTINGS
from seriatim.aeron import Aeron, Channel, MediaDriver
from seriatim.client import Client, administer
from seriatim.config import DURABILITIES
from seriatim.journal.writer import SEGMENT_BYTES, SPARES
from seriatim.sequencer.node.affinity import avoiding_core
from seriatim.tools.bench import aeron as aeron_bench
from seriatim.tools.bench import pause
from seriatim.tools.bench.cluster_path import ClusterPathSettings, measure_cluster
from seriatim.tools.bench.cluster_peer import compare_clusters
from seriatim.tools.bench.disk import PageWriter
from seriatim.tools.bench.journal import measure_sustained
from seriatim.tools.bench.load import CyclicFlow, load, prepare_flow, terms, wait_prepared
from seriatim.tools.bench.machine import machine
from seriatim.tools.bench.open_loop import MESSAGES_MAX
from seriatim.tools.bench.options import RESTING_MAX, WINDOW_MAX, benchmark, core_option
from seriatim.tools.bench.peers import cluster
from seriatim.tools.bench.percentiles import percentiles_us
from seriatim.tools.bench.udp_path import REPORT_SUFFIXES, UdpPathSettings, measure_udp
from seriatim.tools.options.param_types import Duration, Integer, NonEmptyPath, Number
from seriatim.tools.options.shared import durability_option, nodes_option, option
from seriatim.tools.output import progress
from seriatim.tools.supervisor.node import SupervisedNode

COMMITS = 400
ROUNDS = 10
BASELINE_S = 1.0
JOURNAL_BLOCK_MESSAGES = 8_192
MESSAGE_BYTES = 120
"""Size of one order in a block: stamp, command header, `NewOrder` and padding."""


@dataclass(frozen=True, slots=True)
class PathSettings:
    """Benchmark parameters."""

    durability: str
    idle_mode: str
    seconds: float
    window: int
    resting: int
    """Orders kept in the book and continually replaced. With 0, orders trade with each other."""
    core: int | None = None
    """The core reserved for the node's agent. The client avoids it under load."""
    with_peer: bool = False


def measure(settings: PathSettings, folder: Path) -> dict[str, Any]:
    """Run the benchmark with its journal in `folder`."""
    durability, seconds, resting = settings.durability, settings.seconds, settings.resting
    with progress("measuring", 2.5 * seconds) as advance_to:
        commit_us = measure_commit(folder)
        ipc = measure_ipc()
        advance_to(seconds / 2)
        is_hot, options = settings.idle_mode == "hot", () if settings.core is None else ("--core", str(settings.core))
        with SupervisedNode(folder / "journal", durability=durability, low_latency=is_hot, options=options) as venue:
            with Client(venue.client_config(timeout_s=30)) as client:
                administer(client, terms())
                wait_prepared(venue.journal)
                flow = prepare_flow(client, resting)
                load(client, 1, 0.2, flow)
                rtt_us, write_us = round_trips(client, flow, folder, seconds / 2)
                advance_to(seconds)
                with avoiding_core(settings.core):
                    throughput = load(client, settings.window, seconds, flow)
                advance_to(2 * seconds)
            state = venue.stop()
        journal = measure_sustained(folder, JOURNAL_BLOCK_MESSAGES, seconds / 2, SEGMENT_BYTES, SPARES)
    orders_per_second = throughput.per_second
    baseline_us = write_us if durability == "fsync" else ipc["rtt_us"]
    own = {
        "durability": durability,
        "idle_mode": settings.idle_mode,
        "core": settings.core,
        "window": settings.window,
        "resting_orders": resting,
        "orders_per_second": round(orders_per_second),
        "executions_per_second": round(throughput.fills / 2 / throughput.seconds),
        "rtt_us": rtt_us,
        "loaded_latency_us": percentiles_us(throughput.latencies_ns),
        "write_us": write_us,
        "lmdb_commit_us": commit_us,
        "journal_messages_per_second": journal["messages_per_second"],
        "aeron_ipc_rtt_us": ipc["rtt_us"],
        "aeron_ipc_messages_per_second": ipc["messages_per_second"],
        "throughput_over_journal": round(orders_per_second / journal["messages_per_second"], 2),
        "rtt_over_limit": round(rtt_us["p50"] / baseline_us["p50"], 2),
        "orders": state["seq"],
        "outcome_hash": state["outcome_hash"],
    }
    return {**own, **(cluster.compare(own, seconds, folder) if settings.with_peer else {}), "machine": machine()}


def round_trips(
    client: Client, flow: CyclicFlow, folder: Path, seconds: float
) -> tuple[dict[str, float], dict[str, float]]:
    """Latency of single orders and of a write and flush, interleaved because disk latency drifts by half in seconds.

    Next to a spinning node, a write takes up to 3 % longer than alone.
    """
    path, trips_ns, writes_ns = folder / "written", [], []
    with closing(PageWriter(path)) as writer:
        for _ in range(ROUNDS):
            trips_ns.append(load(client, 1, seconds / ROUNDS, flow).latencies_ns.copy())
            writes_ns += writer.time_writes(seconds / ROUNDS / 4)
    path.unlink()
    return percentiles_us(np.concatenate(trips_ns)), percentiles_us(writes_ns)


def measure_commit(folder: Path) -> dict[str, float]:
    """Latency of a plain py-lmdb commit of one message."""
    path = folder / "commit.mdb"
    folder.mkdir(parents=True, exist_ok=True)
    samples_ns = np.zeros(COMMITS, np.uint64)
    with lmdb.open(str(path), subdir=False, map_size=64 << 20) as environment:
        for index in range(COMMITS):
            start_ns = time.perf_counter_ns()
            with environment.begin(write=True) as transaction:
                transaction.put(index.to_bytes(8, "big"), bytes(MESSAGE_BYTES), append=True)
            samples_ns[index] = time.perf_counter_ns() - start_ns
    path.unlink()
    path.with_name(path.name + "-lock").unlink(missing_ok=True)
    return percentiles_us(samples_ns)


def measure_ipc() -> dict[str, Any]:
    """Raw Aeron over IPC between two native threads: a round trip, and messages per second."""
    channel = Channel.ipc()
    with MediaDriver(**DRIVER_SETTINGS) as driver, Aeron(driver) as aeron:
        ping, pong = aeron_bench.open_stream(aeron, channel, 1), aeron_bench.open_stream(aeron, channel, 2)
        rtt_us = aeron_bench.native_ping_pong(ping, pong, BASELINE_S, aeron_bench.SPINS["ipc"])
        rate = aeron_bench.native_throughput(ping, BASELINE_S)
    return {"rtt_us": {name: rtt_us[name] for name in ("p50", "p99", "p999")}, **rate}


def check_open_loop(transport: str, rates: tuple[int, ...], seconds: float, report: Path | None) -> None:
    """Raise UsageError if --rate or --report cannot be honoured."""
    if rates and transport == "ipc":
        raise click.UsageError("--rate needs --transport udp or udp-tls")
    if rates and max(rates) > MESSAGES_MAX / seconds:
        raise click.UsageError(f"--rate times --seconds must be at most {MESSAGES_MAX:,}; lower one of them")
    if report is not None and not rates:
        raise click.UsageError("--report plots the latency at fixed rates; add --rate")
    if report is not None and report.suffix.lower() not in REPORT_SUFFIXES:
        raise click.UsageError(f"--report must end in .png or .svg, unlike {report}")


@click.command("path", short_help="Measure order throughput and round trips through a node.")
@nodes_option("Measure a cluster of this size; over IPC also a single node, for comparison.")
@durability_option(show_default="fsync; with --pause both")
@option(
    "--transport",
    type=click.Choice(["ipc", "udp", "udp-tls"]),
    default="ipc",
    help="The client's channel. udp and the encrypted udp-tls use loopback, a driver on each side, and no baselines.",
)
@option(
    "--rate",
    "rates",
    type=Integer(10),
    multiple=True,
    help="With UDP: also send this many orders per second, and count latency from when each was due. Repeatable.",
)
@option(
    "--report", type=NonEmptyPath(dir_okay=False), help="Plot the latency at each --rate in this .png or .svg file."
)
@option("--seconds", type=Number(0.5), default=10, help="Duration of the load, in seconds.")
@option("--window", type=Integer(1, WINDOW_MAX), default=WINDOW_MAX, help="Maximum orders in flight under load.")
@option(
    "--idle-mode",
    type=click.Choice(["hot", "parked"]),
    show_default="hot, but parked with --pause, --nodes or UDP",
    help="hot: the node busy-spins when idle. parked: it sleeps (the node's default).",
)
@option(
    "--resting",
    type=Integer(0, RESTING_MAX),
    default=0,
    help="Keep this many orders in the book, cancelling and replacing them at random. With 0, the orders trade.",
)
@option(
    "--pause",
    "pause_s",
    type=Duration(),
    help="Measure single orders from Python instead, each after a pause such as 10ms.",
)
@core_option
@option(
    "--peer",
    "with_peer",
    is_flag=True,
    help="Also measure an Aeron Cluster echo service with the same number of nodes. Needs a JDK and Maven.",
)
@benchmark("order path and baselines")
def command(
    *,
    nodes: int,
    transport: str,
    rates: tuple[int, ...],
    report: Path | None,
    durability: str | None,
    idle_mode: str | None,
    seconds: float,
    window: int,
    resting: int,
    pause_s: float | None,
    core: int | None,
    with_peer: bool,
    folder: Path,
) -> dict[str, Any]:
    """Measure order throughput and round-trip latency through a node and its journal.

    The client is a separate process. The baselines are a write and flush, a plain LMDB commit, the journal alone, and
    raw Aeron IPC.

    --pause measures the latency of occasional orders, compared with a write and flush after the same pause, and the CPU
    use of an idle node.

    With --nodes the members share this machine, and the client uses IPC to the leader, as it does to the single node.
    With --peer too, and no --transport, both clusters' clients use UDP, and their failover times are compared as well.
    That takes some minutes.

    Over UDP, throughput is the best of three periods. With --peer both sides get socket buffers of up to 2 MiB, and the
    peer, which never encrypts, gets the best of three idle strategies: by throughput, by median round trip, and by p99
    at each rate. Latencies above 4.29 s count as 4.29 s.

    \b
    Examples:
      seriatim bench path --durability relaxed
      seriatim bench path --durability fsync --seconds 30 --json
      seriatim bench path --window 8192 --core 0 --peer
      seriatim bench path --resting 1000000
      seriatim bench path --pause 10ms
      seriatim bench path --transport udp-tls --nodes 3
      seriatim bench path --transport udp --rate 10000 --rate 100000 --peer
      seriatim bench path --nodes 3 --json
      seriatim bench path --nodes 3 --peer --json
    """
    check_open_loop(transport, rates, seconds, report)
    if nodes > 1 and (durability or pause_s is not None or core is not None):
        raise click.UsageError("--nodes cannot be combined with --durability, --pause or --core")
    if transport != "ipc":
        if pause_s is not None or core is not None:
            raise click.UsageError(f"--transport {transport} cannot be combined with --pause or --core")
        durability = durability or ("fsync" if nodes == 1 else "quorum")
        common = nodes, idle_mode or "parked", seconds, window, resting
        return measure_udp(UdpPathSettings(*common, transport, durability, rates, with_peer), folder, report)
    if nodes > 1:
        if with_peer and resting:
            raise click.UsageError("--nodes with --peer sends orders that trade; omit --resting")
        run = compare_clusters if with_peer else measure_cluster
        return run(ClusterPathSettings(nodes, idle_mode or "parked", seconds, window, resting), folder)
    if pause_s is not None and (resting or window != WINDOW_MAX):
        raise click.UsageError("--pause sends single orders to an empty book; omit --window and --resting")
    if pause_s is not None and (core is not None or with_peer):
        raise click.UsageError("--pause measures a node with default settings; omit --core and --peer")
    if pause_s is None:
        settings = PathSettings(durability or "fsync", idle_mode or "hot", seconds, window, resting, core, with_peer)
        return measure(settings, folder)
    durabilities = (durability,) if durability else tuple(DURABILITIES)
    return pause.measure(durabilities, idle_mode or "parked", pause_s, seconds, folder)

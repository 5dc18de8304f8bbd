"""`seriatim bench path`: the whole order path (client → node → journal → engine → client), against its baselines.

Node and client are separate processes, and the client's loop is native. Throughput is measured with a full window,
round trips with one command in flight. Latency runs from submitting a command to reading its last event.
"""

import time
from contextlib import closing
from dataclasses import replace
from pathlib import Path
from typing import Any

import click
import lmdb
import numpy as np

from seriatim._common.extras import optional_extra
from seriatim._common.limits import DRIVER_SETTINGS
from seriatim.aeron import Aeron, Channel, MediaDriver
from seriatim.client import Client
from seriatim.config import DURABILITIES
from seriatim.journal.writer import SEGMENT_BYTES, SPARES
from seriatim.tools.bench import aeron as aeron_bench
from seriatim.tools.bench.journal import measure_sustained
from seriatim.tools.bench.load import wait_prepared
from seriatim.tools.bench.machine import machine
from seriatim.tools.bench.options import RESTING_MAX, WINDOW_MAX, benchmark, core_option
from seriatim.tools.bench.path import pause
from seriatim.tools.bench.path.cluster_path import measure_cluster
from seriatim.tools.bench.path.cluster_peer import compare_with_peer
from seriatim.tools.bench.path.contenders import TIMEOUT_S, ClosedLoop, OwnVenue, PathSettings, measure_closed_loop
from seriatim.tools.bench.path.disk import PageWriter
from seriatim.tools.bench.path.open_loop import MESSAGES_MAX, PathResult, measure_rates
from seriatim.tools.bench.path.udp_path import measure_udp
from seriatim.tools.bench.percentiles import percentiles_us
from seriatim.tools.options.param_types import Duration, Integer, NonEmptyPath, Number
from seriatim.tools.options.shared import durability_option, nodes_option, option
from seriatim.tools.output import progress, replacing
from seriatim.venue.supervisor.node import SupervisedNode

COMMITS = 400
REPORT_SUFFIXES = ".png", ".svg"
BASELINE_S = 1.0
JOURNAL_BLOCK_MESSAGES = 8_192
MESSAGE_BYTES = 120
"""Size of one order in a block: stamp, command header, `NewOrder` and padding."""


def measure(settings: PathSettings, folder: Path) -> PathResult:
    """Run the benchmark that the settings select, with its files in `folder`."""
    if settings.transport != "ipc":
        return measure_udp(settings, folder)
    if settings.nodes == 1:
        return measure_node(settings, folder)
    if settings.with_peer:  # an IPC client could not follow a failover
        return measure_udp(replace(settings, transport="udp"), folder, with_failover=True)
    return measure_cluster(settings, folder)


def measure_and_plot(settings: PathSettings, folder: Path, report: Path) -> PathResult:
    """Run `measure`, and plot the latency at each rate in `report`."""
    with optional_extra("plot"):
        from seriatim.tools.bench.path.latency_chart import render  # noqa: PLC0415 - optional

    with replacing(report) as file:  # opened first, so that a bad path fails before the run
        result = measure(settings, folder)
        nodes = "one node" if settings.nodes == 1 else f"{settings.nodes} members"
        durability, transport = result.fields["durability"], result.fields["client_transport"]
        title = f"Open-loop latency: {nodes}, {durability}, {transport} on one machine"
        file.write(render(result.systems, title, report.suffix.lower()[1:]))
    return result


def measure_node(settings: PathSettings, folder: Path) -> PathResult:
    """Measure a single node over IPC, and its baselines."""
    durability, seconds = settings.durability, settings.seconds
    with progress("measuring", 2.5 * seconds) as advance_to:
        commit_us = measure_commit(folder)
        ipc = measure_ipc()
        advance_to(seconds / 2)
        is_hot, options = settings.idle_mode == "hot", () if settings.core is None else ("--core", str(settings.core))
        with SupervisedNode(folder / "journal", durability=durability, low_latency=is_hot, options=options) as venue:
            with Client(venue.client_config(timeout_s=TIMEOUT_S)) as client:
                wait_prepared(venue.journal)
                own = OwnVenue(client, settings)
                closed_loop, write_us = measure_with_write_baseline(own, settings, folder)
                rates = measure_rates(own, settings)
                advance_to(2 * seconds)
            state = venue.stop()
        journal = measure_sustained(folder, JOURNAL_BLOCK_MESSAGES, seconds / 2, SEGMENT_BYTES, SPARES)
    throughput = closed_loop.loaded
    baseline_us = write_us if durability == "fsync" else ipc["rtt_us"]
    fields = {
        **settings.summary(),
        "core": settings.core,
        **closed_loop.own_fields(),
        "executions_per_second": round(throughput.fills / 2 / throughput.seconds),
        "write_us": write_us,
        "lmdb_commit_us": commit_us,
        "journal_messages_per_second": journal["messages_per_second"],
        "aeron_ipc_rtt_us": ipc["rtt_us"],
        "aeron_ipc_messages_per_second": ipc["messages_per_second"],
        "throughput_over_journal": round(throughput.per_second / journal["messages_per_second"], 2),
        "rtt_over_limit": round(closed_loop.rtt_us["p50"] / baseline_us["p50"], 2),
        "orders": state["seq"],
        "outcome_hash": state["outcome_hash"],
    }
    return compare_with_peer(fields, rates, settings, folder)


def measure_with_write_baseline(
    own: OwnVenue, settings: PathSettings, folder: Path
) -> tuple[ClosedLoop, dict[str, float]]:
    """Measure the closed loop, and time a disk write and flush between its latency rounds.

    A spinning node slows these writes by up to 3 %.
    """
    path = folder / "written"
    writes_ns: list[int] = []
    with closing(PageWriter(path)) as writer:
        result = measure_closed_loop(own, settings, lambda round_s: writes_ns.extend(writer.time_writes(round_s / 4)))
    path.unlink()
    return result, percentiles_us(writes_ns)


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


def check_open_loop(rates: tuple[int, ...], seconds: float, report: Path | None) -> None:
    """Raise UsageError if --rate or --report cannot be honoured."""
    if rates and max(rates) > MESSAGES_MAX / seconds:
        raise click.UsageError(f"--rate times --seconds must be at most {MESSAGES_MAX:,}; lower one of them")
    if report is not None and not rates:
        raise click.UsageError("--report plots the latency at fixed rates; add --rate")
    if report is not None and report.suffix.lower() not in REPORT_SUFFIXES:
        raise click.UsageError(f"--report must end in .png or .svg, but is {report}")


def check_combinations(settings: PathSettings, *, has_durability: bool, has_pause: bool) -> None:
    """Raise UsageError for options that exclude each other."""
    has_core = settings.core is not None
    if settings.nodes > 1 and (has_durability or has_pause or has_core):
        raise click.UsageError("--nodes cannot be combined with --durability, --pause or --core")
    if settings.transport != "ipc" and (has_pause or has_core):
        raise click.UsageError(f"--transport {settings.transport} cannot be combined with --pause or --core")
    if settings.transport == "ipc" and settings.nodes > 1 and settings.with_peer and settings.resting:
        raise click.UsageError("--nodes with --peer sends orders that trade; omit --resting")
    if has_pause and (settings.resting or settings.rates or settings.window != WINDOW_MAX):
        raise click.UsageError("--pause sends single orders to an empty book; omit --window, --resting and --rate")
    if has_pause and (has_core or settings.with_peer):
        raise click.UsageError("--pause measures a node with default settings; omit --core and --peer")


@click.command("path", short_help="Measure order throughput and round trips through a node.")
@nodes_option("Measure a cluster of this size, and a single node for comparison.")
@durability_option(show_default="fsync; with --pause both")
@option(
    "--transport",
    type=click.Choice(["ipc", "udp", "udp-tls"]),
    show_default="ipc",
    help="The client's channel. udp and the encrypted udp-tls use loopback, with a driver on each side.",
)
@option(
    "--rate",
    "rates",
    type=Integer(10),
    multiple=True,
    help="Also send this many orders per second, and count latency from when each was due. Repeatable.",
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
    transport: str | None,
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

    Latency is measured with a hot and with a parked client. The better one counts: by median for round trips, and by
    p99 at each rate. Latencies above 4.29 s count as 4.29 s.

    With --peer both sides get the same window and transport, socket buffers of up to 2 MiB, and the best of three
    periods of load. Over UDP their round trips alternate, unless our nodes spin. The peer gets the best of three idle
    strategies. It never encrypts, and --core does not pin it, so omit --core for an equal comparison.

    \b
    Examples:
      seriatim bench path --durability relaxed
      seriatim bench path --durability fsync --seconds 30 --json
      seriatim bench path --window 8192 --peer
      seriatim bench path --rate 10000 --rate 100000 --report latency.svg
      seriatim bench path --resting 1000000
      seriatim bench path --pause 10ms
      seriatim bench path --transport udp-tls --nodes 3
      seriatim bench path --transport udp --rate 10000 --rate 100000 --peer
      seriatim bench path --nodes 3 --json
      seriatim bench path --nodes 3 --peer --json
    """
    check_open_loop(rates, seconds, report)
    if transport == "ipc" and nodes > 1 and with_peer:
        raise click.UsageError("clusters are compared over UDP; omit --transport ipc or --peer")
    transport = transport or "ipc"
    settings = PathSettings(
        seconds=seconds,
        window=window,
        nodes=nodes,
        transport=transport,
        durability=durability or "fsync",
        idle_mode=idle_mode or ("hot" if transport == "ipc" and nodes == 1 else "parked"),
        resting=resting,
        rates=rates,
        core=core,
        with_peer=with_peer,
    )
    check_combinations(settings, has_durability=durability is not None, has_pause=pause_s is not None)
    if pause_s is not None:
        durabilities = (durability,) if durability else tuple(DURABILITIES)
        return pause.measure(durabilities, idle_mode or "parked", pause_s, seconds, folder)
    result = measure(settings, folder) if report is None else measure_and_plot(settings, folder, report)
    return {**result.fields, "machine": machine()}

"""`seriatim bench fix`: orders through the FIX gateway, against a minimal QuickFIX acceptor.

Both use the same native client. Every order rests, so it has exactly one report. The recorder is stopped once the
gateway has started, because in production it would have its own core.
"""

import subprocess
import tempfile
import time
from collections.abc import Iterator
from contextlib import contextmanager
from pathlib import Path
from typing import Any

import click
import numpy as np

from seriatim._core.fix import load_orders, time_tcp_echo
from seriatim.client import Client
from seriatim.metrics.counters import counts
from seriatim.schemas import Side
from seriatim.tools.bench import fix_crowd
from seriatim.tools.bench.load import BATCH, NEIGHBOURS_INSTRUMENT, CyclicFlow, LoadResult, orders, terms, wait_prepared
from seriatim.tools.bench.load import load as load_bus
from seriatim.tools.bench.machine import machine
from seriatim.tools.bench.options import WINDOW_MAX, benchmark
from seriatim.tools.bench.peers import PeerUnavailableError, install
from seriatim.tools.bench.percentiles import percentiles_us
from seriatim.tools.options.param_types import Integer, Number
from seriatim.tools.options.shared import option
from seriatim.tools.output import progress
from seriatim.venue.supervisor.helpers import free_port, python_process
from seriatim.venue.supervisor.node import SupervisedNode
from seriatim.venue.supervisor.services import SMALL_LOG
from seriatim.venue.supervisor.venue import Stage, SupervisedVenue

LATENCIES = 1 << 20
ROUNDS = 5
STALL_NS = 100_000_000
QUICKFIX = "quickfix-tls==1.16.0.1rc1"
ACCEPTOR = Path(__file__).parent / "peers" / "quickfix_acceptor.py"


def measure(window: int, seconds: float, with_peer: bool, with_crowd: bool, folder: Path) -> dict[str, Any]:
    """Run the benchmark with its journal in `folder`."""
    with progress("measuring", 4) as advance_to:
        with SupervisedVenue(folder) as venue:
            node, [recorder], gateway = venue.add_node(), venue.add_recorders(*SMALL_LOG), venue.add_gateway("fix")
            venue.start(Stage.NODES)
            venue.administer(terms())
            venue.start()
            load(gateway.port, 1, 0.2)
            recorder.kill()
            wait_prepared(venue.journal)
            stalls_before = commits_over(STALL_NS, node)
            overhead = _gateway_overhead(node, gateway.port, seconds)  # first: the full load leaves work for the disk
            own = _results(gateway.port, window, seconds) | overhead
            own["disk_stalls"] = commits_over(STALL_NS, node) - stalls_before
            crowd = fix_crowd.measure(gateway.port, seconds / 2, load) if with_crowd else {}
        advance_to(2)
        result = {
            "window": window,
            **own,
            **crowd,
            **(_peer(window, seconds, own) if with_peer else {}),
            "machine": machine(),
        }
        advance_to(4)
    return result


def _results(port: int, window: int, seconds: float) -> dict[str, Any]:
    single, pipelined = load(port, 1, seconds / 2), load(port, window, seconds)
    return {
        "orders_per_second": round(pipelined.per_second),
        "rtt_us": percentiles_us(single.latencies_ns),
        "loaded_latency_us": percentiles_us(pipelined.latencies_ns),
    }


def _gateway_overhead(node: SupervisedNode, port: int, seconds: float) -> dict[str, Any]:
    """The baselines' round trips, and the median latency that the gateway adds. Runs alternate because disk latency
    drifts.

    The FIX client is compared with an Aeron client that also parks, and sends the same orders to the same node.
    """
    node.administer(terms(NEIGHBOURS_INSTRUMENT))
    bids, turn_s = orders(BATCH, NEIGHBOURS_INSTRUMENT), seconds / ROUNDS / 4
    bids["side"], bids["price"], bids["quantity"] = Side.BUY, 1, 1
    flow, bus_ns, spinning_ns, echo_ns, added_ns = CyclicFlow(bids, BATCH), [], [], [], []
    with Client(node.client_config()) as client:
        for _ in range(ROUNDS):
            echo_ns += time_tcp_echo(round(turn_s * 1e9))
            spinning_ns.append(load_bus(client, 1, turn_s, flow, is_hot=True).latencies_ns.copy())
            bus_ns.append(load_bus(client, 1, turn_s, flow, is_hot=False).latencies_ns.copy())
            added_ns.append(np.median(load(port, 1, turn_s).latencies_ns) - np.median(bus_ns[-1]))
    return {
        "bus_rtt_us": percentiles_us(np.concatenate(bus_ns)),
        "spinning_bus_rtt_us": percentiles_us(np.concatenate(spinning_ns)),
        "tcp_echo_us": percentiles_us(echo_ns),
        "gateway_adds_us": round(np.median(added_ns) / 1e3),
    }


def commits_over(limit_ns: int, node: SupervisedNode) -> int:
    """Count the node's commits that took longer than `limit_ns`, which is a bound of its latency histogram."""
    return sum(
        count.value
        for count in counts(node.aeron_dir)
        if count.labels.get("stage") == "commit"
        and count.labels["le"] != "sum"
        and float(count.labels["le"]) > limit_ns
    )


def load(port: int, window: int, seconds: float) -> LoadResult:
    """Send orders from one client for `seconds`, with up to `window` in flight."""
    latencies_ns = np.zeros(LATENCIES, np.uint32)
    totals = load_orders(port, ("BENCH", "SERIATIM"), "BENCH1", window, round(seconds * 1e9), latencies_ns)
    commands, fills, elapsed_ns, measured = totals
    return LoadResult(commands, fills, elapsed_ns / 1e9, latencies_ns[:measured])


def _peer(window: int, seconds: float, own: dict[str, Any]) -> dict[str, Any]:
    try:
        with quickfix_acceptor() as port:
            results = _results(port, window, seconds)
    except PeerUnavailableError as error:
        return {"quickfix": {"not_measured": str(error)}}
    return {
        "quickfix": results,
        "times_quickfix": round(own["orders_per_second"] / results["orders_per_second"], 1),
        "rtt_over_quickfix": round(own["rtt_us"]["p50"] / results["rtt_us"]["p50"], 2),
    }


@contextmanager
def quickfix_acceptor() -> Iterator[int]:
    """Run the QuickFIX acceptor and yield its port. Raises PeerUnavailableError if it cannot be installed."""
    with tempfile.TemporaryDirectory(prefix="seriatim-peers-") as folder:
        packages = Path(folder) / "packages"
        install(QUICKFIX, packages)
        port, environment = free_port(), {"PYTHONPATH": str(packages)}
        with python_process(ACCEPTOR, port, folder, stdout=subprocess.PIPE, env=environment) as process:
            assert process.stdout is not None
            if process.stdout.readline().strip() != "ready":
                raise PeerUnavailableError("QuickFIX's acceptor did not start")
            time.sleep(0.2)
            yield port


@click.command("fix", short_help="Measure orders through the FIX gateway.")
@option("--seconds", type=Number(0.5), default=10, help="Duration of the load, in seconds.")
@option("--window", type=Integer(1, WINDOW_MAX), default=4_096, help="Maximum orders in flight under load.")
@option("--many-clients", "--crowd", "with_crowd", is_flag=True, help="Also measure with 1,000 clients, idle and busy.")
@option("--peer", "with_peer", is_flag=True, help="Also measure a QuickFIX acceptor, fetched from PyPI.")
@benchmark("orders over FIX")
def command(*, seconds: float, window: int, with_crowd: bool, with_peer: bool, folder: Path) -> dict[str, Any]:
    """Measure orders and execution reports through the FIX gateway, a node and its journal.

    The baselines are an Aeron client with the same orders and node, and a bare echo over loopback TCP.

    --peer installs QuickFIX from PyPI into a temporary directory and runs the same client against a minimal acceptor
    that accepts every order.

    \b
    Examples:
      seriatim bench fix
      seriatim bench fix --many-clients
      seriatim bench fix --peer --json
    """
    return measure(window, seconds, with_peer, with_crowd, folder)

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

from seriatim._core.fix import load_orders
from seriatim.client import Client
from seriatim.tools.bench import fix_crowd
from seriatim.tools.bench.load import NEIGHBOURS_INSTRUMENT, LoadResult, terms, trading, wait_prepared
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
PAIRS = 5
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
            own = _results(gateway.port, window, seconds)
            own |= _gateway_overhead(node, gateway.port, seconds / 2)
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


def _gateway_overhead(venue: SupervisedNode, port: int, seconds: float) -> dict[str, Any]:
    """Aeron round trips, and the median latency that the gateway adds. Runs alternate because disk latency drifts.

    The Aeron client spins, so the added latency includes the wake-up of the FIX client.
    """
    bus_ns, added_ns, flow = [], [], trading(NEIGHBOURS_INSTRUMENT)
    venue.administer(terms(NEIGHBOURS_INSTRUMENT))
    with Client(venue.client_config()) as client:
        for _ in range(PAIRS):
            bus_ns.append(load_bus(client, 1, seconds / PAIRS / 2, flow).latencies_ns.copy())
            added_ns.append(np.median(load(port, 1, seconds / PAIRS / 2).latencies_ns) - np.median(bus_ns[-1]))
    return {"bus_rtt_us": percentiles_us(np.concatenate(bus_ns)), "gateway_adds_us": round(np.median(added_ns) / 1e3)}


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

    --peer installs QuickFIX from PyPI into a temporary directory and runs the same client against a minimal acceptor
    that accepts every order.

    \b
    Examples:
      seriatim bench fix
      seriatim bench fix --many-clients
      seriatim bench fix --peer --json
    """
    return measure(window, seconds, with_peer, with_crowd, folder)

"""`seriatim bench campaign`: orders through the HTTP gateway, compared with the same orders on the bus.

The load generator for HTTP is wrk.
"""

import json
import shutil
import subprocess
from collections.abc import Callable
from pathlib import Path
from typing import Any

import click

from seriatim.client import Client
from seriatim.errors import ConfigError
from seriatim.gateways.http.keys import hash_of, new_secret
from seriatim.tools.bench.load import load, terms, trading, wait_prepared
from seriatim.tools.bench.machine import machine
from seriatim.tools.bench.options import benchmark
from seriatim.tools.bench.percentiles import percentiles_us
from seriatim.tools.bench.usage import cpu_s, resident_bytes
from seriatim.tools.bench.websocket_load import load_websocket
from seriatim.tools.options.param_types import Number
from seriatim.tools.options.shared import option
from seriatim.tools.output import progress
from seriatim.venue.supervisor.node import SupervisedNode
from seriatim.venue.supervisor.services import SMALL_LOG
from seriatim.venue.supervisor.venue import SupervisedVenue

CONNECTIONS, MANY_CONNECTIONS = 10, 100
WINDOW = 200
WEBSOCKET_LOADS = {"websocket_singles": (1, WINDOW), "websocket_lists": (500, 8)}
"""Orders per message, and messages in flight."""
WARM_UP_S = 1
ORDERS = """
local orders = {}
function init()
  local head = {["Content-Type"] = "application/json", ["Authorization"] = "Bearer %s"}
  for index, side in ipairs({"buy", "sell"}) do
    local order = string.format('{"instrument": "BENCH1", "side": "%%s", "quantity": 1, "price": 100}', side)
    orders[index] = wrk.format("POST", "/orders", head, order)
  end
end
local sent = 0
function request()
  sent = sent + 1
  return orders[sent %% 2 + 1]
end
"""
"""The requests of a wrk script. Each sell trades with the preceding buy, so the book stays small."""
REPORT = """
function done(summary, latency)
  local errors = summary.errors
  local lost = errors.connect + errors.read + errors.write + errors.status + errors.timeout
  io.stderr:write(string.format('{"requests":%d,"us":%d,"mean_us":%.0f,"p50_us":%d,"p99_us":%d,"errors":%d}',
    summary.requests - errors.status, summary.duration,
    latency.mean, latency:percentile(50), latency:percentile(99), lost))
end
"""


def measure(seconds: float, folder: Path) -> dict[str, Any]:
    """Run the benchmark with its journal in `folder`. Raises ConfigError if wrk is missing."""
    if shutil.which("wrk") is None:
        raise ConfigError("this benchmark needs wrk, an HTTP load generator; install it from Debian or conda-forge")
    with progress("measuring", 5) as advance_to, SupervisedVenue(folder) as venue:
        node = venue.add_node()
        venue.add_recorders(*SMALL_LOG)
        venue.start()
        venue.administer(terms())
        result = _over_http(venue, node, folder, seconds, advance_to)
        advance_to(5)
    return {**result, "machine": machine()}


def _over_http(
    venue: SupervisedVenue, node: SupervisedNode, folder: Path, seconds: float, advance_to: Callable[[int], None]
) -> dict[str, Any]:
    secret = new_secret()
    config, script, no_op_script = folder / "http.toml", folder / "orders.lua", folder / "no_op.lua"
    config.write_text(f'[key.bench]\nhash = "{hash_of(secret)}"\n')
    script.write_text(ORDERS % secret + REPORT)
    no_op_script.write_text('wrk.path = "/ready"' + REPORT)
    result: dict[str, Any] = {}
    with venue.add_gateway("http", "--config", str(config)) as gateway:
        assert gateway.process is not None
        wrk(gateway.port, CONNECTIONS, WARM_UP_S, script)
        wait_prepared(venue.journal)
        result["one_connection"] = wrk(gateway.port, 1, seconds / 6, script)
        advance_to(1)
        result["ten_connections"] = wrk(gateway.port, CONNECTIONS, seconds / 6, script)
        result["does_nothing"] = wrk(gateway.port, CONNECTIONS, seconds / 6, no_op_script)
        result |= _over_aeron(node, seconds / 6)
        advance_to(2)
        before_bytes, before_s = resident_bytes(gateway.process.pid), cpu_s(gateway.process.pid)
        result["sustained"] = wrk(gateway.port, CONNECTIONS, seconds, script)
        after_bytes, after_s = resident_bytes(gateway.process.pid), cpu_s(gateway.process.pid)
        result["hundred_connections"] = wrk(gateway.port, MANY_CONNECTIONS, seconds / 6, script)
        for name, (list_size, window) in WEBSOCKET_LOADS.items():
            result[name] = load_websocket(gateway.port, secret, seconds / 6, list_size=list_size, window=window)
        advance_to(4)

    def ratio(name: str, baseline: str) -> float:
        return round(result[name]["orders_per_second"] / result[baseline]["orders_per_second"], 2)

    result["ten_connections"]["part_of_bus"] = ratio("ten_connections", "bus_ten")
    result["websocket_singles"]["part_of_bus"] = ratio("websocket_singles", "bus_window")
    result["part_of_doing_nothing"] = ratio("ten_connections", "does_nothing")
    result["memory_mib"] = {"before": before_bytes >> 20, "after": after_bytes >> 20}
    result["processor_us_per_order"] = round((after_s - before_s) * 1e6 / result["sustained"]["orders"])
    return result


def _over_aeron(venue: SupervisedNode, seconds: float) -> dict[str, Any]:
    with Client(venue.client_config()) as client:
        flow = trading()
        pipelined, single = load(client, CONNECTIONS, seconds, flow), load(client, 1, seconds, flow)
        windowed = load(client, WINDOW, seconds, flow)
    return {
        "bus_ten": {
            "orders_per_second": round(pipelined.per_second),
            "latency_us": percentiles_us(pipelined.latencies_ns),
        },
        "bus_window": {"orders_per_second": round(windowed.per_second)},
        "bus_one": {"latency_us": percentiles_us(single.latencies_ns)},
    }


def wrk(port: int, connections: int, seconds: float, script: Path) -> dict[str, Any]:
    """Send orders for `seconds`, one at a time on each connection. wrk corrects for coordinated omission."""
    options = [f"-c{connections}", "-t1", f"-d{max(round(seconds), 1)}s", f"-s{script}"]
    completed = subprocess.run(
        ["wrk", *options, f"http://127.0.0.1:{port}"], capture_output=True, text=True, check=True
    )
    stats = json.loads(completed.stderr)
    return {
        "orders": stats["requests"],
        "orders_per_second": round(stats["requests"] / stats["us"] * 1e6),
        "errors": stats["errors"],
        "latency_ms": {name: stats[f"{name}_us"] / 1000 for name in ("mean", "p50", "p99")},
    }


@click.command("campaign", short_help="Measure orders through the HTTP gateway.")
@option("--seconds", type=Number(1), default=60, help="Duration of the sustained load, in seconds.")
@benchmark("orders over HTTP")
def command(*, seconds: float, folder: Path) -> dict[str, Any]:
    """Measure orders through the HTTP gateway. Needs wrk.

    Runs with 1, 10 and 100 connections, plus a sustained load on 10. Then sends single orders and lists of 500 over one
    WebSocket. The baselines are the same orders on the bus, with as many in flight, and GET /ready, which does nothing
    but runs Python.

    \b
    Examples:
      seriatim bench campaign
      seriatim bench campaign --seconds 12 --json
    """
    return measure(seconds, folder)

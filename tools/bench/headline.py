"""The headline benchmarks, which `seriatim bench` runs without a subcommand."""

import json
import math
import shutil
from collections.abc import Callable, Iterator
from dataclasses import replace
from functools import partial
from pathlib import Path
from typing import Any, NamedTuple

from rich.text import Text

from seriatim.tools.bench import campaign, engine, engine_flow, fix, path, peers
from seriatim.tools.bench.machine import machine
from seriatim.tools.bench.path.contenders import PathSettings
from seriatim.tools.output.labels import human
from seriatim.tools.output.tables import console, plain_table
from seriatim.venue.runtime.scratch import scratch_folder

BUS_WINDOW, FIX_WINDOW = 8_192, 4_096
PERCENTILES = "p50", "p99"


class Row(NamedTuple):
    """A row of the headline table. The field names are its JSON keys."""

    what: str
    figure: str
    beside: str
    """The baseline and any peers from the same run, one per line."""
    command: str
    """The subcommand of `seriatim bench` that gives details."""


def measure(seconds: float, folder: Path, core: int | None = None, with_peers: bool = False) -> dict[str, Any]:
    """Run each benchmark for about `seconds`."""
    rows = [*_bus(seconds, folder, core, with_peers), _engine(with_peers)]
    rows += [*_fix(seconds, folder, with_peers), *_http(seconds, folder)]
    return {"figures": [row._asdict() for row in rows], "machine": machine()}


def show(result: dict[str, Any], as_json: bool) -> None:
    """Print the result as JSON or as a table."""
    if as_json:
        print(json.dumps(result))
        return
    table = plain_table("benchmark", "result", "baseline", "subcommand")
    for row in result["figures"]:
        table.add_row(*map(Text, row.values()))
    console.print(table)


def _bus(seconds: float, folder: Path, core: int | None, with_peer: bool) -> Iterator[Row]:
    common = PathSettings(seconds=seconds, window=BUS_WINDOW, with_peer=with_peer)
    ipc, udp = replace(common, idle_mode="hot", core=core), replace(common, transport="udp")
    for label, settings, rtt_baselines in (
        ("orders, fsync", ipc, {"write and flush": "write_us"}),
        ("orders, relaxed", replace(ipc, durability="relaxed"), {"Aeron": "aeron_ipc_rtt_us"}),
        ("orders over UDP", udp, {}),
        ("three nodes, UDP", replace(udp, nodes=3), {}),
    ):
        with scratch_folder("path-", folder) as scratch:
            result = path.measure(settings, scratch).fields
        yield from _path_rows(label, result, rtt_baselines)


def _path_rows(label: str, result: dict[str, Any], rtt_baselines: dict[str, str]) -> Iterator[Row]:
    """Throughput and round trips. `rtt_baselines` maps each baseline's name to its key in `result`."""
    peer = partial(_peer, "Aeron Cluster", result.get("cluster"))
    caveat = [] if result.get("cluster", {}).get("same_pinning", True) else ["(only Seriatim is pinned)"]
    journal = result.get("journal_messages_per_second")
    lines = [f"journal alone {_millions(journal)}"] if journal else []
    lines += peer("messages_per_second", _millions) + caveat
    yield Row(label, _millions(result["orders_per_second"]), "\n".join(lines), "path")
    for percentile in PERCENTILES:
        latency = partial(_latency, percentile)
        lines = [f"{name} {latency(result[key])}" for name, key in rtt_baselines.items()]
        lines += peer("rtt_us", latency) + caveat
        yield Row(f"one at a time, {percentile}", latency(result["rtt_us"]), "\n".join(lines), "path")


def _engine(with_peers: bool) -> Row:
    commands = engine_flow.generate(engine_flow.OPERATIONS, lambda _: None)
    with peers.installed(commands, with_peers, lambda: None) as installed_peers:
        result = engine.measure(commands, installed_peers, math.inf, lambda: None)
    key = "operations_per_second"
    baselines = [
        line + (f": {peer_result['own_times_faster']} ×" if key in peer_result else "")
        for name, peer_result in result.get("peers", {}).items()
        for line in _peer(name, peer_result, key, _millions)
    ]
    return Row("engine alone", _millions(result[key]), "\n".join(baselines), "engine")


def _fix(seconds: float, folder: Path, with_peer: bool) -> Iterator[Row]:
    result = fix.measure(FIX_WINDOW, seconds, with_peer, False, folder / "fix")
    for label, key, format_value in (
        ("orders over FIX", "orders_per_second", _rate),
        *((f"one at a time, {each}", "rtt_us", partial(_latency, each)) for each in PERCENTILES),
    ):
        yield Row(
            label,
            format_value(result[key]),
            "".join(_peer("QuickFIX", result.get("quickfix"), key, format_value)),
            "fix",
        )


def _http(seconds: float, folder: Path) -> Iterator[Row]:
    if shutil.which("wrk") is None:
        return  # the load generator is missing
    result = campaign.measure(6 * seconds, folder / "http")
    for title, name, baseline, window in (
        ("orders over HTTP", "ten_connections", "bus_ten", campaign.CONNECTIONS),
        ("orders over WebSocket", "websocket_singles", "bus_window", campaign.WINDOW),
    ):
        bus = f"bus, {window} in flight {_rate(result[baseline]['orders_per_second'])}"
        yield Row(title, _rate(result[name]["orders_per_second"]), bus, "campaign")
    yield Row("lists over WebSocket", _rate(result["websocket_lists"]["orders_per_second"]), "", "campaign")


def _peer(name: str, results: dict[str, Any] | None, key: str, format_value: Callable[[Any], str]) -> list[str]:
    """A line with a peer's result or the reason why there is none; empty if the peer was not requested."""
    if results is None:
        return []
    return [f"{name} {format_value(results[key])}" if key in results else f"{name}: {results['not_measured']}"]


def _rate(per_second: int) -> str:
    return f"{human(per_second)}/s"


def _millions(per_second: float) -> str:
    return f"{per_second / 1e6:.2f} M/s"


def _latency(percentile: str, times_us: dict[str, float]) -> str:
    return f"{human(float(times_us[percentile]))} µs"

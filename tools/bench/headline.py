"""The headline benchmarks, which `seriatim bench` runs without a subcommand."""

import json
import math
import shutil
from collections.abc import Callable, Iterator
from pathlib import Path
from typing import Any, NamedTuple

from rich.text import Text

from seriatim.tools.bench import campaign, engine, engine_flow, fix, path, peers
from seriatim.tools.bench.machine import machine
from seriatim.tools.output.labels import human
from seriatim.tools.output.tables import console, plain_table

BUS_WINDOW, FIX_WINDOW = 8_192, 4_096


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
    for durability, baseline_key, name in (
        ("fsync", "write_us", "write and flush"),
        ("relaxed", "aeron_ipc_rtt_us", "Aeron"),
    ):
        settings = path.PathSettings(durability, "hot", seconds, BUS_WINDOW, 0, core, with_peer)
        result = path.measure(settings, folder / durability)
        throughput_baselines = [f"journal alone {_millions(result['journal_messages_per_second'])}"]
        throughput_baselines += _peer("Aeron Cluster", result.get("cluster"), "messages_per_second", _millions)
        latency_baselines = [
            f"{name} {_p50(result[baseline_key])}",
            *_peer("Aeron Cluster", result.get("cluster"), "rtt_us", _p50),
        ]
        yield Row(
            f"orders, {durability}", _millions(result["orders_per_second"]), "\n".join(throughput_baselines), "path"
        )
        yield Row("one at a time, p50", _p50(result["rtt_us"]), "\n".join(latency_baselines), "path")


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
        ("one at a time, p50", "rtt_us", _p50),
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
    ten, bare = result["ten_connections"], result["does_nothing"]
    baselines = f"no-op endpoint {_rate(bare['orders_per_second'])}"
    yield Row("orders over HTTP", _rate(ten["orders_per_second"]), baselines, "campaign")


def _peer(name: str, results: dict[str, Any] | None, key: str, format_value: Callable[[Any], str]) -> list[str]:
    """A line with a peer's result or the reason why there is none; empty if the peer was not requested."""
    if results is None:
        return []
    return [f"{name} {format_value(results[key])}" if key in results else f"{name}: {results['not_measured']}"]


def _rate(per_second: int) -> str:
    return f"{human(per_second)}/s"


def _millions(per_second: float) -> str:
    return f"{per_second / 1e6:.2f} M/s"


def _p50(times_us: dict[str, float]) -> str:
    return f"{human(float(times_us['p50']))} µs"

"""`seriatim bench path` at fixed rates, and how it picks the best measurement period and idle strategy."""

import json
import signal
import threading
from functools import partial
from pathlib import Path
from unittest.mock import Mock

import numpy as np
import pytest

from seriatim import Client
from seriatim.tools.bench.load import LoadResult, load, terms, trading
from seriatim.tools.bench.path.contenders import PathSettings, measure_closed_loop
from seriatim.tools.bench.path.latency_chart import draw
from seriatim.tools.bench.path.open_loop import RateResult, best_at_each_rate, measure_rates
from seriatim.tools.output.labels import field_rows
from tests.bus.bus_help import popen, run_command, small_node
from tests.command_line import error_of


@pytest.mark.soak
def test_a_stall_adds_to_the_latency_of_every_order_due_during_it(tmp_path: Path):
    with small_node(tmp_path / "journal") as node, Client(node.client_config(timeout_s=60)) as client:
        client.call(terms())
        flow = trading()
        popen(node).send_signal(signal.SIGSTOP)
        threading.Timer(2, popen(node).send_signal, [signal.SIGCONT]).start()
        result = load(client, 16, 4, flow, rate=100)
    assert result.commands == len(result.latencies_ns) == 400
    assert result.seconds >= 3.99, "an order was sent before it was due"
    assert (result.latencies_ns > 0.3e9).sum() > 50, "a closed loop would show the stall in only 16 orders"


@pytest.mark.soak
@pytest.mark.parametrize(("transport", "nodes"), [("ipc", 1), ("ipc", 3), ("udp", 1), ("udp-tls", 3)])
def test_the_benchmark_measures_and_plots_each_rate(transport: str, nodes: int, tmp_path: Path):
    report = tmp_path / "latency.svg"
    options = "--transport", transport, "--nodes", nodes, "--seconds", 0.5, "--window", 4, "--folder", tmp_path
    rates = "--rate", 20_000_000, "--rate", 100, "--report", report
    result = json.loads(run_command("bench", "path", *options, *rates, "--json"))
    assert (result["client_transport"], result["nodes"]) == (transport, nodes)
    assert min(result["orders_per_second"], result["rtt_us"]["p50"]) > 0
    assert ("rtt_over_one_node" in result, "embedded_driver_rtt_us" in result) == (nodes > 1, transport == "udp")
    assert list(result["open_loop"]["p999_us"]) == ["100", "20000000"]
    assert not result["open_loop"]["sustained"]["20000000"]
    assert [label for label, *_ in field_rows(result) if "_" in label] == [], "fields without a label"
    assert "Seriatim, 100/s" in report.read_text()
    assert list(tmp_path.iterdir()) == [report]


@pytest.mark.parametrize(("best_median", "best_tail"), [("hot", "parked"), ("parked", "hot")])
def test_the_best_period_and_the_best_idle_strategy_are_reported(best_median: str, best_tail: str):
    latencies_ns, periods = {best_median: [1_000, 1_000, 9_000], best_tail: [2_000] * 3}, [10, 30, 20]

    def send(idle: str, window: int, _seconds: float, rate: int | None = None) -> LoadResult:
        return LoadResult(rate or (periods.pop() if window > 1 else 1), 0, 1.0, np.array(latencies_ns[idle]))

    senders = {idle: partial(send, idle) for idle in ("parked", "hot")}
    contender = Mock(load=senders["parked"], senders=lambda: senders)
    settings = PathSettings(seconds=5, window=8, rates=[100], with_peer=True)
    loaded, rtt_us, idle = measure_closed_loop(contender, settings)
    assert (loaded.per_second, rtt_us["p50"], idle, periods) == (30, 1, best_median, [])
    assert [result.idle for result in measure_rates(contender, settings)] == [best_tail]


@pytest.mark.system
def test_the_chart_shows_the_percentiles_of_the_best_runs():
    fast = np.arange(1, 1002) * 1e6
    runs = (
        [RateResult(10, 10, fast, "yield"), RateResult(20, 4, fast, "yield")],
        [RateResult(10, 9, fast / 2, "sleep"), RateResult(20, 5, 2 * fast, "sleep")],
    )
    by_percentile, by_load = draw({"peer": best_at_each_rate(runs)}, "").axes
    assert {line.get_label(): line.get_ydata().round().tolist() for line in by_load.lines} == {
        "peer, p50": [501, 1002],
        "peer, p99": [991, 1982],
        "peer, p99.9": [1000, 2000],
    }
    assert np.interp(10, *by_percentile.lines[0].get_data()) == pytest.approx(901, abs=1)


@pytest.mark.parametrize(
    ("options", "cause"),
    [
        ("--rate 100 --pause 1ms", "and --rate"),
        ("--transport ipc --nodes 3 --peer", "compared over UDP"),
        ("--transport udp --report a.png", "add --rate"),
        ("--transport udp --rate 100 --report a.pdf", ".png or .svg"),
        ("--transport udp --rate 100 --report missing/a.png", "missing/a.png"),
        ("--transport udp --rate 9000000", "at most 50,000,000"),
        ("--transport udp --nodes 3 --durability relaxed", "cannot be combined"),
    ],
)
def test_options_that_cannot_be_honoured_are_refused(options: str, cause: str, tmp_path: Path):
    assert cause in error_of(
        "bench", "path", "--folder", tmp_path, *options.split(), code=1 if "missing" in cause else 2
    )

"""`seriatim bench venue`: its flow, its search, and short runs."""

import os
import signal
import subprocess
from collections import Counter
from collections.abc import Callable
from decimal import Decimal
from pathlib import Path
from threading import Timer

import numpy as np
import pytest

from seriatim.client import Link
from seriatim.cluster.clients import venue_config
from seriatim.engine import Engine, EventKind
from seriatim.errors import ConfigError, NodeFailed
from seriatim.tools.bench import venue
from seriatim.tools.bench.load import terms
from seriatim.tools.bench.venue import sustained, systems
from seriatim.tools.bench.venue.arrivals import IS_TIMING, SHARED_BYTES, Arrivals
from seriatim.tools.bench.venue.flow import INSTRUMENTS, SESSIONS, generate
from seriatim.tools.bench.venue.trial import LEAD_S, Trials
from seriatim.tools.output.labels import field_rows
from seriatim.venue.supervisor.helpers import freeze
from tests.command_line import SERIATIM
from tests.waiting import TIMEOUT_S


def test_every_cycle_of_the_flow_hits_resting_orders_and_keeps_the_books_deep():
    engine, (opening, flow) = Engine(), generate(1_200)
    for instrument in range(1, INSTRUMENTS + 1):
        engine.define_instrument(instrument, f"B{instrument}", tick_size=Decimal(1), lot_size=Decimal(1))

    def execute(rows: np.ndarray) -> Counter[int]:
        rows["session"] += 1
        return Counter(engine.apply_array(rows)["kind"].tolist())

    assert execute(opening.rows) == {EventKind.ACCEPTED: 1_200}
    changes = {EventKind.CANCELLED: 1_200, EventKind.REPLACED: 1_200}
    for _ in range(3):
        assert execute(flow.next_cycle()) == {EventKind.ACCEPTED: 1_600, EventKind.FILLED: 200, **changes}
        assert engine.live_orders == 1_200
        flow.sent += len(flow.rows)


def test_a_command_arrives_with_the_first_batch_that_reaches_its_seq(monkeypatch: pytest.MonkeyPatch):
    with open(os.memfd_create("arrivals"), "r+b") as memory:
        memory.truncate(SHARED_BYTES)
        arrivals = Arrivals(memory.fileno())
    arrivals.words[IS_TIMING] = True
    for seq, time_ns in ((5, 100), (4, 200), (9, 300)):
        monkeypatch.setattr("time.monotonic_ns", lambda time_ns=time_ns: time_ns)
        arrivals.record(seq)
    assert arrivals.delays_ns(np.array([4, 5, 6, 10]), np.array([90, 110, 120, 130])).tolist() == [10, -10, 180]


@pytest.mark.parametrize(
    ("lags_at", "expected"),
    [
        (lambda time_s: {"acks": 0, "follower": 1.5 * (20 < time_s < 23)}, None),
        (lambda time_s: {"acks": 0, "follower": 2.5 * (time_s == 20)}, "follower"),
        (lambda time_s: {"acks": 0.01, "receiver": time_s / 100}, "receiver"),
        (lambda time_s: {"follower": time_s / 10 + 0.02, "acks": time_s / 10}, "acks"),
        (lambda time_s: {"acks": 0, "follower": 0, "recorder 3": time_s / 10}, "recorder 3"),
    ],
)
def test_a_growing_lag_is_traced_to_its_source_and_a_short_stall_is_tolerated(lags_at: Callable, expected: str | None):
    lags = sustained.Lags(60)
    assert next(filter(None, (lags.add(time_s, lags_at(time_s)) for time_s in range(60))), None) == expected


@pytest.mark.parametrize("capacity", [3_000, 99_000, 2_500_000])
@pytest.mark.parametrize(("burst", "limit"), [(1, "acks"), (1.5, "recorder")])
def test_the_search_reports_only_a_rate_that_lasted_the_whole_time(capacity: int, burst: float, limit: str):
    calls = []

    def behind_at(rate: int, seconds: float) -> str | None:
        calls.append((rate, seconds))
        if rate > capacity * burst or len(calls) == 1:  # a stall fails the first probe
            return "acks"
        return "recorder" if rate > capacity and seconds == 60 else None

    rate, reader = sustained.search(behind_at, 60)
    assert (calls[-1], reader) == ((rate, 60), limit)
    assert 0.7 * capacity < rate <= capacity
    assert len(calls) < 15


def test_the_search_ends_if_no_rate_is_sustained():
    assert sustained.search(lambda *_: "follower", 60) == (None, "follower")


def test_a_nearly_full_disk_is_refused(tmp_path: Path, monkeypatch: pytest.MonkeyPatch):
    monkeypatch.setattr(systems, "FREE_BYTES_MIN", 1 << 62)
    with pytest.raises(ConfigError, match="--folder"):
        venue.measure(1, 1_000, 1, tmp_path)


@pytest.mark.system
def test_a_stall_delays_every_order_that_was_due_and_a_stopped_reader_is_named(tmp_path: Path):
    with systems.whole_venue(tmp_path, 1) as system, Link(venue_config(**system.connection)) as link:
        system.venue.administer(*(terms(1 + index) for index in range(INSTRUMENTS)))
        trials, (opening, _) = Trials(system, link.sessions(SESSIONS)), generate(70_000)

        def stall(process: subprocess.Popen, seconds: float) -> None:
            freeze(process)
            Timer(LEAD_S + seconds, process.send_signal, [signal.SIGCONT]).start()

        stall(system.venue.processes["node"].process, 1)
        trial = trials.run(opening, 1_000, 1, is_timed=True)
        assert trial.behind == "acks"
        assert (trial.latencies_ns["acks"] > 2e8).sum() > 300
        assert [len(samples) for samples in trial.latencies_ns.values()] == [trial.commands] * 3
        stall(system.readers["follower"].process, 3)
        assert trials.run(opening, 1_000, 60).behind == "follower"
        system.readers["receiver"].process.kill()
        with pytest.raises(NodeFailed, match="receiver"):
            trials.run(opening, 1_000, 5)


@pytest.mark.system
def test_ctrl_c_under_load_leaves_nothing_behind(tmp_path: Path):
    command = [*SERIATIM, "bench", "venue", "--seconds", "0.5", "--folder", str(tmp_path)]
    with subprocess.Popen(command, stderr=subprocess.PIPE, text=True, start_new_session=True) as process:
        assert any("orders/s" in line for line in process.stderr)
        children = Path(f"/proc/{process.pid}/task/{process.pid}/children").read_text().split()
        os.killpg(process.pid, signal.SIGINT)
        assert "Traceback" not in process.communicate(timeout=TIMEOUT_S)[1]
    assert process.returncode == 130
    assert [child for child in children if Path("/proc", child).exists()] == []
    assert [*tmp_path.iterdir(), *Path("/dev/shm").glob(f"seriatim-{process.pid}-*")] == []


@pytest.mark.soak
@pytest.mark.timeout(300)
@pytest.mark.parametrize("nodes", [1, 3])
def test_venue_and_bare_nodes_get_the_same_flow_and_every_field_has_a_label(tmp_path: Path, nodes: int):
    result = venue.measure(nodes, 2_000, 0.5, tmp_path)
    for system in (result["venue"], result["bare"]):
        assert system["mix_percent"] == pytest.approx({"rested": 35, "cancelled": 30, "replaced": 30, "traded": 5}, 0.2)
        assert system["rejects"] == 0
        assert system["limited_by"]
    assert {"http", "fix"} <= result["venue"]["cpu_us_per_order"].keys() - result["bare"]["cpu_us_per_order"].keys()
    assert result["venue"]["market_data_after_ack_us"]["max"] > 0 < result["venue"]["follower_after_ack_us"]["max"]
    assert [label for label, _, _ in field_rows(result) if "_" in label] == []

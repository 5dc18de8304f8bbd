"""A short run of `seriatim bench`, and its Aeron Cluster peer."""

import os
import re
import shutil
from dataclasses import replace
from pathlib import Path
from unittest.mock import patch

import pytest

from seriatim.tools.bench import headline, path
from seriatim.tools.bench.path import cluster_peer, udp_path
from seriatim.tools.bench.path.contenders import PathSettings, RoundTrips
from seriatim.tools.bench.peers import cluster, replicated
from seriatim.tools.bench.peers.replicated import echo_cluster
from seriatim.tools.output.labels import field_rows
from tests.command_line import run_main
from tests.tools.readable_output import COLUMNS, assert_readable

pytestmark = pytest.mark.system

PAGE = Path(__file__).parents[3] / "docs/reference/performance.md"
SETTINGS = PathSettings(seconds=0.2, window=64, with_peer=True)
SERIATIM_RESULT = {"orders_per_second": 1_000_000, "rtt_us": {"p50": 1_000.0, "p99": 2_000.0}}
"""A result of Seriatim's own benchmark, to compare the cluster with."""


@pytest.mark.soak
@pytest.mark.timeout(300)
def test_bench_prints_the_rows_of_the_table_in_the_manual(tmp_path: Path, monkeypatch):
    monkeypatch.setenv("COLUMNS", str(COLUMNS))
    table = PAGE.read_text().split("## Headline figures")[1].split("\n## ")[0]
    rows = re.findall(r"^\| ([^|]+) \|.*`seriatim bench (\w+)[^|]*\|$", table, re.MULTILINE)
    expected = [row for row in rows if row[1] != "campaign" or shutil.which("wrk")]
    with patch.object(headline, "show", wraps=headline.show) as show:
        run = run_main("bench", "--seconds", 0.5, "--folder", tmp_path)
    assert run.returncode == 0, run.stderr
    result = show.call_args.args[0]
    assert [(row["what"], row["command"]) for row in result["figures"]] == expected
    assert all(row["figure"] in run.stdout for row in result["figures"])
    assert_readable(run.stdout)


@pytest.mark.soak
@pytest.mark.timeout(300)
@pytest.mark.skipif(not (shutil.which("javac") and shutil.which("mvn")), reason="needs a JDK and Maven")
def test_a_real_cluster_echoes_and_leaves_nothing_behind(tmp_path: Path, monkeypatch):
    monkeypatch.setattr(replicated, "IDLE_STRATEGIES", ["sleep"])
    monkeypatch.setattr(cluster_peer, "JIT_S", 0.1)
    result, systems = cluster_peer.compare_with_peer(
        SERIATIM_RESULT, [], replace(SETTINGS, rates=[100], core=0), tmp_path
    )
    assert result["cluster"].get("messages_per_second", 0) > 0, result
    assert result["times_cluster"] == round(1_000_000 / result["cluster"]["messages_per_second"], 3)
    assert result["cluster"]["open_loop"]["idle"] == {"100": "sleep"}
    assert list(systems) == ["Seriatim", "Aeron Cluster, unpinned"]
    assert [label for label, *_ in field_rows(result) if "_" in label] == [], "fields without a label"
    rows = list(headline._path_rows("orders", result, {}))
    assert [row.figure for row in rows] == ["1.00 M/s", "1,000 µs", "2,000 µs"]
    assert all(re.fullmatch(r"Aeron Cluster \d.*\n\(only Seriatim is pinned\)", row.beside) for row in rows)
    assert 0 < result["cluster"]["rtt_us"]["p50"] <= result["cluster"]["rtt_us"]["p99"]
    assert not list(tmp_path.iterdir())


@pytest.mark.soak
@pytest.mark.timeout(300)
@pytest.mark.skipif(not (shutil.which("javac") and shutil.which("mvn")), reason="needs a JDK and Maven")
def test_udp_round_trips_alternate_with_the_peers(tmp_path: Path, monkeypatch):
    monkeypatch.setattr(cluster_peer, "JIT_S", 0.1)
    with patch.object(RoundTrips, "measure", autospec=True, side_effect=RoundTrips.measure) as measure:
        result = path.measure(replace(SETTINGS, transport="udp", seconds=1), tmp_path).fields
    last_turns = [call.args[0].best()[0] for call in measure.call_args_list[-6:]]
    assert last_turns == [result["rtt_us"], result["embedded_driver_rtt_us"], result["cluster"]["rtt_us"]] * 2
    assert result["rtt_over_cluster"] == round(last_turns[0]["p50"] / last_turns[2]["p50"], 3)


@pytest.mark.soak
@pytest.mark.timeout(300)
@pytest.mark.skipif(not (shutil.which("javac") and shutil.which("mvn")), reason="needs a JDK and Maven")
def test_three_real_members_echo_and_fail_over_with_the_given_timeout(tmp_path: Path):
    timeout_ns = 1_000_000_000
    with echo_cluster(cluster.build(tmp_path), tmp_path, 3, "backoff", timeout_ns) as peer:
        assert {os.getsid(process.pid) for process in (*peer._members, peer._client)} == {os.getsid(0)}
        result = peer.load(4, 0.5)
        assert result.per_second > 0 < min(result.latencies_ns)
        result = peer.load(64, 0.5, rate=200)
        assert len(result.latencies_ns) == 100
        assert result.per_second < 203
        assert timeout_ns / 2 < peer.fail_over() < 15 * timeout_ns, "its default timeouts take 20 s"
    assert not list(tmp_path.glob("members-*"))


@pytest.mark.soak
@pytest.mark.timeout(300)
def test_our_cluster_is_measured_over_udp_even_without_its_peer(tmp_path: Path, monkeypatch):
    monkeypatch.setattr(cluster, "missing_tools", lambda: ["java"])
    monkeypatch.setattr(udp_path, "KILLS", 1)
    result = path.measure(replace(SETTINGS, nodes=3), tmp_path).fields
    assert (result["client_transport"], result["cluster"]) == ("udp", {"not_measured": "it needs java"})
    assert result["orders_per_second"] > 64
    assert result["failover_ms"]["p50"] > result["rtt_us"]["p50"] / 1_000
    assert [label for label, *_ in field_rows(result) if "_" in label] == [], "fields without a label"
    assert not list(tmp_path.iterdir())


def test_without_java_the_missing_tools_are_reported(tmp_path: Path, monkeypatch):
    (tmp_path / "sh").symlink_to("/bin/sh")  # for the scratch directory
    monkeypatch.setenv("PATH", str(tmp_path))
    result = cluster_peer.compare_with_peer(SERIATIM_RESULT, [], SETTINGS, tmp_path)
    assert result.fields == SERIATIM_RESULT | {"cluster": {"not_measured": "it needs java and mvn"}}

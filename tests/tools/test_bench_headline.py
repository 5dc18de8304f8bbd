"""A short run of `seriatim bench`, and its Aeron Cluster peer."""

import re
import shutil
from pathlib import Path

import pytest

from seriatim.tools.bench import headline
from seriatim.tools.bench.peers import cluster

PAGE = Path(__file__).parents[2] / "docs/reference/performance.md"
OWN = {"durability": "fsync", "window": 64, "orders_per_second": 1_000_000, "rtt_us": {"p50": 1_000.0}}
"""A result of Seriatim's own benchmark, to compare the cluster with."""


@pytest.mark.timeout(300)
def test_it_prints_the_rows_of_the_table_in_the_manual(tmp_path: Path, capsys):
    table = PAGE.read_text().split("## Headline figures")[1].split("\n## ")[0]
    rows = re.findall(r"^\| ([^|]+) \|.*`seriatim bench (\w+)[^|]*\|$", table, re.MULTILINE)
    expected = [row for row in rows if row[1] != "campaign" or shutil.which("wrk")]
    result = headline.measure(0.5, tmp_path)
    assert [(row["what"], row["command"]) for row in result["figures"]] == expected
    headline.show(result, as_json=False)
    printed = capsys.readouterr().out
    assert all(row["figure"] in printed for row in result["figures"])


@pytest.mark.timeout(300)
@pytest.mark.skipif(not (shutil.which("javac") and shutil.which("mvn")), reason="needs a JDK and Maven")
def test_a_real_cluster_echoes_and_leaves_nothing_behind(tmp_path: Path):
    result = cluster.compare(OWN, 0.5, tmp_path)
    assert result["cluster"].get("messages_per_second", 0) > 0, result
    assert result["times_cluster"] == round(1_000_000 / result["cluster"]["messages_per_second"], 2)
    assert 0 < result["cluster"]["rtt_us"]["p50"] <= result["cluster"]["rtt_us"]["p99"]
    assert not list(tmp_path.iterdir())


def test_without_java_the_missing_tools_are_reported(tmp_path: Path, monkeypatch):
    monkeypatch.setenv("PATH", str(tmp_path))
    assert cluster.compare(OWN, 0.5, tmp_path) == {"cluster": {"not_measured": "it needs java and mvn"}}

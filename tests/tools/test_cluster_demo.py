"""The demo and the benchmarks on three nodes."""

import json
from pathlib import Path
from typing import Any

import pytest

from seriatim.tools.commands.journal.state import journal_state
from seriatim.tools.demo.cli import verdicts_of
from seriatim.tools.demo.proof import verify_cluster
from seriatim.tools.drill.journal_checker import read_history
from seriatim.tools.output.labels import field_rows
from tests.command_line import error_of, run_process

pytestmark = pytest.mark.system


def result_of(folder: Path, *arguments: str) -> dict[str, Any]:
    completed = run_process(*arguments, "--json", cwd=folder, timeout=280)
    assert completed.returncode == 0, completed.stderr
    result = json.loads(completed.stdout)
    assert [label for label, *_ in field_rows(result) if "_" in label] == [], "fields without a label"
    return result


@pytest.mark.smoke
@pytest.mark.timeout(300)
def test_the_demo_kills_the_leader_and_its_proof_would_detect_a_lost_order(tmp_path: Path):
    options = "--nodes", "3", "--seconds", "3", "--sessions", "1", "--rate", "500", "--segment-mib", "2"
    summary = result_of(tmp_path, "demo", *options, "--journal", "kept")
    assert summary["killed_member"] in (1, 2, 3)
    assert summary["longest_wait_ms"]["failover"] > 0
    assert summary["orders_sent"] == summary["acknowledged"] > 100
    assert (summary["lost"], summary["repeated"], summary["hashes_agree"]) == (0, 0, True)
    assert len(summary["state_hashes"]) == 3
    assert len(set(summary["state_hashes"].values())) == 1

    journals = {member_id: tmp_path / f"kept/member-{member_id}/journal" for member_id in (1, 2, 3)}
    assert 0 < summary["journal_bytes"] < sum(path.stat().st_size for path in journals[1].iterdir()) / 10
    states = {member_id: journal_state(journal) for member_id, journal in journals.items()}
    session, last_number = max(read_history(journals[1]).commands, key=lambda command: command[1])
    assert last_number == summary["acknowledged"]
    overclaimed = verify_cluster(journals, states, {session: last_number + 2})
    assert overclaimed["lost"] == 2
    assert [holds for _, holds in verdicts_of(summary | overclaimed)] == [True, False, True]


@pytest.mark.soak
@pytest.mark.timeout(300)
def test_the_path_benchmark_measures_a_cluster_beside_one_node(tmp_path: Path):
    result = result_of(tmp_path, "bench", "path", "--nodes", "3", "--seconds", "0.5", "--window", "256")
    assert (result["nodes"], result["durability"], result["client_transport"]) == (3, "quorum", "ipc")
    assert result["one_node"]["durability"] == "fsync"
    assert min(result["orders_per_second"], result["one_node"]["orders_per_second"]) > 256
    assert list(tmp_path.iterdir()) == []


@pytest.mark.soak
@pytest.mark.timeout(300)
def test_the_leader_is_benchmarked_before_and_during_a_catch_up(tmp_path: Path):
    result = result_of(tmp_path, "bench", "catch-up", "--commands", "20000", "--window", "4")
    assert result["missed_commands"] >= 20_000
    assert result["catch_up_s"] > 0
    assert result["during_catch_up"]["latency_us"]["p50"] > 0


@pytest.mark.parametrize("command", [("demo",), ("bench", "path")], ids=" ".join)
def test_a_cluster_refuses_relaxed_durability(
    tmp_path: Path, command: tuple[str, ...], monkeypatch: pytest.MonkeyPatch
):
    monkeypatch.chdir(tmp_path)
    assert "--durability" in error_of(*command, "--nodes", "3", "--durability", "relaxed", code=2)

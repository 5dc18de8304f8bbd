"""`seriatim top` reflects the venue's activity."""

import json
import subprocess
from pathlib import Path
from typing import Any

import pytest

from seriatim.client import Client
from seriatim.metrics._activity import Activity
from seriatim.metrics.counters import Count, counts, percentile_ns
from seriatim.tools.commands.metrics import readiness
from seriatim.venue.supervisor.services import RecorderProcess
from tests.bus.bus_help import instrument, order, small_node
from tests.cluster.cluster_help import followers, new_cluster
from tests.command_line import SERIATIM, output_of
from tests.waiting import TIMEOUT_S, wait_for


def top_json(aeron_dir: str) -> dict[str, Any]:
    return json.loads(output_of("top", "--once", "--interval", 0.1, "--aeron-dir", aeron_dir, "--json"))


def top(aeron_dir: str) -> str:
    command = [*SERIATIM, "top", "--once", "--aeron-dir", aeron_dir]
    return subprocess.run(
        command, capture_output=True, text=True, check=True, timeout=TIMEOUT_S, env={"COLUMNS": "80"}
    ).stdout


@pytest.mark.system
def test_rates_latencies_and_positions_follow_the_venue(tmp_path: Path):
    with small_node(tmp_path / "journal") as node, Client(node.client_config()) as client:
        aeron_dir = node.aeron_dir
        with RecorderProcess(node.journal, tmp_path / "log", aeron_dir=aeron_dir):
            activity = Activity(aeron_dir)
            activity.sample()
            client.call(instrument())
            for number in [*range(1, 51), 1]:
                client.call(order(number, price=1))
            # Reject counters by reason are written later than the others.
            wait_for(lambda: any(count.name == "rejects" and count.value for count in counts(aeron_dir)))
            sample = activity.sample()
            assert sample["rejects_per_second"].keys() == {"DuplicateClOrdId"}
            rates = sample["per_second"]
            assert rates["orders"] / rates["commands"] == pytest.approx(50 / 52)
            assert 0 < sample["latency_us"]["all"]["p50"] <= sample["latency_us"]["all"]["p999"] < 1e7
            wait_for(lambda: activity.sample()["positions"]["recorder"] >= 52)
            printed = top_json(aeron_dir)
            assert printed["node"] == "runs"
            assert printed["state"]["live_orders"] == 50
            assert printed["positions"]["recorder"] >= 52
            assert set(printed["latency_us"]) == {"all", "gather", "commit", "wake"}
            text = top(aeron_dir)
            assert max(map(len, text.splitlines())) <= 80
            assert "recorder" in text
    assert top_json(aeron_dir)["node"] == "none"


def test_a_percentile_is_interpolated_within_its_bucket():
    buckets = {1_000.0: 50, 2_000.0: 40, 5_000.0: 9, float("inf"): 1}
    assert percentile_ns(buckets, 0.5) == 1_000
    assert percentile_ns(buckets, 0.7) == 1_500
    assert percentile_ns(buckets, 0.99) == 5_000
    assert percentile_ns(buckets, 0.999) == 5_000
    assert percentile_ns({}, 0.5) is None


@pytest.mark.system
def test_top_and_readiness_show_a_members_role(tmp_path: Path):
    with new_cluster(tmp_path, election_timeout_ms=5_000, stall_timeout_ms=30_000) as cluster:
        leader, (follower, other) = cluster.leader(), followers(cluster)
        assert f"member {leader.id}: leader, term " in top(leader.aeron_dir)
        wait_for(lambda: readiness(follower.aeron_dir)[0])
        member = Activity(follower.aeron_dir).sample()["member"]
        assert (member["id"], member["role"], member["leader"]) == (follower.id, "follower", leader.id)
        wait_for(lambda: 0 < abs(follower.counters()["wall clock ahead ns"]) < 1e9)  # a late message adds its delay
        leader.kill()
        other.kill()
        wait_for(lambda: "knows no leader" in readiness(follower.aeron_dir)[1])
        assert Activity(follower.aeron_dir).sample()["member"]["role"] == "no leader"


def test_a_starting_node_with_incomplete_counters_is_sampled_but_not_ready(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch
):
    first = [Count("node", "stamped seq", 0, {})]
    monkeypatch.setattr("seriatim.metrics.counters._read_aeron_counters", lambda *_: first)
    assert Activity(str(tmp_path)).sample()["positions"] == {"stamped": 0}
    assert readiness(str(tmp_path)) == (False, "no node is running")

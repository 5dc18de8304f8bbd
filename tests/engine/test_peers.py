"""Benchmarks of third-party engines (peers), which are installed temporarily and reported if unavailable."""

import itertools
import json
import tempfile

import numpy as np
import pytest

from seriatim.tools.bench import engine as bench
from seriatim.tools.bench import engine_flow, peers

pytestmark = [pytest.mark.system, pytest.mark.slow]

OPERATIONS = 20_000


def test_the_flow_is_exported_in_its_published_format():
    rows = peers.published(engine_flow.generate(1_000, lambda _done: None))
    assert rows.shape == (1_000, 5)
    assert rows.dtype == np.dtype("<i4")
    assert set(rows[:, 0].tolist()) == {peers.LIMIT, peers.CANCEL, peers.IMMEDIATE}
    assert set(rows[:, 2].tolist()) == {0, 1}
    entered = rows[rows[:, 0] != peers.CANCEL]
    assert entered[:, 1].tolist() == list(range(1, len(entered) + 1))
    assert entered[:, 4].min() >= 1


@pytest.mark.parametrize("from_sdist", [False, True])
def test_a_peer_that_cannot_be_installed_reports_the_reason(tmp_path, from_sdist):
    unknown = peers.Peer("liquibook", "0.0.0.dev1", "reported", from_sdist=from_sdist)
    with pytest.raises(peers.PeerUnavailableError, match="liquibook"):
        peers._install(unknown, tmp_path)


def test_without_a_compiler_no_peer_is_measured_and_the_report_gives_the_reason(monkeypatch, tmp_path):
    monkeypatch.setenv("CXX", "no-such-compiler")
    monkeypatch.setattr(peers, "_install", lambda _peer, _packages: [])
    installed = peers._make(tmp_path, engine_flow.generate(1_000, lambda _done: None), lambda: None)
    installed.run_pairs(lambda: 1)
    report = installed.report({})["peers"]
    assert set(report) == {peer.name for peer in peers.PEERS}
    assert all("compiler" in row["not_measured"] for row in report.values())


def test_a_peer_that_fails_is_not_measured():
    broken = peers.InstalledPeers({"obook": ["false"]})
    broken.run_pairs(lambda: 1)
    assert "false exited with 1" in broken.report({})["peers"]["obook"]["not_measured"]


def test_ratios_come_from_paired_runs_so_that_machine_speed_cancels_out(tmp_path):
    output = tmp_path / "output"
    slowdowns = itertools.cycle([1, 3, 7])

    def own_ns():
        slowdown = next(slowdowns)
        output.write_text(json.dumps({"took_ns": [2_000 * slowdown], "trades": 5, "resting": 6}))
        return 1_000 * slowdown

    installed = peers.InstalledPeers({"obook": ["cat", str(output)]})
    installed.run_pairs(own_ns)
    row = installed.report({"operations": 10, "trades": 5, "live_orders": 6})["peers"]["obook"]
    assert row["own_times_faster"] == 2
    assert len(row["operations_per_second_runs"]) >= peers.PAIRS_MIN


@pytest.mark.timeout(300)
def test_each_peer_gives_our_totals_and_leaves_no_files(monkeypatch, tmp_path, capsys):
    monkeypatch.setattr(tempfile, "tempdir", str(tmp_path))
    commands = engine_flow.generate(OPERATIONS, lambda _done: None)
    with peers.installed(commands, True, lambda: None) as installed:
        missing = dict(installed.reasons)
        report = bench.measure(commands, installed, 0, lambda: None)
    assert list(tmp_path.iterdir()) == []
    if len(missing) == len(peers.PEERS):
        pytest.skip(f"no peer could be made here: {missing}")
    peers.show(report["peers"])
    output = capsys.readouterr().out
    for name, row in report["peers"].items():
        if name in missing:
            assert missing[name] in output.replace("\n", " ")
        else:
            assert row["same_totals"], (name, row)
            assert row["operations_per_second"] > 0
            assert name in output

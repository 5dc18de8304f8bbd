"""`seriatim bench bus`: its payloads, its pairs, and short runs."""

import json
import shutil
import zlib
from pathlib import Path

import pytest

import seriatim
from seriatim.tools.bench.bus import PARTS, native, payloads
from seriatim.tools.bench.bus.pairs import BusSettings, Run, measure_pairs
from seriatim.tools.bench.bus.table import show
from seriatim.tools.bench.peers import cluster
from seriatim.venue.supervisor.node import SupervisedNode
from tests.command_line import run_main
from tests.tools.readable_output import assert_readable


def short_run(folder: Path, *options: str) -> dict:
    run = run_main(
        "bench", "bus", "--seconds=0.1", "--pairs=1", "--payload-bytes=288", f"--folder={folder}", "--json", *options
    )
    assert run.returncode == 0, run.stderr
    assert not list(folder.iterdir())
    return json.loads(run.stdout)


def test_payloads_are_incompressible_and_stay_distinct_when_the_pool_repeats():
    taken = payloads.Payloads(1_344).take(10_000)
    assert (len(set(taken)), set(map(len, taken))) == (10_000, {1_344})
    assert len(zlib.compress(b"".join(taken[:100]))) >= 134_400


def test_the_systems_take_turns_to_go_first_and_ratios_are_taken_within_pairs(tmp_path: Path):
    runs = (Run(rate, 1) for rate in (20, 10, 100, 300, 40, 80))
    settings = BusSettings(folder=tmp_path, sizes_bytes=[32], seconds=1, pairs=3, window=1, with_peer=True)
    assert measure_pairs(runs.__next__, runs.__next__, settings)["times_peer"] == {"p50": 2, "min": 0.5, "max": 3}


@pytest.mark.parametrize("option", ["--peer", "--window=8"])
def test_an_option_that_no_chosen_part_uses_is_refused(option: str):
    run = run_main("bench", "bus", "--part", "subscribers", option)
    assert run.returncode == 2
    assert f"omit {option.partition('=')[0]}" in run.stderr


@pytest.mark.system
def test_a_native_load_publishes_distinct_messages_up_to_its_byte_limit(monkeypatch):
    monkeypatch.setattr(payloads, "POOL_BYTES", 2_880)
    monkeypatch.setattr(payloads, "PERIOD_BYTES_MAX", 200_000)
    with SupervisedNode() as node, seriatim.Client(node.client_config()) as client:
        assert payloads.Payloads(288).load(client, 64, 10).commands == 500
        with seriatim.subscribe(payloads.TOPIC, journal=node.journal) as messages:
            assert len({next(messages).payload for _ in range(500)}) == 500


@pytest.mark.system
@pytest.mark.timeout(300)
@pytest.mark.skipif(not shutil.which("redis-server"), reason="there is no Redis server on this machine")
def test_every_part_runs_even_if_a_peer_is_missing(tmp_path: Path, monkeypatch, capsys):
    monkeypatch.setattr(cluster, "missing_tools", lambda: ["java"])
    result = short_run(tmp_path, "--peer")
    assert result["parts"]["cluster"]["peer_not_measured"] == "it needs java"
    parts = {name: result["parts"][name]["288"] for name in PARTS}
    for system in (parts["python"]["peer"], *(parts[name]["seriatim"] for name in ("ipc", "udp", "cluster", "python"))):
        assert 288 < system["disk_bytes_per_message"] < 2 * 288
    for source in ("journal", "local", "remote"):
        assert 0 < parts["subscribers"][source]["after_send_us"]["p50"] < 1e6
    assert all(parts["services"][name]["messages_per_second"]["p50"] > 0 for name in ("counting", "forwarding"))
    show(result, as_json=False)
    assert_readable(capsys.readouterr().out)


@pytest.mark.soak
@pytest.mark.timeout(300)
@pytest.mark.skipif(not (shutil.which("javac") and shutil.which("mvn")), reason="needs a JDK and Maven")
def test_aeron_cluster_logs_each_payload_with_its_two_headers(tmp_path: Path, monkeypatch):
    monkeypatch.setattr(native, "JIT_S", 0.1)
    fields = short_run(tmp_path, "--peer", "--part=udp")["parts"]["udp"]["288"]
    assert fields["peer"]["disk_bytes_per_message"] == pytest.approx(288 + 32 + 32, abs=1)
    rates = [fields[system]["messages_per_second"]["p50"] for system in ("seriatim", "peer")]
    assert fields["times_peer"]["p50"] == pytest.approx(rates[0] / rates[1], rel=0.01, abs=0.01)

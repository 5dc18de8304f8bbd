"""The Prometheus metrics of a venue."""

import json
import urllib.request
from contextlib import closing
from http.client import HTTPConnection
from pathlib import Path

import pytest
from prometheus_client.parser import text_string_to_metric_families

from seriatim.aeron import Aeron
from seriatim.client import Client
from seriatim.journal import Meta
from seriatim.metrics.counters import NODE
from seriatim.tools.commands.metrics import CounterCollector, readiness
from seriatim.venue.supervisor.driver import supervised_driver
from seriatim.venue.supervisor.helpers import free_port, freeze
from seriatim.venue.supervisor.process import SupervisedProcess
from seriatim.venue.supervisor.services import RecorderProcess
from tests.bus.bus_help import instrument, order, small_node
from tests.waiting import TIMEOUT_S, wait_for

pytestmark = pytest.mark.system


def test_metrics_follow_the_venue_and_show_when_the_node_is_down(tmp_path: Path):
    port = free_port()

    def scrape() -> dict[str, float]:
        with urllib.request.urlopen(f"http://127.0.0.1:{port}/metrics", timeout=TIMEOUT_S) as response:
            families = text_string_to_metric_families(response.read().decode())
            return {sample.name: sample.value for family in families for sample in family.samples}

    with (
        supervised_driver() as aeron_dir,
        small_node(tmp_path / "journal", aeron_dir) as node,
        Client(node.client_config()) as client,
    ):
        metrics = SupervisedProcess(("metrics", "--listen", f"127.0.0.1:{port}", "--aeron-dir", aeron_dir))
        with metrics, RecorderProcess(node.journal, tmp_path / "log", aeron_dir=aeron_dir):
            client.call(instrument())
            client.call(order(1))
            wait_for(lambda: scrape().get("seriatim_node_live_orders") == 1)
            samples = scrape()
            assert (samples["seriatim_node_up"], samples["seriatim_recorder_up"], samples["seriatim_publisher_up"]) == (
                1,
                1,
                0,
            )
            assert samples["seriatim_node_commands_total"] >= 2
            assert samples["seriatim_node_time_seconds"] > 1.7e9
            assert "seriatim_node_outcome_hash" not in samples
            node.kill()
            wait_for(lambda: scrape()["seriatim_node_up"] == 0)


def test_probes_pass_only_with_a_node_and_report_the_recorder(tmp_path: Path):
    port, probes = free_port(), ("/ready", "/ready/", "/readyz", "/health", "/healthz?verbose")

    def get(path: str) -> tuple[int, bytes]:
        with closing(HTTPConnection("127.0.0.1", port, timeout=TIMEOUT_S)) as connection:
            connection.request("GET", path)
            return (response := connection.getresponse()).status, response.read()

    def recorder() -> dict[str, float]:
        return json.loads(get("/ready")[1])["recorder"]

    with (
        supervised_driver() as aeron_dir,
        SupervisedProcess(("metrics", "--listen", f"127.0.0.1:{port}", "--aeron-dir", aeron_dir)),
    ):
        assert {get(path)[0] for path in probes} == {503}
        assert {get(path)[0] for path in ("/livez", "/-/healthy", "/favicon.ico")} == {404}
        assert all(b"seriatim_node_up 0" in get(path)[1] for path in ("/", "/metrics", "/metrics/"))
        with small_node(tmp_path / "journal", aeron_dir) as node:
            wait_for(lambda: {get(path)[0] for path in probes} == {200})
            assert recorder() == {"running": False}
            with RecorderProcess(node.journal, tmp_path / "log", aeron_dir=aeron_dir):
                wait_for(lambda: recorder() == {"running": True, "behind_seq": 0, "behind_seconds": 0})
            wait_for(lambda: recorder() == {"running": False})


def test_a_node_with_its_own_driver_is_up_while_paused_and_down_once_killed(tmp_path: Path):
    aeron_dir = str(tmp_path / "aeron")

    def node_metrics() -> dict[str, float]:
        samples = (sample for family in CounterCollector(aeron_dir).collect() for sample in family.samples)
        return {sample.name: sample.value for sample in samples if sample.name.startswith("seriatim_node_")}

    arguments = "node", str(tmp_path / "journal"), "--segment-mib", "2", "--aeron-dir", aeron_dir
    with SupervisedProcess(arguments) as node:
        assert node.process is not None
        freeze(node.process)
        assert node_metrics()["seriatim_node_up"] == 1
        node.kill()
        wait_for(lambda: node_metrics() == {"seriatim_node_up": 0})
        assert readiness(aeron_dir) == (False, "no node is running")


def test_readiness_does_not_guess_why_a_member_is_unhealthy(tmp_path: Path):
    with (
        small_node(tmp_path / "journal") as node,
        Aeron(node.aeron_dir) as aeron,
        Meta(tmp_path / "journal") as meta,
    ):
        (healthy,) = aeron.add_counters(NODE, ["member healthy"], meta.cluster_id)
        healthy.value = 0
        is_ready, message = readiness(node.aeron_dir)
    assert not is_ready
    assert "cannot lead" in message
    assert "disk" not in message

"""The dashboard and the alerts use metrics that a running venue exports, and Prometheus accepts them."""

import json
import re
import shutil
import subprocess
import time
import urllib.request
from collections.abc import Callable, Iterator
from contextlib import ExitStack
from pathlib import Path
from runpy import run_path
from urllib.parse import urlencode

import pytest

from seriatim.gateways.fix.client import FixClient
from seriatim.venue.supervisor.helpers import free_port
from seriatim.venue.supervisor.process import SupervisedProcess, start_together
from tests.bus.bus_help import order
from tests.cluster.cluster_help import new_cluster, standby_process
from tests.gateways.deployment import order as fix_order
from tests.gateways.http_venue import http_venue
from tests.sinks.postgres_server import PostgresServer
from tests.waiting import TIMEOUT_S, wait_for

pytestmark = pytest.mark.system

DEPLOY = Path(__file__).parents[2] / "deploy"
ALERTS, DASHBOARD = DEPLOY / "prometheus/alerts.yml", DEPLOY / "grafana/seriatim.json"
PROMETHEUS = shutil.which("prometheus")


def metric_names(text: str) -> set[str]:
    """Return the metric names in a text."""
    return set(re.findall(r"\bseriatim_\w+", text))


@pytest.fixture(scope="module")
def trading(tmp_path_factory: pytest.TempPathFactory) -> Iterator[tuple[str, Callable[[], None]]]:
    """A complete venue: the address of its metrics, and a function that sends a few orders."""
    folder, address = tmp_path_factory.mktemp("venue"), f"127.0.0.1:{free_port()}"
    parts = {"fix": (), "grpc": (), "publisher": ("--keep", "1")}
    with PostgresServer() as server, http_venue(folder, **parts) as (deployment, web), ExitStack() as stack:
        venue, fix = deployment.venue, deployment.venue.fix
        venue.add_sink("sink", "postgres", "--to", server.address)
        venue.add_metrics(address)
        venue.start()
        client = stack.enter_context(venue.client())
        # The interval is long because this client sends no heartbeats between trades.
        desk = stack.enter_context(FixClient("127.0.0.1", fix.port, sender="DESK", target="SERIATIM", heartbeat_s=600))

        def trade() -> None:
            assert web.order("buy", 3, "50.25").status == 201
            client.call(order(1))  # repeats are rejected as duplicates
            desk.send("D", fix_order("1", 1, 1, "50"))
            desk.receive()

        trade()
        yield address, trade


@pytest.fixture(scope="module")
def members(tmp_path_factory: pytest.TempPathFactory) -> Iterator[list[str]]:
    """A cluster with a standby: the address of each member's metrics."""
    cluster = new_cluster(tmp_path_factory.mktemp("cluster"))
    with standby_process(cluster, "--aeron-dir", cluster.members[0].aeron_dir), cluster, ExitStack() as stack:
        addresses = {member.aeron_dir: f"127.0.0.1:{free_port()}" for member in cluster.members}
        servers = [
            SupervisedProcess(("metrics", "--listen", address, "--aeron-dir", aeron_dir))
            for aeron_dir, address in addresses.items()
        ]
        for server in servers:
            stack.callback(server.close)
        start_together(servers)
        yield list(addresses.values())


def get(address: str, path: str) -> str:
    with urllib.request.urlopen(f"http://{address}{path}", timeout=TIMEOUT_S) as response:
        return response.read().decode()


def test_a_running_venue_exports_every_metric_of_the_dashboard_and_the_alerts(
    members: list[str], trading: tuple[str, Callable[[], None]]
):
    required = metric_names(ALERTS.read_text()) | metric_names(DASHBOARD.read_text())
    required = {name for name in required if "_service_" not in name}  # see tests/services/test_services_in_up.py
    assert len(required) > 20
    wait_for(lambda: not required - metric_names(get(trading[0], "/metrics") + get(members[0], "/metrics")))


@pytest.mark.skipif(PROMETHEUS is None, reason="Prometheus is not installed")
def test_every_dashboard_query_returns_data(
    members: list[str], trading: tuple[str, Callable[[], None]], tmp_path: Path
):
    """Refusals are exempt: the workload causes none."""
    assert PROMETHEUS is not None
    metrics_address, trade = trading
    config = (
        {"scrape_interval": "1s"},
        [{"job_name": "seriatim", "static_configs": [{"targets": [metrics_address, *members]}]}],
    )
    (tmp_path / "prometheus.yml").write_text(json.dumps(dict(zip(("global", "scrape_configs"), config, strict=True))))
    address = f"127.0.0.1:{free_port()}"
    queries = {target["expr"] for panel in json.loads(DASHBOARD.read_text())["panels"] for target in panel["targets"]}
    queries = {query.replace("$__rate_interval", "1m") for query in queries if "refusals" not in query}

    def has_data(query: str) -> bool:
        response = json.loads(get(address, f"/api/v1/query?{urlencode({'query': query})}"))
        return any(float(series["value"][1]) >= 0 for series in response["data"]["result"])

    def all_have_data() -> bool:
        time.sleep(0.5)  # Prometheus scrapes once a second
        trade()
        queries.difference_update([query for query in queries if has_data(query)])
        return not queries

    options = [f"--web.listen-address={address}", "--storage.tsdb.path=data", "--config.file=prometheus.yml"]
    with subprocess.Popen([PROMETHEUS, *options], cwd=tmp_path, stderr=subprocess.DEVNULL) as server:
        try:
            wait_for(lambda: is_ready(address))
            wait_for(all_have_data)
        finally:
            server.terminate()


def is_ready(address: str) -> bool:
    """Return True if Prometheus is ready."""
    try:
        return bool(get(address, "/-/ready"))
    except OSError:
        return False


def test_the_dashboard_matches_its_generator():
    assert json.loads(DASHBOARD.read_text()) == run_path(str(DEPLOY / "grafana/dashboard.py"))["dashboard"]()

"""The `cluster` fixture in a user's own pytest run: gateways, failure reports and cleanup."""

import json
import os
import re
import signal
import subprocess
import sys
from collections.abc import Iterator
from contextlib import contextmanager, suppress
from pathlib import Path

import pytest

from seriatim.errors import ConfigError, NodeFailed
from seriatim.tools.testing import ClusterProcesses
from tests.waiting import wait_for

pytestmark = pytest.mark.system

BOUND_S = 200
HEAD = """
import json, time
from datetime import UTC, datetime
from decimal import Decimal
from pathlib import Path
import pytest
from seriatim.cluster.config import load_cluster
from seriatim.engine import Instrument, NewOrder, Side
from seriatim.errors import NodeFailed
from seriatim.gateways.fix.client import FixClient

def report(cluster):
    drivers = [member.aeron_dir for member in load_cluster(cluster.cluster_file).members]
    draft = Path(f"{cluster.folder.parent.name}.draft")
    draft.write_text(json.dumps([str(cluster.folder), cluster.aeron_dir, *drivers]))
    draft.rename(draft.with_suffix(".json"))
"""


@contextmanager
def user_pytest(folder: Path, source: str, *arguments: str) -> Iterator[subprocess.Popen[str]]:
    (folder / "test_it.py").write_text(HEAD + source)
    command = [sys.executable, "-m", "pytest", "-pseriatim", f"--basetemp={folder / 'temp'}", *arguments]
    environment = os.environ | {"PYTEST_DISABLE_PLUGIN_AUTOLOAD": "1", "PYTEST_ADDOPTS": ""}
    with subprocess.Popen(
        command, cwd=folder, env=environment, stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True
    ) as process:
        try:
            yield process
        finally:
            process.kill()


def processes_in(folder: Path) -> list[str]:
    """The ids of the processes whose working directory is `folder`: pytest and all its descendants."""
    found = []
    for process in Path("/proc").glob("[0-9]*"):
        with suppress(OSError):
            found += [process.name] if (process / "cwd").readlink() == folder.resolve() else []
    return found


def reported_paths(folder: Path) -> list[list[Path]]:
    """For each cluster: its folder, and its drivers' directories."""
    return [list(map(Path, json.loads(file.read_text()))) for file in folder.glob("*.json")]


@pytest.mark.serial  # eight members
def test_parallel_tests_get_their_own_clusters_and_a_failure_shows_the_logs(tmp_path: Path):
    source = """
def test_fix(cluster):
    report(cluster)
    cluster.client().call(Instrument(1, "OAK", Decimal("0.01"), Decimal(1)))
    with FixClient(*cluster.fix_market_data_address, sender="PRICES", target="SERIATIM", timeout_s=60):
        pass
    with FixClient(*cluster.fix_address, sender="DESK", target="SERIATIM", timeout_s=60) as desk:
        cluster.kill_leader()
        desk.send("D", {11: "first", 55: "OAK", 54: 1, 38: 10, 40: 2, 44: "50.25", 60: datetime.now(UTC)})
        assert desk.receive(60)[39] == "0"
    assert cluster.check().live_orders == 1
    cluster._venue.processes["recorder 2"].kill()
    with pytest.raises(NodeFailed, match="recorder 2 has exited"):
        cluster.check()

@pytest.mark.seriatim(nodes=5)
def test_failure(cluster):
    report(cluster)
    client = cluster.client()
    cluster.kill(1)
    cluster.pause(2)
    cluster.fill_disk(5)
    client.submit(NewOrder(1, 1, Side.BUY, 1, 100))
    assert not "the expected failure"
"""
    with user_pytest(tmp_path, source, "-pxdist", "-n2") as process:
        output, _ = process.communicate(timeout=BOUND_S)
    assert "1 failed, 1 passed" in output, output
    logs = output.split("seriatim cluster logs")[1]
    assert re.search(r"(?s)member 4 +info: node started.*the test +kills member 1.*fills the disk of member 5", logs)
    assert [path.exists() for paths in reported_paths(tmp_path) for path in paths] == [False] * 12
    wait_for(lambda: not processes_in(tmp_path))  # a killed member's peer service exits on its own


@pytest.mark.parametrize("number", [signal.SIGINT, signal.SIGKILL], ids=lambda number: number.name)
def test_no_process_or_driver_outlives_an_interrupted_pytest(tmp_path: Path, number: signal.Signals):
    source = """
def test_it(cluster):
    cluster.kill(1)
    cluster.pause(2)
    report(cluster)
    time.sleep(1_000)
"""
    with user_pytest(tmp_path, source) as process:
        ((folder, *drivers),) = wait_for(lambda: reported_paths(tmp_path))
        assert len(processes_in(tmp_path)) >= 7
        assert all(driver.exists() for driver in drivers)
        process.send_signal(number)
        process.wait(BOUND_S)
    wait_for(lambda: not processes_in(tmp_path))
    assert not any(driver.exists() for driver in drivers)
    assert number == signal.SIGKILL or not folder.exists()


def test_an_invalid_marker_fails_and_a_users_own_fixture_takes_precedence(tmp_path: Path):
    source = """
@pytest.mark.seriatim(nodes=1)
def test_one_node(cluster): ...

@pytest.mark.seriatim(durability="relaxed")
def test_relaxed(cluster): ...

class TestOwn:
    @pytest.fixture
    def cluster(self):
        return "own"

    def test_it(self, cluster):
        assert cluster == "own"
"""
    with user_pytest(tmp_path, source) as process:
        output, _ = process.communicate(timeout=BOUND_S)
    for expected in ("must be 3 or 5, not 1", "always quorum, not 'relaxed'", "1 passed", "2 errors"):
        assert expected in output


def test_a_cluster_that_is_not_running_raises_and_a_failed_start_leaves_no_process(tmp_path: Path):
    cluster = ClusterProcesses(tmp_path)
    for call in (cluster.client, cluster.kill_leader, cluster.heal, lambda: cluster.http_url):
        with pytest.raises(NodeFailed, match="not running"):
            call()
    (tmp_path / "cluster.toml").touch()
    with pytest.raises(ConfigError, match="already exists"), cluster:
        pass
    assert cluster._network._child.returncode == 0

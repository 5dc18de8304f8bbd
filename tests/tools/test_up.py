"""`seriatim up` runs a complete venue, and leaves no process after Ctrl-C."""

import os
import shutil
import signal
import ssl
import subprocess
import time
from pathlib import Path

import pytest
from websockets.sync.client import connect

from seriatim import Client
from seriatim.auth.keys import write_key
from seriatim.errors import ConfigError, NodeFailed
from seriatim.gateways.fix.client import FixClient
from seriatim.metrics._activity import Activity
from seriatim.metrics.counters import node_counts
from seriatim.tools.commands.up_status import supervise
from seriatim.venue.components import STOP_TIMEOUT_S, Component, stop_component
from seriatim.venue.local_cluster import LeaderActivity, open_cluster
from seriatim.venue.plan import plan_components
from seriatim.venue.settings_files import api_key
from seriatim.venue.supervisor.cluster import SupervisedCluster
from seriatim.venue.supervisor.process import SupervisedProcess
from seriatim.venue.supervisor.venue import SupervisedVenue
from tests.command_line import SERIATIM
from tests.gateways.deployment import self_signed
from tests.gateways.http_venue import KEYS, HttpClient
from tests.recorder.recorder_help import make_journal
from tests.tools.processes import subcommands
from tests.venue import Up
from tests.waiting import wait_for

pytestmark = pytest.mark.system


def stack_address(pid: int | str) -> str:
    """The start of a process's stack, which a fork keeps and `exec` moves."""
    return Path(f"/proc/{pid}/stat").read_text().rpartition(")")[2].split()[25]


@pytest.mark.smoke
def test_a_venue_trades_survives_a_node_crash_and_leaves_nothing_running(tmp_path: Path):
    folder = tmp_path / "venue"
    retention = "--keep", "20", "--keep-days", "30", "--archive", str(tmp_path / "my-archive")
    write_key(key_file := tmp_path / "alice.key")
    (users := tmp_path / "users.toml").write_text('[alice]\nkey-file = "alice.key"\nroles = ["trade"]\n')
    with Up(folder, *retention, "--users", str(users)) as venue:
        with Client(venue.client_config("alice", key_file=key_file)) as alice:
            assert alice.session
        KEYS["first"] = venue.locations["key"]
        web = HttpClient(venue.ports["http"])
        assert web.order("buy", 3, "50.25", who="first").status == 201
        with FixClient("127.0.0.1", venue.ports["fix"], sender="DESK", target="SERIATIM") as client:
            client.send("D", {11: "1", 55: "OAK", 54: 2, 38: 1, 40: 2, 44: "50.25", 60: "20261224-10:00:00"})
            assert [client.receive()[39] for _ in range(2)] == ["0", "2"]
        second = [*SERIATIM, "up", str(tmp_path / "second"), "--aeron-dir", venue.aeron_dir]
        refused = subprocess.run(second, capture_output=True, text=True, check=False)
        assert refused.returncode == 1
        assert "A second venue needs its own DIRECTORY" in refused.stderr.replace("\n", " ")
        assert not (tmp_path / "second").exists()
        started = subcommands(venue.process.pid)
        assert set(started) == {"driver", "node", "recorder", "gateway"}
        assert venue.locations["market data"] == str(folder / "journal-public")
        assert {stack_address(pid) for pid in started.values()} == {stack_address(venue.process.pid)}, "all are forks"
        for writer in ("node", "recorder"):
            command_line = Path(f"/proc/{started[writer]}/cmdline").read_text()
            assert all(f"{option}=" in command_line for option in retention[::2])
        os.kill(started["node"], signal.SIGKILL)
        deadline = time.monotonic() + 60
        idempotent = {"Idempotency-Key": "one"}  # an order whose response was lost may have been executed
        while web.order("sell", 1, "50.25", who="first", headers=idempotent).status != 201:
            assert time.monotonic() < deadline
            time.sleep(0.2)
    assert not Path(venue.aeron_dir).exists()
    venue.options = ()
    with venue:
        assert venue.locations["key"] == KEYS["first"]
        assert web.request("GET", "/orders", who="first").body[0]["filled"] == "2"


@pytest.mark.timeout(400)
def test_a_cluster_trades_restarts_its_killed_leader_and_continues_in_the_next_run(tmp_path: Path):
    with Up(folder := tmp_path / "venue", "--nodes", "3") as venue:
        KEYS["first"] = venue.locations["key"]
        assert {"member 3", "recorder 3", "market data 3", "fix"} <= venue.locations.keys()
        web, cluster = HttpClient(venue.ports["http"]), SupervisedCluster(folder / "cluster.toml")
        activity = LeaderActivity(cluster)

        def order(side: str, quantity: int) -> None:
            key = {"Idempotency-Key": side}
            wait_for(lambda: web.order(side, quantity, "50.25", who="first", headers=key).status == 201)

        order("buy", 3)
        leader = wait_for(lambda: (member := activity.sample()["member"])["role"] == "leader" and member)
        pids = Path(f"/proc/{venue.process.pid}/task/{venue.process.pid}/children").read_text().split()
        [pid] = [pid for pid in pids if f"--member\0{leader['id']}\0" in Path(f"/proc/{pid}/cmdline").read_text()]
        [peer_service] = Path(f"/proc/{pid}/task/{pid}/children").read_text().split()
        assert (len(pids), stack_address(peer_service)) == (9, stack_address(venue.process.pid))
        os.kill(int(pid), signal.SIGKILL)
        order("sell", 1)
        wait_for(lambda: web.request("GET", "/instruments/OAK/statistics", who="first").body.get("volume") == "1")
        wait_for(lambda: (activity.sample()["member"] or leader)["term"] > leader["term"])
        wait_for(lambda: node_counts(cluster.members[leader["id"] - 1].aeron_dir).get("term", 0) > leader["term"])
    assert not any(Path(member.aeron_dir).exists() for member in cluster.members)
    with pytest.raises(ConfigError, match="was created with --nodes 3"):
        open_cluster(folder, 1)
    venue.options = ()
    with venue:
        orders = wait_for(lambda: (response := web.request("GET", "/orders", who="first")).status == 200 and response)
        assert orders.body[0]["filled"] == "1"


def test_a_cluster_is_refused_for_a_single_nodes_directory_or_gateway_settings(tmp_path: Path):
    (tmp_path / "single/journal").mkdir(parents=True)
    with pytest.raises(ConfigError, match="was created with --nodes 1"):
        open_cluster(tmp_path / "single", 3)
    api_key(tmp_path)
    with pytest.raises(ConfigError, match=r"http\.toml does not name the venue's cluster"):
        plan_components(SupervisedVenue(tmp_path, "unused"), (None, None), (None, None), open_cluster(tmp_path, 3))


def test_ctrl_c_ends_a_venue_whose_node_does_not_come_back(tmp_path: Path):
    with Up(folder := tmp_path / "venue") as venue:
        KEYS["first"] = venue.locations["key"]
        (folder / "journal" / "meta.lmdb").rename(folder / "meta.lmdb")
        os.kill(subcommands(venue.process.pid)["node"], signal.SIGKILL)
        wait_for(lambda: HttpClient(venue.ports["http"]).order("buy", 1, "50.25", who="first").status == 503)
        venue.process.send_signal(signal.SIGINT)
        assert venue.process.wait(STOP_TIMEOUT_S - 5) == 0


def test_a_slow_restart_does_not_delay_other_components(tmp_path: Path):
    make_journal(tmp_path / "journal", commands=10)
    driver = ("--aeron-dir", f"/dev/shm/seriatim-up-slow-{os.getpid()}")
    with (
        SupervisedProcess(("driver", *driver)) as media_driver,
        SupervisedProcess(("recorder", str(tmp_path / "journal"), str(tmp_path / "log"), *driver)) as recorder,
    ):
        recorder.kill()
        media_driver.kill()
        shutil.rmtree(driver[1])
        components = [Component("recorder", recorder, ""), Component("driver", media_driver, "")]
        deadline = time.monotonic() + 40

        def stopped(pause_s: float) -> bool:
            assert time.monotonic() < deadline
            time.sleep(pause_s)
            return recorder.is_ready and media_driver.is_ready

        supervise(components, Activity(driver[1]), stopped, live_view=False)
        stop_component(components[0])
        stop_component(components[1])


def test_the_printed_addresses_work_with_tls(tmp_path: Path):
    api_key(tmp_path)
    self_signed(tmp_path, "venue", "localhost")
    with (tmp_path / "http.toml").open("a") as settings:
        settings.write('[tls]\ncertificate = "venue.pem"\nkey = "venue.key"\n')
    tls_context = ssl.create_default_context(cafile=tmp_path / "venue.pem")
    with Up(tmp_path, host="localhost") as venue:
        page, market = venue.locations["http"].split(", market data ")
        assert page == f"https://localhost:{venue.ports['http']}"
        KEYS["first"] = venue.locations["key"]
        response = HttpClient(venue.ports["http"], "localhost", tls_context).request("GET", "/market", who="first")
        assert response.body == {"stream": f"{market}/"}
        with connect(market, ssl=tls_context, proxy=None) as client:
            client.ping().wait(30)


def test_a_repeated_exit_reason_is_printed_once(tmp_path: Path, capsys: pytest.CaptureFixture[str]):
    settings, aeron_dir = tmp_path / "fix.toml", str(tmp_path / "no-driver")
    settings.write_text("lisen = 3\n")
    command = "gateway", "fix", "--config", str(settings), "--aeron-dir", aeron_dir
    component, deadline = Component("fix", SupervisedProcess(command), ""), time.monotonic() + 100

    def printed(restarts: int, *, live_view: bool) -> list[str]:
        """The lines printed about the component until it has been restarted `restarts` times."""

        def stopped(pause_s: float) -> bool:
            assert time.monotonic() < deadline
            time.sleep(pause_s)
            return component.restarts == restarts and not component.supervised.is_running

        supervise([component], Activity(aeron_dir), stopped, live_view=live_view)
        return [line for line in "".join(capsys.readouterr()).splitlines() if line.startswith("fix: ")]

    with pytest.raises(NodeFailed):
        component.supervised.start()
    [line] = printed(2, live_view=False)
    assert line.startswith(f"fix: {settings}: the file has 'lisen'; it may have ")
    [truncated] = printed(3, live_view=True)
    assert truncated.endswith("…")
    assert line.startswith(truncated[:-1])

"""`[service.NAME]` in a venue file."""

import re
import signal
import time
from pathlib import Path

import pytest

from seriatim import subscribe
from seriatim.client import fetch_instruments
from seriatim.errors import ConfigError
from seriatim.tools.commands.metrics import CounterCollector
from seriatim.tools.options.venue_file import command_named
from seriatim.venue.file import read_venue_file
from tests.cluster.hosts import Hosts
from tests.command_line import run_process
from tests.services.copies import HOSTED, counters
from tests.services.venue_files import TALLY, tally, write_venue
from tests.venue import Up
from tests.waiting import TIMEOUT_S, wait_for

ALERTS = Path(__file__).parents[2] / "deploy/prometheus/alerts.yml"
AS_ALICE = 'user = "alice"\n[user.alice]\nkey-file = "alice.key"\nroles = ["publish"]\n'


@pytest.mark.parametrize(
    ("text", "cause"),
    [
        ("[service.tally]", "needs class ="),
        (TALLY.replace(":Tally", ""), "needs class ="),
        (TALLY.replace(".tally", ""), "[service.NAME]"),
        (TALLY.replace("tally", "x" * 200), "not a valid service name"),
        (TALLY + "replicas = 0", "replicas must be"),
        (TALLY + "replicas = true", "replicas must be"),
        (TALLY + 'user = "bob"', "[user.bob]"),
        (TALLY + 'against = "journal"', "has 'against'"),
        (TALLY + "snapshot-interval = 0", "snapshot-interval"),
    ],
)
def test_a_mistake_in_a_table_is_refused(tmp_path: Path, text: str, cause: str):
    (tmp_path / "venue.toml").write_text(text)
    with pytest.raises(ConfigError, match=re.escape(cause)):
        read_venue_file(tmp_path, command_named)


@pytest.mark.system
def test_a_plain_bus_runs_services_and_restarts_a_failing_one_ever_more_slowly(tmp_path: Path):
    fragile = '[service.fragile]\nclass = "hosted:Fragile"\n'
    write_venue(tmp_path, f"{fragile}{TALLY}replicas = 2\n{AS_ALICE}")

    def supervisor(name: str) -> int | None:
        return counters(aeron_dir, f"service {name}", "supervisor").get("service fragile 1")

    with Up(tmp_path) as venue:
        config, aeron_dir = venue.client_config(), venue.aeron_dir
        assert not list(fetch_instruments(config))
        assert tally(config) == ("alice", 1)
        wait_for(lambda: supervisor("restarts") == 2)
        time.sleep(6)
        assert (supervisor("failed"), supervisor("restarts")) == (1, 2)
        assert {"alice/tally 1", "alice/tally 2"} <= counters(aeron_dir, "seq").keys()
        exported = {each.name for metric in CounterCollector(aeron_dir).collect() for each in metric.samples}
        assert set(re.findall(r"seriatim\w*_service_\w+", ALERTS.read_text())) <= exported
        (tmp_path / "hosted.py").write_text(HOSTED.read_text().replace("% int(", "% len(b'' + "))
        (tmp_path / "venue.toml").write_text(fragile + TALLY + AS_ALICE)
        venue.process.send_signal(signal.SIGHUP)
        wait_for(lambda: supervisor("failed") == 0 and len(counters(aeron_dir, "seq")) == 2)
        assert tally(config) == ("alice", 2)
    assert list(tmp_path.glob("service-snapshots/tally/*.snapshot"))


@pytest.mark.system
def test_a_copy_with_the_wrong_user_repeats_no_output(tmp_path: Path):
    write_venue(tmp_path, TALLY + AS_ALICE)
    with Up(tmp_path) as venue:
        config, aeron_dir, key = venue.client_config(), venue.aeron_dir, tmp_path / "operator.key"
        options = "--name=tally", f"--aeron-dir={aeron_dir}", f"--key-file={key}", f"--snapshots={tmp_path / 'other'}"
        for count in (1, 2):
            assert tally(config) == ("alice", count)
            assert "has run as alice" in run_process("service", f"{HOSTED}:Tally", *options).stderr
        with subscribe("out", config=config) as outputs:
            assert [outputs.receive(TIMEOUT_S).user for _ in range(2)] == ["alice", "alice"]


@pytest.mark.system
def test_a_local_cluster_runs_a_copy_beside_each_member(tmp_path: Path):
    write_venue(tmp_path, TALLY + AS_ALICE)
    with Up(tmp_path, "--nodes=3") as venue:
        assert tally(venue.client_config()) == ("alice", 1)
        wait_for(lambda: list(counters(venue.aeron_dir, "outputs").values()) == [1, 1, 1])
        wait_for(lambda: len(list(tmp_path.rglob("service-tally@alice.claim"))) == 2 * 3)


@pytest.mark.system
def test_a_service_survives_the_loss_of_its_active_host(tmp_path: Path):
    with Hosts(tmp_path) as hosts:
        for add in (hosts.create, hosts.join, hosts.join):
            write_venue((host := add(start=False)).folder, TALLY)
            host.start()
        hosts.await_voters(3)
        assert tally(hosts.all[0].client_config()) == ("operator", 1)
        active = wait_for(lambda: [host for host in hosts.all if any(counters(host.aeron_dir, "active").values())])[0]
        active.kill()
        assert tally(next(host for host in hosts.all if host.is_running).client_config()) == ("operator", 2)

"""A wiped first host opens no second venue, and another cluster's calls stop no established one."""

import shutil
import time
from pathlib import Path
from unittest.mock import patch

import pytest

from seriatim.cluster.config import certificate_name, load_cluster
from seriatim.cluster.hosts.probation import PROBATION_NOTE, PROBATION_NS, Probation
from seriatim.cluster.peer_service.listener import ForeignCalls
from seriatim.cluster.settings.store import SettingsStore
from seriatim.cluster.settings.table import Settings
from seriatim.errors import ConfigError
from tests.cluster.hosts import Hosts, request, trade
from tests.command_line import error_of, output_of
from tests.waiting import wait_for

OWN, OTHER = bytes(16), bytes(range(16))


@pytest.mark.parametrize(
    ("name", "interval_s", "is_found"),
    [
        (certificate_name(OTHER, 1), 0.2, True),
        (certificate_name(OTHER, 4), 1.2, True),
        (certificate_name(OTHER, 1), 0.01, False),
        (certificate_name(OTHER, 1), 5, False),
        (certificate_name(OWN, 1), 0.2, False),
        ("GET / HTTP/1.1", 0.2, False),
    ],
)
def test_only_lasting_calls_for_another_cluster_count(name: str, interval_s: float, *, is_found: bool):
    calls = ForeignCalls(OWN)
    assert any(calls.add(b"\xff" + name.encode(), "host", step * interval_s) for step in range(20)) == is_found


def test_calls_stop_only_a_new_cluster_that_nobody_has_joined(tmp_path: Path):
    with Hosts(tmp_path) as hosts, patch("seriatim.cluster.hosts.probation.await_foreign_calls") as listen:
        host, listen.return_value = hosts.create(start=False), None
        probation, store = Probation(load_cluster(host.file), 1), SettingsStore(host.folder / "journal")
        probation.check_start()
        listen.return_value = "a peer calls"
        with patch("time.time_ns", return_value=time.time_ns() + PROBATION_NS):
            probation.check_start()
        store.write(Settings(1, {"node/1": {}, "node/2": {}}))
        probation.check_start()
        store.write(Settings())
        for listen.return_value in ("a peer calls", None):
            with pytest.raises(ConfigError, match="a peer calls"):
                probation.check_start()


@pytest.mark.system
@pytest.mark.timeout(400)
@pytest.mark.parametrize("options", [(), ("--standby",)])
def test_one_survivor_keeps_a_wiped_host_from_trading(tmp_path: Path, options: tuple[str, ...]):
    with Hosts(tmp_path) as hosts:
        first, survivor = hosts.create(), hosts.join(*options)
        create = "cluster", "create", first.folder, "--host=127.0.0.1", *first.port_options()
        first.kill()
        output_of("journal", "backup", first.folder / "journal", backup := tmp_path / "backup")
        shutil.rmtree(first.folder)
        shutil.copytree(backup, first.folder / "journal")
        assert "second venue" in error_of(*create)
        shutil.rmtree(first.folder)
        assert load_cluster(survivor.file).cluster_id.hex() in error_of(*create)
        survivor.kill()
        assert "second venue" in error_of(*create)

        shutil.rmtree(first.folder)
        output_of(*create)
        first.start()
        survivor.start(wait=False)
        wait_for(lambda: "would open a second venue" in first.log.read_text())
        wait_for(lambda: request(first.ports["metrics"], "/ready")[0] == 503)

        first.log.write_text("")
        (first.folder / f"journal-settings/{PROBATION_NOTE}.json").unlink()
        wait_for(lambda: "another cluster keeps calling" in first.log.read_text())
        trade(first.ports["http"], (first.folder / "api.key").read_text().strip())

"""A host learns that it was removed or replaced."""

from pathlib import Path

import pytest

from seriatim.auth.keys import read_key
from seriatim.cluster.config import load_cluster
from seriatim.cluster.removal import find_removal
from tests.cluster.hosts import Host, Hosts
from tests.command_line import error_of, output_of
from tests.doctor_runs import doctor, select
from tests.waiting import TIMEOUT_S, wait_for

pytestmark = [pytest.mark.system, pytest.mark.timeout(400)]


def refused_start(host: Host) -> str:
    host.log.write_text("")
    host.start(wait=False)
    assert host.process is not None
    assert host.process.wait(TIMEOUT_S) == 1
    return host.log.read_text()


def test_a_host_that_was_replaced_while_it_was_down_does_not_start(tmp_path: Path):
    with Hosts(tmp_path) as hosts:
        first, old = hosts.create(), hosts.join(start=False)
        hosts.join("--replace", old.id, start=False)
        wait_for(lambda: find_removal(load_cluster(old.file), old.id))
        assert "node 2 has been replaced" in refused_start(old)
        assert "has been replaced" in error_of("cluster", "join", old.folder, hosts.token())
        assert select(doctor((), old.file), check="membership", result="fault")
        assert select(doctor((), first.file), check="redundancy", result="warning")
        first.kill()
        assert "cluster join" in refused_start(old)


def test_the_operator_s_key_serves_after_a_change_of_the_authority(tmp_path: Path):
    with Hosts(tmp_path) as hosts:
        first, old = hosts.create(), hosts.join(start=False)
        output_of("cluster", "remove", first.file, old.id)
        output_of("cluster", "rotate-authority", first.file)
        wait_for(lambda: not find_removal(load_cluster(old.file), old.id))
        wait_for(lambda: find_removal(load_cluster(old.file), old.id, read_key(old.folder / "operator.key")))


@pytest.mark.parametrize("options", [(), ("--standby",)])
def test_a_running_host_logs_its_removal(tmp_path: Path, options: tuple[str, ...]):
    with Hosts(tmp_path) as hosts:
        first, old = hosts.create(), hosts.join(*options)
        output_of("cluster", "remove", first.file, old.id)
        wait_for(lambda: "in an empty directory" in old.log.read_text())
        old.kill()
        assert f"node {old.id} has been removed" in refused_start(old)

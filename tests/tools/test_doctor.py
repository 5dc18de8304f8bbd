"""`seriatim doctor` finds the faults of one machine. tests/cluster/test_doctor.py covers the paths between several."""

import os
import socket
import time
from collections.abc import Iterator
from pathlib import Path

import pytest

from seriatim.cluster.doctor import machine
from seriatim.tools.network.namespaces import Network
from tests.command_line import error_of, run_process
from tests.doctor_runs import doctor, problems, select
from tests.gateways.networks import VENUE_HOST, machines
from tests.venue import Up


@pytest.fixture
def network() -> Iterator[Network]:
    with machines() as network, network.inside(VENUE_HOST):
        yield network


def with_tmpfs(folder: Path | str, options: str) -> list[str]:
    return ["unshare", "--mount", "sh", "-c", f'mount -t tmpfs -o {options} tmpfs "$0" && exec "$@"', str(folder)]


@pytest.mark.system
@pytest.mark.usefixtures("network")
def test_a_single_node_is_checked_before_its_start_and_while_it_runs(tmp_path: Path):
    (folder := tmp_path / "my-venue").mkdir()
    (folder / "venue.toml").write_text(
        '[user]\n[node]\ningress = "aeron:udp?endpoint=127.0.0.1:9301"\n[fix]\nlisten = "127.0.0.1:7000"\n'
    )
    with socket.create_server(("127.0.0.1", 7000)), socket.socket(type=socket.SOCK_DGRAM) as udp:
        udp.bind(("0.0.0.0", 9301))
        taken = select(doctor((), folder), check="port", result="fault")
        assert [each["detail"].split(" (")[0] for each in taken] == ["UDP 127.0.0.1:9301", "TCP 127.0.0.1:7000"]
        assert "-> stop the program that has it" in run_process("doctor", cwd=folder).stdout
    assert os.listdir(folder) == ["venue.toml"]
    with Up(folder, host=None) as venue:
        findings = doctor((), folder)
    assert [(each["check"], each["result"]) for each in problems(findings)] == [("packet size", "unchecked")]
    assert [each["detail"].split()[-1] for each in select(findings, check="port")] == 5 * ["responds"]
    assert venue.aeron_dir in select(findings, check="shared memory")[0]["detail"]


@pytest.mark.system
@pytest.mark.usefixtures("network")
def test_small_shared_memory_is_a_fault(tmp_path: Path):
    (fault,) = problems(doctor(with_tmpfs("/dev/shm", "size=64m"), tmp_path, "--aeron-dir", "small"))
    assert (fault["check"], fault["result"]) == ("shared memory", "fault")
    assert fault["detail"].startswith("64 MiB are free")


@pytest.mark.system
@pytest.mark.usefixtures("network")
@pytest.mark.parametrize(("options", "cause"), [("size=100m", "in memory"), ("size=100m,ro", "Read-only")])
def test_the_disk_that_is_mounted_for_the_journal_is_checked(tmp_path: Path, options: str, cause: str):
    (journal := tmp_path / "journal").mkdir()
    space, flush = select(doctor(with_tmpfs(journal, options), tmp_path), result="fault")
    assert space["detail"] == f"100 MiB are free in {journal}"
    assert cause in flush["detail"]


def test_a_slow_flush_is_a_fault(tmp_path: Path, monkeypatch: pytest.MonkeyPatch):
    monkeypatch.setattr(machine, "_is_in_memory", lambda _: False)
    monkeypatch.setattr(os, "fdatasync", lambda _: None)
    assert machine.check_flush(tmp_path).result == "ok"
    monkeypatch.setattr(os, "fdatasync", lambda _: time.sleep(0.021))
    assert machine.check_flush(tmp_path).result == "fault"
    assert os.listdir(tmp_path) == []


def test_buffers_beyond_the_kernels_limits_are_faults(monkeypatch: pytest.MonkeyPatch):
    assert [finding.result for finding in machine.check_buffers([])] == ["ok", "ok"]
    monkeypatch.setenv("AERON_SOCKET_SO_SNDBUF", "1g")
    receive, send = machine.check_buffers([("ingress", "aeron:udp?endpoint=127.0.0.1:9301|so-rcvbuf=1100m")])
    assert f"rmem_max={1100 << 20}" in receive.remedy
    assert f"wmem_max={1 << 30}" in send.remedy


@pytest.mark.parametrize(
    ("program", "result"),
    [("print(0)", "ok"), ("print(5)", "warning"), ("import os; os.kill(os.getpid(), 9)", "unchecked")],
)
def test_a_clock_state_that_cannot_be_read_does_not_pass(monkeypatch: pytest.MonkeyPatch, program: str, result: str):
    monkeypatch.setattr(machine, "READ_CLOCK_STATE", program)
    assert machine.check_synchronisation().result == result


def test_a_mistyped_directory_is_not_checked_as_a_new_venue(tmp_path: Path):
    assert "does not exist" in error_of("doctor", tmp_path / "mistyped")

"""`seriatim doctor` finds the faults that are planted between three hosts, each of which is a network namespace."""

import json
import re
import shutil
import subprocess
import time
from collections.abc import Iterator
from contextlib import ExitStack, contextmanager
from pathlib import Path
from typing import Any

import pytest

from seriatim.auth.certificates import first_expiry
from seriatim.errors import ConfigError
from seriatim.tools.network.namespaces import CLIENTS, Network
from seriatim.venue.supervisor.process import SupervisedProcess, start_together
from tests.clock_that_steps import needs_libfaketime
from tests.cluster.hosts import Hosts, request
from tests.command_line import output_of, run_process
from tests.doctor_runs import Findings, doctor, problems, select
from tests.waiting import TIMEOUT_S, wait_for

pytestmark = [pytest.mark.system, pytest.mark.skipif(not shutil.which("nft"), reason="nft is not installed")]

IDS = 1, 2, 3


class Site:
    """A cluster's files, and the network of its hosts and a laptop."""

    def __init__(self, stack: ExitStack, folder: Path) -> None:
        try:
            self.network = Network(stack, IDS)
        except ConfigError as error:
            pytest.skip(f"needs network namespaces, and root to make them: {error}")
        self.folder, self.file, self.key = folder, folder / "cluster.toml", folder / "operator.key"
        hosts = ",".join(map(Network.address, IDS))
        output_of("cluster", "init", folder, "--hosts", hosts, "--recorder-ports", 9501, "--publisher-ports", 9601)

    def start(self, stack: ExitStack) -> None:
        def process(host: int, *arguments: object) -> SupervisedProcess:
            shared = "--cluster", self.file, "--key-file", self.key, "--listen-beyond-loopback"
            environment = {"AERON_DIR": str(self.folder / f"aeron-{host}")}
            words = [*map(str, (*arguments, *shared))]
            process = SupervisedProcess(words, environment=environment, runs_alone=words[0] == "recorder")
            process.command[:0] = self.network.launcher(host)
            stack.callback(process.close)
            return process

        self.file.write_text(re.sub(r"(?m)^(# )?(\w+-timeout-ms) = \d+", r"\2 = 5000", self.file.read_text()))
        start_together([process(host, "node", "--member", host) for host in IDS])
        publisher = f"--marketdata=--cluster {self.file} --listen-beyond-loopback"
        journals = {host: self.folder / f"member-{host}/journal" for host in IDS}
        start_together([process(host, "recorder", path, f"{path}-log", publisher) for host, path in journals.items()])
        wait_for(lambda: self.status()["leader"])

    def status(self) -> Any:
        with self.network.inside(1):
            return json.loads(run_process("cluster", "status", self.file, "--json").stdout)

    def on_host(self, host: int, **options: int) -> Findings:
        return doctor(self.network.launcher(host), self.file, **options)

    def on_laptop(self, **options: int) -> Findings:
        return doctor(self.network.launcher(CLIENTS), Network.address(1), "--key-file", self.key, **options)

    @contextmanager
    def firewall(self, host: int, rule: str) -> Iterator[None]:
        nft = *self.network.launcher(host), "nft"
        chain = "add table ip test; add chain ip test in { type filter hook input priority 0; }"
        subprocess.run([*nft, f"{chain}; add rule ip test in {rule}"], check=True, timeout=TIMEOUT_S)
        try:
            yield
        finally:
            subprocess.run([*nft, "delete table ip test"], check=True, timeout=TIMEOUT_S)


@pytest.fixture
def stopped(tmp_path: Path) -> Iterator[Site]:
    with ExitStack() as stack:
        yield Site(stack, tmp_path)


@pytest.fixture(scope="module")
def running(tmp_path_factory: pytest.TempPathFactory) -> Iterator[Site]:
    with ExitStack() as stack:
        site = Site(stack, tmp_path_factory.mktemp("doctor"))
        site.start(stack)
        yield site


def faults(findings: Findings) -> list[tuple[str, str, int]]:
    return [(each["on"], each["check"], each["peer"]) for each in select(problems(findings), result="fault")]


def test_before_the_start_the_ports_are_free_and_the_peers_are_not_passed(stopped: Site):
    findings = stopped.on_host(1)
    assert faults(findings) == []
    assert len(select(findings, check="port", peer=None, result="ok")) == 6
    assert {(each["check"], each["result"]) for each in select(findings, peer=2)} == {
        *(("port", "unchecked"), ("clock", "unchecked"), ("packet size", "ok"))
    }


def test_before_the_start_a_dropped_port_a_small_mtu_and_a_wrong_key_are_found(stopped: Site):
    shutil.copy(stopped.folder / "member-2/key.pem", stopped.folder / "member-1/key.pem")
    stopped.network.ip(CLIENTS, ["link set port3 mtu 1000"])
    with stopped.firewall(2, "th dport 9401 drop"):
        findings = stopped.on_host(1)
    assert [fault[1:] for fault in faults(findings)] == [("certificate", None), ("port", 2), ("packet size", 3)]
    assert "UDP port 9401" in select(findings, peer=2, result="warning")[0]["remedy"]
    assert select(findings, peer=3, result="fault")[0]["remedy"].endswith("AERON_MTU_LENGTH=960")


@needs_libfaketime
@pytest.mark.parametrize(("days", "result"), [(-3, "warning"), (3, "fault")])
def test_the_expiry_of_a_certificate_is_found(stopped: Site, days: int, result: str):
    with stopped.network.inside(1):
        output_of("cluster", "create", folder := stopped.folder / "host", "--host", Network.address(1))
    expiry = first_expiry(folder / "member-1/certificate.pem")
    assert expiry is not None
    ahead_s = round(expiry.not_after.timestamp() - time.time()) + days * 86_400
    redundancy, finding = problems(doctor(stopped.network.launcher(1), folder, clock_ahead_s=ahead_s))
    assert (finding["check"], finding["result"]) == ("certificate", result)
    assert redundancy["check"] == "redundancy"


def test_a_joined_standby_and_its_member_check_each_other(stopped: Site):
    with stopped.network.inside(1), Hosts(stopped.folder) as hosts:
        member, standby = hosts.create(), hosts.join("--standby")
        for host in (member, standby):
            findings = [each for each in doctor((), host.folder) if each["on"] != "this machine"]
            assert problems(findings) == []
            assert {each["peer"] for each in select(findings, check="clock")} == {member.id, standby.id}
            assert host.aeron_dir in select(findings, check="shared memory")[0]["detail"]
            assert "(ingress)" in str(select(findings, on=f"standby {standby.id}"))
        assert "a standby" in request(standby.ports["metrics"], "/ready")[1]["message"]


def test_hosts_that_have_joined_but_not_started_cause_no_false_warnings(stopped: Site):
    with stopped.network.inside(1), Hosts(stopped.folder) as hosts:
        hosts.create(f"--host={Network.address(1)}")
        second = hosts.join(start=False)
        with stopped.network.inside(3):
            third = hosts.join(start=False)
        second.start()
        assert "lacks members" not in second.log.read_text()
        findings = doctor(stopped.network.launcher(3), third.folder)
        assert {each["result"] for each in select(findings, peer=third.id)} == {"unchecked"}


def test_a_laptop_checks_every_host_and_path_without_disturbing_them(running: Site):
    def images() -> set[Path]:
        return set(running.folder.glob("aeron-*/images/*"))

    wait_for(lambda: problems(running.on_host(1)) == [])
    term, before = running.status()["term"], images()
    with running.firewall(2, f"ip saddr {Network.address(CLIENTS)} udp dport 9401 drop"):  # only members need it
        findings = running.on_laptop()
    assert problems(findings) == []
    counts = {check: len(select(findings, check=check)) for check in ("port", "packet size", "clock", "flush time")}
    assert counts == {"port": 3 * 5 + 9 * 6, "packet size": 3 + 6, "clock": 3 + 6, "flush time": 3}
    assert set() < images() <= before
    assert running.status()["term"] == term


@needs_libfaketime
def test_a_shifted_clock_is_measured(running: Site):
    findings = running.on_laptop(clock_ahead_s=2)
    assert faults(findings) == [("this machine", "clock", peer) for peer in IDS]
    for finding in select(findings, check="clock", result="fault"):
        _, _, offset_ms, _, direction, _, error_ms, _ = finding["detail"].replace(",", "").split()
        assert (float(offset_ms), direction) == (pytest.approx(2_000, abs=float(error_ms) + 1), "behind")


def test_a_small_mtu_is_found_on_the_path_back(running: Site):
    with running.firewall(1, f"ip saddr {Network.address(3)} ip protocol udp ip length > 576 drop"):
        findings = running.on_host(1)
    assert faults(findings) == [("member 3", "packet size", 1)]
    assert problems(findings)[0]["remedy"].endswith("AERON_MTU_LENGTH=544")


def test_fragmentation_is_a_warning(running: Site):
    running.network.ip(CLIENTS, [f"route add {Network.address(2)} dev eth0 mtu 1000"])
    (finding,) = problems(running.on_laptop())
    running.network.ip(CLIENTS, [f"route delete {Network.address(2)}"])
    assert (finding["check"], finding["result"], finding["peer"]) == ("packet size", "warning", 2)


@pytest.mark.parametrize(
    "rule",
    [
        *(f"udp dport {port} drop" for port in (9301, 9501, 9601, 9602, 9401)),
        "tcp dport 9401 drop",
        "udp dport 9501 reject",
        "tcp dport 9401 reject",
    ],
)
def test_each_blocked_port_is_named(running: Site, rule: str):
    protocol, _, port, _ = rule.split()
    with running.firewall(2, f"ip saddr {Network.address(1)} {rule}"):
        findings = running.on_host(1)
    assert faults(findings) == [("member 1", "port", 2)]
    assert f"allow {protocol.upper()} port {port} " in problems(findings)[0]["remedy"]

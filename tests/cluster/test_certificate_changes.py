"""Running members and standbys reload, renew and rotate their certificates (docs/operations/certificates.md)."""

import json
import shutil
import signal
import threading
import time
from collections.abc import Iterator
from concurrent.futures import ThreadPoolExecutor
from contextlib import closing, contextmanager
from pathlib import Path

import pytest

from seriatim._core import certificates
from seriatim.cluster.admin.operations import transfer
from seriatim.cluster.authority.node_certificates import probe
from seriatim.cluster.authority.state import authority_of, new_authority
from seriatim.cluster.certificates import Identity, TlsContext, issue, new_request
from seriatim.cluster.config import load_cluster
from seriatim.cluster.peer_service.protocol import AuthenticationFailed
from seriatim.cluster.peer_service.source import Source
from seriatim.cluster.peer_service.tls import KeyLogon
from seriatim.cluster.settings.gateways.view import view_of
from seriatim.cluster.settings.store import SettingsStore
from seriatim.venue.supervisor.cluster import SupervisedCluster
from seriatim.venue.supervisor.process import SupervisedProcess
from tests.bus.bus_help import order, popen
from tests.clock_that_steps import needs_libfaketime, shifted
from tests.cluster import hosts
from tests.cluster.cluster_help import (
    STABLE_TIMEOUT_MS,
    client_of,
    followers,
    new_cluster,
    standby_process,
    trade,
    wait_executed,
    wait_queried,
)
from tests.cluster.company import authority, openssl
from tests.command_line import error_of, output_of, run_main
from tests.waiting import TIMEOUT_S, wait_for

pytestmark = pytest.mark.system

YEAR_S = 365 * 86_400


@pytest.fixture(autouse=True)
def in_own_folder(tmp_path: Path, monkeypatch: pytest.MonkeyPatch):
    monkeypatch.chdir(tmp_path)


def give_own_ca(cluster: SupervisedCluster, node_id: int, process: SupervisedProcess) -> Path:
    """Run a node from its own cluster file, as on its own machine. Return its CA file."""
    file, ca = (cluster.file.with_name(f"{node_id}.{suffix}") for suffix in ("toml", "pem"))
    file.write_text(cluster.file.read_text().replace("ca.pem", ca.name))
    process.command[process.command.index(str(cluster.file))] = str(file)
    return Path(shutil.copy(cluster.config.ca, ca))


def install(cluster: SupervisedCluster, node_id: int, identity: Identity) -> None:
    node = load_cluster(cluster.file).node(node_id)
    node.certificate.write_text(identity.certificate)
    node.key.write_text(identity.key)


def reload(process: SupervisedProcess) -> str:
    def results() -> list[str]:
        return [line for line in list(process.log) if "reload refused" in line or "settings reloaded" in line]

    count = len(results())
    popen(process).send_signal(signal.SIGHUP)
    return wait_for(lambda: results()[count:])[0]


@contextmanager
def trading(cluster: SupervisedCluster, **settings: object) -> Iterator[None]:
    def send() -> None:
        with client_of(cluster, cluster.leader(), **settings) as client:
            while not stop.wait(0.05):
                client.call(order(time.time_ns()))

    stop, term = threading.Event(), cluster.leader().counters()["term"]
    with ThreadPoolExecutor(1) as pool:
        sending = pool.submit(send)
        try:
            yield
        finally:
            stop.set()
        sending.result()
    assert cluster.leader().counters()["term"] == term


def test_a_reload_is_refused_while_it_would_cut_a_node_off():
    cluster, _ = new_cluster(Path.cwd(), election_timeout_ms=STABLE_TIMEOUT_MS), authority("root")
    anchor, key = authority("issuing", "root")
    nodes = {member.id: member for member in cluster.members} | {101: (standby := standby_process(cluster))}
    cas = {node_id: give_own_ca(cluster, node_id, process) for node_id, process in nodes.items()}
    both = cluster.config.ca.read_text() + anchor.read_text()
    with cluster, standby, trading(cluster):
        cas[1].write_text(both)
        assert "reloaded" in reload(nodes[1])
        install(cluster, 1, issue(cluster.config.cluster_id, 1, anchor, key))
        assert "refused this end's certificate" in reload(nodes[1])
        for node_id in (2, 3, 101, 1):
            cas[node_id].write_text(both)
            assert "reloaded" in reload(nodes[node_id])
        shutil.copy(anchor, cas[1])
        assert "cut this node off from member 2" in reload(nodes[1])
        for node_id in (2, 3, 101):
            install(cluster, node_id, issue(cluster.config.cluster_id, node_id, anchor, key))
            assert "reloaded" in reload(nodes[node_id])
        for node_id, process in nodes.items():
            shutil.copy(anchor, cas[node_id])
            assert "reloaded" in reload(process)
        await_standby(cluster, trade(cluster, 1, 10), anchor)


def await_standby(cluster: SupervisedCluster, seq: int, ca: Path | None = None) -> None:
    """With `ca`, also verify its certificate."""
    config = load_cluster(cluster.file)
    tls = TlsContext(config.member(1).certificate, config.member(1).key, ca) if ca else KeyLogon(cluster.key)
    with Source(config, 101, tls, TIMEOUT_S, threading.Event()) as source:
        wait_queried(lambda: source.status().get("seq", 0) >= seq)


def test_rotations_keep_the_leader_and_nodes_that_were_down_rejoin():
    cluster = new_cluster(Path.cwd(), election_timeout_ms=STABLE_TIMEOUT_MS)
    standby, own = standby_process(cluster), cluster.config.member(1)
    standby_ca, old = give_own_ca(cluster, 101, standby), TlsContext(own.certificate, own.key, cluster.config.ca)
    with cluster, closing(standby):
        (absent := followers(cluster)[0]).kill()
        peer = cluster.config.member(cluster.leader().id).peer
        with trading(cluster):
            output = output_of("cluster", "rotate-authority", cluster.file.parent)
            assert all(f"Node {node_id} is down" in output for node_id in (absent.id, 101))
            assert isinstance(probe(cluster.config, old, cluster.leader().id), AuthenticationFailed)
            standby.start()
            await_standby(cluster, trade(cluster, 1, 10))

            (root, _), (_, key) = authority("root"), authority("issuing", "root", "genrsa")
            command = "cluster", "rotate-authority", peer, "--key-file", cluster.key_file, "--ca", root, "--ca-key", key
            standby_ca.rename("elsewhere")
            assert "waits for node 101" in run_main(*command, "--timeout", 4).stderr
            Path("elsewhere").rename(standby_ca)
            assert json.loads(output_of(*command, "--json"))["down"] == [absent.id]
        assert cluster.config.ca.read_text() == standby_ca.read_text() == root.read_text()
        absent.start()
        wait_executed(absent, trade(cluster, 100, 10))
        transfer(cluster.config, absent.id, timeout_s=TIMEOUT_S)
        await_standby(cluster, trade(cluster, 200, 10), root)
        wait_for(lambda: not authority_of(SettingsStore(absent.journal).read()).missed)
        with Source.at(peer, KeyLogon(cluster.key), TIMEOUT_S) as source:
            assert not source.call("reissue certificate", node=source.member_id, epoch=0, request=new_request().pem)
        token = output_of("cluster", "token", cluster.file).strip()
        assert hosts.Host(Path.cwd() / "joiner").join(token, "--standby")["id"] == 102


def test_hosts_under_a_company_join_and_trade_after_a_rotation(tmp_path: Path):
    (root, _), (_, key) = authority("root"), authority("issuing", "root")
    with hosts.Hosts(tmp_path) as machines:
        first = machines.create("--tokens=0")
        output_of("cluster", "rotate-authority", first.folder, "--ca", root, "--ca-key", key, "--timeout", TIMEOUT_S)
        second = machines.join()
        machines.await_voters(2)
        output_of("cluster", "transfer", first.folder, "--to", second.id, "--timeout", TIMEOUT_S)
        for host in (first, second):
            hosts.trade(host.ports["http"], machines.api_key)
            assert (host.folder / "ca.pem").read_text() == root.read_text()
            assert len(list(host.folder.glob("journal-settings/key-*"))) == 2


def test_a_rotation_under_the_same_root_voids_what_a_removed_host_holds(tmp_path: Path):
    (root, _), (_, old_key), (_, key) = authority("root"), authority("old", "root"), authority("new", "root")
    with hosts.Hosts(tmp_path) as machines:
        first = machines.create("--tokens=1", "--ca", root, "--ca-key", old_key)
        own = (cluster := load_cluster(first.file)).member(1)
        old, before = TlsContext(own.certificate, own.key, root), SettingsStore(own.journal).read()
        command = "cluster", "rotate-authority", first.folder, "--ca", root, "--ca-key", key, "--timeout", TIMEOUT_S
        output_of(*command)
        after = SettingsStore(own.journal).read()
        assert isinstance(probe(cluster, old, 1), AuthenticationFailed)
        assert not after.section("token")
        assert after.key != before.key
        assert view_of(after, "api-key", {}) == view_of(before, "api-key", {})
        output_of(*command)
        assert authority_of(SettingsStore(own.journal).read()) == authority_of(after)


def test_a_host_passes_on_no_key_and_its_recorder_refuses_a_foreign_certificate(tmp_path: Path):
    (root, root_key), _ = authority("root"), authority("other")
    root.write_text(root.read_text() + root_key.read_text())
    options = "--ca", root, "--certificate", "own.pem"
    sign = "x509 -req -in own.csr -copy_extensions copy -CA {0}.pem -CAkey {0}.key"
    assert "own.csr" in error_of("cluster", "create", "host-1", "--host=127.0.0.1", *options)
    Path("own.pem").write_text(openssl(sign.format("root")) + Path("own.key").read_text())
    with hosts.Hosts(tmp_path) as machines:
        first = machines.create(*options)
        ca, certificate = first.folder / "ca.pem", load_cluster(first.file).member(1).certificate
        assert "PRIVATE" not in ca.read_text() + certificate.read_text()
        ca.write_text(root.read_text(), "utf-16")
        output_of("cluster", "client-files", first.folder, "client")
        assert "PRIVATE" not in Path("client/ca.pem").read_text()
        joiner = "joiner", machines.token(), "--standby", "--certificate=new.pem", "--timeout=10"
        assert "new.csr" in error_of("cluster", "join", *joiner, *machines.add().port_options(is_standby=True))
        certificate.write_text(openssl(sign.format("other")))
        assert "recorder" in run_main("admin", "reload", "--aeron-dir", first.aeron_dir).stderr


@needs_libfaketime
def test_a_cluster_returns_after_its_certificates_have_expired_and_despite_a_wrong_clock():
    cluster, online = new_cluster(Path.cwd(), with_recorders=True), new_authority()
    recorder = cluster.recorders()[1]

    def issue_all(issued_s: int) -> None:
        for member in cluster.members:
            request = new_request()
            chain = online.sign_at(cluster.config.cluster_id, member.id, request.pem, issued_s, issued_s)
            install(cluster, member.id, Identity(chain, request.key))

    def query_encrypted() -> None:
        members, recorder = tuple(each.ingress[0] for each in cluster.members), cluster.config.member(1).recorder
        ca = cluster.config.ca.read_bytes()
        for trusted in {ca, online.ca.encode()}:
            with client_of(cluster, cluster.members[0], members=members, recorder=recorder, tls_ca=trusted) as client:
                client.orders()

    cluster.config.ca.write_text(online.ca)
    issue_all(int(time.time()))
    for node_id, process in [*enumerate(cluster.members, 1), (1, recorder)]:
        node = cluster.config.member(node_id)
        SettingsStore(node.journal).seed(online.entries())
        process.command += ["--tls-certificate", str(node.certificate), "--tls-key", str(node.key)]
    with cluster, closing(recorder):
        wait_for(lambda: all(SettingsStore(member.journal).read().revision for member in cluster.members))
        cluster.stop()
        issue_all(int(time.time()) - YEAR_S)
        cluster.start()
        recorder.start()
        query_encrypted()
        assert "Clients keep working" in output_of("cluster", "rotate-authority", cluster.file)
        query_encrypted()

        (fast := followers(cluster)[-1]).stop()
        fast.command = [*shifted(fast.command, YEAR_S), "--max-time-jump", str(2 * YEAR_S)]
        fast.start()
        seq, own = trade(cluster, 1, 10), cluster.config.member(fast.id)
        with Source.at(own.peer, KeyLogon(cluster.key), TIMEOUT_S) as source:
            wait_queried(lambda: source.status().get("seq", 0) >= seq)
        assert certificates.parse(own.certificate.read_bytes())[0].not_after_s > time.time() + YEAR_S
        assert not [line for each in (*cluster.members, recorder) for line in list(each.log) if "a certificate" in line]

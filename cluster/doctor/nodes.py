"""Checks a cluster's nodes. A running node measures for itself, because its user, limits and variables may differ from
the operator's.
"""

import os
import threading
import time
from collections.abc import Callable, Iterable, Iterator, Sequence
from concurrent.futures import Future
from contextlib import suppress
from functools import partial
from typing import TypeVar

from seriatim.auth.certificates import read_pem
from seriatim.cluster.certificates import Identity, check_certificate
from seriatim.cluster.config import ClusterConfig, MemberConfig, StandbyConfig
from seriatim.cluster.doctor.finding import Finding
from seriatim.cluster.doctor.machine import MEMBER_MEMORY_BYTES, NODE_MEMORY_BYTES, check_expiry, check_machine
from seriatim.cluster.doctor.paths import REPEAT_WHEN_RUNNING, TIMEOUT_S, Connect, check_path
from seriatim.cluster.doctor.ports import RAFT, Port, channels_of, check_free, peer_port, udp_ports
from seriatim.cluster.hosts.directory import JOURNAL
from seriatim.cluster.listening import local_address
from seriatim.cluster.peer_service.calls import HANDLER_TIMEOUT_S, Call, Handler, is_administrator, is_node
from seriatim.cluster.peer_service.protocol import Fields, NotSupplied, PeerError
from seriatim.cluster.peer_service.service import PeerService
from seriatim.cluster.peer_service.source import Source
from seriatim.cluster.settings import reports
from seriatim.cluster.status import local_tls
from seriatim.errors import ConfigError, SeriatimError
from seriatim.journal.format.layout import is_vacant

THIS_MACHINE = "this machine"

T = TypeVar("T")
NodeTable = MemberConfig | StandbyConfig
Report = dict[str, list[Finding]]
"""Findings, by the name of the machine that has measured them."""


def serve_doctor(service: PeerService, node_id: int, aeron_dir: str) -> None:
    """Let operators and peers read this node's clock, and have it check its machine or its paths `towards` nodes."""

    def check(call: Call) -> Fields:
        cluster, towards = service.cluster, call.fields["towards"]
        own = cluster.node(node_id)
        peers = [node for node in cluster.nodes if (node.id in towards if towards else node != own)]
        findings = [] if towards else [*_check_host(cluster, own, aeron_dir, 1), *_check_paths(cluster, own, [own])]
        findings += reports.findings(reports.host_reports(service, aeron_dir))
        return {"findings": [finding._asdict() for finding in (*findings, *_check_paths(cluster, own, peers))]}

    for name, serve in (("doctor", check), ("clock", _read_clock)):
        service.handlers[name] = Handler(serve, lambda caller: is_node(caller) or is_administrator(caller))


def _read_clock(_: Call) -> Fields:
    return {"time_ns": time.time_ns()}


def local_nodes(cluster: ClusterConfig) -> list[NodeTable]:
    """The nodes of this machine. The one that ran `cluster init` may still have the other members' journals."""

    def has_address(node: NodeTable) -> bool:
        port = _bound_ports(node)[0]
        return check_free(port._replace(address=f"{port.host}:0")).result == "ok"

    nodes = [node for node in cluster.nodes if os.path.isdir(node.journal)]
    return nodes if len(nodes) == 1 else list(filter(has_address, nodes))


def is_listening(node: NodeTable) -> bool:
    """True if the port of a local node's peer service cannot be bound."""
    return check_free(_bound_ports(node)[0]).result != "ok"


def check_from_host(cluster: ClusterConfig, local: Sequence[NodeTable], aeron_dir: str) -> Report:
    """Check this machine's nodes, their paths to the others, and the paths back."""

    def check(node: NodeTable) -> list[Finding]:
        if node not in local:
            return _ask(partial(_connect, cluster, local[0]), node, [each.id for each in local])
        try:
            return _call(partial(_connect, cluster, node), node, [])
        except NotSupplied:  # it runs an earlier release
            ports = _check_paths(cluster, node, [node])
        except (PeerError, SeriatimError) as error:
            ports = [check_free(port) for port in _bound_ports(node)]
            if ports[0].result != "ok":
                remedy = "if it runs, check its certificate, and that this machine reaches its own advertised address"
                ports.insert(0, Finding("node", "unchecked", f"{node.peer} cannot be asked: {error}", remedy))
        host = _check_host(cluster, node, getattr(node, "aeron_dir", None) or aeron_dir, len(local))
        return [*host, *ports, *_check_paths(cluster, node, [each for each in cluster.nodes if each not in local])]

    nodes = sorted(cluster.nodes, key=lambda node: node not in local)
    return dict(zip(map(_name, nodes), _in_parallel(check, nodes), strict=True))


def check_from_outside(cluster: ClusterConfig, connect: Connect) -> Report:
    """Check a client's paths to each node, and have each node check its machine and its paths."""

    def check(node: NodeTable) -> tuple[list[Finding], list[Finding]]:
        channels = [(use, channel) for use, channel in channels_of(node) if use != RAFT]
        return check_path(node, channels, connect), _ask(connect, node, [])

    paths, hosts = zip(*_in_parallel(check, cluster.nodes), strict=True)
    own = [finding for path in paths for finding in path]
    return {THIS_MACHINE: own} | dict(zip(map(_name, cluster.nodes), hosts, strict=True))


def _check_host(cluster: ClusterConfig, node: NodeTable, aeron_dir: str, local_count: int) -> Iterator[Finding]:
    memory_bytes = MEMBER_MEMORY_BYTES if isinstance(node, MemberConfig) else NODE_MEMORY_BYTES
    with suppress(OSError):
        if is_vacant(node.journal):
            remedy = f"mount its disk; if that is lost, replace {_name(node)} with `seriatim cluster join`"
            yield Finding("journal", "fault", f"there is no journal in {node.journal}", remedy)
    yield from check_machine(node.journal, aeron_dir, channels_of(node), local_count * memory_bytes)
    try:
        ca, chain, key = (read_pem(file).decode() for file in (cluster.ca, node.certificate, node.key))
        check_certificate(cluster.cluster_id, node.id, ca, Identity(chain, key))
    except ConfigError as error:
        remedy = f"{_name(node)} needs its own key, and a valid certificate for it from the authority in {cluster.ca}"
        yield Finding("certificate", "fault", str(error), remedy)
    else:
        yield from map(check_expiry, (cluster.ca, node.certificate))


def _check_paths(cluster: ClusterConfig, own: NodeTable, peers: Sequence[NodeTable]) -> list[Finding]:
    is_host = cluster.file is not None and own.journal == cluster.file.with_name(JOURNAL)
    is_sending = is_listening(own)

    def check(peer: NodeTable) -> list[Finding]:
        channels = channels_of(peer)
        if isinstance(own, StandbyConfig):  # it needs only TCP, but a host's gateways are clients
            channels = [(use, channel) for use, channel in channels if is_host and use != RAFT]
        findings = check_path(peer, channels, partial(_connect, cluster, own), is_sending=is_sending)
        return [finding for finding in findings if peer != own or finding.check == "port"]

    return [finding for findings in _in_parallel(check, peers) for finding in findings]


def _ask(connect: Connect, node: NodeTable, towards: list[int]) -> list[Finding]:
    try:
        return _call(connect, node, towards)
    except (PeerError, SeriatimError) as error:
        subject = "its paths to this machine" if towards else "its machine and its paths"
        remedy = "run this there" if isinstance(error, NotSupplied) else f"run this there, or {REPEAT_WHEN_RUNNING}"
        return [Finding("node", "unchecked", f"{node.peer} cannot be asked to check {subject}: {error}", remedy)]


def _call(connect: Connect, node: NodeTable, towards: list[int]) -> list[Finding]:
    with connect(node.id, TIMEOUT_S) as source:  # only a node that responds is worth the long timeout
        source.call("clock")
    with connect(node.id, HANDLER_TIMEOUT_S) as source:
        findings = source.call("doctor", towards=towards)["findings"]
    return [Finding(*(fields[name] for name in Finding._fields)) for fields in findings]


def _connect(cluster: ClusterConfig, own: NodeTable, node_id: int, timeout_s: float) -> Source:
    return Source(cluster, node_id, local_tls(cluster, [own]), timeout_s, threading.Event())


def _bound_ports(node: NodeTable) -> list[Port]:
    ports = peer_port(node), *udp_ports(channels_of(node))
    return [port._replace(address=local_address(node.listen, port.address)) for port in ports]


def _name(node: NodeTable) -> str:
    return f"{'member' if isinstance(node, MemberConfig) else 'standby'} {node.id}"


def _in_parallel(check: Callable[[NodeTable], T], nodes: Iterable[NodeTable]) -> list[T]:
    """Map on daemon threads. An executor's would delay Ctrl-C, or a member's exit, until every probe has timed out."""

    def run(node: NodeTable, result: Future[T]) -> None:
        try:
            result.set_result(check(node))
        except Exception as error:  # raised again in the caller's thread
            result.set_exception(error)

    jobs = [(node, Future[T]()) for node in nodes]
    for job in jobs:
        threading.Thread(target=run, args=job, name="seriatim-doctor", daemon=True).start()
    return [result.result() for _, result in jobs]

"""Creates a new cluster: its file, certificates, logon key and empty journals."""

import contextlib
import json
import os
import secrets
import shutil
from collections.abc import Sequence
from pathlib import Path
from typing import TypeVar

from seriatim._common.ports import LOOPBACK, free_ports
from seriatim.auth.keys import KEY_BYTES
from seriatim.cluster.catch_up.peer_claims import claim_for
from seriatim.cluster.certificates import generate
from seriatim.cluster.config import CLUSTER_ID_BYTES, ClusterConfig, check_size, load_cluster
from seriatim.errors import ConfigError
from seriatim.journal.format.layout import sync_parent
from seriatim.journal.member import MEMBER_WAL_BYTES, check_wal_bytes, create_member_journal
from seriatim.journal.writer import SEGMENT_BYTES
from seriatim.schemas import SCHEMA
from seriatim.schemas.dynamic import bundled_ir

T = TypeVar("T")

CLUSTER_FILE = "cluster.toml"
OPERATOR_KEY_FILE = "operator.key"
"""The logon key, which members need because they receive commands over UDP."""
CA_FILE = "ca.pem"
CA_KEY_FILE = "ca.key"
PEER_PORT = 9401
INGRESS_PORT = 9301
RECORDER_PORT = 9501
PUBLISHER_PORT = 9601


def init_cluster(
    folder: Path | str,
    nodes: int = 3,
    *,
    hosts: Sequence[str] = (),
    peer_ports: Sequence[int] = (),
    ingress_ports: Sequence[int] = (),
    recorder_ports: Sequence[int] = (),
    publisher_ports: Sequence[int] = (),
    election_timeout_ms: int = 500,
    stall_timeout_ms: int = 1_000,
    segment_bytes: int = SEGMENT_BYTES,
    wal_bytes: int = MEMBER_WAL_BYTES,
    with_recorders: bool = False,
    with_publishers: bool = False,
) -> Path:
    """Create a cluster with the member ids 1 to `nodes` in `folder`, and return the path of its cluster file.

    `hosts` and the lists of ports have one value per member, or one for all; members that share a host then get
    consecutive ports. Without `hosts` all members are on loopback, by default on ports that are free now. Only with
    `recorder_ports`, or `with_recorders` for default ports, does the file name recorders, which clients then wait for.
    The same holds for publishers, each of which takes its port and the next.

    Raises ConfigError if a value is invalid or a file exists. Nothing is left behind after any error.
    """
    try:
        check_wal_bytes(wal_bytes)
    except ValueError as error:
        raise ConfigError(str(error)) from None
    folder = Path(folder).expanduser().absolute()
    ids = range(1, nodes + 1)
    names = [CLUSTER_FILE, CA_FILE, CA_KEY_FILE, OPERATOR_KEY_FILE, *(f"member-{member_id}" for member_id in ids)]
    if existing := [folder / name for name in names if os.path.lexists(folder / name)]:
        raise ConfigError(f"{existing[0]} already exists, and is never overwritten; choose a new directory")
    if mistakes := [host for host in hosts if not host or host.count(":") == 1]:
        raise ConfigError(f"the hosts include {mistakes[0]!r}; give names or addresses, and the ports separately")
    check_size(nodes)
    member_hosts = _per_member(hosts or [LOOPBACK], nodes, "hosts")
    taken = {*peer_ports, *ingress_ports, *recorder_ports, *publisher_ports, *(port + 1 for port in publisher_ports)}
    if with_publishers and not publisher_ports:
        publisher_ports = [PUBLISHER_PORT] if hosts else free_ports(nodes, taken, width=2)
    free = [] if hosts else free_ports(3 * nodes, taken)
    peers = _addresses(member_hosts, peer_ports or free[:nodes] or [PEER_PORT], "peer ports")
    ingresses = _addresses(member_hosts, ingress_ports or free[nodes : 2 * nodes] or [INGRESS_PORT], "ingress ports")
    if with_recorders and not recorder_ports:
        recorder_ports = free[2 * nodes :] or [RECORDER_PORT]
    recorders = _addresses(member_hosts, recorder_ports, "recorder ports") if recorder_ports else []
    publishers = _publishers(member_hosts, publisher_ports)
    text = _cluster_text(peers, ingresses, recorders, publishers, (election_timeout_ms, stall_timeout_ms))
    with contextlib.ExitStack() as undo:
        for missing in reversed([path for path in (folder, *folder.parents) if not path.exists()]):
            missing.mkdir()
            undo.callback(_remove_if_empty, missing)
            sync_parent(missing)
        # The cluster file is renamed into place last, so that a cluster whose creation was killed cannot be started.
        draft = folder / f"{CLUSTER_FILE}.new"
        _write(draft, text, undo)
        try:
            cluster = load_cluster(draft)
        except ConfigError as error:
            raise ConfigError(str(error).removeprefix(f"{draft}: ")) from None
        _write_keys(cluster, folder, undo)
        _create_journals(cluster, segment_bytes, wal_bytes)
        file = draft.rename(folder / CLUSTER_FILE)
        undo.callback(file.unlink)
        sync_parent(file)
        undo.pop_all()
    return file


def publisher_settings(host: str, port: int) -> dict[str, str]:
    """The keys of a member's table for a publisher that sends from `port`, and receives requests on the next port."""
    return {
        "market-channel": f"aeron:udp?control={_address(host, port)}|control-mode=dynamic",
        "market-requests": f"aeron:udp?endpoint={_address(host, port + 1)}",
    }


def _publishers(hosts: list[str], ports: Sequence[int]) -> list[dict[str, str]]:
    return list(map(publisher_settings, hosts, _ports(hosts, ports, "publisher ports", width=2))) if ports else []


def _per_member(values: Sequence[T], nodes: int, what: str) -> list[T]:
    if len(values) not in (1, nodes):
        raise ConfigError(f"there are {len(values)} {what} for {nodes} members; give one for each, or one for all")
    return list(values) * (nodes // len(values))


def _addresses(hosts: list[str], ports: Sequence[int], what: str) -> list[str]:
    return list(map(_address, hosts, _ports(hosts, ports, what)))


def _ports(hosts: list[str], ports: Sequence[int], what: str, width: int = 1) -> list[int]:
    """Each member's port, which is the first of `width` consecutive ones."""
    if len(ports) == 1:
        ports = [ports[0] + width * hosts[:index].count(host) for index, host in enumerate(hosts)]
    return _per_member(ports, len(hosts), what)


def _address(host: str, port: int) -> str:
    return f"[{host.strip('[]')}]:{port}" if ":" in host else f"{host}:{port}"


def _cluster_text(
    peers: list[str],
    ingresses: list[str],
    recorders: list[str],
    publishers: list[dict[str, str]],
    timeouts_ms: tuple[int, int],
) -> str:
    election_timeout_ms, stall_timeout_ms = timeouts_ms
    cluster_id = secrets.token_hex(CLUSTER_ID_BYTES)
    lines = [
        "# A Seriatim cluster. All members use the same file; paths start at its directory.",
        f'id = "{cluster_id}"',
        f'ca = "{CA_FILE}"',
        f"election-timeout-ms = {election_timeout_ms}",
        f"stall-timeout-ms = {stall_timeout_ms}",
    ]
    shares_a_host = len({peer.rpartition(":")[0] for peer in peers}) < len(peers)
    for member_id, (peer, ingress) in enumerate(zip(peers, ingresses, strict=True), 1):
        settings = {
            "peer": peer,
            "ingress": [f"aeron:udp?endpoint={ingress}", "aeron:ipc"],
            "journal": f"member-{member_id}/journal",
            "certificate": f"member-{member_id}/certificate.pem",
            "key": f"member-{member_id}/key.pem",
        }
        if recorders:
            settings["recorder"] = f"aeron:udp?endpoint={recorders[member_id - 1]}"
        if publishers:
            settings |= publishers[member_id - 1]
        if shares_a_host or peer.startswith("127."):
            settings["aeron-dir"] = f"cluster-{cluster_id[:8]}-{member_id}"
        lines += ["", f"[member.{member_id}]", *(f"{key} = {json.dumps(value)}" for key, value in settings.items())]
    return "\n".join(lines) + "\n"


def _write_keys(cluster: ClusterConfig, folder: Path, undo: contextlib.ExitStack) -> None:
    authority, identities = generate(cluster.cluster_id, [member.id for member in cluster.members])
    _write(cluster.ca, authority.certificate, undo)
    _write(folder / CA_KEY_FILE, authority.key, undo, 0o600)
    _write(folder / OPERATOR_KEY_FILE, secrets.token_hex(KEY_BYTES) + "\n", undo, 0o600)
    for member, identity in zip(cluster.members, identities, strict=True):
        member.key.parent.mkdir()
        undo.callback(shutil.rmtree, member.key.parent, ignore_errors=True)
        _write(member.certificate, identity.certificate, undo)
        _write(member.key, identity.key, undo, 0o600)
        sync_parent(member.key)


def _create_journals(cluster: ClusterConfig, segment_bytes: int, wal_bytes: int) -> None:
    for member in cluster.members:
        create_member_journal(
            member.journal,
            cluster_id=cluster.cluster_id,
            member_id=member.id,
            members=tuple(other.id for other in cluster.members),
            schema_ir=bundled_ir(),
            schema_version=SCHEMA.version,
            segment_bytes=segment_bytes,
            wal_bytes=wal_bytes,
        )
        for peer in cluster.members:
            if peer is not member:  # so that truncation also waits for a member that starts late
                claim_for(member.journal, peer.id).close()


def _write(path: Path, text: str, undo: contextlib.ExitStack, mode: int = 0o644) -> None:
    """Create a file that must not exist, and flush it."""
    with open(path, "x", opener=lambda name, flags: os.open(name, flags, mode)) as file:
        undo.callback(path.unlink, missing_ok=True)
        file.write(text)
        file.flush()
        os.fsync(file.fileno())


def _remove_if_empty(folder: Path) -> None:
    with contextlib.suppress(OSError):
        folder.rmdir()

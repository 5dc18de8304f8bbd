"""Creates a new cluster: its file, certificates, logon key and empty journals."""

import contextlib
import os
import secrets
import shutil
from collections.abc import Collection, Iterable, Mapping, Sequence
from pathlib import Path

from seriatim.auth.keys import KEY_BYTES
from seriatim.cluster.admin.addresses import AddressPlan, Settings
from seriatim.cluster.admin.file_edit import load_draft, table_text
from seriatim.cluster.certificates import Identity, generate, new_request, sign
from seriatim.cluster.config import CLUSTER_ID_BYTES, ClusterConfig, MemberConfig, StandbyConfig, check_size
from seriatim.cluster.peer_service.peer_claims import claim_for
from seriatim.cluster.resolution import check_distinct_sockets
from seriatim.cluster.settings.addresses.entries import default_paths
from seriatim.errors import ConfigError
from seriatim.journal.format.layout import sync_parent
from seriatim.journal.member import MEMBER_WAL_BYTES, check_wal_bytes, create_member_journal
from seriatim.journal.writer import SEGMENT_BYTES
from seriatim.schemas import SCHEMA
from seriatim.schemas.dynamic import bundled_ir

CLUSTER_FILE = "cluster.toml"
OPERATOR_KEY_FILE = "operator.key"
"""The logon key, which members need because they receive commands over UDP."""
CA_FILE = "ca.pem"
CA_KEY_FILE = "ca.key"
STAGING_NAME = "cluster.new"
"""The directory in which a new cluster's files are staged while an existing journal is converted for it."""
ELECTION_TIMEOUT_MS, STALL_TIMEOUT_MS = 500, 1_000


def init_cluster(
    folder: Path | str,
    nodes: int = 3,
    *,
    hosts: Sequence[str] = (),
    peer_ports: Sequence[int] = (),
    ingress_ports: Sequence[int] = (),
    recorder_ports: Sequence[int] = (),
    publisher_ports: Sequence[int] = (),
    election_timeout_ms: int = ELECTION_TIMEOUT_MS,
    stall_timeout_ms: int = STALL_TIMEOUT_MS,
    segment_bytes: int = SEGMENT_BYTES,
    wal_bytes: int = MEMBER_WAL_BYTES,
    with_recorders: bool = False,
    with_publishers: bool = False,
) -> Path:
    """Create a cluster with the member ids 1 to `nodes` in `folder`, and return the path of its cluster file.

    `AddressPlan` describes the hosts and ports. Raises ConfigError if a value is invalid or a file exists. Nothing is
    left behind after any error.
    """
    try:
        check_wal_bytes(wal_bytes)
    except ValueError as error:
        raise ConfigError(str(error)) from None
    folder, ids = Path(folder).expanduser().absolute(), range(1, nodes + 1)
    check_absent(folder, [CLUSTER_FILE, CA_FILE, CA_KEY_FILE, OPERATOR_KEY_FILE, *map(member_folder, ids)])
    plan = AddressPlan(
        nodes=nodes,
        hosts=hosts,
        peer_ports=peer_ports,
        ingress_ports=ingress_ports,
        recorder_ports=recorder_ports,
        publisher_ports=publisher_ports,
        with_recorders=with_recorders,
        with_publishers=with_publishers,
    )
    check_size(nodes)
    members = dict(zip(ids, plan.settings(), strict=True))
    text = cluster_text(secrets.token_bytes(CLUSTER_ID_BYTES), members, (election_timeout_ms, stall_timeout_ms))
    with contextlib.ExitStack() as undo:
        make_folders(folder, undo)
        # The cluster file is renamed into place last, so that a cluster whose creation was killed cannot be started.
        draft = folder / f"{CLUSTER_FILE}.new"
        write_new_file(draft, text, undo)
        cluster = load_draft(draft)
        check_distinct_sockets(cluster)
        write_certificates(cluster, undo)
        write_new_file(folder / OPERATOR_KEY_FILE, new_operator_key(), undo, 0o600)
        for member in cluster.members:
            create_journal(cluster, member, ids, segment_bytes=segment_bytes, wal_bytes=wal_bytes)
        file = draft.rename(folder / CLUSTER_FILE)
        undo.callback(file.unlink)
        sync_parent(file)
        undo.pop_all()
    return file


def member_folder(member_id: int) -> str:
    """The name of the directory with a member's files."""
    return f"member-{member_id}"


def member_paths(member_id: int) -> dict[str, str]:
    """The keys of a member's table that name its files."""
    return default_paths("member", member_id)


def member_driver_name(cluster_id: bytes, member_id: int) -> str:
    """The name of the media driver of a member that shares its machine."""
    return f"cluster-{cluster_id.hex()[:8]}-{member_id}"


def new_operator_key() -> str:
    """A new random key, as the text of a key file."""
    return secrets.token_hex(KEY_BYTES) + "\n"


def check_absent(folder: Path, names: Iterable[str]) -> None:
    """Raise ConfigError if one of these files exists."""
    if existing := [folder / name for name in names if os.path.lexists(folder / name)]:
        raise ConfigError(
            f"{existing[0]} already exists, and is never overwritten; move it away, or choose a new directory"
        )


def make_folders(folder: Path, undo: contextlib.ExitStack) -> None:
    """Create a directory and its parents durably, unless they exist."""
    for missing in reversed([path for path in (folder, *folder.parents) if not path.exists()]):
        missing.mkdir()
        undo.callback(_remove_if_empty, missing)
        sync_parent(missing)


def cluster_text(
    cluster_id: bytes,
    members: Mapping[int, Settings],
    timeouts_ms: tuple[int, int],
    *,
    require_tls: bool = False,
    is_host: bool = False,
) -> str:
    """The text of a new cluster file. `members` maps each id to its addresses and an optional journal path.
    `timeouts_ms` holds the election timeout and the stall timeout. With `is_host`, no member names a media driver.
    """
    lines = [
        "# A Seriatim cluster. All members use the same file; paths are relative to its directory.",
        f'id = "{cluster_id.hex()}"',
        f'ca = "{CA_FILE}"',
        *(["require-tls = true"] if require_tls else []),
        f"election-timeout-ms = {timeouts_ms[0]}",
        f"stall-timeout-ms = {timeouts_ms[1]}\n",
    ]
    hosts = [str(settings["peer"]).rpartition(":")[0] for settings in members.values()]
    for host, (member_id, settings) in zip(hosts, members.items(), strict=True):
        table = settings | {key: path for key, path in member_paths(member_id).items() if key not in settings}
        if not is_host and (len(set(hosts)) < len(hosts) or host.startswith("127.")):
            table["aeron-dir"] = member_driver_name(cluster_id, member_id)
        lines.append(table_text(f"member.{member_id}", table))
    return "\n".join(lines)


def write_certificates(cluster: ClusterConfig, undo: contextlib.ExitStack) -> None:
    """Create a certificate authority, and each member's directory with its certificate and key."""
    authority, identities = generate(cluster.cluster_id, [member.id for member in cluster.members])
    if cluster.require_tls:  # these certificates also serve clients
        requests = {member.id: new_request() for member in cluster.members}
        identities = [
            Identity(sign(authority, cluster.cluster_id, key, it.pem), it.key) for key, it in requests.items()
        ]
    write_new_file(cluster.ca, authority.certificate, undo)
    write_new_file(cluster.ca.with_name(CA_KEY_FILE), authority.key, undo, 0o600)
    for member, identity in zip(cluster.members, identities, strict=True):
        write_identity(member, identity, undo)


def write_identity(node: MemberConfig | StandbyConfig, identity: Identity, undo: contextlib.ExitStack) -> None:
    """Write a member's or standby's certificate and key. The key's directory must not exist yet."""
    node.key.parent.mkdir()
    undo.callback(shutil.rmtree, node.key.parent, ignore_errors=True)
    write_new_file(node.certificate, identity.certificate, undo)
    write_new_file(node.key, identity.key, undo, 0o600)
    sync_parent(node.key)
    sync_parent(node.key.parent)


def create_journal(
    cluster: ClusterConfig,
    node: MemberConfig | StandbyConfig,
    voters: Collection[int] = (),
    *,
    segment_bytes: int,
    wal_bytes: int,
) -> None:
    """Create an empty journal. For a new cluster, `voters` lists the initial voters, and the other members are
    learners. Leave it empty for a standby, or for a member that is added later.
    """
    first_ids = [member.id for member in cluster.members] if voters else []
    create_member_journal(
        node.journal,
        cluster_id=cluster.cluster_id,
        member_id=node.id,
        members=voters,
        learners=[member_id for member_id in first_ids if member_id not in voters],
        schema_ir=bundled_ir(),
        schema_version=SCHEMA.version,
        segment_bytes=segment_bytes,
        wal_bytes=wal_bytes,
    )
    for peer_id in first_ids:
        if peer_id != node.id:  # so that truncation also waits for a member that starts late
            claim_for(node.journal, peer_id).close()


def write_new_file(path: Path, content: str | bytes, undo: contextlib.ExitStack, mode: int = 0o644) -> None:
    """Create a file that must not exist, and flush it."""
    with open(path, "xb", opener=lambda name, flags: os.open(name, flags, mode)) as file:
        undo.callback(path.unlink, missing_ok=True)
        file.write(content.encode() if isinstance(content, str) else content)
        file.flush()
        os.fsync(file.fileno())


def _remove_if_empty(folder: Path) -> None:
    with contextlib.suppress(OSError):
        folder.rmdir()

"""Adds, removes and replaces the members of a running cluster, and edits its cluster file to match.

The file is changed last, so a call that fails or is interrupted can be repeated. The errors are those of
`seriatim.cluster.operations`, and ConfigError.
"""

import contextlib
import itertools
import shutil
import tomllib
from dataclasses import replace as replace_fields
from pathlib import Path

from seriatim.cluster.addresses import AddressPlan, Settings
from seriatim.cluster.certificates import issue
from seriatim.cluster.config import ClusterConfig, MemberConfig, load_cluster
from seriatim.cluster.file_edit import check_text, read_text, replace_file, table_text, without_member
from seriatim.cluster.init import member_folder, member_paths, own_driver, write_identity
from seriatim.cluster.operations import TIMEOUT_S, LeaderClient, transfer
from seriatim.cluster.status import Status
from seriatim.errors import ConfigError
from seriatim.journal import SEGMENT_BYTES, JournalError, Meta
from seriatim.journal.member import MEMBER_WAL_BYTES, create_member_journal
from seriatim.schemas import SCHEMA
from seriatim.schemas.dynamic import bundled_ir


def add(file: Path, plan: AddressPlan, ca_key: Path, *, timeout_s: float = TIMEOUT_S) -> MemberConfig:
    """Create the directory `member-ID` beside the cluster file, and add that member as a learner. `plan` is for one
    member, which gets a recorder and a publisher if the others have them.
    """
    cluster = load_cluster(file)
    return _join(file, cluster, _plan_addresses(cluster, plan), ca_key, replaced_id=None, timeout_s=timeout_s)


def replace(
    file: Path, member_id: int, plan: AddressPlan | None, ca_key: Path, *, timeout_s: float = TIMEOUT_S
) -> MemberConfig:
    """Remove a member, and add one with a new id. Without a `plan` that has the old one's addresses.

    The removal comes first, because a member that is down only raises the majority while it counts as a voter.
    """
    cluster = load_cluster(file)
    old = cluster.member(member_id)
    if plan is None:
        tables = tomllib.loads(read_text(file))["member"]
        settings = next(table for name, table in tables.items() if int(name) == member_id)
    else:
        others = tuple(member for member in cluster.members if member is not old)
        settings = _plan_addresses(replace_fields(cluster, members=others or cluster.members), plan)
    return _join(file, cluster, settings, ca_key, replaced_id=member_id, timeout_s=timeout_s)


def remove(file: Path, member_id: int, *, timeout_s: float = TIMEOUT_S) -> Status:
    """Remove a member from the cluster and its file; a leader hands over first. Return the leader's status."""
    cluster = load_cluster(file)
    client = LeaderClient(cluster, timeout_s)
    if member_id not in _members(client.status()):
        cluster.member(member_id)
    if len(cluster.members) == 1 and cluster.members[0].id == member_id:
        raise ConfigError(f"member {member_id} is the only one in {file}")
    text = without_member(file, member_id)
    leader = _leave(cluster, client, member_id, timeout_s)
    replace_file(file, text)
    return leader


def _members(leader: Status) -> set[int]:
    return {*leader["voters"], *leader["learners"]}


def _leave(cluster: ClusterConfig, client: LeaderClient, member_id: int, timeout_s: float) -> Status:
    if client.status()["id"] == member_id:
        transfer(cluster, timeout_s=timeout_s)
    return client.carry_out(
        "remove", member_id, lambda leader: member_id not in _members(leader) and leader["membership_committed"]
    )


def _join(
    file: Path, cluster: ClusterConfig, settings: Settings, ca_key: Path, *, replaced_id: int | None, timeout_s: float
) -> MemberConfig:
    client = LeaderClient(cluster, timeout_s)
    member_id = _next_id(file, cluster, client.status())
    table = settings | member_paths(member_id)
    if "aeron-dir" not in table and any(member.aeron_dir for member in cluster.members):
        host = str(table["peer"]).rpartition(":")[0]
        if any(member.peer.rpartition(":")[0] == host for member in cluster.members):
            table["aeron-dir"] = own_driver(cluster.cluster_id, member_id)
    others = read_text(file) if replaced_id is None else without_member(file, replaced_id)
    text = f"{others.rstrip()}\n\n{table_text(f'member.{member_id}', table)}"
    member = check_text(file, text).member(member_id)
    if not _is_created(member.journal, cluster, member_id):
        _create(cluster, member, ca_key)
    if replaced_id is not None:
        _leave(cluster, client, replaced_id, timeout_s)
    client.carry_out("add", member_id, lambda leader: member_id in _members(leader) and leader["membership_committed"])
    replace_file(file, text)
    return member


def _plan_addresses(cluster: ClusterConfig, plan: AddressPlan) -> Settings:
    """Default ports count up past those in use. A port that the operator has named is taken as it is."""
    if not plan.hosts and not all(member.address[0].startswith("127.") for member in cluster.members):
        raise ConfigError("name the new member's host, with --host")
    plan = replace_fields(
        plan,
        nodes=1,
        with_recorders=any(member.recorder for member in cluster.members),
        with_publishers=any(member.market_channel for member in cluster.members),
    )
    named = {*plan.peer_ports, *plan.ingress_ports, *plan.recorder_ports, *plan.publisher_ports}
    return plan.settings({(host, port) for host, port in cluster.addresses() if port not in named})[0]


def _next_id(file: Path, cluster: ClusterConfig, leader: Status) -> int:
    """An id that no member has had, or that of a learner whose addition from this file was interrupted."""
    listed = {node.id for node in cluster.nodes}
    unlisted = sorted(_members(leader) - listed)
    if not unlisted:
        first = max(leader["last_id"], *(member.id for member in cluster.members)) + 1
        return next(member_id for member_id in itertools.count(first) if member_id not in listed)
    member_id, journal = unlisted[0], file.parent / member_folder(unlisted[0]) / "journal"
    if unlisted == [leader["last_id"]] and member_id in leader["learners"] and _is_created(journal, cluster, member_id):
        return member_id
    raise ConfigError(
        f"the cluster has a member {member_id} that {file} lacks; use the current cluster file, or remove that member"
    )


def _is_created(journal: Path, cluster: ClusterConfig, member_id: int) -> bool:
    """True if an earlier call has completed the member's directory, of which the journal's meta is the last file."""
    with contextlib.suppress(JournalError), Meta(journal) as meta:
        return (meta.cluster_id, meta.node_id) == (cluster.cluster_id, member_id)
    return False


def _create(cluster: ClusterConfig, member: MemberConfig, ca_key: Path) -> None:
    folder = member.key.parent
    identity = issue(cluster.cluster_id, member.id, cluster.ca, ca_key)
    if folder.exists():
        raise ConfigError(f"{folder} already exists, and is never overwritten; move it away, and try again")
    segment_bytes, wal_bytes = _sizes(cluster)
    with contextlib.ExitStack() as undo:
        undo.callback(shutil.rmtree, folder, ignore_errors=True)
        write_identity(member, identity, undo)
        create_member_journal(
            member.journal,
            cluster_id=cluster.cluster_id,
            member_id=member.id,
            members=(),
            schema_ir=bundled_ir(),
            schema_version=SCHEMA.version,
            segment_bytes=segment_bytes,
            wal_bytes=wal_bytes,
        )
        undo.pop_all()


def _sizes(cluster: ClusterConfig) -> tuple[int, int]:
    """The sizes of segments and write-ahead log: those of a member on this machine, or else the defaults."""
    for member in cluster.members:
        with contextlib.suppress(JournalError, OSError), Meta(member.journal) as meta:
            return meta.segment_bytes, meta.wal_bytes
    return SEGMENT_BYTES, MEMBER_WAL_BYTES

"""Adds, removes and replaces the members of a running cluster, and edits its cluster file to match.

The file is changed last, so a call that fails or is interrupted can be repeated. The errors are those of
`seriatim.cluster.admin.operations`, and ConfigError.
"""

import contextlib
import itertools
import shutil
import tomllib
from dataclasses import replace as replace_fields
from pathlib import Path

from seriatim._common.text_files import read_text
from seriatim.cluster.admin.addresses import AddressPlan, Settings
from seriatim.cluster.admin.file_edit import check_text, editing, replace_file, table_text, without_node
from seriatim.cluster.admin.init import create_journal, member_driver_name, member_folder, member_paths, write_identity
from seriatim.cluster.admin.operations import (
    TIMEOUT_S,
    LeaderClient,
    check_not_sole_voter,
    check_replaceable,
    leave,
    member_ids,
)
from seriatim.cluster.certificates import issue
from seriatim.cluster.config import ClusterConfig, MemberConfig
from seriatim.cluster.status import Status
from seriatim.errors import ConfigError, NoAnswer, OperationIncomplete, OperationRefused
from seriatim.journal import SEGMENT_BYTES, JournalError, Meta
from seriatim.journal.member import MEMBER_WAL_BYTES


def add(file: Path, plan: AddressPlan, ca_key: Path, *, timeout_s: float = TIMEOUT_S) -> MemberConfig:
    """Create the directory `member-ID` beside the cluster file, and add that member as a learner. `plan` is for one
    member, which gets a recorder and a publisher if the others have them.
    """
    with editing(file) as cluster:
        return _join(file, cluster, _plan_addresses(cluster, plan), ca_key, replaced_id=None, timeout_s=timeout_s)


def replace(
    file: Path, member_id: int, plan: AddressPlan | None, ca_key: Path, *, timeout_s: float = TIMEOUT_S
) -> MemberConfig:
    """Remove a member, and add one with a new id. Without a `plan`, the new one takes the old one's addresses.

    The removal comes first, because a voter that is down still counts towards the quorum size.
    Raises OperationIncomplete if the addition then fails.
    """
    with editing(file) as cluster:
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
    with editing(file) as cluster:
        client = LeaderClient(cluster, timeout_s)
        if member_id not in member_ids(leader := client.status()):
            cluster.member(member_id)  # raises if the file does not list it either
        if unlisted := _unlisted(cluster, leader) - {member_id}:
            raise _outdated(file, min(unlisted))
        check_not_sole_voter(leader, member_id)
        text = without_node(file, read_text(file), "member", member_id)
        leader = leave(client, member_id)
        replace_file(file, text)
    return leader


def _unlisted(cluster: ClusterConfig, leader: Status) -> set[int]:
    return member_ids(leader) - {member.id for member in cluster.members}


def _outdated(file: Path, member_id: int) -> ConfigError:
    return ConfigError(
        f"the cluster has a member {member_id} that {file} lacks; use the current cluster file, or remove that member"
    )


def _join(
    file: Path, cluster: ClusterConfig, settings: Settings, ca_key: Path, *, replaced_id: int | None, timeout_s: float
) -> MemberConfig:
    client = LeaderClient(cluster, timeout_s)
    member_id = _next_id(file, cluster, leader := client.status())
    if replaced_id is not None:
        check_replaceable(leader, replaced_id, member_id)
    others = read_text(file) if replaced_id is None else without_node(file, read_text(file), "member", replaced_id)
    text = f"{others.rstrip()}\n\n{table_text(f'member.{member_id}', _table(cluster, member_id, settings))}"
    member = check_text(file, text).member(member_id)
    if not _is_created(member.journal, cluster, member_id):
        _create(cluster, member, ca_key)

    def is_added(leader: Status) -> bool:
        return member_id in member_ids(leader) and leader["membership_committed"]

    was_added, is_removed = member_id in member_ids(leader), False
    try:
        if replaced_id is not None:
            leave(client, replaced_id)
            is_removed = True
        client.execute("add", member_id, is_added, was_accepted=was_added)
    except (OperationRefused, NoAnswer) as error:
        was_requested = isinstance(error, NoAnswer) and (is_removed or replaced_id is None)
        if not (was_added or was_requested):
            # A retry would otherwise mistake a member that another command has added for this one.
            shutil.rmtree(member.key.parent)
        if is_removed:
            raise OperationIncomplete(
                f"member {replaced_id} was removed, but adding its replacement failed: {error}. Run this command "
                "again to resume"
            ) from error
        raise
    replace_file(file, text)
    return member


def _table(cluster: ClusterConfig, member_id: int, settings: Settings) -> Settings:
    """The new member's table. It gets its own media driver if another member on its machine has one."""
    host = str(settings["peer"]).rpartition(":")[0]
    is_shared = any(member.aeron_dir and member.peer.rpartition(":")[0] == host for member in cluster.members)
    driver = {"aeron-dir": member_driver_name(cluster.cluster_id, member_id)} if is_shared else {}
    return settings | member_paths(member_id) | ({} if "aeron-dir" in settings else driver)


def _plan_addresses(cluster: ClusterConfig, plan: AddressPlan) -> Settings:
    """The new member's addresses. Default ports are incremented past those in use; explicit ones are kept."""
    if not plan.hosts and not all(member.address[0].startswith("127.") for member in cluster.members):
        raise ConfigError("name the new member's host, with --host")
    plan = replace_fields(
        plan,
        nodes=1,
        with_recorders=any(member.recorder for member in cluster.members),
        with_publishers=any(member.market_channel for member in cluster.members),
    )
    explicit_ports = {*plan.peer_ports, *plan.ingress_ports, *plan.recorder_ports, *plan.publisher_ports}
    return plan.settings({(host, port) for host, port in cluster.addresses() if port not in explicit_ports})[0]


def _next_id(file: Path, cluster: ClusterConfig, leader: Status) -> int:
    """An id that no member has had, or that of a learner whose addition from this file was interrupted."""
    listed = {node.id for node in cluster.nodes}
    unlisted = sorted(_unlisted(cluster, leader))
    if not unlisted:
        first = max(leader["last_id"], *(member.id for member in cluster.members)) + 1
        return next(member_id for member_id in itertools.count(first) if member_id not in listed)
    member_id, journal = unlisted[0], file.parent / member_folder(unlisted[0]) / "journal"
    if unlisted == [leader["last_id"]] and member_id in leader["learners"] and _is_created(journal, cluster, member_id):
        return member_id
    raise _outdated(file, member_id)


def _is_created(journal: Path, cluster: ClusterConfig, member_id: int) -> bool:
    """True if an earlier call has completed the member's directory. The journal's metadata is written last."""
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
        create_journal(cluster, member, segment_bytes=segment_bytes, wal_bytes=wal_bytes)
        undo.pop_all()


def _sizes(cluster: ClusterConfig) -> tuple[int, int]:
    """The segment and write-ahead log sizes of a member on this machine, or else the defaults."""
    for member in cluster.members:
        with contextlib.suppress(JournalError, OSError), Meta(member.journal) as meta:
            return meta.segment_bytes, meta.wal_bytes
    return SEGMENT_BYTES, MEMBER_WAL_BYTES

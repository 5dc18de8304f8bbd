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
from typing import NamedTuple

from seriatim._common.text_files import read_text
from seriatim.cluster.access import (
    ClusterAccess,
    KeyRefused,
)
from seriatim.cluster.admin.addresses import AddressPlan, Settings
from seriatim.cluster.admin.file_edit import check_text, editing, is_writable, replace_file, table_text, without_node
from seriatim.cluster.admin.init import create_journal, member_driver_name, member_folder, member_paths, write_identity
from seriatim.cluster.admin.operations import (
    TIMEOUT_S,
    LeaderClient,
    check_not_sole_voter,
    check_replaceable,
    leave,
    member_ids,
)
from seriatim.cluster.authority.new_nodes import new_identity
from seriatim.cluster.certificates import Identity
from seriatim.cluster.config import ClusterConfig, MemberConfig, StandbyConfig
from seriatim.cluster.resolution import check_distinct_sockets
from seriatim.cluster.settings.addresses.entries import Nodes, last_revision, listed_nodes
from seriatim.cluster.settings.addresses.text import file_revision, updated
from seriatim.cluster.settings.table import SETTINGS_LOGIC_VERSION, SettingsNotHeld
from seriatim.cluster.status import Status
from seriatim.errors import ConfigError, NoAnswer, OperationIncomplete, OperationRefused
from seriatim.journal import SEGMENT_BYTES, JournalError, Meta
from seriatim.journal.member import MEMBER_WAL_BYTES


class Added(NamedTuple):
    """A new member or standby."""

    node: MemberConfig | StandbyConfig
    is_recorded: bool
    """False if the members learn of it only from a copy of the cluster file."""


def add(
    file: Path, plan: AddressPlan, ca_key: Path | None, *, certificate: Path | None = None, timeout_s: float = TIMEOUT_S
) -> Added:
    """Create the directory `member-ID` beside the cluster file, and add that member as a learner. `plan` is for one
    member, which gets a recorder and a publisher if the others have them. See `new_identity` for its certificate.
    """
    with editing(file) as cluster:
        client = LeaderClient(ClusterAccess(cluster).learn(), timeout_s)
        return _join(file, client, _plan_addresses(client.access.cluster, plan), (ca_key, certificate), None)


def replace(
    file: Path,
    member_id: int,
    plan: AddressPlan | None,
    ca_key: Path | None,
    *,
    certificate: Path | None = None,
    timeout_s: float = TIMEOUT_S,
) -> Added:
    """Remove a member, and add one with a new id. Without a `plan`, the new one takes the old one's addresses.

    The removal comes first, because a voter that is down still counts towards the quorum size.
    Raises OperationIncomplete if the addition then fails.
    """
    with editing(file) as listed:
        (access := ClusterAccess(listed)).avoid_key_of(member_id)
        cluster, entry = access.learn().cluster, access.held.get(member_id, {"addresses": {}})
        if "ingress" not in entry["addresses"] or entry.get("is_replaced"):
            cluster.member(member_id)  # raises if the file does not list it either
        if plan is None:
            tables = tomllib.loads(read_text(file))["member"]
            settings = next((it for name, it in tables.items() if int(name) == member_id), {}) | entry["addresses"]
        else:
            others = tuple(member for member in cluster.members if member.id != member_id)
            settings = _plan_addresses(replace_fields(cluster, members=others or cluster.members), plan)
        return _join(file, LeaderClient(access, timeout_s), settings, (ca_key, certificate), member_id)


def remove(access: ClusterAccess, node_id: int, *, timeout_s: float = TIMEOUT_S) -> Status:
    """Remove a member or standby from the cluster and its file. A leader hands over. Return the leader's status."""
    access.avoid_key_of(node_id)
    client, file = LeaderClient(access, timeout_s), access.cluster.file
    with editing(file) if file else contextlib.nullcontext():
        leader = client.status()
        if node_id not in {*member_ids(leader), *access.held}:
            access.cluster.node(node_id)  # raises if the file does not list it either
        check_not_sole_voter(leader, node_id)
        if leader["logic_version"] < SETTINGS_LOGIC_VERSION:
            return _remove_by_file(client, leader, node_id)
        leader = leave(client, node_id)
        client.call("remove node", id=node_id)
        with contextlib.suppress(ConfigError, OSError):  # an outdated file has no effect
            if file and is_writable(file):
                text = without_node(file, read_text(file), "member", node_id)
                replace_file(file, without_node(file, text, "standby", node_id))
    return leader


def current_text(file: Path, access: ClusterAccess) -> str:
    """The text of a cluster file, with the addresses that `access` has learned."""
    text = read_text(file)
    return updated(file, text, listed_nodes(access.cluster), max(last_revision(access.held), file_revision(text)))


def record(client: LeaderClient, cluster: ClusterConfig, node_id: int, replaced_id: int | None = None) -> Added:
    """Pass the addresses of a new node in `cluster` to the leader, if its log holds settings."""
    with contextlib.suppress(NoAnswer, KeyRefused):
        if client.access.held:
            client.call("record node", id=node_id, replaces=replaced_id, **listed_nodes(cluster)[node_id])
            return Added(cluster.node(node_id), is_recorded=True)
    return Added(cluster.node(node_id), is_recorded=False)


def _remove_by_file(client: LeaderClient, leader: Status, node_id: int) -> Status:
    cluster = client.access.cluster
    if (file := cluster.file) is None or any(standby.id == node_id for standby in cluster.standbys):
        raise SettingsNotHeld("until `seriatim cluster upgrade`, this removes only members, and needs the cluster file")
    if unlisted := _unlisted(cluster, leader) - {node_id}:
        raise _outdated(file, min(unlisted))
    text = without_node(file, read_text(file), "member", node_id)
    leader = leave(client, node_id)
    replace_file(file, text)
    return leader


def _unlisted(cluster: ClusterConfig, leader: Status) -> set[int]:
    return member_ids(leader) - {member.id for member in cluster.members}


def _outdated(file: Path, member_id: int) -> ConfigError:
    return ConfigError(
        f"the cluster has a member {member_id} that {file} lacks; use the current cluster file, or remove that member"
    )


def _join(
    file: Path,
    client: LeaderClient,
    settings: Settings,
    signing: tuple[Path | None, Path | None],
    replaced_id: int | None,
) -> Added:
    leader = client.status()
    cluster = client.access.learn().cluster  # there may have been no leader before
    member_id, others = _next_id(file, cluster, leader, client.access.held), current_text(file, client.access)
    if replaced_id is not None:
        check_replaceable(leader, replaced_id, member_id)
        others = without_node(file, others, "member", replaced_id)
    text = f"{others.rstrip()}\n\n{table_text(f'member.{member_id}', _table(cluster, member_id, settings))}"
    check_distinct_sockets(planned := check_text(file, text), [member_id])
    member = planned.member(member_id)
    if not _is_created(member.journal, cluster, member_id):
        _create(cluster, member, new_identity(cluster, member_id, *signing))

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
    return record(client, check_text(file, text), member_id, replaced_id)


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


def _next_id(file: Path, cluster: ClusterConfig, leader: Status, held: Nodes) -> int:
    """An id that no member has had, or that of a learner whose addition from this file was interrupted."""
    listed = {node.id for node in cluster.nodes} | held.keys()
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


def _create(cluster: ClusterConfig, member: MemberConfig, identity: Identity) -> None:
    folder = member.key.parent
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

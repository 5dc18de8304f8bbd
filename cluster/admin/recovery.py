"""Continues a cluster that has lost its majority, from the journal of one surviving member or standby.

That journal becomes a backup with its whole write-ahead log. A single node opens a generation in it and halts trading.
A new cluster then continues the journal, with a new certificate authority, new member ids and new addresses.
"""

import json
import threading
from collections.abc import Iterator
from concurrent.futures import ThreadPoolExecutor
from dataclasses import dataclass, replace
from pathlib import Path
from typing import Any

from seriatim._common.ports import LOOPBACK
from seriatim.cluster.admin.addresses import AddressPlan
from seriatim.cluster.admin.from_journal import INTERRUPTED, Conversion, first_free_id
from seriatim.cluster.admin.generation import replayed_instruments
from seriatim.cluster.admin.init import OPERATOR_KEY_FILE
from seriatim.cluster.certificates import TlsContext, tls_context
from seriatim.cluster.config import ClusterConfig, MemberConfig, StandbyConfig, check_size, load_cluster
from seriatim.cluster.hosts.create import FirstHost
from seriatim.cluster.peer_service.protocol import PeerError
from seriatim.cluster.peer_service.source import Source
from seriatim.cluster.settings.inherited import lost_revocations_warning
from seriatim.config import NodeConfig
from seriatim.errors import ConfigError, SeriatimError
from seriatim.journal import Meta
from seriatim.journal.conversion import commit_whole_log, convert_to_backup, whole_log_end
from seriatim.journal.format.position import Position
from seriatim.journal.member import MEMBER_WAL_BYTES
from seriatim.sequencer.node.conductor import open_writer

TIMEOUT_S = 5.0


class RecoveryRefused(SeriatimError):
    """The old cluster may still be able to run, another survivor has a longer log, or the recovery would fail."""


@dataclass(frozen=True, slots=True)
class Survivor:
    """Another member or standby that is still running."""

    name: str
    id: int
    status: dict[str, Any]
    end: Position | None
    """The end of its log, with the uncommitted blocks; None after an `error`."""
    error: str = ""


def recover_cluster(
    file: Path | str,
    plan: AddressPlan,
    *,
    survivor_id: int | None = None,
    key_file: Path | None = None,
    first_host: FirstHost | None = None,
    force: bool = False,
    dry_run: bool = False,
    timeout_s: float = TIMEOUT_S,
    wal_bytes: int = MEMBER_WAL_BYTES,
) -> dict[str, Any]:
    """Replace the cluster in `file` by one whose first member continues the journal of the stopped member or standby
    `survivor_id`, by default the one on this machine. Return the log ends of all survivors. With
    `first_host`, that member is the only one, by default on the survivor's host.

    The new cluster has recorders and publishers if the old one had. `force` overrides the objections, unless the
    recovery `would_fail`. `dry_run` makes the same checks, and only returns their result. Raises RecoveryRefused,
    ConfigError, `JournalError` and the errors of `Node`; a retry is safe.
    """
    file = Path(file).expanduser().absolute()
    if first_host is None:
        check_size(plan.nodes)
    old = load_cluster(file)
    own = _local_node(old) if survivor_id is None else old.node(survivor_id)
    plan = replace(
        plan,
        with_recorders=any(member.recorder for member in old.members),
        with_publishers=any(member.market_channel for member in old.members),
    )
    if first_host is not None:
        own_host = [] if own.address[0] == LOOPBACK else [own.address[0]]
        plan = replace(plan, nodes=1, hosts=plan.hosts or own_host, with_recorders=True)
    key_file = key_file or file.with_name(OPERATOR_KEY_FILE)
    with Conversion.open(file, own.journal, plan, key_file, first_host) as conversion:
        if (result := conversion.resume(dry_run=dry_run)) is not None:
            return result | {"objections": [], "would_fail": False} if dry_run else result
        is_member, can_vote = _check_survivor(old, own)
        kept = None if is_member else conversion.note().get("kept")
        end = Position(**kept["end"]) if kept else whole_log_end(own.journal)
        with Meta(own.journal) as meta:
            lost_index = meta.lost_blocks.last_index if meta.lost_blocks.exceed(end.term, end.index) else 0
        result = _survey(old, own, end, can_vote=can_vote and not lost_index, timeout_s=timeout_s)
        if lost_index:
            result["objections"].append(f"{_name(own)} may have acknowledged block {lost_index}, and cannot read it")
        if dry_run or force or not result["objections"]:
            objections, result["would_fail"] = _prepare(conversion, old, own, plan.nodes, wal_bytes)
            result["objections"] += objections
        result["warnings"] = [lost_revocations_warning(result["last_seq"]), *conversion.warnings]
        if dry_run:
            return result
        if result["would_fail"] or (result["objections"] and not force):
            advice = "" if result["would_fail"] else "; --force overrides this"
            raise RecoveryRefused(f"{'; '.join(result['objections'])}. Nothing was changed{advice}")
        kept = kept or _make_backup_in_place(own.journal, conversion.old_key, is_member=is_member)
        state = conversion.run_node(halt=True)
        result |= _end_fields(Position(**kept["end"]))
        result |= {"generation": state.generation, "halted_before": kept["halted"]}
        conversion.commit(result, wal_bytes, skips_terms=True)
    return result


def _prepare(
    conversion: Conversion, old: ClusterConfig, own: MemberConfig | StandbyConfig, nodes: int, wal_bytes: int
) -> tuple[list[str], bool]:
    """Take every step that leaves the journal unchanged. Return the objections, and whether a recovery would fail."""
    timeouts_ms = old.election_timeout_ns // 1_000_000, old.stall_timeout_ns // 1_000_000
    try:
        first_id = first_free_id(old, nodes)
        conversion.stage(first_id, timeouts_ms, wal_bytes, old.addresses(), own, require_tls=old.require_tls)
        damage = conversion.check(wal_bytes, runs_node=True, is_survivor=True)
    except ConfigError:
        raise
    except (SeriatimError, OSError) as error:
        return [f"the recovery would fail: {str(error).removesuffix('.')}"], True
    return [f"the history before its snapshot is damaged: {problem}" for problem in damage], False


def _local_node(cluster: ClusterConfig) -> MemberConfig | StandbyConfig:
    local = [node for node in cluster.nodes if node.journal.is_dir() and node.key.exists()]
    if len(local) != 1:
        raise ConfigError(f"this machine has the journals of {len(local)} members or standbys; choose one with --from")
    return local[0]


def _check_survivor(cluster: ClusterConfig, own: MemberConfig | StandbyConfig) -> tuple[bool, bool]:
    """Return whether the journal is still a member's or standby's, and whether it could still vote."""
    with Meta(own.journal) as meta:
        if meta.cluster_id != cluster.cluster_id or (meta.is_member and meta.node_id != own.id):
            raise ConfigError(f"the journal in {own.journal} does not belong to this cluster's {_name(own)}")
        return meta.is_member, meta.is_member and not meta.is_standby and meta.unfit_reason is None


def _survey(
    cluster: ClusterConfig, own: MemberConfig | StandbyConfig, end: Position, *, can_vote: bool, timeout_s: float
) -> dict[str, Any]:
    """Compare the log that ends at `end` with the logs of the other running members and standbys."""
    tls = tls_context(own.certificate, own.key, cluster.ca, is_server=False)
    others = [node for node in cluster.nodes if node is not own]
    with ThreadPoolExecutor(len(cluster.nodes)) as pool:
        responses = list(pool.map(lambda node: _query(cluster, node, tls, timeout_s), others))
    survivors = [survivor for survivor in responses if survivor is not None]
    objections = _liveness_objections(cluster, survivors, {own.id} if can_vote else set())
    return {
        "survivor": _name(own),
        **_end_fields(end),
        "others": [{"name": each.name} | _end_fields(each.end) for each in survivors if each.end is not None],
        "unreachable": [_name(node) for node, response in zip(others, responses, strict=True) if response is None],
        "objections": objections or list(_log_objections(survivors, end)),
        "would_fail": False,
    }


def _query(
    cluster: ClusterConfig, node: MemberConfig | StandbyConfig, tls: TlsContext, timeout_s: float
) -> Survivor | None:
    try:
        source = Source(cluster, node.id, tls, timeout_s, threading.Event())
    except PeerError:
        return None
    status: dict[str, Any] = {}
    with source:
        try:
            status = source.status()
            return Survivor(_name(node), node.id, status, source.log_end())
        except PeerError as error:
            return Survivor(_name(node), node.id, status, None, str(error))


def _liveness_objections(cluster: ClusterConfig, survivors: list[Survivor], own_vote: set[int]) -> list[str]:
    statuses = [survivor.status for survivor in survivors]
    if leader := next(_live_leaders(survivors), None):
        return [f"the cluster still has a leader, member {leader}"]
    newest = max(statuses, key=lambda status: status.get("commit", -1), default={})
    voters = set(newest.get("voters") or (member.id for member in cluster.members))
    available = sorted(voters & {*own_vote, *(each.id for each in survivors if not each.status.get("lost_index"))})
    if 2 * len(available) > len(voters):
        return [f"members {', '.join(map(str, available))} are a majority: run them instead, which loses nothing"]
    return []


def _live_leaders(survivors: list[Survivor]) -> Iterator[int]:
    """The ids of the leaders that are known to run. A survivor's report is not enough: a learner or a member that
    is catching up may still name a former leader.
    """
    reporting = {survivor.id for survivor in survivors if "role" in survivor.status}
    for survivor in survivors:
        leader = survivor.status.get("leader")
        connected = {peer["id"] for peer in survivor.status.get("peers", ()) if peer["connected"]}
        if leader in {survivor.id} | (connected - reporting):
            yield survivor.status["leader"]


def _log_objections(survivors: list[Survivor], end: Position) -> Iterator[str]:
    """An objection for each survivor whose log is unreadable or newer (by last term, then length, as in Raft)."""
    for survivor in survivors:
        if survivor.end is None:
            yield f"{survivor.name} is running, but its log cannot be compared: {survivor.error}"
        elif (survivor.end.term, survivor.end.index) > (end.term, end.index):
            yield f"{survivor.name} has a newer log, through seq {survivor.end.next_seq - 1}: recover on its machine"


def _make_backup_in_place(journal: Path, key: bytes, *, is_member: bool) -> dict[str, Any]:
    """Convert the journal to a backup. Return the end of the old history and the instruments that were halted there.
    Both are stored in the journal, because a retry cannot derive them once commands have been appended.
    """
    with Meta(journal) as meta:
        config = NodeConfig(journal=journal, key=key, segment_bytes=meta.segment_bytes)
    with open_writer(config) as writer:
        if is_member:
            commit_whole_log(writer, INTERRUPTED)
        end = writer.position
    instruments = replayed_instruments(journal, key)[1]
    kept = {
        "end": {"index": end.index, "next_seq": end.next_seq, "term": end.term, "time_ns": end.time_ns},
        "halted": [instrument.terms.symbol for instrument in instruments if instrument.under_halt is not None],
    }
    convert_to_backup(journal, json.dumps({"kept": kept}).encode())
    return kept


def _end_fields(end: Position) -> dict[str, int]:
    return {"last_seq": end.next_seq - 1, "last_time_ns": end.time_ns}


def _name(node: MemberConfig | StandbyConfig) -> str:
    return f"{'standby' if isinstance(node, StandbyConfig) else 'member'} {node.id}"

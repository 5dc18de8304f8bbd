"""Queries the status of a cluster's members, through their peer services."""

import os
import threading
from collections.abc import Sequence
from concurrent.futures import ThreadPoolExecutor
from contextlib import suppress
from operator import itemgetter
from typing import Any

from seriatim.cluster.certificates import tls_context
from seriatim.cluster.config import ClusterConfig, MemberConfig, StandbyConfig
from seriatim.cluster.peer_service.protocol import AuthenticationFailed, PeerError
from seriatim.cluster.peer_service.source import Source
from seriatim.cluster.peer_service.tls import PeerTls
from seriatim.cluster.settings.addresses.entries import REMOVED, nodes_of
from seriatim.cluster.settings.store import SettingsStore
from seriatim.errors import ConfigError, SeriatimError

TIMEOUT_S = 2.0
STALE_MS = 2_000
"""A running member whose status is older than this is paused or hung, even though its peer service responds."""
LEADER, NO_LEADER, CANNOT_CONNECT, KEY_REFUSED = "leader", "no leader", "cannot connect", "key refused"

Status = dict[str, Any]


def local_tls(cluster: ClusterConfig, nodes: Sequence[MemberConfig | StandbyConfig]) -> PeerTls:
    """A TLS client context using the first readable key among `nodes`. Raises ConfigError if there is none."""
    if not (owners := [node for node in nodes if os.access(node.key, os.R_OK)]):
        raise ConfigError(
            f"this needs a member's key, such as {cluster.members[0].key}, and none can be read; run it on a member's "
            "machine, as that member's user, or name the operator's key with --key-file"
        )
    stored = [nodes_of(SettingsStore(node.journal).read_core()) for node in owners] if owners[1:] else []
    removed = {node_id for held in stored for node_id, entry in held.items() if entry["kind"] == REMOVED}
    own = min(owners, key=lambda node: node.id in removed)  # an outdated file may still list one
    return tls_context(own.certificate, own.key, cluster.ca, is_server=False)


def serving_leader(members: Sequence[Status]) -> Status | None:
    """The status of the member that serves clients in the highest reported term, if there is one."""
    term = max((member.get("term", 0) for member in members), default=0)
    serving = (member for member in members if member.get("state") == "running" and member.get("serving"))
    return next((member for member in serving if member["term"] == term), None)


def query_members(
    cluster: ClusterConfig, ids: Sequence[int], tls: PeerTls, timeout_s: float, *, with_hosts: bool = False
) -> list[Status]:
    """Query these members or standbys in parallel. A failed query yields `responds: False`, an `error`, and whether
    the key was `refused`.
    """

    def query(member_id: int) -> Status:
        identity = {"id": member_id, "peer": cluster.node(member_id).peer}
        try:
            with Source(cluster, member_id, tls, timeout_s, threading.Event()) as source:
                status = source.status()
                if with_hosts and status["age_ms"] <= STALE_MS:
                    source.timeout_s = min(timeout_s, STALE_MS / 1e3)  # the node may have just been paused
                    with suppress(SeriatimError, PeerError):  # an earlier release has no such report
                        status["host"] = source.call("host")
        except PeerError as error:
            return identity | {
                "responds": False,
                "error": str(error),
                "refused": isinstance(error, AuthenticationFailed),
            }
        if status.get("state") == "running" and status["age_ms"] > STALE_MS:
            status["state"] = "stalled"
        return identity | {"responds": True} | status

    with ThreadPoolExecutor(len(ids)) as pool:
        return list(pool.map(query, ids))


def cluster_status(
    cluster: ClusterConfig, timeout_s: float = TIMEOUT_S, tls: PeerTls | None = None, *, with_hosts: bool = False
) -> Status:
    """The leader, the highest term, and each member's and standby's status with its lag behind the most advanced.

    Without `tls` it uses the first member's or standby's key that this user can read, or raises ConfigError.
    """
    tls = tls or local_tls(cluster, cluster.nodes)
    nodes = query_members(cluster, [node.id for node in cluster.nodes], tls, timeout_s, with_hosts=with_hosts)
    count = len(cluster.members)
    return {"cluster_id": cluster.cluster_id.hex()} | summarize(nodes[:count], nodes[count:])


def summarize(members: list[Status], standbys: list[Status]) -> Status:
    """The status of a cluster whose nodes have given these responses."""
    reports = [member for member in members if "term" in member]
    term, commit, seq = (max((report[key] for report in reports), default=0) for key in ("term", "commit", "seq"))
    for report in reports:
        report |= {"lag_blocks": commit - report["commit"], "lag_commands": seq - report["seq"]}
    for standby in standbys:
        if "seq" in standby:  # a standby that is cut off from the members does not know its whole lag
            standby["lag_commands"] = max(standby["lag_commands"], seq - standby["seq"])
    leaders = (report for report in reports if (report["role"], report["state"]) == (LEADER, "running"))
    leader = next((report["id"] for report in leaders if report["term"] == term), None)
    summary: Status = {"outcome": LEADER if leader else _why_no_leader(members, term), "leader": leader, "term": term}
    newest = max(reports, key=lambda report: report["membership_version"], default={"voters": [], "learners": []})
    summary |= {"voters": newest["voters"], "learners": newest["learners"]}
    summary["logic_version"] = max((report["logic_version"] for report in reports), default=None)
    summary["settings_revision"] = max((report.get("settings_revision", 0) for report in reports), default=0)
    reported = (each for member in members for each in member.get("host", {}).pop("remote_gateways", ()))
    gateways = sorted(reported, key=itemgetter("revision"))
    summary["gateways"] = sorted({each["id"]: each for each in gateways}.values(), key=itemgetter("host", "kind"))
    return summary | {"members": members, "standbys": standbys}


def _why_no_leader(members: list[Status], term: int) -> str:
    """There may be a leader if no member was reached, or if one is connected to a leader that was not."""
    unreached = [member for member in members if not member["responds"]]
    if len(unreached) < len(members):
        running = (member for member in members if member.get("state") == "running" and member["term"] == term)
        followed = {
            it["id"] for each in running for it in each["peers"] if it["connected"] and it["id"] == each["leader"]
        }
        if not (unreached := [member for member in unreached if member["id"] in followed]):
            return NO_LEADER
    return KEY_REFUSED if any(member["refused"] for member in unreached) else CANNOT_CONNECT

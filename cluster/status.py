"""Queries the status of a cluster's members, through their peer services."""

import os
import threading
from collections.abc import Sequence
from concurrent.futures import ThreadPoolExecutor
from typing import Any

from seriatim.cluster.certificates import tls_context
from seriatim.cluster.config import ClusterConfig, MemberConfig, StandbyConfig
from seriatim.cluster.peer_service.protocol import PeerError
from seriatim.cluster.peer_service.source import Source
from seriatim.cluster.peer_service.tls import PeerTls
from seriatim.errors import ConfigError

TIMEOUT_S = 2.0
STALE_MS = 2_000
"""A running member whose status is older than this is paused or hung, even though its peer service responds."""
LEADER = "leader"

Status = dict[str, Any]


def local_tls(cluster: ClusterConfig, nodes: Sequence[MemberConfig | StandbyConfig]) -> PeerTls:
    """A TLS client context using the first readable key among `nodes`. Raises ConfigError if there is none."""
    own = next((node for node in nodes if os.access(node.key, os.R_OK)), None)
    if own is None:
        raise ConfigError(
            f"this needs a member's key, such as {cluster.members[0].key}, and none can be read; run it on a member's "
            "machine, as that member's user"
        )
    return tls_context(own.certificate, own.key, cluster.ca, is_server=False)


def serving_leader(members: Sequence[Status]) -> Status | None:
    """The status of the member that serves clients in the highest reported term, if there is one."""
    term = max((member.get("term", 0) for member in members), default=0)
    serving = (member for member in members if member.get("state") == "running" and member.get("serving"))
    return next((member for member in serving if member["term"] == term), None)


def query_members(cluster: ClusterConfig, ids: Sequence[int], tls: PeerTls, timeout_s: float) -> list[Status]:
    """Query these members or standbys in parallel. A failed query yields `responds: False` and an `error`."""

    def query(member_id: int) -> Status:
        identity = {"id": member_id, "peer": cluster.node(member_id).peer}
        try:
            with Source(cluster, member_id, tls, timeout_s, threading.Event()) as source:
                status = source.status()
        except PeerError as error:
            return identity | {"responds": False, "error": str(error)}
        if status.get("state") == "running" and status["age_ms"] > STALE_MS:
            status["state"] = "stalled"
        return identity | {"responds": True} | status

    with ThreadPoolExecutor(len(ids)) as pool:
        return list(pool.map(query, ids))


def cluster_status(cluster: ClusterConfig, timeout_s: float = TIMEOUT_S) -> Status:
    """The leader, the highest term, and each member's and standby's status with its lag behind the most advanced.

    Authenticates with the first member's or standby's key that this user can read. Raises ConfigError if there is none.
    """
    tls = local_tls(cluster, cluster.nodes)
    nodes = query_members(cluster, [node.id for node in cluster.nodes], tls, timeout_s)
    members, standbys = nodes[: len(cluster.members)], nodes[len(cluster.members) :]
    reports = [member for member in members if "term" in member]
    term, commit, seq = (max((report[key] for report in reports), default=0) for key in ("term", "commit", "seq"))
    for report in reports:
        report |= {"lag_blocks": commit - report["commit"], "lag_commands": seq - report["seq"]}
    for standby in standbys:
        if "seq" in standby:  # a standby that is cut off from the members does not know its whole lag
            standby["lag_commands"] = max(standby["lag_commands"], seq - standby["seq"])
    leaders = (report for report in reports if (report["role"], report["state"]) == (LEADER, "running"))
    leader = next((report["id"] for report in leaders if report["term"] == term), None)
    summary = {"cluster_id": cluster.cluster_id.hex(), "leader": leader, "term": term}
    newest = max(reports, key=lambda report: report["membership_version"], default={"voters": [], "learners": []})
    summary |= {"voters": newest["voters"], "learners": newest["learners"]}
    summary["logic_version"] = max((report["logic_version"] for report in reports), default=None)
    return summary | {"members": members, "standbys": standbys}

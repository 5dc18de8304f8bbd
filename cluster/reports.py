"""Turns a native member's progress into log lines, Aeron counters and the status that `cluster status` shows."""

from typing import Any

from seriatim._common.log import Log
from seriatim._core.member import Member
from seriatim.aeron import Aeron
from seriatim.cluster.config import ClusterConfig
from seriatim.metrics.counters import NODE, NODE_PARTS
from seriatim.schemas import MemberRole

log = Log("seriatim.node")

OWN_COUNTERS = (
    "member id",
    "cluster members",
    "term",
    "leader id",
    "is leader",
    "last index",
    "commit index",
    "checkpointed index",
    "wal used percent",
    "member healthy",
    "peer messages rejected",
    "peer messages unsent",
    "leadership transfers",
)
PEER_COUNTERS = ("peer connected", "peer commit index")
"""Each exists once per peer, with the label `peer`."""


class MemberReports:
    """The counters of one run of a member."""

    def __init__(self, aeron: Aeron, cluster: ClusterConfig, member_id: int) -> None:
        self._member_id, self._member_count = member_id, len(cluster.members)
        peer_ids = [member.id for member in cluster.members if member.id != member_id]
        peer_labels = [f"{name}{{peer={peer_id}}}" for peer_id in peer_ids for name in PEER_COUNTERS]
        self._own_counters = aeron.add_counters(NODE, list(OWN_COUNTERS), cluster.cluster_id)
        self._peer_counters = aeron.add_counters(NODE_PARTS, peer_labels, cluster.cluster_id)
        self._leader_commit: int | None = None
        self.is_in_sync = False
        """True if, at the last `publish`, the member led or had reached a commit index that its leader reported."""

    def publish(self, native: Member) -> dict[str, Any]:
        """Log the member's events, update the counters, and return its status."""
        _log_events(native)
        progress = native.progress()
        own, peers = progress["own"], progress["peers"]
        self.is_in_sync = self._has_reached_leader(own, peers) or progress["serving"]
        own_values = (
            *(self._member_id, self._member_count, own["term"], own["leader"], progress["serving"]),
            *(own["last_index"], own["commit"], own["checkpointed"], progress["wal_used_percent"], own["healthy"]),
            *(progress["rejected"], progress["unsent"], progress["transfers"]),
        )
        peer_values = [value for peer in peers for value in (peer["connected"], peer["commit"])]
        # There are no peers before the agent's first report.
        for counter, value in zip(self._own_counters + self._peer_counters, (*own_values, *peer_values), strict=False):
            counter.value = int(value)
        status_fields = ("term", "leader", "last_index", "commit", "checkpointed", "seq", "healthy")
        return {name: own[name] for name in status_fields} | {
            "id": self._member_id,
            "role": MemberRole(own["role"]).name.lower() if peers else "follower",
            "state_hash": format(own["state_hash"], "016x"),
            "state": "running",
            "peers": [{name: peer[name] for name in ("id", "connected", "checkpointed")} for peer in peers],
        }

    def _has_reached_leader(self, own: dict[str, Any], peers: list[dict[str, Any]]) -> bool:
        """Compares with an earlier report, because under load a follower is always a little behind the latest."""
        leader = next(
            (peer for peer in peers if peer["connected"] and peer["id"] == peer["leader"] == own["leader"]), None
        )
        if leader is None:
            self._leader_commit = None
            return False
        has_reached = own["commit"] >= (leader["commit"] if self._leader_commit is None else self._leader_commit)
        if has_reached or self._leader_commit is None:
            self._leader_commit = leader["commit"]
        return has_reached


def _log_events(native: Member) -> None:
    for is_warning, text, detail, term, leader in native.take_events():
        emit = log.warning if is_warning else log.info
        emit(text, term=term, leader=leader, **({"detail": detail} if detail else {}))

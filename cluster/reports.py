"""Turns a native member's progress into log lines, Aeron counters and the status that `cluster status` shows."""

import math
import time
from contextlib import suppress
from pathlib import Path
from typing import Any

from seriatim._common.log import Log
from seriatim._core.member import Member
from seriatim.aeron import Aeron, Counter
from seriatim.cluster.peer_addresses import FILE_LACKS_MEMBERS
from seriatim.journal import JournalError
from seriatim.journal.storage.recent import published_index
from seriatim.metrics.counters import NODE, NODE_PARTS
from seriatim.schemas import MemberRole

log = Log("seriatim.node")

OWN_COUNTERS = (
    "member id",
    "cluster members",
    "is voter",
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
"""Per-peer counters, distinguished by the label `peer`."""
OWN_FIELDS = ("term", "leader", "last_index", "commit", "checkpointed", "seq", "healthy", "logic_version_max")
CLUSTER_FIELDS = (
    "serving", "logic_version", "voters", "learners", "last_id", "membership_version", "membership_committed",
    "problem", "lost_index", "settings_revision",
)  # fmt: skip
PEER_FIELDS = ("id", "connected", "healthy", "checkpointed", "logic_version_max")
UNLISTED_S = 5.0
"""Time for a new member to fetch the addresses of those that have joined after it."""


class MemberReports:
    """Publishes the log events, counters and status of one run of a member."""

    def __init__(self, aeron: Aeron, cluster_id: bytes, member_id: int, journal: Path) -> None:
        self._journal, self._published = journal, 0
        self._aeron, self._cluster_id, self._member_id = aeron, cluster_id, member_id
        self._own_counters = aeron.add_counters(NODE, list(OWN_COUNTERS), cluster_id)
        self._peer_counters: dict[int, list[Counter]] = {}
        self._membership: tuple[list[int], list[int]] = ([], [])
        self._unlisted: list[int] = []
        self._warn_at = math.inf
        self._leader_commit: int | None = None
        self.enforced_revision = 0
        """The revision of the settings whose users the member accepted at the last `publish`."""
        self.is_in_sync = False
        """True if, at the last `publish`, the journal's readers could see a commit that the leader had reported."""

    def publish(self, native: Member) -> dict[str, Any]:
        """Log the member's events, update the counters, and return its status."""
        _log_events(native)
        progress = native.progress()
        own, members = progress["own"], {*progress["voters"], *progress["learners"]}
        peers = [peer for peer in progress["peers"] if peer["id"] in members]
        role, self.enforced_revision = self._role(progress), progress["enforced_revision"]
        self.is_in_sync = self._has_reached(own if progress["serving"] else _leader(own, peers)) and role != "removed"
        self._log_membership(progress, role, sorted(members - {self._member_id, *(peer["id"] for peer in peers)}))
        self._set_counters(progress, peers)
        status = {name: own[name] for name in OWN_FIELDS} | {name: progress[name] for name in CLUSTER_FIELDS}
        return status | {
            "id": self._member_id,
            "role": role,
            "state_hash": format(own["state_hash"], "016x"),
            "settings_digest": format(own["settings_digest"], "016x"),
            "state": "running",
            "peers": [_peer_status(peer) for peer in peers],
        }

    def _role(self, progress: dict[str, Any]) -> str:
        if self._member_id in progress["voters"]:
            return MemberRole(progress["own"]["role"]).name.lower()
        if self._member_id in progress["learners"]:
            return "learner"
        return "removed" if self._member_id <= progress["last_id"] else "joining"

    def _log_membership(self, progress: dict[str, Any], role: str, unlisted: list[int]) -> None:
        if (membership := (progress["voters"], progress["learners"])) != self._membership:
            self._membership = membership
            log.info("membership", voters=progress["voters"], learners=progress["learners"])
            if role == "removed":
                log.warning("this member has been removed from the cluster; stop it")
        if unlisted != self._unlisted:
            self._unlisted, self._warn_at = unlisted, time.monotonic() + UNLISTED_S
        if unlisted and time.monotonic() >= self._warn_at and not progress["settings_revision"]:
            self._warn_at = math.inf
            log.warning(FILE_LACKS_MEMBERS, members=unlisted)

    def _set_counters(self, progress: dict[str, Any], peers: list[dict[str, Any]]) -> None:
        own, voters = progress["own"], progress["voters"]
        own_values = (
            *(self._member_id, len(voters), self._member_id in voters, own["term"], own["leader"], progress["serving"]),
            *(own["last_index"], own["commit"], own["checkpointed"], progress["wal_used_percent"], own["healthy"]),
            *(progress["rejected"], progress["unsent"], progress["transfers"]),
        )
        for counter, value in zip(self._own_counters, own_values, strict=True):
            counter.value = int(value)
        for removed in self._peer_counters.keys() - {peer["id"] for peer in peers}:
            for counter in self._peer_counters.pop(removed):
                counter.close()
        for peer in peers:
            if peer["id"] not in self._peer_counters:
                labels = [f"{name}{{peer={peer['id']}}}" for name in PEER_COUNTERS]
                self._peer_counters[peer["id"]] = self._aeron.add_counters(NODE_PARTS, labels, self._cluster_id)
            connected, commit = self._peer_counters[peer["id"]]
            connected.value, commit.value = int(peer["connected"]), peer["commit"]

    def _has_reached(self, leader: dict[str, Any] | None) -> bool:
        """True if the journal shows a commit that the leader reported. Raft's commit index will not do: it advances
        while the disk hangs. It compares with an earlier report, because under load a journal trails the latest.
        """
        if leader is None:
            self._leader_commit = None
            return False
        commit = leader["commit"] if self._leader_commit is None else self._leader_commit
        if self._published < commit:
            with suppress(JournalError, OSError):
                self._published = published_index(self._journal)
        has_reached = self._published >= commit
        if has_reached or self._leader_commit is None:
            self._leader_commit = leader["commit"]
        return has_reached


def _peer_status(peer: dict[str, Any]) -> dict[str, Any]:
    return {name: peer[name] for name in PEER_FIELDS} | {"settings_digest": format(peer["settings_digest"], "016x")}


def _leader(own: dict[str, Any], peers: list[dict[str, Any]]) -> dict[str, Any] | None:
    return next((peer for peer in peers if peer["connected"] and peer["id"] == peer["leader"] == own["leader"]), None)


def _log_events(native: Member) -> None:
    for is_warning, text, detail, term, leader in native.take_events():
        emit = log.warning if is_warning else log.info
        emit(text, term=term, leader=leader, **({"detail": detail} if detail else {}))

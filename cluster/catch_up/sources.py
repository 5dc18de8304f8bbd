"""Carries out the steps of the planner (`cluster/src/catch_up.rs`), which decides what to copy from whom."""

import threading
import time
from collections.abc import Callable
from concurrent.futures import ThreadPoolExecutor
from typing import Literal, NamedTuple, Protocol

from seriatim._common.closeable import Closeable
from seriatim._common.throttled_log import ThrottledLog
from seriatim._core.catch_up import CopyPlanner
from seriatim.cluster.certificates import tls_context
from seriatim.cluster.config import MEMBERS_MAX, ClusterConfig
from seriatim.cluster.peer_service.protocol import BATCH_BYTES, ChainConflict, Fields, NotSupplied, PeerError
from seriatim.cluster.peer_service.source import Inventory, Source, Stopped
from seriatim.errors import MemberUnfit
from seriatim.journal.format.layout import scan

STALL_S = 3.0
"""Time without progress after which a source is abandoned."""
RETRY_S = 0.2
"""Pause after all sources were tried."""
SNAPSHOT_DELAY_S = 10.0
"""Time to wait for an unreachable member that may still have the next block. After that a snapshot is copied
instead, which leaves a gap in this member's history.
"""
REJOIN_S = 15.0
"""Time without progress after which a catch-up ends. The others may need the member's vote to commit its next block."""
POLL_S = 0.1
"""A standby's pause after its source has run out of blocks."""
SOURCE_BEHIND_S = 1.5
"""Time after which a standby abandons a source that supplies no blocks while the cluster is ahead."""
WAITING = "waiting for a block that no reachable member supplies"


class CopyProgress(NamedTuple):
    """The state of a copy."""

    next_index: int
    is_waiting: bool
    """True if all peers were asked for that block in vain."""
    source_id: int | None
    peers: list[Fields]
    """The other members as of the last survey, in the form of a status."""


class CopyTarget(Protocol):
    """The journal into which blocks are copied. Its methods raise PeerError if the source is at fault."""

    def missing(self) -> tuple[int, int]:
        """The next block to store, and the last that is needed."""
        ...

    def copy_blocks(self, source: Source) -> list[bytes]:
        """Store the next batch, and return it."""
        ...

    def use_snapshot(self, source: Source | None) -> None:
        """Continue after a snapshot of `source`, or of the journal itself, that covers the next block."""
        ...


class Sources(Closeable):
    """The other members and the standbys, as sources of a copy. `cluster` is called to refresh the list."""

    def __init__(
        self,
        purpose: Literal["catch up", "repair", "scrub", "follow"],
        cluster: Callable[[], ClusterConfig],
        member_id: int,
        stop: threading.Event,
        on_progress: Callable[[CopyProgress], object] = lambda _: None,
    ) -> None:
        self._cluster, self._own, self._stop, self._on_progress = cluster, cluster().node(member_id), stop, on_progress
        self._tls = tls_context(self._own.certificate, self._own.key, cluster().ca, is_server=False)
        timing_s = RETRY_S, SNAPSHOT_DELAY_S, REJOIN_S, POLL_S, SOURCE_BEHIND_S
        self._planner = CopyPlanner(purpose, [round(1e9 * seconds) for seconds in timing_s])
        self._source: Source | None = None
        self._peers: list[Fields] = []
        self._awaited_index = 0
        self._progress: CopyProgress | None = None
        self._log = ThrottledLog("seriatim.cluster")

    def copy(self, target: CopyTarget) -> bool:
        """Copy the target's missing blocks. Return False if the planner gives up. Raises Stopped, and MemberUnfit if
        the target's history is not the cluster's.
        """
        while not self._stop.is_set():
            index, last_index = target.missing()
            step, argument = self._planner.step(time.monotonic_ns(), index, last_index)
            if step == "wait" and index <= last_index:
                self._awaited_index = index
                self._log.warning(WAITING, index=index)
            source_id = argument if step in ("blocks", "snapshot") else self._source and self._source.member_id
            self._progress = CopyProgress(index, index == self._awaited_index, source_id, self._peers)
            self._on_progress(self._progress)
            match step:
                case "survey":
                    self._survey(with_standbys=bool(argument))
                case "blocks" | "snapshot" | "own snapshot":
                    self._planner.report(self._request(target, step, argument or self._own.id))
                case "idle" | "wait":
                    self._stop.wait(argument / 1e9)
                case "forked":
                    raise MemberUnfit(
                        f"the journal in {self._own.journal} has another history than the cluster: it has forked, and "
                        f"the others' block {index} does not fit its hash chain. Keep it stopped, and replace it "
                        "with `seriatim cluster join` in a new directory"
                    )
                case _:
                    return step == "done"
        raise Stopped

    def pause(self, seconds: float = 0.0) -> None:
        """Repeat the last report of progress, and sleep. Raises Stopped."""
        if self._progress is not None:
            self._on_progress(self._progress)
        if self._stop.wait(seconds):
            raise Stopped

    def _request(self, target: CopyTarget, step: str, member_id: int) -> str:
        """Carry out a step, and return its outcome."""
        try:
            if step != "blocks":
                target.use_snapshot(self._connection(member_id) if step == "snapshot" else None)
                return "copied"
            size_bytes = sum(map(len, target.copy_blocks(self._connection(member_id))))
        except PeerError as error:
            self._report(member_id, error)
            self.close()
            if isinstance(error, ChainConflict):
                return "conflict"
            return "lost" if isinstance(error, NotSupplied) else "failed"
        return "copied" if size_bytes >= BATCH_BYTES // 2 else "copied few" if size_bytes else "absent"

    def _survey(self, *, with_standbys: bool) -> None:
        self.close()
        cluster = self._cluster()
        members = [member.id for member in cluster.members]
        ids = [node.id for node in (cluster.nodes if with_standbys else cluster.members) if node.id != self._own.id]
        with ThreadPoolExecutor(MEMBERS_MAX) as pool:
            responses = list(pool.map(self._query, ids))
        offers, self._peers = [], []
        for peer_id, (status, inventory) in zip(ids, responses, strict=True):
            if inventory is not None:
                role = status.get("role", "") if status.get("state") == "running" else ""
                snapshot = max(inventory.snapshots, default=0)
                offers.append((peer_id, role if peer_id in members else "standby", inventory.first_index, snapshot))
            if peer_id in members:
                fields = {name: status.get(name, 0) for name in ("checkpointed", "logic_version_max")}
                flags = {"connected": inventory is not None, "healthy": status.get("healthy", False)}
                self._peers.append({"id": peer_id, **flags, **fields})
        own_snapshot = max(scan(self._own.journal).snapshots, default=0)
        self._planner.surveyed(offers, len(members), self._own.id in members, own_snapshot)

    def _query(self, peer_id: int) -> tuple[Fields, Inventory | None]:
        try:
            with Source(self._listing(peer_id), peer_id, self._tls, STALL_S, self._stop) as source:
                return source.status(), source.inventory()
        except PeerError as error:
            self._report(peer_id, error)
            return {}, None

    def _connection(self, peer_id: int) -> Source:
        cluster = self._listing(peer_id)
        if self._source is None or self._source.member_id != peer_id:
            self.close()
            self._source = Source(cluster, peer_id, self._tls, STALL_S, self._stop)
        return self._source

    def _listing(self, peer_id: int) -> ClusterConfig:
        """The current cluster file. Raises PeerError unless it lists this peer."""
        cluster = self._cluster()
        if all(node.id != peer_id for node in cluster.nodes):
            raise PeerError("it is no longer in the cluster file")
        return cluster

    def _report(self, member_id: int, error: PeerError) -> None:
        self._log.warning(f"cannot copy from member {member_id}", error=str(error))

    def close(self) -> None:
        """Close the connection to the current source."""
        if self._source is not None:
            self._source.close()
            self._source = None

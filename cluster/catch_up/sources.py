"""Chooses the member to copy from, and tries the next if that one fails."""

import math
import threading
import time
from collections.abc import Callable
from concurrent.futures import ThreadPoolExecutor

from seriatim._common.throttled_log import ThrottledLog
from seriatim.cluster.certificates import tls_context
from seriatim.cluster.config import MEMBERS_MAX, ClusterConfig
from seriatim.cluster.peer_service.protocol import PeerError
from seriatim.cluster.peer_service.source import Source, Stopped

STALL_S = 3.0
"""Time without progress after which a source is abandoned."""
RETRY_S = 0.2
"""Pause after all sources were tried."""
SNAPSHOT_DELAY_S = 10.0
"""Time to wait for an unreachable member that may still have the next block. After that a snapshot is copied
instead, which leaves a gap in this member's history.
"""


class Sources:
    """The other members of a cluster, as sources of a copy. `cluster` is called each round to refresh the list."""

    def __init__(self, cluster: Callable[[], ClusterConfig], member_id: int, stop: threading.Event) -> None:
        self._current_cluster, self._cluster, self._member_id = cluster, cluster(), member_id
        member = self._cluster.node(member_id)
        self._tls = tls_context(member.certificate, member.key, self._cluster.ca, is_server=False)
        self._stop = stop
        self._is_vote_needed = False
        self._log = ThrottledLog("seriatim.cluster")

    def copy(
        self, next_index: Callable[[], int], copy_from: Callable[[Source], bool], timeout_s: float = math.inf
    ) -> bool:
        """Call `copy_from` with one source after another, until it returns True. Return False after `timeout_s` without
        progress. If `timeout_s` is finite, also return False after a round without progress in which the others need
        this member's vote to elect a leader. Raises Stopped.

        `next_index()` is the index of the next block wanted. Members that still have it come first; among them the
        leader comes last, to keep load off it.
        """
        needed, progress_at = next_index(), time.monotonic()
        while (waited_s := time.monotonic() - progress_at) < timeout_s:
            self._cluster = self._current_cluster()
            for member_id in self._ranked(needed, is_overdue=waited_s >= SNAPSHOT_DELAY_S):
                try:
                    with self._connect(member_id) as source:
                        if copy_from(source):
                            return True
                except PeerError as error:
                    self._report(member_id, error)
            if self._stop.wait(RETRY_S):
                raise Stopped
            if (next_needed := next_index()) != needed:
                needed, progress_at = next_needed, time.monotonic()
            elif self._is_vote_needed and timeout_s < math.inf:
                break
        return False

    def _ranked(self, first_index: int, *, is_overdue: bool) -> list[int]:
        peers = [member.id for member in self._cluster.members if member.id != self._member_id]
        roles: list[str | None] = []

        def rank(member_id: int) -> tuple[bool, bool, int] | None:
            try:
                with self._connect(member_id) as source:
                    roles.append(role := source.status().get("role"))
                    return source.inventory().first_index > first_index, role == "leader", member_id
            except PeerError as error:
                self._report(member_id, error)
                return None

        with ThreadPoolExecutor(MEMBERS_MAX) as pool:
            ranks = sorted(filter(None, pool.map(rank, peers)))
        truncated = sum(is_truncated for is_truncated, _, _ in ranks)
        # Rejoining would restart the wait for a snapshot, which then might never end.
        self._is_vote_needed = "candidate" in roles and "leader" not in roles and not truncated
        needs_snapshot = is_overdue or truncated == len(peers)
        return [member_id for is_truncated, _, member_id in ranks if needs_snapshot or not is_truncated]

    def _connect(self, member_id: int) -> Source:
        if self._stop.is_set():
            raise Stopped
        return Source(self._cluster, member_id, self._tls, STALL_S, self._stop)

    def _report(self, member_id: int, error: PeerError) -> None:
        self._log.warning(f"cannot copy from member {member_id}", error=str(error))

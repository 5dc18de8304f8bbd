"""The demo's fault: it kills a cluster's leader, waits until the traders continue, and restarts that member."""

import time

import numpy as np

from seriatim.venue.supervisor.cluster import SupervisedCluster, SupervisedMember

DOWNTIME_S = 3.0
"""Time for which the cluster trades without the killed member."""


class Failover:
    """Kills the leader `kill_at_s` into the trading time. `stats` are the traders' rows."""

    def __init__(self, cluster: SupervisedCluster, stats: np.ndarray, kill_at_s: float) -> None:
        self.killed: SupervisedMember | None = None
        self.is_over = False
        """True once every trader has had a response from the new leader."""
        self._cluster, self._stats, self._kill_at_s = cluster, stats, kill_at_s
        self._restart_at_s: float | None = None
        self._is_catching_up = False
        self._leader_seq = 0

    @property
    def down(self) -> list[SupervisedMember]:
        """The killed member, until it is restarted."""
        is_restarted = self.is_over and self._restart_at_s is None
        return [] if self.killed is None or is_restarted else [self.killed]

    def advance(self, elapsed_s: float) -> str | None:
        """Take the next step if it is due, and return a message about it."""
        if self.killed is None:
            if elapsed_s >= self._kill_at_s and (leader := self._cluster.current_leader()):
                self._kill(leader)
                return f"Killed the leader, member {leader.id}, with SIGKILL."
        elif not self.is_over:
            if (wait_ms := longest_wait_ms(self._stats)) is not None and (leader := self._cluster.current_leader()):
                self.is_over, self._restart_at_s = True, elapsed_s + DOWNTIME_S
                return f"Member {leader.id} is the new leader. Clients waited up to {wait_ms:,.0f} ms."
        elif self._restart_at_s is not None and elapsed_s >= self._restart_at_s:
            self._restart_at_s, self._is_catching_up = None, True
            self.killed.spawn()
            return f"Restarted member {self.killed.id}."
        elif self._is_catching_up and self.killed.is_ready and self._has_caught_up(self.killed):
            self._is_catching_up = False
            return f"Member {self.killed.id} has caught up."
        return None

    def _kill(self, leader: SupervisedMember) -> None:
        self.killed = leader
        self._stats["is_kill_begun"] = True
        leader.kill()
        self._stats["killed_at_ns"] = time.monotonic_ns()

    def _has_caught_up(self, member: SupervisedMember) -> bool:
        """True if the member has executed what the leader had at the previous call."""
        leader, target = self._cluster.current_leader(), self._leader_seq
        self._leader_seq = leader.counters().get("executed seq", 0) if leader else 0
        return 0 < target <= member.counters().get("executed seq", 0)


def longest_wait_ms(stats: np.ndarray) -> float | None:
    """The highest latency that a trader measured across the kill; None unless all of them have resumed."""
    return round(int(stats["failover_wait_ns"].max()) / 1e6, 1) if stats["has_resumed"].all() else None

"""The venues that the demo runs: a single node, or a cluster whose leader it kills."""

from contextlib import ExitStack
from pathlib import Path
from typing import Any

from seriatim.cluster.admin.init import init_cluster
from seriatim.errors import NodeFailed
from seriatim.metrics.counters import node_counts
from seriatim.venue.supervisor.cluster import SupervisedCluster, SupervisedMember
from seriatim.venue.supervisor.driver import supervised_driver
from seriatim.venue.supervisor.node import SupervisedNode
from seriatim.venue.supervisor.process import start_together

KILL_SHARE, KILL_S_MAX = 0.3, 7.0
"""The leader is killed after this fraction of the trading time, at most `KILL_S_MAX`, and restarted at twice that
time.
"""


class NodeVenue:
    """A single node."""

    title = "one node"

    def __init__(self, journal: Path, durability: str, options: tuple[str, ...] = ()) -> None:
        self.node = SupervisedNode(journal, durability=durability, options=options)
        self.journal, self.aeron_dir = journal, self.node.aeron_dir
        self.connection: dict[str, Any] = {"aeron_dir": self.aeron_dir}
        """The arguments that the traders pass to `venue_config`."""

    def start(self, stack: ExitStack, definitions: list[Any]) -> None:
        """Run the node until `stack` closes, and list the instruments."""
        stack.enter_context(self.node).administer(*definitions)

    def check(self) -> None:
        """Raise NodeFailed if the node has exited."""
        if not self.node.is_running:
            raise NodeFailed(f"the node has exited: {self.node.last_log_line()}")

    def counters(self) -> dict[str, int]:
        """The node's counters."""
        return node_counts(self.aeron_dir)


class ClusterVenue:
    """A new cluster in `folder`, with a recorder beside each member and a media driver for the clients."""

    def __init__(self, folder: Path, nodes: int, segment_mib: int) -> None:
        file = init_cluster(folder, nodes, segment_bytes=segment_mib << 20, with_recorders=True)
        self.cluster = SupervisedCluster(file, ("--segment-mib", str(segment_mib)))
        self.killed: SupervisedMember | None = None
        self._recorders = self.cluster.recorders().values()
        self._leader: SupervisedMember | None = None

    def start(self, stack: ExitStack, definitions: list[Any]) -> None:
        """Run the processes until `stack` closes, and list the instruments."""
        self.aeron_dir = stack.enter_context(supervised_driver())
        self.connection = self.cluster.connection(self.aeron_dir)
        stack.enter_context(self.cluster)
        for recorder in self._recorders:
            stack.callback(recorder.close)
        start_together(self._recorders)
        self.cluster.administer(*definitions)
        self._leader = self.cluster.leader()
        # A follower's journal keeps growing when the leader is killed.
        self.journal = next(member.journal for member in self.cluster.members if member is not self._leader)

    @property
    def title(self) -> str:
        """The number of running members, and the leader."""
        members = self.cluster.members
        leader = f"leader {self._leader.id}" if self._leader else "no leader"
        return f"{sum(member.is_running for member in members)}/{len(members)} nodes, {leader}"

    def check(self) -> None:
        """Raise NodeFailed if a member has exited by itself."""
        self.cluster.check_running()

    def counters(self) -> dict[str, int]:
        """The leader's counters; empty during an election."""
        return self._leader.counters() if self._leader else {}

    def advance(self, elapsed_s: float, seconds: float) -> str | None:
        """Kill the leader, or restart it, when due. Returns a status message if anything changed."""
        kill_s = min(KILL_SHARE * seconds, KILL_S_MAX)
        previous, self._leader = self._leader, self.cluster.current_leader()
        if self._leader not in (None, previous):
            return f"Member {self._leader.id} is the new leader."
        if self.killed is None and self._leader is not None and elapsed_s >= kill_s:
            self.killed, self._leader = self._leader, None
            self.killed.kill()
            return f"Killed the leader, member {self.killed.id}, with SIGKILL."
        if self.killed is not None and not self.killed.is_running and elapsed_s >= 2 * kill_s:
            self.killed.spawn()
            return f"Restarted member {self.killed.id}, which is now catching up."
        return None

    def stop(self) -> dict[int, dict[str, Any]]:
        """Let all members catch up, stop them, and return their final states by id."""
        self.check()
        self.cluster.start()
        self.cluster.await_caught_up()
        for recorder in self._recorders:
            recorder.stop()
        return self.cluster.stop()

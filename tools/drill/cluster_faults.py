"""The faults of `drill failover`: kills, pauses and partitions of a cluster's members."""

import random
import time
from collections.abc import Callable
from enum import StrEnum
from math import ceil

from seriatim.tools.drill.network import CLIENTS, Link, Network
from seriatim.tools.supervisor.cluster import SupervisedCluster, SupervisedMember

KILLS_PER_PAUSE = 4
"""There are as many partitions as pauses."""
LEADER_SHARE = 0.7
"""Fraction of pauses and partitions that hit the leader."""


class Fault(StrEnum):
    """A kind of fault. Its value is its key in the drill's result."""

    LEADER_KILL = "leader_kill"
    FOLLOWER_KILL = "follower_kill"
    MAJORITY_KILL = "majority_kill"
    """Kills the leader, and then so many followers that no majority is left."""
    PAUSE = "pause"
    PARTITION = "partition"


KILL_CYCLE = (
    *(Fault.LEADER_KILL, Fault.FOLLOWER_KILL, Fault.LEADER_KILL, Fault.MAJORITY_KILL),
    *(Fault.LEADER_KILL,) * 4,
)
"""Kills are taken from this in turn, so that a short drill has each kind too."""


def plan_faults(kills: int, rng: random.Random, *, can_partition: bool) -> list[Fault]:
    """The faults of one drill, in random order."""
    others = [Fault.PAUSE, Fault.PARTITION] if can_partition else [Fault.PAUSE]
    faults = [KILL_CYCLE[number % len(KILL_CYCLE)] for number in range(kills)] + others * ceil(kills / KILLS_PER_PAUSE)
    rng.shuffle(faults)
    return faults


class FaultInjector:
    """Injects one fault at a time. `await_responses` returns once every client has had a new response."""

    def __init__(
        self,
        cluster: SupervisedCluster,
        network: Network | None,
        rng: random.Random,
        await_responses: Callable[[], None],
    ) -> None:
        self._cluster, self._network, self._rng, self._await_responses = cluster, network, rng, await_responses
        self._election_timeout_s = cluster.config.election_timeout_ns / 1e9

    def inject(self, fault: Fault) -> None:
        """Inject a fault, and return once the clients are served again. Killed members stay down unless the majority
        needs them.
        """
        leader = self._cluster.leader()
        followers = [member for member in self._cluster.members if member is not leader]
        self._rng.shuffle(followers)
        victim = leader if self._rng.random() < LEADER_SHARE else followers[0]
        match fault:
            case Fault.LEADER_KILL:
                leader.kill()
                self._cluster.leader()
            case Fault.FOLLOWER_KILL:
                for follower in followers[: self._rng.randint(1, len(followers) // 2)]:
                    follower.kill()
                self._outlast_election()
            case Fault.MAJORITY_KILL:
                self._kill_majority(leader, followers)
            case Fault.PAUSE:
                victim.pause()
                self._hold()
                victim.resume()
            case Fault.PARTITION:
                assert self._network is not None
                with self._network.dropping(self._links_to_cut(victim)):
                    self._hold()
        self._await_responses()

    def _kill_majority(self, leader: SupervisedMember, followers: list[SupervisedMember]) -> None:
        leader.kill()
        time.sleep(self._rng.choice((0, self._rng.uniform(1, 2) * self._election_timeout_s)))
        for follower in followers[: self._rng.randint(len(followers) // 2, len(followers))]:
            follower.kill()
        self._cluster.check_running()
        self._cluster.start()
        self._cluster.leader()

    def _hold(self) -> None:
        """Let a fault last: either for about an election timeout, or until the clients are served despite it."""
        if self._rng.getrandbits(1):
            time.sleep(self._rng.uniform(0.2, 2) * self._election_timeout_s)
        else:
            self._outlast_election()
            self._await_responses()

    def _outlast_election(self) -> None:
        time.sleep(2 * self._election_timeout_s)

    def _links_to_cut(self, victim: SupervisedMember) -> list[Link]:
        """Choose the victim's links to cut: both ways to all peers, to one, or to peers and clients; or one way to all
        peers.
        """
        peers = [member.id for member in self._cluster.members if member is not victim]
        outbound, inbound = [(victim.id, peer) for peer in peers], [(peer, victim.id) for peer in peers]
        one_peer = self._rng.choice(list(zip(outbound, inbound, strict=True)))
        clients = [(victim.id, CLIENTS), (CLIENTS, victim.id)]
        return self._rng.choice([outbound + inbound, list(one_peer), outbound + inbound + clients, outbound, inbound])

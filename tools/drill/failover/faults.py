"""Plans and injects the faults of `drill failover`."""

import random
import signal
import time
from collections.abc import Callable
from math import ceil
from typing import NamedTuple

from seriatim.errors import ConfigError
from seriatim.tools.drill.failover.settings import FailoverSettings, Fault
from seriatim.tools.drill.failover.site import NAMESPACES, Site
from seriatim.tools.network.namespaces import CLIENTS, Link
from seriatim.venue.supervisor.cluster import SupervisedMember

KILL_CYCLE = (
    *(Fault.LEADER_KILL, Fault.FOLLOWER_KILL, Fault.LEADER_KILL, Fault.MAJORITY_KILL),
    *(Fault.LEADER_KILL,) * 4,
)
"""The kinds of kill, used in turn, so that a short drill has each kind too."""
OTHER_FAULTS = Fault.MACHINE_LOSS, Fault.TRANSFER, Fault.PAUSE, Fault.PARTITION
KILLS_PER_OTHER_FAULT = 10
LEADER_SHARE = 0.7
"""Fraction of pauses and partitions that hit the leader."""
FIRST_SIGNALS = {
    **dict.fromkeys(KILL_CYCLE, signal.SIGKILL),
    **dict.fromkeys((Fault.MACHINE_LOSS, Fault.PAUSE), signal.SIGSTOP),
}


class Outage(NamedTuple):
    """A fault that was injected, with times of the monotonic clock."""

    fault: Fault
    member: int
    """The id of the member that it hit first."""
    hit_leader: bool
    start_ns: int
    signalled_ns: int
    """The time just after the fault's first signal was sent."""
    end_ns: int
    """The time by which every client had received a response again."""


def plan_faults(settings: FailoverSettings, rng: random.Random, network_problem: str | None) -> list[Fault]:
    """The faults of one drill, in random order. Raises ConfigError if partitions are requested but impossible."""
    if network_problem and Fault.PARTITION in settings.faults:
        raise ConfigError(f"partitions need {NAMESPACES} ({network_problem})")
    faults = list(settings.faults) * settings.kills
    if not faults:
        others = [fault for fault in OTHER_FAULTS if fault is not Fault.PARTITION or not network_problem]
        faults = [KILL_CYCLE[number % len(KILL_CYCLE)] for number in range(settings.kills)]
        faults += others * ceil(settings.kills / KILLS_PER_OTHER_FAULT)
    rng.shuffle(faults)
    return faults


class FaultInjector:
    """Injects one fault at a time. `await_responses` returns once every client has had a new response."""

    def __init__(self, site: Site, rng: random.Random, await_responses: Callable[[], None]) -> None:
        self._site, self._cluster, self._rng, self._await_responses = site, site.cluster, rng, await_responses
        self._election_timeout_s = site.cluster.config.election_timeout_ns / 1e9

    def inject(self, fault: Fault) -> Outage:
        """Inject a fault, and return once the clients are served again. Killed members stay down unless the majority
        needs them.
        """
        leader = self._cluster.leader()
        term = leader.counters().get("term", 0)
        followers = [member for member in self._cluster.members if member is not leader]
        self._rng.shuffle(followers)
        spares_leader = fault in (Fault.PAUSE, Fault.PARTITION) and self._rng.random() >= LEADER_SHARE
        victim = followers[0] if spares_leader or fault is Fault.FOLLOWER_KILL else leader
        start_ns, signalled_ns = self._send_first_signal(fault, victim)
        match fault:
            case Fault.LEADER_KILL:
                self._cluster.leader(after_term=term)
            case Fault.TRANSFER:
                self._site.transfer()
                self._cluster.leader(after_term=term)
            case Fault.FOLLOWER_KILL:
                for follower in followers[: self._rng.randint(1, len(followers) // 2)]:
                    follower.kill()
                self._wait_out_election_timeout()
            case Fault.MAJORITY_KILL:
                self._kill_followers(followers)
            case Fault.MACHINE_LOSS:
                with self._site.powered_off(leader):
                    self._cluster.leader(after_term=term)
                    self._await_responses()
            case Fault.PAUSE:
                self._sustain_fault()
                victim.resume()
            case Fault.PARTITION:
                assert self._site.network is not None
                with self._site.network.dropping(self._links_to_cut(victim)):
                    self._sustain_fault()
        self._await_responses()
        return Outage(fault, victim.id, victim is leader, start_ns, signalled_ns, time.monotonic_ns())

    def _send_first_signal(self, fault: Fault, victim: SupervisedMember) -> tuple[int, int]:
        """Send the signal with which a fault begins, if any. Return the times before and after it."""
        assert victim.process is not None
        start_ns = time.monotonic_ns()
        if first_signal := FIRST_SIGNALS.get(fault):
            victim.process.send_signal(first_signal)
        signalled_ns = time.monotonic_ns()
        if first_signal is signal.SIGKILL:
            victim.kill()  # waits for the exit
        return start_ns, signalled_ns

    def _kill_followers(self, followers: list[SupervisedMember]) -> None:
        time.sleep(self._rng.choice((0, self._rng.uniform(1, 2) * self._election_timeout_s)))
        for follower in followers[: self._rng.randint(len(followers) // 2, len(followers))]:
            follower.kill()
        self._site.repair()
        self._cluster.leader()

    def _sustain_fault(self) -> None:
        """Keep a fault active, either for about an election timeout, or until the clients are served despite it."""
        if self._rng.getrandbits(1):
            time.sleep(self._rng.uniform(0.2, 2) * self._election_timeout_s)
        else:
            self._wait_out_election_timeout()
            self._await_responses()

    def _wait_out_election_timeout(self) -> None:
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

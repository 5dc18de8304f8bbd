"""Plans and injects the faults of `drill failover`."""

import random
import signal
import time
from collections.abc import Callable, Mapping
from math import ceil
from typing import NamedTuple

from seriatim.errors import ConfigError
from seriatim.tools.drill.failover.restarts import Restarts
from seriatim.tools.drill.failover.settings import FailoverSettings, Fault
from seriatim.tools.drill.failover.site import NAMESPACES, SMALL_FRAME_BYTES, Site
from seriatim.tools.drill.traders import Traders
from seriatim.tools.network.namespaces import CLIENTS, Link
from seriatim.venue.supervisor.cluster import SupervisedMember

KILL_CYCLE = (
    *(Fault.LEADER_KILL, Fault.FOLLOWER_KILL, Fault.LEADER_KILL, Fault.MAJORITY_KILL),
    *(Fault.LEADER_KILL,) * 4,
)
"""The kinds of kill, used in turn, so that a short drill has each kind too."""
OTHER_FAULTS = Fault.MACHINE_LOSS, Fault.TRANSFER, Fault.PAUSE, Fault.PARTITION
KILLS_PER_OTHER_FAULT = 10
LEADER_LINK_FAULTS = Fault.CLIENT_PARTITION, Fault.LARGE_PACKET_LOSS, Fault.TCP_RESET
RESTART_FAULTS = Fault.WRONG_CLOCK, Fault.DAMAGED_RECORD, Fault.DAMAGED_BLOCKS
HALF_BROKEN_FAULTS = *LEADER_LINK_FAULTS, *RESTART_FAULTS
KILLS_PER_HALF_BROKEN_FAULT = 50
NETWORK_FAULTS = Fault.PARTITION, *LEADER_LINK_FAULTS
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


def plan_faults(
    settings: FailoverSettings,
    rng: random.Random,
    network_problem: str | None,
    unsupported: Mapping[Fault, str] | None = None,
) -> list[Fault]:
    """The faults of one drill, in random order. Raises ConfigError if a requested kind is impossible."""
    impossible = dict(unsupported or {})
    if settings.attach:
        impossible[Fault.CLIENT_PARTITION] = "with --attach the gateways still reach the leader, so it stays"
    if network_problem:
        impossible |= dict.fromkeys(NETWORK_FAULTS, f"it needs {NAMESPACES} ({network_problem})")
    if refused := [fault for fault in settings.faults if fault in impossible]:
        raise ConfigError(f"cannot inject {refused[0]}: {impossible[refused[0]]}")
    faults = list(settings.faults) * settings.kills
    if not faults:
        faults = [KILL_CYCLE[number % len(KILL_CYCLE)] for number in range(settings.kills)]
        faults += OTHER_FAULTS * ceil(settings.kills / KILLS_PER_OTHER_FAULT)
        faults += HALF_BROKEN_FAULTS * ceil(settings.kills / KILLS_PER_HALF_BROKEN_FAULT)
    faults = [fault for fault in faults if fault not in impossible]
    rng.shuffle(faults)
    return faults


class FaultInjector:
    """Injects one fault at a time. `await_responses` returns once every client has had a new response."""

    def __init__(self, site: Site, rng: random.Random, traders: Traders, await_responses: Callable[[], None]) -> None:
        self._site, self._cluster, self._rng, self._await_responses = site, site.cluster, rng, await_responses
        self._election_timeout_s = site.cluster.config.election_timeout_ns / 1e9
        self._restarts = Restarts(site, rng, traders)

    def inject(self, fault: Fault) -> Outage:
        """Inject a fault, and return once the clients are served again. Killed members stay down unless the majority
        needs them.
        """
        leader = self._cluster.leader()
        term = leader.counters().get("term", 0)
        followers = [member for member in self._cluster.members if member is not leader]
        self._rng.shuffle(followers)
        spares_leader = fault in (Fault.PAUSE, Fault.PARTITION) and self._rng.random() >= LEADER_SHARE
        victim = followers[0] if spares_leader or fault in (Fault.FOLLOWER_KILL, Fault.DAMAGED_RECORD) else leader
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
            case _ if fault in LEADER_LINK_FAULTS:
                self._impair_leader(fault, leader, term)
            case _:
                self._restarts.inject(fault, leader, followers)
        self._await_responses()
        hit_leader = victim is leader or fault in RESTART_FAULTS
        return Outage(fault, victim.id, hit_leader, start_ns, signalled_ns, time.monotonic_ns())

    def _impair_leader(self, fault: Fault, leader: SupervisedMember, term: int) -> None:
        """Break a part of the leader's network. A loss of packets lasts until the clients are served despite it."""
        network = self._site.network
        assert network is not None
        if fault is Fault.TCP_RESET:
            port = int(self._cluster.config.member(leader.id).peer.rpartition(":")[2])
            self._site.wait_until(lambda: network.reset_connections(leader.id, port), "a TCP connection to reset")
            self._wait_out_election_timeout()
        elif fault is Fault.CLIENT_PARTITION:
            with network.dropping([(leader.id, CLIENTS), (CLIENTS, leader.id)]):
                self._cluster.leader(after_term=term)
                self._await_responses()
        else:
            with network.dropping_large(leader.id, SMALL_FRAME_BYTES) as dropped:
                self._site.wait_until(dropped, "a large packet to drop")
                self._cluster.leader(after_term=term)
                self._await_responses()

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

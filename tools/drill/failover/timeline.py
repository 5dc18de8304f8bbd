"""A drill's timeline: each command's latency, each fault's effect on the clients, and the elections."""

from collections.abc import Sequence
from dataclasses import dataclass
from typing import NamedTuple

import numpy as np

from seriatim.tools.drill.event_record import TraderRecord
from seriatim.tools.drill.failover.faults import HALF_BROKEN_FAULTS, Outage
from seriatim.tools.drill.failover.run import FailoverRecord
from seriatim.tools.drill.failover.settings import Fault
from seriatim.tools.drill.journal_checker import JournalHistory

LATE_ELECTION_TIMEOUTS = 2
"""An election within this many election timeouts after a leader's pause or partition is attributed to that fault."""


class Latencies(NamedTuple):
    """One client's acknowledged commands, in the order in which they were due."""

    session: np.ndarray
    due_ns: np.ndarray
    acknowledged_ns: np.ndarray

    @classmethod
    def of(cls, trader: TraderRecord) -> "Latencies":
        acknowledged_ns = trader.acknowledged_ns()
        order = np.argsort(trader.sent["due_ns"], kind="stable")
        order = order[acknowledged_ns[order] > 0]
        return cls(trader.sent["session"][order], trader.sent["due_ns"][order], acknowledged_ns[order])

    def failovers_ms(self, outage: Outage) -> np.ndarray:
        """Each session's time from the fault to the acknowledgement of its first command that was due after the fault.
        Sessions that had no command due until the client was served again are left out.
        """
        first = np.searchsorted(self.due_ns, outage.signalled_ns)
        if first == len(self.due_ns):
            return np.zeros(0)
        waiting = slice(first, np.searchsorted(self.due_ns, self.acknowledged_ns[first:].min(), "right"))
        _, firsts = np.unique(self.session[waiting], return_index=True)
        return (self.acknowledged_ns[waiting][firsts] - outage.start_ns) / 1e6

    def longest_wait_ms(self, outage: Outage) -> float:
        """The highest latency of a command that was outstanding during an outage."""
        due = slice(np.searchsorted(self.due_ns, outage.end_ns))
        outstanding = self.acknowledged_ns[due] >= outage.start_ns
        return float((self.acknowledged_ns[due][outstanding] - self.due_ns[due][outstanding]).max(initial=0)) / 1e6


class Term(NamedTuple):
    """A Raft term whose leader served clients."""

    number: int
    leader: int | None
    """The leader's id; None if the leader was killed before it had logged its election."""
    start_ns: int
    cause: Outage | None
    """The fault that explains the election."""


@dataclass(frozen=True, slots=True)
class Timeline:
    """The clients' latencies, the faults and the terms from `start_ns` to `end_ns`, on the monotonic clock."""

    start_ns: int
    end_ns: int
    clients: Sequence[Latencies]
    outages: Sequence[Outage]
    terms: Sequence[Term]
    """The term at the start, and then one per election."""

    @classmethod
    def of(cls, record: FailoverRecord, history: JournalHistory) -> "Timeline":
        numbers, first_epochs = np.unique(history.terms, return_index=True)
        starts_ns = [history.epochs[index][0] - record.wall_offset_ns for index in first_epochs]
        causes = explain_elections(starts_ns, record.outages, record.election_timeout_ns)
        terms = [
            Term(number, record.leaders.get(number), start_ns, cause)
            for number, start_ns, cause in zip(numbers.tolist(), starts_ns, causes, strict=True)
            if start_ns < record.end_ns
        ]
        first = max(sum(term.start_ns < record.start_ns for term in terms) - 1, 0)
        clients = [Latencies.of(trader) for trader in record.traders]
        return cls(record.start_ns, record.end_ns, clients, record.outages, terms[first:])

    def failovers_ms(self, outage: Outage) -> np.ndarray:
        """`Latencies.failovers_ms` of all clients."""
        return np.concatenate([client.failovers_ms(outage) for client in self.clients])

    def longest_wait_ms(self, outage: Outage) -> float:
        """The highest latency of any client's command during an outage."""
        return max(client.longest_wait_ms(outage) for client in self.clients)

    def leader_changes(self, fault: Fault) -> list[Outage]:
        """The faults of this kind that caused an election. A fault causes none if its target no longer leads."""
        return [term.cause for term in self.terms if term.cause and term.cause.fault is fault]

    def elections_during(self, fault: Fault) -> int:
        """The number of elections during faults of this kind that no other fault explains."""
        outages = [outage for outage in self.outages if outage.fault is fault]
        starts_ns = [term.start_ns for term in self.terms if term.cause is None]
        return sum(outage.start_ns <= time_ns <= outage.end_ns for outage in outages for time_ns in starts_ns)

    def latencies(self) -> tuple[np.ndarray, np.ndarray]:
        """The due time and the latency of all commands that were due from start to end, in nanoseconds."""
        due_ns = np.concatenate([client.due_ns for client in self.clients])
        latencies_ns = np.concatenate([client.acknowledged_ns for client in self.clients]) - due_ns
        is_within = (due_ns >= self.start_ns) & (due_ns < self.end_ns)
        return due_ns[is_within], latencies_ns[is_within]

    def steady_latencies_ns(self) -> np.ndarray:
        """The latencies of the commands that overlapped no outage. Member restarts are included."""
        due_ns, latencies_ns = self.latencies()
        started = np.searchsorted([outage.start_ns for outage in self.outages], due_ns + latencies_ns)
        return latencies_ns[started == np.searchsorted([outage.end_ns for outage in self.outages], due_ns)]


def explain_elections(times_ns: Sequence[int], outages: Sequence[Outage], timeout_ns: int) -> list[Outage | None]:
    """The fault that explains the election at each of these times. A TCP reset or a fault of a follower explains none;
    a kill or transfer of the leader, one; a kill of a majority, two; any other fault of the leader, any number.
    """
    causes: list[Outage | None] = [None] * len(times_ns)
    for outage in reversed([outage for outage in outages if outage.hit_leader and outage.fault is not Fault.TCP_RESET]):
        is_sustained = outage.fault in (Fault.PAUSE, Fault.PARTITION, *HALF_BROKEN_FAULTS)
        end_ns = outage.end_ns + is_sustained * LATE_ELECTION_TIMEOUTS * timeout_ns
        during = [index for index, time_ns in enumerate(times_ns) if outage.start_ns <= time_ns <= end_ns]
        for index in during[: None if is_sustained else 1 + (outage.fault is Fault.MAJORITY_KILL)]:
            causes[index] = causes[index] or outage
    return causes

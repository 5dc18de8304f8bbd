"""Sends the flow at one rate, and watches how far each reader is behind the schedule."""

import time
from collections import Counter
from collections.abc import Mapping
from concurrent.futures import Future, ThreadPoolExecutor
from dataclasses import dataclass
from typing import Any

import numpy as np

from seriatim._core.client import PacedLoad
from seriatim.client import LinkSession
from seriatim.errors import NoAnswer
from seriatim.tools.bench.load import CyclicFlow
from seriatim.tools.bench.venue.arrivals import IS_CURRENT, IS_TIMING, STATE_INTERVAL_S
from seriatim.tools.bench.venue.sustained import Lags
from seriatim.tools.bench.venue.systems import System

LEAD_S = 2 * STATE_INTERVAL_S
"""Time before the first command, in which the generator starts and the readers change their way of waiting."""
SAMPLE_S, COUNTERS_S = 0.1, 1.0
COUNTER_AGE_S = 1.5
"""Deducted from a lag that a counter shows: a recorder may report its position only once a second."""
STALL_S = 60.0


@dataclass(frozen=True, slots=True)
class Trial:
    """The result at one rate."""

    commands: int
    behind: str | None
    """The reader that fell behind, which ended the trial."""
    venue_cpu_s: dict[str, float]
    client_cpu_s: dict[str, float]
    latencies_ns: dict[str, np.ndarray]
    """Latencies, if timed: `acks` count from each command's due time, and the readers from its ack."""


class Trials:
    """Successive trials on one system. Each ends when all readers have caught up."""

    def __init__(self, system: System, sessions: list[LinkSession]) -> None:
        self._system, self._sessions = system, [session._session for session in sessions]
        self._seq = 0
        self.events: Counter[int] = Counter()
        """The events that the sessions have received, by kind."""
        self._await_readers(0)

    def run(self, flow: CyclicFlow, rate: int, seconds: float, *, is_timed: bool = False) -> Trial:
        """Continue the flow. Raises NoAnswer, a client's errors and those of `System.check`."""
        system, load, count = self._system, PacedLoad(), round(rate * seconds)
        seqs, acked_ns = np.ones((2, count if is_timed else 0), np.int64)  # ones: keeps page faults out of the timing
        for reader in system.readers.values():
            reader.arrivals.words[IS_TIMING] = is_timed
        losses, start_ns = system.losses(), time.monotonic_ns() + round(LEAD_S * 1e9)
        with ThreadPoolExecutor(1) as executor:
            try:
                arguments = flow.rows, flow.id_stride, flow.sent, count, rate, start_ns, seqs, acked_ns
                sending = executor.submit(load.run, self._sessions, *arguments)
                venue_cpu_s, client_cpu_s = system.venue_cpu_s(), system.client_cpu_s()
                behind = self._watch(load, sending, rate, seconds, start_ns / 1e9)
            finally:
                load.stop()
        system.check()
        sent, last_seq, events = sending.result()
        if load.acked < sent or not sent:
            raise NoAnswer(f"the venue stopped responding at {rate:,} orders/s\n{system.venue.log_tails()}")
        flow.sent += sent
        self.events.update(dict(enumerate(events)))
        self._await_readers(last_seq)
        behind = behind or min((name for name, _ in system.losses() - losses), default=None)
        cpu_s = _used(venue_cpu_s, system.venue_cpu_s()), _used(client_cpu_s, system.client_cpu_s())
        seqs, acked_ns = seqs[:sent], acked_ns[:sent]
        latencies_ns = {"acks": acked_ns - start_ns - np.arange(len(acked_ns)) * 10**9 // rate}
        latencies_ns |= {name: reader.arrivals.delays_ns(seqs, acked_ns) for name, reader in system.readers.items()}
        return Trial(sent, behind, *cpu_s, latencies_ns)

    def _watch(self, load: PacedLoad, sending: Future[Any], rate: int, seconds: float, start_s: float) -> str | None:
        """Wait for the end of the load, or return the first reader that falls behind. A command takes one seq."""
        lags, counters_at_s = Lags(seconds), COUNTER_AGE_S
        time.sleep(max(0, start_s + SAMPLE_S - time.monotonic()))
        while not sending.done():
            elapsed_s = time.monotonic() - start_s
            reached_s = {name: (seq - self._seq) / rate for name, seq in self._system.reader_seqs().items()}
            reached_s["acks"] = load.acked / rate
            if elapsed_s >= counters_at_s:
                self._system.check()
                counters_at_s, seqs = elapsed_s + COUNTERS_S, self._system.counter_seqs()
                reached_s |= {name: (seq - self._seq) / rate + COUNTER_AGE_S for name, seq in seqs.items()}
            if behind := lags.add(elapsed_s, {name: elapsed_s - each for name, each in reached_s.items()}):
                return behind
            time.sleep(SAMPLE_S)
        return None

    def _await_readers(self, last_seq: int) -> None:
        system, previous, deadline = self._system, {}, 0.0
        while True:
            system.check()
            seqs = system.counter_seqs() | system.reader_seqs()
            behind = {name: seq for name, seq in seqs.items() if seq < last_seq}
            behind |= {name: 0 for name, reader in system.readers.items() if not reader.arrivals.words[IS_CURRENT]}
            if not behind:
                self._seq = max(seqs.values(), default=last_seq)
                return
            if behind != previous:
                previous, deadline = behind, time.monotonic() + STALL_S
            elif time.monotonic() > deadline:
                raise NoAnswer(f"{', '.join(behind)} made no progress for {STALL_S:g} s\n{system.venue.log_tails()}")
            time.sleep(SAMPLE_S)


def _used(before_s: Mapping[str, float], after_s: Mapping[str, float]) -> dict[str, float]:
    return {name: after_s[name] - each for name, each in before_s.items()}

"""Client process of `drill kill` and `drill failover`: sends commands at a fixed rate, and records them and their
events with their times.

python -m seriatim.tools.drill.trader SETTINGS      (the arguments of `main`, as JSON)

It reconnects as often as needed. On SIGTERM it stops sending and waits for the outstanding responses; the exit code is
1 if they do not arrive.
"""

import json
import sys
import time
from collections.abc import Callable, Sequence
from contextlib import ExitStack
from pathlib import Path
from typing import Any, BinaryIO

import numpy as np

from seriatim.client import Client
from seriatim.cluster.clients import venue_config
from seriatim.engine import COMMAND, EVENT
from seriatim.tools.drill.event_record import EVENT_COLUMNS, RECEIVED_EVENT, SENT_HEADER, sent_file
from seriatim.tools.drill.orders import noise, quotes
from seriatim.tools.output.logs import set_up_logs
from seriatim.tools.traders.python import WaitForEvents, open_sessions
from seriatim.venue.runtime.parent import die_with_parent
from seriatim.venue.runtime.signals import stop_signals

BATCHES_PER_S = 200
GENERATED_BATCHES = 200
NOISE_FRACTION = 0.25
"""Fraction of a noisy trader's batches that are preceded by a noise command: long, random and rejected."""
IN_FLIGHT_MAX = 4_000
BACKLOG_NS_MAX = 2_000_000_000
"""Commands that are overdue by more than this are never sent."""
FINISH_S = 60.0
RECONNECT_S = 120.0
PAUSE_S = 0.005


class RecordingTrader:
    """Generates commands, sends them on its sessions in turn, and records them and their events."""

    def __init__(
        self, sessions: Sequence[Client], ready: WaitForEvents, commands: BinaryIO, events: BinaryIO, seed: int
    ) -> None:
        self._sessions, self._ready, self._commands, self._events = sessions, ready, commands, events
        self._session_ids = [session.session for session in sessions]
        self._rng = np.random.default_rng(seed)
        self._unsent = np.zeros(0, COMMAND)
        self._sent_count = 0

    def send(self, count: int, due_ns: int) -> int:
        """Send up to `count` commands, and return how many."""
        if len(self._unsent) < count:
            first = self._sent_count + len(self._unsent)
            generated = quotes(self._rng, count * GENERATED_BATCHES, first, len(self._sessions))
            self._unsent = np.concatenate([self._unsent, generated])
        step, sent = count if len(self._sessions) == 1 else 1, 0
        while sent < count:
            turn = self._sent_count % len(self._sessions)
            session, rows = self._sessions[turn], self._unsent[: min(step, count - sent)]
            sent_ns, number = time.monotonic_ns(), session.next_number
            if number - session.answered > IN_FLIGHT_MAX or not (taken := session.send(rows)):
                break
            for offset in range(taken):
                self._record_sent(turn, number + offset, due_ns, sent_ns, rows[offset : offset + 1].tobytes())
            self._unsent, self._sent_count, sent = self._unsent[taken:], self._sent_count + taken, sent + taken
        return sent

    def send_noise(self) -> None:
        """Send noise at random, but not while commands are in flight: it would pile up while the node is down."""
        session = self._sessions[0]
        if session.answered == session.next_number - 1 and self._rng.random() < NOISE_FRACTION:
            command, sent_ns = noise(self._rng), time.monotonic_ns()
            self._record_sent(0, session.submit(command), sent_ns, sent_ns, bytes(COMMAND.itemsize))

    def receive(self, timeout_s: float) -> None:
        """Wait for events, and record them."""
        events = np.frombuffer(b"".join(session.poll().tobytes() for session in self._ready(timeout_s)), EVENT)
        if len(events):
            rows = np.zeros(len(events), RECEIVED_EVENT)
            rows["time_ns"] = time.monotonic_ns()
            for name in EVENT_COLUMNS:
                rows[name] = events[name]
            self._events.write(rows.tobytes())

    @property
    def has_in_flight(self) -> bool:
        """True while a command is unacknowledged."""
        return any(session.answered < session.next_number - 1 for session in self._sessions)

    def _record_sent(self, turn: int, number: int, due_ns: int, sent_ns: int, command: bytes) -> None:
        self._commands.write(SENT_HEADER.pack(due_ns, sent_ns, self._session_ids[turn], number) + command)


def trade(trader: RecordingTrader, rate: int, sends_noise: bool, is_stopped: Callable[[], bool]) -> None:
    """Send `rate` commands per second in batches, whether or not the earlier ones have a response."""
    batch = max(rate // BATCHES_PER_S, 1)
    due_ns, unsent = time.monotonic_ns(), batch
    while not is_stopped():
        if (wait_ns := due_ns - time.monotonic_ns()) > 0:
            trader.receive(wait_ns / 1e9)
            continue
        if sends_noise:
            trader.send_noise()
        unsent -= trader.send(unsent, due_ns)
        trader.receive(PAUSE_S if unsent else 0.0)
        if not unsent:
            due_ns, unsent = max(due_ns + batch * 1_000_000_000 // rate, time.monotonic_ns() - BACKLOG_NS_MAX), batch


def main(
    *,
    connection: dict[str, Any],
    record: str,
    seed: int,
    rate: int,
    sends_noise: bool,
    parent_pid: int,
    sessions: int = 1,
) -> int:
    """Trade until a stop signal, and return the exit code. `connection` has arguments of `venue_config`."""
    die_with_parent(parent_pid)
    config = venue_config(**connection, timeout_s=FINISH_S, reconnect_s=RECONNECT_S)
    with stop_signals() as stopped, ExitStack() as stack:
        commands = stack.enter_context(sent_file(Path(record)).open("wb"))
        events = stack.enter_context(Path(record).open("wb", buffering=0))
        trader = RecordingTrader(*open_sessions(stack, config, sessions), commands, events, seed)
        trade(trader, rate, sends_noise, stopped.is_set)
        deadline = time.monotonic() + FINISH_S
        while trader.has_in_flight and time.monotonic() < deadline:
            trader.receive(PAUSE_S)
        return 1 if trader.has_in_flight else 0


if __name__ == "__main__":
    set_up_logs(as_json=False)  # it shares the drill's standard output
    sys.exit(main(**json.loads(sys.argv[1])))

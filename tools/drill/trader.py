"""Client process of `drill kill` and `drill failover`: sends orders at a fixed rate and records each event with its
arrival time.

python -m seriatim.tools.drill.trader SETTINGS      (the arguments of `main`, as JSON)

It reconnects as often as needed. On SIGTERM it stops sending and waits for the outstanding responses; the exit code is
1 if they do not arrive.
"""

import json
import sys
import time
from pathlib import Path
from typing import Any, BinaryIO

import numpy as np

from seriatim.client import Client
from seriatim.cluster.clients import venue_config
from seriatim.engine import COMMAND
from seriatim.tools.drill.event_record import RECEIVED_EVENT
from seriatim.tools.drill.orders import noise, orders
from seriatim.tools.runtime.parent import die_with_parent
from seriatim.tools.runtime.signals import stop_signals

BATCHES_PER_S = 100
NOISE_FRACTION = 0.5
"""Fraction of a noisy trader's batches that are preceded by a noise command: long, random and rejected."""
IN_FLIGHT_MAX = 4_000
FINISH_S = 60.0
RECONNECT_S = 120.0
PAUSE_S = 0.0005


class RecordingTrader:
    """Generates and sends commands, and records their events."""

    def __init__(self, client: Client, record: BinaryIO, seed: int, rate: int, *, sends_noise: bool) -> None:
        self._rate, self._sends_noise = rate, sends_noise
        self._client = client
        self._record = record
        self._rng = np.random.default_rng(seed)
        self._next_id = 1
        self._unsent = np.zeros(0, COMMAND)

    def send(self) -> None:
        """Send a new batch, or the remainder of the last one."""
        client = self._client
        if client.next_number - client.answered > IN_FLIGHT_MAX:
            return
        # No noise while commands are in flight: it would pile up while the node is down and lengthen the recovery.
        if self._sends_noise and not self.has_in_flight and self._rng.random() < NOISE_FRACTION:
            client.submit(noise(self._rng))
        if not len(self._unsent):
            count = max(self._rate // BATCHES_PER_S, 1)
            self._unsent = orders(self._rng, count, self._next_id)
            self._next_id += count
        self._unsent = self._unsent[client.send(self._unsent) :]

    def receive(self) -> bool:
        """Record the events that have arrived. Returns True if there were any."""
        events = self._client.poll()
        if not len(events):
            return False
        own = events[(events["session"] == self._client.session) & (events["number"] > 0)]
        rows = np.zeros(len(own), RECEIVED_EVENT)
        for name in ("seq", "number", "order_id", "session", "index", "kind", "flags"):
            rows[name] = own[name]
        rows["time_ns"] = time.monotonic_ns()
        self._record.write(rows.tobytes())
        return True

    @property
    def has_in_flight(self) -> bool:
        """True while a command is unacknowledged."""
        return self._client.answered < self._client.next_number - 1


def main(*, connection: dict[str, Any], record: str, seed: int, rate: int, sends_noise: bool, parent_pid: int) -> int:
    """Trade until a stop signal, and return the exit code. `connection` has arguments of `venue_config`."""
    die_with_parent(parent_pid)
    config = venue_config(**connection, timeout_s=10.0, reconnect_s=RECONNECT_S)
    with stop_signals() as stopped, Client(config) as client, Path(record).open("wb", buffering=0) as file:
        trader = RecordingTrader(client, file, seed, rate, sends_noise=sends_noise)
        next_batch_at = time.monotonic()
        while not stopped.is_set():
            if time.monotonic() >= next_batch_at:
                trader.send()
                next_batch_at = max(next_batch_at + 1 / BATCHES_PER_S, time.monotonic() - 0.1)
            if not trader.receive():
                time.sleep(PAUSE_S)
        deadline = time.monotonic() + FINISH_S
        while trader.has_in_flight and time.monotonic() < deadline:
            if not trader.receive():
                time.sleep(PAUSE_S)
        return 1 if trader.has_in_flight else 0


if __name__ == "__main__":
    sys.exit(main(**json.loads(sys.argv[1])))

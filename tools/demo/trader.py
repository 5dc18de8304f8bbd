"""A demo trader process: limit orders around a drifting mid price, with some immediate orders and cancels.

python -m seriatim.tools.demo.trader SETTINGS      (the arguments of `main`, as JSON)
"""

import json
import os
import sys
import time
from collections import OrderedDict, deque
from pathlib import Path
from typing import Any

import numpy as np

from seriatim.client import Client
from seriatim.cluster.clients import venue_config
from seriatim.engine import CommandKind, EventKind
from seriatim.schemas import TimeInForce
from seriatim.tools.demo import stats as demo_stats
from seriatim.tools.output.logs import set_up_logs
from seriatim.tools.synthetic import random_orders
from seriatim.venue.runtime.signals import stop_signals

BATCH_ORDERS = 100
BATCHES_PER_S_MIN, BATCHES_PER_S_MAX = 10, 100
"""A batch wakes every process of the venue, so the processor time depends more on batches than on orders."""
CANCEL_SHARE = 0.35
LIVE_MAX = 2_000


class DemoTrader:
    """Generates commands, sends them at a fixed rate, and counts the events."""

    def __init__(self, client: Client, stats: np.ndarray, seed: int, instruments: int, rate: int) -> None:
        self._instruments, self._rate = instruments, rate
        self.batches_per_s = min(max(rate // BATCH_ORDERS, BATCHES_PER_S_MIN), BATCHES_PER_S_MAX)
        self._client = client
        self._stats = stats
        self._rng = np.random.default_rng(seed)
        self._next_id = 1
        self._rate_remainder = 0
        self._live: OrderedDict[int, None] = OrderedDict()
        """The client order ids of the resting orders, oldest first."""
        self._in_flight: deque[tuple[int, int, int]] = deque()
        """The last command number, the size and the sending time of each unacknowledged batch."""

    def duty_cycle(self) -> None:
        """Send one batch and poll for events."""
        capacity = self._client.window - (self._client.next_number - 1 - self._client.answered)
        due, self._rate_remainder = divmod(self._rate_remainder + self._rate, self.batches_per_s)
        count = min(due, capacity)
        if count:
            self._send(self._commands(count))
        self.receive()

    def receive(self) -> None:
        """Poll for events, and record the latency of the commands that they acknowledge."""
        events = self._client.poll()
        now_ns, acked_through = time.monotonic_ns(), self._client.answered
        if len(events):
            self._count(events)
        while self._in_flight and self._in_flight[0][0] <= acked_through:
            _, count, sent_at_ns = self._in_flight.popleft()
            demo_stats.record_response(self._stats, count, sent_at_ns, now_ns)

    @property
    def has_in_flight(self) -> bool:
        """True while a command is unacknowledged."""
        return bool(self._in_flight)

    def _send(self, commands: np.ndarray) -> None:
        sent_at_ns = time.monotonic_ns()
        sent_count = self._client.send(commands)
        self._in_flight.append((self._client.next_number - 1, sent_count, sent_at_ns))
        self._stats["sent"] += sent_count

    def _commands(self, count: int) -> np.ndarray:
        rng = self._rng
        commands = random_orders(rng, count, self._next_id)
        commands["price"] += round(40 * np.sin(time.time() / 7))
        commands["instrument"] = rng.integers(1, self._instruments, count, endpoint=True)
        self._cancel_some(commands, np.flatnonzero(rng.random(count) < CANCEL_SHARE))
        self._next_id += count
        return commands

    def _cancel_some(self, commands: np.ndarray, indices: np.ndarray) -> None:
        """Turn some orders into cancels of the oldest live orders; all of them if too many orders are live."""
        if len(self._live) > LIVE_MAX:
            indices = np.arange(len(commands))
        for index in indices[: len(self._live)].tolist():
            commands["kind"][index] = CommandKind.CANCEL_ORDER
            commands["orig_cl_ord_id"][index] = self._live.popitem(last=False)[0]

    def _count(self, events: np.ndarray) -> None:
        kind = events["kind"]
        stats = self._stats
        stats["accepted"] += np.count_nonzero(kind == EventKind.ACCEPTED)
        stats["rejected"] += np.count_nonzero(kind == EventKind.REJECTED)
        stats["cancelled"] += np.count_nonzero(kind == EventKind.CANCELLED)
        stats["fills"] += np.count_nonzero(kind == EventKind.FILLED)
        resting = (kind == EventKind.ACCEPTED) & (events["time_in_force"] == TimeInForce.GOOD_TILL_CANCEL)
        self._live.update(dict.fromkeys(events["cl_ord_id"][resting].tolist()))
        filled = (kind == EventKind.FILLED) & (events["leaves"] == 0)
        for cl_ord_id in events["cl_ord_id"][filled].tolist():
            self._live.pop(cl_ord_id, None)


def main(
    *, connection: dict[str, Any], stats_file: str, index: int, instruments: int, rate: int, parent_pid: int
) -> None:
    """Log on, trade while `may_trade` is set, and after a stop signal wait for the outstanding responses. `index`
    selects a row of `stats_file`.
    """
    rows = demo_stats.attach(Path(stats_file))
    stats = rows[index : index + 1]
    config = venue_config(**connection, timeout_s=30)
    with stop_signals() as stopped, Client(config) as client:
        stats["session"] = client.session
        trader = DemoTrader(client, stats, index, instruments, rate)
        interval_s = 1 / trader.batches_per_s
        # The monotonic clock is the same for all traders, so they take turns.
        next_batch_at = (time.monotonic() // interval_s + index / len(rows)) * interval_s
        while not stopped.is_set() and os.getppid() == parent_pid:
            if stats["may_trade"][0]:
                trader.duty_cycle()
            next_batch_at = max(next_batch_at + interval_s, time.monotonic() - 0.1)
            while (remaining_s := next_batch_at - time.monotonic()) > 0:
                if client.wait(remaining_s):
                    trader.receive()
        deadline = time.monotonic() + config.timeout_s
        while trader.has_in_flight and time.monotonic() < deadline:
            client.wait(interval_s)
            trader.receive()


if __name__ == "__main__":
    set_up_logs(as_json=False)  # it shares the demo's standard output
    main(**json.loads(sys.argv[1]))

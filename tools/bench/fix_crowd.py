"""Latency of one FIX client among 1,000: idle sessions, bursts of logons, and slow consumers that send orders."""

import socket
import threading
import time
from collections.abc import Callable, Iterator
from contextlib import ExitStack, contextmanager
from datetime import UTC, datetime
from typing import Any

from seriatim.gateways.fix.message import encode
from seriatim.tools.bench.percentiles import percentiles_us

IDLE, LOGONS_PER_S, SLOW_CONSUMERS = 889, 100, 10
"""Number of clients of each kind. With the measured client, the total is 1,000."""
LOGON_TIMEOUT_S = 30.0
SEND_TIMEOUT_S = 0.5
HEARTBEAT_S = "3600"
LOGON_BATCH = 50


class RawFixClient:
    """A minimal FIX client."""

    def __init__(self, port: int, name: str) -> None:
        self._name, self._number = name, 0
        self.socket = socket.create_connection(("127.0.0.1", port), LOGON_TIMEOUT_S)

    def send(self, kind: str, *fields: tuple[int, str]) -> None:
        """Send a message."""
        self._number += 1
        now = f"{datetime.now(UTC):%Y%m%d-%H:%M:%S}"
        header = (35, kind), (49, self._name), (56, "SERIATIM"), (34, str(self._number)), (52, now)
        self.socket.sendall(encode("FIX.4.4", [*header, *fields]))

    def send_logon(self) -> None:
        """Send a Logon that resets the sequence numbers."""
        self.send("A", (98, "0"), (108, HEARTBEAT_S), (141, "Y"))

    def await_logon(self) -> None:
        """Wait for the Logon response. Raises OSError if the logon is refused."""
        if b"\x0135=A\x01" not in self.socket.recv(4_096):
            raise ConnectionRefusedError(f"the logon of {self._name} was refused")


def log_on_all(port: int, names: list[str]) -> list[RawFixClient]:
    """Log the clients on, in batches."""
    clients: list[RawFixClient] = []
    for first in range(0, len(names), LOGON_BATCH):
        group = [RawFixClient(port, name) for name in names[first : first + LOGON_BATCH]]
        for client in group:
            client.send_logon()
        for client in group:
            client.await_logon()
        clients += group
    return clients


def _churn_logons(port: int, stop: threading.Event) -> None:
    """Log 100 clients on and off every second."""
    names = [f"GUEST{number}" for number in range(LOGONS_PER_S)]
    while not stop.is_set():
        start_s = time.monotonic()
        for client in log_on_all(port, names):
            client.send("5")
            client.socket.close()
        stop.wait(max(0.0, 1.0 - (time.monotonic() - start_s)))


def _flood(client: RawFixClient, stop: threading.Event) -> None:
    """Send orders without reading any report, until the gateway stops accepting them."""
    client.socket.settimeout(SEND_TIMEOUT_S)
    number = time.time_ns()
    try:
        while not stop.is_set():
            number += 1
            order = (11, str(number)), (38, "1"), (40, "2"), (44, "1"), (54, "1"), (55, "BENCH1")
            client.send("D", *order, (60, f"{datetime.now(UTC):%Y%m%d-%H:%M:%S}"))
    except OSError:
        return


@contextmanager
def _threads(tasks: list[Callable[[threading.Event], None]]) -> Iterator[None]:
    stop = threading.Event()
    threads = [threading.Thread(target=task, args=(stop,), daemon=True) for task in tasks]
    for thread in threads:
        thread.start()
    try:
        yield
    finally:
        stop.set()
        for thread in threads:
            thread.join()


def measure(port: int, seconds: float, load: Callable[[int, int, float], Any]) -> dict[str, Any]:
    """Measure one client's round trips, first with idle clients only and then with all kinds."""
    with ExitStack() as stack:
        for client in log_on_all(port, [f"QUIET{number}" for number in range(IDLE)]):
            stack.callback(client.socket.close)
        idle = load(port, 1, seconds)
        slow = log_on_all(port, [f"DEAF{number}" for number in range(SLOW_CONSUMERS)])
        tasks: list[Callable[[threading.Event], None]] = [lambda stop: _churn_logons(port, stop)]
        for client in slow:
            stack.callback(client.socket.close)
            tasks.append(lambda stop, client=client: _flood(client, stop))
        with _threads(tasks):
            crowded = load(port, 1, seconds)
    return {
        "sessions": IDLE + LOGONS_PER_S + SLOW_CONSUMERS + 1,
        "quiet_rtt_us": percentiles_us(idle.latencies_ns),
        "crowded_rtt_us": percentiles_us(crowded.latencies_ns),
    }

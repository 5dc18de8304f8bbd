"""An Ethernet switch between TAP devices that delays and drops frames. Unlike netem, it needs no kernel module.

python -m seriatim.tools.drill.switch DELAY_MS LOSS SEED HOST...

It creates the device `portHOST` for each host and prints an empty line. The last byte of a frame's destination MAC
selects the host. The switch prints its counts as JSON for each line of standard input, and exits at end of input.
"""

import fcntl
import json
import os
import random
import select
import struct
import sys
import time
from collections import deque
from contextlib import suppress

TUNSETIFF, IFF_TAP, IFF_NO_PI = 0x400454CA, 0x0002, 0x1000
MAC_PREFIX = bytes.fromhex("0200000001")
FRAME_BYTES_MAX = 2_048
READS_PER_TURN = 64
NICENESS = -10
"""The switch's priority is raised, because a real network does not compete for the CPU."""


class Switch:
    """Forwards frames between TAP devices. `ports` maps each host to its descriptor."""

    def __init__(self, ports: dict[int, int], delay_s: float, loss: float, seed: int) -> None:
        self._ports = {MAC_PREFIX + bytes([host]): port for host, port in ports.items()}
        self._delay_s, self._loss, self._rng = delay_s, loss, random.Random(seed)
        self._queue: deque[tuple[float, int, bytes]] = deque()
        """Arrival time, destination and content of the frames in flight."""
        self._forwarded, self._dropped, self._delays_s = 0, 0, 0.0

    def run_until_readable(self, descriptor: int) -> None:
        """Forward frames until there is input on `descriptor`."""
        watched = [descriptor, *self._ports.values()]
        while True:
            timeout_s = max(self._queue[0][0] + self._delay_s - time.monotonic(), 0) if self._queue else None
            readable, _, _ = select.select(watched, [], [], timeout_s)
            if descriptor in readable:
                return
            for port in readable:
                self._receive(port)
            self._deliver()

    def counts(self) -> dict[str, float]:
        """The numbers of forwarded and dropped frames, and the measured mean delay."""
        mean_delay_ms = round(1e3 * self._delays_s / max(self._forwarded, 1), 2)
        return {"forwarded": self._forwarded, "dropped": self._dropped, "mean_delay_ms": mean_delay_ms}

    def _receive(self, port: int) -> None:
        with suppress(BlockingIOError):
            for _ in range(READS_PER_TURN):
                frame = os.read(port, FRAME_BYTES_MAX)
                if (destination := self._ports.get(frame[:6])) is None:
                    continue
                if self._rng.random() < self._loss:
                    self._dropped += 1
                else:
                    self._queue.append((time.monotonic(), destination, frame))

    def _deliver(self) -> None:
        now = time.monotonic()
        while self._queue and self._queue[0][0] + self._delay_s <= now:
            arrived_at, destination, frame = self._queue.popleft()
            with suppress(OSError):  # the device is down
                os.write(destination, frame)
            self._forwarded, self._delays_s = self._forwarded + 1, self._delays_s + now - arrived_at


def open_tap(name: str) -> int:
    """Create a TAP device. It exists until the returned descriptor is closed, even if moved to another namespace."""
    descriptor = os.open("/dev/net/tun", os.O_RDWR | os.O_NONBLOCK)
    fcntl.ioctl(descriptor, TUNSETIFF, struct.pack("16sH22x", name.encode(), IFF_TAP | IFF_NO_PI))
    return descriptor


def main(delay_ms: str, loss: str, seed: str, *hosts: str) -> None:
    try:
        ports = {int(host): open_tap(f"port{host}") for host in hosts}
    except OSError as error:
        sys.exit(f"cannot create a TAP device: {error}")
    with suppress(PermissionError):
        os.nice(NICENESS)
    switch, standard_input = Switch(ports, float(delay_ms) / 1e3, float(loss), int(seed)), sys.stdin.fileno()
    print(flush=True)
    while True:
        switch.run_until_readable(standard_input)
        if not os.read(standard_input, 1):
            return
        print(json.dumps(switch.counts()), flush=True)


if __name__ == "__main__":
    main(*sys.argv[1:])

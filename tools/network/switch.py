"""An Ethernet switch between TAP devices that drops, delays and reorders frames, and resets TCP connections. Unlike
netem, it needs no kernel module.

python -m seriatim.tools.network.switch SEED HOST...

It creates the device `portHOST` for each host and prints an empty line. The last byte of a frame's destination MAC
selects the host. Each line of standard input is a JSON list of `[port, fault]` pairs, which it applies before it prints
its counts. It exits at end of input.
"""

import fcntl
import heapq
import json
import os
import random
import select
import struct
import sys
import time
from contextlib import suppress
from itertools import count
from typing import NamedTuple

TUNSETIFF, IFF_TAP, IFF_NO_PI = 0x400454CA, 0x0002, 0x1000
MAC_PREFIX = bytes.fromhex("0200000001")
FRAME_BYTES_MAX = 2_048
IP_OFFSET = 14
"""Size of the Ethernet header."""
TCP, UDP = 6, 17
ALL_UDP, ALL_PACKETS = 0, -1
"""In place of a TCP port. A fault of `ALL_PACKETS` applies to those that have no other."""
READS_PER_TURN = 64
NICENESS = -10
"""The switch's priority is raised, because a real network does not compete for the CPU."""


class PacketFault(NamedTuple):
    """The fraction of packets to drop (`lost`), a one-way delay, the fraction to reorder by delaying them twice as long
    (`swapped`), and the fraction of a TCP port's packets to replace with a reset.
    """

    lost: float = 0.0
    delay_s: float = 0.0
    swapped: float = 0.0
    reset: float = 0.0


class Switch:
    """Forwards frames between TAP devices. `devices` maps each host to its descriptor."""

    def __init__(self, devices: dict[int, int], seed: int) -> None:
        self.faults = {ALL_PACKETS: PacketFault()}
        self._devices = {MAC_PREFIX + bytes([host]): device for host, device in devices.items()}
        self._rng, self._numbers = random.Random(seed), count()
        self._queue: list[tuple[float, int, float, int, bytes]] = []
        """A heap of the frames in flight: due time, number, arrival time, destination and content."""
        self._forwarded, self._dropped, self._delays_s = 0, 0, 0.0

    def run_until_readable(self, descriptor: int) -> None:
        """Forward frames until there is input on `descriptor`."""
        watched = [descriptor, *self._devices.values()]
        while True:
            timeout_s = max(self._queue[0][0] - time.monotonic(), 0) if self._queue else None
            readable, _, _ = select.select(watched, [], [], timeout_s)
            if descriptor in readable:
                return
            for device in readable:
                self._receive(device)
            self._deliver()

    def counts(self) -> dict[str, float]:
        """The numbers of forwarded and dropped frames, and the measured mean delay."""
        mean_delay_ms = round(1e3 * self._delays_s / max(self._forwarded, 1), 2)
        return {"forwarded": self._forwarded, "dropped": self._dropped, "mean_delay_ms": mean_delay_ms}

    def _receive(self, source: int) -> None:
        with suppress(BlockingIOError):
            for _ in range(READS_PER_TURN):
                frame = os.read(source, FRAME_BYTES_MAX)
                is_multicast = frame[0] & 1
                for mac, device in self._devices.items():
                    if device != source and (is_multicast or frame.startswith(mac)):
                        self._enqueue(device, frame)

    def _enqueue(self, destination: int, frame: bytes) -> None:
        fault = next(self.faults[port] for port in (*_ports_of(frame), ALL_PACKETS) if port in self.faults)
        if self._rng.random() < fault.lost:
            self._dropped += 1
            return
        if self._rng.random() < fault.reset:
            frame = _reset_of(frame)
        now, delay_s = time.monotonic(), fault.delay_s * (2 if self._rng.random() < fault.swapped else 1)
        heapq.heappush(self._queue, (now + delay_s, next(self._numbers), now, destination, frame))

    def _deliver(self) -> None:
        now = time.monotonic()
        while self._queue and self._queue[0][0] <= now:
            _, _, arrived_at, destination, frame = heapq.heappop(self._queue)
            with suppress(OSError):  # the device is down
                os.write(destination, frame)
            self._forwarded, self._delays_s = self._forwarded + 1, self._delays_s + now - arrived_at


def _ports_of(packet: bytes) -> tuple[int, ...]:
    """Return both ports of a TCP packet, ALL_UDP for a UDP packet, and nothing for any other."""
    if packet[IP_OFFSET - 2 : IP_OFFSET] != b"\x08\x00" or packet[IP_OFFSET + 9] not in (TCP, UDP):
        return ()
    return (ALL_UDP,) if packet[IP_OFFSET + 9] == UDP else struct.unpack_from("!HH", packet, _tcp_start(packet))


def _tcp_start(packet: bytes) -> int:
    """Return the offset of the TCP header."""
    return IP_OFFSET + 4 * (packet[IP_OFFSET] & 15)


def _reset_of(packet: bytes) -> bytes:
    """Turn a TCP packet into a reset of its connection."""
    addresses, tcp = packet[IP_OFFSET + 12 : IP_OFFSET + 20], _tcp_start(packet)
    header = packet[tcp : tcp + 12] + struct.pack("!BBHHH", 5 << 4, 0x14, 0, 0, 0)  # 0x14: RST | ACK
    total = _checksum(addresses + struct.pack("!HH", TCP, len(header)) + header)
    header = header[:16] + struct.pack("!H", total) + header[18:]
    ip_header = struct.pack("!BBHHHBBH", 0x45, 0, 20 + len(header), 0, 0x4000, 64, TCP, 0) + addresses
    ip_header = ip_header[:10] + struct.pack("!H", _checksum(ip_header)) + ip_header[12:]
    return packet[:IP_OFFSET] + ip_header + header


def _checksum(data: bytes) -> int:
    """Compute the Internet checksum (RFC 1071) of an even number of bytes."""
    total = sum(struct.unpack(f"!{len(data) // 2}H", data))
    while total >> 16:
        total = (total & 0xFFFF) + (total >> 16)
    return ~total & 0xFFFF


def open_tap(name: str) -> int:
    """Create a TAP device. It exists until the returned descriptor is closed, even if moved to another namespace."""
    descriptor = os.open("/dev/net/tun", os.O_RDWR | os.O_NONBLOCK)
    fcntl.ioctl(descriptor, TUNSETIFF, struct.pack("16sH22x", name.encode(), IFF_TAP | IFF_NO_PI))
    return descriptor


def main(seed: str, *hosts: str) -> None:
    try:
        devices = {int(host): open_tap(f"port{host}") for host in hosts}
    except OSError as error:
        sys.exit(f"cannot create a TAP device: {error}")
    with suppress(PermissionError):
        os.nice(NICENESS)
    switch = Switch(devices, int(seed))
    print(flush=True)
    while True:
        switch.run_until_readable(sys.stdin.fileno())
        if not (line := sys.stdin.readline()):  # each request awaits its response, so none stays in the buffer
            return
        switch.faults |= {port: PacketFault(*fault) for port, fault in json.loads(line)}
        print(json.dumps(switch.counts()), flush=True)


if __name__ == "__main__":
    main(*sys.argv[1:])

"""A faulty network link: forwards packets between two interfaces and, as instructed on standard input, drops, delays,
reorders or resets some of them.

    python faulty_link.py INTERFACE INTERFACE

An input line has a TCP port, or 0 for all UDP, followed by the fraction of packets to drop, a delay in seconds, the
fraction to delay twice as long, and the fraction to replace with a TCP reset.
"""

import heapq
import io
import random
import select
import socket
import struct
import sys
import time
from typing import NamedTuple

SOL_PACKET, PACKET_VNET_HDR = 263, 15  # Linux's values
OFFLOAD_BYTES, ETHERNET_BYTES = 10, 14
"""Sizes of the headers before the IP header: virtio's (checksum and segmentation offload), then Ethernet's."""
IP_OFFSET = OFFLOAD_BYTES + ETHERNET_BYTES
TCP, UDP = 6, 17
ALL_UDP = 0
PACKET_BYTES_MAX = 1 << 17


class Fault(NamedTuple):
    """The faults to inject: the fraction of packets to drop (`lost`), a delay, the fraction to reorder by delaying them
    twice as long (`swapped`), and the fraction to replace with a TCP reset.
    """

    lost: float = 0.0
    delay_s: float = 0.0
    swapped: float = 0.0
    reset: float = 0.0


def open_raw_socket(interface: str) -> socket.socket:
    """Open a raw socket for all packets of an interface."""
    raw_socket = socket.socket(socket.AF_PACKET, socket.SOCK_RAW, socket.htons(3))  # ETH_P_ALL
    raw_socket.setsockopt(SOL_PACKET, PACKET_VNET_HDR, 1)
    raw_socket.setsockopt(socket.SOL_SOCKET, socket.SO_RCVBUF, 8 << 20)
    raw_socket.bind((interface, 0))
    return raw_socket


def ports_of(packet: bytes) -> tuple[int, ...]:
    """Return both ports of a TCP packet, ALL_UDP for a UDP packet, and nothing for any other."""
    if packet[IP_OFFSET - 2 : IP_OFFSET] != b"\x08\x00" or packet[IP_OFFSET + 9] not in (TCP, UDP):
        return ()
    return (ALL_UDP,) if packet[IP_OFFSET + 9] == UDP else struct.unpack_from("!HH", packet, tcp_start(packet))


def tcp_start(packet: bytes) -> int:
    """Return the offset of the TCP header."""
    return IP_OFFSET + 4 * (packet[IP_OFFSET] & 15)


def reset_of(packet: bytes) -> bytes:
    """Turn a TCP packet into a reset of its connection."""
    addresses, tcp = packet[IP_OFFSET + 12 : IP_OFFSET + 20], tcp_start(packet)
    header = packet[tcp : tcp + 12] + struct.pack("!BBHHH", 5 << 4, 0x14, 0, 0, 0)  # 0x14: RST | ACK
    total = checksum(addresses + struct.pack("!HH", TCP, len(header)) + header)
    header = header[:16] + struct.pack("!H", total) + header[18:]
    ip_header = struct.pack("!BBHHHBBH", 0x45, 0, 20 + len(header), 0, 0x4000, 64, TCP, 0) + addresses
    ip_header = ip_header[:10] + struct.pack("!H", checksum(ip_header)) + ip_header[12:]
    return bytes(OFFLOAD_BYTES) + packet[OFFLOAD_BYTES:IP_OFFSET] + ip_header + header


def checksum(data: bytes) -> int:
    """Compute the Internet checksum (RFC 1071) of an even number of bytes."""
    total = sum(struct.unpack(f"!{len(data) // 2}H", data))
    while total >> 16:
        total = (total & 0xFFFF) + (total >> 16)
    return ~total & 0xFFFF


def main() -> None:
    """Forward packets until standard input ends."""
    sockets = [open_raw_socket(name) for name in sys.argv[1:3]]
    peers = dict(zip(sockets, reversed(sockets), strict=True))
    faults: dict[int, Fault] = {}
    delayed: list[tuple[float, int, socket.socket, bytes]] = []
    rng, count = random.Random(1), 0
    control = io.FileIO(sys.stdin.fileno())  # a buffer would hide lines from `select`
    print("ready", flush=True)
    while True:
        timeout_s = max(delayed[0][0] - time.monotonic(), 0.0) if delayed else None
        ready, _, _ = select.select([control, *sockets], [], [], timeout_s)
        if control in ready:
            line = control.readline().decode()
            if not line:
                return
            port, *fault = line.split()
            faults[int(port)] = Fault(*map(float, fault))
        for raw_socket in ready:
            if raw_socket is control:
                continue
            packet, address = raw_socket.recvfrom(PACKET_BYTES_MAX)
            if address[2] == socket.PACKET_OUTGOING:
                continue
            fault = next((faults[port] for port in ports_of(packet) if port in faults), Fault())
            if rng.random() < fault.lost:
                continue
            if rng.random() < fault.reset:
                packet = reset_of(packet)
            wait_s = fault.delay_s * (2 if rng.random() < fault.swapped else 1)
            count += 1
            heapq.heappush(delayed, (time.monotonic() + wait_s, count, peers[raw_socket], packet))
        while delayed and delayed[0][0] <= time.monotonic():
            _, _, raw_socket, packet = heapq.heappop(delayed)
            raw_socket.send(packet)


if __name__ == "__main__":
    main()

"""Probes a UDP port with frames to which every Aeron media driver responds, without creating an image.

A receiver responds to data of an unknown session by requesting its setup, and forgets the session after a second. The
sender of a dynamic multi-destination channel responds to such a request by sending its stream for five seconds.
"""

import errno
import secrets
import socket
import struct
import time
from bisect import bisect_left
from collections.abc import Iterator
from contextlib import contextmanager
from enum import Enum

from seriatim.cluster.doctor.ports import FEED, STREAMS, Port

FRAME_ALIGNMENT = 32
DATA_HEADER = struct.Struct("<iBBHiiiiq")
"""Frame length, version, flags, type, term offset, session id, stream id, term id and reserved value."""
STATUS_MESSAGE = struct.Struct("<iBBHiiiiiq")
"""Frame length, version, flags, type, session id, stream id, term id, term offset, window and receiver id."""
DATA_TYPE, STATUS_TYPE, SEND_SETUP_FLAG = 1, 3, 0x80
RESEND_S = 0.25
TIMEOUT_S = 2.0
"""Linux reports closed ports to a host only once a second, so a probe must last longer."""
IP_MTU, IPV6_MTU = 14, 24
IPV4_HEADERS_BYTES, IPV6_HEADERS_BYTES = 28, 48


class Response(Enum):
    """The outcome of a probe."""

    SERVED = "responds"
    REFUSED = "refuses"
    NONE = "does not respond"


class Probe:
    """Sends datagrams to a port at one IP address of its host."""

    def __init__(self, port: Port, ip: str) -> None:
        self._port, self._ip = port, ip
        self._family = socket.AF_INET6 if ":" in ip else socket.AF_INET

    def send(self, payload_bytes: int = FRAME_ALIGNMENT) -> Response:
        """Send datagrams of this size until one has a response. A feed gets only small ones."""
        try:
            with self._connect() as udp:  # a new socket cannot receive the late response to another size
                return self._exchange(udp, payload_bytes)
        except ConnectionRefusedError:
            return Response.REFUSED
        except OSError:
            return Response.NONE

    def largest_payload(self, limit_bytes: int) -> int:
        """The size of the largest datagram that arrives, up to the limit; 0 if none does."""
        if self.send(limit_bytes) != Response.NONE:
            return limit_bytes
        sizes = range(FRAME_ALIGNMENT, limit_bytes, FRAME_ALIGNMENT)
        return FRAME_ALIGNMENT * bisect_left(sizes, True, key=lambda size: self.send(size) == Response.NONE)

    def unfragmented_payload(self) -> int:
        """The largest datagram that the kernel sends in one packet, given what it has learned. Raises OSError."""
        with self._connect() as udp:
            if self._family == socket.AF_INET:
                return udp.getsockopt(socket.IPPROTO_IP, IP_MTU) - IPV4_HEADERS_BYTES
            return udp.getsockopt(socket.IPPROTO_IPV6, IPV6_MTU) - IPV6_HEADERS_BYTES

    @contextmanager
    def _connect(self) -> Iterator[socket.socket]:
        with socket.socket(self._family, socket.SOCK_DGRAM) as udp:
            udp.connect((self._ip, self._port.number))
            udp.settimeout(RESEND_S)
            yield udp

    def _exchange(self, udp: socket.socket, payload_bytes: int) -> Response:
        receiver_id, deadline = secrets.randbits(63), time.monotonic() + TIMEOUT_S
        while time.monotonic() < deadline:
            try:
                udp.send(self._frame(payload_bytes, receiver_id))
                udp.recv(1)
            except TimeoutError:
                continue
            except OSError as error:
                if error.errno != errno.EMSGSIZE:  # after a router has reported its MTU, the kernel fragments
                    raise
                time.sleep(RESEND_S)
            else:
                return Response.SERVED
        return Response.NONE

    def _frame(self, payload_bytes: int, receiver_id: int) -> bytes:
        if self._port.use == FEED:
            return STATUS_MESSAGE.pack(STATUS_MESSAGE.size, 0, SEND_SETUP_FLAG, STATUS_TYPE, 0, 0, 0, 0, 0, receiver_id)
        # Should the session exist by chance, its image drops a frame of a random term.
        session, term = secrets.randbits(31), secrets.randbits(31)
        header = DATA_HEADER.pack(payload_bytes, 0, 0, DATA_TYPE, 0, session, STREAMS[self._port.use], term, 0)
        return header.ljust(payload_bytes, b"\0")

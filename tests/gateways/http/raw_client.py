"""Clients on plain sockets, which read only when a test does, and answer no ping."""

import socket
import ssl
from collections.abc import Iterator
from contextlib import contextmanager

from websockets.frames import Frame, Opcode

from tests.gateways.http_venue import KEYS
from tests.waiting import TIMEOUT_S

UPGRADE = f"Connection: Upgrade\r\nUpgrade: websocket\r\nSec-WebSocket-Version: 13\r\nSec-WebSocket-Key: {'A' * 22}=="
PONG = Frame(Opcode.PONG, b"").serialize(mask=True)
UNMASKED = Frame(Opcode.TEXT, b"{}").serialize(mask=False)
"""A protocol violation."""
VIOLATION_CLOSE = Frame(Opcode.CLOSE, (1002).to_bytes(2) + b"invalid_request").serialize(mask=False)


def text_frame(text: str) -> bytes:
    return Frame(Opcode.TEXT, text.encode()).serialize(mask=True)


@contextmanager
def narrow_socket(port: int, tls: ssl.SSLContext | None = None) -> Iterator[socket.socket]:
    """Connect with a small receive buffer, so that unread output stays at the server."""
    with socket.socket() as plain:
        plain.setsockopt(socket.SOL_SOCKET, socket.SO_RCVBUF, 4_096)
        plain.settimeout(TIMEOUT_S)
        plain.connect(("127.0.0.1", port))
        with plain if tls is None else tls.wrap_socket(plain, server_hostname="127.0.0.1") as client:
            yield client


@contextmanager
def raw_websocket(port: int, path: str, who: str, tls: ssl.SSLContext | None = None) -> Iterator[socket.socket]:
    """Open a WebSocket on a narrow socket."""
    with narrow_socket(port, tls) as client:
        head = f"GET {path} HTTP/1.1\r\nHost: venue\r\n{UPGRADE}\r\nAuthorization: Bearer {KEYS[who]}\r\n\r\n"
        client.sendall(head.encode())
        assert read_until(client, b"\r\n\r\n").startswith(b"HTTP/1.1 101 ")
        yield client


def read_until(client: socket.socket, end: bytes) -> bytes:
    received = b""
    while not received.endswith(end):
        received += (byte := client.recv(1))
        assert byte, received
    return received


def read_while_sending(client: socket.socket, data: bytes) -> bytes:
    """Read to the end, and send before each read. A socket that the server has closed answers that with a reset."""
    chunks = []
    while not chunks or chunks[-1]:
        client.sendall(data)
        chunks.append(client.recv(1_024))
    return b"".join(chunks)


def is_closed(client: socket.socket) -> bool:
    """Return True if the peer has closed the connection, without reading from it."""
    state = client.getsockopt(socket.IPPROTO_TCP, socket.TCP_INFO, 1)[0]
    return state in (7, 8)  # TCP_CLOSE, TCP_CLOSE_WAIT

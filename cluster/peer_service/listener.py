"""The peer service's listening socket, and the calls on it that are meant for a node of another cluster.

A member dials each absent peer five times a second, and its TLS ClientHello names that peer and their cluster in plain
text. Nothing authenticates that name.
"""

import errno
import math
import select
import socket
import time
from contextlib import suppress

from seriatim.cluster.peer_service.source import NODE_NAME

HELLO_BYTES_MAX = 4_096
HELLO_TIMEOUT_S = 0.5
SILENCE_S = 1.5
"""Longer than the pause between a peer's calls, even if its last SYN was dropped."""
CALLING_S, CALLS_MIN = 2.0, 3
"""The duration and number of calls that distinguish a running peer from a command with an outdated file."""


def listen(local: str, timeout_s: float) -> socket.socket:
    """Listen at HOST:PORT, and retry while that is in use. Raises OSError."""
    deadline = time.monotonic() + timeout_s
    host, _, port = local.rpartition(":")
    while True:
        try:
            family = socket.AF_INET6 if host.startswith("[") else socket.AF_UNSPEC
            family, *_, address = socket.getaddrinfo(host.strip("[]"), port, family, socket.SOCK_STREAM)[0]
            return socket.create_server(address, family=family, dualstack_ipv6=address[0] == "::")
        except OSError as error:
            if error.errno != errno.EADDRINUSE or time.monotonic() > deadline:
                raise
        time.sleep(0.02)


class ForeignCalls:
    """Detects that a cluster other than `own_id` keeps calling this address."""

    def __init__(self, own_id: bytes) -> None:
        self._own_id = own_id.hex()
        self._first_at, self.last_at, self._count = 0.0, -math.inf, 0

    def add(self, hello: bytes, host: str, now_s: float) -> str | None:
        """Count a connection from `host` that began with `hello`. Return a description once such calls persist."""
        if not (name := NODE_NAME.search(hello.decode("latin-1"))) or name[2] == self._own_id:
            return None
        if now_s - self.last_at > SILENCE_S:
            self._first_at, self._count = now_s, 0
        self.last_at, self._count = now_s, self._count + 1
        if self._count < CALLS_MIN or now_s - self._first_at < CALLING_S:
            return None
        return f"{host} expects node {name[1]} of cluster {name[2]} at this address"


def peek_hello(descriptor: int) -> bytes:
    """The first bytes of a connection, which stay unread. Empty if none arrive in time."""
    poller = select.poll()
    poller.register(descriptor, select.POLLIN)
    if poller.poll(1e3 * HELLO_TIMEOUT_S):
        with suppress(OSError), socket.socket(fileno=socket.dup(descriptor)) as connection:
            return connection.recv(HELLO_BYTES_MAX, socket.MSG_PEEK)
    return b""


def await_foreign_calls(local: str, own_id: bytes = b"", bind_timeout_s: float = 0) -> str | None:
    """Listen at HOST:PORT, and describe the calls of another cluster. None if there are none, or it cannot listen."""
    calls = ForeignCalls(own_id)
    with suppress(OSError), listen(local, bind_timeout_s) as listener:
        started_at = time.monotonic()
        while (left_s := max(started_at, calls.last_at) + SILENCE_S - time.monotonic()) > 0:
            listener.settimeout(left_s)
            connection, address = listener.accept()
            with connection:
                if found := calls.add(peek_hello(connection.fileno()), address[0], time.monotonic()):
                    return found
    return None

"""Free loopback ports for servers that start later, in another process."""

import contextlib
import random
import socket
from collections.abc import Collection
from itertools import islice

from seriatim.errors import ConfigError

LOOPBACK = "127.0.0.1"
FREE_PORTS = range(20_000, 32_768)
"""A range below Linux's ephemeral ports, which any process might take before a server starts, or while it is down."""


def free_ports(count: int, taken: Collection[int] = (), width: int = 1) -> list[int]:
    """Reserve ports that are free for both UDP and TCP, each the first of `width` consecutive ones. Raises ConfigError
    if there are too few.
    """

    def reserve_run(first: int) -> bool:
        return all(port not in taken and reserve(port) for port in range(first, first + width))

    candidates = random.SystemRandom().sample(FREE_PORTS, min(50 * count, len(FREE_PORTS)))
    ports = list(islice(filter(reserve_run, candidates), count))
    if len(ports) < count:
        raise ConfigError(f"there are no free ports on {LOOPBACK}; name the hosts and ports")
    return ports


def reserve(port: int) -> bool:
    """Reserve a port for a minute, so that its server has time to start. Return False if the port is in use.

    A closed connection leaves the port in TIME_WAIT. Then this function cannot bind it, but a server with
    SO_REUSEADDR can, provided that the closed socket had that option too.
    """
    with contextlib.suppress(OSError), socket.socket() as tcp, socket.socket(type=socket.SOCK_DGRAM) as udp:
        tcp.bind((LOOPBACK, port))
        udp.bind((LOOPBACK, port))
        tcp.setsockopt(socket.SOL_SOCKET, socket.SO_REUSEADDR, 1)
        tcp.listen()
        with socket.create_connection((LOOPBACK, port)):
            tcp.accept()[0].close()
        return True
    return False

"""Lists the ports of a node, and checks that this machine can bind them."""

import errno
import socket
from collections.abc import Iterable
from typing import Literal, NamedTuple

from seriatim.cluster.config import MemberConfig, StandbyConfig
from seriatim.cluster.doctor.finding import Finding
from seriatim.cluster.listening import bound_address
from seriatim.config import FOLLOW_STREAM, INGRESS_STREAM

RAFT, INGRESS, RECORDER, FEED, REQUESTS = "Raft", "ingress", "recorder", "market data", "market data requests"
STREAMS = {RAFT: 106, INGRESS: INGRESS_STREAM, RECORDER: FOLLOW_STREAM, REQUESTS: 105}
"""A stream that each UDP port receives, as in `cluster/io/src/peers/publication.rs` and `marketdata/settings.py`."""


class Port(NamedTuple):
    """A listening socket. Its address is HOST:PORT."""

    use: str
    protocol: Literal["TCP", "UDP"]
    address: str

    def __str__(self) -> str:
        return f"{self.protocol} {self.address} ({self.use})"

    @property
    def host(self) -> str:
        """The name or IP address, without brackets."""
        return self.address.rpartition(":")[0].strip("[]")

    @property
    def number(self) -> int:
        """The port number."""
        return int(self.address.rpartition(":")[2])


Channels = list[tuple[str, str]]
"""Pairs of a use, such as `INGRESS`, and an Aeron channel."""


def channels_of(node: MemberConfig | StandbyConfig) -> Channels:
    """The UDP channels on which a node and the processes beside it serve."""
    if isinstance(node, StandbyConfig):
        return []
    channels = [(RAFT, f"aeron:udp?endpoint={node.peer}"), *((INGRESS, channel) for channel in node.ingress)]
    others = (RECORDER, node.recorder), (FEED, node.market_channel), (REQUESTS, node.market_requests)
    return [(use, channel) for use, channel in (*channels, *others) if channel and channel.startswith("aeron:udp")]


def peer_port(node: MemberConfig | StandbyConfig) -> Port:
    """The advertised port of a node's peer service."""
    return Port("peer service", "TCP", node.peer)


def udp_port(use: str, channel: str) -> Port | None:
    """The port that a channel's server binds; None if it binds no unicast one."""
    address = bound_address(channel, "control" if use == FEED else "endpoint")
    return Port(use, "UDP", address) if address else None


def udp_ports(channels: Iterable[tuple[str, str]]) -> list[Port]:
    """The ports of those channels that have one."""
    return [port for use, channel in channels if (port := udp_port(use, channel))]


def check_free(port: Port) -> Finding:
    """Bind a port for a moment."""
    kind = socket.SOCK_STREAM if port.protocol == "TCP" else socket.SOCK_DGRAM
    try:
        family, *_, address = socket.getaddrinfo(port.host, port.number, type=kind)[0]
        with socket.socket(family, kind) as probe:
            probe.setsockopt(socket.SOL_SOCKET, socket.SO_REUSEADDR, port.protocol == "TCP")
            probe.bind(address)
    except (OSError, UnicodeError) as error:
        remedy = {
            errno.EADDRINUSE: "stop the program that has it (`ss -tulpn` names it), or choose another port",
            errno.EACCES: "choose a port above 1023",
        }.get(getattr(error, "errno", 0), "name an address of this machine; behind NAT, set `listen`")
        return Finding("port", "fault", f"{port} cannot be bound: {getattr(error, 'strerror', error)}", remedy)
    return Finding("port", "ok", f"{port} is free")

"""Chooses the addresses of a new cluster's members."""

from collections.abc import Collection, Sequence
from dataclasses import dataclass
from typing import TypeVar

from seriatim._common.ports import LOOPBACK, free_ports
from seriatim.cluster.resolution import host_aliases
from seriatim.errors import ConfigError

T = TypeVar("T")
Settings = dict[str, str | list[str]]

PEER_PORT = 9401
INGRESS_PORT = 9301
RECORDER_PORT = 9501
PUBLISHER_PORT = 9601


@dataclass(frozen=True, slots=True, kw_only=True)
class AddressPlan:
    """The operator's choice of hosts and ports for `nodes` members.

    `hosts` and the lists of ports have one value per member, or one for all; members that share a host then get
    consecutive ports. Without `hosts` all members are on loopback, by default on ports that are free now. Members get
    recorders only if `recorder_ports` or `with_recorders` (default ports) is set; clients then expect recorders.
    Publishers are enabled in the same way, and each takes two consecutive ports.
    """

    nodes: int = 3
    hosts: Sequence[str] = ()
    peer_ports: Sequence[int] = ()
    ingress_ports: Sequence[int] = ()
    recorder_ports: Sequence[int] = ()
    publisher_ports: Sequence[int] = ()
    with_recorders: bool = False
    with_publishers: bool = False

    def __post_init__(self) -> None:
        if invalid := [host for host in self.hosts if not host or host.count(":") == 1]:
            raise ConfigError(f"the hosts include {invalid[0]!r}; give names or addresses, and the ports separately")

    def settings(self, retired: Collection[tuple[str, int]] = ()) -> list[Settings]:
        """The address keys of each member's table. No `retired` address is reused: a port that is given for all
        members is incremented until it is not retired. Raises ConfigError.
        """
        hosts = [host.strip("[]") for host in _per_member(self.hosts or [LOOPBACK], self.nodes, "hosts")]
        aliases = host_aliases([*hosts, *(host for host, _ in retired)])
        machines = [min(aliases[host]) for host in hosts]
        retired = {(alias.lower(), port) for host, port in retired for alias in aliases[host]}
        taken = {*self.peer_ports, *self.ingress_ports, *self.recorder_ports, *(port for _, port in retired)}
        taken |= {port + offset for port in self.publisher_ports for offset in (0, 1)}

        def ports(given: Sequence[int], default: int, what: str, width: int = 1) -> list[int]:
            chosen = given or ([default] if self.hosts else free_ports(self.nodes, taken, width))
            return _ports(machines, chosen, f"{what} ports", width, retired)

        peers = map(address, hosts, ports(self.peer_ports, PEER_PORT, "peer"))
        ingresses = map(_endpoint, hosts, ports(self.ingress_ports, INGRESS_PORT, "ingress"))
        tables: list[Settings] = [
            {"peer": peer, "ingress": [ingress, "aeron:ipc"]} for peer, ingress in zip(peers, ingresses, strict=True)
        ]
        if self.with_recorders or self.recorder_ports:
            recorders = map(_endpoint, hosts, ports(self.recorder_ports, RECORDER_PORT, "recorder"))
            tables = [table | {"recorder": recorder} for table, recorder in zip(tables, recorders, strict=True)]
        if self.with_publishers or self.publisher_ports:
            publishers = map(publisher_settings, hosts, ports(self.publisher_ports, PUBLISHER_PORT, "publisher", 2))
            tables = [{**table, **publisher} for table, publisher in zip(tables, publishers, strict=True)]
        return tables


def publisher_settings(host: str, port: int) -> dict[str, str]:
    """The keys of a member's table for a publisher that sends from `port`, and receives requests on the next port."""
    return {
        "market-channel": f"aeron:udp?control={address(host, port)}|control-mode=dynamic",
        "market-requests": _endpoint(host, port + 1),
    }


def address(host: str, port: int) -> str:
    """HOST:PORT, with an IPv6 host in brackets."""
    return f"[{host.strip('[]')}]:{port}" if ":" in host else f"{host}:{port}"


def _endpoint(host: str, port: int) -> str:
    return f"aeron:udp?endpoint={address(host, port)}"


def _per_member(values: Sequence[T], nodes: int, what: str) -> list[T]:
    if len(values) not in (1, nodes):
        raise ConfigError(f"there are {len(values)} {what} for {nodes} members; give one for each, or one for all")
    return list(values) * (nodes // len(values))


def _ports(
    hosts: list[str], given: Sequence[int], what: str, width: int, retired: Collection[tuple[str, int]]
) -> list[int]:
    """Each member's port, which is the first of `width` consecutive ones."""

    def is_retired(host: str, port: int) -> bool:
        return any((host.lower(), port + offset) in retired for offset in range(width))

    ports: list[int] = []
    for host, first in zip(hosts, _per_member(given, len(hosts), what), strict=True):
        port = first
        while len(given) == 1 and ((host, port) in zip(hosts, ports, strict=False) or is_retired(host, port)):
            port += width
        if is_retired(host, port):
            raise ConfigError(
                f"the old cluster has the address {address(host, port)}, so a client could mistake one cluster for the "
                f"other; choose other {what}"
            )
        ports.append(port)
    return ports

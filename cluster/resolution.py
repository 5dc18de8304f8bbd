"""Compares addresses by what their names resolve to.

Only the commands that add nodes do so. Reading a cluster file compares the text, so that no start needs a name server.
"""

import itertools
from collections.abc import Collection, Iterable
from contextlib import suppress

from seriatim.cluster.config import ClusterConfig, MemberConfig, StandbyConfig, node_addresses
from seriatim.cluster.peer_service.dial import resolve
from seriatim.errors import ConfigError

LOOKUP_TIMEOUT_S = 2.0


def host_aliases(hosts: Iterable[str]) -> dict[str, set[str]]:
    """Map each host to those of `hosts` with which it shares an IP address. An unknown name equals only itself."""
    found = {host: {host.lower()} for host in hosts}
    if len(found) > 1:
        for timeout_s, host in itertools.product((0, LOOKUP_TIMEOUT_S), found):  # the first round starts all lookups
            with suppress(OSError):
                found[host] = {ip.removeprefix("::ffff:") for ip in resolve(host, timeout_s)}
    return {host: {other for other in found if found[host] & found[other]} for host in found}


def node_at(nodes: Iterable[MemberConfig | StandbyConfig], host: str, port: int) -> int | None:
    """The id of the node that has this `peer` address, preferably under the same name."""
    ids = {node.address[0]: node.id for node in nodes if node.address[1] == port}
    return ids.get(host) or min((ids[name] for name in host_aliases([host, *ids])[host] - {host}), default=None)


def check_distinct_sockets(cluster: ClusterConfig, ids: Collection[int] = ()) -> None:
    """Raise ConfigError if one of these nodes, by default any, has an address that is in use under another name."""
    sockets = [(node.id, *address) for node in cluster.nodes for address in node_addresses(node)]
    aliases = host_aliases(host for _, host, _ in sockets)
    for (node_id, host, port), (other_id, other_host, other_port) in itertools.permutations(sockets, 2):
        if (not ids or node_id in ids) and port == other_port and other_host in aliases[host]:
            raise ConfigError(
                f"the address {host}:{port} is used twice, because node {other_id} has it as {other_host}:{port}; "
                "give each node its own, or remove the one that is gone"
            )

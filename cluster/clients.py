"""Client settings for a cluster."""

import socket
from contextlib import suppress
from ipaddress import ip_address
from pathlib import Path
from typing import Any

from seriatim.aeron import Channel
from seriatim.auth.keys import hosts
from seriatim.cluster.config import ClusterConfig, MemberConfig, load_cluster
from seriatim.config import IPC, ClientConfig


def client_config(cluster: ClusterConfig, **settings: Any) -> ClientConfig:
    """Return the settings of a client of `cluster`, with its members and their recorders. Raises ConfigError.

    `settings` are other fields of `ClientConfig`. The media driver in `aeron_dir` should not be embedded in a member,
    or the client loses it with that member. Members on other machines respond to this machine's address, unless
    `egress` is set.
    """
    if settings.get("recorder") is None:
        settings.setdefault("recorders", tuple(member.recorder for member in cluster.members if member.recorder))
    members = tuple(_ingress(member) for member in cluster.members)
    if settings.get("egress") is None:
        settings["egress"] = next(filter(None, map(_egress_towards, members)), None)
    return ClientConfig(members=members, **settings)


def venue_config(cluster_file: Path | str | None = None, **settings: Any) -> ClientConfig:
    """Return the settings of a client of the cluster in `cluster_file`, or of a single node if that is None."""
    return ClientConfig(**settings) if cluster_file is None else client_config(load_cluster(cluster_file), **settings)


def _ingress(member: MemberConfig) -> str:
    """The member's first network channel, because IPC reaches it only through its own media driver."""
    return next((channel for channel in member.ingress if not channel.startswith(IPC)), member.ingress[0])


def _egress_towards(ingress: str) -> str | None:
    """A response channel on the local address that routes to `ingress`; None for loopback, or if there is no route."""
    for host in hosts(Channel.parse(ingress)):
        with suppress(OSError):
            family, kind, _, _, address = socket.getaddrinfo(host, 1, type=socket.SOCK_DGRAM)[0]
            with socket.socket(family, kind) as probe:
                probe.connect(address)  # only selects a route: nothing is sent
                local = ip_address(probe.getsockname()[0])
            if not local.is_loopback:
                return f"aeron:udp?endpoint={f'[{local}]' if family == socket.AF_INET6 else local}:0"
    return None

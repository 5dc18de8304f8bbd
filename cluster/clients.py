"""Client settings for a cluster."""

from pathlib import Path
from typing import Any

from seriatim.cluster.config import ClusterConfig, MemberConfig, load_cluster
from seriatim.config import IPC, ClientConfig
from seriatim.errors import ConfigError


def client_config(cluster: ClusterConfig, **settings: Any) -> ClientConfig:
    """Return the settings of a client of `cluster`, with its members and their recorders. Raises ConfigError.

    `settings` are other fields of `ClientConfig`. The media driver in `aeron_dir` should not be embedded in a member,
    or the client loses it with that member.
    """
    if settings.get("recorder") is None:
        settings.setdefault("recorders", tuple(member.recorder for member in cluster.members if member.recorder))
    members = tuple(_ingress(member) for member in cluster.members)
    return ClientConfig(members=members, **settings)


def venue_config(cluster_file: Path | str | None = None, **settings: Any) -> ClientConfig:
    """Return the settings of a client of the cluster in `cluster_file`, or of a single node if that is None."""
    return ClientConfig(**settings) if cluster_file is None else client_config(load_cluster(cluster_file), **settings)


def recorders_of(cluster: ClusterConfig | Path | str) -> tuple[str, ...]:
    """Return the channels of the recorders of a cluster, or of the cluster in a file. Raises ConfigError if it names
    none.
    """
    config = cluster if isinstance(cluster, ClusterConfig) else load_cluster(cluster)
    if channels := tuple(member.recorder for member in config.members if member.recorder):
        return channels
    raise ConfigError(
        'the cluster file names no recorder; give each member a line like recorder = "aeron:udp?endpoint=HOST:9501"'
    )


def _ingress(member: MemberConfig) -> str:
    """The member's first network channel, because IPC reaches it only through its own media driver."""
    return next((channel for channel in member.ingress if not channel.startswith(IPC)), member.ingress[0])

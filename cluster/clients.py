"""Client settings for a cluster, which follow the changes to its file."""

from collections.abc import Sequence
from dataclasses import replace
from pathlib import Path
from typing import Any

from seriatim.cluster.config import ClusterConfig, MemberConfig, load_cluster
from seriatim.cluster.file_watch import ClusterFileWatch, ClusterView
from seriatim.config import IPC, ClientConfig, MemberSource
from seriatim.errors import ConfigError


def client_config(cluster: ClusterConfig, **settings: Any) -> ClientConfig:
    """Return the settings of a client of `cluster`, with its members and their recorders. The client also picks up any
    that are added to the cluster's file later. Raises ConfigError.

    `settings` are other fields of `ClientConfig`. The media driver in `aeron_dir` should not be embedded in a member,
    or the client loses its driver when that member stops.
    """
    if cluster.require_tls and settings.get("tls_ca") is None and settings.get("tls_ca_file") is None:
        settings["tls_ca_file"] = cluster.ca
    if settings.get("recorder") is None:
        settings.setdefault("recorders", _recorders(cluster))
    return ClientConfig(members=_members(cluster), member_source=_WatchedMembers(cluster), **settings)


def venue_config(cluster_file: Path | str | None = None, **settings: Any) -> ClientConfig:
    """Return `client_config` for the cluster in `cluster_file`, or a single node's settings if that is None."""
    return ClientConfig(**settings) if cluster_file is None else client_config(load_cluster(cluster_file), **settings)


def recorders_of(cluster: ClusterConfig | Path | str) -> Sequence[str]:
    """Return the channels of the recorders of a cluster, or of the cluster in a file. The result tracks changes to the
    file. Raises ConfigError if the cluster has no recorder.
    """
    config = cluster if isinstance(cluster, ClusterConfig) else load_cluster(cluster)
    if channels := ClusterView(ClusterFileWatch(config), _recorders):
        return channels
    raise ConfigError(
        'the cluster file names no recorder; give each member a line like recorder = "aeron:udp?endpoint=HOST:9501"'
    )


def watch_of(config: ClientConfig) -> ClusterFileWatch | None:
    """Return the watch of the cluster file that `config` follows, or None if it follows none."""
    return config.member_source.watch if isinstance(config.member_source, _WatchedMembers) else None


class _WatchedMembers(MemberSource):
    """All members and recorders that a cluster file has named so far. Removed ones stay, because a link identifies a
    member by its index.
    """

    def __init__(self, cluster: ClusterConfig) -> None:
        self.watch = ClusterFileWatch(cluster)
        self._members, self._recorders = _members(cluster), _recorders(cluster)
        self._first_members, self._first_recorders = self._members, self._recorders

    def extend(self, config: ClientConfig) -> ClientConfig:
        cluster = self.watch.current()
        self._members = members = tuple(dict.fromkeys(self._members + _members(cluster)))
        self._recorders = recorders = tuple(dict.fromkeys(self._recorders + _recorders(cluster)))
        if not _is_from_file(config.members, self._first_members, members):
            return config
        if config.recorder is not None or not _is_from_file(config.recorders, self._first_recorders, recorders):
            recorders = config.recorders
        is_current = (members, recorders) == (config.members, config.recorders)
        return config if is_current else replace(config, members=members, recorders=recorders)


def _is_from_file(channels: tuple[str, ...], first: tuple[str, ...], newest: tuple[str, ...]) -> bool:
    """True if `channels` came from the cluster file, rather than from the program's own settings."""
    return len(channels) >= len(first) and channels == newest[: len(channels)]


def _members(cluster: ClusterConfig) -> tuple[str, ...]:
    return tuple(_ingress(member) for member in cluster.members)


def _recorders(cluster: ClusterConfig) -> tuple[str, ...]:
    return tuple(member.recorder for member in cluster.members if member.recorder)


def _ingress(member: MemberConfig) -> str:
    """The member's first network channel, because IPC works only for clients that share its media driver."""
    return next((channel for channel in member.ingress if not channel.startswith(IPC)), member.ingress[0])

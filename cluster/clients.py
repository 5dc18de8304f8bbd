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
    """Return the settings of a client of `cluster`, with its members and their recorders. The client learns later
    changes from the members, and from the cluster's file. Raises ConfigError.

    `settings` are other fields of `ClientConfig`. The media driver in `aeron_dir` should not be embedded in a member,
    or the client loses its driver when that member stops.
    """
    if cluster.require_tls and settings.get("tls_ca") is None and settings.get("tls_ca_file") is None:
        settings["tls_ca_file"] = cluster.ca
    if settings.get("recorder") is None:
        settings.setdefault("recorders", _recorders(cluster))
    return ClientConfig(
        members=_members(cluster), member_source=_WatchedMembers(ClusterFileWatch(cluster), cluster), **settings
    )


def venue_config(cluster_file: Path | str | None = None, **settings: Any) -> ClientConfig:
    """Return `client_config` for the cluster in `cluster_file`, or a single node's settings if that is None."""
    return ClientConfig(**settings) if cluster_file is None else client_config(load_cluster(cluster_file), **settings)


def recorders_of(cluster: ClusterConfig | Path | str) -> Sequence[str]:
    """Return the channels of the recorders of a cluster, or of the cluster in a file. The result tracks changes to the
    file, and a follower adds the recorders that the members advertise. Raises ConfigError if the file names none.
    """
    config = cluster if isinstance(cluster, ClusterConfig) else load_cluster(cluster)
    if channels := _WatchedRecorders(ClusterFileWatch(config), _recorders):
        return channels
    raise ConfigError(
        'the cluster file names no recorder; give each member a line like recorder = "aeron:udp?endpoint=HOST:9501"'
    )


def watch_of(config: ClientConfig) -> ClusterFileWatch | None:
    """Return the watch of the cluster file that `config` follows, or None if it follows none."""
    return config.member_source.watch if isinstance(config.member_source, _WatchedMembers) else None


class _WatchedMembers(MemberSource):
    """Replaces the channels that came from one version of a cluster file with those of the newest."""

    def __init__(self, watch: ClusterFileWatch, version: ClusterConfig) -> None:
        self.watch, self._members, self._recorders = watch, _members(version), _recorders(version)

    def extend(self, config: ClientConfig) -> ClientConfig:
        cluster = self.watch.current()
        members = _members(cluster)
        recorders = _recorders(cluster) if self.supplies_recorders(config) else config.recorders
        if config.members != self._members or (members, recorders) == (config.members, config.recorders):
            return config
        return replace(config, members=members, recorders=recorders, member_source=_WatchedMembers(self.watch, cluster))

    def supplies_recorders(self, config: ClientConfig) -> bool:
        return config.recorder is None and config.recorders == self._recorders


class _WatchedRecorders(ClusterView[str]):
    def client_config(self, **settings: Any) -> ClientConfig:
        """Return the settings with which a follower asks the members for their recorders."""
        return client_config(self.watch.current(), **settings)


def _members(cluster: ClusterConfig) -> tuple[str, ...]:
    return tuple(_ingress(member) for member in cluster.members)


def _recorders(cluster: ClusterConfig) -> tuple[str, ...]:
    return tuple(member.recorder for member in cluster.members if member.recorder)


def _ingress(member: MemberConfig) -> str:
    """The member's first network channel, because IPC works only for clients that share its media driver."""
    return next((channel for channel in member.ingress if not channel.startswith(IPC)), member.ingress[0])

"""The cluster of a venue whose members all run on this machine, as in `seriatim up --nodes`."""

from pathlib import Path
from typing import Any

from seriatim.cluster.admin.init import CLUSTER_FILE, OPERATOR_KEY_FILE, init_cluster
from seriatim.cluster.clients import client_config
from seriatim.cluster.config import ClusterConfig
from seriatim.config import KEEP_ALL, ClientConfig, RetentionPolicy
from seriatim.errors import ConfigError
from seriatim.metrics._activity import Activity
from seriatim.metrics.counters import node_counts
from seriatim.venue.supervisor.cluster import SupervisedCluster

VENUE_TABLE = f'[venue]\ncluster = "{CLUSTER_FILE}"\nkey-file = "{OPERATOR_KEY_FILE}"\n'
"""The table of a gateway's settings file that connects it to the cluster in the same directory."""


def open_cluster(directory: Path, nodes: int | None, retention: RetentionPolicy = KEEP_ALL) -> SupervisedCluster | None:
    """The cluster in a venue's directory, not started yet; None for a single node. A new venue gets `nodes` members.

    Raises ConfigError if an existing venue has a different number of nodes.
    """
    file = directory / CLUSTER_FILE
    if not file.exists() and not (directory / "journal").exists() and nodes not in (None, 1):
        init_cluster(directory, nodes, with_recorders=True, with_publishers=True)
    cluster = SupervisedCluster(file, retention=retention) if file.exists() else None
    existing = len(cluster.members) if cluster else 1
    if nodes not in (None, existing):
        raise ConfigError(
            f"the venue in {directory} was created with --nodes {existing}, which cannot change; omit --nodes, or "
            "name a new DIRECTORY"
        )
    if cluster:
        check_recorders(cluster.config)
    return cluster


def check_recorders(cluster: ClusterConfig) -> None:
    """Raise ConfigError unless each member has a recorder."""
    if not all(member.recorder for member in cluster.members):
        raise ConfigError(
            "the gateways need a recorder beside each member; add a line such as "
            f'recorder = "aeron:udp?endpoint=127.0.0.1:9501", each with its own port, to the members in {cluster.file}'
        )


def check_gateway_venue(cluster: ClusterConfig, settings_file: Path, venue: ClientConfig) -> None:
    """Raise ConfigError unless `venue`, as read from a gateway's settings file, connects to the cluster."""
    if venue.members != client_config(cluster).members:
        raise ConfigError(f"{settings_file} does not name the venue's cluster; it needs these lines:\n{VENUE_TABLE}")


class LeaderActivity:
    """The `Activity` of whichever member leads."""

    def __init__(self, cluster: SupervisedCluster) -> None:
        self._activities = {member.aeron_dir: Activity(member.aeron_dir) for member in cluster.members}

    def sample(self) -> dict[str, Any]:
        """The leader's sample, or else that of a running member."""
        return self._activities[max(self._activities, key=_rank)].sample()


def _rank(aeron_dir: str) -> tuple[int, int]:
    counters = node_counts(aeron_dir)
    return counters.get("is leader", -1), counters.get("term", -1)

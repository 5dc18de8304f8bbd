"""A host's directory: a cluster file, and the key and journal of exactly one member or standby."""

import os
from contextlib import suppress
from dataclasses import dataclass
from pathlib import Path

from seriatim.cluster.admin.init import CLUSTER_FILE, OPERATOR_KEY_FILE
from seriatim.cluster.config import ClusterConfig, MemberConfig, StandbyConfig, load_cluster
from seriatim.journal import JournalError, Meta

JOURNAL, EVENT_LOG = "journal", "log"
API_KEY_FILE = "api.key"
NEW_VENUE_NOTE = "new-venue"
"""A note in the first host's settings store, which is true until `seriatim up` has listed the first instrument."""


@dataclass(frozen=True, slots=True)
class Host:
    """The member or standby in a directory."""

    folder: Path
    cluster: ClusterConfig
    node: MemberConfig | StandbyConfig

    @property
    def name(self) -> str:
        """For example `member 2`."""
        return f"{'member' if isinstance(self.node, MemberConfig) else 'standby'} {self.node.id}"

    @property
    def file(self) -> Path:
        """The cluster file."""
        return self.folder / CLUSTER_FILE

    @property
    def key_file(self) -> Path:
        """The operator's key."""
        return self.folder / OPERATOR_KEY_FILE

    @property
    def aeron_dir(self) -> str | None:
        """The media driver that the cluster file names."""
        return self.node.aeron_dir if isinstance(self.node, MemberConfig) else None

    @property
    def event_log(self) -> Path:
        """The recorder's directory. That of a member from `seriatim up --nodes` is beside its journal."""
        beside = Path(f"{self.node.journal}-events")
        return beside if beside.exists() else self.folder / EVENT_LOG

    @property
    def api_key(self) -> str | None:
        """The API key with which the cluster was created, on its first host."""
        file = self.folder / API_KEY_FILE
        return file.read_text().strip() if file.exists() else None


def find_host(folder: Path) -> Host | None:
    """The host in a directory; None if that has no cluster, or several of its members. Raises ConfigError."""
    if not (folder / CLUSTER_FILE).exists():
        return None
    cluster = load_cluster(folder / CLUSTER_FILE)
    hosts = [Host(folder, cluster, node) for node in cluster.nodes if os.path.exists(node.key)]
    if len(hosts) > 1 and not all(host.aeron_dir for host in hosts):
        hosts = list(filter(_has_journal, hosts))
    return hosts[0] if len(hosts) == 1 else None


def _has_journal(host: Host) -> bool:
    with suppress(JournalError, OSError), Meta(host.node.journal) as meta:
        return meta.node_id == host.node.id
    return False

"""The addresses that a running node goes by: the cluster's, with the edits of its own cluster file."""

from collections.abc import Callable
from contextlib import suppress
from typing import Any

from seriatim._common.log import Log
from seriatim._common.text_files import read_text
from seriatim.cluster.config import ClusterConfig
from seriatim.cluster.file_watch import ClusterFileWatch
from seriatim.cluster.settings.addresses.entries import REMOVED, Nodes, by_id, listed_nodes, nodes_of, with_nodes
from seriatim.cluster.settings.addresses.text import file_revision
from seriatim.cluster.settings.addresses.view import FileEdits, Membership
from seriatim.cluster.settings.store import SettingsStore
from seriatim.cluster.settings.table import Settings
from seriatim.errors import ConfigError

log = Log("seriatim.cluster")

FILE_LACKS_MEMBERS = "the cluster file lacks members; unless it is updated soon, copy the current one to this machine"
BASELINE = "cluster-file"


class PeerAddresses:
    """The view of the node `node_id`, which was started with `cluster`. Its own addresses never change."""

    def __init__(self, cluster: ClusterConfig, node_id: int) -> None:
        self.cluster, self._node_id = cluster, node_id
        self._watch = ClusterFileWatch(cluster, node_id)
        self._store = SettingsStore(cluster.node(node_id).journal)
        self.settings: Callable[[], Settings] = self._store.read_core
        self.removed_ids: list[int] = []
        self.file = "", _edits_at_start(cluster, node_id)
        """The text of the cluster file, once it has been read again, and its edits."""
        self._baseline, self._inputs = self.edits.baseline, object()
        self._merge(self.settings())

    @property
    def edits(self) -> FileEdits:
        """The edits of the cluster file as of the last `update`."""
        return self.file[1]

    def set_baseline(self, listed: Nodes) -> None:
        """Note that a file with these nodes has no edits. Any thread may call it. Raises OSError."""
        if by_id(self._store.load(BASELINE) or {}) != listed:
            self._store.save(BASELINE, listed)
        self._baseline = listed

    def update(self, status: dict[str, Any]) -> None:
        """Apply the file, the settings and the node's status. A status without a membership keeps the previous one."""
        membership, baseline, settings, watch = self.edits.membership, self._baseline, self.settings(), self._watch
        if "voters" in status:
            membership = Membership({*status["voters"], *status["learners"]}, status["last_id"])
        watch.allows_moves = bool(settings.revision)
        watch.poll()
        if (inputs := (watch.text, baseline, settings.revision, membership)) != self._inputs:
            self._inputs, revision = inputs, file_revision(watch.text) if watch.text else self.edits.revision
            self.file = (
                watch.text,
                FileEdits(self._node_id, baseline, listed_nodes(watch.cluster), revision, membership),
            )
            self._merge(settings)

    def _merge(self, settings: Settings) -> None:
        edits, held, previous = self.edits, nodes_of(settings), listed_nodes(self.cluster)
        nodes = edits.effective(held) if held else edits.listed
        if kept := {key: previous[key] for key in previous.keys() - nodes - held.keys() if key in edits.membership.ids}:
            log.warning(FILE_LACKS_MEMBERS, members=sorted(kept))
        own = previous[self._node_id]
        if nodes.get(self._node_id, own)["addresses"] != own["addresses"]:
            log.warning("the addresses of this node have changed, which needs a restart")
        self.removed_ids = [key for key, entry in held.items() if entry["kind"] == REMOVED]
        self.cluster = self._without_conflicts(nodes | kept, {self._node_id: own})

    def _without_conflicts(self, nodes: Nodes, own: Nodes) -> ClusterConfig:
        """If two other nodes share an address, keep the higher id, which is the replacement."""
        with suppress(ConfigError):
            return with_nodes(self._watch.cluster, nodes | own)
        cluster, accepted = self.cluster, own
        for node_id in sorted(nodes, key=lambda key: (nodes[key]["kind"], -key)):
            with suppress(ConfigError):
                cluster = with_nodes(self._watch.cluster, more := {node_id: nodes[node_id]} | accepted)
                accepted = more
        return cluster


def current_cluster(cluster: ClusterConfig, node_id: int) -> ClusterConfig:
    """The settings with which a node starts: its file may be an old copy, or read-only. Raises ConfigError."""
    held = nodes_of(SettingsStore(cluster.node(node_id).journal).read_core())
    edits = _edits_at_start(cluster, node_id)
    with suppress(ConfigError, KeyError):
        return with_nodes(cluster, edits.listed | {node_id: edits.effective(held)[node_id]})
    return cluster


def _edits_at_start(cluster: ClusterConfig, node_id: int) -> FileEdits:
    listed, revision = listed_nodes(cluster), 0
    with suppress(ConfigError, OSError):
        revision = file_revision(read_text(cluster.file)) if cluster.file else 0
    baseline = by_id(SettingsStore(cluster.node(node_id).journal).load(BASELINE) or {})
    return FileEdits(node_id, baseline if node_id in baseline else listed, listed, revision, Membership())

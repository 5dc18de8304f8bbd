"""Notices the changes to a cluster file while a member, a standby or a gateway runs."""

from seriatim._common.log import Log
from seriatim.cluster.config import ClusterConfig, load_cluster
from seriatim.errors import ConfigError

log = Log("seriatim.cluster")


class ClusterFileWatch:
    """The newest valid content of the file from which `cluster` was read, optionally for the node `node_id`."""

    def __init__(self, cluster: ClusterConfig, node_id: int | None = None) -> None:
        self.cluster = cluster
        self._own = None if node_id is None else cluster.node(node_id)
        self._seen: bytes | str | None = None
        self._handled: bytes | str | None = None

    def poll(self) -> None:
        """Read the file. New content applies once two calls have seen it, because a copy may be half written."""
        if (file := self.cluster.file) is None:
            return
        try:
            previous, self._seen = self._seen, file.read_bytes()
        except OSError as error:
            previous, self._seen = self._seen, str(error)
        if self._seen != previous or self._seen == self._handled:
            return
        self._handled = self._seen
        try:
            cluster = load_cluster(file)
            if cluster.cluster_id != self.cluster.cluster_id:
                raise ConfigError(f"{file} names another cluster, which needs a restart")
            if self._own is not None and self._own not in cluster.nodes:
                raise ConfigError(f"{file} has other settings for id {self._own.id}, or none; they need a restart")
        except ConfigError as error:
            log.warning("the changed cluster file is not used", error=str(error))
            return
        if cluster != self.cluster:
            self.cluster = cluster
            log.info("cluster file read again", members=[member.id for member in cluster.members])

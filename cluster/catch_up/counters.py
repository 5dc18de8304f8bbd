"""The Aeron counters of a member that is outside Raft, where it has no `MemberRun` to publish them."""

import os
from collections.abc import Mapping
from contextlib import suppress
from typing import Any

from seriatim._common.closeable import Closeable
from seriatim.aeron import Aeron, AeronError, Counter
from seriatim.cluster.config import ClusterConfig
from seriatim.config import NodeConfig
from seriatim.metrics.counters import NODE

STATUS_FIELDS = {
    "term": "term",
    "last index": "last_index",
    "commit index": "commit",
    "checkpointed index": "checkpointed",
    "needed index": "needs_index",
}


class CopyCounters(Closeable):
    """Publishes the counters from a `publish` until the next `close`."""

    def __init__(self, config: NodeConfig, member_id: int) -> None:
        self._config, self._member_id = config, member_id
        self._aeron: Aeron | None = None
        self._counters: dict[str, Counter] = {}

    def publish(self, cluster: ClusterConfig, status: Mapping[str, Any], others: Mapping[str, int]) -> None:
        """Set the counters for a status, and `others`."""
        voters = status.get("voters", [member.id for member in cluster.members])
        values = {"member id": self._member_id, "cluster members": len(voters), "intake stopped": 1, **others}
        values |= {"is voter": int(self._member_id in voters), "leader id": 0, "is leader": 0, "member healthy": 0}
        values |= {name: status[field] for name, field in STATUS_FIELDS.items() if field in status}
        with suppress(AeronError, OSError):  # the copy goes on; the next run reports a failed driver
            disk = os.statvfs(self._config.journal)
            values["disk free bytes"] = disk.f_bavail * disk.f_frsize
            if self._aeron is None:
                self._aeron = Aeron(self._config.aeron_dir, name="seriatim-node")
            if new := [name for name in values if name not in self._counters]:
                self._counters.update(zip(new, self._aeron.add_counters(NODE, new, cluster.cluster_id), strict=True))
            for name, value in values.items():
                self._counters[name].value = value

    def close(self) -> None:
        """Withdraw the counters."""
        if self._aeron is not None:
            self._aeron.close()
            self._aeron, self._counters = None, {}

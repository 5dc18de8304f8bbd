"""Keeps the addresses of a member's peers when its cluster file is replaced by an outdated one."""

from contextlib import suppress
from dataclasses import replace
from typing import Any

from seriatim._common.log import Log
from seriatim.cluster.config import ClusterConfig, MemberConfig
from seriatim.errors import ConfigError

log = Log("seriatim.cluster")

FILE_LACKS_MEMBERS = "the cluster file lacks members; copy the current one to this machine"


class PeerAddresses:
    """The settings of the node `node_id`: its cluster file, plus current members that only an earlier file listed."""

    def __init__(self, cluster: ClusterConfig, node_id: int) -> None:
        self.cluster = self._listed = cluster
        self._node_id = node_id
        self._member_ids: set[int] = set()

    def update(self, listed: ClusterConfig, status: dict[str, Any]) -> None:
        """Apply the file's content and the node's status. A status without a membership keeps the previous one."""
        member_ids = {*status["voters"], *status["learners"]} if "voters" in status else self._member_ids
        if listed is self._listed and member_ids == self._member_ids:
            return
        self._listed, self._member_ids = listed, member_ids
        unlisted = member_ids - {member.id for member in listed.members}
        kept = [member for member in self.cluster.members if member.id in unlisted]
        self.cluster = self._merged(listed, kept) if kept else listed
        if kept:
            log.warning(FILE_LACKS_MEMBERS, members=[member.id for member in kept])

    def _merged(self, listed: ClusterConfig, kept: list[MemberConfig]) -> ClusterConfig:
        """Add `kept` to `listed`. If two members share an address, keep the higher id, which is the replacement."""
        merged = replace(listed, members=(listed.member(self._node_id),))
        for member in sorted((*listed.members, *kept), key=lambda member: -member.id):
            with suppress(ConfigError):
                merged = replace(merged, members=(*merged.members, member))
        return merged

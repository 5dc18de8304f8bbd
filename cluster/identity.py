"""Checks that a journal is the one that a cluster file expects for a member."""

from pathlib import Path

from seriatim.cluster.admin.init import STAGING_NAME
from seriatim.cluster.config import ClusterConfig
from seriatim.errors import ConfigError, MemberUnfit
from seriatim.journal import NotAJournal
from seriatim.journal.maintenance.inventory import missing_wal
from seriatim.journal.member import MEMBER_WAL_BYTES_MIN
from seriatim.journal.storage.meta import Meta


def check_identity(journal: Path, cluster: ClusterConfig, member_id: int) -> None:
    """Raise unless `journal` was created for this member. A member must remember its votes and the blocks that it has
    acknowledged, so it never starts from an empty directory or from a backup.
    """
    try:
        with Meta(journal) as meta:
            cluster_id, node_id, is_member = meta.cluster_id, meta.node_id, meta.is_member
            unfit_reason, wal_bytes, is_standby = meta.unfit_reason, meta.wal_bytes, meta.is_standby
    except NotAJournal:
        raise MemberUnfit(
            f"member {member_id} has no journal in {journal}. Mount its disk, or move its directory there. If the "
            "journal is lost, the member has forgotten its votes: replace it, with `seriatim cluster join` and a new "
            "token"
        ) from None
    if cluster_id != cluster.cluster_id:
        problem = f"belongs to cluster {cluster_id.hex()}, not {cluster.cluster_id.hex()}"
    elif is_standby:
        problem = "is a standby's, which only `seriatim cluster recover` turns into a member's"
    elif not is_member:
        problem = (
            f"is a backup or a single node's journal, and cannot take the place of member {member_id}. Only if all "
            "other members are lost for good, continue it with `seriatim cluster create`"
        )
    elif node_id != member_id:
        problem = f"belongs to member {node_id}, not {member_id}"
    elif unfit_reason is not None:
        raise MemberUnfit(f"an earlier run found the journal in {journal} unfit: {unfit_reason}")
    elif loss := missing_wal(journal, wal_bytes, is_member=True):
        raise MemberUnfit(loss)
    elif wal_bytes < MEMBER_WAL_BYTES_MIN:
        problem = (
            f"has a write-ahead log of {wal_bytes} bytes, but a member needs {MEMBER_WAL_BYTES_MIN} or it can stall; "
            "create the cluster again with `seriatim cluster create`"
        )
    else:
        return
    if cluster.file is not None and cluster.file.with_name(STAGING_NAME).exists():
        problem += "; if `seriatim cluster recover` was interrupted, run it again"
    raise ConfigError(f"the journal in {journal} {problem}")

"""Lets a test write a cluster member's write-ahead log directly."""

from pathlib import Path

from seriatim.journal.member import MEMBER_WAL_BYTES_MIN, create_member_journal
from seriatim.tools.drill.damage.member_wal import RecordWriter
from tests.journal.journal_chain import SEGMENT_BYTES


class MemberWal(RecordWriter):
    """A writer of write-ahead log records. With `is_new`, it first creates the journal of member 2 of 3."""

    def __init__(self, folder: Path, *, is_new: bool = True) -> None:
        if is_new:
            identity = {"cluster_id": bytes(range(16)), "member_id": 2, "members": (1, 2, 3)}
            sizes = {"segment_bytes": SEGMENT_BYTES, "wal_bytes": MEMBER_WAL_BYTES_MIN}
            create_member_journal(folder, schema_ir=b"ir", schema_version=0, **identity, **sizes)
        super().__init__(folder)

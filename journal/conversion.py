"""Changes a journal's role in place: from a single node's to a cluster member's, and from a member's to a backup.

Each change is one transaction of `meta`, and can be repeated after a crash.
"""

from collections.abc import Collection, Iterator, Mapping
from contextlib import closing, contextmanager
from dataclasses import replace
from pathlib import Path

import lmdb

from seriatim.journal.errors import JournalError
from seriatim.journal.format.block import Block
from seriatim.journal.format.packing import restored
from seriatim.journal.format.position import START, Position
from seriatim.journal.maintenance.recovery import recover
from seriatim.journal.storage.bounds import last_block
from seriatim.journal.storage.lock import WriterLock
from seriatim.journal.storage.meta import Meta
from seriatim.journal.storage.tail import remove_tail
from seriatim.journal.storage.wal import Appender, logged_blocks, remove_wal
from seriatim.journal.writer import JournalWriter, journal_error


def whole_log_end(folder: Path) -> Position:
    """The end of a journal, including a member's uncommitted blocks. Changes nothing. Raises `JournalError`."""
    end, blocks = _unpublished(folder)
    return Position.after_stored(blocks[-1]) if blocks else end


def uncommitted_blocks(folder: Path, committed_index: int) -> Iterator[Block]:
    """The blocks in a member's write-ahead log after the last one that a reader has got. Raises `JournalError`."""
    blocks = (Block(restored(value)) for value in _unpublished(folder)[1])
    return (block for block in blocks if block.index > committed_index)


def _unpublished(folder: Path) -> tuple[Position, list[bytes]]:
    """The end of the published blocks, and a member's stored blocks after it."""
    with Meta(folder) as meta:
        end = START if (last := last_block(folder)) is None else Position.after(last)
        return end, logged_blocks(folder, end) if meta.is_member else []


def commit_whole_log(writer: JournalWriter, reason: str) -> None:
    """Move all blocks of a member's write-ahead log to its segments, including uncommitted ones. That member can never
    rejoin its cluster, and reports `reason` if it is started. Raises `JournalError`.
    """
    blocks = logged_blocks(writer.folder, writer.position)
    writer.meta.mark_unfit(reason)
    writer.append_stored(blocks)


def convert_to_backup(folder: Path, note: bytes) -> None:
    """Convert a journal to a backup, on which a single node opens a generation. Raises `JournalError`."""
    with _locked(folder) as meta:
        meta.become_backup(recover(folder, meta).position.next_seq - 1, note)
        remove_wal(folder)


def convert_to_member(
    folder: Path,
    *,
    member_id: int,
    learners: Collection[int],
    wal_bytes: int,
    skipped_terms: int,
    skips: Mapping[int, bytes],
    note: bytes,
) -> None:
    """Convert a node's journal to that of a cluster's only voter, whose first term is more than `skipped_terms` after
    the last block's. `skips` replace the stored overrides. Raises `JournalError`, which leaves the journal usable by a
    single node.
    """
    with _locked(folder) as meta:
        if meta.is_member:
            raise JournalError(f"{folder} has since become the journal of cluster member {meta.node_id}")
        end = recover(folder, meta).position
        meta.set_wal_bytes(0)
        meta.release_tail()
        remove_wal(folder)
        remove_tail(folder)
        Appender(folder, wal_bytes, replace(end, term=end.term + skipped_terms)).close()
        meta.become_member(member_id, learners, wal_bytes, skips, note)


@contextmanager
def _locked(folder: Path) -> Iterator[Meta]:
    try:
        with closing(WriterLock(folder)), Meta(folder) as meta:
            yield meta
    except lmdb.Error as error:
        raise journal_error(OSError(error.code, str(error)), folder) from error
    except OSError as error:
        raise journal_error(error, folder) from error

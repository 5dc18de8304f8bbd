"""Writes a new journal, with snapshots, so that it appears complete or not at all."""

import os
from collections.abc import Iterator
from contextlib import contextmanager
from pathlib import Path

from seriatim.errors import ConfigError
from seriatim.journal import Block, JournalWriter
from seriatim.journal.format.layout import is_vacant, own_paths, snapshot_path
from seriatim.journal.maintenance.staging import Staging
from seriatim.journal.system.permissions import file_mode
from seriatim.schemas import SCHEMA
from seriatim.schemas.dynamic import bundled_ir
from seriatim.sequencer.recovery.snapshot_file import write_atomically
from seriatim.sequencer.recovery.snapshot_store import history_interval, store_snapshot
from seriatim.sequencer.replica import State


class NewJournal:
    """The blocks and snapshots of a journal that an import or a backtest is writing."""

    def __init__(self, writer: JournalWriter) -> None:
        self._writer, self.journal_id = writer, writer.meta.cluster_id
        self.folder = writer.folder
        self.next_snapshot_seq = history_interval(0)
        self.snapshots = 0

    def append(self, block: bytes) -> None:
        """Append the next block."""
        self._writer.append(Block(block).index, block)

    def add_snapshot(self, data: bytes, state: State) -> None:
        """Store a snapshot without test-loading it, which would hold all live orders in memory twice."""
        folder = self._writer.folder
        write_atomically(snapshot_path(folder, state.index), data, lambda fd: os.fchmod(fd, file_mode(folder)))
        self.next_snapshot_seq = state.seq + history_interval(len(data))
        self.snapshots += 1

    def add_last_snapshot(self, data: bytes, state: State) -> None:
        """Store a snapshot, and check that it loads."""
        store_snapshot(self._writer.folder, data, state, self.journal_id, keeps_older=True)
        self.snapshots += 1


@contextmanager
def new_journal(folder: Path) -> Iterator[NewJournal]:
    """Yield a journal that moves to `folder` if the `with` block succeeds, and is removed otherwise.

    Raises ConfigError unless `folder` is missing or empty. May also raise `JournalError` or OSError.
    """
    schema = {"schema_ir": bundled_ir(), "schema_version": SCHEMA.version}
    with _staged(folder) as staging, JournalWriter(staging, randomness=os.urandom, spares=0, **schema) as writer:
        writer.pack_blocks()
        yield NewJournal(writer)


@contextmanager
def _staged(folder: Path) -> Iterator[Path]:
    """Yield a hidden directory. Its fixed name lets the next import clean up after a kill."""
    target = folder.resolve()
    staging = Staging(target, f".{target.name}.importing")
    staging.undo_interrupted()
    _check_vacant(folder, staging)
    with staging.open() as path:
        yield path
        _check_vacant(folder, staging)
        staging.install()


def _check_vacant(folder: Path, staging: Staging) -> None:
    if not (is_vacant(folder) or (staging.is_inside and own_paths(staging.folder) == [staging.path])):
        raise ConfigError(f"{folder} is not empty: name a new directory for the journal")

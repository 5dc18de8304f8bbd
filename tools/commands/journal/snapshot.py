"""Writes a snapshot of a journal's state."""

from collections.abc import Callable
from pathlib import Path
from typing import Any

from seriatim._common.log import Log
from seriatim.errors import SnapshotRefused
from seriatim.journal import JournalReader
from seriatim.sequencer.recovery.replay import remaining_blocks, replay
from seriatim.sequencer.recovery.snapshot_file import check_target, save_snapshot
from seriatim.sequencer.recovery.snapshot_store import store_snapshot

log = Log("seriatim.journal")


def write_snapshot(
    folder: Path,
    path: Path | None = None,
    at_seq: int | None = None,
    key: bytes = b"",
    on_progress: Callable[[int, int], None] | None = None,
) -> dict[str, Any]:
    """Replay a journal up to the block that contains `at_seq` (default: the commit position) and write a snapshot.

    The snapshot is written to `path` or, by default, into the journal for the node's next start. The replay begins at
    an existing snapshot if possible.

    Raises `JournalError`, BadBlockError, PoisonMessage, OverrideRefused, UnknownLogic, OSError, or SnapshotRefused if
    the log ends before `at_seq` or `path` is an existing file other than a snapshot.
    """
    from seriatim.recorder.ledger import restore_with_ledger  # noqa: PLC0415 - other journal commands need no NumPy

    if path is not None:
        check_target(path, folder)  # fail before a long replay; checked again when the file is written
    with JournalReader(folder) as reader:
        reader.check_complete()
        last_index = _index_of(reader, at_seq)
        with restore_with_ledger(reader, key, log, last_index=last_index, on_progress=on_progress) as replica:
            replay(remaining_blocks(reader, last_index), replica, on_progress)
            state = replica.state
            if at_seq is not None and state.seq < at_seq:
                raise SnapshotRefused(f"there is no seq {at_seq} in {folder}: its log ends with seq {state.seq}")
            if path is not None:
                written_bytes = save_snapshot(path, replica, reader)
            else:
                path = store_snapshot(folder, replica.save(reader.meta.cluster_id), state, reader.meta.cluster_id)
                written_bytes = path.stat().st_size
    hashes = {name: f"{getattr(state, name):016x}" for name in ("outcome_hash", "state_hash")}
    return {"snapshot": str(path), "seq": state.seq, "index": state.index, **hashes, "snapshot_bytes": written_bytes}


def _index_of(reader: JournalReader, seq: int | None) -> int | None:
    """Index of the block that contains, or will contain, `seq`."""
    if seq is None:
        return None
    reader.seek_seq(seq)
    return reader.next_index

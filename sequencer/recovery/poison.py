"""Skips a poison command, one on which the engine fails, by writing an override for it."""

from pathlib import Path

from seriatim._common.log import Log
from seriatim.errors import OverrideRefused, PoisonMessage
from seriatim.journal import JournalReader, Meta
from seriatim.journal.format.block import crc32c
from seriatim.journal.storage.lock import WriterLock
from seriatim.sequencer.recovery.overrides import reseal_override, seal
from seriatim.sequencer.recovery.replay import remaining_blocks, replay
from seriatim.sequencer.recovery.snapshot_store import restore_replica

log = Log("seriatim.journal")

MEMBER_ADVICE = (
    ". A member can stop on a command that its journal does not show yet: start the member, and skip the command when "
    "the member stops again"
)


def skip_poison(folder: Path, seq: int, key: bytes, old_key: bytes | None = None) -> None:
    """Write the override that skips `seq`, which must be the command on which a replay of the journal fails. With
    `old_key`, it must be a command that was skipped with that key.

    Raises `OverrideRefused` if it is not, `NotAJournal` for a directory without a journal, and `JournalLocked` while a
    node is running on it.
    """
    with Meta(folder):
        pass  # raises before a lock file is created in a directory without a journal
    lock = WriterLock(folder)
    try:
        with JournalReader(folder) as reader:
            reader.check_complete()
            if old_key is not None:
                reseal_override(reader.meta, seq, old_key, key)
                return
            _check_poison(reader, seq, key)
            crc = _frame_crc(reader, seq)
            reader.meta.put_skip(seq, seal(key, reader.meta.cluster_id, seq, crc))
    finally:
        lock.close()


def _check_poison(reader: JournalReader, seq: int, key: bytes) -> None:
    """Raise `OverrideRefused` unless a replay fails at `seq`: delivered results must never be revoked."""
    with restore_replica(reader, key, log) as replica:
        try:
            replay(remaining_blocks(reader), replica)
        except PoisonMessage as poison:
            if poison.seq != seq:
                raise OverrideRefused(f"seq {poison.seq} is the command that cannot be executed, not {seq}") from poison
            return
        end_seq = replica.state.seq
    if seq > end_seq:
        advice = MEMBER_ADVICE if reader.meta.is_member else ""
        raise OverrideRefused(f"there is no seq {seq} in {reader.folder}: its log ends with seq {end_seq}{advice}")
    raise OverrideRefused(f"every command of {reader.folder} can be executed; there is nothing to skip")


def _frame_crc(reader: JournalReader, seq: int) -> int:
    reader.seek_seq(seq)
    block = reader.step()
    assert block is not None, "a replay has just read it"
    frame = next(frame for frame in block.frames() if frame.seq == seq)
    return crc32c(0, bytes(frame.body))

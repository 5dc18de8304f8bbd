"""Skips a poison command, one on which the engine fails, by writing an override for it."""

import time
from contextlib import ExitStack, suppress
from pathlib import Path

from seriatim._common.log import Log
from seriatim.errors import OverrideRefused, PoisonMessage
from seriatim.journal import Block, JournalLocked, JournalReader, Meta
from seriatim.journal.conversion import uncommitted_blocks
from seriatim.journal.format.block import crc32c
from seriatim.journal.storage.lock import WriterLock
from seriatim.sequencer.recovery.overrides import authenticated_skips, reseal_override, seal
from seriatim.sequencer.recovery.replay import remaining_blocks, replay
from seriatim.sequencer.recovery.snapshot_store import restore_replica

log = Log("seriatim.journal")

MEMBER_ADVICE = (
    ". Use the journal of a member that has stopped on it, or start the member, and skip the command when the member "
    "stops again"
)
MEMBER_LOCK_TIMEOUT_S, LOCK_RETRY_S = 30.0, 0.1
"""Time to wait for a member that its service manager has restarted to fail again, and the pause between attempts."""


def skip_poison(folder: Path, seq: int, key: bytes, old_key: bytes | None = None) -> None:
    """Write the override that skips `seq`, which must be the command on which a replay of the journal fails. With
    `old_key`, it must be a command that was skipped with that key.

    Raises `OverrideRefused` if it is not, `NotAJournal` for a directory without a journal, and `JournalLocked` while a
    node is running on it.
    """
    with Meta(folder) as meta, ExitStack() as locks:
        if old_key is not None or not meta.is_member:
            locks.enter_context(WriterLock(folder))
        with JournalReader(folder) as reader:
            reader.check_complete()
            if old_key is not None:
                reseal_override(meta, seq, old_key, key)
                return
            if meta.is_member and any(skip.seq == seq for skip in authenticated_skips(meta, key)):
                return  # it has copied the skip from another member
            block, is_committed = _find_poison(reader, seq, key)
            crc = next(crc32c(0, bytes(frame.body)) for frame in block.frames() if frame.seq == seq)
        if meta.is_member and is_committed:  # a member that keeps running has executed it
            locks.enter_context(_await_lock(folder))
        meta.put_skip(seq, seal(key, meta.cluster_id, seq, crc))


def _find_poison(reader: JournalReader, seq: int, key: bytes) -> tuple[Block, bool]:
    """Return the block with `seq`, and whether the journal shows it as committed. Raise `OverrideRefused` unless a
    replay fails at `seq`: delivered results must never be revoked.
    """
    with restore_replica(reader, key, log) as replica:
        # Read first: a running member may commit them during the replay.
        uncommitted = uncommitted_blocks(reader.folder, replica.state.index)
        try:
            replay(remaining_blocks(reader), replica)
        except PoisonMessage as poison:
            if poison.seq != seq:
                raise OverrideRefused(f"seq {poison.seq} is the command that cannot be executed, not {seq}") from poison
            reader.seek_seq(seq)
            block = reader.step()
            assert block is not None, "a replay has just read it"
            return block, True
        end = replica.state
        for block in (each for each in uncommitted if each.index > end.index):
            try:
                replica.apply(block.data)
            except PoisonMessage as poison:
                if poison.seq == seq:
                    return block, False
                break  # that seq is not suggested, because another leader's block may replace this one
    if seq > end.seq:
        advice = MEMBER_ADVICE if reader.meta.is_member else ""
        raise OverrideRefused(f"there is no seq {seq} in {reader.folder}: its log ends with seq {end.seq}{advice}")
    raise OverrideRefused(f"every command of {reader.folder} can be executed; there is nothing to skip")


def _await_lock(folder: Path) -> WriterLock:
    deadline = time.monotonic() + MEMBER_LOCK_TIMEOUT_S
    while time.monotonic() < deadline:
        with suppress(JournalLocked):
            return WriterLock(folder)
        time.sleep(LOCK_RETRY_S)
    return WriterLock(folder)

"""Opens a member's journal although a record of its write-ahead log is unreadable; see `journal/src/rebuild.rs`."""

import time
from contextlib import ExitStack, closing
from pathlib import Path

from seriatim._common.log import Log
from seriatim.cluster.catch_up.install import SET_ASIDE_NAME
from seriatim.config import NodeConfig
from seriatim.errors import MemberUnfit
from seriatim.journal import JournalWriter, Meta
from seriatim.journal.format.layout import WAL_NAME
from seriatim.journal.storage.lock import WriterLock
from seriatim.journal.storage.meta import LostBlocks
from seriatim.journal.storage.wal import CANNOT_REJOIN, WalDamaged, rebuilt_wal, replace_wal
from seriatim.journal.system.permissions import make_folder
from seriatim.sequencer.node.conductor import open_writer

log = Log("seriatim.node")


def open_member_writer(config: NodeConfig) -> JournalWriter:
    """Open the journal. Raises MemberUnfit if its write-ahead log may have lost a vote."""
    try:
        return _open(config)
    except WalDamaged as damage:
        raise MemberUnfit(f"{damage.detail} (file {damage.path}). {CANNOT_REJOIN}") from damage


def damaged_logs(writer: JournalWriter) -> list[str]:
    """The replaced write-ahead logs, if the member has lost blocks that they may hold."""
    paths = (writer.folder / SET_ASIDE_NAME).glob(f"{WAL_NAME}.*") if any(writer.meta.lost_blocks) else ()
    return sorted(map(str, paths))


def _open(config: NodeConfig) -> JournalWriter:
    folder = Path(config.journal)
    try:
        writer = open_writer(config)
    except WalDamaged as damage:
        if damage.index is None:
            raise
        checkpointed = damage.index - 1 - len(damage.intact)
    else:
        with ExitStack() as stack:
            end = stack.enter_context(writer).position
            if any(lost := writer.meta.lost_blocks) and not lost.exceed(end.term, end.index):
                writer.meta.set_lost_blocks(LostBlocks())
            if rebuilt_wal(folder, checkpointed := end.index, writer.meta.lost_blocks) is None:
                stack.pop_all()
                return writer
    _rebuild(folder, checkpointed)
    return open_writer(config)


def _rebuild(folder: Path, checkpointed: int) -> None:
    with closing(WriterLock(folder)), Meta(folder) as meta:
        if (rebuilt := rebuilt_wal(folder, checkpointed, meta.lost_blocks)) is None:
            return
        start, lost = rebuilt[0], LostBlocks(*rebuilt[1])
        # Any power cut may tear a record, so such a file replaces the last one, unless that may still be needed.
        is_routine = not lost.durable_index and not any(meta.lost_blocks)
        meta.set_lost_blocks(lost)
        kept = folder / SET_ASIDE_NAME / f"{WAL_NAME}.{'torn' if is_routine else time.time_ns()}"
        make_folder(kept.parent)
        replace_wal(folder, start, kept)
    log.warning(
        "write-ahead log rebuilt without a torn or corrupt record", lost_index=lost.last_index, set_aside=str(kept)
    )

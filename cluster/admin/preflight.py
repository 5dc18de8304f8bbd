"""Finds what would make the conversion of a journal fail, before its first change."""

import os
import tempfile
import time
from contextlib import ExitStack
from pathlib import Path

from seriatim._common.log import Log
from seriatim.cluster.admin.generation import rehearse_generation
from seriatim.cluster.settings.inherited import sealed_settings
from seriatim.cluster.settings.sealing import SealedSettings
from seriatim.cluster.settings.store import SettingsStore
from seriatim.errors import NodeFailed, OverrideRefused
from seriatim.journal import JournalDamaged, JournalFull, JournalReader, JournalReadOnly, Meta, verify
from seriatim.journal.conversion import uncommitted_blocks
from seriatim.journal.format.layout import scan
from seriatim.journal.maintenance.recovery import PAGE_OVERHEAD_FACTOR
from seriatim.journal.storage.lock import is_marked_running
from seriatim.journal.storage.segment_size import next_segment_bytes, segments_bytes
from seriatim.journal.system.disk_space import NO_SPACE, OTHER_BYTES, remedy
from seriatim.journal.writer import SPARES, journal_error
from seriatim.sequencer.recovery.overrides import read_overrides
from seriatim.sequencer.recovery.replay import remaining_blocks, replay
from seriatim.sequencer.recovery.snapshot_store import restore_replica

log = Log("seriatim.cluster")


def check_convertible(
    journal: Path, key: bytes, wal_bytes: int, driver_folder: Path | None
) -> tuple[list[str], SealedSettings]:
    """Raise the error on which a conversion or the first member's start would fail. `driver_folder` is given if a
    generation is to be opened. Return the damage that stops neither, because a snapshot covers it, and the settings
    at the log's end.
    """
    store = SettingsStore(journal).folder
    if not os.access(store if store.exists() else store.parent, os.W_OK):
        raise JournalReadOnly(f"a member keeps its secrets in {store}; create that directory for this user")
    report = verify(journal)
    if is_marked_running(journal) and any(segment.problem for segment in report.segments[-2:]):
        raise JournalDamaged(f"the journal in {journal} is damaged: {'; '.join(report.problems)}")  # as a writer would
    uncommitted_bytes, settings = _replay_whole_log(journal, key, opens_generation=driver_folder is not None)
    with Meta(journal) as meta:
        segment_bytes = next_segment_bytes(journal, segments_bytes(journal, scan(journal).segments), meta.segment_bytes)
    sizes = [wal_bytes, OTHER_BYTES + PAGE_OVERHEAD_FACTOR * uncommitted_bytes, *[segment_bytes] * (1 + SPARES)]
    with ExitStack() as reserved:
        _reserve(reserved, journal, sizes)
        if driver_folder is not None:  # meanwhile, because the driver may share the journal's disk
            rehearse_generation(key, driver_folder)
    return report.problems, settings


def _replay_whole_log(journal: Path, key: bytes, *, opens_generation: bool) -> tuple[int, SealedSettings]:
    """Execute the log as a node will. Return the size of its uncommitted blocks, and its settings."""
    with JournalReader(journal) as reader, restore_replica(reader, key, log) as replica:
        replay(remaining_blocks(reader), replica)
        uncommitted = replay((block.data for block in uncommitted_blocks(journal, replica.state.index)), replica)
        ahead = [override.seq for override in read_overrides(reader.meta) if override.seq > replica.state.seq]
        if ahead and not reader.meta.is_member:  # a member stores a skip before its block, and a recovery drops it
            raise OverrideRefused(f"{journal} skips seq {ahead[0]}, but ends before it; use a journal that has it")
        if opens_generation and replica.plan_generation(reader.meta.created_ns, time.time_ns()) is None:
            raise NodeFailed(f"{journal} has no ids left for a new generation; check this machine's clock")
        return uncommitted.bytes, sealed_settings(replica)


def _reserve(stack: ExitStack, journal: Path, sizes_bytes: list[int]) -> None:
    """Allocate unnamed files. Unlike the free space, that also reflects quotas, size limits and write access."""
    try:
        for size_bytes in sizes_bytes:
            file = stack.enter_context(tempfile.TemporaryFile(dir=journal))  # noqa: SIM115 - the stack closes it
            os.posix_fallocate(file.fileno(), 0, size_bytes)
    except OSError as error:
        if error.errno not in NO_SPACE:
            raise journal_error(error, journal) from error
        need = f"{journal} needs {sum(sizes_bytes) >> 20} MiB besides the new members' files"
        raise JournalFull(f"{need}: {error.strerror}; {remedy(error.errno or 0)}") from error

"""Saves every intact block of a damaged journal."""

from collections.abc import Callable, Mapping
from dataclasses import asdict, dataclass
from pathlib import Path

from seriatim.journal.errors import JournalDamaged, NotAJournal
from seriatim.journal.format.layout import is_vacant
from seriatim.journal.maintenance.backup import BackupResult, copy_parts
from seriatim.journal.maintenance.inventory import Gap
from seriatim.journal.reader import JournalReader
from seriatim.journal.storage.claims import WarningLogger
from seriatim.journal.storage.lock import preventing_truncation

SET_ASIDE_NAME = "set-aside"
"""The subdirectory of a salvaged copy for the intact blocks that are not part of the new journal."""


@dataclass(frozen=True, slots=True)
class SalvageResult(BackupResult):
    """The result of a salvage. The inherited fields describe the copy that a node can start on."""

    first_index: int
    """The index of that copy's first block."""
    set_aside_blocks: int
    set_aside: Path | None
    """The journal with all other intact blocks, if there are any. It is incomplete."""
    gaps: list[Gap]


def salvage_copy(
    folder: Path,
    target: Path,
    log: WarningLogger,
    on_progress: Callable[[int], None] = lambda _: None,
    *,
    snapshots: Mapping[int, bytes],
) -> SalvageResult:
    """Copy the newest contiguous part of a damaged journal that can be replayed, from block 1 or from a snapshot, into
    a new directory, and all other intact blocks into a subdirectory. The source is not modified. Logs each gap and
    each part.

    `snapshots` maps the last index of each loadable snapshot to that block's hash.

    Raises `JournalDamaged` after setting all blocks aside if there is no such part, `NotAJournal` if the target is not
    empty, and any error that `backup` raises.
    """
    if not is_vacant(target):
        raise NotAJournal(f"{target} is not empty; specify a new directory for the salvaged part of {folder}")
    if target.resolve().is_relative_to(folder.resolve()):
        raise NotAJournal(f"{target} is inside the damaged journal; specify a directory elsewhere")
    with preventing_truncation(folder), JournalReader(folder, salvage=True) as reader:
        for gap in reader.gaps:
            gap.report(log)
        usable = {part: _usable_snapshots(reader, part, snapshots) for part in _contiguous_parts(reader)}
        main = next((part for part in reversed(usable) if usable[part] or part.start == 1), None)
        others, set_aside = [part for part in usable if part != main], target / SET_ASIDE_NAME
        copied = None if main is None else copy_parts(reader, target, [main], on_progress, usable[main])
        if others:
            copy_parts(reader, set_aside, others, on_progress, [index for part in others for index in usable[part]])
        for part in usable:
            event = "blocks copied to the new journal" if part == main else "blocks set aside"
            log.warning(event, first_block=part.start, last_block=part[-1])
        if main is None or copied is None:
            saved = f"; `seriatim journal dump --salvage {set_aside}` shows its intact blocks" if others else ""
            raise JournalDamaged(f"no part of {folder} begins with its first block or a valid snapshot{saved}")
        return SalvageResult(
            **asdict(copied),
            first_index=main.start,
            set_aside_blocks=sum(map(len, others)),
            set_aside=set_aside if others else None,
            gaps=reader.gaps,
        )


def _contiguous_parts(reader: JournalReader) -> list[range]:
    """Index ranges of consecutive valid blocks."""
    parts: list[range] = []
    while (run := reader.run()) is not None:
        start = parts.pop().start if parts and parts[-1].stop == run.first_index else run.first_index
        parts.append(range(start, run.end.index + 1))
    return parts


def _usable_snapshots(reader: JournalReader, part: range, snapshots: Mapping[int, bytes]) -> list[int]:
    """The snapshots from which `part` can be replayed."""

    def matches(index: int) -> bool:
        reader.seek(max(index, part.start))
        block = reader.step()
        return block is not None and snapshots[index] == (block.hash() if index in part else block.previous_hash)

    return [index for index in snapshots if part.start - 1 <= index < part.stop and matches(index)]

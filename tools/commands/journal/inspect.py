"""Data and formatting for `seriatim journal info`."""

from collections.abc import Iterable, Iterator
from contextlib import suppress
from dataclasses import asdict, dataclass
from itertools import islice
from pathlib import Path
from typing import Any

from rich.console import Group, RenderableType
from rich.text import Text

from seriatim.journal.errors import JournalDamaged
from seriatim.journal.format.layout import Contents, scan, segment_path
from seriatim.journal.format.packing import StoredBlocks
from seriatim.journal.maintenance.inventory import Inventory, take_inventory
from seriatim.journal.storage.bounds import Jump, time_jumps
from seriatim.journal.storage.lock import is_marked_running
from seriatim.journal.storage.meta import Meta
from seriatim.journal.storage.meta_pages import used_bytes
from seriatim.journal.storage.recent import last_recent_block, recent_block
from seriatim.journal.storage.segment import Segment
from seriatim.tools.output.labels import size, utc
from seriatim.tools.output.tables import plain_table

JUMPS_SHOWN = 10
"""A venue that stops every night has a jump for each."""


@dataclass(frozen=True, slots=True)
class SegmentInfo:
    """Summary of a segment. The indices are 0 while it has no block."""

    name: str
    first_index: int
    last_index: int
    first_seq: int
    last_seq: int
    first_time_ns: int
    last_time_ns: int
    last_term: int
    used_bytes: int
    file_bytes: int


@dataclass(frozen=True, slots=True)
class JournalInfo:
    """Summary of a journal. `running` stays true after a crash, until the next start has checked the journal."""

    folder: str
    cluster_id: str
    node_id: int
    membership: tuple[int, ...]
    term: int
    voted_for: int
    commit_index: int
    format_version: int
    schema_versions: tuple[int, ...]
    skipped: tuple[int, ...]
    """Seqs with a skip override. They are not authenticated here; a replay does that with the key."""
    running: bool
    missing: tuple[str, ...]
    """Missing parts. A node refuses to start if there are any."""
    blocks: int
    first_index: int
    last_index: int
    first_seq: int
    last_seq: int
    used_bytes: int
    file_bytes: int
    spares: int
    segments: tuple[SegmentInfo, ...]

    def as_dict(self) -> dict[str, Any]:
        return asdict(self)


def journal_info(folder: Path) -> JournalInfo:
    """Read a journal's summary. The journal may be live. Raises `JournalError`."""
    with Meta(folder) as meta:
        committed, inventory = meta.committed(), take_inventory(folder, meta)  # before the scan, which may find more
        contents = scan(folder)
        segments = tuple(_readable_segments(folder, contents, inventory))
        non_empty = [segment for segment in segments if segment.last_index]
        last_index = non_empty[-1].last_index if non_empty else 0
        return JournalInfo(
            folder=str(folder),
            cluster_id=meta.cluster_id.hex(),
            node_id=meta.node_id,
            membership=meta.membership,
            term=max(meta.vote.term, non_empty[-1].last_term if non_empty else 0),
            voted_for=meta.vote.voted_for,
            commit_index=max(last_index, committed.index) if committed.is_lower_bound else committed.index,
            format_version=meta.format_version,
            schema_versions=tuple(meta.schemas()),
            skipped=tuple(meta.skips()),
            running=is_marked_running(folder),
            missing=tuple(map(str, inventory.gaps)),
            blocks=last_index - non_empty[0].first_index + 1 if non_empty else 0,
            first_index=non_empty[0].first_index if non_empty else 0,
            last_index=last_index,
            first_seq=non_empty[0].first_seq if non_empty else 0,
            last_seq=non_empty[-1].last_seq if non_empty else 0,
            used_bytes=sum(segment.used_bytes for segment in segments),
            file_bytes=sum(map(_allocated_bytes, folder.iterdir())),
            spares=len(contents.spares),
            segments=segments,
        )


def _allocated_bytes(path: Path) -> int:
    try:
        return path.stat().st_blocks * 512
    except FileNotFoundError:  # a running venue renames and removes files
        return 0


def _readable_segments(folder: Path, contents: Contents, inventory: Inventory) -> Iterator[SegmentInfo]:
    for first, end in contents.ranges():
        if not any(gap.covers_segment(folder, first) for gap in inventory.gaps):
            with suppress(FileNotFoundError):  # truncated since the scan
                yield _segment_info(folder, first, end, inventory.recoverable if end is None else StoredBlocks())


def _segment_info(folder: Path, first_index: int, end_index: int | None, recoverable: StoredBlocks) -> SegmentInfo:
    path = segment_path(folder, first_index)
    recent = last_recent_block(folder) if end_index is None else None  # recent blocks belong to the newest segment
    with Segment(folder, first_index) as segment:
        first, last = segment.first(), segment.last(end_index)
    if recent is not None and (last is None or last.index < recent.index):
        first, last = first or recent_block(folder, first_index), recent
    if recoverable and (last is None or last.index < recoverable[-1].index):
        first, last = first or recoverable[0], recoverable[-1]
    return SegmentInfo(
        name=path.name,
        first_index=first_index,
        last_index=last.index if last else 0,
        first_seq=first.first_seq if first else 0,
        last_seq=last.next_seq - 1 if last else 0,
        first_time_ns=first.time_ns if first else 0,
        last_time_ns=last.time_ns if last else 0,
        last_term=last.term if last else 0,
        used_bytes=used_bytes(path),
        file_bytes=path.stat().st_size,
    )


def recent_jumps(folder: Path) -> list[Jump]:
    """The last jumps of the log's time, oldest first. The search ends at a damaged block, which `verify` reports."""
    jumps: list[Jump] = []
    with suppress(JournalDamaged):
        jumps.extend(islice(time_jumps(folder), JUMPS_SHOWN))
    return jumps[::-1]


def show_info(info: JournalInfo, jumps: Iterable[Jump] = ()) -> RenderableType:
    """The tables of `seriatim journal info`."""
    summary = plain_table("", "", show_header=False)
    summary.columns[1].justify = "left"
    state = "a writer is open, or stopped without closing" if info.running else "closed cleanly"
    for name, value in (
        ("state", state),
        ("messages", f"seq {info.first_seq:,} to {info.last_seq:,}"),
        ("blocks", f"{info.first_index:,} to {info.last_index:,}, committed to {info.commit_index:,}"),
        ("used", size(info.used_bytes)),
        ("on disk", f"{size(info.file_bytes)}, with {info.spares} preallocated segments"),
        ("cluster", info.cluster_id),
        ("node", f"{info.node_id}, one of {len(info.membership)}; term {info.term}"),
        ("skipped", ", ".join(f"seq {seq:,}" for seq in info.skipped) or "nothing"),
        ("format", f"version {info.format_version}"),
        ("schema", "version " + ", ".join(map(str, info.schema_versions))),
    ):
        summary.add_row(name, value)
    table = plain_table("segment, by its first block", "first seq", "first message, UTC", "used")
    for entry in info.segments:
        if entry.last_index:
            table.add_row(entry.name, f"{entry.first_seq:,}", _to_second(entry.first_time_ns), size(entry.used_bytes))
        else:
            table.add_row(entry.name, "none yet", "", size(entry.used_bytes))
    damage = [Text(f"damaged: {problem}") for problem in info.missing]
    lines = (f"time jump at seq {seq}: {_to_second(start)} to {_to_second(end)} UTC" for seq, start, end in jumps)
    return Group(Text(info.folder), summary, table, *map(Text, lines), *damage)


def _to_second(time_ns: int) -> str:
    return utc(time_ns).partition(".")[0]

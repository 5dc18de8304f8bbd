"""The damage drill's undamaged journals: the same log in every format, written without a node."""

import os
import random
import struct
from collections.abc import Iterator
from dataclasses import dataclass, replace
from pathlib import Path
from typing import Any, NamedTuple

from seriatim.engine import LOGIC_VERSION, NewOrder, Side, command_body
from seriatim.journal import Block, JournalWriter, Meta, Position
from seriatim.journal.conversion import convert_to_member
from seriatim.journal.format.layout import TAIL_END_NAME, TAIL_NAME, scan, segment_path
from seriatim.journal.format.position import START
from seriatim.journal.storage.meta_pages import check_file
from seriatim.journal.storage.preallocation import discard
from seriatim.journal.storage.segment import Segment
from seriatim.journal.storage.tail import END, PAGE_BYTES, PAGES_MIN
from seriatim.schemas import SCHEMA, Command, Decimal, DefineInstrument, Durability, OpenEpoch, OpenSession, Roles
from seriatim.schemas.dynamic import bundled_ir
from seriatim.tools.commands.journal.snapshot import write_snapshot
from seriatim.tools.drill.damage.member_wal import RecordWriter

EPOCHS, BLOCKS_PER_EPOCH, TAIL_BLOCKS = 3, 40, 4
UNCOMMITTED_BLOCKS = 13
"""Number of a member's uncommitted blocks, each in a page that repeats the commit index. Three faults must not be able
to overwrite them all, because that would be indistinguishable from a torn write.
"""
SEGMENT_BYTES = 1 << 20
START_NS = 1_767_261_600 * 10**9  # 2026-01-01 10:00 UTC


class Layout(NamedTuple):
    """The way in which a journal stores the log."""

    format_version: int
    is_crashed: bool = False
    """True if its last blocks are in the write-ahead log or the tail of a writer that was killed."""
    is_truncated: bool = False
    is_member: bool = False
    """True if its last blocks are in a member's write-ahead log, among others that were never committed."""


LAYOUTS = {
    "format 1": Layout(1),
    "format 2": Layout(2),
    "format 3": Layout(3),
    "format 3, crashed": Layout(3, is_crashed=True),
    "format 4": Layout(4),
    "format 4, crashed": Layout(4, is_crashed=True),
    "format 4, truncated": Layout(4, is_truncated=True),
    "format 4, member": Layout(4, is_member=True),
}


class File(NamedTuple):
    """A file's bytes. `content` omits the pages of zeros at its end."""

    content: bytes
    size_bytes: int


@dataclass(frozen=True, slots=True)
class Original:
    """An undamaged journal."""

    layout: Layout
    files: dict[str, File]
    blocks: dict[int, bytes]
    """Its log, by index."""


def write_files(folder: Path, files: dict[str, File]) -> None:
    folder.mkdir()
    for name, file in files.items():
        (folder / name).write_bytes(file.content)
        os.truncate(folder / name, file.size_bytes)


def read_files(folder: Path) -> dict[str, File]:
    """The files of a journal, without its lock files."""
    files = {}
    for path in sorted(path for path in folder.iterdir() if not path.name.endswith("lock")):
        content = path.read_bytes()
        used_bytes = len(content.rstrip(b"\0"))
        files[path.name] = File(content[: used_bytes + -used_bytes % PAGE_BYTES], len(content))
    return files


def make_original(folder: Path, layout: Layout) -> Original:
    """Write the log into a new directory: a segment for each epoch, with a snapshot after all but the last."""
    epochs = _Log().epochs()
    for blocks in epochs[:-1]:
        with _writer(folder, layout.format_version) as writer:
            _append(writer, blocks)
        write_snapshot(folder)
    has_tail = layout.is_crashed and layout.format_version < 4
    with _writer(folder, layout.format_version) as writer:
        _append(writer, epochs[-1][:-TAIL_BLOCKS] if has_tail else epochs[-1][: BLOCKS_PER_EPOCH // 2])
        writer.checkpoint()
        if has_tail:
            _write_tail(writer, epochs[-1][-TAIL_BLOCKS:])
        elif not layout.is_member:
            _append(writer, epochs[-1][BLOCKS_PER_EPOCH // 2 :])
        crashed = read_files(folder)
    if layout.is_member:
        _follow_leaders(folder, epochs[-1][BLOCKS_PER_EPOCH // 2 :])
    for blocks in epochs[:-1] if layout.is_crashed or layout.is_member else epochs:
        _leave_failed_commit(folder, blocks, layout.format_version)
    if layout.is_truncated:
        with Meta(folder) as meta:
            meta.set_first_segment(scan(folder).segments[1])
        discard(segment_path(folder, 1))
        del epochs[0]
    files = read_files(folder)
    if layout.is_crashed:
        finished = (segment_path(folder, blocks[0].index).name for blocks in epochs[:-1])
        files = crashed | {name: files[name] for name in finished}
    return Original(layout, files, {block.index: bytes(block.data) for blocks in epochs for block in blocks})


def _writer(folder: Path, format_version: int) -> JournalWriter:
    if folder.exists():
        return open_writer(folder)
    open_writer(folder).close()
    with Meta(folder) as meta:
        meta.raise_format(format_version)
    return open_writer(folder)


def open_writer(folder: Path) -> JournalWriter:
    schema = {"schema_ir": bundled_ir(), "schema_version": SCHEMA.version}
    return JournalWriter(folder, randomness=random.Random(0).randbytes, segment_bytes=SEGMENT_BYTES, spares=0, **schema)


def _append(writer: JournalWriter, blocks: list[Block]) -> None:
    for block in blocks:
        writer.append(block.index, block.data)


def _write_tail(writer: JournalWriter, blocks: list[Block]) -> None:
    """Leave these blocks in a tail, as a release before format 4 does."""
    pages = b"".join(bytes(block.data).ljust(PAGE_BYTES, b"\0") for block in blocks).ljust(
        PAGES_MIN * PAGE_BYTES, b"\0"
    )
    (writer.folder / TAIL_NAME).write_bytes(pages)
    (writer.folder / TAIL_END_NAME).write_bytes(END.pack(blocks[0].index, blocks[-1].index))
    for key, value in {b"tail": writer.meta.newest_segment, b"tail_bytes": len(pages)}.items():
        writer.meta._put(key, struct.pack("<Q", value))


def _follow_leaders(folder: Path, blocks: list[Block]) -> None:
    """Convert to a follower's journal and append `blocks`. Each record commits the previous block, some records
    replace uncommitted blocks, and the log ends with an uncommitted tail.
    """
    convert_to_member(folder, member_id=2, learners=(), wal_bytes=SEGMENT_BYTES, skipped_terms=0, skips={}, note=b"{}")
    wal, never_committed = RecordWriter(folder), [_frame(b"never committed", 1, 1, 1)]
    for block in blocks:
        if block.index % 3 == 0:
            replaced = _block(Position.before(block), never_committed, EPOCHS)
            wal.write([replaced, _block(Position.after(replaced), never_committed, EPOCHS)], commit=block.index - 1)
        wal.write([block], commit=block.index - 1)
    last = blocks[-1]
    for _ in range(UNCOMMITTED_BLOCKS):
        wal.write([last := _block(Position.after(last), never_committed, EPOCHS)], commit=blocks[-1].index)
    wal.publish(blocks[0].index, blocks[-1].index)


def _leave_failed_commit(folder: Path, blocks: list[Block], format_version: int) -> None:
    """Simulate an interrupted commit: append a valid block to a segment, then restore the old meta pages."""
    path, end = segment_path(folder, blocks[0].index), Position.after(blocks[-1])
    meta_pages = path.read_bytes()[: 2 * check_file(path)[1]]
    os.truncate(path, SEGMENT_BYTES)
    with Segment(folder, blocks[0].index) as segment:
        segment.put([_block(end, [_frame(b"never committed", 1, 1, 1)], 1)], format_version)
    with path.open("r+b") as file:
        file.write(meta_pages)


class _Log:
    """Orders of one session, in blocks that range from one command to several pages."""

    def __init__(self) -> None:
        self._random = random.Random(0)
        self._end = replace(START, time_ns=START_NS)
        self._number = 0

    def epochs(self) -> list[list[Block]]:
        return [[self._next(frames, epoch) for frames in self._frames(epoch)] for epoch in range(1, EPOCHS + 1)]

    def _next(self, frames: list[bytes], epoch: int) -> Block:
        block = _block(self._end, frames, epoch)
        self._end = Position.after(block)
        return block

    def _frames(self, epoch: int) -> Iterator[list[bytes]]:
        settings: dict[str, Any] = {"logic_version": LOGIC_VERSION, "durability": Durability.FSYNC, "session_expiry": 0}
        yield [_frame(OpenEpoch(epoch=epoch, first_session=epoch, **settings).encode())]
        roles, one = Roles.TRADE | Roles.ADMINISTER, Decimal(mantissa=1, exponent=0)
        yield [_frame(OpenSession(session=epoch, session_epoch=1, instance=1, roles=roles).encode())]
        self._number = 0
        yield [self._command(DefineInstrument(instrument=1, symbol="OAK", tick_size=one, lot_size=one).encode(), epoch)]
        for remaining in range(BLOCKS_PER_EPOCH - 3, 0, -1):
            count = 1 if remaining <= TAIL_BLOCKS else self._random.choice((1, 1, 1, 1, 2, 5, 20, 90))
            frames = [self._command(self._order(), epoch) for _ in range(count)]
            if remaining % 5 == 0:  # a command that contains a forged block, which a raw scan must ignore
                after = Position(self._end.index + 1, bytes(32), self._end.next_seq + count + 1, 1, self._end.time_ns)
                frames.append(self._command(bytes(_block(after, [_frame(b"forged")], epoch).data), epoch))
            yield frames

    def _order(self) -> bytes:
        side, quantity = self._random.choice((Side.BUY, Side.SELL)), self._random.randint(1, 9)
        return command_body(NewOrder(self._number, 1, side, quantity, self._random.randint(95, 105)))

    def _command(self, body: bytes, session: int) -> bytes:
        self._number += 1
        return _frame(body, session, 1, self._number)


def _frame(body: bytes, session: int = 0, session_epoch: int = 0, number: int = 0) -> bytes:
    fields = {"session": session, "session_epoch": session_epoch, "crc": 0, "body_length": len(body)}
    return Command(number=number, acked_through=number, **fields).encode() + body


def _block(after: Position, frames: list[bytes], epoch: int) -> Block:
    time_ns = after.time_ns + 10**9
    return Block.build(after.index + 1, after.next_seq, frames, epoch=epoch, time_ns=time_ns, previous_hash=after.hash)

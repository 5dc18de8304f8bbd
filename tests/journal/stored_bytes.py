"""Edits a journal's files as a crash or an older release leaves them, and salvages the result."""

import os
import struct
from pathlib import Path

from seriatim.journal import Block, JournalReader, JournalWriter
from seriatim.journal.format.layout import TAIL_END_NAME, TAIL_NAME, segment_path
from seriatim.journal.storage.segment import Segment
from seriatim.journal.storage.tail import END, PAGE_BYTES, PAGES_RECOVERED_MAX
from tests.journal.journal_chain import chain

SYSTEM_PAGE_BYTES = os.sysconf("SC_PAGE_SIZE")


def write_tail(writer: JournalWriter, count: int) -> list[Block]:
    """Put blocks into a tail after the writer's segments, as an older release does."""
    blocks = list(chain(count, writer.position))
    pages = b"".join(bytes(block.data).ljust(PAGE_BYTES, b"\0") for block in blocks)
    size_bytes = PAGES_RECOVERED_MAX * PAGE_BYTES
    (writer.folder / TAIL_NAME).write_bytes(pages.ljust(size_bytes, b"\0"))
    (writer.folder / TAIL_END_NAME).write_bytes(END.pack(blocks[0].index, blocks[-1].index))
    for key, value in {b"tail": writer.meta.newest_segment, b"tail_bytes": size_bytes}.items():
        writer.meta._put(key, struct.pack("<Q", value))
    return blocks


def salvaged(folder: Path) -> dict[int, bytes]:
    with JournalReader(folder, salvage=True) as reader:
        return {block.index: bytes(block.data) for block in reader}


def overwrite(path: Path, offset: int, data: bytes) -> None:
    with path.open("r+b") as file:
        os.pwrite(file.fileno(), data, offset)


def fail_commit(folder: Path, block: Block) -> None:
    """Leave a block in the first segment's pages, without the meta page that commits it."""
    path = segment_path(folder, 1)
    meta_pages = path.read_bytes()[: 2 * SYSTEM_PAGE_BYTES]
    os.truncate(path, 1 << 20)
    with Segment(folder, 1) as segment:
        segment.put([block])
    overwrite(path, 0, meta_pages)

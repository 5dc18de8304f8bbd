"""Builds chains of blocks, as the sequencer would, and journals that hold them."""

import io
import os
import random
import shutil
from collections.abc import Iterator
from pathlib import Path
from typing import Any

from seriatim.journal import Block, JournalReader, JournalWriter, Position
from seriatim.journal.format.position import START

SEGMENT_BYTES = 1 << 20
WAL_BLOCKS = 47
"""The number of small blocks that the write-ahead log holds at this segment size: three quarters of 63 pages."""
LARGE = {"messages": 1, "message_bytes": 30_000, "noise": True}
"""Arguments of `chain` for a block that is too large for a write-ahead log record."""


def chain(
    count: int, after: Position = START, *, messages: int = 3, message_bytes: int = 88, noise: bool = False
) -> Iterator[Block]:
    """Yield `count` blocks that follow `after`, each of `messages` commands. `noise` makes them incompressible."""
    command = bytes(range(256)) * (message_bytes // 256 + 1)
    for _ in range(count):
        commands = [command[:message_bytes]] * messages
        if noise:
            commands = list(map(io.BytesIO(os.urandom(messages * message_bytes)).read, map(len, commands)))
        block = Block.build(
            after.index + 1, after.next_seq, commands, time_ns=after.time_ns + 1, previous_hash=after.hash, term=1
        )  # fmt: skip
        after = Position.after(block)
        yield block


def open_writer(folder: Path, **options: Any) -> JournalWriter:
    """A writer with small segments and deterministic ids."""
    settings = {"segment_bytes": SEGMENT_BYTES, "spares": 1, "schema_ir": b"ir", "schema_version": 0} | options
    return JournalWriter(folder, randomness=random.Random(1).randbytes, **settings)


def wal_writer(folder: Path, **options: Any) -> JournalWriter:
    """A writer of the newest format, which has a write-ahead log, without spare segments."""
    writer = open_writer(folder, **{"spares": 0} | options)
    writer.pack_blocks()
    return writer


def write_blocks(folder: Path, count: int, **options: Any) -> list[bytes]:
    """Append `count` blocks, close, and return their bytes."""
    shape = {name: options.pop(name) for name in ("messages", "message_bytes") if name in options}
    with open_writer(folder, **options) as writer:
        return [bytes(block.data) for block in fill(writer, count, **shape)]


def fill(writer: JournalWriter, count: int, **shape: Any) -> list[Block]:
    """Append `count` blocks."""
    blocks = list(chain(count, writer.position, **shape))
    for block in blocks:
        writer.append(block.index, block.data)
    return blocks


def indices(folder: Path) -> list[int]:
    """Indices of all blocks that a reader returns."""
    with JournalReader(folder) as reader:
        return [block.index for block in reader]


def read_all(folder: Path) -> list[bytes]:
    """All blocks that a reader returns."""
    with JournalReader(folder) as reader:
        return [bytes(block.data) for block in reader]


def crash_copy(folder: Path) -> Path:
    """A copy of the directory as a crash at this moment would leave it."""
    crashed = folder.with_name(f"{folder.name}-left")
    shutil.rmtree(crashed, ignore_errors=True)
    shutil.copytree(folder, crashed)
    return crashed

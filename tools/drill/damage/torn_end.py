"""The one loss that the damage drill accepts: damage that leaves the same bytes as a power cut during a write.

The section on recovery in docs/internals/journal-format.md states the conditions, and why no reader can do better.
"""

import struct
from dataclasses import replace
from functools import cache
from itertools import takewhile

from seriatim.journal.format.block import HEADER_BYTES
from seriatim.journal.format.layout import TAIL_END_NAME, TAIL_NAME, WAL_INDEX_NAME, WAL_NAME
from seriatim.journal.storage.tail import END, PAGES_RECOVERED_MAX
from seriatim.tools.drill.damage.faults import PAGE_BYTES, WAL_HEADER_BYTES, Files, Model
from seriatim.tools.drill.damage.originals import File

SLOT = struct.Struct("<4I")
"""A slot of `wal-index`. The file's header is the size of one slot."""


def without_torn_end(model: Model, files: Files) -> Model:
    """The model of the shorter log if the damage is indistinguishable from a torn write; otherwise `model` itself."""
    name, original = _recent_name(model), model.original
    if not original.layout.is_crashed or name not in files or files[name].size_bytes != original.files[name].size_bytes:
        return model

    def flipped_bits(span: slice) -> int:
        before, after = original.files[name].content[span], files[name].content[span]
        return (int.from_bytes(before) ^ int.from_bytes(after)).bit_count()

    records, header_bytes = recent_records(model), WAL_HEADER_BYTES if name == WAL_NAME else HEADER_BYTES
    lost = sorted(takewhile(lambda index: flipped_bits(records[index]), reversed(records)))
    later_starts = [records[index].start for index in lost[1:]]
    has_later_header = any(flipped_bits(slice(start, start + header_bytes)) <= 1 for start in later_starts)
    if not lost or has_later_header or any(_is_published(model, files, index) for index in lost):
        return model
    return _crashed_before(model, lost[0])


def recent_records(model: Model) -> dict[int, slice]:
    """Map the index of each block that is not yet in a segment to the byte range of its record."""
    return {
        index: slice(copies[0].start // PAGE_BYTES * PAGE_BYTES, copies[0].end)
        for index, copies in model.copies.items()
        if all(copy.name == _recent_name(model) for copy in copies)
    }


def _recent_name(model: Model) -> str:
    return TAIL_NAME if TAIL_NAME in model.original.files else WAL_NAME


def _is_published(model: Model, files: Files, index: int) -> bool:
    if TAIL_END_NAME in files and len(content := files[TAIL_END_NAME].content) == END.size:
        first, last = END.unpack(content)
        return index <= last and 0 <= last + 1 - first <= PAGES_RECOVERED_MAX
    if WAL_INDEX_NAME not in files:
        return False
    before, after = model.original.files[WAL_INDEX_NAME].content, files[WAL_INDEX_NAME].content
    low_bits, offset, length, _ = SLOT.unpack_from(after.ljust(len(before), b"\0"), SLOT.size * (1 + index))
    return after[: SLOT.size] == before[: SLOT.size] or (low_bits == index and offset > PAGE_BYTES and length > 0)


@cache
def _crashed_before(model: Model, first_lost: int) -> Model:
    files = {name: file for name, file in model.original.files.items() if name not in (TAIL_END_NAME, WAL_INDEX_NAME)}
    content, size_bytes = files[_recent_name(model)]
    files[_recent_name(model)] = File(content[: recent_records(model)[first_lost].start], size_bytes)
    blocks = {index: data for index, data in model.original.blocks.items() if index < first_lost}
    return Model(replace(model.original, files=files, blocks=blocks))

"""The faults of the damage drill, and the model of the blocks that survive them."""

import random
from collections.abc import Callable
from typing import NamedTuple

from seriatim.journal import Block
from seriatim.journal.format.layout import META_NAME, RUNNING_NAME, TAIL_NAME, WAL_INDEX_NAME, WAL_NAME
from seriatim.journal.format.packing import stored_value
from seriatim.tools.drill.damage.originals import File, Original

PAGE_BYTES, SECTOR_BYTES, WAL_HEADER_BYTES = 4096, 512, 128
NEXT_RECORD_BYTES = 3 * PAGE_BYTES
STRUCTURE_BYTES = 160
"""Bytes at the start of a page that hold its header, and LMDB's metadata or the offsets of its first nodes."""
Files = dict[str, File]


class Copy(NamedTuple):
    """A byte range that holds a block. LMDB leaves further copies in the pages that it frees."""

    name: str
    start: int
    end: int


class Model:
    """The locations of the blocks in an undamaged journal, found by searching for their bytes."""

    def __init__(self, original: Original) -> None:
        self.original = original
        self.copies: dict[int, list[Copy]] = {}
        for index, data in original.blocks.items():
            stored = bytes(stored_value(Block(data), original.layout.format_version))
            self.copies[index] = [
                Copy(name, start, start + len(stored))
                for name, file in original.files.items()
                for start in _occurrences(file.content, stored)
            ]

    def surviving(self, files: Files) -> set[int]:
        """The blocks that have at least one undamaged copy."""
        return {
            index for index, copies in self.copies.items() if any(self._is_unchanged(files, *copy) for copy in copies)
        }

    def intact(self, files: Files) -> set[int]:
        """The surviving blocks that can be distinguished from forged or stale ones: those whose page or record header
        is intact, and their neighbours in the same file.
        """
        intact: set[int] = set()
        for name in files:
            kept = {
                index: [copy for copy in copies if copy.name == name and self._is_unchanged(files, *copy)]
                for index, copies in self.copies.items()
            }
            found = {
                index for index, copies in kept.items() if any(self._has_intact_header(files, copy) for copy in copies)
            }
            for step in (-1,) if name == WAL_NAME else (-1, 1):
                for index in sorted(kept)[::step]:
                    found |= {index} if kept[index] and index - step in found else set()
            if name.endswith(".lmdb") and not self._is_unchanged(files, name, 0, 2 * PAGE_BYTES):
                last = max((index for index in kept if kept[index]), default=0)
                found -= {last} if self._is_unconfirmed(files, last) else set()
            intact |= found
        return intact

    def _is_unconfirmed(self, files: Files, index: int) -> bool:
        """True if the block's successor is lost. Without meta pages, only a successor proves a block committed."""
        return index + 1 in self.copies and index + 1 not in self.surviving(files)

    def _has_intact_header(self, files: Files, copy: Copy) -> bool:
        page, content = copy.start // PAGE_BYTES * PAGE_BYTES, self.original.files[copy.name].content
        if copy.name == WAL_NAME:
            has_salt = any(
                self._is_unchanged(files, WAL_NAME, start, start + WAL_HEADER_BYTES) for start in (0, PAGE_BYTES)
            )
            # Only the next record, or the index, shows that a member's block is committed.
            is_confirmed = self._is_unchanged(files, WAL_NAME, page, copy.end + NEXT_RECORD_BYTES) or (
                not self.original.layout.is_member or files.get(WAL_INDEX_NAME) == self.original.files[WAL_INDEX_NAME]
            )
            return has_salt and is_confirmed and self._is_unchanged(files, WAL_NAME, page, copy.start)
        if copy.name == TAIL_NAME or copy.start == page + 16:  # it begins an overflow page
            return self._is_unchanged(files, copy.name, page, copy.start)
        end = page + int.from_bytes(content[page + 12 : page + 14], "little")
        nodes = memoryview(content[page + 16 : end - end % 2]).cast("H")  # a page's unused space may hold older copies
        return copy.start - page - 16 in nodes and self._is_unchanged(files, copy.name, page, end)

    def _is_unchanged(self, files: Files, name: str, start: int, end: int) -> bool:
        return name in files and files[name].content[start:end] == self.original.files[name].content[start:end]


def _occurrences(content: bytes, needle: bytes) -> list[int]:
    found = [content.find(needle)]
    while found[-1] >= 0:
        found.append(content.find(needle, found[-1] + 1))
    return found[:-1]


def damage(model: Model, rng: random.Random) -> tuple[Files, list[str]]:
    """The journal's files after one to three faults, and a description of each."""
    files, descriptions = dict(model.original.files), []
    for _ in range(rng.choice((1, 1, 2, 3))):
        names = [name for name in files if name != RUNNING_NAME and files[name].content]
        weights = [4 if name == WAL_NAME or (name.endswith(".lmdb") and name != META_NAME) else 1 for name in names]
        kind = rng.choice(list(FAULTS))
        name = rng.choices(names, weights)[0]
        descriptions.append(f"{kind}: {FAULTS[kind](files, name, rng, model)}")
    return files, descriptions


def _overwrite(files: Files, name: str, start: int, data: bytes) -> str:
    content, size_bytes = files[name]
    data = data[: max(len(content) - start, 0)]
    files[name] = File(content[:start] + data + content[start + len(data) :], size_bytes)
    return f"{name} at {start}"


def _flip(files: Files, name: str, offset: int, rng: random.Random) -> str:
    offset %= len(files[name].content)
    return _overwrite(files, name, offset, bytes([files[name].content[offset] ^ 1 << rng.randrange(8)]))


def _random_offset(files: Files, name: str, unit_bytes: int, rng: random.Random) -> int:
    return rng.randrange(0, len(files[name].content), unit_bytes)


def _flip_anywhere(files: Files, name: str, rng: random.Random, _: Model) -> str:
    return _flip(files, name, _random_offset(files, name, 1, rng), rng)


def _flip_in_block(files: Files, name: str, rng: random.Random, model: Model) -> str:
    copies = [copy for copies in model.copies.values() for copy in copies if copy.name == name]
    _, start, end = rng.choice(copies or [Copy(name, 16, len(files[name].content) + 16)])
    return _flip(files, name, rng.randrange(start - 16, end), rng)  # with LMDB's node header and key


def _flip_in_structure(files: Files, name: str, rng: random.Random, _: Model) -> str:
    page = _random_offset(files, name, PAGE_BYTES, rng) if rng.random() < 0.7 else rng.choice((0, PAGE_BYTES))
    return _flip(files, name, page + rng.randrange(rng.choice((24, STRUCTURE_BYTES))), rng)


def _zero_sectors(files: Files, name: str, rng: random.Random, _: Model) -> str:
    size_bytes = rng.choice((SECTOR_BYTES, PAGE_BYTES, 4 * PAGE_BYTES))
    return _overwrite(files, name, _random_offset(files, name, size_bytes, rng), bytes(size_bytes))


def _write_garbage(files: Files, name: str, rng: random.Random, _: Model) -> str:
    return _overwrite(files, name, _random_offset(files, name, SECTOR_BYTES, rng), rng.randbytes(SECTOR_BYTES))


def _misdirect_page(files: Files, name: str, rng: random.Random, _: Model) -> str:
    """Overwrite a page with one from another file, other than an LMDB meta page."""
    others = [file.content for other, file in files.items() if other != name and len(file.content) > 2 * PAGE_BYTES]
    content = rng.choice(others or [bytes(3 * PAGE_BYTES)])
    start = rng.randrange(2 * PAGE_BYTES, len(content), PAGE_BYTES)
    return _overwrite(files, name, _random_offset(files, name, PAGE_BYTES, rng), content[start : start + PAGE_BYTES])


def _truncate(files: Files, name: str, rng: random.Random, _: Model) -> str:
    content = files[name].content
    size_bytes = rng.choice((max(len(content) - PAGE_BYTES, 0), *rng.choices(range(len(content)), k=2)))
    files[name] = File(content[:size_bytes], size_bytes)
    return f"{name} to {size_bytes} bytes"


def _remove(files: Files, name: str, _rng: random.Random, _: Model) -> str:
    del files[name]
    return name


FAULTS: dict[str, Callable[[Files, str, random.Random, Model], str]] = {
    "flipped bit": _flip_anywhere,
    "flipped bit in a block": _flip_in_block,
    "flipped bit in a page header": _flip_in_structure,
    "zeroed sectors": _zero_sectors,
    "garbage sector": _write_garbage,
    "misdirected page": _misdirect_page,
    "cut file": _truncate,
    "missing file": _remove,
}

"""The two meta pages that begin an LMDB file, read without LMDB. Commits overwrite them alternately."""

import mmap
import os
import stat
import struct
from contextlib import suppress
from pathlib import Path
from typing import NamedTuple

from seriatim.journal.errors import JournalDamaged, UnknownFormat
from seriatim.journal.format.layout import not_readable

# LMDB 0.9: a meta page is a page header (page number, pad, flags, lower, upper), then MDB_meta: magic, version, fixed
# address, map size, two MDB_db records (the first one's pad is the page size), last used page, transaction id.
# The second record is the unnamed database's, with its flags and its number of entries.
_META = struct.Struct("<10xH4x II 16x I44x 4xH26xQ8x QQ")
_META_FLAG, _MAGIC, _DATA_VERSION = 0x08, 0xBEEFC0DE, 1
_PAGE_SIZES = [1 << bits for bits in range(9, 17)]
_READS_MAX = 3
"""A read that overlaps a commit may be torn, so inconsistent pages count as damage only after this many reads."""


class MetaPage(NamedTuple):
    flags: int
    magic: int
    version: int
    page_bytes: int
    database_flags: int
    entries: int
    last_page: int
    transaction: int

    @property
    def is_lmdb(self) -> bool:
        return bool(self.flags & _META_FLAG) and self.magic == _MAGIC


def used_bytes(path: Path) -> int:
    """Bytes of an environment's file that its pages occupy.

    Raises `JournalDamaged` if the file is not an LMDB file or is shorter than that, and OSError.
    """
    return check_file(path)[0]


def check_file(path: Path) -> tuple[int, int]:
    """The used bytes and the page size of an environment's file. Raises as `used_bytes`."""
    pages, size = _read_file(path)
    # Taking the maximum is safe: the older meta page never refers to more pages than the file holds.
    used = (max(page.last_page for page in pages) + 1) * pages[0].page_bytes
    if size < used:
        raise JournalDamaged(f"the file has {size} bytes where its pages take {used}: it was cut short", path)
    return used, pages[0].page_bytes


def entry_count(path: Path) -> int:
    """Number of entries in an append-only environment. Raises FileNotFoundError, `NotReadable` and `JournalDamaged`."""
    try:
        check_file(path)
        return _appended_entries(path)
    except PermissionError as error:
        raise not_readable(path, path.parent) from error


def surviving_layout(path: Path) -> tuple[int, int | None]:
    """The page size of a damaged append-only environment, and its number of entries if that is still known. Raises
    OSError.
    """
    with suppress(JournalDamaged, UnknownFormat):
        return _read_file(path)[0][0].page_bytes, _appended_entries(path)
    with path.open("rb", buffering=0) as file:
        sizes = (size for size in _PAGE_SIZES if (page := _read_page(file.fileno(), size)) and page.is_lmdb)
        return next(sizes, mmap.PAGESIZE), None


def _appended_entries(path: Path) -> int:
    for _ in range(_READS_MAX):
        older, newer = sorted(_read_file(path)[0], key=lambda page: page.transaction)
        if older.entries <= newer.entries:
            return newer.entries
    raise JournalDamaged("its meta pages contradict each other", path)


def _read_file(path: Path) -> tuple[tuple[MetaPage, MetaPage], int]:
    """Read the meta pages and the file size through one descriptor, because the file may be replaced concurrently.
    Raises FileNotFoundError, not `JournalDamaged`, if a truncation has just removed the file.
    """
    if not (path.is_file() if path.is_symlink() else stat.S_ISREG(path.stat().st_mode)):
        raise JournalDamaged("not a file", path)
    with path.open("rb", buffering=0) as file:
        return _read_pages(file.fileno(), path), os.fstat(file.fileno()).st_size


def _read_pages(fd: int, path: Path) -> tuple[MetaPage, MetaPage]:
    first = _checked(_read_page(fd, 0), path)
    if first.version == _DATA_VERSION and first.page_bytes not in _PAGE_SIZES:
        raise JournalDamaged(f"the file claims pages of {first.page_bytes} bytes", path)
    second = _read_page(fd, first.page_bytes)
    if first.version != _DATA_VERSION and (second is None or second.version != _DATA_VERSION):
        raise UnknownFormat(f"{path} has LMDB data version {first.version}; this one reads version {_DATA_VERSION}")
    second = _checked(second, path)
    # LMDB finds a commit's meta page by the parity of its id. Both ids are 0 in a new file.
    has_valid_parity = first.transaction % 2 == 0 and (
        second.transaction % 2 or first.transaction == second.transaction == 0
    )
    if not has_valid_parity or (first.version, first.page_bytes) != (second.version, second.page_bytes):
        raise JournalDamaged("its meta pages contradict each other", path)
    if first.database_flags or second.database_flags:
        raise JournalDamaged("its meta pages describe another kind of database", path)
    return first, second


def _read_page(fd: int, offset: int) -> MetaPage | None:
    data = os.pread(fd, _META.size, offset)
    return MetaPage(*_META.unpack(data)) if len(data) == _META.size else None


def _checked(page: MetaPage | None, path: Path) -> MetaPage:
    if page is None:
        raise JournalDamaged("the file ends within its first pages", path)
    if not page.is_lmdb:
        raise JournalDamaged("the file is not an LMDB environment", path)
    return page

from typing import Self, final

__all__ = ["DerivedSegment", "PageFile", "SegmentScan", "scan_wal"]

@final
class PageFile:
    """An LMDB file whose pages are validated as they are read. Damage raises OSError.

    Each call reads the last commit, and needs an open read transaction. `indexes` is a first block and an exclusive
    end, and `first_index` the segment's first block.
    """

    def __new__(cls, path: str, page_bytes: int) -> Self: ...
    def entries(self, start: bytes, count: int) -> list[tuple[bytes, bytes]]:
        """Up to `count` keys and values, from the first key that is at least `start`."""

    def has_meta_pages(self) -> bool:
        """False if the file has been cut within its first two pages. Needs no transaction."""

    def extent(self) -> tuple[int, bytes | None]:
        """The number of entries according to the meta page, and the last key."""

    def stored(self, first_index: int, indexes: tuple[int, int], bytes_max: int) -> list[bytes]:
        """Consecutive stored blocks: as many as fit into `bytes_max`, but at least one if there is any."""

    def run(self, first_index: int, indexes: tuple[int, int], bytes_max: int) -> tuple[bytes, bool]:
        """Like `stored`, but unpacked and concatenated. True marks a single large or invalid block, left as stored."""

    def close(self) -> None: ...

@final
class DerivedSegment:
    """A segment of an event log or a public log. Damaged pages, keys and index entries raise OSError.

    Calls read the commit that `refresh` has found in the same read transaction. Ranges of keys are inclusive.
    """

    def __new__(cls, file: PageFile, cached_pages: int) -> Self: ...
    def refresh(self) -> None: ...
    def entries(self, first: bytes, last: bytes, bytes_max: int) -> list[tuple[bytes, bytes]]:
        """The first entries of a range: as many as have `bytes_max` of values, but at least one if there is any."""

    def last(self, first: bytes, last: bytes) -> tuple[bytes, bytes] | None:
        """The last entry of a range."""

    def check_allocation(self) -> None:
        """Check that the tree has all its entries, and that no page has two uses."""

    def check_entries(self) -> None:
        """Check every key and index entry."""

    def prepare(self, entries: list[tuple[bytes, bytes]]) -> list[tuple[bytes, bytes]]:
        """Refresh, validate the pages that LMDB reads to commit `entries`, and return their checksum entries."""

@final
class SegmentScan:
    """Scans a segment's raw bytes for the blocks in `indexes`. `previous_hash` is the hash of the block before that
    range and `last_hash` the hash of its last block, if known. Raises OSError.
    """

    def __new__(
        cls, path: str, page_bytes: int, indexes: tuple[int, int], previous_hash: bytes | None, last_hash: bytes | None
    ) -> Self: ...
    def ranges(self) -> list[tuple[int, int]]:
        """The first index and the exclusive end of each range of blocks that were found."""

    def run(self, indexes: tuple[int, int], bytes_max: int) -> tuple[bytes, bool]:
        """Consecutive blocks, as `PageFile.run` returns them."""

    def close(self) -> None: ...

def scan_wal(folder: str) -> list[bytes]:
    """The committed stored blocks in the raw bytes of the write-ahead log, ascending. Raises OSError."""

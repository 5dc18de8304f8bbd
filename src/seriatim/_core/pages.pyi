from typing import Self, final

__all__ = ["PageFile", "SegmentScan", "scan_wal"]

@final
class PageFile:
    """An LMDB file whose pages are validated as they are read. Damage raises OSError.

    Each call reads the last commit, and needs an open read transaction. `indexes` is a first block and an exclusive
    end, and `first_index` the segment's first block.
    """

    def __new__(cls, path: str, page_bytes: int) -> Self: ...
    def entries(self, start: bytes, count: int) -> list[tuple[bytes, bytes]]:
        """Up to `count` keys and values, from the first key that is at least `start`."""

    def extent(self) -> tuple[int, bytes | None]:
        """The number of entries according to the meta page, and the last key."""

    def stored(self, first_index: int, indexes: tuple[int, int], bytes_max: int) -> list[bytes]:
        """Consecutive stored blocks: as many as fit into `bytes_max`, but at least one if there is any."""

    def run(self, first_index: int, indexes: tuple[int, int], bytes_max: int) -> tuple[bytes, bool]:
        """Like `stored`, but unpacked and concatenated. True marks a single large or invalid block, left as stored."""

    def close(self) -> None: ...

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

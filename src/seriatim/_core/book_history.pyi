from collections.abc import Sequence
from typing import Self, final

from typing_extensions import Buffer

from seriatim._core.replica import Replica

__all__ = ["DepthSampler", "QueueWatch", "book_tag"]

@final
class QueueWatch:
    """Tracks the queue position of each order in `order_ids`, starting at that order's next event."""

    def __new__(cls, order_ids: Sequence[int]) -> Self: ...
    def apply(self, replica: Replica, blocks: Buffer) -> bytearray:
        """Execute blocks. Return a `QueueRow` of `dataset/src/queue_watch.rs` for each change of a position."""

@final
class DepthSampler:
    """Samples the best `depth` levels of each side of a book, at times in ascending order, but not after the command
    `last_seq`. It follows amendments. For `needs_proof`, see `dataset/src/proven_depth.rs`.
    """

    def __new__(
        cls, instrument: int, depth: int, times_ns: Sequence[int], last_seq: int, needs_proof: bool
    ) -> Self: ...
    def apply(self, replica: Replica, blocks: Buffer) -> bool:
        """Execute blocks, and take the samples that are due before each command. True once no more are needed."""

    def finish(self, replica: Replica) -> bytearray:
        """Take the remaining samples. Return all, as `DepthRow`s of `dataset/src/depth_samples.rs`."""

def book_tag(replica: Replica) -> bytes:
    """The client tag of the session that holds an import's orders; zeros without one."""

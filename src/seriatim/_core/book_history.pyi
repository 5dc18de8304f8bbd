from collections.abc import Sequence
from typing import Self, final

from typing_extensions import Buffer

from seriatim._core.replica import Replica

__all__ = ["DepthSampler", "QueueWatch"]

@final
class QueueWatch:
    """Tracks the queue position of each order in `order_ids`, starting at that order's next event."""

    def __new__(cls, order_ids: Sequence[int]) -> Self: ...
    def apply(self, replica: Replica, blocks: Buffer) -> bytearray:
        """Execute blocks. Return a `QueueRow` of `dataset/src/queue_watch.rs` for each change of a position."""

@final
class DepthSampler:
    """Samples the best `depth` levels of each side of a book, at times in ascending order. It follows amendments."""

    def __new__(cls, instrument: int, depth: int, times_ns: Sequence[int]) -> Self: ...
    def apply(self, replica: Replica, blocks: Buffer) -> None:
        """Execute blocks, and take the samples that are due before each command."""

    def finish(self, replica: Replica) -> bytearray:
        """Take the remaining samples. Return all, as `DepthRow`s of `dataset/src/depth_samples.rs`."""

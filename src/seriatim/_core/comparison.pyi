from typing import Any, Literal, Self, final

from numpy.typing import NDArray
from typing_extensions import Buffer

from seriatim._core.replica import Replica

__all__ = ["Comparison", "Omission"]

@final
class Omission:
    """Rewrites a log for a replica that skips one command: `dataset/src/omission.rs`. It takes over both replicas."""

    def __new__(cls, original: Replica, altered: Replica, refusal: tuple[int, int, int] | None) -> Self:
        """`refusal` is the seq of an omitted transfer, and the offset and size of the field to set to 0."""

    def rewrite(self, blocks: Buffer) -> bytes:
        """Rewrite the next blocks in place, and return the hash of the last."""

@final
class Comparison:
    """Compares two logs, the sides 0 and 1: `dataset/src/comparison.rs` documents the methods."""

    def __new__(cls, *, are_copies: bool) -> Self: ...
    def lagging(self) -> int | None: ...
    def feed(self, side: int, blocks: Buffer, events: NDArray[Any], first_seq: int) -> None: ...
    def end(self, side: int) -> None: ...
    def first_difference(self) -> tuple[Literal["command", "events", "end"], int | None, int | None] | None: ...
    def take_own_trades(self, side: int) -> bytearray: ...
    def totals(self, side: int) -> tuple[int, list[tuple[int, int, int, int, int, int, list[int] | None]]]:
        """The number of rejects, and each instrument's id with the fields of its `Totals`."""

from collections.abc import Callable, Sequence
from typing import Any, Self, TypeAlias, final

from numpy.typing import NDArray
from typing_extensions import Buffer

from seriatim._core.ledger import Ledger
from seriatim._core.replica import Replica

__all__ = ["Scan", "attribute", "columns", "has_named_orders"]

_Exported: TypeAlias = tuple[int, Any, list[tuple[str, int, list[tuple[int, int]]]]]
"""The number of rows, the memory from `allocate`, and each column's name, null count and buffers in it."""

@final
class Scan:
    """One pass over some columns of a table, from a replica's position. `ledger` must be at that position."""

    def __new__(
        cls, name: str, columns: Sequence[str], decimals: int, replica: Replica, ledger: Ledger | None, first_seq: int
    ) -> Self: ...
    def apply(self, replica: Replica, blocks: Buffer) -> int:
        """Execute blocks, and return the size in bytes of the rows that await `take`."""

    def add_tenants(self, later: Replica) -> None:
        """Learn the labels of a later state's tenants."""

    def has_unseen_bust(self) -> bool:
        """True once a trade older than the replica's first position was busted. Its ids and users may be missing."""

    def finish(self, replica: Replica) -> None:
        """Add the rows that depend on the final state."""

    def take(self, allocate: Callable[[int], Any]) -> _Exported:
        """Return the rows so far, and begin a new batch."""

def columns(name: str) -> list[tuple[str, str]]:
    """The names and types of a table's columns."""

def has_named_orders(replica: Replica) -> bool:
    """True if a named session has live orders, so that a gateway may know them by other ids."""

def attribute(
    attribution: Buffer,
    seqs: NDArray[Any],
    events: NDArray[Any],
    sessions: NDArray[Any],
    cl_ord_ids: NDArray[Any],
    allocate: Callable[[int], Any],
) -> _Exported:
    """The columns `user`, `session_name` and `client_order_id` of events, from the attribution of their records."""

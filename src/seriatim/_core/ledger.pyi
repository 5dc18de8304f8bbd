from collections.abc import Sequence
from typing import Any, Self, final

from numpy.typing import NDArray
from typing_extensions import Buffer

from seriatim._core.replica import Replica

__all__ = ["SNAPSHOT_LOGIC_VERSION_MIN", "Ledger", "without_position_fees"]

SNAPSHOT_LOGIC_VERSION_MIN: int
"""The first logic version whose snapshots hold the ledger."""

def without_position_fees(checkpoint: bytes) -> bytes:
    """A session's checkpoint as release 0.4.0 reads it."""

@final
class Ledger:
    """Every session's live orders and positions, and the checkpoints of named sessions: `recorder/src/ledger.rs`.
    Unless noted, a `replica` is at the ledger's position.
    """

    def __new__(cls) -> Self: ...
    @staticmethod
    def decode(data: Buffer) -> Ledger | None:
        """Decode the ledger of a venue checkpoint. None if it is malformed or of another version."""

    @staticmethod
    def load(snapshot: Buffer, cluster_id: bytes) -> tuple[Replica, Ledger | None]:
        """Load a snapshot, with its ledger if it has one. Raises SnapshotRefused."""

    def save(self, replica: Replica, cluster_id: bytes) -> bytes:
        """The replica's snapshot, with this ledger."""

    def comparable(self, replica: Replica) -> bytes:
        """Bytes that are equal for the ledgers of one log, whichever releases have derived them."""

    def apply(
        self,
        rows: NDArray[Any],
        eventless: Sequence[tuple[int, int, int]],
        commands: Buffer,
        epoch: int,
        replica: Replica | None,
    ) -> None:
        """Apply the next record. `replica` has executed at least that far; without one, new sessions have no name."""

    def fill_gap(self, replica: Replica) -> None:
        """Add the engine's live orders that were accepted before the ledger's first record."""

    def is_partial(self) -> bool:
        """True if the ledger has missed orders or trades at the beginning of the log."""

    def day_volumes(self) -> dict[int, tuple[int, int]] | None:
        """Lots and trades of each instrument that has traded in its current day. None if they are unknown."""

    def checkpoint(self, session: int) -> bytes:
        """A named session's checkpoint after its last event; empty for any other session."""

    def checkpoint_up_to(self, replica: Replica, session: int, event: int) -> tuple[int, bytes] | None:
        """The number of that event and the `checkpoint`, unless it is after `event`."""

    def has_large_checkpoints_due(self) -> bool:
        """True if the due checkpoints are too large to come with a record, and so must be captured."""

    def schedule_checkpoints(self, stored: Sequence[tuple[int, int, int]]) -> None:
        """Schedule the next checkpoints, given session, event number and size of those that were captured."""

    def unconfirmed(self, replica: Replica) -> list[tuple[int, str, int, int]]:
        """The fields of `UnconfirmedSession`, for each FIX session with reports that its client has not confirmed."""

    def gateway_sessions(self, replica: Replica, user: bytes, is_gateway: bool, prefixes: bytes) -> bytearray:
        """The FIX and HTTP sessions that the user may log on to, as `GATEWAY_SESSION` rows."""

    def orders(self) -> bytearray:
        """All live orders as `VENUE_ORDER` rows."""

    def orders_of(self, replica: Replica, session: int) -> tuple[bytearray, int]:
        """A session's live orders as `LIVE_ORDER` rows with average prices, and the number of its last event."""

    def trade_accounts(self) -> list[tuple[int, int, int]]:
        """The id, the buyer's account and the seller's account of the latest trades that have an account."""

    def positions(self) -> list[tuple[tuple[int, int, int], int]]:
        """The net lots of each session, account and instrument."""

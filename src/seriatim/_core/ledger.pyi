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
        """Decode the result of `encode_without_names`. None if it is malformed or of another version."""

    @staticmethod
    def load(snapshot: Buffer, cluster_id: bytes) -> tuple[Replica, Ledger | None]:
        """Load a snapshot, with its ledger if it has one. Raises SnapshotRefused."""

    def save(self, replica: Replica, cluster_id: bytes) -> bytes:
        """The replica's snapshot, with this ledger."""

    def comparable(self, replica: Replica) -> bytes:
        """Bytes that are equal for the ledgers of one log, whichever releases have derived them."""

    def encode_without_names(self, replica: Replica) -> bytes:
        """Encode only orders and positions, as if no session had a name."""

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

    def last_event(self, session: int) -> int:
        """The number of a named session's last event; 0 for any other session."""

    def checkpoint(self, session: int) -> bytes:
        """A session's checkpoint as of `last_event`."""

    def take_checkpoints(self, *, of_all: bool) -> list[tuple[int, int, bytes]]:
        """Session, event number and data of each checkpoint that is due; with `of_all`, for every named session."""

    def unconfirmed(self, replica: Replica) -> list[tuple[int, str, int, int]]:
        """The fields of `UnconfirmedSession`, for each FIX session with reports that its client has not confirmed."""

    def gateway_sessions(self, replica: Replica, user: bytes, is_gateway: bool, prefixes: bytes) -> bytearray:
        """The FIX and HTTP sessions that the user may log on to, as `GATEWAY_SESSION` rows."""

    def orders(self) -> bytearray:
        """All live orders as `VENUE_ORDER` rows."""

    def orders_of(self, session: int) -> bytearray:
        """A session's live orders as `VENUE_ORDER` rows, by ascending id."""

    def trade_accounts(self) -> list[tuple[int, int, int]]:
        """The id, the buyer's account and the seller's account of the latest trades that have an account."""

    def positions(self) -> list[tuple[tuple[int, int, int], int]]:
        """The net lots of each session, account and instrument."""

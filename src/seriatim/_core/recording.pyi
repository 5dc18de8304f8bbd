from collections.abc import Sequence
from typing import Any, Self, final

from numpy.typing import NDArray
from typing_extensions import Buffer

from seriatim._core.ledger import Ledger
from seriatim._core.replica import Replica

__all__ = ["Recording", "answered_commands", "funds_changes", "has_funds", "session_events"]

@final
class Recording:
    """The recording behind `seriatim.recorder.replica.RecordingReplica`."""

    def __new__(cls) -> Self: ...
    def attribute(self, replica: Replica, ledger: Ledger) -> None:
        """Record the attribution of events from now on. Replica and ledger are at the same position."""

    def record(
        self, replica: Replica, blocks: Buffer
    ) -> tuple[
        int, Any, bytearray, list[tuple[int, int]], list[tuple[int, int]], list[tuple[int, int, int]], bytes, bytes
    ]:
        """Execute blocks. Return the fields of `Recorded`, with `EVENT` and `LISTING` rows for its events."""

    def hash_at(self, seq: int) -> int | None: ...

def has_funds(replica: Replica) -> bool: ...
def funds_changes(attribution: bytes, rows: NDArray[Any]) -> list[tuple[int, str]]:
    """The index and the changes of funds of each of the sorted `EVENT` rows that has any."""

def session_events(rows: NDArray[Any], eventless: Sequence[tuple[int, int, int]], session: int) -> bytearray:
    """Select one session's `EVENT` rows. `rows` must cover whole commands, and `eventless` is sorted by seq."""

def answered_commands(commands: Buffer, rows: NDArray[Any], bytes_max: int) -> tuple[int, bytes]:
    """Select the commands that a session's events respond to, up to the first that does not fit into `bytes_max`.
    Return the number of rows covered, and the commands.
    """

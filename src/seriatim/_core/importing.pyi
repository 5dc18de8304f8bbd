from typing import Any, ClassVar, Protocol, Self, final

from numpy.typing import NDArray
from typing_extensions import Buffer

from seriatim._core.replica import Replica, State

__all__ = ["Importer", "ItchDecoder", "Player", "itch_message_bytes"]

@final
class Importer:
    """Builds a log from `MARKET_ROW` arrays. `crossing` is a value of `seriatim.dataset.importing.rows.Crossing`."""

    def __new__(cls, crossing: str) -> Self: ...
    def declare(self, instrument: int, symbol: bytes, tick_size: tuple[int, int], lot_size: tuple[int, int]) -> None:
        """Declare an instrument. The symbol is padded to 16 bytes, and a size is a mantissa and an exponent."""

    def apply(self, rows: NDArray[Any]) -> None: ...
    def apply_with_depth(self, rows: NDArray[Any], depth: NDArray[Any]) -> None:
        """Like `apply`. `depth` has the row of LOBSTER's order book file after each message, as flat int64."""

    def describe(self, book_tag: bytes, states_hours: bool) -> None:
        """Record what the files cover, before the first message. `book_tag` has 16 bytes."""

    def set_tape(self, trades: NDArray[Any]) -> None:
        """Set the exchange's trades, in time order, before the first message."""

    def volumes(self) -> list[tuple[int, int, int]]:
        """The lots of the file's, the matched and the reported trades, by instrument id."""

    @property
    def trades(self) -> int: ...
    @property
    def trades_out_of_hours(self) -> int: ...
    def state(self) -> State: ...
    def snapshot(self, cluster_id: bytes) -> bytes:
        """End the current block, and serialise the state after it, with a ledger."""

    def finish(self) -> None: ...
    def take_output(self) -> tuple[list[bytes], bytearray, int, int, int]:
        """The fields of the `Output` of `dataset/src/import/importer.rs` since the last call."""

@final
class ItchDecoder:
    """Decodes ITCH 5.0. Stocks are padded with spaces to 8 bytes; an empty `wanted` means all."""

    def __new__(cls, midnight_ns: int, has_prefixes: bool, wanted: list[bytes]) -> Self: ...
    def decode(self, data: Buffer) -> tuple[bytearray, int]:
        """The `MARKET_ROW`s and the length of the complete messages in `data`. Raises ValueError at an invalid one."""

    def stocks(self, start: int) -> list[bytes]:
        """The stocks whose instrument ids are above `start`."""

    @property
    def messages(self) -> int: ...
    @property
    def unwanted(self) -> int: ...

def itch_message_bytes(kind: int) -> int | None: ...

class _Session(Protocol):
    """The `Session` of `dataset/src/play/script.rs`."""

    def send(self, times_ns: bytearray, rows: bytearray, bodies: list[bytes], precautions: list[int], /) -> None: ...
    def unseen_lots(self) -> int: ...
    def removed_lots(self) -> int: ...
    def sets_last_prices(self) -> bool: ...

@final
class Player:
    """Translates a journal from `first_seq` on. `targets` has, by recorded instrument id: the live id, the live phase
    or 0, and the live ticks per tick and lots per lot as fractions.
    """

    UNSEEN_ID: ClassVar[int]
    """The ClOrdID of an order that stands for a party without an order in the recording."""

    def __new__(cls, targets: dict[int, tuple[int, int, tuple[int, int], tuple[int, int]]], first_seq: int) -> Self: ...
    def apply(self, replica: Replica, blocks: Buffer) -> None:
        """Apply blocks to the replica, and keep their steps. Those of the last timestamp wait for a later one."""
    def finish(self, next_ns: int | None) -> None:
        """Add the last steps. `next_ns` is the time of the first command that is not played, if there is one."""
    def play(self, session: _Session) -> None:
        """Play the steps that are kept in a live venue. Raises the session's errors."""
    @property
    def off_grid(self) -> int:
        """The number of orders and trades that do not fit the target's tick or lot size."""

from typing import Any, Self, TypeAlias, final

from numpy.typing import NDArray
from typing_extensions import Buffer, disjoint_base

__all__ = [
    "HistoryPage",
    "OrderCodec",
    "OrderTracker",
    "PreparedBatch",
    "header_key",
    "key_revoked",
    "symbol_unverified",
    "venue_busy",
]

_Problem: TypeAlias = tuple[int, str, str]
_Result: TypeAlias = tuple[int, int, int, int, int, int, int]
_Size: TypeAlias = tuple[int, int]

_Point: TypeAlias = tuple[int, int | None]
"""A client's resume point: an event's number in responses, and its time if the client has sent a cursor."""

def header_key(values: list[bytes]) -> tuple[bytes | None, _Problem | None]:
    """Return the key in a request's Idempotency-Key headers, or else their problem."""

def key_revoked() -> _Problem: ...
def symbol_unverified() -> _Problem: ...
def venue_busy() -> _Problem: ...

@final
class PreparedBatch:
    """The commands of a request, which can be opened once. The static methods create a single command whose result the
    application needs. Its idempotency key is the client's `key` within a `scope`.
    """

    @property
    def lacks_instrument(self) -> bool:
        """True if an order was refused for an instrument that a newer table may have."""

    @property
    def order_count(self) -> int:
        """The number of new orders and changes."""

    def mark_symbols_unverified(self) -> None:
        """Make the refusals of unknown symbols temporary, because no recorder has confirmed the instrument table."""

    @staticmethod
    def probe(key: bytes, scope: str) -> PreparedBatch:
        """A no-op that is rejected as `KEY_REUSED` if the key is in use."""

    @staticmethod
    def cancel(command: bytes, key: bytes | None, scope: str) -> PreparedBatch: ...
    @staticmethod
    def cancel_marker(key: bytes | None, scope: str) -> PreparedBatch:
        """A no-op whose seq is the same for every retry."""

@disjoint_base
class OrderCodec:
    """The known instruments, and the response to each reject. For one thread at a time."""

    def __new__(cls) -> Self: ...
    def update(self, rows: NDArray[Any]) -> None:
        """Merge a LISTING_WITH_MINIMUMS array into the instrument table."""

    def clear(self) -> None:
        """Forget all instruments."""

    def set_rejects(self, problems: dict[int, _Problem]) -> None:
        """Set the response to each `RejectReason` in a batch."""

    def find(self, symbol: str) -> int | None: ...
    def symbol_of(self, instrument: int) -> str | None: ...
    def listed(self) -> list[tuple[str, int, _Size, _Size, list[int]]]:
        """The symbol, id, tick size, lot size and order minimums of each instrument that can be traded."""

    def first_unlinked(self) -> int | None:
        """The lowest amended id whose successor no recorder has stated."""

    def ids_named(self, symbol: str) -> list[int]:
        """The ids that had this symbol, or whose instrument has it now."""

    def find_all(self, symbol: str) -> list[int]:
        """The ids to which this symbol has ever resolved, the current one first."""

@disjoint_base
class OrderTracker:
    """An owner's orders, executions and positions. For one thread at a time.

    A query returns JSON. The result is empty if the order is unknown or the history is no longer retained, and None if
    the codec does not know an instrument yet.
    """

    def __new__(cls, codec: OrderCodec) -> Self: ...
    def start_at(self, checkpoint: bytes, restored_epoch: int) -> bool:
        """Load the state from a recorder's checkpoint; False if it cannot be read. A restore precedes the events from
        `restored_epoch` on.
        """

    def replay(self, rows: Buffer, commands: Buffer) -> None:
        """Replay past EVENT rows and their commands. Safe in any thread while no other uses this tracker."""

    def named(self, client_order_id: str, symbol: str | None, seq: int) -> list[int]:
        """The `cl_ord_id` of each order with this client order id, and symbol if given, that was live at `seq`."""

    def is_unacknowledged(self, client_order_id: str) -> bool: ...
    def prepare_request(
        self, keys: tuple[bytes, bytes | None], order_id: int | None, body: bytes | None, logic_version: int
    ) -> PreparedBatch | _Problem | None:
        """Prepare a POST, or with `order_id` a PATCH, or without `body` a DELETE. `keys` are the hash of the API key
        and the idempotency key. Return None if the codec does not know the order's instrument yet.
        """

    def prepare_message(self, message: str, logic_version: int) -> PreparedBatch: ...
    def open_batch(self, prepared: PreparedBatch, client: int | None) -> int:
        """Add a client's batch, or else the application's, and return its id."""

    def refuse_unsent(self, batch: int, problem: _Problem, spares_cancels: bool) -> None: ...
    def in_flight(self, age_s: float) -> list[int]:
        """The numbers of the batches' commands that have had no result for this long."""

    @property
    def has_batches(self) -> bool: ...
    def fail_command(self, number: int, problem: _Problem) -> None: ...
    @property
    def has_follow_ups(self) -> bool:
        """True if `apply_events` has called for further commands, which must be sent or refused."""

    def refuse_follow_ups(self, problem: _Problem) -> None: ...
    def take_completed(self) -> list[tuple[int, tuple[int, bytes] | None, _Problem | None, _Result | None]]:
        """The application's batches that have ended, each with its response, its failure or its command's result."""

    def apply_events(self, events: NDArray[Any]) -> list[_Result] | None: ...
    def live_orders(
        self, symbol: str | None, side: int | None, account: int | None, client_order_id: str | None
    ) -> bytes | None: ...
    def order(self, order_id: int) -> bytes | None: ...
    def entered_order(self, order_id: int) -> bytes | None:
        """An order's state as reported in the order entry response."""

    def mark_restored(self) -> None:
        """Record that a restore precedes all events that are applied from now on."""

    def is_on_history(self, point: _Point) -> bool | None:
        """Whether the session has an event at this point; None if it is too old to check."""

    def executions(self, after: _Point) -> bytes | None: ...
    def positions(
        self,
    ) -> (
        list[tuple[bytes, bool, list[tuple[list[_Size], int]], tuple[list[_Size], list[int]] | None, str | None]] | None
    ): ...
    @property
    def is_partial(self) -> bool:
        """True if the venue has lost the session's first trades."""

    @property
    def has_live_orders(self) -> bool: ...
    def snapshot(self, after: _Point | None) -> bytes | None:
        """The live orders, and the executions after `after` if given, as one message per line."""

    def changes(self, after: int) -> tuple[int, bytes | None]:
        """The last event covered and the changes after event `after`. The number is `after` itself if those events are
        no longer retained.
        """

    @property
    def last_event(self) -> int: ...

@final
class HistoryPage:
    """Collects the matches of a `history.Search` in the events `range(first, end)`. Feed it like an `OrderTracker`."""

    def __new__(cls, search: object, first: int, end: int) -> Self: ...
    def use_busts_of(self, orders: OrderTracker) -> None: ...
    def start_at(self, checkpoint: bytes, restored_epoch: int) -> bool: ...
    def replay(self, rows: Buffer, commands: Buffer) -> None: ...
    def mark_restored(self) -> None: ...
    def entries(self, codec: OrderCodec) -> bytes | None: ...
    @property
    def last_event(self) -> int: ...
    @property
    def time_ns(self) -> int:
        """The time of `last_event`."""

    @property
    def overflow(self) -> int | None:
        """The event number of the first matching entry that did not fit."""

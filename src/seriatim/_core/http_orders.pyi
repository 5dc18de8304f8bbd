from typing import Any, Self, TypeAlias

from numpy.typing import NDArray
from typing_extensions import Buffer, disjoint_base

__all__ = ["OrderCodec", "OrderTracker"]

_Prepared: TypeAlias = bytes | tuple[int, str, str] | int
"""A command; or the HTTP status, code and message of a problem; or the `RejectReason` that the venue would give."""

_Point: TypeAlias = tuple[int, int | None]
"""A client's resume point: an event's number in responses, and its time if the client has sent a cursor."""

@disjoint_base
class OrderCodec:
    """The known instruments, and the order that was parsed last. For one thread at a time."""

    def __new__(cls) -> Self: ...
    def add(self, terms: NDArray[Any]) -> None:
        """Add or update the instruments of a TERMS array."""

    def clear(self) -> None:
        """Forget all instruments."""

    def parse_request(self, data: bytes) -> tuple[bytes, bytes | None] | bool:
        """For a request with one valid order, its authorization and Idempotency-Key. Otherwise, whether the bytes may
        be the start of one.
        """

@disjoint_base
class OrderTracker:
    """An owner's orders, executions and positions. For one thread at a time.

    A query returns JSON. That is empty if the order is unknown or the history is no longer retained, and None if
    the codec does not know an instrument yet.
    """

    def __new__(cls, codec: OrderCodec) -> Self: ...
    def start_at(self, checkpoint: bytes, restored_epoch: int) -> bool:
        """Take the state of a recorder's checkpoint; False if it cannot be read. A restore precedes the events from
        `restored_epoch` on.
        """

    def replay(self, rows: Buffer, commands: Buffer) -> None:
        """Replay past EVENT rows and their commands. Safe in any thread while no other uses this tracker."""

    def posted_command(self) -> bytes:
        """Encode the order that the codec has parsed last."""

    def parse_orders(self, body: bytes, key: bytes | None) -> tuple[bytes, list[_Prepared]]: ...
    def parse_change(self, order_id: int, body: bytes | None, logic_version: int) -> _Prepared | None: ...
    @staticmethod
    def without_client_order_id(command: bytes, key: str) -> bytes:
        """Convert an order's command to the encoding of gateways that predate client order ids."""

    def record_command(self, number: int, command: bytes) -> None:
        """Record the client order id of the command sent with this number."""

    def apply_events(self, events: NDArray[Any]) -> list[tuple[int, int, int, int, int, int]] | None: ...
    def live_orders(self) -> bytes | None: ...
    def order(self, order_id: int) -> bytes | None: ...
    def entered_order(self, order_id: int) -> bytes | None:
        """An order's state in the response to its entry."""

    def mark_restored(self) -> None:
        """Record that a restore precedes all events that are applied from now on."""

    def is_on_history(self, point: _Point) -> bool | None:
        """Whether the session has an event at this point; None if it is too old to check."""

    def executions(self, after: _Point) -> bytes | None: ...
    def positions(self) -> bytes | None: ...
    def snapshot(self, after: _Point | None) -> bytes | None:
        """The live orders, and the executions after `after` if given, as one message per line."""

    def changes(self, after: int) -> tuple[int, bytes | None]:
        """The last event covered and the changes after event `after`. The number is `after` itself if those events are
        no longer retained.
        """

    @property
    def last_event(self) -> int: ...

from collections.abc import Mapping, Sequence
from typing import Any, Self, TypeAlias, final

from numpy.typing import NDArray
from typing_extensions import Buffer

from seriatim._core.replica import Replica

__all__ = [
    "COST_SCALE",
    "LOGIC_VERSION",
    "Engine",
    "EventDecoder",
    "Slots",
    "add_trade",
    "apply_to_order_states",
    "downgrade_events",
    "encode_command",
    "engine_snapshot",
    "measure_clock",
    "read_credentials",
    "read_customers",
    "read_funds",
    "replica_sessions",
    "replica_settings",
    "snapshot_order_totals",
    "snapshot_sessions",
    "snapshot_settings",
    "trade_sides",
]

COST_SCALE: int
LOGIC_VERSION: int

_Key: TypeAlias = tuple[bytes, bool, int, int]

@final
class Slots:
    """Some of a class's `__slots__`."""

    def __new__(cls, kind: type, names: Sequence[str]) -> Self: ...
    def fill(self, instance: object, values: tuple[object, ...], /) -> None:
        """Set each of the slots, even if the class is frozen."""

@final
class EventDecoder:
    """Creates event objects. `kinds` has the class of each kind, and the column of each of its fields."""

    def __new__(cls, kinds: Mapping[int, tuple[type, Sequence[object]]]) -> Self: ...
    def decode(self, row: Buffer, /) -> Any:
        """Return the event of an EVENT row, or None for another kind. Raises ValueError for an invalid value."""

@final
class Engine:
    """The engine behind `seriatim.engine.Engine`, which documents the methods. Calls are serialised, and raise
    `EngineFault` after a panic. Names are padded to 16 bytes, and a `bytearray` holds rows.
    """

    def __new__(cls, orders_max: int) -> Self: ...
    @staticmethod
    def load(snapshot: Buffer) -> Engine: ...
    def snapshot(self) -> bytes: ...
    def settings(self) -> dict[str, Any]: ...
    def funds(self) -> bytes: ...
    def funds_digest(self) -> int | None: ...
    def preallocate(self, orders: int) -> bool: ...
    def set_logic_version(self, version: int) -> bool: ...
    def skip_ids(self, last: int) -> bool: ...
    def set_time(self, time_ns: int) -> None: ...
    def session_opened(self, session: int, user: bytes) -> None: ...
    def assign(self, kind: int, first: int, last: int, user: bytes) -> bool: ...
    def set_tenant(self, session: int, tenant: bytes, inherits: bool) -> bool: ...
    def bind_user(self, user: bytes, secret: bytes) -> None: ...
    def set_listed(self, user: bytes, listed: bool) -> bool: ...
    def apply(
        self, commands: NDArray[Any], times_ns: NDArray[Any] | None, first: int, events: NDArray[Any]
    ) -> tuple[int, int]:
        """Write pending events, then execute commands, numbered from `first`, while `events` has space. Return the
        numbers of commands executed and of events written. Call again until all are executed and space is left.
        """

    def execute(self, session: int, body: Buffer) -> bytearray: ...
    def define(
        self, session: int, instrument: int, symbol: bytes, tick_size: tuple[int, int], lot_size: tuple[int, int]
    ) -> bytearray:
        """Define an instrument. A size is a mantissa and an exponent."""

    def cancel_uncovered_orders(self) -> bytearray: ...
    def limit_wallets(self, wallets_max: int) -> None: ...
    def tick(self) -> bytearray: ...
    def session_closed(self, session: int, end: int) -> bytearray: ...
    def next_due(self) -> int | None: ...
    def outcome_hash(self) -> int: ...
    def live_orders(self) -> int: ...
    def last_order_id(self) -> int: ...
    def instrument(self, instrument: int) -> bytearray:
        """One `TERMS` row, or none."""

    def levels(self, instrument: int, side: int, depth: int) -> bytearray: ...
    def orders(self, session: int) -> bytearray: ...
    def queue(self, instrument: int, side: int, price: int) -> bytearray: ...
    def queue_position(self, session: int, cl_ord_id: int) -> tuple[int, int, int, int, int, int] | None: ...
    def indicative(self, instrument: int) -> tuple[int, int, int] | None: ...
    def measure(self, commands: NDArray[Any], each_ns: NDArray[Any] | None) -> tuple[int, int]: ...
    def measure_arrays(self, commands: NDArray[Any], array_length: int, events: NDArray[Any]) -> int: ...

def encode_command(row: Buffer | NDArray[Any]) -> bytes:
    """The SBE message of a `COMMAND` row."""

def apply_to_order_states(states: NDArray[Any], events: NDArray[Any]) -> None:
    """Apply `EVENT` rows to `ORDER_STATE` rows, which are sorted by order id. Raises `EngineError`."""

def add_trade(basis: tuple[int, int, int], side: int, quantity: int, price: int) -> tuple[int, int, int]:
    """Return the lots, cost and net payment of a `CostBasis` after a trade. Raises OverflowError."""

def trade_sides(events: NDArray[Any]) -> tuple[bytearray, bytearray]:
    """The `EVENT` rows and the int64 lots of `seriatim.engine.position.trade_sides`."""

def snapshot_settings(snapshot: Buffer) -> dict[str, Any]:
    """The plain values of the `Settings` in an engine's snapshot. Raises `SnapshotError`."""

def snapshot_order_totals(snapshot: Buffer) -> list[tuple[int, int, int, int, int, int]]:
    """The fields of each `LiveOrders` in an engine's snapshot, sorted. Raises `SnapshotError`."""

def replica_settings(replica: Replica) -> dict[str, Any]:
    """The plain values of a `VenueSettings`, with the funds as a `FUND` payload."""

def replica_sessions(replica: Replica) -> dict[str, Any]:
    """The `listed` sessions, the ranges of `expired` ids, and the subscriber and source of the drop `copies`."""

def snapshot_sessions(snapshot: Buffer) -> dict[str, Any]:
    """The `replica_sessions` of a replica's snapshot. Raises `SnapshotError`."""

def engine_snapshot(replica: Replica) -> bytes:
    """The snapshot of a replica's engine."""

def read_funds(payload: Buffer) -> dict[str, list[Any]]:
    """The entries of a `FUND` payload, under the names of the fields of `Funds`. Raises `SnapshotError`."""

def read_customers(
    payload: Buffer,
) -> tuple[int, list[tuple[str, int, list[_Key], list[bytes]]]]:
    """The revision of a `CUST` payload, and each customer's name, status, keys and revoked hashes. A key is its hash,
    read-only flag, requests per second and orders per second. Raises `SnapshotError`.
    """

def read_credentials(payload: Buffer) -> tuple[list[tuple[str, int, bytes, bytes]], list[tuple[str, str, int]]]:
    """From a `CRED` payload, each owner with the fields of its `Binding`, and each alias with its owner and gateway.
    Raises `SnapshotError`.
    """

def downgrade_events(events: NDArray[Any], schema_version: int) -> None:
    """Adapt `EVENT` rows to a peer of this schema version, in place."""

def measure_clock(each_ns: NDArray[Any]) -> None:
    """Fill a uint32 array with timings of no work, to measure the clock's overhead in a per-command timing."""

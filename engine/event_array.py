"""A numpy array of events with readable printing, named columns, and conversion to event objects."""

from collections.abc import Iterator
from typing import TYPE_CHECKING, Any, Generic, Never, Self, SupportsIndex, TypeVar, overload

import numpy as np
from numpy.typing import NDArray

from seriatim.engine.client_events import ClientEvent
from seriatim.engine.event_columns import columns_of, sources_of
from seriatim.engine.event_rows import EVENT, ColumnName, EventRow, read_events
from seriatim.engine.events import EventKind
from seriatim.engine.fill_fees import fee_column

_item = np.ndarray.__getitem__
_T = TypeVar("_T", bound=np.generic)


class _Accessor(Generic[_T]):
    """Descriptor for a named field of `EventArray`. `sources` gives the column that holds the field, by event kind."""

    def __init__(self, dtype: type[_T], sources: dict[EventKind, str]) -> None:
        self._dtype, self._sources = dtype, sources

    @overload
    def __get__(self, events: None, owner: type) -> Self: ...
    @overload
    def __get__(self, events: "EventArray", owner: type) -> NDArray[_T]: ...
    def __get__(self, events: "EventArray | None", owner: type) -> "Self | NDArray[_T]":
        if events is None:
            return self
        rows: np.ndarray = events.view(np.ndarray)
        values = np.zeros(rows.shape, self._dtype)
        for kind, column in self._sources.items():
            np.copyto(values, rows[column], casting="unsafe", where=rows["kind"] == kind)
        values.flags.writeable = False  # a write to this copy would be lost
        return values

    def __set__(self, events: "EventArray", value: Never) -> None:
        raise AttributeError("a named accessor is read-only; assign to the column of EVENT that stores it")


class EventArray(np.ndarray):
    """Array of `EVENT` rows. Its columns, and anything computed from them, are plain arrays.

    Some columns have a different meaning in each kind of event. Use accessors such as `trade_id` for those.
    Each returns a read-only array with one element per row, and 0 where the event has no such value.

    >>> np.zeros(2, EVENT).view(EventArray)["price"]
    array([0, 0])
    """

    trade_id = _Accessor(np.uint64, sources_of("trade_id"))
    """The id of a trade, in a fill or a bust."""
    orig_cl_ord_id = _Accessor(np.uint64, {EventKind.REPLACED: "orig_cl_ord_id"})
    """The previous client order id of a replaced order."""
    reject_reason = _Accessor(np.uint8, {EventKind.REJECTED: "reason", EventKind.OUTCOME: "reason"})
    """The `RejectReason` of a reject or an outcome."""
    cancel_reason = _Accessor(np.uint8, {EventKind.CANCELLED: "reason", EventKind.REDUCED: "reason"})
    """The `CancelReason` of a cancel or a reduction."""
    affected = _Accessor(np.int64, sources_of("affected"))
    """The number of orders that a mass cancel has cancelled."""
    mass_cancel_response = _Accessor(np.uint8, sources_of("response"))
    """The `MassCancelResponse` of a mass cancel."""
    phase = _Accessor(np.uint8, sources_of("phase"))
    """The `TradingPhase` of a phase change."""
    administered_id = _Accessor(np.uint32, sources_of("id"))
    """The instrument, session or account of an administrative command."""
    event_count = _Accessor(np.int64, sources_of("events"))
    """The number of events that were missed, or that the command of an outcome caused."""
    missed_reason = _Accessor(np.uint8, sources_of("why"))
    """The `MissedReason` of missed events."""
    session_end = _Accessor(np.uint8, sources_of("end"))
    """The `SessionEnd` of a closed session."""
    stop_price = _Accessor(np.int64, sources_of("stop_price"))
    """The stop price of an extended order."""
    display_quantity = _Accessor(np.int64, sources_of("display_quantity"))
    """The peak of an iceberg."""
    minimum_quantity = _Accessor(np.int64, sources_of("minimum_quantity"))
    """The minimum quantity of an extended order."""
    expire_time_ns = _Accessor(np.int64, sources_of("expire_time"))
    """The expiry of a GTD order."""
    self_trade_group = _Accessor(np.uint32, sources_of("self_trade_group"))
    """The self-trade group of an extended order."""
    self_trade_prevention = _Accessor(np.uint8, sources_of("self_trade_prevention"))
    """The `SelfTradePrevention` of an extended order."""
    instructions = _Accessor(np.uint16, sources_of("instructions"))
    """The `ExecInst` flags of an extended order."""

    @property
    def fee(self) -> NDArray[np.object_]:
        """The fee that a fill charges or a bust reverses: a `Decimal` in the quote asset, negative for a rebate."""
        return self._fees(is_contra=False)

    @property
    def contra_fee(self) -> NDArray[np.object_]:
        """The other party's fee, in a fill or a bust that has both parties."""
        return self._fees(is_contra=True)

    def _fees(self, *, is_contra: bool) -> NDArray[np.object_]:
        fees = fee_column(self.view(np.ndarray), is_contra=is_contra)
        fees.flags.writeable = False
        return fees

    def typed(self) -> list[ClientEvent]:
        """Return the events as objects, for `match`. Raises `ArrayError` for a row that this release does not know."""
        return read_events(self)

    def of_kind(self, kind: EventKind, *more: EventKind) -> "EventArray":
        """Return a copy of the events of these kinds, in order."""
        return self[np.isin(self["kind"], (kind, *more))]

    @property
    def __array_priority__(self) -> float:
        """Keep this type when concatenated with plain `EVENT` arrays."""
        return 1.0

    def columns(self) -> dict[str, np.ndarray]:
        """Return the events as readable columns, for example for `pandas.DataFrame(events.columns())`.

        Enum values are names, times are datetime64, and each column has one meaning: a fill's trade id is in
        `trade_id`. A field that an event does not have is 0 or "", as is the price of an order without one. Empty
        columns are omitted, except kind, side, price, quantity, leaves, reason, cl_ord_id and order_id.
        """
        return columns_of(self.view(np.ndarray))

    if TYPE_CHECKING:

        def __iter__(self) -> Iterator[EventRow]: ...  # type: ignore[override]

    @overload  # type: ignore[override]
    def __getitem__(self, key: ColumnName) -> NDArray[np.integer]: ...
    @overload
    def __getitem__(self, key: list[str]) -> NDArray[np.void]: ...
    @overload
    def __getitem__(self, key: "slice | NDArray[np.bool_ | np.integer] | list[int] | list[bool]") -> "EventArray": ...
    @overload
    def __getitem__(self, key: SupportsIndex) -> EventRow: ...
    def __getitem__(self, key: Any) -> Any:  # pyright: ignore[reportIncompatibleMethodOverride]
        selects_columns = isinstance(key, str) or (isinstance(key, list) and any(isinstance(name, str) for name in key))
        return _item(self.view(np.ndarray) if selects_columns else self, key)

    def __str__(self) -> str:
        if self.dtype != EVENT or self.ndim != 1:
            return str(self.view(np.ndarray))
        options = np.get_printoptions()
        if len(self) <= options["threshold"]:
            return "\n".join(map(str, self))
        edge_items = options["edgeitems"]
        return "\n".join(
            [*map(str, self[:edge_items]), f"… {len(self) - 2 * edge_items:,} more …", *map(str, self[-edge_items:])]
        )

    def __repr__(self) -> str:
        if self.dtype != EVENT or self.ndim != 1:
            return repr(self.view(np.ndarray))
        count = "1 event" if len(self) == 1 else f"{len(self):,} events"
        return f"{count}\n{self}" if len(self) else count

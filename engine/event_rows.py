"""The `EVENT` dtype for batches of events, and the conversion of its rows to event objects."""

import struct
from collections import namedtuple
from collections.abc import Callable, Iterator
from dataclasses import fields
from decimal import Decimal
from enum import EnumType
from functools import cache
from typing import TYPE_CHECKING, Any, Literal, NamedTuple, TypeAlias, cast

import numpy as np
from numpy.typing import NDArray

from seriatim._core.engine import EventDecoder
from seriatim.engine.client_events import ClientEvent, EventsMissed, Outcome, SessionClosed
from seriatim.engine.commands import NO_PRICE, Instrument
from seriatim.engine.errors import ArrayError
from seriatim.engine.event_text import event_text
from seriatim.engine.events import (
    Accepted,
    AcceptedExtended,
    Administered,
    BustedParty,
    Cancelled,
    Event,
    EventKind,
    Filled,
    InstrumentDefined,
    MassCancelled,
    Party,
    PhaseChanged,
    Reduced,
    Refreshed,
    Rejected,
    Replaced,
    TradeBusted,
    Triggered,
    Uncrossed,
)
from seriatim.engine.fill_fees import fee_of, fee_terms
from seriatim.engine.stamp import stamped
from seriatim.engine.values import check_rows, is_output_buffer
from seriatim.schemas import (
    DefineInstrument,
    ExecInst,
    Liquidity,
    MissedReason,
    OutcomeKind,
    RejectReason,
    Side,
)

ColumnName: TypeAlias = Literal[
    "seq", "time_ns", "number", "order_id", "cl_ord_id", "orig_cl_ord_id", "price", "quantity", "leaves",
    "contra_order_id", "contra_cl_ord_id", "contra_leaves", "contra_session", "session", "index", "instrument",
    "account", "template_id", "kind", "side", "ord_type", "time_in_force", "reason", "liquidity", "priority_kept",
    "flags", "outcome",
]  # fmt: skip
"""The names of the columns of `EVENT`, for type checkers."""


class EventRow(np.void):
    """A row of `EVENT`, indexed by column name: `row["price"]`."""

    if TYPE_CHECKING:

        def __getitem__(self, key: ColumnName, /) -> np.integer: ...  # type: ignore[override]

    def __str__(self) -> str:
        return _row_text(self)

    __repr__ = __str__


_COLUMNS = np.dtype(
    [
        ("seq", "<u8"),
        ("time_ns", "<i8"),
        ("number", "<u8"),
        ("order_id", "<u8"),
        ("cl_ord_id", "<u8"),
        ("orig_cl_ord_id", "<u8"),
        ("price", "<i8"),
        ("quantity", "<i8"),
        ("leaves", "<i8"),
        ("contra_order_id", "<u8"),
        ("contra_cl_ord_id", "<u8"),
        ("contra_leaves", "<i8"),
        ("contra_session", "<u4"),
        ("session", "<u4"),
        ("index", "<u4"),
        ("instrument", "<u4"),
        ("account", "<u4"),
        ("template_id", "<u2"),
        ("kind", "u1"),
        ("side", "u1"),
        ("ord_type", "u1"),
        ("time_in_force", "u1"),
        ("reason", "u1"),
        ("liquidity", "u1"),
        ("priority_kept", "u1"),
        ("flags", "u1"),
        ("outcome", "<u2"),  # 1 native byte and 1 zero byte: numpy's copies would drop padding
    ]
)

EVENT = np.dtype((EventRow, _COLUMNS))
"""Event row, 128 bytes. Fields that its kind does not have are 0.

`kind` is an `EventKind`. `reason` is a `RejectReason` or a `CancelReason`, depending on the kind. `template_id` is that
of a rejected or administrative command. `quantity` is the quantity ordered, traded, displayed, reduced or cancelled, or
for a mass cancel the number of orders; `leaves` is the remainder. `number` is the command number; a standalone `Engine`
sets it to the command's index in its array and leaves `seq` and `time_ns` 0. `index` counts the events of one command.
A fill from an `Engine` has both parties: the taker in the plain fields and the maker in the `contra_` fields. The bus
sends each party only its own side, with the `contra_` fields 0.

Some kinds reuse fields. Fill and bust: the trade id in `orig_cl_ord_id`. Mass cancel: the `MassCancelResponse` in
`reason`. Session closed: the `SessionEnd` in `reason`. Phase change: the `TradingPhase` in `reason`. Administered: the
command's id in `account`. Extended order, with 0 for none: `stop_price` in `contra_order_id`, `display_quantity` in
`contra_leaves`, `minimum_quantity` in `contra_cl_ord_id`, `expire_time_ns` in `orig_cl_ord_id`, `self_trade_group` in
`contra_session`, instructions in `template_id`, `self_trade_prevention` in `reason`. `EventArray` has a named accessor
for each. A reported trade is a fill whose order ids are 0, with its `TradeKind` in `reason`. A funded fill or bust
has the terms of its fees in `account`, `template_id`, `ord_type` and `time_in_force`; read `EventArray.fee` instead.
"""

EventValues = namedtuple("EventValues", EVENT.names or (), rename=False)  # noqa: PYI024  the names are those of the dtype
"""A row of `EVENT` as a named tuple of integers."""
_ROW = struct.Struct("".join(EVENT[name].char for name in EventValues._fields))
_POST_ONLY = int(ExecInst.POST_ONLY)


def event_values(rows: NDArray[np.void]) -> Iterator[EventValues]:
    """Iterate over the rows of an `EVENT` array as named tuples."""
    return map(EventValues._make, rows.tolist())


@cache
def _member(kind: Any, value: int) -> Any:
    """An enum's member. Calling the enum each time would double the time of a conversion."""
    return kind(value)


def _fees(r: EventValues) -> tuple[Decimal | None, Decimal | None]:
    if not (r.template_id or r.ord_type or r.time_in_force):
        return None, None
    terms, value = fee_terms(r.account, r.template_id, r.ord_type, r.time_in_force), r.price * r.quantity
    return fee_of(terms, value), fee_of(terms, value, is_contra=True) if r.contra_order_id else None


def _filled(r: EventValues) -> Filled:
    own = Party(r.order_id, r.cl_ord_id, r.leaves, r.session)
    contra = Party(r.contra_order_id, r.contra_cl_ord_id, r.contra_leaves, r.contra_session)
    visible_contra = contra if contra.order_id else None
    side, liquidity, trade_id = _member(Side, r.side), _member(Liquidity, r.liquidity), r.orig_cl_ord_id
    return Filled(own, visible_contra, r.price, r.quantity, r.instrument, side, liquidity, trade_id, *_fees(r))


def _busted(r: EventValues) -> TradeBusted:
    own = BustedParty(r.order_id, r.cl_ord_id, r.session)
    contra = BustedParty(r.contra_order_id, r.contra_cl_ord_id, r.contra_session) if r.contra_order_id else None
    return TradeBusted(
        r.orig_cl_ord_id, own, contra, r.price, r.quantity, r.instrument, _member(Side, r.side), *_fees(r)
    )


def outcome_of(r: EventValues) -> Outcome:
    """Convert a row of kind `OUTCOME`."""
    kind = OutcomeKind(r.outcome)
    executed = kind is not OutcomeKind.NOT_EXECUTED
    reason = RejectReason(r.reason) if kind is OutcomeKind.REJECTED else None
    return Outcome(r.number, executed, r.seq, r.time_ns, r.order_id, r.cl_ord_id, r.quantity, reason, kind)


class _Field(NamedTuple):
    """Where an event object's field is in a row. `format` is that of `struct`."""

    name: str
    offset: int
    format: str
    absent: int | None
    """The value that stands for None."""
    choices: dict[int, object] | None
    """The object for each valid value of the column's first byte."""


def _layout(kind: Any, **columns: str) -> tuple[type, list[_Field]]:
    """Map each field of an event class to a column, by default that of the same name."""

    def describe(name: str, annotation: Any) -> _Field:
        dtype, offset = cast("Any", _COLUMNS.fields)[columns.get(name, name)]
        absent = (NO_PRICE if name == "price" else 0) if annotation == int | None else None
        choices: dict[int, object] | None = None
        if annotation is bool:
            mask = _POST_ONLY if name == "post_only" else 255
            choices = {byte: bool(byte & mask) for byte in range(256)}
        elif isinstance(annotation, EnumType):
            choices = {int(member): member for member in list[Any](annotation)}
        return _Field(name, offset, dtype.char, absent, choices)

    return kind, [describe(field.name, field.type) for field in fields(kind)]


_decode_flat = EventDecoder(
    {
        EventKind.ACCEPTED: _layout(Accepted),
        EventKind.REJECTED: _layout(Rejected),
        EventKind.REDUCED: _layout(Reduced),
        EventKind.CANCELLED: _layout(Cancelled),
        EventKind.REPLACED: _layout(Replaced),
        EventKind.MASS_CANCELLED: _layout(MassCancelled, affected="quantity", response="reason"),
        EventKind.ACCEPTED_EXTENDED: _layout(
            AcceptedExtended,
            stop_price="contra_order_id",
            display_quantity="contra_leaves",
            minimum_quantity="contra_cl_ord_id",
            expire_time_ns="orig_cl_ord_id",
            self_trade_group="contra_session",
            post_only="template_id",
            self_trade_prevention="reason",
        ),
        EventKind.TRIGGERED: _layout(Triggered),
        EventKind.REFRESHED: _layout(Refreshed, shown="quantity"),
        EventKind.PHASE_CHANGED: _layout(PhaseChanged, phase="reason"),
        EventKind.UNCROSSED: _layout(Uncrossed, volume="quantity"),
        EventKind.ADMINISTERED: _layout(Administered, id="account"),
        EventKind.SESSION_CLOSED: _layout(SessionClosed, end="reason"),
        EventKind.EVENTS_MISSED: _layout(EventsMissed, count="quantity"),
    }
).decode
"""Converts the kinds that have one column for each field. `_DECODERS` has the others."""
_DECODERS: dict[int, Callable[[EventValues], Any]] = {
    EventKind.FILLED: _filled,
    EventKind.TRADE_BUSTED: _busted,
    EventKind.INSTRUMENT_DEFINED: lambda r: Administered(DefineInstrument.TEMPLATE_ID, r.instrument, r.session),
}


def read_event(row: bytes | bytearray) -> ClientEvent:
    """Convert the bytes of a row that a client received. Raises `ArrayError` for an unknown kind or enum value."""
    try:
        if (event := _decode_flat(row)) is not None:
            return event
        r = EventValues._make(_ROW.unpack(row))
        if r.kind == EventKind.OUTCOME:
            return outcome_of(r)
        return stamped(_DECODERS[r.kind](r), (r.seq, r.time_ns, r.number))
    except (KeyError, ValueError) as error:
        r = EventValues._make(_ROW.unpack(row))
        raise ArrayError(
            f"the row of kind {r.kind} at seq {r.seq} is not an event that this release knows; upgrade the client"
        ) from error


def read_events(rows: NDArray[np.void]) -> list[ClientEvent]:
    """Like `read_event`, for each row of an `EVENT` array."""
    data, size = np.asarray(rows, EVENT).tobytes(), EVENT.itemsize
    return [read_event(data[start : start + size]) for start in range(0, len(data), size)]


def client_event_of(row: EventValues) -> ClientEvent:
    """Like `read_event`, for a named tuple."""
    return read_event(_ROW.pack(*row))


def events_of(rows: NDArray[np.void], terms: Callable[[int], Instrument]) -> list[Event]:
    """Convert `EVENT` rows to event objects. `terms` looks up an instrument by id, as rows do not hold its terms."""
    events = cast("list[Any]", read_events(rows))
    for index in np.flatnonzero(rows["kind"] == EventKind.INSTRUMENT_DEFINED).tolist():
        ack = events[index]
        events[index] = stamped(InstrumentDefined(terms(ack.id), ack.session), (ack.seq, ack.time_ns, ack.number))
    return events


def _row_text(row: EventRow) -> str:
    """Format the event, followed by its command number and seq. An instrument is shown by its id only."""
    kind = int(row["kind"])
    number_and_seq = " ".join(f"{name}={row[name]}" for name in ("number", "seq") if row[name])
    if kind == EventKind.INSTRUMENT_DEFINED:
        text = f"InstrumentDefined instrument={row['instrument']} session={row['session']}"
    elif kind == EventKind.OUTCOME:
        text = (
            f"Outcome {OutcomeKind(int(row['outcome'])).name} order_id={row['order_id']} cl_ord_id={row['cl_ord_id']}"
        )
    elif kind == EventKind.SESSION_CLOSED:
        text = f"SessionClosed session={row['session']}"
    elif kind == EventKind.EVENTS_MISSED:
        text = f"EventsMissed {MissedReason(int(row['reason'])).name} count={row['quantity']} session={row['session']}"
    elif kind in list(EventKind):
        text = event_text(cast("Event", read_event(row.tobytes())))
    else:
        return np.void.__str__(row)
    return f"{text} {number_and_seq}".rstrip()


def check_event_buffer(out: Any) -> None:
    """Raise `ArrayError` unless the native engine can write events to `out`."""
    check_rows("out", out, "seriatim.engine.EVENT", EVENT)
    if not len(out) or not is_output_buffer(out):
        raise ArrayError("out must be contiguous and writable, with at least one row of seriatim.engine.EVENT")

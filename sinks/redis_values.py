"""Converts events to the text that the Redis sink stores, and back. Prices and quantities are exact decimals."""

import json
from collections import defaultdict
from collections.abc import Iterable, Iterator, Mapping
from decimal import Decimal
from typing import Any

import numpy as np

from seriatim.engine import EventKind, Instrument, InstrumentTable
from seriatim.engine.order_state import OrderState, states_after
from seriatim.engine.position import WIDE, net_quantity, trade_sides
from seriatim.sinks import history
from seriatim.sinks.store import LiveOrder

IMMUTABLE_FIELDS = "session", "account", "symbol", "side"
"""The immutable fields of an open order's hash, copied from the order's first stream entry."""

Entry = tuple[tuple[int, int], dict[str, Any]]
"""The seq and event of a row, and its fields."""
Order = dict[str, Any]
"""Fields of an open order's hash."""
Instruments = Mapping[int, Instrument] | InstrumentTable


def entries_of(columns: history.Columns, instruments: Instruments) -> Iterator[Entry]:
    """Convert rows to stream entries, without masked values."""
    times = columns["time_ns"].astype("datetime64[ns]").astype("datetime64[us]")
    fields = {"time": np.datetime_as_string(times, timezone="UTC"), **columns}
    del fields["time_ns"]
    for row in zip(*(column.tolist() for column in fields.values()), strict=True):
        entry = {name: value for name, value in zip(fields, row, strict=True) if value is not None}
        instrument = instruments[entry.pop("instrument")]
        entry["symbol"] = instrument.symbol
        for name in history.SCALED & entry.keys():
            size = instrument.tick_size if name in history.PRICES else instrument.lot_size
            entry[name] = _decimal_text(size, entry[name])
        yield (entry.pop("seq"), entry.pop("event")), entry


def changed_orders(
    events: np.ndarray, entries: Iterable[Entry], stored: Mapping[int, Order], instruments: Instruments
) -> dict[int, Order | None]:
    """Return the new fields of each order that a batch changes; None for orders that are no longer open.

    `entries` are those of the orders stream, and `stored` the hashes of the orders that were open before the batch.
    """
    trades = events[np.isin(events["kind"], (EventKind.FILLED, EventKind.TRADE_BUSTED))]
    ids = dict(events[events["order_id"] > 0][["order_id", "instrument"]].tolist())
    ids |= dict(trades[["contra_order_id", "instrument"]].tolist())
    earlier = [_state_of(order_id, fields, instruments[ids[order_id]]) for order_id, fields in stored.items()]
    orders = {
        order_id: _fields_of(state, instruments[ids[order_id]]) if state.leaves else None
        for order_id, state in states_after(events, earlier).items()
    }
    for order_id, fields in stored.items():
        # A hash from an older sink has no filled quantity, and it cannot be reconstructed.
        if "filled" not in fields and (order := orders[order_id]):
            del order["filled"], order["quantity"]
    for _, entry in entries:
        if entry["what"] == "accepted" and (order := orders[entry["order_id"]]):
            order |= {name: entry[name] for name in IMMUTABLE_FIELDS}
    return orders


def live_order_fields(order: LiveOrder, instrument: Instrument) -> Order:
    """Return all fields of an order's hash."""
    immutable = order.session, order.account, instrument.symbol, history.SIDES[order.side]
    return _fields_of(order.state, instrument) | dict(zip(IMMUTABLE_FIELDS, immutable, strict=True))


def position_changes(events: np.ndarray, instruments: InstrumentTable) -> dict[str, Decimal]:
    """Return the net quantity of the executions by `SESSION/SYMBOL`."""
    sides, lots = trade_sides(events)
    columns = sides["session"], sides["instrument"], lots
    return _by_symbol(zip(*(column.tolist() for column in columns), strict=True), instruments)


def _by_symbol(lots_held: Iterable[tuple[int, ...]], instruments: InstrumentTable) -> dict[str, Decimal]:
    """Add up rows of session, instrument id and lots, under each instrument's `_position_name`."""
    net: dict[tuple[int, int], int] = defaultdict(int)
    for session, instrument, lots in lots_held:
        net[session, instrument] += lots
    held: dict[str, list[tuple[Decimal, int]]] = defaultdict(list)
    for (session, instrument), lots in net.items():
        held[f"{session}/{_position_name(instrument, instruments)}"].append((instruments[instrument].lot_size, lots))
    return {key: net_quantity(each) for key, each in held.items()}


def _position_name(instrument: int, instruments: InstrumentTable) -> str:
    """Return an instrument's latest symbol. If it is delisted and another has that symbol, append its id."""
    current = instruments.current(instrument)
    if current.id not in instruments.retired:
        return current.symbol
    holders = [each for each in instruments.history(current.symbol) if instruments.retired.get(each.id) is None]
    return current.symbol if current == holders[-1] else f"{current.symbol} {current.id}"


def position_renames(before: InstrumentTable, after: InstrumentTable) -> dict[str, str]:
    """Return the old and the new `_position_name` of each instrument for which they differ."""
    ids = *(each.id for each in before), *before.retired
    names = ((_position_name(each, before), _position_name(each, after)) for each in ids)
    return {old: new for old, new in names if old != new}


def move_positions(stored: Mapping[str, str], renames: Mapping[str, str], changes: dict[str, Decimal]) -> set[str]:
    """Add the positions in renamed instruments to `changes`, under the new symbols. Return their former fields."""
    moved = {key for key in stored if key.partition("/")[2] in renames}
    for key in moved:
        session, _, symbol = key.partition("/")
        new_key = f"{session}/{renames[symbol]}"
        changes[new_key] = WIDE.add(changes.get(new_key, 0), Decimal(stored[key]))
    return moved


def positions_after(changes: Mapping[str, Decimal], previous: Iterable[str | None]) -> dict[str, str]:
    """Add the changes to the stored values, which are in the same order."""
    pairs = zip(changes.items(), previous, strict=True)
    return {key: f"{WIDE.add(Decimal(value or 0), change):f}" for (key, change), value in pairs}


def position_fields(positions: Mapping[tuple[int, int, int], int], instruments: InstrumentTable) -> dict[str, str]:
    """Convert lots by session, account and instrument to quantities by `SESSION/SYMBOL`."""
    held = ((session, instrument, lots) for (session, _, instrument), lots in positions.items())
    return {key: f"{total:f}" for key, total in _by_symbol(held, instruments).items()}


def instrument_fields(instruments: Iterable[Instrument], retired: Mapping[int, int | None]) -> dict[int, str]:
    """Convert instruments to the fields of their hash. Only a retired id has the key `successor`."""
    return {
        listing.id: json.dumps(
            {"symbol": listing.symbol, "tick_size": f"{listing.tick_size:f}", "lot_size": f"{listing.lot_size:f}"}
            | ({"successor": retired[listing.id]} if listing.id in retired else {})
        )
        for listing in instruments
    }


def parse_instruments(fields: Mapping[str, str]) -> InstrumentTable:
    """The inverse of `instrument_fields`."""
    terms = {int(number): json.loads(text) for number, text in fields.items()}
    instruments = (
        Instrument(number, listing["symbol"], Decimal(listing["tick_size"]), Decimal(listing["lot_size"]))
        for number, listing in terms.items()
    )
    return InstrumentTable(
        instruments, {number: listing["successor"] for number, listing in terms.items() if "successor" in listing}
    )


def _state_of(order_id: int, order: Order, instrument: Instrument) -> OrderState:
    """Convert an order's hash to its state, in ticks and lots."""
    price, stop_price = (
        int(WIDE.divide(Decimal(order[name]), instrument.tick_size)) if name in order else None
        for name in ("price", "stop_price")
    )
    left, filled = (int(WIDE.divide(Decimal(order.get(name, 0)), instrument.lot_size)) for name in ("left", "filled"))
    return OrderState(order_id, int(order["cl_ord_id"]), price, stop_price, filled + left, left, filled)


def _fields_of(state: OrderState, instrument: Instrument) -> Order:
    """Return the mutable fields of an order's hash."""
    prices = {"price": state.price, "stop_price": state.stop_price}
    quantities = {"quantity": state.quantity, "left": state.leaves, "filled": state.filled}
    return {
        "cl_ord_id": state.cl_ord_id,
        **{name: _decimal_text(instrument.tick_size, ticks) for name, ticks in prices.items() if ticks is not None},
        **{name: _decimal_text(instrument.lot_size, lots) if lots else "0" for name, lots in quantities.items()},
    }


def _decimal_text(size: Decimal, count: int) -> str:
    """Convert ticks or lots to an exact decimal."""
    return f"{WIDE.multiply(size, count):f}"

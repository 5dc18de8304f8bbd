"""Parsers of LOBSTER, ITCH 5.0 and DBN, for the messages that the model covers. Prices are in units of 0.0001."""

import struct
from collections import Counter, defaultdict
from collections.abc import Iterator
from dataclasses import dataclass, field
from decimal import Decimal

import databento_dbn as dbn

BUY, SELL, NO_SIDE = 1, -1, 0
UNITS_PER_DOLLAR = 10_000


@dataclass(eq=False)
class Row:
    """A message. `kind` is add, reduce, delete, replace, modify, trade, cross, cross_fill, halt or resume."""

    time_ns: int
    kind: str
    order: int = 0
    side: int = NO_SIDE
    """For a trade, the aggressor's."""
    price: int | None = None
    quantity: int = 0
    new_order: int = 0
    fills: list[tuple[int, int]] = field(default_factory=list)
    """Id and lots of the displayed orders that took part in a trade."""
    may_be_cross: bool = False
    """True for a trade in a format that has no message of its own for auctions."""


Rows = dict[str, list[Row]]
"""By symbol."""


def read_lobster(content: bytes, symbol: str, midnight_ns: int) -> Rows:
    rows = []
    for line in content.decode().splitlines():
        seconds, *numbers = line.split(",")
        time_ns = midnight_ns + round(Decimal(seconds) * 10**9)
        kind, order, quantity, price, side = map(int, numbers)
        if kind in (4, 5):
            fills = [(order, quantity)] if kind == 4 else []
            rows.append(Row(time_ns, "trade", 0, -side, price, quantity, fills=fills))
        else:
            rows.append(Row(time_ns, {1: "add", 2: "reduce", 3: "delete"}[kind], order, side, price, quantity))
    return {symbol: rows}


ITCH_LAYOUTS = {
    "S": "x",
    "R": "8s20x",
    "H": "8xc5x",
    "A": "QcI8xI",
    "F": "QcI8xI4x",
    "E": "QI8x",
    "C": "QI8xcI",
    "X": "QI",
    "D": "Q",
    "U": "QQII",
    "P": "9xI8xI8x",
    "Q": "Q8xI9x",
}
"""The fields after the type, the stock locate, the tracking number and the timestamp."""


def itch_row(time_ns: int, message: tuple) -> Row:
    match message:
        case "A" | "F", order, side, quantity, price:
            row = Row(time_ns, "add", order, BUY if side == b"B" else SELL, price, quantity)
        case "E", order, quantity:
            row = Row(time_ns, "trade", quantity=quantity, fills=[(order, quantity)])
        case "C", order, quantity, b"N", price:
            row = Row(time_ns, "cross_fill", order, price=price, quantity=quantity)
        case "X", order, quantity:
            row = Row(time_ns, "reduce", order, quantity=quantity)
        case "D", order:
            row = Row(time_ns, "delete", order)
        case "U", order, new_order, quantity, price:
            row = Row(time_ns, "replace", order, price=price, quantity=quantity, new_order=new_order)
        case "P" | "Q" as kind, quantity, price:  # The side of a `P` is always "B", whichever order rested.
            row = Row(time_ns, "trade" if kind == "P" else "cross", price=price, quantity=quantity)
        case "H", state:
            row = Row(time_ns, "resume" if state == b"T" else "halt")
        case _:
            raise ValueError(f"the model does not cover the ITCH message {message}")
    return row


def read_itch(content: bytes, midnight_ns: int) -> Rows:
    """Read messages with length prefixes. The type gives the length, because some files have prefixes of 0."""
    rows, symbols, offset = defaultdict(list), {}, 0
    while offset < len(content):
        kind, locate, time = struct.unpack_from(">2xcH2x6s", content, offset)
        layout = ">" + ITCH_LAYOUTS[kind.decode()]
        fields = struct.unpack_from(layout, content, offset + 13)
        offset += 13 + struct.calcsize(layout)
        if kind == b"R":
            symbols[locate] = fields[0].decode().strip()
        elif kind != b"S":
            rows[symbols[locate]].append(itch_row(midnight_ns + int.from_bytes(time), (kind.decode(), *fields)))
    return rows


def read_dbn(content: bytes) -> Rows:
    decoder = dbn.DBNDecoder()
    decoder.write(content)
    metadata, *records = decoder.decode()
    return {
        symbol: list(dbn_rows([record for record in records if record.instrument_id == int(intervals[0]["symbol"])]))
        for symbol, intervals in sorted(metadata.mappings.items())
    }


def dbn_rows(records: list) -> Iterator[Row]:
    """One instrument's rows. A trade gets the fills that follow it, and the cancel that repeats a fill is dropped."""
    trade, filled = None, Counter()
    for record in records:
        if isinstance(record, dbn.StatusMsg):
            yield Row(record.ts_event, "resume" if record.action == dbn.StatusAction.TRADING else "halt")
            continue
        action, side = str(record.action), {"B": BUY, "A": SELL, "N": NO_SIDE}[str(record.side)]
        price = record.price * UNITS_PER_DOLLAR // dbn.FIXED_PRICE_SCALE
        kind = {"A": "add", "C": "reduce", "M": "modify", "T": "trade", "F": "cross_fill"}[action]
        row = Row(record.ts_event, kind, record.order_id, side, price, record.size, may_be_cross=True)
        if action == "F":
            filled[row.order] += row.quantity
            if trade and trade.time_ns == row.time_ns:
                trade.fills.append((row.order, row.quantity))
                continue
        elif action in "CM" and (lots := filled.pop(row.order, 0)) and action == "C":
            row.quantity -= lots
        trade = row if action == "T" else None
        if row.quantity > 0:
            yield row

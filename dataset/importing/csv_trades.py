"""Reads the exchange's trades from a second CSV file. `dataset/src/import/tape.rs` merges them with the orders."""

from collections.abc import Collection, Mapping
from decimal import Decimal
from pathlib import Path
from typing import NamedTuple

import numpy as np

from seriatim.dataset.importing import csv_columns
from seriatim.dataset.importing.csv_lots import UNITS_MAX
from seriatim.dataset.importing.csv_reader import CsvTable
from seriatim.dataset.importing.csv_values import Numbers, Times, order_id
from seriatim.dataset.importing.rows import MARKET_ROW, OFFSETS_PER_TICK, Finding
from seriatim.dataset.importing.ticks import in_offsets, set_prices
from seriatim.engine import Instrument

COLUMN_NAMES = {
    **{field: csv_columns.COLUMN_NAMES[field] for field in ("time", "date", "price", "quantity", "symbol")},
    "first": ("buyorderid", "buyerorderid", "buyid", "bidorderid", "makerorderid", "makerid", "maker"),
    "second": ("sellorderid", "sellerorderid", "sellid", "askorderid", "takerorderid", "takerid", "taker"),
}


class Trade(NamedTuple):
    """A row of the file. `symbol` is as in the file of orders, and the order ids are 0 unless the file has both."""

    line: int
    symbol: str
    time_ns: int
    price: Decimal
    quantity: Decimal
    first: int
    second: int


def read_trades(path: Path, symbols: Collection[str], times: Times, notes: list[str]) -> list[Trade]:
    """The trades of these symbols, in time order. Any other rows are counted in `notes`."""
    table, trades = CsvTable(path, COLUMN_NAMES, ("time", "price", "quantity")), list[Trade]()
    numbers, has_ids = Numbers(table.header.separator), {"first", "second"} <= set(table.header.columns)

    def amount(cell: str) -> Decimal:
        if (number := numbers.parse(cell)) is None:
            raise ValueError("is not a number")
        return number

    def symbol_of(cell: str) -> str:
        if not cell and len(symbols) > 1:
            raise ValueError("is missing, and the orders cover several symbols")
        return cell if cell and "" not in symbols else next(iter(symbols), "")

    lines = 0
    for block in table.blocks():
        lines += len(block.lines)
        block.check_complete()
        numbers.learn(block["price"] + block["quantity"])
        columns = (
            block.parse("symbol", symbol_of),
            block.parse_times(times),
            block.parse("price", amount),
            block.parse("quantity", lambda cell: abs(amount(cell))),  # some exchanges give a sale a minus sign
            *(block.parse(field, order_id if has_ids else lambda _: 0) for field in ("first", "second")),
        )
        rows = map(Trade._make, zip(block.lines, *columns, strict=True))
        trades += (trade for trade in rows if trade.symbol in symbols)
    notes += (f"{path.name}: {note}" for note in table.notes())
    for count, kind in (lines - len(trades), "trades of other symbols"), (table.comments, "titles and comments"):
        if count:
            notes.append(f"{path.name}: {kind} are left out: {count:,}")
    if trades and trades[0].time_ns > trades[-1].time_ns:
        trades.reverse()  # the newest comes first, also within one timestamp
    return sorted(trades, key=lambda trade: trade.time_ns)


def as_rows(trades: list[Trade], instruments: Mapping[str, Instrument]) -> np.ndarray:
    """The trades as a MARKET_ROW array."""
    rows, terms = np.zeros(len(trades), MARKET_ROW), [instruments[trade.symbol] for trade in trades]
    for name, field in (("message", "line"), ("time_ns", "time_ns"), ("order", "first"), ("new_order", "second")):
        rows[name] = [getattr(trade, field) for trade in trades]
    rows["instrument"] = [each.id for each in terms]
    prices = [round(in_offsets(trade.price, each.tick_size)) for trade, each in zip(trades, terms, strict=True)]
    set_prices(rows, np.array(prices, np.int64), OFFSETS_PER_TICK)
    exact = [trade.quantity / each.lot_size for trade, each in zip(trades, terms, strict=True)]
    rows["quantity"] = [min(max(round(lots), int(lots > 0)), UNITS_MAX) for lots in exact]
    rows["finding"] = [Finding.ROUNDED_QUANTITY * (lots != round(lots)) for lots in exact]
    return rows

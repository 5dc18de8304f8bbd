"""Reads a CSV file of instruments, and finds the definitions that a venue lacks."""

import re
from collections.abc import Sequence
from decimal import Decimal
from functools import partial
from itertools import count
from pathlib import Path
from typing import NamedTuple

from seriatim.dataset.importing.csv_reader import CsvTable
from seriatim.dataset.importing.csv_values import FLOAT_DIGITS, Numbers
from seriatim.engine import Instrument, InstrumentTable
from seriatim.engine.state.limits import EXPONENT_MAX, INSTRUMENTS_MAX
from seriatim.errors import ConfigError
from seriatim.venue.values import SYMBOL_LENGTH_MAX

COLUMN_NAMES = {
    "symbol": ("symbol", "ticker", "tickersymbol"),
    "tick_size": ("ticksize", "tick", "priceincrement", "minpriceincrement"),
    "lot_size": ("lotsize", "lot", "roundlot", "quantityincrement"),
    "id": ("instrumentid", "id", "instrument"),
}
REQUIRED = "symbol", "tick_size", "lot_size"
MARKED_TEXT = re.compile(r"""'(.+)|="(.+)\"""")
"""The two ways to keep a cell as text in a spreadsheet."""
CONVERTED = re.compile(r"\d([.,]\d+)?E[+-]\d+|\d\d?-[A-Z][a-z]{2}|[A-Z][a-z]{2}-\d\d|#.+[!?]|#N/A")
"""A symbol that a spreadsheet has turned into a number, a date or an error."""


class InstrumentRow(NamedTuple):
    """An instrument that a venue should have. Without an id, it gets the next free one."""

    symbol: str
    tick_size: Decimal
    lot_size: Decimal
    id: int | None = None
    source: str = ""
    """The file and line, for error messages."""

    def error(self, problem: str) -> ConfigError:
        """The error for this row."""
        return ConfigError(f"{self.source}: " * bool(self.source) + f"{self.symbol} {problem}")


def read_instruments(path: Path) -> list[InstrumentRow]:
    """Read a whole file. Raises ConfigError with the line and column of the first invalid cell."""
    table = CsvTable(path, COLUMN_NAMES, REQUIRED)
    numbers, rows = Numbers(table.header.separator), list[InstrumentRow]()
    for block in table.blocks():
        numbers.learn(block["tick_size"] + block["lot_size"])
        if table.header.columns["symbol"] == 0:
            block.parse("symbol", check_unmarked)
        symbols = block.parse("symbol", _symbol)
        ticks, lots = (block.parse(field, partial(_size, numbers)) for field in ("tick_size", "lot_size"))
        ids = block.parse("id", partial(_id, numbers))
        rows += map(InstrumentRow, symbols, ticks, lots, ids, (f"{path}, line {line}" for line in block.lines))
        if len(rows) > INSTRUMENTS_MAX:
            raise ConfigError(f"{path} has more than {INSTRUMENTS_MAX:,} instruments")
    if not rows:
        raise ConfigError(f"{path} has no instrument below its header")
    return rows


def unused_columns(path: Path) -> list[str]:
    """The names of the columns that `read_instruments` ignores."""
    header = CsvTable(path, COLUMN_NAMES, REQUIRED).header
    return [header.names[index] for index in header.unread]


def check_unmarked(cell: str) -> None:
    """Raise ValueError if the first cell of a row may be a comment."""
    if cell.startswith("#") and not CONVERTED.fullmatch(cell):
        raise ValueError("may be a name or a comment: begin a name's cell with ', or put a space after the #")


def text_of(cell: str) -> str:
    """Return the name in a cell. Raises ValueError if a spreadsheet may have changed or added it."""
    if marked := MARKED_TEXT.fullmatch(cell):
        cell = marked[1] or marked[2]
    elif cell.lower().rstrip("s:") in ("total", "subtotal") or cell == "Sum":
        raise ValueError("looks like a row of totals: remove it, or begin the cell with ' if it is a name")
    elif CONVERTED.fullmatch(cell):
        raise ValueError("looks converted by a spreadsheet: format the column as text, or begin the cell with '")
    return cell


def _symbol(cell: str) -> str:
    cell = text_of(cell)
    if not re.fullmatch(f"[!-~]{{1,{SYMBOL_LENGTH_MAX}}}", cell):
        raise ValueError(f"is not a symbol of 1 to {SYMBOL_LENGTH_MAX} ASCII characters without spaces")
    return cell


def _size(numbers: Numbers, cell: str) -> Decimal:
    size = numbers.parse(cell)
    if size is None or size <= 0:
        raise ValueError("is not a size above 0")
    if size > 10**EXPONENT_MAX or int(size.as_tuple().exponent) < -EXPONENT_MAX:
        raise ValueError(f"has more than {EXPONENT_MAX} digits before or after the decimal mark")
    return Decimal(f"{size.normalize(FLOAT_DIGITS):f}")


def _id(numbers: Numbers, cell: str) -> int | None:
    number = numbers.parse(cell)
    if number is not None and (number != int(number) or not 0 <= number < INSTRUMENTS_MAX):
        raise ValueError(f"is not a whole number from 0 to {INSTRUMENTS_MAX - 1}")
    return None if number is None else int(number)


def plan_listing(rows: Sequence[InstrumentRow], table: InstrumentTable, relist: bool = False) -> list[Instrument]:
    """The definitions of the rows that are missing from `table`. Raises ConfigError for a conflict.

    A row with the terms of a retired id is skipped, unless `relist` is set, so that importing an old file cannot undo
    an amendment or a delisting.
    """
    _check_unique(rows)
    retired = {(it.symbol, it.tick_size, it.lot_size) for it in (table[each] for each in table.retired)}
    free_ids = count(max([table.next_id, *(row.id + 1 for row in rows if row.id is not None)]))
    missing: list[Instrument] = []
    for row in rows:
        if row[:3] in retired and not relist:
            continue
        if row.symbol in table:
            _check_equal(row, table)
            continue
        if row.id is not None and row.id in table:
            raise row.error(f"cannot have the id {row.id}, which {table[row.id].symbol} has or had; omit the id")
        missing.append(Instrument(next(free_ids) if row.id is None else row.id, *row[:3]))
        if missing[-1].id >= INSTRUMENTS_MAX:
            raise row.error("needs an explicit id, because the highest one is taken")
    return missing


def _check_unique(rows: Sequence[InstrumentRow]) -> None:
    seen: dict[str | int | None, InstrumentRow] = {}
    for row in rows:
        for name, key in (("symbol", row.symbol), ("id", row.id)):
            if key is not None and (first := seen.setdefault(key, row)) is not row:
                raise row.error(f"repeats the {name} of {first.source or 'an earlier instrument'}")


def _check_equal(row: InstrumentRow, table: InstrumentTable) -> None:
    listed = table[row.symbol]
    if (listed.tick_size, listed.lot_size) != (row.tick_size, row.lot_size):
        raise row.error(
            f"is listed with the tick size {listed.tick_size:f} and the lot size {listed.lot_size:f}; "
            "change them with `seriatim admin instrument amend`"
        )
    if row.id is not None and (row.id not in table or table.current(row.id) != listed):
        raise row.error(f"is listed with the id {listed.id}, not {row.id}")

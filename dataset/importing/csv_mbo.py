"""Databento's MBO records, in its CSV encoding, as a feed."""

import math
from collections.abc import Iterator
from datetime import UTC
from decimal import Decimal
from pathlib import Path
from typing import ClassVar

import numpy as np

from seriatim.dataset.importing.csv_reader import CellBlock, CsvTable, Names, TimeOrder, name_key
from seriatim.dataset.importing.csv_values import Numbers, Times, order_id
from seriatim.dataset.importing.feed import ImportOptions
from seriatim.dataset.importing.mbo import (
    BAD_RECEIVE_TIME,
    MBO_RECORD,
    PRICE_DECIMALS,
    SNAPSHOT,
    UNDEFINED_PRICE,
    Book,
    MboFeed,
)
from seriatim.dataset.importing.rolls import is_continuous
from seriatim.dataset.times import DAY_NS

REQUIRED = ("ts_event", "action", "side", "price", "size", "order_id")
INTEGERS = ("publisher_id", "instrument_id", "size", "flags")
COLUMN_NAMES = {field: (name_key(field),) for field in (*REQUIRED, *INTEGERS, "ts_recv", "symbol")}
FIXED_TICK = 10**4
"""If all prices are multiples of this value, they are taken as fixed-point (10^-9): no real tick is that large."""
FIXED_PRICE_MIN = 10**8
"""Integer prices at or above this value are taken as fixed-point: no real price is that high."""


class CsvMboFeed(MboFeed):
    """A CSV export with or without `pretty_px`, `pretty_ts` and `map_symbols`. Optional columns may be missing."""

    name = "databento-csv"
    column_names: ClassVar[Names] = COLUMN_NAMES
    required: ClassVar[tuple[str, ...]] = REQUIRED

    def __init__(self, path: Path, options: ImportOptions) -> None:
        super().__init__(path, options)
        self.select(path)

    def select(self, path: Path) -> None:
        super().select(path)
        self._table = CsvTable(path, self.column_names, self.required)
        self._numbers, self._times = Numbers(self._table.header.separator), Times(UTC, self.day)
        self._ids: dict[str, int] = {}
        self._names: dict[tuple[int, int], str] = {}
        self._is_fixed_point: bool | None = None
        """True if the prices are in units of 10^-9; None before the first price."""

    def symbol_of(self, instrument_id: int, day: int) -> str:
        return self._names.get((instrument_id, day)) or str(instrument_id)

    def book_of(self, instrument_id: int, publisher: int, day: int) -> Book:
        book = super().book_of(instrument_id, publisher, day)
        if self._has("instrument_id") or not is_continuous(book.symbol):
            return book
        warning = f"without the column instrument_id, all contracts of {book.symbol} are one instrument"
        if warning not in self.warnings:
            self.warnings.append(warning)
        return book._replace(contract=0)

    def records(self) -> Iterator[tuple[np.ndarray, np.ndarray]]:
        for block, records in self.blocks(MBO_RECORD, INTEGERS):
            records["order_id"] = block.parse("order_id", order_id)
            records["action"] = block.parse("action", lambda cell: _letter(cell, "ACMRTFN"))
            records["side"] = block.parse("side", lambda cell: _letter(cell, "ABN"))
            self._numbers.learn(block["price"])
            if self._is_fixed_point is None:
                self._is_fixed_point = _are_fixed_point(block["price"], block.parse("price", self._number))
            records["price"] = block.parse("price", self._price)
            yield records, np.array(block.lines)

    def blocks(self, layout: np.dtype, integers: tuple[str, ...]) -> Iterator[tuple[CellBlock, np.ndarray]]:
        """Yield each block with its records, which have their times, instruments and `integers` so far."""
        self.messages, order = 0, TimeOrder()
        for block in self._table.blocks(self.files.on_open):
            block.check_complete()
            records = np.zeros(len(block.lines), layout)
            for field in self._table.header.columns.keys() & integers:
                limit = np.iinfo(records[field].dtype).max
                records[field] = block.parse(field, lambda cell, limit=limit: _whole_number(cell, limit))
            records["ts_event"] = records["ts_recv"] = block.parse("ts_event", self._times.parse)
            if self._has("ts_recv"):
                records["ts_recv"] = block.parse("ts_recv", self._times.parse)
            flags = records["flags"] if self._has("flags") else np.zeros(len(records), np.uint8)
            has_reliable_time = flags & (SNAPSHOT | BAD_RECEIVE_TIME) == 0
            order.check(block, "ts_recv" if self._has("ts_recv") else "ts_event", records["ts_recv"], has_reliable_time)
            if not self._has("instrument_id"):
                records["instrument_id"] = block.parse(
                    "symbol", lambda name: self._ids.setdefault(name, len(self._ids))
                )
            keys = zip(records["instrument_id"].tolist(), (records["ts_recv"] // DAY_NS).tolist(), strict=True)
            self._names.update(zip(keys, block.parse("symbol", str), strict=True))
            self.messages += len(records)
            yield block, records
        self.messages += self._table.comments
        self.skipped["comments"] = self._table.comments
        self.notes += self.new_notes(self._table.notes())

    def _has(self, field: str) -> bool:
        return field in self._table.header.columns

    def _number(self, cell: str) -> Decimal | None:
        """A price as written; None if missing or near `UNDEFINED_PRICE`, which may have been rounded as a float."""
        number = self._numbers.parse(cell)
        return None if number is None or number > UNDEFINED_PRICE * Decimal("0.999") else number

    def _price(self, cell: str) -> int:
        if (number := self._number(cell)) is None:
            return UNDEFINED_PRICE
        price = number if self._is_fixed_point else number.scaleb(PRICE_DECIMALS)
        if abs(price) >= UNDEFINED_PRICE or price != price.to_integral_value():
            unit = "in units of 10^-9, like those before it" if self._is_fixed_point else "with at most nine decimals"
            raise ValueError(f"is not a price {unit}")
        return int(price)


def _are_fixed_point(cells: list[str], numbers: list[Decimal | None]) -> bool | None:
    """True if prices are in units of 10^-9, False if they are decimals, and None if there are none."""
    if not (prices := [number for number in numbers if number]):
        return None
    if any(price != price.to_integral_value() for price in prices) or any(".000000000" in cell for cell in cells):
        return False
    return max(map(abs, prices)) >= FIXED_PRICE_MIN or math.gcd(*map(int, prices)) % FIXED_TICK == 0


def _whole_number(cell: str, limit: int) -> int:
    if (number := order_id(cell)) > limit or not cell:
        raise ValueError(f"is not a whole number from 0 to {limit}")
    return number


def _letter(cell: str, letters: str) -> int:
    if len(cell) != 1 or cell.upper() not in letters:
        raise ValueError(f"is not one of {', '.join(letters)}")
    return ord(cell.upper())

"""Exact conversion of ticks and lots to the Parquet sink's decimal columns, which have 38 digits.

A venue's values span 67 digits, but DuckDB and Polars read no wider decimal exactly, nor files of different scales.
"""

from decimal import Decimal

import numpy as np
import pyarrow as pa
import pyarrow.compute as pc

from seriatim.dataset.arrow import DIGITS
from seriatim.engine import Instrument
from seriatim.engine.amounts import EXACT, decimals_of
from seriatim.sinks import history

COUNT_DIGITS = 19
"""Digits of a 64-bit number of ticks or lots."""


def size_of(column: str, instrument: Instrument) -> Decimal:
    """Return the tick or lot size in which a column of `history.SCALED` counts."""
    return instrument.tick_size if column in history.PRICES else instrument.lot_size


def needed_decimals(columns: history.Columns, instrument: Instrument, decimals: int) -> int:
    """Return `decimals` if it suffices for the instrument's rows, or else the places of its tick or lot size."""
    needed, is_own = decimals, columns["instrument"] == instrument.id
    for name in history.SCALED & columns.keys():
        size = size_of(name, instrument)
        step = EXACT.scaleb(size, decimals).as_integer_ratio()[1]
        if np.ma.filled(columns[name][is_own] % step, 0).any():
            needed = max(needed, decimals_of(size))
    return needed


def decimal_column(counts: np.ndarray, size: Decimal, decimals: int) -> pa.Array:
    """Convert ticks or lots. A value that the column cannot hold exactly is null."""
    factor, column_type = pa.scalar(Decimal(f"{size:f}")), pa.decimal128(DIGITS, decimals)
    # Arrow refuses a product whose type has too many digits, and its cast can overflow without an error.
    is_narrow = COUNT_DIGITS + factor.type.precision + max(1, decimals - factor.type.scale) <= DIGITS
    count_type = pa.decimal128(COUNT_DIGITS, 0) if is_narrow else pa.decimal256(COUNT_DIGITS, 0)
    try:
        return pc.call_function("multiply", [pa.array(counts).cast(count_type), factor]).cast(column_type)
    except pa.ArrowInvalid:
        return pa.array([_fitted(value, decimals) for value in _values(counts, size)], column_type)


def overflow_of(table: pa.Table, columns: history.Columns, instrument: Instrument) -> pa.Table | None:
    """Return the rows of `table` that lack a value of `columns`, with their prices and quantities as text."""
    scaled = [name for name in table.column_names if name in history.SCALED]
    lost = [table[name].is_null().to_numpy() & ~np.ma.getmaskarray(columns[name]) for name in scaled]
    if not len(rows := np.flatnonzero(np.any(lost, axis=0))):
        return None
    table = table.take(rows)
    for name in scaled:
        values = _values(columns[name][rows], size_of(name, instrument))
        texts = pa.array([None if value is None else f"{value:f}" for value in values], pa.string())
        table = table.set_column(table.column_names.index(name), name, texts)
    return table


def rescaled(table: pa.Table, decimals: int) -> pa.Table:
    """Give the prices and quantities more places. Raises OverflowError if one then has too many digits."""
    for index, name in enumerate(table.column_names):
        if name in history.SCALED:
            wide = table[name].cast(pa.decimal256(2 * DIGITS, decimals))
            try:
                table = table.set_column(index, name, wide.cast(pa.decimal128(DIGITS, decimals)))
            except pa.ArrowInvalid as error:
                raise OverflowError(name) from error
    return table


def _values(counts: np.ndarray, size: Decimal) -> list[Decimal | None]:
    return [None if count is None else EXACT.multiply(size, count) for count in counts.tolist()]


def _fitted(value: Decimal | None, decimals: int) -> Decimal | None:
    if value is None or decimals_of(value) > decimals or value.copy_abs() >= 10 ** (DIGITS - decimals):
        return None
    return EXACT.quantize(value, Decimal(f"1e-{decimals}"))

"""Wraps the buffers that native code has written as Arrow record batches, without a copy."""

from collections.abc import Container, Iterable
from typing import Any

from seriatim.engine.state.limits import ASSET_DECIMALS_MAX
from seriatim.errors import ConfigError

try:
    import pyarrow as pa
except ImportError as error:
    raise ConfigError(f"a journal's tables need pyarrow: pip install 'seriatim[query]' ({error})") from None

DIGITS = 38
"""Total precision of a decimal column: the most that DuckDB, Polars and Parquet readers support."""
AMOUNT = pa.decimal128(DIGITS, ASSET_DECIMALS_MAX)
"""The column type that holds an amount of any asset."""

Exported = tuple[int, Any, list[tuple[str, int, list[tuple[int, int]]]]]
"""A native batch: (row count, memory, columns). Each column is (name, null count, [(buffer offset, size)])."""


def schema_of(columns: Iterable[tuple[str, str]], decimals: int) -> pa.Schema:
    """The schema of columns with these names and native types."""
    types = {
        "bool": pa.bool_(),
        "u32": pa.uint32(),
        "u64": pa.uint64(),
        "i64": pa.int64(),
        "time": pa.timestamp("ns", "UTC"),
        "decimal": pa.decimal128(DIGITS, decimals),
        "amount": AMOUNT,
        "text": pa.string(),
        "bytes": pa.binary(),
    }
    return pa.schema([(name, types[kind]) for name, kind in columns])


def with_decimals(schema: pa.Schema, names: Container[str], decimals: int) -> pa.Schema:
    """The schema with this many places in the named columns."""
    return pa.schema(each.with_type(pa.decimal128(DIGITS, decimals)) if each.name in names else each for each in schema)


def fits(column: pa.Array, decimals: int) -> bool:
    """True if no value of a decimal column needs more than this many places."""
    try:
        column.cast(pa.decimal128(DIGITS, decimals))
    except pa.ArrowInvalid:
        return False
    return True


def record_batch(schema: pa.Schema, exported: Exported) -> pa.RecordBatch:
    """The columns of `schema`, from a native batch."""
    rows, memory, columns = exported
    layouts = {name: (null_count, spans) for name, null_count, spans in columns}
    arrays = []
    for field in schema:
        null_count, spans = layouts[field.name]
        validity, *buffers = (memory.slice(*span) for span in spans)
        arrays.append(pa.Array.from_buffers(field.type, rows, [validity if null_count else None, *buffers], null_count))
    return pa.RecordBatch.from_arrays(arrays, schema=schema)

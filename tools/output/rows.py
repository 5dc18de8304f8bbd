"""Prints or saves a stream of Arrow rows: as a table for people, JSON lines, CSV or Parquet."""

import codecs
import json
import math
import struct
import sys
from collections.abc import Iterable, Iterator, Sequence
from pathlib import Path
from typing import Any

import pyarrow as pa
import pyarrow.compute
import pyarrow.parquet
from rich.cells import cell_len

from seriatim.errors import QueryFailed
from seriatim.tools.output import replacing
from seriatim.tools.output.labels import printable

pc: Any = pyarrow.compute
"""`pyarrow.compute`, typed as Any because its functions are generated at import."""

ROW_GROUP_BYTES = 24 << 20
"""The size of a Parquet row group in memory. The writer keeps about 2 KB for each column of each group written."""
ENCODING_SAMPLE_ROWS = 32_768
"""Number of CSV rows that are buffered to decide whether the output needs a byte order mark."""
ENCODING_SAMPLE_BYTES = 16 << 20
"""Limit on the size of those rows."""
SPREADSHEET_DIGITS = 15
"""A spreadsheet keeps this many digits of a number, and replaces the others with zeros."""
SAFE_DIGITS = rf"^(0|[1-9][0-9]{{0,{SPREADSHEET_DIGITS - 1}}})?$"
"""Digit strings that a spreadsheet leaves unchanged. Text that starts with a letter is safe too, unless it matches
`CONVERTED_WORDS`.
"""
CONVERTED_WORDS = (
    r"(?i)^((true|false)\s*$|(jan(uary)?|feb(ruary)?|mar(ch)?|apr(il)?|may|june?|july?|aug(ust)?|sep(t|tember)?"
    r"|oct(ober)?|nov(ember)?|dec(ember)?)[-/., ]*[0-9][-0-9/.,: ]*$)"
)
"""Text that a spreadsheet reads as a boolean or a date, such as MAR26."""


def print_table(names: Sequence[str], rows: Sequence[Sequence[str]], is_number: Sequence[bool]) -> None:
    """Print aligned columns. A cell is never cut or wrapped, so that ids and prices can be searched and copied."""
    lines = [[printable(cell) for cell in row] for row in (names, *rows)]
    widths = [max(map(cell_len, column)) for column in zip(*lines, strict=True)]
    lines.insert(1, ["-" * width for width in widths])
    for line in lines:
        gaps = [" " * (width - cell_len(cell)) for cell, width in zip(line, widths, strict=True)]
        cells = zip(line, gaps, is_number, strict=True)
        print("  ".join(gap + cell if is_right else cell + gap for cell, gap, is_right in cells).rstrip())


def first_rows(reader: pa.RecordBatchReader, count: int) -> pa.Table:
    """Read up to `count` rows, and no further."""
    batches = []
    while count and (batch := next(reader, None)) is not None:
        batches.append(batch.slice(0, count))
        count -= len(batches[-1])
    return pa.Table.from_batches(batches, reader.schema)


def print_rows(table: pa.Table) -> None:
    """Print rows as a table for people."""
    columns = (_display_text(column.combine_chunks()).fill_null("").to_pylist() for column in table.columns)
    print_table(table.schema.names, list(zip(*columns, strict=True)), [_is_number(kind) for kind in table.schema.types])


def json_rows(batch: pa.RecordBatch | pa.Table) -> Iterator[dict[str, Any]]:
    """Rows for JSON. Decimals and times become text, which keeps all their digits."""
    names = batch.schema.names
    columns = [_json_values(column) for column in batch.columns]
    return (dict(zip(names, row, strict=True)) for row in zip(*columns, strict=True))


def print_json(batches: Iterable[pa.RecordBatch]) -> None:
    """Print a JSON object for each row."""
    for batch in batches:
        sys.stdout.writelines(f"{json.dumps(row)}\n" for row in json_rows(batch))


def print_csv(reader: pa.RecordBatchReader, *, verbatim: bool) -> None:
    """Print CSV in UTF-8, with a header. Unless `verbatim`, escape cells that a spreadsheet would alter."""
    names = [_text_array(name) for name in reader.schema.names]
    header = _csv_lines(names if verbatim else list(map(_spreadsheet_cells, names)))
    cells = as_text if verbatim else _spreadsheet_cells
    start, rows, size_bytes = [header], 0, 0
    while (
        rows < ENCODING_SAMPLE_ROWS and size_bytes < ENCODING_SAMPLE_BYTES and (batch := next(reader, None)) is not None
    ):
        start.append(_csv_lines(list(map(cells, batch.columns))))
        rows, size_bytes = rows + len(batch), size_bytes + len(start[-1])
    needs_mark = not verbatim and not all(map(bytes.isascii, start))  # or else Excel assumes the locale's code page
    _print_utf8(codecs.BOM_UTF8 * needs_mark + b"".join(start))
    start.clear()
    for batch in reader:
        _print_utf8(_csv_lines(list(map(cells, batch.columns))))


def write_parquet(reader: pa.RecordBatchReader, path: Path) -> int:
    """Write a Parquet file and return its number of rows. It replaces `path` only once it is complete.

    Raises QueryFailed for a column that Parquet has no type for.
    """
    for field in reader.schema:
        try:
            pyarrow.parquet.ParquetWriter(pa.MockOutputStream(), pa.schema([field])).close()
        except pa.ArrowNotImplementedError:
            raise QueryFailed(f"Parquet has no type for the column {field.name}; cast it to text or a number") from None
    rows, group, group_bytes = 0, [], 0
    with replacing(path) as file, pyarrow.parquet.ParquetWriter(file, reader.schema, compression="zstd") as writer:
        for batch in reader:
            group.append(batch)
            rows, group_bytes = rows + len(batch), group_bytes + batch.nbytes
            if group_bytes >= ROW_GROUP_BYTES:
                writer.write_table(pa.Table.from_batches(group))
                group, group_bytes = [], 0
        if group:
            writer.write_table(pa.Table.from_batches(group))
    return rows


def as_text(column: pa.Array) -> pa.Array:
    """A column as text: decimals without an exponent or trailing zeros, times in ISO 8601, nested values as JSON."""
    kind = column.type
    if pa.types.is_dictionary(kind):
        return as_text(column.cast(kind.value_type))
    if pa.types.is_decimal(kind):
        return _decimal_text(column)
    if pa.types.is_timestamp(kind):
        if kind.tz == "UTC":  # ten times as fast without a zone
            return pc.replace_substring(_join(column.cast(pa.timestamp(kind.unit)).cast(pa.string()), "Z"), " ", "T")
        return pc.replace_substring(column.cast(pa.string()), " ", "T")
    if (
        _is_number(kind)
        or _is_text(kind)
        or pa.types.is_boolean(kind)
        or pa.types.is_date(kind)
        or pa.types.is_time(kind)
    ):
        return column.cast(pa.string())
    values = _json_values(column)
    return pa.array(
        [each if each is None or isinstance(each, str) else json.dumps(each) for each in values], pa.string()
    )


def _decimal_text(column: pa.Array) -> pa.Array:
    text = column.cast(pa.string())
    if not column.type.scale:
        return text
    text = pc.if_else(pc.starts_with(text, "0E"), _text_array("0.0")[0], text)
    if pc.any(pc.match_substring(text, "E")).as_py():  # Arrow writes amounts below 0.000001 with an exponent
        text = pa.array([None if value is None else f"{value:f}" for value in column.to_pylist()], pa.string())
    return pc.ascii_rtrim(pc.ascii_rtrim(text, "0"), ".")


def _display_text(column: pa.Array) -> pa.Array:
    if not pa.types.is_timestamp(column.type):
        return as_text(column)
    text = column.cast(pa.string())
    whole_seconds = pc.replace_substring_regex(text, r"\.0+($|[Z+-])", r"\1")
    return text if pc.any(pc.match_substring(whole_seconds, ".")).as_py() else whole_seconds


def _json_values(column: pa.Array) -> list[Any]:
    kind = column.type
    if pa.types.is_integer(kind) or pa.types.is_boolean(kind) or _is_text(kind):
        return column.to_pylist()
    if pa.types.is_decimal(kind) and not kind.scale:  # the sum of integers
        return [None if value is None else int(value) for value in column.to_pylist()]
    if pa.types.is_decimal(kind) or pa.types.is_timestamp(kind) or pa.types.is_date(kind) or pa.types.is_time(kind):
        return as_text(column).to_pylist()
    if pa.types.is_map(kind):
        column = column.cast(pa.list_(pa.struct([kind.key_field, kind.item_field])))
    if pa.types.is_list(column.type) or pa.types.is_fixed_size_list(kind):
        return [_json_values(item.values) if item.is_valid else None for item in column]
    if pa.types.is_struct(kind):
        rows = json_rows(pa.RecordBatch.from_arrays(column.flatten(), [field.name for field in kind]))
        return [row if is_valid else None for row, is_valid in zip(rows, column.is_valid().to_pylist(), strict=True)]
    return [_plain(value) for value in column.to_pylist()]


def _plain(value: Any) -> Any:
    if isinstance(value, pa.MonthDayNano):  # an interval, in ISO 8601
        seconds, rest = divmod(abs(value.nanoseconds), 10**9)
        days = "".join(f"{count}{unit}" for count, unit in ((value.months, "M"), (value.days, "D")) if count)
        return f"P{days}T{'-' * (value.nanoseconds < 0)}{f'{seconds}.{rest:09d}'.rstrip('0').rstrip('.')}S"
    if isinstance(value, float):
        return value if math.isfinite(value) else None
    if isinstance(value, bytes):
        return value.hex()
    return value if value is None or isinstance(value, int) else str(value)


def _spreadsheet_cells(column: pa.Array) -> pa.Array:
    """A column as text, with an apostrophe before each cell that a spreadsheet would evaluate, round or convert."""
    kind, text = column.type, as_text(column)
    if pa.types.is_integer(kind) or (pa.types.is_decimal(kind) and not kind.scale):
        is_unsafe = pc.match_substring_regex(text, f"[0-9]{{{SPREADSHEET_DIGITS + 1}}}")
    elif _is_text(kind) or pa.types.is_binary(kind) or pa.types.is_dictionary(kind) or pa.types.is_union(kind):
        is_digits, is_converted = (pc.match_substring_regex(text, each) for each in (SAFE_DIGITS, CONVERTED_WORDS))
        is_safe = pc.or_(is_digits, pc.utf8_is_alpha(pc.utf8_slice_codeunits(text, 0, 1)))
        is_unsafe = pc.or_(pc.invert(is_safe), is_converted)
    else:
        return text
    return pc.if_else(is_unsafe, _join("'", text), text) if is_unsafe.true_count else text


def _csv_lines(columns: list[pa.Array]) -> bytes:
    """Format CSV rows. Arrow's own writer would quote every cell, and some readers take a quoted number for text."""
    cells = []
    for text in columns:
        needs_quotes = pc.match_substring_regex(text, '[",;\t\r\n]')
        is_plain = not needs_quotes.true_count
        cells.append(
            text if is_plain else pc.if_else(needs_quotes, _join('"', pc.replace_substring(text, '"', '""'), '"'), text)
        )
    lines = pc.binary_join_element_wise(*cells, _text_array(",")[0], null_handling="replace").to_pylist()
    return "".join(f"{line}\n" if line else '""\n' for line in lines).encode()


def _join(*parts: pa.Array | str) -> pa.Array:
    """Concatenate columns and constants, row by row."""
    return pc.binary_join_element_wise(*(_text_array(it)[0] if isinstance(it, str) else it for it in (*parts, "")))


def _text_array(text: str) -> pa.Array:
    """A one-string array, built from buffers: converting a Python value would import pandas, which takes 65 MB."""
    data = text.encode()
    return pa.Array.from_buffers(pa.string(), 1, [None, *map(pa.py_buffer, (struct.pack("=2i", 0, len(data)), data))])


def _print_utf8(data: bytes) -> None:
    """Print in UTF-8, whatever the locale."""
    if (binary := getattr(sys.stdout, "buffer", None)) is None:
        sys.stdout.write(data.decode())
    else:
        binary.write(data)


def _is_number(kind: pa.DataType) -> bool:
    return pa.types.is_integer(kind) or pa.types.is_floating(kind) or pa.types.is_decimal(kind)


def _is_text(kind: pa.DataType) -> bool:
    return pa.types.is_string(kind) or pa.types.is_large_string(kind) or pa.types.is_string_view(kind)

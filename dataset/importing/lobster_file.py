"""Reads a LOBSTER message file. Errors name the file, line and field.

Columns (lobsterdata.com): seconds after midnight, type, order id, size, price × 10,000, direction of the resting order
(1 buy, -1 sell). Types: 1 new limit order, 2 partial cancel, 3 delete, 4 execution of a visible order, 5 execution of a
hidden order, 6 cross trade, 7 halt. For types 5 to 7 only time and type are checked, because they do not affect visible
orders; an import counts a trade with an invalid price as out of range.
"""

from collections.abc import Iterator
from pathlib import Path

import numpy as np

from seriatim._common.text_files import OpenCallback, open_text
from seriatim.dataset.importing.lobster_columns import DIRECTION, FIELDS, ORDER, PRICE, TIME, TYPES, layout_of
from seriatim.dataset.importing.numeric_text import Layout, blocks, has_lost_digits, number_of, split
from seriatim.errors import ConfigError

NEW, REDUCE, DELETE, EXECUTE, HIDDEN, CROSS, HALT = TYPES
ORDER_IDS = range(1, 1 << 48)
TIME_MAX_S = 25 * 3_600
AMOUNTS = range(1, 10**12 + 1)
"""Valid sizes and prices: the engine's range."""
EXPECTED = (
    "seconds after midnight",
    "a whole number from 1 to 7",
    "a whole number from 1 to 2^48 - 1",
    "a whole number from 1 to 10^12",
    "a whole number from 1 to 10^12",
    "1 or -1",
)
"""Description of each field's valid values, for error messages."""
QUOTED_MAX = 40
"""Maximum number of characters of an invalid field that an error quotes."""


def read_messages(path: Path, on_open: OpenCallback | None = None) -> Iterator[tuple[np.ndarray, np.ndarray]]:
    """Yield batches of valid messages, as rows of six floats, and their line numbers.

    Raises ConfigError if it is not a LOBSTER message file in any supported form, or is truncated.
    """
    has_messages, line_number, last_time = False, 1, 0.0
    layout: Layout | None = None
    with open_text(path, errors="replace", wanted="message", on_open=on_open) as file:
        for lines in blocks(file):
            if layout is None:
                layout, headings = layout_of(path, lines)
                lines[:headings] = [""] * headings
            numbers = layout.numbers(lines)
            if len(numbers):
                is_dense = len(numbers) == len(lines)
                indices = np.arange(len(lines)) if is_dense else np.array([index for index, _ in layout.rows(lines)])
                if (invalid := first_invalid(numbers, last_time)) is not None:
                    row, field = invalid
                    cells = split(lines[indices[row]], layout.separator)
                    reason = describe_error(layout, cells, field, float(numbers[row - 1, TIME]) if row else last_time)
                    line = line_number + indices[row]
                    raise ConfigError(f"{path} is not a LOBSTER message file: line {line}, {reason}")
                has_messages, last_time = True, float(numbers[-1, TIME])
                yield numbers, line_number + indices
            line_number += len(lines)
    if not has_messages:
        raise ConfigError(f"{path} is not a LOBSTER message file: it has no lines")


def first_invalid(numbers: np.ndarray, last_time: float) -> tuple[int, int] | None:
    """Row and field of the first invalid value, or None. `last_time` is the time of the preceding message."""
    time, kind, order, size, price, direction = numbers.T
    previous_time = np.concatenate(([last_time], time[:-1]))
    is_skipped = kind > EXECUTE
    valid = np.column_stack(
        (
            (time >= previous_time) & (time <= TIME_MAX_S),
            are_integers(kind, TYPES),
            is_skipped | are_integers(order, ORDER_IDS),
            is_skipped | are_integers(size, AMOUNTS),
            is_skipped | are_integers(price, AMOUNTS),
            is_skipped | (np.abs(direction) == 1),
        )
    )
    if valid.all():
        return None
    row = int(np.argmin(valid.all(axis=1)))
    return row, int(np.argmin(valid[row]))


def are_integers(values: np.ndarray, allowed: range) -> np.ndarray:
    """Mask of the values that are integers in `allowed`."""
    return (values >= allowed.start) & (values < allowed.stop) & (values == np.floor(values))


def describe_error(layout: Layout, cells: list[str], field: int, previous_time: float) -> str:
    """Describe the error in a field, with a remedy if one is known. `previous_time` is the preceding message's time."""
    if not layout.fits(cells):
        return f"columns: {len(cells)} where a message has {len(FIELDS)}"
    cell = cells[layout.columns[field]]
    quoted, value = repr(cell[:QUOTED_MAX]), number_of(cell)
    reason = f"is not {EXPECTED[field]}"
    if field == DIRECTION:
        hint = "; pandas read the first message as a header: read with header=None" if cell == "1.1" else ""
        return f"direction is {EXPECTED[field]}, not {cell[:QUOTED_MAX] if cell.isalnum() else quoted}{hint}"
    if field == TIME and 0 <= value < previous_time:
        reason = f"is before {previous_time!r}, the previous message's time; a file must hold one day in time order"
    elif field == ORDER and has_lost_digits(cell):
        reason = "has lost significant digits; use the file from before a spreadsheet saved it"
    elif field == PRICE and 0 < value < AMOUNTS.stop and not value.is_integer():
        reason = "is not a whole number; LOBSTER's prices are dollars × 10,000, so multiply dollars by 10,000"
    return f"{FIELDS[field]}: {quoted} {reason}"

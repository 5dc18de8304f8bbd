"""Finds the LOBSTER message columns in a saved file.

lobsterdata.com writes six columns; newer files have a seventh that does not affect the book. Data frame libraries add
an index column and a header row.
"""

import re
from dataclasses import replace
from pathlib import Path

from seriatim.dataset.importing.numeric_text import Layout, cells_of, is_header_line, number_of
from seriatim.errors import ConfigError

FIELDS = ("time", "type", "order id", "size", "price", "direction")
TIME, TYPE, ORDER, SIZE, PRICE, DIRECTION = range(6)
TYPES = range(1, 8)

COLUMN_NAMES = {
    **dict.fromkeys(("time", "seconds", "timestamp"), TIME),
    **dict.fromkeys(("type", "event", "eventtype", "messagetype"), TYPE),
    **dict.fromkeys(("id", "order", "orderid"), ORDER),
    **dict.fromkeys(("size", "shares", "quantity", "qty", "volume"), SIZE),
    **dict.fromkeys(("price",), PRICE),
    **dict.fromkeys(("direction", "side"), DIRECTION),
}
"""Common column names, reduced to lower-case letters."""

ITCH = "\0\x0cS"
"""First bytes of a NASDAQ ITCH file: a message's length and type."""


def layout_of(path: Path, lines: list[str]) -> tuple[Layout, int]:
    """Return the layout of a file that begins with `lines`, and the number of header lines.

    Raises ConfigError for a recognised file of another kind. Invalid messages are left for the reader to report.
    """
    if lines[0].startswith(ITCH):
        raise ConfigError(
            f"{path} is a NASDAQ ITCH file: name a LOBSTER message file, which lobsterdata.com derives from ITCH for "
            "one symbol and day"
        )
    names: list[str] = []
    for index, line in enumerate(lines):
        cells, separator = cells_of(line)
        if not is_header_line(cells):
            return _layout(path, names, cells, separator), index
        names = cells if any(cells) else names
    return _layout(path, [], names, cells_of(lines[0])[1]), 0


def _layout(path: Path, names: list[str], cells: list[str], separator: str | None) -> Layout:
    column_fields = [COLUMN_NAMES.get(re.sub(r"[^a-z]", "", name.lower())) for name in names]
    first = 1 if not is_message(cells) and is_message(cells[1:]) else 0  # skip an index column
    if first and column_fields[:1] == [TIME]:
        column_fields.insert(0, None)  # R writes no name for the index column
    if sorted(field for field in column_fields if field is not None) == list(range(len(FIELDS))):
        columns, width = tuple(map(column_fields.index, range(len(FIELDS)))), len(column_fields)
    elif (is_book(cells) or (cells[:1] == ["0"] and is_book(cells[1:]))) and (
        len(cells) > len(FIELDS) + 2 or not is_message(cells[first:])
    ):
        raise ConfigError(
            f"{path} holds price levels, not orders (it is a LOBSTER order book file): specify that day's message "
            "file, which has `message` in its name in place of `orderbook`"
        )
    elif any(field not in (None, index - first) for index, field in enumerate(column_fields)):
        raise ConfigError(
            f"{path} has columns in an order that is not LOBSTER's: {', '.join(names)}. Name them "
            f"{', '.join(FIELDS)}, or save them in this order"
        )
    else:
        columns, width = tuple(range(first, first + len(FIELDS))), first + len(FIELDS) + 1
    layout = Layout(separator, columns, ORDER, width, len(cells))
    return layout if layout.fits(cells) else replace(layout, usual_width=0)


def is_message(cells: list[str]) -> bool:
    """True if the cells begin like a message: a time and a valid type."""
    return len(cells) >= len(FIELDS) and number_of(cells[TIME]) >= 0 and number_of(cells[TYPE]) in TYPES


def is_book(cells: list[str]) -> bool:
    """True if the cells look like an order book row: price and size of both sides for each level."""
    return len(cells) > 0 and len(cells) % 4 == 0 and all(number_of(cell).is_integer() for cell in cells)

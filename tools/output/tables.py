"""Tables and text lines, coloured on a terminal."""

import sys
from collections.abc import Mapping, Sequence
from typing import Any

from rich import box
from rich.console import Console
from rich.table import Table
from rich.text import Text

from seriatim.tools.output.labels import LABELS, field_rows

console = Console()
stderr_console = Console(stderr=True)

COLUMNS_MAX = 3
"""Maximum number of result columns per table."""


def print_result(result: Mapping[str, Any], title: str = "") -> None:
    """Print a table with a row per field, followed by the fields that are too long for a cell."""
    below_table = {
        name: value for name, value in result.items() if name in LABELS and LABELS[name].below_table and value
    }
    print_results([{name: value for name, value in result.items() if name not in below_table}], title)
    for label, text, _ in field_rows(below_table):
        for line in text.splitlines():
            console.print(f"{label}: {line}", markup=False, highlight=False)


def print_results(results: Sequence[Mapping[str, Any]], title: str = "") -> None:
    """Print results with the same keys side by side: a row per field, a column per result, and the units last."""
    for start in range(0, len(results), COLUMNS_MAX):
        side_by_side = [list(field_rows(result)) for result in results[start : start + COLUMNS_MAX]]
        table = plain_table("field", *[""] * len(side_by_side), "unit", show_header=False)
        for cells in zip(*side_by_side, strict=True):
            table.add_row(cells[0][0], *(Text(value) for _, value, _ in cells), cells[0][2])
        print_line(title)
        console.print(table)


def plain_table(first: str, *others: str, **settings: Any) -> Table:
    """A table sized to its contents, so that it fits 80 columns on a terminal and in a file."""
    table = Table(box=box.SIMPLE_HEAD, pad_edge=False, **settings)
    table.add_column(first)
    for name in others:
        table.add_column(name, justify="left" if name == "unit" else "right", overflow="fold")
    return table


def print_unfolded(table: Table) -> None:
    """Print a table with each cell on one line, even if it is then wider than the terminal."""
    table.width = console.measure(table, options=console.options.update_width(sys.maxsize)).maximum
    console.print(table, crop=False)


def print_line(text: str) -> None:
    """Print a line without markup or wrapping, and flush it."""
    if text:
        console.print(text, markup=False, highlight=False, soft_wrap=True)
        console.file.flush()

"""Parses numeric tables as saved by spreadsheets and data frame libraries.

Cells may be separated by commas, semicolons, tabs or spaces, and may be quoted. There may be header lines. Numbers may
be written as 12, 12.0, 1.2E+01 or 12,0.
"""

import csv
import math
import re
from collections.abc import Iterator
from dataclasses import dataclass
from typing import TextIO

import numpy as np

SEPARATORS = ";\t|,"
"""The comma comes last: if another separator is present, a comma is a decimal comma."""
BLOCK_CHARACTERS = 1 << 20
LINE_CHARACTERS_MAX = 1 << 16
"""Longer than any valid line. The rest of a longer line is ignored."""

DECIMAL_COMMA = re.compile(r"(?![+-]?\d{1,3},\d{3}$)[+-]?\d+,\d+")
"""A number with a decimal comma. Excludes 1,000, which may mean a thousand."""
SCIENTIFIC = re.compile(r"[+-]?\d(?:\.(\d*))?[eE]\+?(\d+)")
"""A number in scientific notation, as spreadsheets write long integers."""


def blocks(file: TextIO) -> Iterator[list[str]]:
    """Yield the lines of a file in blocks, so that the whole file is never in memory."""
    while block := file.read(BLOCK_CHARACTERS):
        yield (block + file.readline(LINE_CHARACTERS_MAX)).removesuffix("\n").split("\n")


def cells_of(line: str) -> tuple[list[str], str | None]:
    """Split a line of unknown format. Returns its cells and the separator (None for whitespace)."""
    separator = next((separator for separator in SEPARATORS if separator in line), None)
    return split(line, separator), separator


def split(line: str, separator: str | None) -> list[str]:
    """Split a line into cells, without surrounding quotes and spaces."""
    if separator is None:
        return line.split()
    cells = next(csv.reader([line[:LINE_CHARACTERS_MAX]], delimiter=separator, skipinitialspace=True), [])
    return [cell.strip() for cell in cells]


def number_of(cell: str) -> float:
    """Parse a number; NaN if it is invalid or ambiguous."""
    try:
        return float(cell.replace(",", ".") if DECIMAL_COMMA.fullmatch(cell) else cell)
    except ValueError:
        return math.nan


def has_lost_digits(cell: str) -> bool:
    """True if digits may have been lost: 1.61E+07 could be any of 100,000 integers."""
    match = SCIENTIFIC.fullmatch(cell)
    return match is not None and len(match[1] or "") < int(match[2])


def is_header_line(cells: list[str]) -> bool:
    """True for a header line: blank, text only, or the column numbers."""
    filled = [cell for cell in cells if cell]
    return all(math.isnan(number_of(cell)) for cell in filled) or filled == [str(index) for index in range(len(filled))]


@dataclass(frozen=True, slots=True)
class Layout:
    """The format of a table and the positions of its numeric columns."""

    separator: str | None
    """The column separator; None for whitespace."""
    columns: tuple[int, ...]
    """The columns that are read."""
    exact: int
    """Index in `columns` of the column that must not be rounded."""
    width: int
    """Maximum number of cells in a line, not counting trailing empty ones."""
    usual_width: int
    """Number of cells in the first data line, for the fast path."""

    def fits(self, cells: list[str]) -> bool:
        """True if a line has the expected number of cells."""
        return len(cells) > max(self.columns) and not any(cells[self.width :])

    def rows(self, lines: list[str]) -> Iterator[tuple[int, list[str]]]:
        """Yield the index and cells of each non-empty line."""
        for index, line in enumerate(lines):
            cells = split(line, self.separator)
            if any(cells):
                yield index, cells

    def numbers(self, lines: list[str]) -> np.ndarray:
        """A row of floats per non-empty line. Invalid cells, and all cells of a line that does not fit, are NaN."""
        numbers = self._plain_numbers(lines)
        if numbers is not None:
            return numbers
        rows = [self._row(cells) for _, cells in self.rows(lines)]
        return np.array(rows, float).reshape(len(rows), len(self.columns))

    def _plain_numbers(self, lines: list[str]) -> np.ndarray | None:
        """Fast path for lines that all have the form of the first one. Returns None for any others."""
        text = "\n".join(lines)
        if self.separator is None or "e+" in text or "E+" in text or not text.strip():
            return None
        try:
            numbers = np.loadtxt(
                lines, delimiter=self.separator, quotechar='"', comments=None, usecols=self.columns, ndmin=2
            )
        except ValueError:
            return None
        return numbers if text.count(self.separator) == len(numbers) * (self.usual_width - 1) else None

    def _row(self, cells: list[str]) -> list[float]:
        if not self.fits(cells):
            return [math.nan] * len(self.columns)
        row = [number_of(cells[column]) for column in self.columns]
        if has_lost_digits(cells[self.columns[self.exact]]):
            row[self.exact] = math.nan
        return row

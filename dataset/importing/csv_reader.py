"""Reads a CSV file with named columns in blocks. Errors name the file, line, column and value."""

import csv
import re
from collections.abc import Callable, Iterator, Mapping, Sequence
from dataclasses import dataclass
from itertools import islice
from pathlib import Path
from typing import TypeVar

import numpy as np

from seriatim._common.text_files import OpenCallback, open_text
from seriatim.dataset.importing.numeric_text import LINE_CHARACTERS_MAX, SEPARATORS, split
from seriatim.dataset.times import SECOND_NS
from seriatim.errors import ConfigError

K = TypeVar("K")
T = TypeVar("T")
Names = Mapping[str, Sequence[str]]
"""Maps each field to its accepted column names, normalised by `name_key`, in order of preference."""

TITLE_LINES_MAX = 50
BLOCK_ROWS = 2_048
"""Rows per block: few enough to stay in the processor's cache."""
QUOTED_MAX = 40
"""Maximum number of characters of a cell that an error quotes."""
DISORDER_MAX_NS = 10 * SECOND_NS
"""Longest step back in time that is tolerated, because captured messages may be slightly out of order."""


def name_key(name: str) -> str:
    """A name in lower case, without punctuation and without a unit in brackets."""
    return re.sub(r"\(.*\)|\[.*\]|[^a-z0-9]", "", name.lower())


def first_lines(path: Path) -> list[str]:
    """The leading lines of the file, which are searched for the header."""
    with open_text(path, errors="replace", wanted="message") as file:
        return [file.readline(LINE_CHARACTERS_MAX).rstrip("\n") for _ in range(TITLE_LINES_MAX)]


@dataclass(frozen=True, slots=True)
class Header:
    """A line of column names."""

    line: int
    separator: str
    names: list[str]
    columns: dict[str, int]
    """The index of each field that has a column."""


def find_header(lines: list[str], names: Names, chosen: Mapping[str, str]) -> Header:
    """Find the line that names the most fields; the first wins a tie. `chosen` maps fields to the user's names."""
    wanted = {**names, **{field: (name_key(name),) for field, name in chosen.items()}}
    taken = {name_key(name) for name in chosen.values()}
    headers = []
    for number, line in enumerate(lines, 1):
        for separator in SEPARATORS + " ":
            cells = split(line.strip() if separator == " " else line, separator)
            present, columns = [name_key(cell) for cell in cells], {}
            for field, candidates in wanted.items():
                free = (name for name in candidates if name in present and (field in chosen or name not in taken))
                if (name := next(free, None)) is not None:
                    columns[field] = present.index(name)
            headers.append(Header(number, separator, cells, columns))
    return max(headers, key=lambda header: len(header.columns))


class CellBlock:
    """Consecutive rows of a table, by column."""

    def __init__(self, table: "CsvTable", rows: list[list[str]], lines: list[int]) -> None:
        self._table, self.lines = table, lines
        self._cells = {field: [row[index] for row in rows] for field, index in table.header.columns.items()}

    def __getitem__(self, field: str) -> list[str]:
        """A column's cells; empty ones if the table lacks it."""
        return self._cells.get(field) or [""] * len(self.lines)

    def parse(self, field: str, parse: Callable[[str], T]) -> list[T]:
        """Parse a column, each distinct cell once. A ValueError from `parse` is reported for that cell."""
        return self.parse_cells(field, self[field], lambda cell: parse(cell.strip()))

    def parse_cells(self, field: str, cells: Sequence[K], parse: Callable[[K], T]) -> list[T]:
        """Like `parse`, for values that combine a column's cells with others."""
        values = {}
        for cell in dict.fromkeys(cells):
            try:
                values[cell] = parse(cell)
            except ValueError as error:
                raise self.error(cells.index(cell), field, str(error)) from None
        return [values[cell] for cell in cells]

    def error(self, row: int, field: str, problem: str) -> ConfigError:
        """The error for a cell."""
        header = self._table.header
        name = header.names[header.columns[field]] if field in header.columns else field
        cell = self[field][row].strip()[:QUOTED_MAX]
        return ConfigError(f"{self._table.path}, line {self.lines[row]}, column {name!r}: {cell!r} {problem}")


class TimeOrder:
    """Checks that the blocks of a table are in time order."""

    def __init__(self) -> None:
        self._latest_ns = 0

    def check(self, block: CellBlock, field: str, times_ns: np.ndarray, is_checked: np.ndarray) -> None:
        """Raise ConfigError if one of the checked rows is much earlier than a previous one."""
        times_ns = times_ns.astype(np.int64)
        latest_ns = np.maximum.accumulate(np.maximum(times_ns * is_checked, self._latest_ns))
        self._latest_ns = int(latest_ns[-1])
        if (is_early := is_checked & (times_ns < latest_ns - DISORDER_MAX_NS)).any():
            raise block.error(int(is_early.argmax()), field, "is before an earlier row's: sort the rows by time")


class CsvTable:
    """A CSV file whose header names the `required` fields. Both opening and reading may raise ConfigError."""

    def __init__(self, path: Path, names: Names, required: Sequence[str], chosen: Mapping[str, str]) -> None:
        self.path = path
        self.header = header = find_header(first_lines(path), names, chosen)
        if missing := [field for field in dict.fromkeys((*chosen, *required)) if field not in header.columns]:
            field, found = missing[0], ", ".join(repr(name[:QUOTED_MAX]) for name in header.names[:30])
            problem = (
                f"no column {chosen[field]!r}" if field in chosen else f"no column for the {field}: name it {field!r}"
            )
            raise ConfigError(f"{path} has {problem}. Its line {header.line} has {found or 'nothing'}")
        present = [name_key(name) for name in header.names]
        for index in header.columns.values():
            if present.count(present[index]) > 1:
                raise ConfigError(f"{path} has two columns named {header.names[index]!r}: rename or remove one")

    def blocks(self, on_open: OpenCallback | None = None) -> Iterator[CellBlock]:
        """The rows after the header, without empty lines, comments and repetitions of the header."""
        header, rows, lines = self.header, [], []
        width = len(header.names)
        with open_text(self.path, errors="replace", wanted="message", on_open=on_open) as file:
            reader = csv.reader(islice(file, header.line, None), delimiter=header.separator, skipinitialspace=True)
            try:
                for row in reader:
                    if not "".join(row).strip(" \t\x1a") or row[0].startswith("#") or row == header.names:
                        continue
                    if len(row) != width:
                        if "".join(row[width:]).strip():
                            raise csv.Error(f"{len(row)} cells where the header has {width}")
                        row.extend([""] * (width - len(row)))
                    rows.append(row)
                    lines.append(header.line + reader.line_num)
                    if len(rows) == BLOCK_ROWS:
                        yield CellBlock(self, rows, lines)
                        rows, lines = [], []
            except csv.Error as error:
                raise ConfigError(f"{self.path}, line {header.line + reader.line_num}: {error}") from None
        if rows:
            yield CellBlock(self, rows, lines)

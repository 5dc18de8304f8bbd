"""Reads a CSV file with named columns in blocks. Errors name the file, line, column and value."""

import csv
import re
from collections.abc import Callable, Iterable, Iterator, Mapping, Sequence
from dataclasses import dataclass
from itertools import islice
from pathlib import Path
from typing import TypeVar

import numpy as np

from seriatim._common.text_files import OpenCallback, open_text
from seriatim.dataset.importing.csv_values import Times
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
TEXT_FIELDS = ("id", "order_id", "symbol", "maker_id", "first", "second")
"""The fields whose values may begin with #."""
CUT_SHORT = "the file may be cut short; if the line is complete, end it with a line break"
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

    def name_of(self, field: str) -> str:
        """The name of a field's column; empty if it has none."""
        return self.names[self.columns[field]] if field in self.columns else ""

    @property
    def unread(self) -> list[int]:
        """The indices of the named columns without a field."""
        return [index for index, name in enumerate(self.names) if name and index not in self.columns.values()]


def find_header(lines: list[str], names: Names, chosen: Mapping[str, str], *, is_strict: bool = False) -> Header:
    """Find the line that names the most fields; the first wins a tie.

    `chosen` maps fields to the user's names. An empty name leaves the field without a column.
    If `is_strict`, spaces separate nothing, and a line is split into the most cells: `,customer` has two.
    """
    wanted = {**names, **{field: (name_key(name),) if name else () for field, name in chosen.items()}}
    headers = []
    for number, line in enumerate(lines, 1):
        for separator in reversed(SEPARATORS) if is_strict else SEPARATORS + " ":
            cells = split(line.strip() if separator == " " else line, separator)
            present, columns = [name_key(cell) for cell in cells], {}
            taken = {name_key(name) for name in chosen.values()}
            for field, candidates in wanted.items():
                free = (name for name in candidates if name in present and (field in chosen or name not in taken))
                if (name := next(free, None)) is not None:
                    columns[field] = present.index(name)
                    taken.add(name)
            headers.append(Header(number, separator, cells, columns))
    return max(headers, key=lambda header: (len(header.columns), -header.line, is_strict * len(header.names)))


class CellBlock:
    """Consecutive rows of a table, by column."""

    def __init__(self, table: "CsvTable", rows: list[list[str]], lines: list[int]) -> None:
        self.table, self.lines, width = table, lines, len(table.header.names)
        self._widths = np.array([len(row) for row in rows])
        self._rows = [row if len(row) >= width else row + [""] * (width - len(row)) for row in rows]
        self._cells = {field: self[index] for field, index in table.header.columns.items()}

    def __getitem__(self, column: str | int) -> list[str]:
        """The cells of a field, which are empty if the table lacks it, or of the column with this index."""
        if isinstance(column, int):
            return [row[column] for row in self._rows]
        return self._cells.get(column) or [""] * len(self.lines)

    def parse(self, field: str, parse: Callable[[str], T]) -> list[T]:
        """Parse a column, each distinct cell once. A ValueError from `parse` is reported for that cell."""
        if field not in self._cells:
            return self.parse_cells(field, [""], parse) * len(self.lines)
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

    def parse_times(self, times: Times) -> list[int]:
        """The times of the rows. A time of day takes its date from the date column, if there is one."""

        def parse(cells: tuple[str, str]) -> int:
            day, clock = cells[0].strip(), cells[1].strip()
            try:
                return times.parse(f"{day} {clock}") if day and ":" in clock[:3] else times.parse(clock, day)
            except ValueError as error:
                raise ValueError(f"on the day {day[:QUOTED_MAX]!r} {error}" if day else error) from None

        return self.parse_cells("time", list(zip(self["date"], self["time"], strict=True)), parse)

    def error(self, row: int, column: str | int, problem: str) -> ConfigError:
        """The error for a cell."""
        header = self.table.header
        name = header.names[column] if isinstance(column, int) else header.name_of(column) or column
        cell = self[column][row].strip()[:QUOTED_MAX]
        return ConfigError(f"{self.table.path}, line {self.lines[row]}, column {name!r}: {cell!r} {problem}")

    def refuse(self, is_invalid: np.ndarray, column: str | int, problem: str) -> None:
        """Raise the error for the first invalid row, if there is one."""
        if is_invalid.any():
            raise self.error(int(is_invalid.argmax()), column, problem)

    def check_complete(self, is_checked: np.ndarray | bool = True) -> None:
        """Raise ConfigError if one of the checked rows ends before a column that is read."""
        for index in sorted(self.table.header.columns.values()):
            problem = "is missing, because the row is cut short: complete or remove it"
            self.refuse((self._widths <= index) & is_checked, index, problem)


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
    """A CSV file whose header names the `required` fields. Both opening and reading may raise ConfigError.

    A strict table is for rows whose effect is permanent. Its header must be unambiguous, and below the header it
    skips only empty rows.
    """

    def __init__(
        self,
        path: Path,
        names: Names,
        required: Sequence[str],
        chosen: Mapping[str, str] | None = None,
        *,
        is_strict: bool = False,
    ) -> None:
        has_column_option, chosen = chosen is not None, chosen or {}
        self.path, self.chosen, self._is_strict = path, chosen, is_strict
        self.comments = 0
        """The number of titles, comments and repeated headers in the latest pass."""
        self.unterminated_line = 0
        """The number of the last line, once it is known to be a row without a line break."""
        self._marked_rows, self._line = 0, ""
        lines = first_lines(path)
        self.header = header = find_header(lines, names, chosen, is_strict=is_strict)
        if missing := [field for field in (*filter(chosen.get, chosen), *required) if field not in header.columns]:
            field, found = missing[0], ", ".join(repr(name[:QUOTED_MAX]) for name in header.names[:30])
            advice = f"name it {field!r}" + (f", or add --column {field}=NAME" if has_column_option else "")
            problem = f"no column {chosen[field]!r}" if field in chosen else f"no column for the {field}: {advice}"
            raise ConfigError(f"{path} has {problem}. Its line {header.line} has {found or 'nothing'}")
        present = [name_key(name) for name in header.names]
        for index in header.columns.values():
            if present.count(present[index]) > 1:
                raise ConfigError(f"{path} has two columns named {header.names[index]!r}: rename or remove one")
        if is_strict:
            self._check_unambiguous(names, lines)

    def _check_unambiguous(self, names: Names, lines: list[str]) -> None:
        """Raise ConfigError if two columns fit one field, or a line above the header may be a row."""
        header = self.header
        for field, candidates in names.items():
            if len(found := [repr(name) for name in header.names if name_key(name) in candidates]) > 1:
                raise ConfigError(f"{self.path} has ambiguous columns for the {field}, {' and '.join(found)}: keep one")
        for number, line in enumerate(lines[: header.line - 1], 1):
            title, *others = split(line, header.separator) or [""]
            if any(others) or (title and " " not in title and not title.startswith("sep=")):
                problem = f"may be a row, but the header is on line {header.line}: begin the file with its header"
                raise ConfigError(f"{self.path}, line {number} {problem}")

    def blocks(self, on_open: OpenCallback | None = None) -> Iterator[CellBlock]:
        """The rows after the header, without empty lines, comments and repetitions of the header."""
        header, rows, lines, previous = self.header, [], [], []
        with open_text(self.path, errors="replace", wanted="message", on_open=on_open) as file:
            self.comments = sum(bool(line.strip(SEPARATORS + " \n")) for line in islice(file, header.line)) - 1
            self._marked_rows, line = 0, header.line
            reader = csv.reader(self._watch(file), delimiter=header.separator, skipinitialspace=True)
            try:
                for row in reader:
                    if not self._line or header.line + reader.line_num > line + 1:
                        self._check_quotes(row)
                    if self._is_data(row):
                        if not self._line.endswith("\n"):
                            self.unterminated_line = line + 1
                            self._check_last_row(row, previous + rows)
                        rows.append(row)
                        lines.append(line + 1)
                    line = header.line + reader.line_num
                    if len(rows) == BLOCK_ROWS:
                        yield CellBlock(self, rows, lines)
                        rows, lines, previous = [], [], rows
            except csv.Error as error:
                raise ConfigError(f"{self.path}, line {line + 1}: {error}") from None
        if rows:
            yield CellBlock(self, rows, lines)

    def notes(self) -> Iterator[str]:
        """The doubts that remain after a pass."""
        if self.unterminated_line:
            yield f"line {self.unterminated_line:,} has no line break: check that the file is not cut short"
        if self._marked_rows:
            yield f"rows that begin with # were read as data: {self._marked_rows:,}; a comment has a space after the #"

    def _watch(self, lines: Iterable[str]) -> Iterator[str]:
        """Pass lines on, and keep the latest one, which is empty at the end of the file."""
        for line in lines:
            self._line = line
            yield line
        self._line = ""

    def _check_quotes(self, row: list[str]) -> None:
        """Raise csv.Error if a quoted cell runs to the end of the file, or takes in other rows."""
        separators = (cell.count(self.header.separator) for cell in row if "\n" in cell)
        if not self._line or max(separators, default=0) >= len(self.header.names) - 1:
            raise csv.Error("a quotation mark is not closed: complete or remove the row")

    def _is_data(self, row: list[str]) -> bool:
        names = self.header.names
        if len(row) == len(names) and row[0][:1].isdigit() and row != names:
            return True
        if not "".join(row).strip(" \t\x1a"):
            return False
        if not self._is_strict and (row == names or (row[0].startswith("#") and self._is_comment(row))):
            self.comments += 1
            return False
        if len(row) > len(names) and "".join(row[len(names) :]).strip():
            raise csv.Error(f"{len(row)} cells where the header has {len(names)}")
        self._marked_rows += row[0].startswith("#")
        return True

    def _is_comment(self, row: list[str]) -> bool:
        """True unless the # at the start of a row is part of a value, as in the id #1001."""
        is_text = all(index or field in TEXT_FIELDS for field, index in self.header.columns.items())
        return not (is_text and re.fullmatch(r"#\S+\s*", row[0]) and any(row[1:]))

    def _check_last_row(self, row: list[str], earlier: list[list[str]]) -> None:
        """Raise csv.Error if a row without a line break looks like the beginning of one of the `earlier` rows' kind."""
        index, names = len(row) - 1, self.header.names
        if earlier and len(row) < min(len(names), *map(len, earlier)):
            raise csv.Error(f"the column {names[len(row)]!r} is missing: {CUT_SHORT}")
        field = next((field for field, each in self.header.columns.items() if each == index), None)
        if (symbol := self.header.columns.get("symbol", index)) < index:
            earlier = [other for other in earlier if other[symbol : symbol + 1] == [row[symbol]]]
        cells = {other[index] for other in earlier if len(other) > index} - {""}
        if field and row[index] and cells and row[index] not in cells and _looks_cut(field, row[index], cells):
            raise csv.Error(f"{row[index][:QUOTED_MAX]!r} is unlike the rest of column {names[index]!r}: {CUT_SHORT}")


def _looks_cut(field: str, cell: str, others: set[str]) -> bool:
    """True if a cell begins another symbol, lacks its column's fixed decimals, or is a far lower price."""
    if field in TEXT_FIELDS:
        return field == "symbol" and any(other.startswith(cell) for other in others)
    whole, mark, fraction = cell.replace(",", ".").partition(".")
    parts = [other.replace(",", ".").partition(".") for other in others]
    if cell.isalpha() or (cell == "0" and field == "price" and all(part[0] != "0" for part in parts)):
        return False
    decimals = {len(part[2]) for part in parts}
    is_padded = len(decimals) == 1 and any(part[2].endswith("0") for part in parts)
    if (mark and not fraction) or (is_padded and len(fraction) < min(decimals)):
        return True
    lowest = min((float(part[0]) for part in parts if part[0].isdecimal()), default=0)
    return field == "price" and cell.isdecimal() and 5 * float(whole) < lowest

"""Finds and reads LOBSTER's order book file, whose row k is the book after message k.

A row has the ask price, ask size, bid price and bid size of each level. An unoccupied level has the size 0.
"""

import re
from collections.abc import Generator, Iterable, Iterator, Sequence
from contextlib import closing
from pathlib import Path

import numpy as np

from seriatim._common.deferred import zipfile
from seriatim._common.text_files import open_text
from seriatim.dataset.importing.lobster_file import AMOUNTS, QUOTED_MAX, are_integers
from seriatim.dataset.importing.numeric_text import Layout, blocks, cells_of, is_header_line, split
from seriatim.dataset.importing.rows import BUY, Action
from seriatim.errors import ConfigError

LEVEL_COLUMNS = 4
STRETCH_MESSAGES = 500
"""A file that contradicts most of this many consecutive messages is out of step with them."""
MESSAGE = re.compile(r"message(?!.*message)")
SUFFIXES = re.compile(r"(\.(csv|txt|tsv|gz|bz2|xz|zst|zip))+$")
SIGNS = np.zeros(max(Action) + 1, np.int64)
"""The sign of each action's change to its level."""
SIGNS[[Action.ADD, Action.REDUCE, Action.DELETE, Action.EXECUTE]] = 1, -1, -1, -1


class BookFile:
    """An order book file. `member` selects it in a zip archive."""

    def __init__(self, path: Path, member: str = "orderbook") -> None:
        self.path, self._member = path, member
        self.levels = 0
        self.notes: list[str] = []
        self._recent = np.zeros(0, np.uint64)
        """For each of the last messages that were checked: its line if it is contradicted, or else 0."""
        self._last: np.ndarray | None = None
        self._contradicted = self._first_contradicted = 0

    def pair(self, batches: Iterable[np.ndarray]) -> Generator[tuple[np.ndarray, np.ndarray]]:
        """Yield messages with their rows. Raises ConfigError if the file is invalid, or is not theirs."""
        with closing(self._blocks()) as books:
            book = np.zeros(0)
            for batch in batches:
                rows = batch
                while len(rows):
                    if not len(book) and not len(book := next(books, book)):
                        raise self._error(f"is cut short: it has no row for the message in line {rows['message'][0]:,}")
                    count = min(len(rows), len(book))
                    self._compare(rows[:count], book[:count])
                    yield rows[:count], book[:count]
                    rows, book = rows[count:], book[count:]
            if len(book) or next(books, None) is not None:
                self.notes.append("the order book file has more rows than the message file, which may be cut short")
        if self._contradicted:
            self.notes.append(
                f"the order book file contradicts {self._contradicted:,} of the messages, first that in line "
                f"{self._first_contradicted:,}; the journal follows the order book file"
            )

    def _compare(self, rows: np.ndarray, book: np.ndarray) -> None:
        """Count the messages that do not change their level by their size."""
        before = np.concatenate((book[:1] if self._last is None else self._last, book[:-1]))
        change = SIGNS[rows["action"]] * rows["quantity"]
        (old, was_shown), (new, is_shown) = _size_at(before, rows), _size_at(book, rows)
        is_checked = was_shown & is_shown & (change != 0)
        is_checked[0] &= self._last is not None
        lines = rows["message"][is_checked & (new - old != change)]
        self._last = book[-1:].copy()
        self._contradicted += len(lines)
        self._first_contradicted = self._first_contradicted or int(lines[:1].sum())
        recent = np.concatenate((self._recent, np.where(new - old != change, rows["message"], 0)[is_checked]))
        self._recent, length = recent[-STRETCH_MESSAGES:], min(len(recent), STRETCH_MESSAGES)
        totals = np.concatenate(([0], np.cumsum(recent > 0)))
        if (is_contradicted := 2 * (totals[length:] - totals[: len(totals) - length]) > length).any():
            start = is_contradicted.argmax()
            raise self._error(
                f"contradicts most messages from their line {next(filter(None, recent[start:])):,} on, so one of the "
                "files lacks rows, or it is of another day, stock or number of levels"
            )

    def _blocks(self) -> Generator[np.ndarray]:
        layout, line_number = None, 1
        with open_text(self.path, errors="replace", wanted=self._member) as file:
            for lines in blocks(file):
                layout = layout or self._layout(lines)
                if len(book := layout.numbers(lines)):
                    if first := next(_problems(book), None):
                        row, problem = first
                        index = [index for index, _ in layout.rows(lines)][row]
                        fits = layout.fits(split(lines[index], layout.separator))
                        cause = problem if fits else f"other than {len(layout.columns)} numbers"
                        raise self._error(f"has {cause} in line {line_number + index:,}, {lines[index][:QUOTED_MAX]!r}")
                    book[:, ::2][~(book[:, 1::2] > 0)] = 0
                    yield np.nan_to_num(book, copy=False).astype(np.int64, order="C")
                line_number += len(lines)

    def _layout(self, lines: list[str]) -> Layout:
        """Find the columns, and blank the header lines."""
        names: list[str] = []
        for index, line in enumerate(lines):
            cells, separator = cells_of(line)
            if is_header_line(cells) or (separator is None and line[:1].isalpha()) or line.startswith("# "):
                names, lines[index] = cells if any(cells) else names, ""
                continue
            width = max(column for column, cell in enumerate(cells, 1) if cell)
            columns = _named_columns([""] * (width - len(names)) + names)
            if not columns and (width < LEVEL_COLUMNS or width % LEVEL_COLUMNS > 1):
                raise self._error(f"has {width} columns in line {index + 1}, instead of four for each level")
            columns = columns or tuple(range(width % LEVEL_COLUMNS, width))  # without an index column
            self.levels = len(columns) // LEVEL_COLUMNS
            return Layout(separator, columns, 0, len(cells), len(cells))
        raise self._error("has no rows")

    def _error(self, problem: str) -> ConfigError:
        remedy = "name the right one with --order-book FILE, or add --no-order-book"
        return ConfigError(f"the order book file {self.path} {problem}: {remedy}")


def find_book_file(path: Path, name: str) -> BookFile | None:
    """The order book file beside the message file `name`, or in the same zip archive. `path` is the file on disk."""
    stems = {MESSAGE.sub("orderbook", _stem(each)) for each in (name, path.name) if MESSAGE.search(_stem(each))}
    if not stems:
        return None
    if name != path.name and zipfile.is_zipfile(path):
        with zipfile.ZipFile(path) as archive:
            if members := [member for member in archive.namelist() if _stem(member) in stems]:
                return BookFile(path, members[0].lower())
    files = sorted(file for file in path.parent.glob("*") if _stem(file.name) in stems and file.is_file())
    return BookFile(files[0]) if files else None


def without_book_files(paths: Sequence[Path]) -> list[Path]:
    """The files that are not the order book file of another, which a shell pattern may match too."""
    names = ((path.parent, _stem(path.name)) for path in paths)
    books = {(folder, MESSAGE.sub("orderbook", stem)) for folder, stem in names if MESSAGE.search(stem)}
    return [path for path in paths if (path.parent, _stem(path.name)) not in books]


def _stem(name: str) -> str:
    return SUFFIXES.sub("", Path(name).name.lower())


def _named_columns(names: list[str]) -> tuple[int, ...]:
    """The columns in LOBSTER's order, if a header has names such as `Ask Price 1` or `bid_size_1` for whole levels."""
    found = {}
    for column, name in enumerate(map(str.lower, names)):
        if re.search("ask|sell|offer|bid|buy", name):
            level = int("".join(re.findall("[0-9]", name)[:4]) or 0)
            found[level, bool(re.search("bid|buy", name)), bool(re.search("size|sz|vol|qty|quantity", name))] = column
    is_whole = len(found) == LEVEL_COLUMNS * len({level for level, _, _ in found})
    return tuple(found[key] for key in sorted(found)) if is_whole else ()


def _problems(book: np.ndarray) -> Iterator[tuple[int, str]]:
    """Yield the first row that has each kind of error."""
    prices, sizes = book[:, ::2], book[:, 1::2]
    is_empty = sizes == 0
    with np.errstate(invalid="ignore"):
        distances = (prices[:, 2:] - prices[:, :-2]) * np.resize([1, -1], prices.shape[1] - 2)
    for problem, is_valid in (
        ("a size that is not a whole number", is_empty | are_integers(sizes, AMOUNTS)),
        ("a price that is not dollars × 10,000", is_empty | are_integers(prices, AMOUNTS)),
        ("levels out of order", is_empty[:, 2:] | (~is_empty[:, :-2] & (distances > 0))),
    ):
        if not is_valid.all():
            yield int(is_valid.all(axis=1).argmin()), problem


def _size_at(book: np.ndarray, rows: np.ndarray) -> tuple[np.ndarray, np.ndarray]:
    """The size at each message's side and price, and whether that price is within the row's levels."""
    is_buy, price = rows["side"] == BUY, rows["price"]
    prices, sizes = (np.where(is_buy[:, None], book[:, first + 2 :: 4], book[:, first::4]) for first in (0, 1))
    is_shown = (sizes[:, -1] == 0) | np.where(is_buy, price >= prices[:, -1], price <= prices[:, -1])
    return (sizes * (prices == price[:, None])).sum(axis=1), is_shown

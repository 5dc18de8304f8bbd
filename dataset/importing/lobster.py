"""A LOBSTER message file as a feed."""

import re
from collections.abc import Generator, Iterator
from contextlib import closing

import numpy as np

from seriatim.dataset.coverage import Coverage, Extent
from seriatim.dataset.importing.lobster_book import BookFile, find_book_file
from seriatim.dataset.importing.lobster_file import HALT, read_messages
from seriatim.dataset.importing.rows import BUY, MARKET_ROW, SELL, Action, Crossing
from seriatim.dataset.importing.stock_feed import StockFeed
from seriatim.dataset.times import SECOND_NS
from seriatim.errors import ConfigError

ACTIONS = np.array(
    [0, Action.ADD, Action.REDUCE, Action.DELETE, Action.EXECUTE, Action.HIDDEN_TRADE, Action.CROSS_TRADE, Action.HALT]
)
"""The action for each LOBSTER message type."""
WITHOUT_BOOK_FILE = "without its order book file, the book lacks what changed beyond the file's levels"
LEVELS_IN_NAME = re.compile(r"message[-_]([0-9]{1,3})(?![0-9])", re.IGNORECASE)
RESUME_PRICE = 1
"""The price of a halt message when trading resumes. It is -1 at the halt, and 0 when only quoting resumes."""


class LobsterFeed(StockFeed):
    """A LOBSTER feed: the changes to the best levels of a stock's book, in a file for each day."""

    name = "lobster"
    crossing = Crossing.REMOVE_STALE
    supported = ("date", "zone", "tick_size", "order_book", "no_order_book")
    states_hours = True

    def batches(self) -> Generator[np.ndarray]:
        coverages = []
        for _ in self.each_file():
            coverages.append((yield from self._file_coverage()))
        with_books = [each for each in coverages if each.extent == Extent.LEVELS]
        extent = Extent.LEVELS if with_books == coverages else Extent.CHANGES
        self.coverage = Coverage(extent, min((each.levels for each in coverages if each.levels), default=0))
        if with_books and self.has_several_files:
            self.notes.append(
                f"{len(with_books):,} of the files have an order book file, to level {min(with_books).levels}"
            )
        for _, coverage in zip(self.each_file(), coverages, strict=True):
            self.depth = None
            if self.begins_day(symbol := self.default_symbol()):
                yield self.night()
            book = self._book_file() if coverage.extent == Extent.LEVELS else None
            yield from self._file_batches(self.instrument_of(symbol), book)
        self.add_tick_notes()

    def times_ns(self) -> Iterator[np.ndarray]:
        return (rows["time_ns"] for rows in self._messages(0))

    def _file_coverage(self) -> Generator[np.ndarray, None, Coverage]:
        """The coverage of the current file. It has exact levels if its order book file is usable."""
        if (book := self._book_file()) and (self.options.order_book or (yield from self._fits(book))):
            return Coverage(Extent.LEVELS, book.levels)
        levels = LEVELS_IN_NAME.search(self.file_names[0])
        return Coverage(Extent.CHANGES, int(levels[1]) if levels else 0)

    def _file_batches(self, instrument: int, book: BookFile | None) -> Generator[np.ndarray]:
        if book is None:
            yield from (self.files.numbered(self.in_ticks(rows)) for rows in self._messages(instrument))
            self.notes += self.new_notes([WITHOUT_BOOK_FILE])
            return
        for rows, depth in book.pair(self._messages(instrument)):
            if self.options.order_book:  # it has had no pass of its own
                self.coverage = Coverage(Extent.LEVELS, book.levels)
            self.depth = self._depth_in_ticks(depth, rows["message"])
            yield self.files.numbered(self.in_ticks(rows))
        if not self.has_several_files:
            self.notes.append(f"the book follows {book.path.name}, to level {book.levels}")
        self.notes += self.new_notes(book.notes)

    def _fits(self, book: BookFile) -> Generator[np.ndarray, None, bool]:
        """Check, in a pass of its own, an order book file that the user has not named. Warn if it is unusable."""
        self.passes = 2
        try:
            with closing(self._messages(0)) as messages:
                for _ in book.pair(messages):
                    yield np.zeros(0, MARKET_ROW)
        except (ConfigError, OSError) as error:  # an error in the messages recurs in the second pass
            self.warnings.append(f"only the messages are imported, because {error}")
            return False
        return True

    def _depth_in_ticks(self, depth: np.ndarray, messages: np.ndarray) -> np.ndarray:
        """Convert rows of the order book file in place, and remove the levels that are left out."""
        depth[:, ::2] = self.order_ticks(depth[:, ::2], messages, np.resize([SELL, BUY], depth.shape[1] // 2))
        prices, sizes = depth[:, 2::4], depth[:, 3::4]
        if sizes[prices == 0].any():
            sizes[prices == 0] = 0
            order = np.argsort(prices == 0, axis=1, kind="stable")
            prices[:], sizes[:] = np.take_along_axis(prices, order, 1), np.take_along_axis(sizes, order, 1)
        return depth

    def _book_file(self) -> BookFile | None:
        if self.options.order_book is None:
            return None if self.options.no_order_book else find_book_file(self.path, self.file_names[0])
        if self.options.no_order_book:
            raise ConfigError("--order-book and --no-order-book exclude each other: pass one of them")
        if self.has_several_files:
            raise ConfigError("--order-book fits only one message file: omit it, and each finds its own beside it")
        return BookFile(self.options.order_book)

    def _messages(self, instrument: int) -> Generator[np.ndarray]:
        self.messages = 0
        for numbers, lines in read_messages(self.path, self.files.on_open):
            rows = np.zeros(len(numbers), MARKET_ROW)
            # Only the fields of types 1 to 4 are validated.
            time, kind, order, size, price, direction = np.nan_to_num(numbers).clip(-1, 2**62).T
            rows["message"], rows["instrument"] = lines, instrument
            rows["time_ns"] = np.rint(time * SECOND_NS).astype(np.int64) + self.new_york_midnight_ns()
            rows["order"], rows["quantity"], rows["price"] = order.clip(0), size.clip(0), price
            rows["side"] = np.select((direction > 0, direction < 0), (BUY, SELL))
            rows["action"] = np.where(
                (kind == HALT) & (price == RESUME_PRICE), Action.RESUME, ACTIONS[kind.astype(int)]
            )
            self.messages += len(rows)
            yield rows

"""The base class of the readers of each format, and the options of an import."""

import re
from abc import ABC, abstractmethod
from collections import Counter
from collections.abc import Generator, Iterable, Iterator
from contextlib import suppress
from dataclasses import dataclass, field
from datetime import date, datetime, time, tzinfo
from decimal import Decimal
from functools import cached_property
from pathlib import Path
from typing import ClassVar
from unicodedata import normalize

import numpy as np

from seriatim._common.text_files import open_binary
from seriatim.dataset.coverage import Coverage, Extent
from seriatim.dataset.importing.input_files import InputFiles
from seriatim.dataset.importing.rows import MARKET_ROW, Crossing
from seriatim.dataset.importing.ticks import PriceGrid
from seriatim.dataset.times import SECOND_NS
from seriatim.engine import Instrument
from seriatim.errors import ConfigError

SYMBOL_BYTES = 16
YEARS = range(1990, 2100)
"""Plausible years for market data: narrow enough to infer a timestamp's unit and the order of a date's parts."""
DATES_IN_NAMES = (
    (r"(?<!\d)\d{4}([-_.])\d\d\1\d\d(?!\d)", ("%Y-%m-%d",)),
    (r"(?<!\d)\d{8}(?!\d)", ("%Y%m%d", "%m%d%Y")),
    (r"(?<=^S)\d{6}(?=-v)", ("%m%d%y",)),
)
"""Date patterns for names like AAPL_2012-06-21_…_message_10.csv, 01302019.NASDAQ_ITCH50.gz and S013019-v50.txt.gz."""


@dataclass(frozen=True, slots=True)
class ImportOptions:
    """The options of `seriatim journal import`, with the same names."""

    format: str | None = None
    symbol: tuple[str, ...] = ()
    date: "date | None" = None
    zone: tzinfo | None = None
    tick_size: Decimal | None = None
    lot_size: Decimal | None = None
    column: dict[str, str] = field(default_factory=dict)
    trades: Path | None = None
    order_book: Path | None = None
    no_order_book: bool = False


class Feed(ABC):
    """Files of market data in one format. Opening or reading raises ConfigError if a file or an option is invalid."""

    name: ClassVar[str]
    crossing: ClassVar[Crossing]
    supported: ClassVar[tuple[str, ...]]
    """The options that apply to the format, besides `format` and `symbol`."""
    passes: int = 1
    """The number of passes over each file."""
    states_hours: bool = False
    """True if the files show each close: by status records, or because each is a day."""
    member: ClassVar[str] = "message"
    """Name fragment that selects the file to read when a zip archive holds several."""

    def __init__(self, path: Path, options: ImportOptions) -> None:
        for name in ImportOptions.__slots__:
            if getattr(options, name) and name not in ("format", "symbol", *self.supported):
                raise ConfigError(f"--{name.replace('_', '-')} does not apply to {path}, whose format is {self.name}")
        self.options = options
        self.files = InputFiles(path)
        self.instruments: list[Instrument] = []
        """The instruments of the rows read so far. Their ids count from 1."""
        self.messages = 0
        self.skipped: Counter[str] = Counter()
        """Counts of the lines and messages that have no row, by their key in `report.SKIPPED`."""
        self.coverage = Coverage(Extent.PARTIAL)
        """The part of the book that the file vouches for. It is final at the first row."""
        self.notes: list[str] = []
        self.warnings: list[str] = []
        """The ways in which the journal's trades differ from the file's."""
        self.depth: np.ndarray | None = None
        """The rows of an order book file for the last batch."""
        self.tape, self.tape_quantity = np.zeros(0, MARKET_ROW), Decimal(0)
        """The trades of `--trades`, and their quantity before rounding."""
        self._symbols: set[str] = set()
        self._spellings: dict[str, str] = {}

    @abstractmethod
    def batches(self) -> Generator[np.ndarray]:
        """Read the file as MARKET_ROW arrays. A message that is left out has the action 0, and a finding."""

    @abstractmethod
    def times_ns(self) -> Iterator[np.ndarray]:
        """Read the file's times, by which it is ordered among others, as int64 arrays."""

    @property
    def path(self) -> Path:
        """The file that is being read."""
        return self.files.current

    def each_file(self) -> Iterator[Path]:
        """Select each file in turn. `messages` and `skipped` count the current file, and afterwards all files."""
        messages, skipped = 0, Counter[str]()
        for path in self.files.paths:
            self.select(path)
            self.messages = 0
            self.skipped.clear()
            yield path
            messages += self.messages
            skipped.update(self.skipped)
        self.messages = messages
        self.skipped.clear()
        self.skipped.update(skipped)

    def select(self, path: Path) -> None:
        """Make a file the current one."""
        self.files.current = path
        with suppress(AttributeError):
            del self.file_names

    @property
    def has_several_files(self) -> bool:
        """True if a message's number alone does not identify it."""
        return len(self.files.paths) > 1

    def new_notes(self, notes: Iterable[str]) -> list[str]:
        """The notes on the current file that have not been added yet, with the file's name if there are several."""
        prefix = f"{self.path.name}: " if self.has_several_files else ""
        return [prefix + note for note in notes if prefix + note not in self.notes]

    def add_instrument(self, name: str, tick_size: Decimal, lot_size: Decimal = Decimal(1)) -> int:
        """Add an instrument and return its id. A name that is not a valid symbol, or is in use, is adapted."""
        instrument = len(self.instruments) + 1
        symbol = re.sub(r"[^!-~]+", "_", name)
        if not 0 < len(symbol) <= SYMBOL_BYTES or symbol in self._symbols:
            suffix = f"~{instrument}"
            symbol = symbol[: SYMBOL_BYTES - len(suffix)] + suffix
        if symbol != name:
            self.notes.append(f"{name!a} has the symbol {symbol}")
        if (other := self._spellings.setdefault(normalize("NFKC", name).casefold().rstrip("."), name)) != name:
            self.notes.append(f"{other!a} and {name!a} are separate instruments")
        self._symbols.add(symbol)
        self.instruments.append(Instrument(instrument, symbol, tick_size, lot_size))
        return instrument

    def choose_tick_size(self, name: str, grid: PriceGrid, defined: int = 0) -> Decimal:
        """Return `--tick-size`, or else the tick size that the file defines or implies."""
        size = self.options.tick_size or grid.tick_size(defined)
        if grid.rounds_trades(size):
            self.warnings.append(f"trade prices of {name!a} are rounded to a hundredth of the tick size {size:f}")
        if not (self.options.tick_size or defined) and (step := grid.coarser_step(size)):
            self.notes.append(f"the orders of {name!a} also fit --tick-size {step:f}, but the file does not prove it")
        return size

    @cached_property
    def file_names(self) -> tuple[str, str]:
        """The name of the file that is read, which may be in a zip archive, and the name of the file on disk."""
        with open_binary(self.path, wanted=self.member) as file:
            return Path(getattr(file, "name", "") or self.path).name, self.path.name

    def default_symbol(self) -> str:
        """The symbol to use for a file without symbols: `--symbol`, or else the first word of the file's name."""
        if len(self.options.symbol) > 1:
            raise ConfigError(f"{self.path} holds one instrument, so --symbol only sets its name: pass it once")
        word = re.match(r"[A-Za-z][A-Za-z0-9]*(\.[A-Z](?=_))?", self.file_names[0])
        return next(iter(self.options.symbol), word[0].upper()[:SYMBOL_BYTES] if word else "UNKNOWN")

    def check_symbols(self, found: set[str]) -> None:
        """Raise ConfigError unless the files have every symbol given with `--symbol`."""
        if missing := [symbol for symbol in self.options.symbol if symbol not in found]:
            raise ConfigError(f"{self.files} has no symbol {', '.join(missing)}: check its spelling and case")

    def day(self) -> date:
        """The date to use for times without a date: `--date`, or else the date in the file's name."""
        if (day := self.options.date or next(filter(None, map(date_in_name, self.file_names)), None)) is None:
            raise ConfigError(f"{self.path} has only times of day, and no date in its name: add --date YYYY-MM-DD")
        return day


def midnight_ns(day: date, zone: tzinfo) -> int:
    """The start of a day, at the UTC offset of its noon, so that a clock change does not shift the trading hours."""
    return (int(datetime.combine(day, time(12), zone).timestamp()) - 12 * 3_600) * SECOND_NS


def date_in_name(name: str) -> date | None:
    """The first valid date in a file's name."""
    for pattern, formats in DATES_IN_NAMES:
        for match in re.finditer(pattern, name):
            for form in formats:
                with suppress(ValueError):
                    if (day := datetime.strptime(re.sub("[_.]", "-", match[0]), form).date()).year in YEARS:
                        return day
    return None

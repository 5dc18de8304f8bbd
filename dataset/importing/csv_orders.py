"""A CSV file of order events, with named columns, as a feed."""

from collections.abc import Callable, Generator, Iterator
from datetime import UTC
from decimal import Decimal
from pathlib import Path
from unicodedata import normalize

import numpy as np

from seriatim.dataset.importing.csv_reader import QUOTED_MAX, CellBlock, CsvTable, TimeOrder, name_key
from seriatim.dataset.importing.csv_values import MISSING, Numbers, Times, order_id
from seriatim.dataset.importing.feed import Feed, ImportOptions
from seriatim.dataset.importing.rows import ABSENT, BUY, MARKET_ROW, SELL, Action, Crossing
from seriatim.errors import ConfigError

NAMES = {
    "time": "exchangetimestamp exchangetime tsevent eventtime transacttime microtimestamp timestamp time timens ts "
    "datetime seconds",
    "date": "date tradedate day",
    "id": "orderid id order orderref orderreference orderno ordernumber oid clordid",
    "action": "action event eventtype messagetype msgtype operation op kind type status",
    "side": "side direction buysell bidask",
    "price": "price limitprice px",
    "quantity": "quantity size volume qty amount shares orderqty remainingsize",
    "symbol": "symbol ticker instrument pair product productid stock sym",
}
COLUMN_NAMES = {field: names.split() for field, names in NAMES.items()}
REQUIRED = ("time", "id", "side", "price", "quantity")

ACTION_WORDS = {
    Action.ADD: "add added new create created open insert submit place placed limit market a n",
    Action.MODIFY: "modify modified change changed update updated amend amended replace replaced m u",
    Action.REDUCE: "cancel cancelled canceled reduce reduced partialcancel c x",
    Action.DELETE: "delete deleted remove removed done expire expired d",
    Action.EXECUTE: "execute executed execution fill filled partialfill trade match e f t",
    Action.CLEAR: "clear",
}
ACTIONS = {word: action for action, words in ACTION_WORDS.items() for word in words.split()}
SIDES = dict.fromkeys(("buy", "bid", "b", "1", "+1", "1.0"), BUY) | dict.fromkeys(MISSING, 0)
SIDES |= dict.fromkeys(("sell", "ask", "offer", "s", "a", "-1", "-1.0", "2", "2.0"), SELL)

AMOUNT_MAX = 10**12
"""The engine's highest price in ticks and quantity in lots."""
DECIMALS_MAX = 18
GENERATED_ID_BASE = 1 << 63
"""A new order without an id is assigned this base plus its line number. Hashed ids are all lower."""
UNITS = {"price": "tick_size", "quantity": "lot_size"}


class CsvFeed(Feed):
    """A feed of incoming orders and their updates. The first pass finds the tick and lot sizes."""

    name = "csv"
    crossing = Crossing.MATCH
    supported = ("date", "zone", "tick_size", "lot_size", "column", "trades")
    passes = 2

    def __init__(self, path: Path, options: ImportOptions) -> None:
        super().__init__(path, options)
        if unknown := set(options.column) - set(NAMES):
            raise ConfigError(f"--column has no field {unknown.pop()!r}; the fields are {', '.join(NAMES)}")
        self._table = CsvTable(path, COLUMN_NAMES, REQUIRED, options.column)
        self._numbers = Numbers(self._table.header.separator)
        self.times = Times(options.zone or UTC, self.day)
        self.ids: dict[str, int] = {}
        """The id of each wanted instrument, by its cell in the symbol column."""
        self._order, self._market_orders = TimeOrder(), 0

    def batches(self) -> Generator[np.ndarray]:
        yield from self._find_instruments()
        held = np.zeros(0, MARKET_ROW)
        for block in self._table.blocks(self.on_open):
            self.messages += len(block.lines)
            rows = np.concatenate((held, self._rows(block)))
            _mark_untraded(rows)
            held = rows[-1:]  # held back, because the next block's first row may delete its order
            yield rows[:-1]
        yield held
        self._add_notes()

    def _find_instruments(self) -> Iterator[np.ndarray]:
        """Infer each symbol's tick and lot size. Yields empty batches, so that progress is reported."""
        decimals: dict[str, dict[str, int]] = {}
        has_symbols = "symbol" in self._table.header.columns
        for block in self._table.blocks(self.on_open):
            symbols = block.parse("symbol", str)
            self._numbers.learn(dict.fromkeys(block["price"] + block["quantity"]))
            for symbol in dict.fromkeys(symbols):
                if not (has_symbols and self.options.symbol) or symbol in self.options.symbol:
                    if has_symbols and not symbol:
                        raise block.error(symbols.index(symbol), "symbol", "is not a symbol")
                    decimals.setdefault(symbol, dict.fromkeys(UNITS, 0))
            for field in (field for field, option in UNITS.items() if getattr(self.options, option) is None):
                for symbol, count in set(zip(symbols, block.parse(field, self._decimals), strict=True)):
                    if symbol in decimals:
                        decimals[symbol][field] = max(decimals[symbol][field], count)
            yield np.zeros(0, MARKET_ROW)
        if has_symbols:
            self.check_symbols(set(decimals))
        for symbol, found in decimals.items():
            sizes = (
                getattr(self.options, option) or Decimal(1).scaleb(-found[field]) for field, option in UNITS.items()
            )
            self.ids[symbol] = self.add_instrument(symbol or self.default_symbol(), *sizes)

    def _decimals(self, cell: str) -> int:
        number = self._numbers.parse(cell) or Decimal(0)
        count = max(0, -int(number.as_tuple().exponent))
        if count > DECIMALS_MAX or (count and abs(number.scaleb(count)) > AMOUNT_MAX):
            raise ValueError("has too many digits for any tick size or lot size: round the column")
        return count

    def _rows(self, block: CellBlock) -> np.ndarray:
        rows = np.zeros(len(block.lines), MARKET_ROW)
        rows["message"] = block.lines
        rows["instrument"] = instruments = block.parse("symbol", lambda symbol: self.ids.get(symbol, 0))
        rows["time_ns"] = parse_times(block, self.times)
        rows["order"] = block.parse("id", order_id)
        rows["action"] = block.parse("action", _action) if "action" in self._table.header.columns else Action.ADD
        rows["side"] = block.parse("side", _side)
        for field in UNITS:
            rows[field] = block.parse_cells(
                field, list(zip(instruments, block[field], strict=True)), self._units(field)
            )
        action, quantity = rows["action"], rows["quantity"]
        is_wanted, is_add, is_execution = rows["instrument"] != 0, action == Action.ADD, action == Action.EXECUTE
        self._order.check(block, "time", rows["time_ns"], is_wanted)
        lacks_id = np.array(block.parse("id", lambda cell: cell.lower() in MISSING))
        for field, is_invalid, problem in (
            ("side", is_add & (rows["side"] == 0), "is missing for a new order"),
            ("quantity", (is_add | is_execution) & (quantity == ABSENT), "is missing"),
            ("quantity", (quantity < 0) & (quantity != ABSENT), "is negative"),
            ("id", lacks_id & (action > Action.ADD) & (action < Action.EXECUTE), "does not name an order"),
        ):
            if (is_invalid & is_wanted).any():
                raise block.error(int((is_invalid & is_wanted).argmax()), field, problem)
        action[(action == Action.REDUCE) & (quantity <= 0)] = Action.DELETE
        action[is_execution & lacks_id] = Action.HIDDEN_TRADE
        rows["order"][is_add & lacks_id] = rows["message"][is_add & lacks_id] + np.uint64(GENERATED_ID_BASE)
        is_market = np.array(block.parse("action", lambda word: name_key(word) == "market"))
        is_market |= is_add & (rows["side"] == SELL)  # a sell limit of 0 accepts any price
        rows["price"][is_market & (rows["price"] == 0)] = ABSENT
        self._market_orders += int(np.count_nonzero(is_wanted & is_add & (rows["price"] == ABSENT)))
        self.skipped["other_symbols"] += int(np.count_nonzero(~is_wanted))
        return rows[is_wanted]

    def _units(self, field: str) -> Callable[[tuple[int, str]], int]:
        """A parser from an instrument id and a cell to ticks or lots."""

        def parse(key: tuple[int, str]) -> int:
            if not key[0] or (number := self._numbers.parse(key[1].strip())) is None:
                return ABSENT
            size = getattr(self.instruments[key[0] - 1], UNITS[field])
            if (count := number / size) != count.to_integral_value():
                raise ValueError(f"is not a multiple of the {UNITS[field].replace('_', ' ')} {size:f}")
            return max(-1, min(int(count), 2**62))

        return parse

    def _add_notes(self) -> None:
        header = self._table.header
        for name in ("date", "zone"):
            if getattr(self.options, name) and name not in self.times.missing_parts:
                raise ConfigError(f"the times in {self.path} have their own {name}: omit --{name}")
        if "zone" in self.times.missing_parts and self.options.zone is None:
            self.notes.append("times without a zone were read as UTC; --zone names another")
        if self.times.has_seconds_of_day:
            self.notes.append("times were read as seconds after midnight")
        spellings: dict[str, str] = {}
        for symbol in self.ids:
            if (other := spellings.setdefault(normalize("NFKC", symbol).casefold().rstrip("."), symbol)) != symbol:
                self.notes.append(f"{other!a} and {symbol!a} are separate instruments")
        if "action" not in header.columns:
            self.notes.append("there is no action column, so every row is a new order")
        if self._market_orders:
            self.notes.append(f"new orders without a price became market orders: {self._market_orders:,}")
        if ignored := [
            name for index, name in enumerate(header.names) if name and index not in header.columns.values()
        ]:
            self.notes.append(f"columns not read: {', '.join(map(ascii, ignored))}; --column selects one")


def parse_times(block: CellBlock, times: Times) -> list[int]:
    """The times of a block's rows. A time of day takes its date from the date column, if there is one."""

    def parse(cells: tuple[str, str]) -> int:
        day, clock = cells[0].strip(), cells[1].strip()
        try:
            return times.parse(f"{day} {clock}") if day and ":" in clock[:3] else times.parse(clock, day)
        except ValueError as error:
            raise ValueError(f"on the day {day[:QUOTED_MAX]!r} {error}" if day else error) from None

    return block.parse_cells("time", list(zip(block["date"], block["time"], strict=True)), parse)


def _action(word: str) -> int:
    if (action := ACTIONS.get(name_key(word).removeprefix("order").removesuffix("order"))) is None:
        raise ValueError("is not an action: add, modify, cancel, delete, execute or clear")
    return action


def _side(word: str) -> int:
    if (side := SIDES.get(word.lower().replace("\N{MINUS SIGN}", "-"))) is None:
        raise ValueError("is not a side: buy or sell, bid or ask, 1 or -1")
    return side


def _mark_untraded(rows: np.ndarray) -> None:
    """Mark orders that the next row fully deletes with the same timestamp, such as a crossing post-only order."""
    first, second = rows[:-1], rows[1:]
    is_untraded = (first["action"] == Action.ADD) & (second["action"] == Action.DELETE)
    for field in ("time_ns", "instrument", "order", "quantity"):
        is_untraded &= first[field] == second[field]
    first["action"][is_untraded] = Action.ADD_UNTRADED

"""A CSV file of order events, with named columns, as a feed."""

import re
from collections.abc import Generator, Iterator
from dataclasses import dataclass
from datetime import UTC
from decimal import Decimal
from itertools import compress
from pathlib import Path

import numpy as np

from seriatim.dataset.coverage import Coverage, Extent
from seriatim.dataset.importing.csv_columns import FILL_FIELDS, REQUIRED, check_are_orders, check_unread, open_orders
from seriatim.dataset.importing.csv_expiry import Expiries
from seriatim.dataset.importing.csv_lots import (
    AMOUNT_MAX,
    DECIMALS_MAX,
    QUANTITY_MAX,
    UNITS_MAX,
    Rounding,
    finest_lot_size,
)
from seriatim.dataset.importing.csv_order_states import UNCERTAIN_FILL, OrderStates, Quantities
from seriatim.dataset.importing.csv_reader import CUT_SHORT, CellBlock, TimeOrder
from seriatim.dataset.importing.csv_trades import as_rows, read_trades
from seriatim.dataset.importing.csv_values import MISSING, Numbers, Times, order_id
from seriatim.dataset.importing.csv_words import Meaning, parse_side, read_meanings
from seriatim.dataset.importing.feed import Feed, ImportOptions
from seriatim.dataset.importing.rows import (
    ABSENT,
    ADDS,
    MARKET_ROW,
    MESSAGES_PER_FILE,
    OFFSETS_PER_TICK,
    SELL,
    Action,
    Crossing,
    Finding,
)
from seriatim.dataset.importing.ticks import PriceGrid, in_offsets, set_prices
from seriatim.errors import ConfigError
from seriatim.schemas import TimeInForce

GENERATED_ID_BASE = 1 << 63
"""A new order without an id is assigned this base plus its message number. Hashed ids are all lower."""
PRICES = ("price", "new_price", "last_price")
QUANTITIES = ("quantity", "new_quantity", *FILL_FIELDS)
OUTLIER_RATIO = 1_000
FLOAT_RESIDUE = Decimal("1e-12")
"""A smaller open quantity is the error of a subtraction of floats, such as 0.3 - 0.1 - 0.2."""
NEVER = re.compile(r"never|gtc|nat|-1(\.0*)?|0(\.0*)?|(0001|9999)-.*", re.I)
"""The placeholders for an expire time."""
Lots = list[Decimal | None]
"""A column of quantities in lots, before rounding."""


@dataclass(slots=True)
class _Extent:
    """The range of a symbol's numbers."""

    prices: PriceGrid
    quantity_decimals: int = 0
    quantity_max: Decimal = Decimal(0)
    trade_max: Decimal = Decimal(0)
    """The largest quantity in `--trades`."""
    first_action: int = 0

    def lot_size(self) -> Decimal:
        """The finest lot size that fits. An order far above every trade is left out, if that keeps the trades exact."""
        exact = Decimal(1).scaleb(-self.quantity_decimals)
        if self.trade_max and finest_lot_size(self.quantity_decimals, self.trade_max * OUTLIER_RATIO) == exact:
            return exact
        return finest_lot_size(self.quantity_decimals, self.quantity_max)

    def add_price(self, price: Decimal, is_trade: bool) -> None:
        if not is_trade:
            self.prices.add_order(int(price.scaleb(DECIMALS_MAX)))
        elif not _has_too_many_digits(price):
            self.prices.add_trade(int(price.scaleb(DECIMALS_MAX)))

    def add_quantity(self, quantity: Decimal) -> None:
        if quantity <= QUANTITY_MAX:
            self.quantity_decimals = max(self.quantity_decimals, -int(quantity.as_tuple().exponent))
            self.quantity_max = max(self.quantity_max, quantity)


class CsvFeed(Feed):
    """A feed of incoming orders and their updates. The first pass finds the tick and lot sizes."""

    name = "csv"
    crossing = Crossing.MATCH
    supported = ("date", "zone", "tick_size", "lot_size", "column", "trades")
    passes = 2

    def __init__(self, path: Path, options: ImportOptions) -> None:
        super().__init__(path, options)
        self._table = open_orders(path, options.column)
        self._numbers = Numbers(self._table.header.separator)
        self._readers = {path: (self._table, self._numbers)}
        self.times = Times(options.zone or UTC, self.day)
        self.ids: dict[str, int] = {}
        """The id of each wanted instrument, by its cell in the symbol column."""
        self.rounded: set[int] = set()
        """The ids of the instruments whose lot size is coarser than their quantities."""
        self._order, self._market_orders, self._undated_orders = TimeOrder(), 0, 0
        self._states, self._rounding, self._expiries = OrderStates(), Rounding(), Expiries()
        self._has_states = bool(self._table.header.columns.keys() & {"status", "last_price", *FILL_FIELDS})

    def select(self, path: Path) -> None:
        super().select(path)
        self.times.forget_day()
        if path not in self._readers:
            table = open_orders(path, self.options.column)
            if fields := table.header.columns.keys() ^ self._table.header.columns.keys():
                problem = f"differ in having a column for the {min(fields)}"
                raise ConfigError(f"{self._table.path} and {path} {problem}: give them the same columns")
            self._readers[path] = table, Numbers(table.header.separator)
        self._table, self._numbers = self._readers[path]

    def times_ns(self) -> Iterator[np.ndarray]:
        return (np.array(block.parse_times(self.times), np.int64) for block in self._table.blocks())

    def batches(self) -> Generator[np.ndarray]:
        yield from self._find_instruments()
        held = np.zeros(0, MARKET_ROW)
        for _ in self.each_file():
            for block in self._table.blocks(self.files.on_open):
                self.messages += len(block.lines)
                rows = np.concatenate((held, self.files.numbered(self._rows(block))))
                _mark_untraded(rows)
                is_held = np.zeros(len(rows), bool)
                is_held[np.flatnonzero(rows["action"])[-1:]] = True  # the next block's first row may delete its order
                held = rows[is_held]
                yield rows[~is_held]
            self.messages += self._table.comments
            self.skipped["comments"] = self._table.comments
            self.notes[:0] = self.new_notes(self._table.notes())
        yield held
        self._add_notes()

    def _find_instruments(self) -> Iterator[np.ndarray]:
        """Infer each symbol's tick and lot size. Yields empty batches, so that progress is reported."""
        extents: dict[str, _Extent] = {}
        has_symbols = "symbol" in self._table.header.columns
        for block in (block for _ in self.each_file() for block in self._table.blocks(self.files.on_open)):
            symbols = block.parse("symbol", str)
            for symbol in dict.fromkeys(symbols):
                if not (has_symbols and self.options.symbol) or symbol in self.options.symbol:
                    if has_symbols and not symbol:
                        raise block.error(symbols.index(symbol), "symbol", "is not a symbol")
                    extents.setdefault(symbol, _Extent(PriceGrid(DECIMALS_MAX)))
            self._measure(block, symbols, extents)
            yield np.zeros(0, MARKET_ROW)
        if has_symbols:
            self.check_symbols(set(extents))
        if all(extent.first_action == Action.CLEAR for extent in extents.values()):
            self.coverage = Coverage(Extent.WHOLE)
        name = "" if has_symbols else self._common_symbol()
        if self.options.trades and self.has_several_files:
            super().select(self.options.trades)  # its times take a missing date from its own name
            self.times.forget_day()
        trades = read_trades(self.options.trades, extents, self.times, self.notes) if self.options.trades else []
        for trade in trades:
            extents[trade.symbol].add_price(trade.price, is_trade=True)
            extents[trade.symbol].add_quantity(trade.quantity)
            extents[trade.symbol].trade_max = max(extents[trade.symbol].trade_max, trade.quantity)
        self._add_instruments(extents, name)
        self.tape = as_rows(trades, dict(zip(extents, self.instruments, strict=True)))
        if self.options.trades:
            self.tape["message"] += np.uint64(self.files.first_number(self.options.trades))
        self.tape_quantity = sum((trade.quantity for trade in trades), Decimal(0))

    def _common_symbol(self) -> str:
        """The symbol of files without a column for it."""
        (name, path), *others = {self.default_symbol(): path for path in self.each_file()}.items()
        if others:
            other, other_path = others[0]
            raise ConfigError(
                f"{path} and {other_path} have no symbols, and their names begin with {name} and {other}: add "
                "--symbol NAME if they hold one instrument, or else import each into a journal of its own"
            )
        return name

    def _add_instruments(self, extents: dict[str, _Extent], default_name: str) -> None:
        for symbol, extent in extents.items():
            name, exact = symbol or default_name, Decimal(1).scaleb(-extent.quantity_decimals)
            tick_size = self.choose_tick_size(name, extent.prices)
            lot_size = self.options.lot_size or extent.lot_size()
            self.ids[symbol] = self.add_instrument(name, tick_size, lot_size)
            if lot_size > exact and not self.options.lot_size:
                self.rounded.add(self.ids[symbol])
                self.notes.append(
                    f"quantities of {name!a} are rounded to {lot_size:f}, the finest lot size that fits "
                    f"{extent.quantity_max:f}; a finer --lot-size leaves the largest orders out instead"
                )

    def _measure(self, block: CellBlock, symbols: list[str], extents: dict[str, _Extent]) -> None:
        """Widen the wanted symbols' extents to a block's numbers."""
        fields = [field for field in PRICES + QUANTITIES if field in self._table.header.columns]
        self._numbers.learn(cell for field in fields for cell in dict.fromkeys(block[field]))
        actions = [meaning.action for meaning in read_meanings(block)]
        are_trades = [action == Action.EXECUTE for action in actions]
        for symbol, action in dict(zip(reversed(symbols), reversed(actions), strict=True)).items():
            if (extent := extents.get(symbol)) and not extent.first_action:
                extent.first_action = action or Action.ADD
        for field in fields:

            def widen(key: tuple[str, str, bool], field: str = field) -> None:
                if not (extent := extents.get(key[0])) or not (number := self._number(field, key[1])):
                    return
                if field in QUANTITIES:
                    extent.add_quantity(number)
                elif _has_too_many_digits(number) and not self.options.tick_size:
                    raise ValueError(f"has too many digits for any tick size: round the column{_opt_out(field)}")
                else:
                    extent.add_price(number, key[2] or field == "last_price")

            block.parse_cells(field, list(zip(symbols, block[field], are_trades, strict=True)), widen)

    def _number(self, field: str, cell: str) -> Decimal | None:
        try:
            number = self._numbers.parse(cell.strip())
        except ValueError as error:
            raise ValueError(f"{error}{_opt_out(field)}") from None
        return Decimal(0) if field == "remaining" and number and abs(number) < FLOAT_RESIDUE else number

    def _rows(self, block: CellBlock) -> np.ndarray:
        rows, meanings = np.zeros(len(block.lines), MARKET_ROW), read_meanings(block)
        rows["message"] = block.lines
        rows["instrument"] = block.parse("symbol", lambda symbol: self.ids.get(symbol, 0))
        is_wanted = rows["instrument"] != 0
        rows["action"] = np.array([meaning.action for meaning in meanings]) * is_wanted
        rows["time_in_force"] = [meaning.time_in_force for meaning in meanings]
        self.skipped["other_symbols"] += int(np.count_nonzero(~is_wanted))
        rows["finding"] = np.array([meaning.skipped for meaning in meanings]) * is_wanted
        is_add = np.isin(rows["action"], ADDS)
        block.check_complete(is_add | np.isin(rows["action"], (Action.MODIFY, Action.EXECUTE)))
        check_unread(block, is_add, ~is_add & (rows["action"] != 0))
        check_are_orders(block, is_add & [meaning.is_implied for meaning in meanings])
        rows["time_ns"] = block.parse_times(self.times)
        self._order.check(block, "time", rows["time_ns"], is_wanted)
        rows["side"] = block.parse("side", parse_side)
        block.refuse(is_add & (rows["side"] == 0), "side", "is missing for a new order")
        self._read_ids(block, rows, is_add)
        self._read_prices(block, rows, meanings, is_add)
        expire_times_ns = np.array(block.parse("expire_time", self._expire_time))
        is_dated = is_add & (rows["time_in_force"] == TimeInForce.GOOD_TILL_DATE)
        self._undated_orders += int(np.count_nonzero(is_dated & (expire_times_ns == 0)))
        events = self._in_whole_lots(*self._events(block, rows, meanings))
        set_prices(events, events["price"], OFFSETS_PER_TICK)
        sources = np.searchsorted(rows["message"], events["message"])
        return self._expiries.insert(events, expire_times_ns[sources].tolist())

    def _expire_time(self, cell: str) -> int:
        try:
            return 0 if cell.lower() in MISSING or NEVER.fullmatch(cell) else min(self.times.parse(cell), UNITS_MAX)
        except ValueError as error:
            raise ValueError(f"{error}{_opt_out('expire_time')}") from None

    def _read_ids(self, block: CellBlock, rows: np.ndarray, is_add: np.ndarray) -> None:
        lacks_id, lacks_maker = (
            np.array(block.parse(field, lambda cell: cell.lower() in MISSING)) for field in ("id", "maker_id")
        )
        is_execution = rows["action"] == Action.EXECUTE
        is_change = np.isin(rows["action"], (Action.REDUCE, Action.DELETE, Action.MODIFY))
        block.refuse(lacks_id & is_change, "id", "does not name an order")
        rows["order"] = block.parse("id", order_id)
        np.copyto(rows["order"], np.array(block.parse("maker_id", order_id), np.uint64), where=lacks_id & is_execution)
        rows["action"][is_execution & lacks_id & lacks_maker] = Action.HIDDEN_TRADE
        needs_id = lacks_id & (is_add | (rows["action"] == Action.REJECT))
        rows["order"][needs_id] = rows["message"][needs_id] + np.uint64(
            GENERATED_ID_BASE + self.files.paths.index(self.path) * MESSAGES_PER_FILE
        )

    def _read_prices(self, block: CellBlock, rows: np.ndarray, meanings: list[Meaning], is_add: np.ndarray) -> None:
        rows["price"], price = self._prices(block, rows, "price"), rows["price"]
        if "new_price" in self._table.header.columns:
            new = self._prices(block, rows, "new_price")
            np.copyto(price, new, where=(rows["action"] == Action.MODIFY) & (new != ABSENT) & (new != 0))
        is_market, is_limit = (np.array([term in each.terms for each in meanings]) for term in ("market", "limit"))
        is_limit |= rows["action"] == Action.ADD_UNTRADED
        lacks_price = is_add & ~is_market & (price == ABSENT)
        block.refuse(lacks_price & is_limit, "price", "is missing for a limit order: complete or remove the row")
        advice = "for a market order, leave it empty, or name the column that says so with --column order_type=NAME"
        block.refuse(lacks_price & block.parse("price", bool), "price", f"is not a price; {advice}")
        header = self._table.header
        for field in ("price", "order_type", "time_in_force", "status"):
            if header.columns.get(field) == len(header.names) - 1 and not block[field][-1].strip():
                is_cut = is_add & ~is_market & (rows["message"] == self._table.unterminated_line)
                block.refuse(is_cut, field, f"is missing: {CUT_SHORT}")
        lacks_price |= is_add & ~is_limit & (rows["side"] == SELL) & (price == 0)  # a sell at 0 accepts any price
        self._market_orders += int(np.count_nonzero(lacks_price & ~is_market))
        price[lacks_price | is_market] = ABSENT

    def _events(self, block: CellBlock, rows: np.ndarray, meanings: list[Meaning]) -> tuple[np.ndarray, Lots]:
        """The events of a block's rows, and their quantities."""
        action = rows["action"]
        quantity, new, *fills = (self._lots(block, rows, field) for field in QUANTITIES)
        if "new_quantity" in self._table.header.columns:
            for index in np.flatnonzero(np.isin(action, (*ADDS, Action.MODIFY))):
                if new[index] is not None and (action[index] == Action.MODIFY or quantity[index] is None):
                    quantity[index] = new[index]
        is_missing = np.array([value is None and rest is None for value, rest in zip(quantity, fills[-1], strict=True)])
        block.refuse(np.isin(action, ADDS) & is_missing, "quantity", "is missing")
        if not self._has_states:
            is_partial = (action == Action.EXECUTE) & ["partially_filled" in meaning.terms for meaning in meanings]
            block.refuse(is_partial, "quantity", UNCERTAIN_FILL)
            block.refuse((action == Action.EXECUTE) & is_missing, "quantity", "is missing")
            is_wanted = rows["instrument"] != 0
            return rows[is_wanted], list(compress(quantity, is_wanted))
        return self._events_of_states(block, rows, meanings, [quantity, *fills])

    def _events_of_states(
        self, block: CellBlock, rows: np.ndarray, meanings: list[Meaning], columns: list[Lots]
    ) -> tuple[np.ndarray, Lots]:
        """Like `_events`, for rows that state totals. `columns` are those of `Quantities`."""
        events = []
        fields = (rows[name].tolist() for name in ("action", "time_ns", "instrument", "order", "price"))
        for index, values in enumerate(zip(*fields, *columns, strict=True)):
            code, time_ns, instrument, order, price, *amounts = values
            row = Quantities(*amounts)
            try:
                if code == Action.HIDDEN_TRADE:
                    events.append((index, code, row.last_quantity or row.quantity))
                elif code:
                    found = self._states.events(time_ns, (instrument, order), meanings[index], price, row)
                    if isinstance(found, Finding):
                        rows["finding"][index], found = found, [(0, row.quantity)]
                    events += ((index, *event) for event in found)
                elif instrument:
                    events.append((index, 0, row.quantity))
            except ValueError as error:
                raise block.error(index, "quantity" if row.filled is None else "filled", str(error)) from None
        indices = [event[0] for event in events]
        result, last_price = rows[indices], self._prices(block, rows, "last_price")[indices]
        result["action"] = [event[1] for event in events]
        is_trade = np.isin(result["action"], (Action.EXECUTE, Action.HIDDEN_TRADE))
        np.copyto(result["price"], last_price, where=is_trade & (last_price > 0))
        return result, [event[2] for event in events]

    def _in_whole_lots(self, rows: np.ndarray, exact: Lots) -> np.ndarray:
        """Give rows their quantities, and leave out those that round to nothing."""
        is_empty = np.array([not value for value in exact], bool)
        rows["action"][(rows["action"] == Action.REDUCE) & is_empty] = Action.DELETE
        if self.rounded:
            return self._rounding.apply(rows, exact)
        rows["quantity"] = [ABSENT if value is None else min(int(value), UNITS_MAX) for value in exact]
        return rows

    def _prices(self, block: CellBlock, rows: np.ndarray, field: str) -> np.ndarray:
        """A column in hundredths of a tick."""

        def parse(key: tuple[int, str, bool]) -> int:
            if not key[0] or (number := self._numbers.parse(key[1].strip())) is None:
                return ABSENT
            size = self.instruments[key[0] - 1].tick_size
            if (count := in_offsets(number, size)) % OFFSETS_PER_TICK == 0 or key[2]:
                return round(count)
            raise ValueError(f"is not a multiple of the tick size {size:f}: correct or omit --tick-size")

        are_trades = np.isin(rows["action"], (Action.EXECUTE, Action.HIDDEN_TRADE)) | (field == "last_price")
        cells = list(zip(rows["instrument"].tolist(), block[field], are_trades.tolist(), strict=True))
        return np.array(block.parse_cells(field, cells, parse), np.int64)

    def _lots(self, block: CellBlock, rows: np.ndarray, field: str) -> Lots:
        def parse(key: tuple[int, str]) -> Decimal | None:
            if not key[0] or (number := self._number(field, key[1])) is None:
                return None
            if number < 0:
                raise ValueError(f"is negative{_opt_out(field)}")
            size = self.instruments[key[0] - 1].lot_size
            if (count := number / size) != count.to_integral_value() and self.options.lot_size:
                raise ValueError(f"is not a multiple of the lot size {size:f}: correct or omit --lot-size")
            return count

        if field not in self._table.header.columns:
            return [None] * len(rows)
        return block.parse_cells(field, _by_instrument(block, rows, field), parse)

    def _add_notes(self) -> None:
        for name in ("date", "zone"):
            if getattr(self.options, name) and name not in self.times.missing_parts:
                raise ConfigError(f"the times in {self.files} have their own {name}: omit --{name}")
        if "zone" in self.times.missing_parts and self.options.zone is None:
            self.notes.append("times without a zone were read as UTC; --zone names another")
        if self.times.has_seconds_of_day:
            self.notes.append("times were read as seconds after midnight")
        self._add_column_notes()

    def _add_column_notes(self) -> None:
        header = self._table.header
        if not header.columns.keys() & {"action", "status"}:
            self.notes.append("there is no action column, so every row is a new order")
        if self._market_orders:
            self.notes.append(f"new orders without a price became market orders: {self._market_orders:,}")
        if self._undated_orders:
            self.notes.append(
                f"good-till-date orders without a date rest until a row ends them: {self._undated_orders:,}; "
                "--column expire_time=NAME reads it"
            )
        if ignored := [header.names[index] for index in header.unread]:
            self.notes.append(f"columns not read: {', '.join(map(ascii, ignored))}; --column selects one")


def _has_too_many_digits(price: Decimal) -> bool:
    decimals = -int(price.as_tuple().exponent)
    return decimals > DECIMALS_MAX or (decimals > 0 and abs(price.scaleb(decimals)) > AMOUNT_MAX)


def _opt_out(field: str) -> str:
    return "" if field in REQUIRED else f"; --column {field}= ignores the column"


def _by_instrument(block: CellBlock, rows: np.ndarray, field: str) -> list[tuple[int, str]]:
    return list(zip(rows["instrument"].tolist(), block[field], strict=True))


def _mark_untraded(rows: np.ndarray) -> None:
    """Mark orders that the next row fully deletes with the same timestamp, such as a crossing post-only order."""
    indices = np.flatnonzero(rows["action"])
    first, second = rows[indices[:-1]], rows[indices[1:]]
    is_untraded = (first["action"] == Action.ADD) & (second["action"] == Action.DELETE)
    for field in ("time_ns", "instrument", "order", "quantity"):
        is_untraded &= first[field] == second[field]
    rows["action"][indices[:-1][is_untraded]] = Action.ADD_UNTRADED

"""The base class of Nasdaq's formats, whose prices have four decimals."""

from datetime import date
from decimal import Decimal
from pathlib import Path

import numpy as np

from seriatim.dataset.importing.feed import Feed, ImportOptions, midnight_ns
from seriatim.dataset.importing.rows import MARKET_ROW, OFFSETS_PER_TICK, SELL, Action
from seriatim.dataset.importing.ticks import set_prices
from seriatim.dataset.times import parse_zone
from seriatim.errors import ConfigError

PRICE_UNIT = Decimal("0.0001")
CENT = 100
"""The exchange's tick for stocks from one dollar, in price units."""
DOLLAR = 100 * CENT


class StockFeed(Feed):
    """A feed of US stocks. Its tick is the unit of its prices, unless `--tick-size` gives another."""

    def __init__(self, path: Path, options: ImportOptions) -> None:
        super().__init__(path, options)
        self.tick_size = options.tick_size or PRICE_UNIT
        if self.tick_size % PRICE_UNIT:
            raise ConfigError(f"--tick-size must be a multiple of {PRICE_UNIT}, the unit of the prices in {path}")
        self._tick = int(self.tick_size / PRICE_UNIT)
        self._has_whole_cents, self._rounds_trades, self._omits_bids = True, False, False
        self._ids: dict[str, int] = {}
        self._session: tuple[date, str] | None = None
        self._last_ns = 0

    def instrument_of(self, symbol: str) -> int:
        """The id of a stock, which is the same in every file."""
        if symbol not in self._ids:
            self._ids[symbol] = self.add_instrument(symbol, self.tick_size)
        return self._ids[symbol]

    def begins_day(self, symbol: str = "") -> bool:
        """Note the start of a file, which may be that of one symbol. True unless it continues the previous file."""
        previous, self._session = self._session, (self.day(), symbol)
        return previous != self._session

    def night(self) -> np.ndarray:
        """The row that ends the day of the rows so far, if there are any, just after the last of them."""
        rows = np.zeros(int(self._last_ns > 0), MARKET_ROW)
        rows["action"], rows["time_ns"] = Action.NIGHT, self._last_ns + 1
        return self.files.numbered(rows)

    def new_york_midnight_ns(self) -> int:
        """The midnight from which the timestamps count."""
        return midnight_ns(self.day(), self.options.zone or parse_zone("America/New_York"))

    def order_ticks(self, prices: np.ndarray, messages: np.ndarray, sides: np.ndarray) -> np.ndarray:
        """Convert the prices of visible orders, one or a row of them for each message.

        Any stock may have bids between cents below one dollar. They get the price 0, which leaves them out.
        """
        self._has_whole_cents = self._has_whole_cents and not (prices % CENT).any()
        if self._tick == 1:
            return prices
        is_between = prices % self._tick != 0
        if (is_invalid := is_between & ((prices >= DOLLAR) | (sides == SELL))).any():
            index = np.argwhere(is_invalid)[0]
            raise ConfigError(
                f"{self.path} has an order at {int(prices[tuple(index)]) * PRICE_UNIT} at message "
                f"{messages[index[0]]:,}, which is not a multiple of {self.tick_size}: correct or omit --tick-size"
            )
        self._omits_bids |= bool(is_between.any())
        return np.where(is_between, 0, prices // self._tick)

    def in_ticks(self, rows: np.ndarray) -> np.ndarray:
        """Convert the prices of the next rows in place."""
        self._last_ns = int(rows["time_ns"].max(initial=self._last_ns))
        if self._tick > 1 or self._has_whole_cents:
            is_order = (rows["action"] == Action.ADD) | (rows["action"] == Action.REPLACE)
            ticks = self.order_ticks(rows["price"][is_order], rows["message"][is_order], rows["side"][is_order])
            if self._omits_bids:
                rows["price"][is_order] = ticks * self._tick
        if self._tick > 1:
            prices = rows["price"][(rows["price"] > 0) & (rows["quantity"] > 0)]
            self._rounds_trades |= bool((prices * OFFSETS_PER_TICK % self._tick).any())
            set_prices(rows, rows["price"], self._tick)
        return rows

    def add_tick_notes(self) -> None:
        """Note what a different tick size would change."""
        if self._omits_bids:
            self.warnings.append(f"bids below one dollar that are not multiples of {self.tick_size} are left out")
        if self._rounds_trades:
            self.warnings.append(f"trade prices are rounded to a hundredth of the tick size {self.tick_size}")
        if self._has_whole_cents and not self.options.tick_size:
            self.notes.append("all orders are at whole cents; with --tick-size 0.01, a strategy's must be too")

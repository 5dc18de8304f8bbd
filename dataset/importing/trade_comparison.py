"""Compares the engine's trades with the exchange's trades, read from a CSV file."""

from collections import defaultdict
from collections.abc import Hashable
from decimal import Decimal
from itertools import chain
from pathlib import Path
from typing import Any

import numpy as np

from seriatim.dataset.importing import csv_columns
from seriatim.dataset.importing.csv_orders import CsvFeed, parse_times
from seriatim.dataset.importing.csv_reader import CsvTable
from seriatim.dataset.importing.csv_values import Numbers, order_id
from seriatim.dataset.importing.rows import MARKET_ROW, TRADE_ROW, Finding

COLUMN_NAMES = {
    **{field: csv_columns.COLUMN_NAMES[field] for field in ("time", "date", "price", "quantity", "symbol")},
    "first": ("buyorderid", "buyerorderid", "buyid", "bidorderid", "makerorderid", "makerid", "maker"),
    "second": ("sellorderid", "sellerorderid", "sellid", "askorderid", "takerorderid", "takerid", "taker"),
}
ROUNDING_LOTS_MAX = 3
"""Tolerance for rounded quantities. An order's last fill has the rounding errors of all its counterparties."""


class TradeComparison:
    """Matches trades by price, quantity and both order ids; by time instead of ids if the file has none."""

    def __init__(self, path: Path, feed: CsvFeed) -> None:
        self._table, self._feed = CsvTable(path, COLUMN_NAMES, ("time", "price", "quantity")), feed
        self._has_ids = {"first", "second"} <= set(self._table.header.columns)
        self._ours = [np.zeros(0, TRADE_ROW)]

    def add(self, trades: np.ndarray) -> None:
        """Note the engine's next trades."""
        self._ours.append(trades)

    def compare(self) -> tuple[dict[str, Any], np.ndarray]:
        """Read the file. Returns the totals, and a MARKET_ROW with a finding for each trade that only one side has."""
        unmatched = self._index()
        findings, count, volume, reproduced = [], 0, Decimal(0), 0
        numbers = Numbers(self._table.header.separator)
        for block in self._table.blocks():
            block.check_complete()
            numbers.learn(block["price"] + block["quantity"])
            amounts = (
                block.parse(field, lambda cell: _required(numbers.parse(cell))) for field in ("price", "quantity")
            )
            ids = (block.parse(field, order_id) for field in ("first", "second"))
            columns = block.lines, block.parse("symbol", self._instrument), parse_times(block, self._feed.times)
            for line, instrument, time_ns, price, quantity, *orders in zip(*columns, *amounts, *ids, strict=True):
                if not instrument:
                    continue
                count, volume = count + 1, volume + quantity
                terms = self._feed.instruments[instrument - 1]
                ticks, lots = price / terms.tick_size, quantity / terms.lot_size
                candidates = unmatched.get(self._key(instrument, time_ns, orders, ticks, lots), [])
                if ours := next((each for each in candidates if abs(each[4] - lots) <= ROUNDING_LOTS_MAX), None):
                    candidates.remove(ours)
                    reproduced += 1
                else:
                    ticks, lots = (max(0, min(int(amount), 2**62)) for amount in (ticks, lots))
                    findings.append(
                        _row(Finding.TRADE_NOT_REPRODUCED, line, (time_ns, orders[0], 0, ticks, lots, instrument))
                    )
        findings += [_row(Finding.TRADE_NOT_IN_FILE, 0, trade) for trade in sorted(chain(*unmatched.values()))]
        totals = {"trades": count, "quantity": float(volume), "reproduced": reproduced}
        return totals, np.array(findings, MARKET_ROW)

    def _index(self) -> dict[Hashable, list[tuple[int, ...]]]:
        index = defaultdict(list)
        for trade in np.concatenate(self._ours).tolist():
            time_ns, buy_order, sell_order, price, quantity, instrument = trade
            index[self._key(instrument, time_ns, [buy_order, sell_order], price, quantity)].append(trade)
        return index

    def _key(self, instrument: int, time_ns: int, orders: list[int], *amounts: int | Decimal) -> Hashable:
        amounts = amounts[:1] if instrument in self._feed.rounded else amounts
        return instrument, frozenset(orders) if self._has_ids else time_ns, amounts

    def _instrument(self, symbol: str) -> int:
        ids = self._feed.ids
        if not symbol and len(ids) > 1:
            raise ValueError("is missing, and the orders cover several symbols")
        return ids.get(symbol, 0) if symbol and "" not in ids else 1


def _required(number: Decimal | None) -> Decimal:
    if number is None:
        raise ValueError("is not a number")
    return number


def _row(finding: Finding, line: int, trade: tuple[int, ...]) -> tuple[int, ...]:
    time_ns, order, _, price, quantity, instrument = trade
    return line, time_ns, order, 0, price, quantity, instrument, 0, 0, finding, 0

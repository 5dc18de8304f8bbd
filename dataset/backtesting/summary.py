"""Reads a program's orders and fills from the journal of a backtest, and totals them."""

from collections import Counter, defaultdict
from collections.abc import Iterator
from decimal import Decimal, localcontext
from typing import Any

import pyarrow as pa

from seriatim.dataset._valid_trades import pc, valid_trades
from seriatim.dataset.backtesting.costs import CostSchedule, Holding
from seriatim.dataset.backtesting.result import RECORDING_USER, InstrumentSummary
from seriatim.dataset.identity import current_ids, holders_of, instruments_at
from seriatim.dataset.journal import Journal
from seriatim.dataset.tables import DECIMALS, DECIMALS_MAX, Table
from seriatim.engine import Side
from seriatim.engine.position import WIDE

FILL_COLUMNS = "seq", "time", "trade_id", "order_id", "client_order_id", "session", "instrument", "symbol", "side"
FILL_COLUMNS += "trade_price", "trade_quantity", "liquidity"
"""The columns of `order_events` that a fill keeps."""
DECIMAL128_DIGITS, DECIMAL256_DIGITS = 38, 76


class ProgramActivity:
    """The orders and fills of every session but the recording's."""

    def __init__(self, journal: Journal, costs: CostSchedule) -> None:
        self._instruments = table = instruments_at(journal.source, journal.last_seq)
        self._current, self._costs = current_ids(table), costs.by_instrument(table)
        self._ids_by_latest = defaultdict[int, list[int]](list)
        for each, latest in self._current.items():
            self._ids_by_latest[latest].append(each)
        all_terms = *table, *(table[each] for each in table.retired)
        places = (-int(size.as_tuple().exponent) for each in all_terms for size in (each.tick_size, each.lot_size))
        self.journal = Journal(journal.source, max([DECIMALS, *places]))
        self._orders, self._rejected = Counter[int](), Counter[int]()
        fills = self._scan()
        self.fills = fills.append_column("fee", _decimal_array(self._fees(fills)))

    def _scan(self) -> pa.Table:
        """Count the orders, and return the fills."""
        table = self.journal.order_events.select("user", "kind", *FILL_COLUMNS)
        fills, busted = [], []
        for events in _program_rows(table):
            kinds = events["kind"]
            for kind, counts in ("accepted", self._orders), ("rejected", self._orders), ("rejected", self._rejected):
                ids = events["instrument"].filter(pc.equal(kinds, kind)).to_pylist()
                counts.update(self._current[each] for each in ids if each in self._current)
            fills.append(events.filter(pc.equal(kinds, "filled")))
            busted += events["trade_id"].filter(pc.equal(kinds, "busted")).to_pylist()
        rows = pa.Table.from_batches(fills, table.schema).select(FILL_COLUMNS)
        rows = rows.filter(pc.invert(pc.is_in(rows["trade_id"], pa.array(busted, pa.uint64()))))
        return rows.rename_columns({"trade_price": "price", "trade_quantity": "quantity"})

    def _fees(self, fills: pa.Table) -> list[Decimal]:
        rows = _rows(fills, "instrument", "liquidity", "price", "quantity")
        return [
            self._costs[each].fee(liquidity, price, quantity, self._instruments[each].lot_size)
            for each, liquidity, price, quantity in rows
        ]

    def rejects(self) -> dict[str, int]:
        """The number of rejected commands by reason, the most frequent first."""
        batches = _program_rows(self.journal.commands.select("user", "reject_reason"))
        reasons = (reason for batch in batches for reason in batch["reject_reason"].drop_null().to_pylist())
        return dict(Counter(reasons).most_common())

    def summary(self, recorded: Journal) -> dict[str, InstrumentSummary]:
        """The totals by symbol, marked at the prices of `recorded`."""
        with localcontext(WIDE):
            marks = _mark_prices(recorded, {each: self._ids(each) for each in self._orders})
            symbols = sorted((self._label(each), each) for each in self._orders)
            return {symbol: self._totals(each, marks.get(each)) for symbol, each in symbols}

    def busiest_symbol(self) -> str | None:
        """The symbol with the most fills, or else orders."""
        busiest = max(self._orders, key=lambda each: (len(self.fills_of(each)), self._orders[each]), default=None)
        return None if busiest is None else self._instruments[busiest].symbol

    def fills_of(self, instrument: int) -> pa.Table:
        """The fills of the instrument with this latest id, across its amendments."""
        return self.fills.filter(pc.is_in(self.fills["instrument"], self._ids(instrument)))

    def holdings(self, instrument: int) -> list[Holding]:
        """The totals before the first of `fills_of`, and after each."""
        holdings = [Holding(self._costs[instrument])]
        fills = _rows(self.fills_of(instrument), "instrument", "side", "price", "quantity", "fee")
        for each, side, *amounts in fills:
            holdings.append(holdings[-1].after(self._instruments[each], Side[side.upper()], *amounts))
        return holdings

    def _ids(self, instrument: int) -> pa.Array:
        return pa.array(self._ids_by_latest[instrument], pa.uint32())

    def _label(self, instrument: int) -> str:
        symbol = self._instruments[instrument].symbol
        return symbol if holders_of(self._instruments, symbol) == {instrument} else f"{symbol} ({instrument})"

    def _totals(self, instrument: int, mark: Decimal | None) -> InstrumentSummary:
        holdings = self.holdings(instrument)
        last, profit = holdings[-1], holdings[-1].profit(mark)
        return InstrumentSummary(
            orders=self._orders[instrument],
            rejects=self._rejected[instrument],
            fills=len(holdings) - 1,
            bought=_plain(last.bought),
            sold=_plain(last.sold),
            position=_plain(last.position),
            mark_price=None if mark is None else _plain(mark),
            fees=_plain(last.fees),
            profit=None if profit is None else _plain(profit),
        )


def _rows(table: pa.Table, *names: str) -> Iterator[tuple[Any, ...]]:
    return zip(*(table[name].to_pylist() for name in names), strict=True)


def _decimal_array(amounts: list[Decimal]) -> pa.Array:
    """The amounts in the type of the other decimal columns, or a wider one. Only digits beyond Arrow's 76 are lost."""
    with localcontext(WIDE):
        amounts = [amount.normalize() for amount in amounts]
        whole = max([1, *(amount.adjusted() + 1 for amount in amounts)])
        places = max([DECIMALS, *(-int(amount.as_tuple().exponent) for amount in amounts)])
        if whole + places <= DECIMAL128_DIGITS:
            return pa.array(amounts, pa.decimal128(DECIMAL128_DIGITS, places))
        places = min(places, DECIMAL256_DIGITS - whole - 1)
        return pa.array([round(amount, places) for amount in amounts], pa.decimal256(DECIMAL256_DIGITS, places))


def _program_rows(table: Table) -> Iterator[pa.RecordBatch]:
    return (batch.filter(pc.not_equal(batch["user"], RECORDING_USER)) for batch in table.batches())


def _mark_prices(recorded: Journal, instruments: dict[int, pa.Array]) -> dict[int, Decimal]:
    """The `mark_price` of each instrument that has one. `instruments` maps its latest id to all its ids."""
    state, marks = recorded.at(), dict[int, Decimal]()
    for instrument in (terms.id for terms in state.instruments if terms.id in instruments):
        book = state.book(instrument, 1)
        if book.bids and book.asks and book.bids[0].price <= book.asks[0].price:
            marks[instrument] = (book.bids[0].price + book.asks[0].price) / 2
    if unmarked := [each for each in instruments if each not in marks]:
        for trades in valid_trades(recorded.source.to_end(), recorded.last_seq, DECIMALS_MAX):
            for instrument in unmarked:
                if len(prices := trades["price"].filter(pc.is_in(trades["instrument"], instruments[instrument]))):
                    marks[instrument] = prices[-1].as_py()
    return marks


def _plain(amount: Decimal) -> Decimal:
    """The same amount without trailing zeros after the point."""
    return Decimal(f"{amount.normalize():f}")

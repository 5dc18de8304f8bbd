"""`seriatim trades`: print the public trades."""

import json
import time
from pathlib import Path
from typing import Any

import click
import numpy as np

from seriatim.dataset.identity import current_ids, holders_of, instruments_at_end
from seriatim.dataset.times import Moment
from seriatim.engine import InstrumentTable
from seriatim.marketdata import UPDATE, Books, UpdateKind
from seriatim.schemas import Side
from seriatim.tools.admin.instrument_names import BySymbol
from seriatim.tools.admin.settings_tables import instrument_text, price
from seriatim.tools.options.market_source import (
    IDLE_S,
    check_one_source,
    is_named,
    market_source_options,
    market_view,
    past_books,
    resolve_instruments,
)
from seriatim.tools.options.moments import journal_range, range_options
from seriatim.tools.options.param_types import Integer
from seriatim.tools.options.shared import option
from seriatim.tools.output.labels import utc
from seriatim.venue.runtime.signals import stop_signals

HEADER = f"{'time, UTC':<29}  {'trade':>8}  {'instrument':<12}  {'price':>12}  {'lots':>8}  aggressor"
SHOWN_BY_DEFAULT = 10
"""Number of past trades shown without --last."""


@click.command("trades")
@market_source_options
@range_options
@option(
    "--last",
    type=Integer(0),
    help="Number of past trades from JOURNAL to print first. "
    f"[default: {SHOWN_BY_DEFAULT}; all with --json, --since or --until]",
)
@option("--once", is_flag=True, help="Print the past trades from JOURNAL and exit, as --since and --until do.")
@option("--json", "as_json", is_flag=True, help="Print JSON lines, with prices in ticks.")
def command(
    *,
    journal: Path | None,
    instruments: tuple[int, ...],
    since: Moment | None,
    until: Moment | None,
    last: int | None,
    once: bool,
    as_json: bool,
    **source: Any,
) -> None:
    """Print trades as they happen, until Ctrl-C, or those of a past period.

    The trades are read from the directory JOURNAL, which a node may be writing. Without JOURNAL they come from the feed
    of `seriatim marketdata`, which has no past trades. In a truncated journal, trades begin after the oldest snapshot.

    Prices are in the instrument's currency and quantities in lots. A trade that an operator voids is printed again,
    marked "void".

    \b
    Examples:
      seriatim trades my-journal
      seriatim trades my-journal --instrument OAK --last 100 --once
      seriatim trades my-journal --since 100 --until 200
      seriatim trades --cluster cluster.toml
      seriatim trades my-journal --json --once > trades.jsonl
    """
    is_range = since is not None or until is not None
    if journal is None and (once or is_range):
        raise click.UsageError("--since and --until require JOURNAL." if is_range else "--once requires JOURNAL.")
    printer = TradePrinter(
        instruments, SHOWN_BY_DEFAULT if last is None and not (as_json or is_range) else last, as_json
    )
    if journal is not None and any(isinstance(name, BySymbol) for name in instruments):
        with journal_range(journal, source["key_file"], since, until) as past:
            printer.resolve_symbols(instruments_at_end(past))
    if journal is not None and (once or is_range):
        check_one_source(journal, source["channel"], source["cluster"])
        with journal_range(journal, source["key_file"], since, until) as past:
            books = past_books(past, printer.on_past_updates)
        printer.end_past(books)
        return
    with (
        stop_signals() as stopped,
        market_view(journal, on_updates=printer.on_past_updates, stopped=stopped, **source) as market,
    ):
        if not stopped.is_set():
            printer.end_past(market.books)
        while not stopped.is_set():
            updates = market.poll()
            printer.print(market.books, printer.trades_of(market.books, updates))
            if not len(updates):
                time.sleep(IDLE_S)


class TradePrinter:
    """Prints the trades of the selected instruments. `last` limits the number of past trades; None prints all."""

    def __init__(self, instruments: tuple[int, ...], last: int | None, as_json: bool) -> None:
        self._instruments, self._last = instruments, last
        self._format = trade_json if as_json else trade_line
        self._header = [] if as_json else [HEADER]
        self._earlier = np.zeros(0, UPDATE)
        self._is_selected: dict[int, bool] = {}

    def resolve_symbols(self, table: InstrumentTable) -> None:
        """Select all ids of each symbol's instrument, and none of another instrument that once had the symbol."""
        symbols = [name.symbol for name in self._instruments if isinstance(name, BySymbol)]
        ids = {name for name in self._instruments if not isinstance(name, BySymbol)}
        holders = {each for symbol in symbols for each in holders_of(table, symbol)}
        self._is_selected = {each: each in ids or current in holders for each, current in current_ids(table).items()}

    def trades_of(self, books: Books, updates: np.ndarray) -> np.ndarray:
        """Select the trades and voided trades of the instruments, or of all if none is named."""
        trades = updates[np.isin(updates["kind"], (UpdateKind.TRADED, UpdateKind.TRADE_BROKEN))]
        if not self._instruments:
            return trades
        traded = np.unique(trades["instrument"]).tolist()
        selected = [each for each in traded if self._is_selected.get(each, is_named(books, each, self._instruments))]
        return trades[np.isin(trades["instrument"], selected)]

    def on_past_updates(self, books: Books, updates: np.ndarray) -> None:
        """Print the trades in past updates, or keep the last ones for `end_past`."""
        trades = self.trades_of(books, updates)
        if self._last is not None:
            earlier = np.concatenate((self._earlier, trades))
            self._earlier = earlier[max(len(earlier) - self._last, 0) :]
        elif len(trades):
            self.print(books, trades)

    def end_past(self, books: Books) -> None:
        """Print the trades that were kept. Raises ConfigError if an instrument is not listed by now."""
        resolve_instruments(books, self._instruments)
        self.print(books, self._earlier)

    def print(self, books: Books, trades: np.ndarray) -> None:
        """Print trades. The first call also prints the header."""
        lines, self._header = [*self._header, *(self._format(books, trade) for trade in trades)], []
        if lines:
            print("\n".join(lines), flush=True)


def aggressor(trade: Any) -> str | None:
    """The aggressor's side; None for an auction trade or a voided trade."""
    return Side(int(trade["side"])).name if trade["side"] else None


def trade_line(books: Books, trade: Any) -> str:
    """Format a trade in the columns of HEADER."""
    terms = books.terms(int(trade["instrument"]))
    assert terms is not None, "a traded instrument is listed"
    side = "void" if trade["kind"] == UpdateKind.TRADE_BROKEN else (aggressor(trade) or "auction").lower()
    name, price_text = instrument_text(terms), price(int(trade["price"]), terms)
    when, quantity = utc(int(trade["time_ns"])), int(trade["quantity"])
    return f"{when}  {trade['trade_id']:>8}  {name:<12}  {price_text:>12}  {quantity:>8,}  {side}"


def trade_json(books: Books, trade: Any) -> str:
    """Format a trade as one line of JSON."""
    terms = books.terms(int(trade["instrument"]))
    numbers = {name: int(trade[name]) for name in ("seq", "time_ns", "trade_id", "instrument", "price", "quantity")}
    void = bool(trade["kind"] == UpdateKind.TRADE_BROKEN)
    return json.dumps({**numbers, "symbol": terms and terms.symbol, "aggressor": aggressor(trade), "void": void})

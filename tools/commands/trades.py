"""`seriatim trades`: print the public trades."""

import json
from pathlib import Path
from typing import Any

import click
import numpy as np

from seriatim.dataset.times import Moment
from seriatim.marketdata import UPDATE, Books, UpdateKind
from seriatim.marketdata.journal_books import FEED, books_of
from seriatim.marketdata.replica import MarketReplica
from seriatim.schemas import Side
from seriatim.tools.commands.admin.settings_tables import instrument_text, price
from seriatim.tools.commands.market_source import (
    WAIT_S,
    Selection,
    check_one_source,
    market_source_options,
    market_view,
    past_books,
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

    The trades are read from the directory JOURNAL, which a node may be writing. Without JOURNAL they come from the
    running venue's feed, which has no past trades. In a truncated journal, trades begin after the oldest snapshot.

    Prices are in the instrument's currency and quantities in lots. A trade that an operator voids is printed again,
    marked "void".

    \b
    Examples:
      seriatim trades my-venue/journal
      seriatim trades my-venue/journal --instrument OAK --last 100 --once
      seriatim trades my-venue/journal --since 100 --until 200
      seriatim trades --cluster venue/cluster.toml
      seriatim trades my-venue/journal --json --once > trades.jsonl
    """
    is_range = since is not None or until is not None
    if journal is None and (once or is_range):
        raise click.UsageError("--since and --until require JOURNAL." if is_range else "--once requires JOURNAL.")
    check_one_source(journal, source["channel"], source["cluster"])
    printer = TradePrinter(SHOWN_BY_DEFAULT if last is None and not (as_json or is_range) else last, as_json)
    if journal is not None and (once or is_range or instruments):
        with journal_range(journal, source["key_file"], since, until) as past:
            if instruments:  # a symbol means the instrument that has it at the end
                with MarketReplica.continuing(past.replica_at(past.last_seq), FEED) as end:
                    printer.selection = Selection(books_of(end), instruments)
            if once or is_range:
                printer.end_past(past_books(past, printer.on_past_updates))
                return
    with (
        stop_signals() as stopped,
        market_view(journal, on_updates=printer.on_past_updates, stopped=stopped, **source) as market,
    ):
        if journal is None and instruments:
            printer.selection = Selection(market.books, instruments)
        if not stopped.is_set():
            printer.end_past(market.books)
        while not stopped.is_set():
            updates = market.poll()
            printer.print(market.books, trades_of(market.books, updates, printer.selection))
            if not len(updates):
                market.wait(WAIT_S)


class TradePrinter:
    """Prints the trades of the selected instruments. `last` limits the number of past trades; None prints all."""

    def __init__(self, last: int | None, as_json: bool) -> None:
        self.selection: Selection | None = None
        self._last = last
        self._format = trade_json if as_json else trade_line
        self._header = [] if as_json else [HEADER]
        self._earlier = np.zeros(0, UPDATE)

    def on_past_updates(self, books: Books, updates: np.ndarray) -> None:
        """Print the trades in past updates, or keep the last ones for `end_past`."""
        trades = trades_of(books, updates, self.selection)
        if self._last is not None:
            earlier = np.concatenate((self._earlier, trades))
            self._earlier = earlier[max(len(earlier) - self._last, 0) :]
        elif len(trades):
            self.print(books, trades)

    def end_past(self, books: Books) -> None:
        """Print the trades that were kept."""
        self.print(books, self._earlier)

    def print(self, books: Books, trades: np.ndarray) -> None:
        """Print trades. The first call also prints the header."""
        lines, self._header = [*self._header, *(self._format(books, trade) for trade in trades)], []
        if lines:
            print("\n".join(lines), flush=True)


def trades_of(books: Books, updates: np.ndarray, selection: Selection | None) -> np.ndarray:
    """Select the trades and voided trades of these instruments, or of all if none is named."""
    trades = updates[np.isin(updates["kind"], (UpdateKind.TRADED, UpdateKind.TRADE_BROKEN))]
    if selection is None:
        return trades
    traded = np.unique(trades["instrument"]).tolist()
    return trades[
        np.isin(trades["instrument"], [instrument for instrument in traded if selection.includes(books, instrument)])
    ]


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

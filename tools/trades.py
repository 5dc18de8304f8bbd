"""`seriatim trades`: print the public trades."""

import json
import time
from pathlib import Path
from typing import Any

import click
import numpy as np

from seriatim.marketdata import UPDATE, Books, UpdateKind
from seriatim.schemas import Side
from seriatim.tools.admin.settings_tables import instrument_text, price
from seriatim.tools.options.market_source import (
    IDLE_S,
    is_named,
    market_source_options,
    market_view,
    resolve_instruments,
)
from seriatim.tools.options.param_types import Integer
from seriatim.tools.options.shared import option
from seriatim.tools.output.labels import utc
from seriatim.tools.runtime.signals import stop_signals

HEADER = f"{'time, UTC':<29}  {'trade':>8}  {'instrument':<12}  {'price':>12}  {'lots':>8}  aggressor"
SHOWN_BY_DEFAULT = 10
"""Number of past trades shown without --last."""


@click.command("trades")
@market_source_options
@option(
    "--last",
    type=Integer(0),
    help=f"Number of past trades from JOURNAL to print first. [default: {SHOWN_BY_DEFAULT}; all with --json]",
)
@option("--once", is_flag=True, help="Print the past trades from JOURNAL and exit.")
@option("--json", "as_json", is_flag=True, help="Print JSON lines, with prices in ticks.")
def command(
    *, journal: Path | None, instruments: tuple[int, ...], last: int | None, once: bool, as_json: bool, **source: Any
) -> None:
    """Print trades as they happen, until Ctrl-C.

    The trades are read from the directory JOURNAL, which a node may be writing. Without JOURNAL they come from the feed
    of `seriatim marketdata`, which has no past trades. A truncated journal has those after its oldest snapshot.

    Prices are in the instrument's currency and quantities in lots. A trade that an operator voids is printed again,
    marked "void".

    \b
    Examples:
      seriatim trades my-journal
      seriatim trades my-journal --instrument OAK --last 100 --once
      seriatim trades --cluster cluster.toml
      seriatim trades my-journal --json --once > trades.jsonl
    """
    if once and journal is None:
        raise click.UsageError("--once requires JOURNAL.")
    if last is None and not as_json:
        last = SHOWN_BY_DEFAULT
    earlier = np.zeros(0, UPDATE)

    def print_trades(books: Books, updates: np.ndarray) -> None:
        lines = [trade_json(books, trade) if as_json else trade_line(books, trade) for trade in updates]
        if lines:
            print("\n".join(lines), flush=True)

    def on_past_updates(books: Books, updates: np.ndarray) -> None:
        nonlocal earlier
        if last is None:
            print_trades(books, trades_of(books, updates, instruments))
        else:
            earlier = np.concatenate((earlier, trades_of(books, updates, instruments)))
            earlier = earlier[max(len(earlier) - last, 0) :]

    with stop_signals() as stopped, market_view(journal, on_updates=on_past_updates, **source) as market:
        resolve_instruments(market.books, instruments)
        if not as_json:
            print(HEADER, flush=True)
        print_trades(market.books, earlier)
        while not once and not stopped.is_set():
            updates = market.poll()
            print_trades(market.books, trades_of(market.books, updates, instruments))
            if not len(updates):
                time.sleep(IDLE_S)


def trades_of(books: Books, updates: np.ndarray, instruments: tuple[int, ...]) -> np.ndarray:
    """Select the trades and voided trades of these instruments, or of all if none is named."""
    trades = updates[np.isin(updates["kind"], (UpdateKind.TRADED, UpdateKind.TRADE_BROKEN))]
    if not instruments:
        return trades
    traded = np.unique(trades["instrument"]).tolist()
    return trades[
        np.isin(trades["instrument"], [instrument for instrument in traded if is_named(books, instrument, instruments)])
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

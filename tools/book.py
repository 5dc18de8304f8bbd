"""`seriatim book`: show the public order books."""

import json
import time
from collections.abc import Iterable
from threading import Event
from typing import Any

import click
import numpy as np
from rich.console import Group, RenderableType
from rich.live import Live
from rich.text import Text

from seriatim.engine import LEVEL, Instrument
from seriatim.marketdata import Books
from seriatim.schemas import Side
from seriatim.schemas.plain import plain
from seriatim.tools.admin.result_text import phase_name
from seriatim.tools.admin.settings_tables import instrument_text, price
from seriatim.tools.options.market_source import (
    IDLE_S,
    MarketView,
    market_source_options,
    market_view,
    resolve_instruments,
)
from seriatim.tools.options.param_types import Integer
from seriatim.tools.options.shared import option
from seriatim.tools.output.tables import console, plain_table
from seriatim.tools.runtime.signals import stop_signals

REFRESH_S = 0.25
BOOKS_SHOWN = 4
"""Number of books shown without --instrument, so that they fit a terminal."""


@click.command("book")
@market_source_options
@option("--depth", type=Integer(1, 1_000), default=5, help="Price levels per side.")
@option("--once", is_flag=True, help="Print the books once and exit (the default without a terminal).")
@option("--json", "as_json", is_flag=True, help="Print a JSON line for a book whenever it changes.")
def command(*, instruments: tuple[int, ...], depth: int, once: bool, as_json: bool, **source: Any) -> None:
    """Show the best price levels of each instrument, live until Ctrl-C.

    The books are built from the directory JOURNAL, which a node may be writing. Without JOURNAL they come from the feed
    of `seriatim marketdata`.

    Prices are in the instrument's currency and quantities in lots. With --json, prices are in ticks.

    \b
    Examples:
      seriatim book my-journal
      seriatim book my-journal --instrument OAK --depth 10 --once
      seriatim book --cluster cluster.toml
      seriatim book --json --channel 'aeron:udp?endpoint=127.0.0.1:9303'
    """
    with stop_signals() as stopped, market_view(**source) as market:
        instruments = resolve_instruments(market.books, instruments)
        if as_json:
            print_books(market.books, instruments or market.books.instruments, depth)
            while not once and not stopped.is_set():
                changed = np.unique(market.poll()["instrument"]).tolist()
                print_books(
                    market.books,
                    [instrument for instrument in changed if not instruments or instrument in instruments],
                    depth,
                )
                if not changed:
                    time.sleep(IDLE_S)
        elif once or not console.is_terminal:
            console.print(render_books(market.books, instruments, depth))
        else:
            follow(market, instruments, depth, stopped)


def follow(market: MarketView, instruments: tuple[int, ...], depth: int, stopped: Event) -> None:
    """Redraw the books until stopped."""
    with Live(console=console, auto_refresh=False) as live:
        while not stopped.is_set():
            live.update(render_books(market.books, instruments, depth), refresh=True)
            next_refresh = time.monotonic() + REFRESH_S
            while time.monotonic() < next_refresh and not stopped.is_set():
                if not len(market.poll()):
                    time.sleep(IDLE_S)


def render_books(books: Books, instruments: tuple[int, ...], depth: int) -> RenderableType:
    """A table per instrument; the first few instruments if none is named."""
    selected = list(instruments) or books.instruments[:BOOKS_SHOWN]
    parts = [part for instrument in selected for part in book_table(books, instrument, depth)]
    if not parts:
        return Text("no instrument is listed yet")
    if hidden_count := len(books.instruments) - len(selected):
        parts.append(Text(f"{hidden_count:,} more; select them with --instrument"))
    return Group(*parts)


def book_table(books: Books, instrument: int, depth: int) -> Iterable[RenderableType]:
    """A status line and the price levels, with bids on the left and asks on the right."""
    terms, stats = books.terms(instrument), books.statistics(instrument)
    assert terms is not None, "the instrument is listed"
    assert stats is not None, "the instrument is listed"
    last = f", last {price(stats.last, terms)}" if stats.last is not None else ""
    yield Text(
        f"{instrument_text(terms)}: {phase_name(stats.phase)}{last}, volume {stats.volume:,}, trades {stats.trades:,}"
    )
    table = plain_table("orders", "lots", "bid", "ask", "lots", "orders")
    table.columns[0].justify = "right"
    bids, asks = (level_cells(books, terms, side, depth) for side in (Side.BUY, Side.SELL))
    for row in range(max(len(bids), len(asks))):
        bid, ask = (cells[row] if row < len(cells) else ("", "", "") for cells in (bids, asks))
        table.add_row(*bid, *reversed(ask))
    yield table


def level_cells(books: Books, terms: Instrument, side: Side, depth: int) -> list[tuple[str, str, str]]:
    """Order count, quantity and price of each level, best first."""
    levels = books.levels(terms.id, side, depth)[["orders", "quantity", "price"]].tolist()
    return [(f"{orders:,}", f"{quantity:,}", price(ticks, terms)) for orders, quantity, ticks in levels]


def print_books(books: Books, instruments: Iterable[int], depth: int) -> None:
    """Print one JSON line per instrument."""
    for instrument in instruments:
        terms, stats, feed = books.terms(instrument), books.statistics(instrument), books.standing
        if terms is None or stats is None:
            continue
        sides = (books.levels(instrument, side, depth).tolist() for side in (Side.BUY, Side.SELL))
        bids, asks = ([dict(zip(LEVEL.names or (), level, strict=True)) for level in levels] for levels in sides)
        header = {"seq": feed.seq, "time_ns": feed.time_ns, "instrument": instrument, "symbol": terms.symbol}
        statistics = {"phase": stats.phase, "last": stats.last, "volume": stats.volume, "trades": stats.trades}
        print(json.dumps(plain({**header, **statistics, "bids": bids, "asks": asks})), flush=True)

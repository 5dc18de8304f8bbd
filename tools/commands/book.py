"""`seriatim book`: show the public order books."""

import json
import time
from collections.abc import Iterable
from dataclasses import dataclass
from pathlib import Path
from threading import Event
from typing import Any

import click
import numpy as np
from rich.console import Group, RenderableType
from rich.live import Live
from rich.text import Text

from seriatim.dataset.times import Moment
from seriatim.engine import LEVEL, Instrument
from seriatim.errors import PositionGone
from seriatim.marketdata import Books
from seriatim.marketdata.journal_books import FEED, books_of
from seriatim.marketdata.replica import MarketReplica
from seriatim.recorder.ledger import LedgerReplica
from seriatim.schemas import Side
from seriatim.schemas.plain import plain
from seriatim.tools.commands.admin.settings_tables import instrument_text, price
from seriatim.tools.commands.market_source import (
    WAIT_S,
    MarketView,
    Selection,
    check_one_source,
    current_instruments,
    market_source_options,
    market_view,
    past_books,
)
from seriatim.tools.options.moments import at_option, journal_range
from seriatim.tools.options.param_types import Integer
from seriatim.tools.options.shared import option
from seriatim.tools.output.labels import utc
from seriatim.tools.output.tables import console, plain_table, print_line
from seriatim.venue.runtime.signals import stop_signals
from seriatim.venue.values import phase_name

REFRESH_S = 0.25
BOOKS_SHOWN = 4
"""Number of books shown without --instrument, so that they fit a terminal."""


@dataclass(frozen=True, slots=True)
class PastMoment:
    """The point in the journal that --at selects."""

    seq: int
    time_ns: int
    day_volumes: dict[int, tuple[int, int]] | None
    """The day's volume and trade count by instrument, which past books lack. None if that history was truncated."""


@click.command("book")
@market_source_options
@at_option
@option("--depth", type=Integer(1, 1_000), default=5, help="Price levels per side.")
@option("--once", is_flag=True, help="Print the books once and exit (the default without a terminal).")
@option("--json", "as_json", is_flag=True, help="Print a JSON line for a book whenever it changes.")
def command(
    *, instruments: tuple[int, ...], at: Moment | None, depth: int, once: bool, as_json: bool, **source: Any
) -> None:
    """Show the best price levels of each instrument, live until Ctrl-C, or at a past moment.

    The books are built from the directory JOURNAL, which a node may be writing. Without JOURNAL they come from the
    running venue's market data feed.

    Prices are in the instrument's currency and quantities in lots. With --json, prices are in ticks.

    \b
    Examples:
      seriatim book my-venue/journal
      seriatim book my-venue/journal --instrument OAK --depth 10 --once
      seriatim book my-venue/journal --at 100
      seriatim book --cluster venue/cluster.toml
      seriatim book --json --channel 'aeron:udp?endpoint=127.0.0.1:9303'
    """
    once = once or not (as_json or console.is_terminal)
    if source["journal"] is not None and (once or at is not None):
        check_one_source(source["journal"], source["channel"], source["cluster"])
        books, moment = journal_books(source["journal"], source["key_file"], at)
        instruments = Selection(books, instruments).current(books)
        if as_json:
            print_books(books, instruments or current_instruments(books), depth, moment)
        else:
            print_line(f"after seq {moment.seq:,}, {utc(moment.time_ns)} UTC" if moment and moment.seq else "")
            console.print(render_books(books, instruments, depth, moment))
        return
    if at is not None:
        raise click.UsageError("--at requires JOURNAL.")
    with stop_signals() as stopped, market_view(stopped=stopped, **source) as market:
        if stopped.is_set():
            return
        selection = Selection(market.books, instruments)
        instruments = selection.current(market.books)
        if as_json:
            print_books(market.books, instruments or current_instruments(market.books), depth)
            while not once and not stopped.is_set():
                changed = np.unique(market.poll()["instrument"]).tolist()
                print_books(
                    market.books,
                    [instrument for instrument in changed if selection.includes(market.books, instrument)],
                    depth,
                )
                if not changed:
                    market.wait(WAIT_S)
        elif once:
            console.print(render_books(market.books, instruments, depth))
        else:
            follow(market, selection, depth, stopped)


def journal_books(journal: Path, key_file: Path | None, at: Moment | None) -> tuple[Books, PastMoment | None]:
    """The books at a moment of a journal, by default its present end."""
    with journal_range(journal, key_file) as source:
        if at is None:
            return past_books(source), None
        seq = source.seq_at(at)
        try:
            replica = source.replica_at(seq, LedgerReplica)
            day_volumes = replica.ledger and replica.ledger.day_volumes()
        except PositionGone:  # a snapshot without a ledger may still cover this seq
            replica, day_volumes = source.replica_at(seq), None
    moment = PastMoment(seq, replica.state.time_ns, day_volumes)
    with MarketReplica.continuing(replica, FEED) as market:
        return books_of(market), moment


def day_volume(books: Books, instrument: int, moment: PastMoment | None) -> tuple[int, int] | tuple[None, None]:
    """A listed instrument's volume in lots and its trade count for the day, if known."""
    if moment is not None:
        return (None, None) if moment.day_volumes is None else moment.day_volumes.get(instrument, (0, 0))
    stats = books.statistics(instrument)
    assert stats is not None, "the instrument is listed"
    return stats.volume, stats.trades


def follow(market: MarketView, selection: Selection, depth: int, stopped: Event) -> None:
    """Redraw the books until stopped."""
    with Live(console=console, auto_refresh=False) as live:
        while not stopped.is_set():
            live.update(render_books(market.books, selection.current(market.books), depth), refresh=True)
            next_refresh = time.monotonic() + REFRESH_S
            while time.monotonic() < next_refresh and not stopped.is_set():
                if not len(market.poll()):
                    market.wait(max(next_refresh - time.monotonic(), 0.0))


def render_books(
    books: Books, instruments: tuple[int, ...], depth: int, moment: PastMoment | None = None
) -> RenderableType:
    """A table per instrument; the first few instruments if none is named."""
    current = current_instruments(books)
    selected = list(instruments) or current[:BOOKS_SHOWN]
    parts = [part for instrument in selected for part in book_table(books, instrument, depth, moment)]
    if not parts:
        return Text("no instrument is listed yet")
    if hidden_count := len(set(current) - set(selected)):
        parts.append(Text(f"{hidden_count:,} more; select them with --instrument"))
    return Group(*parts)


def book_table(books: Books, instrument: int, depth: int, moment: PastMoment | None) -> Iterable[RenderableType]:
    """A status line and the price levels, with bids on the left and asks on the right."""
    terms, stats = books.terms(instrument), books.statistics(instrument)
    assert terms is not None, "the instrument is listed"
    assert stats is not None, "the instrument is listed"
    last = f", last {price(stats.last, terms)}" if stats.last is not None else ""
    volume, trades = day_volume(books, instrument, moment)
    totals = "" if volume is None else f", volume {volume:,}, trades {trades:,}"
    yield Text(f"{instrument_text(terms)}: {phase_name(stats.phase)}{last}{totals}")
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


def print_books(books: Books, instruments: Iterable[int], depth: int, moment: PastMoment | None = None) -> None:
    """Print one JSON line per instrument."""
    for instrument in instruments:
        terms, stats, position = books.terms(instrument), books.statistics(instrument), moment or books.feed_state
        if terms is None or stats is None:
            continue
        sides = (books.levels(instrument, side, depth).tolist() for side in (Side.BUY, Side.SELL))
        bids, asks = ([dict(zip(LEVEL.names or (), level, strict=True)) for level in levels] for levels in sides)
        header = {"seq": position.seq, "time_ns": position.time_ns, "instrument": instrument, "symbol": terms.symbol}
        volume, trades = day_volume(books, instrument, moment)
        statistics = {"phase": stats.phase, "last": stats.last, "volume": volume, "trades": trades}
        print(json.dumps(plain({**header, **statistics, "bids": bids, "asks": asks})), flush=True)

"""The data source of `seriatim book` and `seriatim trades`: a journal or a publisher's feed."""

import select
from collections.abc import Callable, Iterator
from contextlib import contextmanager
from dataclasses import dataclass
from pathlib import Path
from threading import Event
from typing import Any

import click

from seriatim.auth.keys import read_key
from seriatim.cluster.config import load_cluster
from seriatim.config import IPC
from seriatim.dataset.source import JournalRange
from seriatim.errors import ConfigError, NoAnswer
from seriatim.marketdata import Books, JournalBooks, Receiver
from seriatim.marketdata.journal_books import FEED, books_of, take
from seriatim.marketdata.replica import MarketReplica
from seriatim.schemas import TradingPhase
from seriatim.tools.commands.admin.instrument_names import BySymbol, InstrumentName, resolve_instrument
from seriatim.tools.options.cluster_access import local_cluster
from seriatim.tools.options.param_types import ClusterFile, NonEmptyPath
from seriatim.tools.options.shared import driver_option, is_given, key_file_option, option, stacked
from seriatim.tools.output import progress

WAIT_S = 0.25
"""The longest wait for updates, and so the time in which a stop is noticed."""
HINT = "pass a JOURNAL to read it directly, or start the venue with `seriatim up`"
CLUSTER_HINT = "--cluster needs a media driver on this machine, and a running host that publishes market data"

market_source_options = stacked(
    click.argument("journal", type=NonEmptyPath(file_okay=False), required=False),
    option(
        "--instrument",
        "instruments",
        type=InstrumentName(),
        multiple=True,
        help="Show only this instrument (ID or symbol). Repeatable.",
    ),
    option("--channel", metavar="CHANNEL", default=IPC, help="Without JOURNAL: the Aeron channel to subscribe to."),
    option(
        "--cluster", type=ClusterFile(), help="Without JOURNAL: a cluster file, to subscribe to all of its publishers."
    ),
    driver_option("Without JOURNAL: the media driver directory"),
    key_file_option("With JOURNAL: the operator's key, to authenticate `journal skip` overrides."),
)
"""The options of `market_view`, and `--instrument`."""


@dataclass(frozen=True, slots=True)
class MarketView:
    """Order books and their source. `poll` applies new updates without blocking, and returns an UPDATE array."""

    books: Books
    poll: Callable[[], Any]
    wait: Callable[[float], object]
    """Waits until `poll` is due, for at most this many seconds."""


@contextmanager
def market_view(
    journal: Path | None,
    channel: str,
    aeron_dir: str,
    key_file: Path | None,
    on_updates: Callable[[Books, Any], None] = lambda _books, _updates: None,
    *,
    cluster: Path | None = None,
    stopped: Event | None = None,
) -> Iterator[MarketView]:
    """Yield a view whose books are up to date, unless `stopped` is set first. `on_updates` receives a journal's past
    updates; a feed has none.

    Raises ConfigError or NoAnswer if there is no market data, and any journal error.
    """
    check_one_source(journal, channel, cluster)
    if journal is None:
        if cluster is None and not is_given("channel") and (own := local_cluster(aeron_dir, ["up"])):
            cluster = Path(own) if any(each.market_channel for each in load_cluster(Path(own)).members) else None
        with _receiver(channel, aeron_dir, cluster) as receiver:
            yield MarketView(receiver.books, receiver.poll, lambda seconds: select.select([receiver], [], [], seconds))
        return
    with JournalBooks(journal, key=read_key(key_file)) as market:
        with progress("reading the journal", market.end_seq) as advance_to:
            while not market.has_caught_up and not (stopped and stopped.is_set()):
                on_updates(market.books, market.poll())
                advance_to(market.books.feed_state.seq)
        yield MarketView(market.books, market.poll, market.wait)


def check_one_source(journal: Path | None, channel: str, cluster: Path | None) -> None:
    """Raise UsageError if --cluster is combined with JOURNAL or --channel."""
    if cluster is not None and (journal is not None or channel != IPC):
        raise click.UsageError("The cluster file names the publishers; omit JOURNAL and --channel.")


def past_books(source: JournalRange, on_updates: Callable[[Books, Any], None] = lambda _books, _updates: None) -> Books:
    """The books at the end of a range; `on_updates` receives its updates. If the range has a `since`, the books'
    statistics lack earlier trades.
    """
    with source.replay() as (replica, runs):
        market = MarketReplica.continuing(replica, FEED)
        books = books_of(market)
        for run in runs:
            take(books, market.apply_with_packets(run.data))
            updates = books.updates()
            on_updates(
                books, updates[updates["seq"] >= source.first_seq] if run.first_seq < source.first_seq else updates
            )
    return books


@contextmanager
def _receiver(channel: str, aeron_dir: str, cluster: Path | None) -> Iterator[Receiver]:
    hint = HINT if cluster is None else CLUSTER_HINT
    try:
        receiver = Receiver(channel, aeron_dir=aeron_dir, cluster=cluster)
    except ConfigError as error:
        raise ConfigError(f"{error}; {hint}") from None
    with receiver:
        try:
            receiver.wait_until_current()
        except NoAnswer as error:
            raise NoAnswer(f"{error}; {hint}") from None
        yield receiver


def current_instruments(books: Books) -> list[int]:
    """The IDs that are not retired. A retired ID is closed, and its symbol no longer resolves to it."""

    def is_closed(instrument: int) -> bool:
        statistics = books.statistics(instrument)
        return statistics is not None and statistics.phase == TradingPhase.CLOSED

    return [each for each in books.instruments if books.find(symbol_of(books, each)) == each or not is_closed(each)]


def resolve_instruments(books: Books, names: tuple[int, ...]) -> tuple[int, ...]:
    """Resolve instrument names to IDs. Raises ConfigError for an instrument that is not listed."""
    if not names:
        return ()
    listed = [(instrument, symbol_of(books, instrument)) for instrument in current_instruments(books)]
    latest = {symbol_of(books, instrument): instrument for instrument in books.instruments}
    listed += [(instrument, symbol) for symbol, instrument in latest.items() if books.find(symbol) is None]
    ids = tuple(resolve_instrument(name, listed) for name in names)
    if missing := sorted(set(ids) - set(books.instruments)):
        raise ConfigError(
            f"instrument {missing[0]} is not listed; listed instruments: {books.instruments or 'none yet'}"
        )
    return ids


class Selection:
    """The instruments that `names` mean in `books`. A symbol selects an instrument under all of its IDs, also after a
    rename. Raises ConfigError for an instrument that is not listed.
    """

    def __init__(self, books: Books, names: tuple[int, ...]) -> None:
        self._names = names
        first_ids = {books.current(each): each for each in sorted(books.instruments, reverse=True)}
        self._first_ids = [first_ids[books.current(each)] for each in resolve_instruments(books, names)]

    def current(self, books: Books) -> tuple[int, ...]:
        """The ID of each name in `books`, which may be from later."""
        pairs = zip(self._names, self._first_ids, strict=True)
        return tuple((books.current(first) or first) if isinstance(name, BySymbol) else name for name, first in pairs)

    def includes(self, books: Books, instrument: int) -> bool:
        """True if the ID is selected, or nothing is named. `books` may be from earlier or later."""
        return not self._names or any(
            books.current(first) == books.current(instrument) if isinstance(name, BySymbol) else name == instrument
            for name, first in zip(self._names, self._first_ids, strict=True)
        )


def symbol_of(books: Books, instrument: int) -> str:
    """The symbol of a listed instrument."""
    terms = books.terms(instrument)
    assert terms is not None, "the instrument is listed"
    return terms.symbol

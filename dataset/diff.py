"""Compares a journal with another one, or with an event log: see `dataset/src/comparison.rs`."""

from collections import Counter
from collections.abc import Callable, Iterator, Sequence
from contextlib import ExitStack
from dataclasses import dataclass, field, replace
from decimal import Context, Decimal
from functools import cached_property, partial
from pathlib import Path
from typing import Literal, NamedTuple

import numpy as np

from seriatim._core.comparison import Comparison
from seriatim.dataset._command_fields import command_text
from seriatim.dataset._wallets import DifferingBalance, differing_balances
from seriatim.dataset.identity import current_ids
from seriatim.dataset.source import JournalRange
from seriatim.dataset.times import format_time
from seriatim.engine import Event, EventKind, Filled, Instrument, InstrumentTable, TradeBusted
from seriatim.engine.event_rows import EventValues, client_event_of, event_values
from seriatim.engine.event_text import event_text
from seriatim.errors import PositionGone
from seriatim.journal.errors import EventLogDamaged, EventLogMismatch, JournalError
from seriatim.journal.format.layout import LOG_META_NAME
from seriatim.journal.format.run import Run
from seriatim.recorder.event_log import NO_EVENTS, EventLog, Events, Record
from seriatim.recorder.event_log.layout import read_meta
from seriatim.recorder.follow.commands import Commands, SequencedCommand
from seriatim.recorder.replica import RecordingReplica
from seriatim.schemas import Side

DifferenceKind = Literal["command", "events", "end", "state", "balances"]
_TotalsRow = tuple[int, int, int, int, int, int, list[int] | None]

EVENTS_SHOWN = 10
"""Maximum number of a command's events that are printed for a difference."""
_AVERAGE, _EXACT = Context(prec=12), Context(prec=100)
_HEADLINES: dict[DifferenceKind, str] = {
    "command": "the commands differ",
    "events": "the same command has different events",
    "end": "one log ends",
    "state": "the events are the same, but the state hashes differ here or shortly before",
    "balances": "the events are the same, but the balances differ after this last command",
}


class _TradeItems(NamedTuple):
    seq: int
    time_ns: int
    trade_id: int
    symbol: str
    price: Decimal
    quantity: Decimal
    buy_order_id: int
    buy_session: int
    buy_cl_ord_id: int
    sell_order_id: int
    sell_session: int
    sell_cl_ord_id: int
    is_bust: bool


class DifferingTrade(_TradeItems):
    """A trade or trade bust that appears in only one log, with the ids from that log. The fees are attributes but not
    items of the named tuple, because programs unpack it.
    """

    buy_fee: Decimal | None = None
    sell_fee: Decimal | None = None
    """None if the trade was not funded. A bust has the fees that it returns."""


class InstrumentTotals(NamedTuple):
    """One instrument's activity under all its ids. Busted trades do not count; prices are None without a trade."""

    orders: int = 0
    cancels: int = 0
    trades: int = 0
    volume: Decimal = Decimal(0)
    vwap: Decimal | None = None
    low: Decimal | None = None
    high: Decimal | None = None
    last: Decimal | None = None


@dataclass(frozen=True)
class ComparedLog:
    """One side of a comparison."""

    name: str
    first_seq: int
    last_seq: int
    rejects: int
    totals: dict[str, InstrumentTotals]
    """By current symbol. A delisted instrument that shares its symbol with another is `SYMBOL #ID`."""
    _references: np.ndarray = field(repr=False, compare=False)
    """The trades that the other side lacks, sorted: twice the trade id, plus 1 for a bust."""
    _read_events: Callable[[], Iterator[np.ndarray]] = field(repr=False, compare=False)
    """Reads this side's events again, from the first difference on."""
    _terms: dict[int, Instrument] = field(repr=False, compare=False)

    @property
    def own_trade_count(self) -> int:
        """The number of trades and busts that the other side lacks."""
        return len(self._references)

    def own_trades(self, count: int | None = None) -> Iterator[DifferingTrade]:
        """The first `count` trades and busts that the other side lacks, or all, in log order. They are read from the
        log again, which may raise its errors.
        """
        own, batches = self._references, self._read_events()
        remaining = len(own[:count])
        while remaining:
            if (rows := next(batches, None)) is None:
                raise JournalError(f"{self.name} has changed since it was compared; compare again")
            rows = rows[np.isin(rows["kind"], (EventKind.FILLED, EventKind.TRADE_BUSTED))]
            references = 2 * rows["orig_cl_ord_id"] + (rows["kind"] == EventKind.TRADE_BUSTED)
            rows = rows[own.take(own.searchsorted(references), mode="clip") == references][:remaining]
            remaining -= len(rows)
            yield from (_trade(row, _terms_of(self._terms, row.instrument)) for row in event_values(rows))


class ExecutedCommand(NamedTuple):
    """A command with its events."""

    command: SequencedCommand
    events: list[Event]

    def __str__(self) -> str:
        command, hidden = self.command, len(self.events) - EVENTS_SHOWN
        stamp = f"seq {command.seq}, {format_time(command.time_ns)}"
        lines = [f"{stamp}, session {command.session}: {command_text(command.message)}"]
        lines += [f"   → {event_text(event)}" for event in self.events[:EVENTS_SHOWN]]
        return "\n".join(lines + [f"   → and {hidden:,} more events"] * (hidden > 0))


class FirstDifference(NamedTuple):
    """The first command that differs, on each side; None on a side that has ended."""

    kind: DifferenceKind
    a: ExecutedCommand | None
    b: ExecutedCommand | None

    @property
    def seq(self) -> int:
        """The command's seq in A, or in B if A has ended."""
        return next(side.command.seq for side in (self.a, self.b) if side is not None)

    def __str__(self) -> str:
        sides = (f"{name}: {side or 'no more commands'}" for name, side in (("A", self.a), ("B", self.b)))
        return "\n".join((f"First difference at seq {self.seq}: {_HEADLINES[self.kind]}", *sides))


@dataclass(frozen=True, repr=False)
class Diff:
    """The differences between the logs `a` and `b`. It is truthy if there are any.

    Two trades are the same if they have the same instrument id, price, quantity, fees, aggressor, sessions and client
    order ids; in copies of one journal, also the same seq. If two journals begin at the same nanosecond, as two imports
    of one day do, times count in place of the aggressor's client order id.
    """

    first: FirstDifference | None
    a: ComparedLog
    b: ComparedLog
    balances: Sequence[DifferingBalance] = ()
    """The wallets that differ at the ends of two journals."""

    def __bool__(self) -> bool:
        return self.first is not None

    def __repr__(self) -> str:
        if self.first is None:
            return "No difference"
        balances = f"\nBalances: {len(self.balances):,} differ" if self.balances else ""
        return f"{self.first}\nTrades: {self.a.own_trade_count:,} gone, {self.b.own_trade_count:,} new{balances}"

    @cached_property
    def gone(self) -> list[DifferingTrade]:
        """The trades and busts that only `a` has."""
        return list(self.a.own_trades())

    @cached_property
    def new(self) -> list[DifferingTrade]:
        """The trades and busts that only `b` has."""
        return list(self.b.own_trades())


def is_event_log(folder: Path) -> bool:
    """True if the directory holds a recorder's or publisher's event log rather than a journal."""
    return (folder / LOG_META_NAME).exists()


def diff_journals(a: JournalRange, b: JournalRange) -> Diff:
    """Compare two ranges. If they are copies of one log, and one is truncated, only their overlap is compared."""
    starts = [_first_executed(source) for source in (a, b)]
    are_copies = a.journal_id == b.journal_id and (a.first_seq == b.first_seq or not (a.has_since or b.has_since))
    if are_copies:
        starts = [max(starts)] * 2
        _check_overlap(starts[0], a, b)
    sources = [source.with_seqs(start, source.last_seq) for source, start in zip((a, b), starts, strict=True)]
    comparison = Comparison(are_copies=are_copies)
    with ExitStack() as stack:
        replays = [stack.enter_context(source.replay(kind=RecordingReplica)) for source in sources]
        while (side := comparison.lagging()) is not None:
            replica, runs = replays[side]
            if (run := next(runs, None)) is None:
                comparison.end(side)
            else:
                comparison.feed(side, run.data, replica.record(run.data).events.rows, starts[side])
        kind, *seqs = comparison.first_difference() or (None, None, None)
        tables = [InstrumentTable.from_listings(replica.linked_listings()) for replica, _ in replays]
        tables = [_later(*tables), _later(*reversed(tables))]
        logs = [
            _compared(comparison, side, source, tables[side], partial(_replayed_events, source, seqs[side]))
            for side, source in enumerate(sources)
        ]
        balances = differing_balances(replays[0][0], replays[1][0])
    if kind is None:
        if not balances:
            return Diff(None, logs[0], logs[1], balances)
        kind, seqs = "balances", [source.last_seq for source in sources]
    sides = (_executed(source, seq) if seq else None for source, seq in zip(sources, seqs, strict=True))
    return Diff(FirstDifference(kind, *sides), logs[0], logs[1], balances)


def diff_event_log(source: JournalRange, folder: Path) -> Diff:
    """Compare this release's replay of a range with the events that a recorder has logged, where both have them.

    Raises `EventLogMismatch` for the log of another journal, and the log's other errors.
    """
    with EventLog(folder) as log:
        if (read_meta(folder) or {}).get("cluster") != source.journal_id.hex():
            raise EventLogMismatch(f"{folder} is not the event log of {source.folder}; compare the two journals")
        first_seq, last_seq = max(_first_executed(source), log.first_seq), min(source.last_seq, log.next_seq - 1)
        if first_seq > last_seq:
            spans = (
                f"seq {source.first_seq} to {source.last_seq}, and the event log {log.first_seq} to {log.next_seq - 1}"
            )
            raise PositionGone(f"there is nothing to compare: the journal has {spans}", first_seq)
        source, comparison = source.with_seqs(first_seq, last_seq), Comparison(are_copies=True)
        with source.replay(kind=RecordingReplica) as (replica, runs):
            hash_differs_at = _feed_log(comparison, source, replica, runs, log)
            kind, seq, _ = comparison.first_difference() or ("state", hash_differs_at, None)
            table = InstrumentTable.from_listings(replica.linked_listings())
            a = _compared(comparison, 0, source, table, partial(_replayed_events, source, seq))
            b = _compared(comparison, 1, source, table, partial(_logged_events, folder.absolute(), seq))
        logs = a, replace(b, name=str(folder))
        if hash_differs_at is not None and hash_differs_at < (seq or 0):
            kind, seq = "state", hash_differs_at
        if seq is None:
            return Diff(None, *logs)
        executed = _executed(source, seq)
        logged = _events_of(_record_at(log, seq).events, seq)
    return Diff(FirstDifference(kind, executed, ExecutedCommand(executed.command, logged)), *logs)


def _feed_log(
    comparison: Comparison, source: JournalRange, replica: RecordingReplica, runs: Iterator[Run], log: EventLog
) -> int | None:
    """Feed both sides to their end. Return the last seq of the first record whose state hash differs."""
    next_seq, replayed_seq, hash_differs_at = source.first_seq, 0, None
    while next_seq <= source.last_seq:
        record = _record_at(log, next_seq)
        last_seq, rows = min(record.next_seq - 1, source.last_seq), record.events.rows
        comparison.feed(1, b"", rows[rows["seq"] <= last_seq], next_seq)
        while replayed_seq < last_seq:
            run = next(runs)
            comparison.feed(0, b"", replica.record(run.data).events.rows, source.first_seq)
            replayed_seq = run.end.next_seq - 1
        if hash_differs_at is None and replica.hash_at(record.next_seq - 1) not in (None, record.state_hash):
            hash_differs_at = last_seq
        next_seq = record.next_seq
    comparison.end(0)
    comparison.end(1)
    return hash_differs_at


def _replayed_events(source: JournalRange, first_seq: int | None) -> Iterator[np.ndarray]:
    with source.replay(first_seq, RecordingReplica) as (replica, runs):
        yield from (replica.record(run.data).events.rows for run in runs)


def _logged_events(folder: Path, seq: int | None) -> Iterator[np.ndarray]:
    with EventLog(folder) as log:
        while seq is not None and (record := log.at(seq)) is not None:
            yield record.events.rows
            seq = record.next_seq


def _record_at(log: EventLog, seq: int) -> Record:
    if (record := log.at(seq)) is None:
        raise EventLogDamaged(f"the event log in {log.folder} lost seq {seq} while being read; compare again")
    return record


def _first_executed(source: JournalRange) -> int:
    """The first seq in the range whose events can be computed: after a truncation, the one after the snapshot."""
    if source.has_since or source.start_seq == 1:
        return source.first_seq
    with source.replay() as (replica, _):
        return replica.state.seq + 1


def _check_overlap(first_seq: int, *sources: JournalRange) -> None:
    for source in sources:
        if source.last_seq < first_seq - 1:
            problem = f"{source} ends with seq {source.last_seq}, and the other journal begins with seq {first_seq}"
            raise PositionGone(f"there is nothing to compare: {problem}", first_seq)


def _executed(source: JournalRange, seq: int) -> ExecutedCommand:
    with source.with_seqs(seq, seq).replay(kind=RecordingReplica) as (replica, runs):
        events, commands = NO_EVENTS, []
        for run in runs:
            events = replica.record(run.data).events
            commands = Commands.of(bytes(run.data), run.first_seq, run.end.next_seq).after(seq - 1).objects()
    return ExecutedCommand(commands[0], _events_of(events, seq))


def _events_of(events: Events, seq: int) -> list[Event]:
    return [each.event for each in events.where(events.rows["seq"] == seq).objects()]


def _definitions(table: InstrumentTable) -> dict[int, Instrument]:
    return {each: table[each] for each in current_ids(table)}


def _later(own: InstrumentTable, other: InstrumentTable) -> InstrumentTable:
    """`other` if it continues `own`, so that an instrument has one name on both sides of a rename; otherwise `own`."""
    has_all = _definitions(own).items() <= _definitions(other).items() and own.retired.items() <= other.retired.items()
    return other if has_all else own


def _compared(
    comparison: Comparison,
    side: int,
    source: JournalRange,
    table: InstrumentTable,
    read_events: Callable[[], Iterator[np.ndarray]],
) -> ComparedLog:
    listed, current = _definitions(table), current_ids(table)
    rejects, rows = comparison.totals(side)
    by_instrument: dict[int, list[_TotalsRow]] = {}
    for row in rows:
        by_instrument.setdefault(current.get(row[0], row[0]), []).append(row)
    holders, totals = Counter(listed[each].symbol for each in set(current.values())), {}
    for instrument, parts in by_instrument.items():
        symbol = _terms_of(listed, instrument).symbol
        # Before logic version 7, two listed instruments could have the same symbol.
        is_taken = symbol in totals or (instrument in table.retired and holders[symbol] > 1)
        totals[f"{symbol} #{instrument}" if is_taken else symbol] = _add_up(parts, listed)
    own = np.frombuffer(comparison.take_own_trades(side), np.uint64)
    return ComparedLog(str(source), source.first_seq, source.last_seq, rejects, totals, own, read_events, listed)


def _add_up(parts: list[_TotalsRow], listed: dict[int, Instrument]) -> InstrumentTotals:
    """The totals of one instrument, from those of its ids in ascending order."""
    volume, value, prices = Decimal(0), Decimal(0), list[Decimal]()
    for instrument, _, _, _, lots, tick_lots, ticks in parts:
        terms = _terms_of(listed, instrument)
        volume = _EXACT.add(volume, terms.to_quantity(lots))
        value = _EXACT.fma(tick_lots, _EXACT.multiply(terms.tick_size, terms.lot_size), value)
        prices += map(terms.to_price, ticks or ())
    orders, cancels, trades = map(sum, zip(*(part[1:4] for part in parts), strict=True))
    summary = (_AVERAGE.divide(value, volume), min(prices), max(prices), prices[-1]) if prices else ()
    return InstrumentTotals(orders, cancels, trades, volume, *summary)


def _terms_of(listed: dict[int, Instrument], instrument: int) -> Instrument:
    """An instrument's terms. An event log may name one that the replay never defined; it is shown in ticks and lots."""
    return listed.get(instrument) or Instrument(instrument, f"#{instrument}", Decimal(1), Decimal(1))


def _trade(row: EventValues, terms: Instrument) -> DifferingTrade:
    taker = row.order_id, row.session, row.cl_ord_id
    maker = row.contra_order_id, row.contra_session, row.contra_cl_ord_id
    buyer, seller = (taker, maker) if row.side == Side.BUY else (maker, taker)
    amounts = terms.to_price(row.price), terms.to_quantity(row.quantity)
    is_bust = row.kind == EventKind.TRADE_BUSTED
    ids, event = (row.seq, row.time_ns, row.orig_cl_ord_id), client_event_of(row)
    assert isinstance(event, Filled | TradeBusted)
    fees = (event.fee, event.contra_fee) if row.side == Side.BUY else (event.contra_fee, event.fee)
    trade = DifferingTrade(*ids, terms.symbol, *amounts, *buyer, *seller, is_bust)
    if event.fee is not None:
        trade.buy_fee, trade.sell_fee = fees
    return trade

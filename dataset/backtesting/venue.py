"""`RecordedVenue`: feeds a recording to the native venue in `src/`, and writes the resulting journal."""

import os
from collections import Counter
from collections.abc import Sequence
from contextlib import ExitStack, suppress
from tempfile import NamedTemporaryFile

from seriatim._common.log import Log
from seriatim._core.importing import Player
from seriatim._core.simulator import BacktestVenue, EarlierDay
from seriatim.dataset.identity import current_ids, instruments_at
from seriatim.dataset.importing.new_journal import NewJournal
from seriatim.dataset.playing.targets import Target
from seriatim.dataset.source import JournalRange
from seriatim.dataset.times import DAY_NS, format_time
from seriatim.engine import InstrumentTable, TradingPhase
from seriatim.engine.reasons import reject_text
from seriatim.errors import ConfigError, PositionGone
from seriatim.journal import JournalFailed, JournalFull
from seriatim.journal.system.disk_space import NO_SPACE
from seriatim.sequencer.replica import State, read_state

log = Log("seriatim.backtest")

EARLIER_DAYS = 1, 7
"""How far back to look for the beginning of the trading day, at first and at most. A venue may never close."""


class RecordedVenue:
    """A backtest's venue, with the books at the start of `source`. `latencies_ns` are those of orders and of market
    data, and `stack` closes it. Raises ConfigError, and the errors of the source and the journal.
    """

    def __init__(
        self,
        stack: ExitStack,
        source: JournalRange,
        journal: NewJournal,
        symbols: Sequence[str],
        latencies_ns: tuple[int, int],
    ) -> None:
        self._journal, self._order_latency_ns = journal, latencies_ns[0]
        self._replica, self._runs = stack.enter_context(source.replay())
        first_seq = max(source.first_seq, self._replica.state.seq + 1)  # a truncated journal starts at a snapshot
        if first_seq > source.last_seq:
            raise ConfigError(f"there is no command in this range of {source}, so there is nothing to backtest")
        start_ns = max(source.since_ns or source.time_of(first_seq), source.start_ns)
        self.end_ns = min(source.until_ns or source.time_of(source.last_seq), source.end.time_ns)
        self._next_ns = source.time_of(source.last_seq + 1) if source.last_seq + 1 < source.end.next_seq else None
        unwatched = source.between()
        unwatched.on_progress = None
        with unwatched.replica_at(source.last_seq) as last, NamedTemporaryFile(dir=journal.folder) as spool:
            table = InstrumentTable.from_listings(last.linked_listings())
            ids = _selected_ids(table, symbols)
            retired = InstrumentTable.from_listings(self._replica.linked_listings()).retired
            if table.retired.keys() != retired.keys():
                retired = instruments_at(unwatched, first_seq - 1).retired
            early = _early_ids(table, [each for each in ids if each not in retired])
            self.host = BacktestVenue(last.release(), early, start_ns, latencies_ns, spool.name)
        stack.callback(self.host.close)
        self._player = Player({each: Target(each, TradingPhase.CONTINUOUS) for each in ids}, first_seq)
        if source.has_since:
            self.host.carry_over(_earlier_day(unwatched, first_seq, set(ids)), self._player)
        self._failure: BaseException | None = None
        self.on_alarm()
        self.host.start()

    def on_alarm(self) -> None:
        """Read ahead in the recording, and store the result's blocks. After an error the recording ends, so that the
        program can clean up; `finish` raises the error again, in case the program has caught it.
        """
        if self._failure is not None:
            self.host.take_stuck()
            with suppress(OSError):
                self.host.take_blocks()
            return
        try:
            self._serve()
        except BaseException as error:
            self._failure = error
            self.host.end_recording()
            raise

    def _serve(self) -> None:
        host = self.host
        while host.needs_blocks():
            if (run := next(self._runs, None)) is None:
                self._player.finish(self._next_ns)
                host.end_recording()
            else:
                self._player.apply(self._replica.release(), run.data)
            host.feed(self._player)
        if self._store_blocks() and host.state().seq >= self._journal.next_snapshot_seq:
            self._journal.add_snapshot(*self._snapshot())
        if host.take_stuck():
            raise ConfigError(
                f"time stands still at {format_time(host.now_ns())}, because the program answers every response with "
                "another command: set an order latency above 0, or let the program sleep"
            )

    def _store_blocks(self) -> bool:
        try:
            blocks = self.host.take_blocks()
        except OSError as error:
            kind = JournalFull if any(os.strerror(code) in str(error) for code in NO_SPACE) else JournalFailed
            raise kind(f"cannot write to {self._journal.folder}: {error}; put the result on another disk") from error
        for block in blocks:
            self._journal.append(block)
        return bool(blocks)

    def _snapshot(self) -> tuple[bytes, State]:
        data = self.host.snapshot(self._journal.journal_id)
        self._store_blocks()
        return data, read_state(self.host.state())

    def finish(self) -> State:
        """Disconnect the program, play the rest of the recording, and complete the journal."""
        if self._failure is not None:
            raise self._failure
        self.host.set_alarm(None)
        self.host.close_clients()
        end_ns = max(self.end_ns, self.host.now_ns() + self._order_latency_ns) + 1
        while self.host.now_ns() < end_ns:
            self.host.poll(end_ns, None)
            self._serve()
        for reason, count in self.host.finish().items():
            text = "the program has ended their session" if reason is None else reject_text(reason)
            log.warning("recorded commands were rejected, so the books differ", count=count, reason=text)
        data, state = self._snapshot()
        self.host.close()  # free its memory before the snapshot is loaded for verification
        self._journal.add_last_snapshot(data, state)
        return state


def _earlier_day(source: JournalRange, first_seq: int, ids: set[int]) -> EarlierDay:
    """Follow the recording from before the beginning of the trading day up to `first_seq`."""
    whole_days = (source.time_of(first_seq) - source.start_ns) // DAY_NS  # an import's days keep its time of day
    for days in EARLIER_DAYS:
        if whole_days <= days:
            break
        from_seq = source.seq_at(format_time(source.start_ns + (whole_days - days) * DAY_NS - 1)) + 1
        with suppress(PositionGone):  # the oldest snapshot is later
            day = _follow(source, from_seq, first_seq, ids)
            if day.is_complete or days == EARLIER_DAYS[-1]:
                return day
    return _follow(source, 0, first_seq, ids)


def _follow(source: JournalRange, from_seq: int, end_seq: int, ids: set[int]) -> EarlierDay:
    with source.with_seqs(from_seq, end_seq - 1).replay(from_seq) as (replica, runs):
        day = EarlierDay(replica.release(), ids)
        for run in runs:
            day.apply(replica.release(), run.data)
    return day


def _selected_ids(table: InstrumentTable, symbols: Sequence[str]) -> list[int]:
    """All ids that the instruments with these symbols have had; those of every instrument if there is no symbol."""
    latest = current_ids(table)
    wanted = {latest[terms.id] for symbol in symbols for terms in table.history(symbol) or [table[symbol]]}
    return sorted(each for each in latest if not symbols or latest[each] in wanted)


def _early_ids(table: InstrumentTable, ids: list[int]) -> list[int]:
    """The ids that can be defined before their recorded time: they neither succeed another nor share its symbol."""
    first_ids = {table.current(each).id: each for each in reversed(ids)}
    holders = Counter(symbol for symbol, _ in {(table[each].symbol, table.current(each).id) for each in ids})
    return sorted(each for each in first_ids.values() if holders[table[each].symbol] == 1)

"""Trading phases and halts of instruments, set by command or by schedule."""

from dataclasses import dataclass, field

from seriatim.engine.commands import ClearSchedule, SchedulePhase, SetHalt, SetPhase
from seriatim.engine.events import Administered, PhaseChanged
from seriatim.engine.reference.auction import uncross
from seriatim.engine.reference.calendars import take_elapsed
from seriatim.engine.reference.cancelling import EndPeriodTask
from seriatim.engine.reference.stops import StopCascadeTask
from seriatim.engine.state.engine_state import EngineState, ScheduleEntry
from seriatim.engine.state.enum_sets import AUCTION_ONLY, AUCTIONS, is_member
from seriatim.engine.state.limits import SCHEDULE_INTERVAL_MIN_NS, SCHEDULE_MAX, TIME_MAX
from seriatim.engine.state.rejection import check
from seriatim.engine.state.task import Task, start_task
from seriatim.engine.state.validation import phase_during_halt
from seriatim.schemas import RejectReason, TradingPhase


@dataclass(eq=False)
class InstrumentTask(Task):
    """A task that changes instruments, one per step."""

    has_priority = True
    session: int
    only: int | None
    """The instrument to change, or None for all."""
    cursor: int = -1
    superseded: set[int] = field(default_factory=set)
    """Instruments to skip, because a newer command has changed them."""

    def find(self, state: EngineState) -> int | None:
        selected = list(state.listed()) if self.only is None else [self.only]
        return min((instrument for instrument in selected if instrument > self.cursor), default=None)

    def step(self, state: EngineState, subject: int) -> None:
        self.cursor = subject
        if subject in self.superseded:
            self.superseded.remove(subject)
        else:
            self.change(state, subject)

    def change(self, state: EngineState, instrument: int) -> None:
        """Apply the change to one instrument."""
        raise NotImplementedError


@dataclass(eq=False)
class SetPhaseTask(InstrumentTask):
    """Sets a phase."""

    phase: TradingPhase = field(kw_only=True)

    def change(self, state: EngineState, instrument: int) -> None:
        change_phase(state, instrument, self.phase, self.session)


@dataclass(eq=False)
class SetHaltTask(InstrumentTask):
    """Sets or lifts a halt."""

    on: bool = field(kw_only=True)

    def change(self, state: EngineState, instrument: int) -> None:
        change_halt(state, instrument, self.on, self.session)


def set_phase(state: EngineState, session: int, command: SetPhase) -> None:
    """Set the phase of one instrument or of all."""
    check(is_member(command.phase, TradingPhase), RejectReason.INVALID_PHASE)
    start_change(state, SetPhaseTask(session, command.instrument, phase=TradingPhase(command.phase)))


def set_halt(state: EngineState, session: int, command: SetHalt) -> None:
    """Set or lift the halt of one instrument or of all."""
    check(command.on in (0, 1), RejectReason.INVALID_PHASE)
    start_change(state, SetHaltTask(session, command.instrument, on=bool(command.on)))


def start_change(state: EngineState, change: InstrumentTask) -> None:
    """Start a change. From logic version 4 on, a single-instrument change supersedes a pending venue-wide change."""
    if change.only is None:
        check(len(state.listed()) > 0, RejectReason.UNKNOWN_INSTRUMENT)
    else:
        state.listed_book(change.only)  # rejects an unknown instrument
        if state.logic_version >= 4:
            supersede(state, change.only, type(change))
    start_task(state, change)


def supersede(state: EngineState, instrument: int, kind: type[InstrumentTask]) -> None:
    """Make pending tasks of this kind skip the instrument."""
    for older in state.tasks:
        if isinstance(older, kind) and older.cursor < instrument:
            older.superseded.add(instrument)


def change_halt(state: EngineState, instrument: int, on: bool, session: int) -> None:
    """Set or lift a halt, keeping the underlying phase."""
    book = state.books[instrument]
    phase = book.phase if book.under_halt is None else book.under_halt
    book.under_halt = phase if on else None
    enter_phase(state, instrument, phase_during_halt(phase) if on else phase, session)


def change_phase(state: EngineState, instrument: int, phase: TradingPhase, session: int) -> None:
    """Set the phase, or during a halt the underlying phase."""
    book = state.books[instrument]
    if book.under_halt is None:
        enter_phase(state, instrument, phase, session)
    else:
        book.under_halt = phase
        enter_phase(state, instrument, phase_during_halt(phase), session)


def enter_phase(state: EngineState, instrument: int, phase: TradingPhase, session: int) -> None:
    """Enter a phase: uncross first if needed, then cancel Day orders or trigger stops."""
    book = state.books[instrument]
    old_phase = book.phase
    ends_auction = old_phase in AUCTIONS and phase != TradingPhase.HALT
    if phase != old_phase and (ends_auction or phase == TradingPhase.CONTINUOUS):
        uncross(state, instrument, session)
    book.phase = phase
    state.emit(PhaseChanged(instrument, phase, session))
    for time_in_force, phases in AUCTION_ONLY.items():
        if phase not in (old_phase, TradingPhase.HALT) and (ends_auction or phase not in phases):
            start_task(state, EndPeriodTask(instrument, state.last_order_id, time_in_force))
    if phase != old_phase and phase == TradingPhase.CLOSED:
        start_task(state, EndPeriodTask(instrument, state.last_order_id))
    if phase != old_phase and phase == TradingPhase.CONTINUOUS:
        start_task(state, StopCascadeTask(instrument))


def schedule_phase(state: EngineState, session: int, command: SchedulePhase) -> None:
    """Schedule a one-off or repeating phase change."""
    book = state.listed_book(command.instrument)
    valid = (
        is_member(command.phase, TradingPhase)
        and command.time_ns > state.now_ns
        and (command.interval_ns == 0 or command.interval_ns >= SCHEDULE_INTERVAL_MIN_NS)
    )
    check(valid, RejectReason.INVALID_PHASE)
    check(len(book.schedule) < SCHEDULE_MAX, RejectReason.SCHEDULE_FULL)
    state.entries += 1
    book.schedule.append(
        ScheduleEntry(command.time_ns, command.interval_ns, TradingPhase(command.phase), state.entries)
    )
    state.emit(Administered(63, command.instrument, session))  # template id of SchedulePhase


def clear_schedule(state: EngineState, session: int, command: ClearSchedule) -> None:
    """Clear the schedule of an instrument."""
    state.listed_book(command.instrument).schedule.clear()
    state.emit(Administered(64, command.instrument, session))  # template id of ClearSchedule


def next_entry(state: EngineState) -> tuple[int, ScheduleEntry] | None:
    """Return the earliest schedule entry of all instruments, with its instrument."""
    entries = [(instrument, entry) for instrument, book in state.books.items() for entry in book.schedule]
    return min(entries, key=lambda pair: (pair[1].time_ns, pair[0], pair[1].index), default=None)


def next_change(state: EngineState) -> tuple[int, int] | None:
    """Return the time and instrument of the earliest phase change, by schedule or by calendar."""
    times = [(entry.time_ns, instrument) for instrument, book in state.books.items() for entry in book.schedule]
    times += [(book.calendar_due_ns, instrument) for instrument, book in state.books.items() if book.calendar]
    return min(times, default=None)


def follow_schedule(state: EngineState, instrument: int, entry: ScheduleEntry) -> None:
    """Execute one schedule entry, as before logic version 5."""
    advance_entry(state, instrument, entry)
    change_phase(state, instrument, entry.phase, 0)


def enter_scheduled(state: EngineState, instrument: int) -> None:
    """Enter the most recently scheduled phase. If earlier changes were missed, the instrument counts as halted during
    them, but a missed close still ends the trading day.
    """
    book = state.books[instrument]
    due_entries = [entry for entry in book.schedule if entry.time_ns <= state.now_ns]
    times = {
        (time_ns, entry.index, entry.phase)
        for entry in due_entries
        for time_ns in (entry.time_ns, latest_occurrence(state, entry))
    }
    changes = take_elapsed(state, book)  # negative indexes, so that the instrument's own schedule wins a tie
    times |= {(time_ns, index, phase) for index, (time_ns, phase) in enumerate(changes, -len(changes))}
    *missed, (_, _, phase) = sorted(times)
    for entry in due_entries:
        advance_entry(state, instrument, entry)
    supersede(state, instrument, SetPhaseTask)
    if missed and (book.phase if book.under_halt is None else book.under_halt) != TradingPhase.CLOSED:
        book.phase = TradingPhase.HALT
        if phase != TradingPhase.CLOSED and TradingPhase.CLOSED in [missed_phase for _, _, missed_phase in missed]:
            change_phase(state, instrument, TradingPhase.CLOSED, 0)
    change_phase(state, instrument, phase, 0)


def latest_occurrence(state: EngineState, entry: ScheduleEntry) -> int:
    """Return the entry's most recent occurrence."""
    return entry.time_ns + (
        (state.now_ns - entry.time_ns) // entry.interval_ns * entry.interval_ns if entry.interval_ns else 0
    )


def advance_entry(state: EngineState, instrument: int, entry: ScheduleEntry) -> None:
    """Advance an entry to its next occurrence, or remove it if it has none."""
    book = state.books[instrument]
    book.schedule.remove(entry)
    if entry.interval_ns:
        missed = (state.now_ns - entry.time_ns) // entry.interval_ns
        entry.time_ns += (missed + 1) * entry.interval_ns
        if entry.time_ns <= TIME_MAX:
            book.schedule.append(entry)

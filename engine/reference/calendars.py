"""Trading calendars: their commands, and the times of their phase changes."""

from datetime import date, timedelta
from math import inf

from seriatim.engine.bodies import template_of
from seriatim.engine.calendar_commands import AssignCalendar, CalendarCommand, DraftCalendarOffset, SetCalendar
from seriatim.engine.events import Administered
from seriatim.engine.state.engine_state import Book, EngineState
from seriatim.engine.state.limits import CALENDARS_MAX, TIME_MAX
from seriatim.engine.state.rejection import check
from seriatim.engine.state.timetable import DAY_S, Timetable, is_valid_name
from seriatim.schemas import RejectReason, TradingPhase

SECOND_NS = 1_000_000_000
MARGIN_DAYS = 9
"""Search margin: a week, which contains at least one phase change, plus two days for the UTC offset."""

Change = tuple[int, TradingPhase]


def execute(state: EngineState, session: int, command: CalendarCommand) -> None:
    """Execute a calendar command."""
    match command:
        case AssignCalendar(instrument, name):
            _assign(state, state.listed_book(instrument), name)
        case SetCalendar(name, "", 0):
            check(state.calendars.pop(name, None) is not None, RejectReason.UNKNOWN_CALENDAR)
            for book in state.books.values():
                book.calendar = "" if book.calendar == name else book.calendar
        case SetCalendar():
            _set(state, session, command)
        case _:
            is_first = isinstance(command, DraftCalendarOffset) and command.since_seconds == 0
            drafts = {session: Timetable()} if is_first else state.calendar_draft
            check(session in drafts and drafts[session].append(command), RejectReason.INVALID_CALENDAR)
            state.calendar_draft = drafts
    state.emit(Administered(template_of(command), getattr(command, "instrument", 0), session))


def _set(state: EngineState, session: int, command: SetCalendar) -> None:
    name, draft, now_ns = command.calendar, state.calendar_draft.get(session, Timetable()), state.now_ns
    is_valid = (
        is_valid_name(name) and is_valid_name(command.zone) and draft.is_complete and draft.entries == command.entries
    )
    check(is_valid and len({*state.calendars, name}) <= CALENDARS_MAX, RejectReason.INVALID_CALENDAR)
    for book in state.books.values():
        if book.calendar == name and book.calendar_due_ns > now_ns:
            book.calendar_due_ns = _due_ns(draft, _phase_at(state.calendars[name], now_ns), now_ns)
    draft.zone, state.calendars[name], state.calendar_draft = command.zone, draft, {}


def _assign(state: EngineState, book: Book, name: str) -> None:
    if name not in ("", book.calendar):
        check(name in state.calendars, RejectReason.UNKNOWN_CALENDAR)
        phase = book.phase if book.under_halt is None else book.under_halt
        book.calendar_due_ns = _due_ns(state.calendars[name], phase, state.now_ns)
    book.calendar = name


def take_elapsed(state: EngineState, book: Book) -> list[Change]:
    """Return an instrument's due calendar changes in order, and advance `book.calendar_due_ns` past them."""
    due_ns, now_ns = book.calendar_due_ns, state.now_ns
    if not book.calendar or due_ns > now_ns:
        return []
    timetable = state.calendars[book.calendar]
    phase = _phase_at(timetable, now_ns)
    book.calendar_due_ns = _due_ns(timetable, phase, now_ns)
    changes = _changes_around(timetable, due_ns, now_ns)
    return [change for change in changes if due_ns <= change[0] <= now_ns] or [(due_ns, phase)]


def _due_ns(timetable: Timetable, phase: TradingPhase, now_ns: int) -> int:
    """Return the time of the next change, or `now_ns` if the calendar's current phase is not `phase`."""
    if phase != _phase_at(timetable, now_ns):
        return now_ns
    return min(TIME_MAX, *(time_ns for time_ns, _ in _changes_around(timetable, now_ns, now_ns) if time_ns > now_ns))


def _phase_at(timetable: Timetable, now_ns: int) -> TradingPhase:
    return [phase for time_ns, phase in _changes_around(timetable, now_ns, now_ns) if time_ns <= now_ns][-1]


def _changes_around(timetable: Timetable, first_ns: int, last_ns: int) -> list[Change]:
    changes: list[Change] = []
    for day in range(first_ns // SECOND_NS // DAY_S - MARGIN_DAYS, last_ns // SECOND_NS // DAY_S + MARGIN_DAYS + 1):
        weekday = (date(1970, 1, 1) + timedelta(day)).isoweekday()
        dated = [entry for entry in timetable.phases if not entry.weekday and entry.date == day]
        for entry in dated or [entry for entry in timetable.phases if entry.weekday == weekday]:
            changes.append((_unix_time(timetable, day * DAY_S + entry.second) * SECOND_NS, TradingPhase(entry.phase)))
    return changes


def _unix_time(timetable: Timetable, local_s: int) -> int:
    """Return the first time at which the local clock reads `local_s` or later."""
    bounds = [offset.since_seconds for offset in timetable.offsets[1:]]
    periods = zip([-inf, *bounds], [*bounds, inf], (offset.offset_seconds for offset in timetable.offsets), strict=True)
    return int(min(max(start, local_s - offset) for start, end, offset in periods if local_s - offset < end))

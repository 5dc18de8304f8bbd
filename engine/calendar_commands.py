"""Trading calendar commands. `seriatim.engine.calendars.Calendar` builds the sequence that defines a calendar."""

from dataclasses import dataclass

from seriatim.schemas import TradingPhase


@dataclass(frozen=True, slots=True)
class DraftCalendarOffset:
    """Appends a UTC offset, valid from Unix time `since_seconds`, to the draft calendar. Time 0 starts a new draft."""

    since_seconds: int
    offset_seconds: int


@dataclass(frozen=True, slots=True)
class DraftCalendarPhase:
    """Appends a phase change at a local time to the draft: on a `date` (days since 1970) or on each `weekday` (1 is
    Monday). The unused field is 0. Changes must be sorted by date, weekday and second.
    """

    date: int
    weekday: int
    second: int
    phase: TradingPhase


@dataclass(frozen=True, slots=True)
class SetCalendar:
    """Stores the draft as a calendar; `entries` must equal its entry count. Given only a name, removes a calendar."""

    calendar: str
    zone: str = ""
    entries: int = 0


@dataclass(frozen=True, slots=True)
class AssignCalendar:
    """Assigns a calendar to an instrument. An empty name removes the assignment."""

    instrument: int
    calendar: str = ""


CalendarCommand = DraftCalendarOffset | DraftCalendarPhase | SetCalendar | AssignCalendar

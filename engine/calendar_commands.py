"""The commands of trading calendars. `seriatim.engine.calendars.Calendar` builds those that define one."""

from dataclasses import dataclass

from seriatim.schemas import TradingPhase


@dataclass(frozen=True, slots=True)
class DraftCalendarOffset:
    """Appends to the draft calendar a UTC offset that applies from a Unix time on. Time 0 starts a new draft."""

    since_seconds: int
    offset_seconds: int


@dataclass(frozen=True, slots=True)
class DraftCalendarPhase:
    """Appends a phase change at a local time to the draft: on a `date` (days since 1970) or on each `weekday` (1 is
    Monday), with the other 0. Changes must ascend by date, weekday and second.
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

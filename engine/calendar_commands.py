"""The commands of trading calendars. `seriatim.engine.calendars.Calendar` builds those that define one."""

from dataclasses import dataclass

from seriatim.schemas import TradingPhase


@dataclass(frozen=True, slots=True)
class DraftCalendarOffset:
    """Appends the zone's offset from UTC, from a Unix time on, to the draft of a calendar. Time 0 starts a draft."""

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
    """Makes the draft, which must have this number of `entries`, a calendar. With the name alone, removes one."""

    calendar: str
    zone: str = ""
    entries: int = 0


@dataclass(frozen=True, slots=True)
class AssignCalendar:
    """Makes an instrument follow a calendar, or none."""

    instrument: int
    calendar: str = ""


CalendarCommand = DraftCalendarOffset | DraftCalendarPhase | SetCalendar | AssignCalendar

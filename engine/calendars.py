"""Trading calendars in dates and local times, and their conversion to commands and back."""

from bisect import bisect_left
from collections import defaultdict
from collections.abc import Iterator, Mapping
from dataclasses import dataclass, field
from datetime import UTC, date, datetime, time, timedelta, tzinfo
from functools import cache
from typing import Self
from zoneinfo import ZoneInfo

from seriatim.engine.calendar_commands import CalendarCommand, DraftCalendarOffset, DraftCalendarPhase, SetCalendar
from seriatim.engine.errors import FieldOutOfRangeError
from seriatim.engine.state.timetable import DAY_S, Timetable
from seriatim.schemas import TradingPhase

Hours = Mapping[time, TradingPhase]
"""One day's phases, by the local time at which they begin, in whole seconds."""

HOLIDAY: Hours = {time(0): TradingPhase.CLOSED}
EPOCH = date(1970, 1, 1)
OFFSET_YEARS = 2000, 2100
"""The range of years, end exclusive, for which a calendar stores its time zone's UTC offsets."""


@dataclass(frozen=True, slots=True)
class Calendar:
    """The trading hours of a group of instruments. A phase lasts until the next one, also across days."""

    name: str
    """Up to 16 ASCII characters, none of them blank."""
    zone: str
    """An IANA time zone, such as Europe/London."""
    weekdays: Mapping[int, Hours]
    """Hours by weekday, from 1 (Monday) to 7."""
    dates: Mapping[date, Hours] = field(default_factory=dict)
    """Hours that replace those of the weekday, such as `HOLIDAY`."""

    def commands(self) -> list[CalendarCommand]:
        """Return the commands that create or replace the calendar, which one session must send in this order. Raises
        `FieldOutOfRangeError` for an unknown zone.
        """
        days = {(0, weekday): hours for weekday, hours in self.weekdays.items()}
        days |= {((day - EPOCH).days, 0): hours or HOLIDAY for day, hours in self.dates.items()}
        entries: list[CalendarCommand] = [*_offsets(time_zone(self.zone))]
        for day, hours in sorted(days.items()):
            for at, phase in sorted(hours.items()):
                entries.append(DraftCalendarPhase(*day, at.hour * 3_600 + at.minute * 60 + at.second, phase))
        return [*entries, SetCalendar(self.name, self.zone, len(entries))]

    @classmethod
    def of_timetable(cls, name: str, timetable: Timetable) -> Self:
        """Build a calendar from the `Timetable` that an engine stores."""
        weekdays: dict[int, dict[time, TradingPhase]] = defaultdict(dict)
        dates: dict[date, dict[time, TradingPhase]] = defaultdict(dict)
        for entry in timetable.phases:
            hours = weekdays[entry.weekday] if entry.weekday else dates[EPOCH + timedelta(entry.date)]
            hours[datetime.fromtimestamp(entry.second, UTC).time()] = TradingPhase(entry.phase)
        return cls(name, timetable.zone, dict(weekdays), dict(dates))


def time_zone(name: str) -> tzinfo:
    """Return a time zone. UTC needs no time zone database. Raises `FieldOutOfRangeError`."""
    try:
        return UTC if name == "UTC" else ZoneInfo(name)
    except (ValueError, TypeError, OSError, LookupError):
        raise FieldOutOfRangeError("timezone", name, "a name such as UTC or Europe/London") from None


@cache
def _offsets(zone: tzinfo) -> tuple[DraftCalendarOffset, ...]:
    return tuple(_find_offsets(zone))


def _find_offsets(zone: tzinfo) -> Iterator[DraftCalendarOffset]:
    """Find the clock changes by bisection, because `zoneinfo` does not list them."""

    def offset_at(time_s: int) -> int:
        return int((datetime.fromtimestamp(time_s, zone).utcoffset() or timedelta()).total_seconds())

    first_s, last_s = (int(datetime(year, 1, 1, tzinfo=UTC).timestamp()) for year in OFFSET_YEARS)
    yield DraftCalendarOffset(0, offset := offset_at(first_s))
    for end_s in range(first_s, last_s, DAY_S):
        if offset_at(end_s) != offset:
            offset, day = offset_at(end_s), range(end_s - DAY_S, end_s + 1)
            index = bisect_left(day, 1, key=lambda time_s, new=offset: offset_at(time_s) == new)
            yield DraftCalendarOffset(day[index], offset)

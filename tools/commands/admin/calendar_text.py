"""A venue's calendars as table rows and as JSON."""

from collections.abc import Iterator
from datetime import timedelta
from typing import Any

from seriatim.engine import Calendar
from seriatim.engine.calendars import EPOCH, HOLIDAY, Hours
from seriatim.engine.settings import Settings
from seriatim.tools.commands.admin.instrument_names import abbreviate
from seriatim.venue.calendar_file import WEEKDAYS
from seriatim.venue.values import phase_name

CALENDAR = "calendar", "time zone", "instruments"
HOURS = "hours of", "on", "phases, local time"
DAY_NAMES = {number: name for name, number in WEEKDAYS.items()}


def calendar_rows(settings: Settings) -> Iterator[tuple[str, ...]]:
    """A row for each calendar, with an abbreviated list of its instruments."""
    for calendar in settings.calendars:
        symbols = [each.terms.symbol for each in settings.instruments if each.calendar == calendar.name]
        yield calendar.name, calendar.zone, abbreviate(symbols)


def hours_rows(settings: Settings) -> Iterator[tuple[str, ...]]:
    """A row for each set of hours, with its weekdays and its upcoming dates."""
    yesterday = EPOCH + timedelta(days=-1, microseconds=settings.time_ns // 1_000)
    for calendar in settings.calendars:
        days: dict[str, list[str]] = {}
        for weekday, hours in calendar.weekdays.items():
            days.setdefault(_hours_text(hours), []).append(DAY_NAMES[weekday])
        for day, hours in calendar.dates.items():
            if day >= yesterday:
                days.setdefault(_hours_text(hours), []).append(str(day))
        yield from ((calendar.name, abbreviate(names), text) for text, names in days.items())


def _hours_text(hours: Hours) -> str:
    lines = (f"{str(at).removesuffix(':00')} {phase_name(phase)}" for at, phase in hours.items())
    return "closed" if hours == HOLIDAY else "\n".join(lines)


def calendar_json(calendar: Calendar, settings: Settings) -> dict[str, Any]:
    """A calendar with the ids of its instruments, and its hours by weekday or date."""
    days = {DAY_NAMES[weekday]: hours for weekday, hours in calendar.weekdays.items()}
    days |= {str(day): hours for day, hours in calendar.dates.items()}
    return {
        "name": calendar.name,
        "timezone": calendar.zone,
        "instruments": [each.terms.id for each in settings.instruments if each.calendar == calendar.name],
        "hours": {day: {str(at): phase for at, phase in hours.items()} for day, hours in days.items()},
    }

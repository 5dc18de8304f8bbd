"""Reads the tables `[calendar.NAME]` of a TOML file."""

import re
from collections.abc import Mapping
from contextlib import suppress
from datetime import date, datetime, time
from typing import Any

from seriatim._common.validation import check_keys, named_tables
from seriatim.engine import Calendar, TradingPhase
from seriatim.engine.bodies import command_body
from seriatim.engine.calendars import HOLIDAY, OFFSET_YEARS, Hours
from seriatim.engine.errors import FieldOutOfRangeError
from seriatim.engine.state.limits import CALENDAR_ENTRIES_MAX, SCHEDULE_MAX
from seriatim.errors import ConfigError
from seriatim.venue.values import PHASES

KEYS = {"timezone", "weekdays", "hours", "holidays", "half-days", "half-day-hours", "other-hours"}
WEEKDAYS = {name: number for number, name in enumerate(("mon", "tue", "wed", "thu", "fri", "sat", "sun"), 1)}
HOURS_EXAMPLE = '{ "09:00" = "continuous", "17:30" = "closed" }'


def read_calendars(document: Mapping[str, Any]) -> tuple[Calendar, ...]:
    """Return the calendars of a parsed file. Raises ConfigError, which names the table."""
    calendars = []
    for name, table in named_tables(document, "calendar"):
        check_keys(table, KEYS, f"[calendar.{name}]")
        try:
            calendars.append(_read_calendar(name, table))
        except (ConfigError, FieldOutOfRangeError) as error:
            raise ConfigError(f"[calendar.{name}]: {error}") from None
    return tuple(calendars)


def _read_calendar(name: str, table: Mapping[str, Any]) -> Calendar:
    if not name or not isinstance(table.get("timezone"), str):
        raise ConfigError('a calendar needs a name and a timezone, such as timezone = "Europe/London"')
    names = _as_list(table.get("weekdays", list(WEEKDAYS)[:5]))
    if not names or not all(str(day).lower() in WEEKDAYS for day in names):
        raise ConfigError(f"weekdays is {names!r}; list some of {', '.join(WEEKDAYS)}")
    weekdays = dict.fromkeys((WEEKDAYS[day.lower()] for day in names), _read_hours("hours", table.get("hours")))
    listed = [("holidays", day, HOLIDAY) for day in _as_list(table.get("holidays", []))]
    if table.get("half-days") or "half-day-hours" in table:
        hours = _read_hours("half-day-hours", table.get("half-day-hours"))
        listed += [("half-days", day, hours) for day in _as_list(table.get("half-days", []))]
    if not isinstance(other_hours := table.get("other-hours", {}), dict):
        raise ConfigError(f"other-hours needs a weekday or a date, as in other-hours.fri = {HOURS_EXAMPLE}")
    for day, value in other_hours.items():
        hours = _read_hours(f"other-hours.{day}", value)
        if day.lower() in WEEKDAYS:
            weekdays[WEEKDAYS[day.lower()]] = hours
        else:
            listed.append(("other-hours", day, hours))
    calendar = Calendar(name, table["timezone"], weekdays, _read_dates(listed, weekdays))
    *entries, last = calendar.commands()
    command_body(last)  # checks the names
    if len(entries) > CALENDAR_ENTRIES_MAX:
        raise ConfigError(f"it has {len(entries):,} entries (limit {CALENDAR_ENTRIES_MAX:,}); remove past dates")
    return calendar


def _read_dates(listed: list[tuple[str, Any, Hours]], weekdays: Mapping[int, Hours]) -> dict[date, Hours]:
    dates: dict[date, Hours] = {}
    for key, value, hours in listed:
        day = _read_date(key, value)
        if dates.setdefault(day, hours) != hours:
            raise ConfigError(f"{key}: {day} is already a holiday or a half day; list it once")
        if key == "half-days" and day.isoweekday() not in weekdays:
            raise ConfigError(f"half-days: {day} is a {day:%A}; remove it, or open on that day with other-hours")
    return dates


def _as_list(value: Any) -> list[Any]:
    return value if isinstance(value, list) else [value]


def _read_hours(key: str, table: Any) -> Hours:
    if not isinstance(table, dict) or not 1 <= len(table) <= SCHEDULE_MAX:
        raise ConfigError(f"{key} must have 1 to {SCHEDULE_MAX} times with their phases, such as {HOURS_EXAMPLE}")
    hours: dict[time, TradingPhase] = {}
    for text, phase in table.items():
        if not re.fullmatch("([01]?[0-9]|2[0-3])(:[0-5][0-9]){1,2}", text):
            raise ConfigError(f'{key}: {text!r} is not a time of day from "00:00" to "23:59:59"')
        if str(phase).lower() not in PHASES:
            raise ConfigError(f"{key}: {phase!r} is not a phase; choose from {', '.join(PHASES)}")
        at = time.fromisoformat(text if text[2] == ":" else f"0{text}")
        if at in hours:
            raise ConfigError(f"{key} has the time {text} twice; remove one")
        hours[at] = PHASES[phase.lower()]
    return hours


def _read_date(key: str, value: Any) -> date:
    if isinstance(value, str):
        with suppress(ValueError):
            value = date.fromisoformat(value)
    years = range(*OFFSET_YEARS)
    if not isinstance(value, date) or isinstance(value, datetime) or value.year not in years:
        raise ConfigError(f"{key}: {value} is not a date from {years[0]} to {years[-1]}, written like 2030-12-25")
    return value

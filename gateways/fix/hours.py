"""The session schedule: when clients may be logged on, and when sequence numbers are reset."""

import re
from collections.abc import Mapping
from contextlib import suppress
from dataclasses import dataclass
from datetime import UTC, datetime, time, timedelta, tzinfo
from typing import Any
from zoneinfo import ZoneInfo

from seriatim._common.validation import check_keys, check_types
from seriatim.errors import ConfigError

WEEKDAYS = "mon", "tue", "wed", "thu", "fri", "sat", "sun"
FIELDS = {"open", "close", "timezone", "weekdays", "reset"}
FRACTION_OF_HOUR_OR_MINUTE = re.compile(r"T?\d\d(:?\d\d)?[.,]")
"""Matches times such as 08.30, which are refused because Python would parse them as 08:00:00.3."""


@dataclass(frozen=True, slots=True, kw_only=True)
class Hours:
    """The trading day of FIX clients.

    open: Start of the day.
    close: End of the day, which may be on the next date. Without it, a day lasts until the next `open` time.
    weekdays: Days on which a trading day starts; 0 is Monday.
    reset: Reset both sequence numbers each day.
    """

    open: time
    close: time | None = None
    timezone: tzinfo = UTC
    weekdays: frozenset[int] = frozenset(range(7))
    reset: bool = True

    def __post_init__(self) -> None:
        check_types(self, "[hours]")
        if not self.weekdays or not self.weekdays <= set(range(7)):
            raise ConfigError(f"[hours]: weekdays is {sorted(self.weekdays)}; list some of 0 (Monday) to 6")
        for name in ("open", "close"):
            time_of_day: time | None = getattr(self, name)
            if time_of_day is None or time_of_day.tzinfo is None:
                continue
            offset = time_of_day.utcoffset()
            if time_of_day.tzinfo != self.timezone and (offset is None or offset != self.timezone.utcoffset(None)):
                raise ConfigError(f"[hours]: {name} has a time zone other than timezone; remove it, and set timezone")
            object.__setattr__(self, name, time_of_day.replace(tzinfo=None))

    def day_of(self, now: datetime) -> datetime | None:
        """Return the start of the trading day that contains `now`, or None between two days."""
        local = now.astimezone(self.timezone)
        for date in (local.date(), local.date() - timedelta(days=1)):
            begin = datetime.combine(date, self.open, self.timezone)
            close = self.open if self.close is None else self.close
            end = datetime.combine(date + timedelta(days=close <= self.open), close, self.timezone)
            if date.weekday() in self.weekdays and begin <= local < end:
                return begin
        return None


def read_hours(table: Mapping[str, Any]) -> Hours:
    """Read the [hours] table of a configuration. Raises ConfigError."""
    check_keys(table, FIELDS, "[hours]")
    if "open" not in table:
        raise ConfigError('[hours] lacks open, such as "08:00"')
    weekdays = table.get("weekdays", list(WEEKDAYS))
    if not isinstance(weekdays, list) or not weekdays or not all(day in WEEKDAYS for day in weekdays):
        raise ConfigError(f"[hours]: weekdays is {weekdays!r}; expected a list of {', '.join(WEEKDAYS)}")
    zone = table.get("timezone", "UTC")
    try:
        timezone = ZoneInfo(zone)
    except (ValueError, TypeError, OSError, LookupError):
        raise ConfigError(f"[hours]: unknown timezone {zone!r}; expected a name such as Europe/London") from None
    return Hours(
        open=_read_time("open", table["open"]),
        close=_read_time("close", table["close"]) if "close" in table else None,
        timezone=timezone,
        weekdays=frozenset(map(WEEKDAYS.index, weekdays)),
        reset=table.get("reset", True),
    )


def _read_time(name: str, text: Any) -> time:
    if isinstance(text, time):
        return text
    if isinstance(text, str) and not FRACTION_OF_HOUR_OR_MINUTE.match(text):
        with suppress(ValueError):
            return time.fromisoformat(text)
    raise ConfigError(f'[hours]: {name} is {text!r}; expected a time of day, such as "08:00"')

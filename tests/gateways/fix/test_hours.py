"""The trading day of a FIX gateway."""

import re
from datetime import UTC, datetime

import pytest

from seriatim.errors import ConfigError
from seriatim.gateways.fix.hours import read_hours


def day_of(hours: dict[str, object], now: str) -> str | None:
    """Return the weekday and UTC time at which the trading day of `now` began; None outside trading hours."""
    day_start = read_hours(hours).day_of(datetime.fromisoformat(now).replace(tzinfo=UTC))
    return None if day_start is None else day_start.astimezone(UTC).strftime("%a %H:%M")


@pytest.mark.parametrize(
    ("hours", "now", "day"),
    [
        ({"open": "08:00", "close": "17:00"}, "2026-12-24T07:59:59", None),
        ({"open": "08:00", "close": "17:00"}, "2026-12-24T08:00:00", "Thu 08:00"),
        ({"open": "08:00", "close": "17:00"}, "2026-12-24T17:00:00", None),
        ({"open": "08:00"}, "2026-12-25T07:00:00", "Thu 08:00"),
        ({"open": "22:00", "close": "21:00"}, "2026-12-25T20:00:00", "Thu 22:00"),
        ({"open": "22:00", "close": "21:00"}, "2026-12-25T21:30:00", None),
        ({"open": "08:00", "timezone": "America/New_York"}, "2026-07-01T12:30:00", "Wed 12:00"),
        ({"open": "08:00", "timezone": "America/New_York"}, "2026-12-24T13:30:00", "Thu 13:00"),
        ({"open": "18:00", "close": "17:00", "weekdays": ["sun", "mon"]}, "2026-12-28T10:00:00", "Sun 18:00"),
        ({"open": "18:00", "close": "17:00", "weekdays": ["sun", "mon"]}, "2026-12-24T10:00:00", None),
    ],
)
def test_a_time_belongs_to_the_latest_open_trading_day(hours: dict[str, object], now: str, day: str | None):
    assert day_of(hours, now) == day


@pytest.mark.parametrize(
    ("hours", "why"),
    [
        ({}, "lacks open"),
        ({"open": "8"}, "open is '8'"),
        ({"open": "08:00", "timezone": "Atlantis"}, "unknown timezone 'Atlantis'"),
        ({"open": "08:00", "weekdays": ["monday"]}, "a list of mon, tue"),
        ({"open": "08:00", "closes": "17:00"}, "has 'closes'"),
    ],
)
def test_invalid_hours_are_reported(hours: dict[str, object], why: str):
    with pytest.raises(ConfigError, match=re.escape(why)):
        read_hours(hours)

"""Parameter types and conversions for `seriatim admin`."""

import math
import re
from datetime import UTC, date, datetime, time, timedelta, tzinfo
from decimal import Decimal
from fractions import Fraction
from typing import Any
from zoneinfo import ZoneInfo

import click

from seriatim._common.numbers import UNITS_NS
from seriatim.engine import CancelOn, TradingPhase
from seriatim.tools.options.param_types import Integer
from seriatim.venue.values import INT64_MAX, PHASES

ID_MAX = 2**32 - 2
"""Highest instrument, session or account ID. The next value is the schema's null."""
COUNT_MAX = 2**32 - 2
TIME_OF_DAY = re.compile(r"(\d\d(?:\d\d)?|\d?\d:\d\d(?::\d\d(?:[.,]\d+)?)?)(Z|[+-]\d\d:?\d\d)?", re.ASCII)
"""A time of day with an optional UTC offset."""
OFFSET_MAX = timedelta(hours=14)
"""Largest UTC offset of any time zone."""

ID = Integer(0, ID_MAX)
LOTS = Integer(1, INT64_MAX)
VALUE = Integer(1, INT64_MAX)
COUNT = Integer(0, COUNT_MAX)

CANCEL_ON = {event.name.lower(): event for event in (CancelOn.DISCONNECT, CancelOn.LOGOFF) if event.name}


class PhaseName(click.Choice):
    """A trading phase, by name."""

    def __init__(self) -> None:
        super().__init__(list(PHASES))

    def convert(self, value: Any, param: click.Parameter | None, ctx: click.Context | None) -> TradingPhase:
        return PHASES[super().convert(value, param, ctx)]


class Rate(click.ParamType):
    """A rate such as `100/1s`, converted to a count and an interval in nanoseconds."""

    name = "rate"

    def convert(self, value: Any, param: click.Parameter | None, ctx: click.Context | None) -> tuple[int, int]:
        match = re.fullmatch(r"([0-9]{1,9})/([0-9]{1,9})(ms|s|min|h)", value)
        if match is None:
            self.fail(f"{value!r} is not a rate; write it as 100/1s, with ms, s, min or h.", param, ctx)
        interval_ns = int(match[2]) * UNITS_NS[match[3]]
        if interval_ns > INT64_MAX:
            self.fail(f"{value!r} has too long an interval; the maximum is 2562047h.", param, ctx)
        return int(match[1]), interval_ns


class CancelOnList(click.ParamType):
    """`disconnect,logoff`, or one of them."""

    name = "list"

    def convert(self, value: Any, param: click.Parameter | None, ctx: click.Context | None) -> CancelOn:
        events = CancelOn(0)
        for name in value.split(","):
            if name not in CANCEL_ON:
                self.fail(f"{name!r} is not one of {', '.join(CANCEL_ON)}.", param, ctx)
            events |= CANCEL_ON[name]
        return events


class Zone(click.ParamType):
    """A time zone, by name."""

    name = "zone"

    def convert(self, value: Any, param: click.Parameter | None, ctx: click.Context | None) -> tzinfo:
        if value == "UTC":
            return UTC  # works without a time zone database
        try:
            return ZoneInfo(value)
        except (OSError, ValueError, KeyError):
            self.fail(f"unknown time zone {value!r}; use a name such as UTC or Europe/London.", param, ctx)


def has_decimals(value: Decimal) -> bool:
    """True if the value is written with decimal places, even zeros: 90.00 is a price, not a number of ticks."""
    exponent = value.as_tuple().exponent
    return isinstance(exponent, int) and exponent < 0


def ticks(price: Decimal, tick_size: Decimal | None, option: str) -> int:
    """Convert a price to ticks. Raises UsageError if it is not a whole number of ticks."""
    if tick_size is None and has_decimals(price):
        raise click.UsageError(f"{option} {price} is a price, not ticks: give --tick-size to use prices.")
    number = Fraction(price) / Fraction(tick_size or 1)  # exact; a Decimal would round or overflow
    if number.denominator != 1:
        raise click.UsageError(f"{option} {price} is not a whole number of ticks of {tick_size}.")
    if number > INT64_MAX:
        raise click.UsageError(f"{option} {price} is too large.")
    return int(number)


def ticks_times_lots(
    value: Decimal, tick_size: Decimal | None, lot_size: Decimal | None, *, is_minimum: bool = False
) -> int:
    """Convert an order value to ticks × lots. Raises UsageError for a tick size alone or an invalid value.

    With both sizes, `value` is in the instrument's currency. A maximum is rounded down and a minimum up, which allows
    exactly the same orders.
    """
    option = "--min-value" if is_minimum else "--max-value"
    if tick_size is not None and lot_size is None:
        raise click.UsageError(f"{option} with --tick-size needs --lot-size too.")
    number = Fraction(value) / (Fraction(tick_size or 1) * Fraction(lot_size or 1))
    if tick_size is None and has_decimals(value):
        raise click.UsageError(
            f"{option} {value} is not a whole number of ticks × lots; give --tick-size and --lot-size to use "
            "the instrument's currency."
        )
    if is_minimum:
        number = math.ceil(number)
    if number < 1:
        raise click.UsageError(f"{option} {value} is less than one tick of one lot.")
    if number > INT64_MAX:
        raise click.UsageError(f"{option} {value} is too large.")
    return int(number)


def next_time_ns(text: str, zone: tzinfo, now: datetime) -> int:
    """Parse `--at` into nanoseconds since the Unix epoch. A time of day means its next occurrence after `now`.

    Raises UsageError for an invalid or ambiguous time.
    """
    try:
        day, _, clock = text.strip().replace("T", " ").rpartition(" ")
        time_of_day = _time_of_day(clock, has_date=bool(day))
        zone = time_of_day.tzinfo or zone  # an explicit offset wins: its date may differ from that in `zone`
        when = datetime.combine(date.fromisoformat(day) if day else now.astimezone(zone).date(), time_of_day, zone)
        when = when if day or when > now else when + timedelta(days=1)
        time_ns = round(when.timestamp() * 1_000_000) * 1_000
    except (ValueError, OverflowError):
        raise click.UsageError(
            f"--at {text!r} is not a time such as 09:00, 09:00:30 or 2026-01-05T09:00. Give one time per command, and "
            "its time zone with --zone."
        ) from None
    if not 0 <= time_ns <= INT64_MAX:
        raise click.UsageError(f"--at {text!r} is not between the years 1970 and 2262.")
    return time_ns


def _time_of_day(text: str, *, has_date: bool) -> time:
    """Parse a time of day. Raises ValueError also for input that `time.fromisoformat` would misread.

    Examples: 09.30 (read as 0.3 s after nine), a date, and 09:00-17:30 (the end read as a UTC offset).
    """
    match = TIME_OF_DAY.fullmatch(text)
    if match is None:
        raise ValueError(text)
    clock, offset = match[1].rjust(5, "0") if ":" in match[1][:2] else match[1], match[2] or ""
    time_of_day = time.fromisoformat(clock + offset)
    utc_offset = time_of_day.utcoffset() or timedelta(0)
    is_range = (
        not has_date
        and utc_offset < timedelta(0)
        and -utc_offset >= timedelta(hours=time_of_day.hour, minutes=time_of_day.minute)
    )
    if is_range or abs(utc_offset) > OFFSET_MAX:
        raise ValueError(text)
    return time_of_day


class Amount(click.ParamType):
    """A positive amount of an asset. A comma is refused, because it may separate thousands or decimals."""

    name = "amount"

    def convert(self, value: Any, param: click.Parameter | None, ctx: click.Context | None) -> Decimal:
        if not re.fullmatch(r"[0-9]{1,19}|[0-9]{0,19}\.[0-9]{1,18}", value) or not Decimal(value):
            self.fail(f"{value!r} is not an amount above 0 with up to 18 decimals, such as 1250.50.", param, ctx)
        return Decimal(value)

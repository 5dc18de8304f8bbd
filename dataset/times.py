"""Moments of a journal as people type them: a seq, or a time.

    4711                              a seq
    10:15    2:30 pm    10:15:00.25   a time of day, which must occur only once in the journal
    2012-06-21 10:15                  also with a T, or as in FIX: 20120621-10:15:00.000
    2012-06-21    yesterday           a whole day
    10:15 New York                    also America/New_York, ET, EDT, -04:00, UTC-4 or Z

A time without a zone is in UTC, like the times that commands print.
"""

import re
import zoneinfo
from contextlib import suppress
from dataclasses import dataclass, replace
from datetime import UTC, date, datetime, time, timedelta, timezone, tzinfo
from functools import cache
from typing import SupportsIndex, TypeAlias

from seriatim.errors import InvalidMoment

SECOND_NS = 1_000_000_000
DAY_NS = 86_400 * SECOND_NS
TIME_NS_MIN = 10**17
"""An integer this large is a time in nanoseconds (March 1973 or later); no log has that many commands."""
TIME_NS_MAX = 2**63 - 1
NEARBY_NS = 366 * DAY_NS
"""An out-of-range seq is reported as a likely timestamp if that time is within this distance of the journal."""
OFFSET_MAX = timedelta(hours=14)
EXAMPLES = "a seq such as 4711, or a time such as 10:15, '10:15 New York' or 2012-06-21T14:15:00Z"

_EPOCH = datetime(1970, 1, 1, tzinfo=UTC)
_SEQ = re.compile(r"\d{1,20}|\d{1,3}([,_]\d{3}){1,6}", re.ASCII)
_TIME = re.compile(
    r"""(?:(?P<day>\d{4}-\d\d-\d\d|\d{8}(?=[T-]\d)|today|yesterday)(?:[T_ -](?=\d))?)?
    (?:(?P<hour>\d\d?)(?=:|\ ?[ap]\.?m\b)
       (?::(?P<minute>\d\d)(?::(?P<second>\d\d)(?:[.,](?P<fraction>\d{1,9}))?)?)?
       (?:\ ?(?P<half>[ap])\.?m\b\.?)?)?
    \ ?(?P<zone>[a-z+-].*?)??(?:\ time)?""",
    re.ASCII | re.IGNORECASE | re.VERBOSE,
)
_OFFSET = re.compile(r"(?:utc|gmt)?([+-])(\d\d?)(?::?([0-5]\d))?", re.ASCII)
_AREAS = {"africa", "america", "asia", "atlantic", "australia", "europe", "indian", "pacific", "us"}
_ABBREVIATIONS = {
    **dict.fromkeys(("EST", "EDT"), "America/New_York"),
    **dict.fromkeys(("PST", "PDT"), "America/Los_Angeles"),
    **dict.fromkeys(("CET", "CEST"), "Europe/Berlin"),
    "CDT": "America/Chicago",
    "BST": "Europe/London",
    "JST": "Asia/Tokyo",
    "HKT": "Asia/Hong_Kong",
}
"""Zone abbreviations, each valid only on dates when its zone uses it. CST and IST are omitted as ambiguous."""
_ALIASES = {
    "et": "America/New_York",
    "ct": "America/Chicago",
    "pt": "America/Los_Angeles",
    "frankfurt": "Europe/Berlin",
    "mumbai": "Asia/Kolkata",
    "beijing": "Asia/Shanghai",
}


@dataclass(frozen=True, slots=True)
class PartialTime:
    """A time as it was typed. It may lack the day, the time of day or the zone."""

    text: str
    day: date | int | None
    """An integer counts from today: -1 is yesterday."""
    clock: time | None
    """The time of day, in whole seconds."""
    fraction_ns: int = 0
    zone: tzinfo | None = None
    abbreviation: str | None = None
    """The abbreviation, such as EDT, that the zone must have at this time."""
    is_instant: bool = False
    """True for an absolute timestamp, as opposed to typed text. Its zone need not be the user's."""

    def __str__(self) -> str:
        return self.text

    def in_zone(self, zone: tzinfo | None) -> "PartialTime":
        """This time, in `zone` unless it has its own."""
        return replace(self, zone=self.zone or zone)

    def completed_by(self, other: "PartialTime", default_zone: tzinfo | None) -> "PartialTime":
        """This time, with the day and the zone of `other` unless it has its own. `default_zone` overrides the zone of
        an instant.
        """
        zone, day = self.zone or other.zone, other.day
        if other.is_instant:
            zone = self.zone or default_zone or other.zone
            day = _from_ns(other.resolve(0, 0)[0], zone or UTC).date()
        return replace(self, zone=zone, day=day if self.day is None else self.day)

    def resolve(self, first_ns: int, last_ns: int) -> tuple[int, int]:
        """The first and the last nanosecond that this time means in a journal from `first_ns` to `last_ns`. They differ
        only for a whole day, and may be outside the journal.

        Raises InvalidMoment if it means several times in the journal, or daylight saving time skipped it.
        """
        zone = self.zone or UTC
        day = datetime.now(zone).date() + timedelta(self.day) if isinstance(self.day, int) else self.day
        if day is not None and self.clock is None:
            start, end = (_to_ns(datetime.combine(day + timedelta(days), time(), zone)) for days in (0, 1))
            return start, end - 1
        first, last = (day or _from_ns(time_ns, zone).date() for time_ns in (first_ns, last_ns))
        days = (first + timedelta(offset) for offset in range((last - first).days + 1))
        candidates = self._with_abbreviation([local for each in days for local in self._on(each, zone)])
        if not candidates:
            raise InvalidMoment(f"{self} did not exist on {first}: the clocks went forward")
        inside = [local for local in candidates if first_ns <= _to_ns(local) + self.fraction_ns <= last_ns]
        matches = inside or (candidates if day else [min(candidates, key=lambda at: _distance(at, first_ns, last_ns))])
        if len(matches) > 1:
            texts = (local.isoformat() for local in (matches[0], matches[-1]))
            early, late = (text[:19] + _fraction(self.fraction_ns) + text[19:] for text in texts)
            raise InvalidMoment(
                f"{self} is ambiguous: it occurs {len(matches):,} times. "
                f"Write the first as {early}, and the last as {late}"
            )
        time_ns = _to_ns(matches[0]) + self.fraction_ns
        return time_ns, time_ns

    def _on(self, day: date, zone: tzinfo) -> list[datetime]:
        """The occurrences of this time on a day: usually one, but none or two if the clocks change."""
        assert self.clock is not None
        early, late = (datetime.combine(day, self.clock.replace(fold=fold), zone) for fold in (0, 1))
        shift = _to_ns(late) - _to_ns(early)  # PEP 495: negative in a gap, positive in a fold
        return [] if shift < 0 else [early, late] if shift else [early]

    def _with_abbreviation(self, candidates: list[datetime]) -> list[datetime]:
        matches = [local for local in candidates if self.abbreviation in (None, local.tzname())]
        if candidates and not matches:
            other = candidates[0]
            raise InvalidMoment(
                f"{self}: on {other.date()} the time in {other.tzinfo} was {other.tzname()}, not {self.abbreviation}. "
                f"Write {other.tzname()}, or the offset from UTC"
            )
        return matches


Moment: TypeAlias = int | PartialTime
"""A seq or a time."""
MomentLike: TypeAlias = SupportsIndex | str | datetime | date | time | PartialTime


def parse_moment(value: MomentLike) -> Moment:
    """Parse a seq or a time; pandas' and NumPy's timestamps keep their nanoseconds. Raises InvalidMoment."""
    if isinstance(value, PartialTime):
        return value
    if isinstance(value, time):  # its `isoformat` would drop a named zone
        return _parse_time(value.replace(tzinfo=None).isoformat()).in_zone(value.tzinfo and parse_zone(value.tzinfo))
    text = " ".join(str(value).replace("\N{MINUS SIGN}", "-").split())
    if _SEQ.fullmatch(text):
        if (number := int(text.replace(",", ""))) < TIME_NS_MIN:
            return number
        if number > TIME_NS_MAX:
            raise InvalidMoment(f"{text!r} is too large for a seq, or for a time in nanoseconds")
        return replace(_parse_time(format_time(number)), is_instant=True)
    parsed = _parse_time(text)
    if type(value).__name__ == "datetime64" and parsed.clock is not None:  # what a table's times become in NumPy
        parsed = parsed.in_zone(UTC)
    return parsed if isinstance(value, str) or parsed.zone is None else replace(parsed, is_instant=True)


def suggest_time(number: int, first_ns: int, last_ns: int) -> str | None:
    """Read a number as YYYYMMDD, or as seconds, milliseconds or microseconds since 1970. Return that time as text if it
    is near the journal's time span, else None.
    """
    times = {number * unit_ns: "" for unit_ns in (SECOND_NS, 1_000_000, 1_000)}
    if len(str(number)) == 8:
        with suppress(ValueError):
            day = date.fromisoformat(str(number))
            times = {_to_ns(datetime.combine(day, time(), UTC)): str(day)}
    nearby = range(max(first_ns - NEARBY_NS, TIME_NS_MIN), last_ns + NEARBY_NS)
    return next((text or format_time(time_ns) for time_ns, text in times.items() if time_ns in nearby), None)


def parse_zone(zone: str | tzinfo) -> tzinfo:
    """A time zone by its IANA name, its city or its offset from UTC, ignoring case. Raises InvalidMoment."""
    # A pytz zone has the wrong offset without `localize`, so it is looked up by name.
    if isinstance(zone, tzinfo) and not (hasattr(zone, "localize") and zone.utcoffset(None) is None):
        return zone
    name = str(zone)
    key = "_".join(name.lower().split())
    if key in ("z", "utc", "gmt"):
        return UTC  # works without a time zone database
    if match := _OFFSET.fullmatch(key):
        offset = timedelta(hours=int(match[2]), minutes=int(match[3] or 0))
        if offset <= OFFSET_MAX:
            return timezone(-offset if match[1] == "-" else offset)
    elif (found := _ABBREVIATIONS.get(key.upper()) or _ALIASES.get(key) or _zone_names().get(key)) is not None:
        try:
            return zoneinfo.ZoneInfo(found)
        except zoneinfo.ZoneInfoNotFoundError:
            pass
    advice = "use a city or name such as 'New York' or Europe/London, or an offset such as -04:00"
    raise InvalidMoment(f"unknown time zone {name!r}: {advice if _zone_names() else 'run `pip install tzdata`'}")


def format_time(time_ns: int, zone: tzinfo | None = None) -> str:
    """A time as `parse_moment` reads it, by default in UTC."""
    local = _from_ns(time_ns, zone or UTC)
    return f"{local:%Y-%m-%d %H:%M:%S}{_fraction(time_ns)} {local.tzinfo}"


def _fraction(time_ns: int) -> str:
    return f".{time_ns % SECOND_NS:09d}".rstrip("0").rstrip(".")


@cache
def _zone_names() -> dict[str, str]:
    """Map lower-case zone names and city names to IANA names."""
    names = sorted(name for name in zoneinfo.available_timezones() if "/" in name)
    cities = {name.rpartition("/")[2].lower(): name for name in names if name.partition("/")[0].lower() in _AREAS}
    return cities | {name.lower(): name for name in names}


def _parse_time(text: str) -> PartialTime:
    match = _TIME.fullmatch(text)
    if match is None or not (match["day"] or match["hour"]):
        raise InvalidMoment(f"{text!r} is not {EXAMPLES}")
    try:
        day, clock = _day(match["day"]), _clock(match) if match["hour"] else None
    except ValueError as error:
        raise InvalidMoment(f"{text!r} is not a valid time: {error}") from None
    name = match["zone"] or ""
    if day is None and re.fullmatch(r"-\d\d?:\d\d", name) and name[1:].zfill(5) > f"{clock:%H:%M}":
        raise InvalidMoment(f"{text!r} looks like a range: give one time, or write the offset as UTC{name}")
    abbreviation = name.upper() if name.upper() in _ABBREVIATIONS else None
    fraction_ns = int((match["fraction"] or "").ljust(9, "0"))
    return PartialTime(text, day, clock, fraction_ns, parse_zone(name) if name else None, abbreviation)


def _day(text: str | None) -> date | int | None:
    if text is None or text.isalpha():
        return {"today": 0, "yesterday": -1}.get((text or "").lower())
    day = date.fromisoformat(text)
    if not 1970 <= day.year <= 2262:
        raise ValueError("the year must be from 1970 to 2262")
    return day


def _clock(match: re.Match[str]) -> time:
    hour = int(match["hour"])
    if match["half"]:
        if not 1 <= hour <= 12:
            raise ValueError("with am or pm, the hour must be from 1 to 12")
        hour = hour % 12 + (12 if match["half"] in "pP" else 0)
    return time(hour, int(match["minute"] or 0), int(match["second"] or 0))


def _distance(local: datetime, first_ns: int, last_ns: int) -> int:
    return max(first_ns - _to_ns(local), _to_ns(local) - last_ns)


def _to_ns(local: datetime) -> int:
    return (local - _EPOCH) // timedelta(seconds=1) * SECOND_NS


def _from_ns(time_ns: int, zone: tzinfo) -> datetime:
    return (_EPOCH + timedelta(seconds=time_ns // SECOND_NS)).astimezone(zone)

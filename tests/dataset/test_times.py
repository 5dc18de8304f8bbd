"""Parsing of the seqs and times that users enter."""

from datetime import UTC, date, datetime, time, timedelta, tzinfo
from zoneinfo import ZoneInfo

import numpy as np
import pytest

from seriatim.dataset.times import MomentLike, PartialTime, format_time, parse_moment, parse_zone
from seriatim.errors import InvalidMoment
from tests.dataset.timed_journals import SECOND, ns

NEW_YORK = ZoneInfo("America/New_York")
HOUR = "2012-06-21T13:30Z", "2012-06-21T14:30Z"
QUARTER_PAST = ns("2012-06-21T14:15Z")


def resolved(value: MomentLike, span: tuple[str, str] = HOUR) -> tuple[int, int]:
    moment = parse_moment(value)
    assert isinstance(moment, PartialTime)
    return moment.resolve(*map(ns, span))


@pytest.mark.parametrize(
    "value",
    [
        *("14:15", "14:15:00", "14:15Z", "14:15 utc", " 14:15\N{NO-BREAK SPACE}GMT ", "2:15 pm", "2:15PM", "2:15 p.m."),
        *("10:15 New York", "10:15 new york time", "10:15 America/New_York", "10:15 am ET", "10:15 EDT"),
        *("10:15 US/Eastern", "10:15-04:00", "10:15 -0400", "10:15 UTC-4", "10:15 \N{MINUS SIGN}04", "19:45+05:30"),
        *("16:15 Amsterdam", "16:15 Frankfurt", "16:15 CEST", "23:15 Tokyo", "0:15 Sydney", "11:15 Sao Paulo"),
        *("2012-06-21 14:15", "2012-06-21T14:15:00Z", "2012-06-21t14:15:00,0z", "2012-06-21T10:15:00-04:00"),
        *("2012-06-21 10:15 New York", "20120621-14:15:00.000", str(QUARTER_PAST), QUARTER_PAST),
        datetime(2012, 6, 21, 10, 15, tzinfo=NEW_YORK),
        datetime(2012, 6, 21, 14, 15),
        time(10, 15, tzinfo=NEW_YORK),
        np.datetime64("2012-06-21T14:15"),
    ],
)
def test_every_spelling_of_a_time_gives_the_same_nanosecond(value: MomentLike):
    assert resolved(value) == (QUARTER_PAST, QUARTER_PAST)


@pytest.mark.parametrize("value", [4711, "4711", "4,711", "4_711", np.uint64(4711)])
def test_a_number_is_a_seq(value: MomentLike):
    assert parse_moment(value) == 4711


@pytest.mark.parametrize("fraction_ns", [0, 1, 250_000_000, 999_999_999])
@pytest.mark.parametrize("zone", ["UTC", "New York", "+05:30", "UTC-4"])
def test_a_printed_time_is_read_back_exactly(fraction_ns: int, zone: str):
    assert resolved(format_time(QUARTER_PAST + fraction_ns, parse_zone(zone)))[0] == QUARTER_PAST + fraction_ns


@pytest.mark.parametrize(
    ("value", "cause"),
    [
        *((text, "is not a seq such as") for text in ("", "noon", "10.15", "-1", "21/06/2012", "1e6", True, 1.5)),
        *((text, "not a valid time") for text in ("25:00", "10:60", "13:00 pm", "2012-02-30", "1912-06-21")),
        *((text, "unknown time zone") for text in ("10:15 Atlantis", "10:15 CST", "10:15+15:00", "10:15 a/../../b")),
        ("09:30-10:30", "looks like a range"),
        ("999,000,000,000,000,000,000", "too large"),
        ("10:15 EST", "was EDT, not EST"),
    ],
)
def test_a_time_that_could_be_misread_is_refused(value: MomentLike, cause: str):
    with pytest.raises(InvalidMoment, match=cause):
        resolved(value)


def test_twelve_am_is_midnight_and_twelve_pm_noon():
    assert [resolved(f"2012-06-21 12{half}")[0] for half in ("am", "pm")] == [
        ns("2012-06-21T00:00Z"),
        ns("2012-06-21T12:00Z"),
    ]


def test_a_time_of_day_needs_its_date_only_if_the_journal_has_it_twice():
    overnight = "2026-01-05T20:00Z", "2026-01-06T21:00Z"
    assert resolved("10:15", overnight)[0] == ns("2026-01-06T10:15Z")
    with pytest.raises(InvalidMoment, match=r"occurs 2 times.*2026-01-05T20:30:00\+00:00.*2026-01-06T20:30"):
        resolved("20:30", overnight)


def test_the_times_that_an_error_suggests_keep_their_nanoseconds():
    with pytest.raises(InvalidMoment, match=r"first as 2026-01-05T20:30:00\.000000001\+00:00"):
        resolved("20:30:00.000000001", ("2026-01-05T20:00Z", "2026-01-06T21:00Z"))


class PytzNewYork(tzinfo):
    """Behaves as `pytz.timezone("America/New_York")`. Installing pytz would hide any use of it by DuckDB or PyArrow."""

    localize = None

    def utcoffset(self, local: datetime | None) -> timedelta | None:
        return None if local is None else -timedelta(hours=4, minutes=56)  # local mean time, before 1883

    def __str__(self) -> str:
        return "America/New_York"


def test_a_pytz_zone_uses_the_offset_in_force_on_the_date():
    zone = PytzNewYork()
    assert resolved(time(10, 15, tzinfo=zone))[0] == QUARTER_PAST
    assert parse_zone(zone) == NEW_YORK


def test_a_time_of_day_outside_the_journal_resolves_to_the_nearest_occurrence():
    night = "2026-01-05T22:00Z", "2026-01-06T02:00Z"
    assert (resolved("21:00", night)[0], resolved("03:00", night)[0]) == (
        ns("2026-01-05T21:00Z"),
        ns("2026-01-06T03:00Z"),
    )


def test_a_time_that_the_clocks_skip_is_refused():
    with pytest.raises(InvalidMoment, match="clocks went forward"):
        resolved("2026-03-08 02:30 New York")
    assert resolved("02:30 New York", ("2026-03-08T05:00Z", "2026-03-09T12:00Z"))[0] == ns("2026-03-09T06:30Z")


def test_a_time_that_the_clocks_repeat_needs_its_offset_unless_the_journal_has_only_one():
    night = "2026-11-01T04:00Z", "2026-11-01T08:00Z"
    with pytest.raises(InvalidMoment, match=r"01:30:00-04:00.*01:30:00-05:00"):
        resolved("2026-11-01 01:30 New York", night)
    assert [resolved(f"01:30 {name}", night)[0] for name in ("EDT", "EST")] == [
        ns(f"2026-11-01T0{hour}:30Z") for hour in (5, 6)
    ]
    assert resolved("01:30 New York", ("2026-11-01T06:00Z", night[1]))[0] == ns("2026-11-01T06:30Z")


def test_a_date_spans_the_whole_day_even_across_a_dst_change():
    assert resolved(date(2012, 6, 21)) == (ns("2012-06-21T00:00Z"), ns("2012-06-22T00:00Z") - 1)
    start, end = resolved("2026-11-01 New York")
    assert (start, end + 1 - start) == (ns("2026-11-01T04:00Z"), 25 * 3600 * SECOND)


def test_yesterday_is_relative_to_the_current_date():
    before, (start, _), after = datetime.now(UTC), resolved("yesterday"), datetime.now(UTC)
    assert start in {ns(f"{now.date() - timedelta(1)}T00:00Z") for now in (before, after)}

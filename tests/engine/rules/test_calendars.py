"""Trading calendars, on both engines and against the time zone database."""

import lzma
import random
from dataclasses import replace
from datetime import UTC, date, datetime, time, timedelta
from decimal import Decimal
from pathlib import Path
from zoneinfo import ZoneInfo

import pytest

from seriatim.engine import (
    AmendInstrument,
    AssignCalendar,
    Calendar,
    Command,
    DelistInstrument,
    DraftCalendarOffset,
    DraftCalendarPhase,
    Engine,
    Instrument,
    NewOrder,
    SchedulePhase,
    SetCalendar,
    SetHalt,
    SetPhase,
    Side,
    TradingPhase,
)
from seriatim.engine.bodies import command_body
from seriatim.engine.calendars import HOLIDAY
from seriatim.engine.errors import FieldOutOfRangeError, SnapshotError
from seriatim.engine.reference import ReferenceEngine
from seriatim.engine.reference.snapshot.packing import crc32c
from seriatim.engine.settings import settings_of
from seriatim.engine.state.limits import CALENDAR_ENTRIES_MAX, CALENDARS_MAX, SCHEDULE_MAX
from tests.engine.harness import DAY, GTC, SECOND, EngineHarness

CLOSED, OPEN, AUCTION = TradingPhase.CLOSED, TradingPhase.CONTINUOUS, TradingPhase.OPENING_AUCTION
LONDON = Calendar(
    "equities",
    "Europe/London",
    dict.fromkeys(range(1, 6), {time(7, 50): AUCTION, time(8): OPEN, time(16, 30): CLOSED}),  # noqa: RUF024
    {date(2030, 3, 28): {time(8): OPEN, time(12, 30): CLOSED}, date(2030, 3, 29): HOLIDAY},
)
START, MONDAY = DraftCalendarOffset(0, 0), DraftCalendarPhase(0, 1, 0, OPEN)
INVALID = ["rejected: INVALID_CALENDAR"]
GOLDEN = Path(__file__).parents[2] / "golden/calendars.engine.xz"


def utc(text: str) -> int:
    return int(datetime.fromisoformat(f"2030-{text}Z").timestamp()) * SECOND


def assign_calendar(harness: EngineHarness, calendar: Calendar, at: str) -> list[str]:
    """Set the calendar and assign it to instrument 1. Return the events of the next tick."""
    for command in (*calendar.commands(), AssignCalendar(1, calendar.name)):
        assert harness.do(command, at=utc(at))[0].startswith("done")
    return harness.tick(utc(at))


def test_a_half_day_a_holiday_a_weekend_and_summer_time_with_a_restart_before_each_change(harness):
    assert assign_calendar(harness, LONDON, "03-27T20:00") == ["instrument 1: CLOSED"]
    changes = {"03-28T08:00": OPEN, "03-28T12:30": CLOSED, "03-29T00:00": CLOSED, "04-01T06:50": AUCTION}
    for at, phase in (changes | {"04-01T07:00": OPEN, "04-01T15:30": CLOSED}).items():
        harness.engine = harness.engine.load(harness.engine.snapshot())
        assert (harness.engine.next_due, harness.tick(utc(at) - 1)) == (utc(at), [])
        assert harness.tick(utc(at)) == [f"instrument 1: {phase.name}"]


@pytest.mark.parametrize("zone", ["America/New_York", "Australia/Lord_Howe", "America/Santiago", "Pacific/Kiritimati"])
def test_for_a_year_each_change_comes_when_the_local_clock_first_reaches_its_time(zone):
    hours = {time(0): AUCTION, time(1, 30): OPEN, time(2, 15): TradingPhase.HALT, time(23, 30): CLOSED}
    harness, step = EngineHarness(Engine()), timedelta(minutes=15)
    harness.define(1)
    assign_calendar(harness, Calendar("all", zone, dict.fromkeys(range(1, 8), hours)), "01-01T00:00")
    now = datetime(2030, 1, 1, tzinfo=UTC)
    reached = now.astimezone(ZoneInfo(zone)).replace(tzinfo=None)
    while (now := now + step).year == 2030:
        while reached < now.astimezone(ZoneInfo(zone)).replace(tzinfo=None):
            reached += step
            if reached.time() in hours:
                assert harness.engine.next_due == int(now.timestamp()) * SECOND
                assert harness.tick(harness.engine.next_due) == [f"instrument 1: {hours[reached.time()].name}"]


def test_a_close_that_was_missed_in_an_outage_still_ends_the_day(harness):
    assign_calendar(harness, LONDON, "03-27T10:00")
    harness.buy(1, 1, 10, time_in_force=DAY)
    harness.buy(2, 1, 10, time_in_force=GTC)
    events = harness.tick(utc("04-02T10:00"))
    assert events == ["instrument 1: CLOSED", "instrument 1: CONTINUOUS", "1 cancelled 1: DAY_ENDED"]


def test_a_new_calendar_overrides_a_manual_phase_only_if_the_current_scheduled_phase_changes(harness):
    assign_calendar(harness, LONDON, "03-26T10:00")
    harness.phase(AUCTION)
    assert assign_calendar(harness, replace(LONDON, dates={date(2030, 3, 27): HOLIDAY}), "03-26T11:00") == []
    today = replace(LONDON, dates={date(2030, 3, 26): HOLIDAY})
    assert assign_calendar(harness, today, "03-26T12:00") == ["instrument 1: CLOSED"]


def test_a_calendar_follows_an_amendment_and_ends_with_a_delisting(harness):
    assign_calendar(harness, LONDON, "03-26T10:00")
    harness.do(AmendInstrument(1, Instrument(3, "OAK", Decimal("0.05"), Decimal(1))))
    assert harness.tick(utc("03-26T16:30")) == ["instrument 3: CLOSED"]
    harness.do(DelistInstrument(3))
    assert harness.do(AssignCalendar(3, "equities")) == ["rejected: INSTRUMENT_DELISTED"]
    assert harness.engine.next_due is None


def test_a_large_group_changes_over_several_ticks():
    harness = EngineHarness(Engine())
    harness.define(1)
    assign_calendar(harness, LONDON, "03-26T10:00")
    for instrument in range(2, 601):
        harness.define(instrument)
        harness.do(AssignCalendar(instrument, "equities"))
    assert [len(harness.tick(utc("03-26T16:30"))) for _ in range(4)] == [256, 256, 88, 0]


def test_an_invalid_incomplete_or_foreign_draft_is_rejected(harness):
    assert harness.do(MONDAY) == harness.do(DraftCalendarOffset(0, 86_400)) == INVALID
    harness.do(START)
    assert harness.do(SetCalendar("a", "UTC", 1)) == INVALID
    for fields in ({"weekday": 8}, {"weekday": 0}, {"date": 1}, {"second": 86_400}, {"phase": 99}):
        assert harness.do(replace(MONDAY, **fields)) == INVALID
    harness.do(MONDAY)
    for command in (MONDAY, SetCalendar("a", "UTC", 3), SetCalendar("", "UTC", 2), SetCalendar("a", "", 2)):
        assert harness.do(command) == INVALID
    assert harness.do(SetCalendar("a", "UTC", 2), session=2) == INVALID
    assert harness.do(SetCalendar("a")) == harness.do(AssignCalendar(1, "a")) == ["rejected: UNKNOWN_CALENDAR"]
    assert harness.do(SetCalendar("a", "UTC", 2)) == ["done: 132 for 0"]


def test_calendars_their_entries_and_the_changes_of_a_day_are_limited(harness):
    for number in range(CALENDARS_MAX + 1):
        results = [harness.do(command) for command in (START, MONDAY, SetCalendar(str(number), "UTC", 2))]
        assert (INVALID in results) == (number == CALENDARS_MAX)
    for second in range(1, SCHEDULE_MAX + 1):
        assert (harness.do(replace(MONDAY, second=second)) == INVALID) == (second == SCHEDULE_MAX)
    for entries in range(SCHEDULE_MAX + 1, CALENDAR_ENTRIES_MAX + 1):
        assert (harness.do(DraftCalendarOffset(entries, 0)) == INVALID) == (entries == CALENDAR_ENTRIES_MAX)


def test_calendars_need_logic_version_7(new_harness):
    assert new_harness(logic_version=6).do(START) == ["rejected: UNKNOWN_COMMAND"]
    (harness := new_harness()).do(START)
    with pytest.raises(FieldOutOfRangeError):
        harness.engine.follow_logic(6)


def test_the_golden_snapshot_keeps_its_calendar_and_its_draft(harness):
    snapshot = lzma.decompress(GOLDEN.read_bytes())
    harness.engine, settings = harness.engine.load(snapshot), settings_of(snapshot)
    assert (harness.engine.snapshot(), harness.engine.next_due) == (snapshot, utc("03-28T08:00"))
    assert (settings.calendars, settings.instruments[0].zone) == ((LONDON,), "Europe/London")
    assert harness.do(SetCalendar("drafted", "UTC", 2)) == ["done: 132 for 0"]


def test_both_engines_refuse_the_same_forged_sections():
    harness = EngineHarness(Engine())
    harness.define(1)
    for command in (START, MONDAY, SetCalendar("a", "UTC", 2), AssignCalendar(1, "a"), START):
        harness.do(command)
    snapshot = harness.engine.snapshot()
    start = snapshot.rindex(b"CALE") + 16

    def outcome(kind, forged: bytes) -> object:
        try:
            return kind.load(forged).tick(10 * 86_400 * SECOND)
        except SnapshotError:
            return "refused"

    for offset in range(start, len(snapshot)):
        for bit in (1, 128):
            forged = bytearray(snapshot)
            forged[offset] ^= bit
            forged[start - 12 : start - 8] = crc32c(forged[start:]).to_bytes(4, "little")
            assert outcome(Engine, bytes(forged)) == outcome(ReferenceEngine, bytes(forged)), offset - start


def random_commands(rng: random.Random, hour: int) -> list[Command]:
    """Draw the commands of a new calendar, or one other command. Times are whole hours, so they often coincide."""
    name, instrument, phases = rng.choice("ab"), rng.randint(1, 3), list(TradingPhase)
    times = [0, *sorted(rng.sample(range(hour + 1, hour + 99), 4))]
    days = [(0, weekday) for weekday in range(1, 8)] + [(hour // 24 + day, 0) for day in range(1, 4)]
    draft: list[Command] = [DraftCalendarOffset(3_600 * since, 3_600 * rng.randint(-23, 23)) for since in times]
    for day in sorted(rng.sample(days, rng.randint(1, 10))):
        draft += [DraftCalendarPhase(*day, 3_600 * at, rng.choice(phases)) for at in sorted(rng.sample(range(24), 3))]
    others = (
        *[AssignCalendar(instrument, name)] * 3,
        rng.choice([AssignCalendar(instrument), SetCalendar(name), draft[0], draft[-1]]),
        SchedulePhase(instrument, rng.choice(phases), (hour + rng.randint(1, 9)) * 3_600 * SECOND),
        SetPhase(rng.choice(phases), instrument),
        SetHalt(instrument, rng.random() < 0.3),
        *(NewOrder(rng.getrandbits(32), instrument, side, 1, 10, time_in_force=DAY) for side in (Side.BUY, Side.SELL)),
    )
    return [*draft, SetCalendar(name, "Zone", len(draft))] if rng.random() < 0.15 else [rng.choice(others)]


@pytest.mark.parametrize("seed", range(2))
def test_both_engines_agree_on_random_calendars_schedules_and_outages(seed):
    rng, native, reference, hour = random.Random(seed), Engine(), ReferenceEngine(), 0
    for instrument in (1, 2, 3):
        assert EngineHarness(native).define(instrument) == EngineHarness(reference).define(instrument)
    for _ in range(300):
        hour += rng.choice([0, 0, 1, 1, 3, 9, 60])
        now_ns = hour * 3_600 * SECOND
        for body in map(command_body, random_commands(rng, hour)):
            assert native.execute_bytes(1, body, now_ns) == reference.execute_bytes(1, body, now_ns)
        if rng.random() < 0.7:
            assert native.tick(now_ns) == reference.tick(now_ns)
        assert (native.next_due, native.snapshot()) == (reference.next_due, reference.snapshot())

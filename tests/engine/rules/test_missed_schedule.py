"""Catching up with a schedule after downtime: the current phase, and missed closes and auctions."""

import pytest
from hypothesis import given, settings
from hypothesis import strategies as st

from seriatim.engine import SchedulePhase, SetHalt, TradingPhase
from seriatim.engine.settings import settings_of
from tests.engine.engines import ENGINES
from tests.engine.harness import DAY, GTD, SECOND, EngineHarness

CLOSED, PRE_OPEN, OPENING, CONTINUOUS, HALT, CLOSING = TradingPhase
HOUR = 3600 * SECOND
DAILY, WEEKLY = 24 * HOUR, 7 * 24 * HOUR
DAILY_PHASES = [(8, PRE_OPEN), (9, OPENING), (10, CONTINUOUS), (17, CLOSING), (18, CLOSED)]


def with_schedule(harness: EngineHarness, *, days: int = 0) -> EngineHarness:
    """Schedule five phases per day: daily, or weekly on the first `days` days of the week."""
    for day in range(days or 1):
        for hour, phase in DAILY_PHASES:
            harness.do(SchedulePhase(1, phase, day * DAILY + hour * HOUR, WEEKLY if days else DAILY))
    return harness


def phase_of(harness: EngineHarness) -> TradingPhase:
    return settings_of(harness.engine.snapshot()).instruments[0].phase


@pytest.mark.parametrize("days", [0, 5], ids=["daily", "weekdays"])
@pytest.mark.parametrize("stop_hour", [16, 20], ids=["from Friday afternoon", "from Friday evening"])
def test_a_node_that_was_down_over_the_weekend_enters_the_current_phase(new_harness, days, stop_hour):
    for hour, phase in [(7, CLOSED), *DAILY_PHASES]:
        harness = with_schedule(new_harness(), days=days)
        harness.tick(4 * DAILY + stop_hour * HOUR)
        harness.tick(WEEKLY + hour * HOUR + HOUR // 2)
        assert phase_of(harness) == phase


def test_a_missed_close_still_ends_the_day(harness):
    with_schedule(harness).tick(16 * HOUR)
    harness.buy(1, 5, 100, time_in_force=DAY)
    harness.buy(2, 5, 99)
    events = harness.tick(DAILY + 12 * HOUR)
    assert events == ["instrument 1: CLOSED", "instrument 1: CONTINUOUS", "1 cancelled 5: DAY_ENDED"]


def test_a_closed_instrument_is_not_closed_again(harness):
    with_schedule(harness).tick(18 * HOUR)
    assert harness.tick(3 * DAILY + 12 * HOUR) == ["instrument 1: CONTINUOUS"]


def test_day_orders_of_a_missed_close_never_trade_however_many_there_are(harness):
    with_schedule(harness).tick(16 * HOUR)
    for cl_ord_id in range(1, 301):
        harness.buy(cl_ord_id, 1, 100, time_in_force=DAY)
    harness.tick(DAILY + 12 * HOUR)
    assert harness.engine.live_orders == 45
    harness.engine = type(harness.engine).load(harness.engine.snapshot())
    assert harness.replace(300, 2, 100) == ["rejected: UNKNOWN_ORDER"]
    events = harness.sell(400, 1, 100)
    assert events == ["400 accepted", *(f"{cl_ord_id} cancelled 1: DAY_ENDED" for cl_ord_id in range(256, 301))]


def test_an_auction_whose_end_was_missed_is_uncrossed_at_the_next_tick(harness):
    with_schedule(harness).tick(17 * HOUR)
    harness.buy(1, 5, 100, time_in_force=DAY)
    harness.sell(2, 5, 100)
    assert harness.tick(19 * HOUR)[:2] == ["uncrossed 5 @ 100", "1 buys 5 @ 100 with 2, auction"]


def test_an_auction_whose_day_is_over_does_not_trade_after_hours(harness):
    with_schedule(harness).tick(9 * HOUR)
    harness.buy(1, 5, 100, time_in_force=DAY)
    harness.buy(2, 5, 100)
    harness.sell(3, 10, 100)
    assert harness.tick(19 * HOUR) == ["instrument 1: CLOSED", "1 cancelled 5: DAY_ENDED"]
    assert harness.tick(DAILY + 10 * HOUR) == [
        "uncrossed 5 @ 100",
        "2 buys 5 @ 100 with 3, auction",
        "instrument 1: CONTINUOUS",
    ]


def test_a_halt_survives_missed_phases_and_the_day_still_ends(harness):
    with_schedule(harness).tick(12 * HOUR)
    harness.buy(1, 5, 100, time_in_force=DAY)
    harness.do(SetHalt(1))
    events = harness.tick(DAILY + 12 * HOUR)
    assert events == ["instrument 1: CLOSED", "instrument 1: HALT", "1 cancelled 5: DAY_ENDED"]
    assert harness.do(SetHalt(1, on=False)) == ["instrument 1: CONTINUOUS"]


def test_an_uncross_cancels_only_the_expired_orders_that_cross(harness):
    harness.phase(OPENING)
    for cl_ord_id, price in ((1, 90), (2, 105), (3, 101)):
        harness.buy(cl_ord_id, 1, price, time_in_force=GTD, expire_time_ns=10)
    harness.sell(4, 1, 100)
    harness.do(SchedulePhase(1, CONTINUOUS, 10))
    assert harness.tick(10) == [
        "2 cancelled 1: EXPIRED",
        "3 cancelled 1: EXPIRED",
        "instrument 1: CONTINUOUS",
        "1 cancelled 1: EXPIRED",
    ]


ENTRY = st.tuples(st.integers(1, 20), st.integers(0, 9), st.sampled_from(TradingPhase))
"""A schedule entry: first time and interval in seconds, and phase."""


@settings(max_examples=100, deadline=None)
@given(st.lists(ENTRY, min_size=1, max_size=6), st.lists(st.integers(0, 40), min_size=1, max_size=4))
def test_the_phase_is_that_of_the_most_recent_occurrence(entries, pauses):
    for kind in ENGINES:
        harness, now = EngineHarness(kind()), 0
        harness.define(1)
        for first, interval, phase in entries:
            harness.do(SchedulePhase(1, phase, first * SECOND, interval * SECOND))
        for pause in pauses:
            now += pause
            harness.tick(now * SECOND)
            times = [
                (time, index, phase)
                for index, (first, interval, phase) in enumerate(entries)
                for time in (range(first, now + 1, interval) if interval else [first] * (first <= now))
            ]
            expected = max(times)[2] if times else CONTINUOUS
            assert phase_of(harness) == expected


def test_an_unfinished_end_of_day_carries_over_to_a_newer_logic_version(new_harness):
    harness = new_harness(logic_version=4)
    for cl_ord_id in range(1, 301):
        harness.buy(cl_ord_id, 1, 100, time_in_force=DAY)
    harness.phase(CLOSED)
    harness.phase(CONTINUOUS)
    harness.engine.follow_logic(5)
    loaded = [EngineHarness(kind.load(harness.engine.snapshot())) for kind in ENGINES]
    for candidate in (harness, *loaded):
        assert candidate.sell(400, 1, 100)[-1] == "300 cancelled 1: DAY_ENDED"

"""Phase changes scheduled by the log's time."""

import pytest

from seriatim.engine import ClearSchedule, SchedulePhase, TradingPhase
from tests.engine.harness import DAY, SECOND

CLOSED, CONTINUOUS, HALT, PRE_OPEN, AUCTION = (
    TradingPhase.CLOSED,
    TradingPhase.CONTINUOUS,
    TradingPhase.HALT,
    TradingPhase.PRE_OPEN,
    TradingPhase.OPENING_AUCTION,
)
LATEST_NS = 2**63 - 1


def test_a_phase_is_set_by_the_first_tick_at_or_after_its_time(harness):
    assert harness.do(SchedulePhase(1, HALT, 100)) == ["done: 63 for 1"]
    assert harness.engine.next_due == 100
    assert harness.tick(99) == []
    assert harness.buy(1, 1, 10, at=200) == ["1 accepted"]
    assert harness.tick(200) == ["instrument 1: HALT"]
    assert harness.engine.next_due is None


def test_the_latest_past_entry_wins_and_ties_go_to_the_last_entered(harness):
    harness.do(SchedulePhase(2, HALT, 100))
    harness.do(SchedulePhase(1, AUCTION, 99))
    harness.do(SchedulePhase(1, CONTINUOUS, 100))
    harness.do(SchedulePhase(1, PRE_OPEN, 100))
    harness.do(SchedulePhase(2, AUCTION, 50))
    assert harness.tick(100) == ["instrument 2: HALT", "instrument 1: PRE_OPEN"]


def test_before_version_5_each_entry_runs_once_in_order_of_its_first_time(new_harness):
    harness = new_harness(logic_version=4)
    harness.do(SchedulePhase(1, CONTINUOUS, 9 * SECOND, 24 * SECOND))
    harness.do(SchedulePhase(2, HALT, 10 * SECOND))
    harness.do(SchedulePhase(1, CLOSED, 17 * SECOND, 24 * SECOND))
    assert harness.tick(34 * SECOND) == ["instrument 1: CONTINUOUS", "instrument 2: HALT", "instrument 1: CLOSED"]


def test_a_repeating_entry_advances_to_its_next_future_time(harness):
    harness.do(SchedulePhase(1, HALT, 10, SECOND))
    assert harness.tick(10) == ["instrument 1: HALT"]
    assert harness.engine.next_due == SECOND + 10
    assert harness.tick(3 * SECOND + 10) == ["instrument 1: HALT"]
    assert harness.engine.next_due == 4 * SECOND + 10


def test_a_repeating_entry_keeps_its_order_of_entry(harness):
    harness.do(SchedulePhase(1, HALT, 10, SECOND))
    harness.tick(10)
    harness.do(SchedulePhase(1, CLOSED, SECOND + 10))
    assert harness.tick(SECOND + 10) == ["instrument 1: CLOSED"]


def test_a_repeating_entry_is_removed_if_its_next_time_overflows(harness):
    harness.do(SchedulePhase(1, HALT, 10, LATEST_NS))
    assert harness.tick(10) == ["instrument 1: HALT"]
    assert harness.engine.next_due is None


def test_a_schedule_takes_an_instrument_through_the_trading_day(harness):
    for time_ns, phase in enumerate((PRE_OPEN, AUCTION, CONTINUOUS, CLOSED), 1):
        harness.do(SchedulePhase(1, phase, time_ns))
    assert harness.tick(1) == ["instrument 1: PRE_OPEN"]
    harness.buy(1, 5, 100, time_in_force=DAY)
    harness.sell(2, 4, 100)
    assert harness.tick(2) == ["instrument 1: OPENING_AUCTION"]
    assert harness.tick(3) == [
        "uncrossed 4 @ 100",
        "1 buys 4 @ 100 with 2, auction",
        "instrument 1: CONTINUOUS",
    ]
    assert harness.tick(4) == ["instrument 1: CLOSED", "1 cancelled 1: DAY_ENDED"]


def test_a_cleared_schedule_is_empty(harness):
    harness.do(SchedulePhase(1, HALT, 10))
    harness.do(SchedulePhase(2, HALT, 10))
    assert harness.do(ClearSchedule(1)) == ["done: 64 for 1"]
    assert harness.tick(10) == ["instrument 2: HALT"]


def test_a_schedule_holds_at_most_64_entries(harness):
    for time_ns in range(1, 65):
        assert harness.do(SchedulePhase(1, HALT, time_ns)) == ["done: 63 for 1"]
    assert harness.do(SchedulePhase(1, HALT, 65)) == ["rejected: SCHEDULE_FULL"]
    assert harness.do(SchedulePhase(2, HALT, 65)) == ["done: 63 for 2"]
    harness.tick(1)
    assert harness.do(SchedulePhase(1, HALT, 65)) == ["done: 63 for 1"]


@pytest.mark.parametrize(
    "entry",
    [
        SchedulePhase(1, 0, 100),
        SchedulePhase(1, 7, 100),
        SchedulePhase(1, HALT, 50),
        SchedulePhase(1, HALT, -1),
        SchedulePhase(1, HALT, 100, SECOND - 1),
        SchedulePhase(1, HALT, 100, -SECOND),
    ],
)
def test_invalid_entries_are_rejected(harness, entry):
    harness.tick(50)
    assert harness.do(entry) == ["rejected: INVALID_PHASE"]


def test_a_schedule_needs_a_known_instrument(harness):
    assert harness.do(SchedulePhase(77, 0, 0)) == ["rejected: UNKNOWN_INSTRUMENT"]
    assert harness.do(ClearSchedule(77)) == ["rejected: UNKNOWN_INSTRUMENT"]

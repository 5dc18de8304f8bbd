"""A halt overrides the phase until it is lifted. Phases set or scheduled meanwhile take effect afterwards."""

import pytest

from seriatim.engine import RejectReason, SchedulePhase, SetHalt, SetPhase, SnapshotError, TradingPhase
from seriatim.engine.reference import ReferenceEngine
from seriatim.engine.settings import settings_of
from tests.engine.engines import ENGINES
from tests.engine.harness import DAY, SECOND, EngineHarness

CLOSED, PRE_OPEN, AUCTION, CONTINUOUS, HALT, CLOSING = TradingPhase
LIFT_HALT, LIFT_ALL_HALTS = SetHalt(1, on=False), SetHalt(on=False)


def phases_of(harness: EngineHarness, instrument: int = 1) -> tuple[TradingPhase, TradingPhase | None]:
    """Return the effective phase and, if the instrument is halted, the phase that resumes afterwards."""
    instrument_settings = settings_of(harness.engine.snapshot()).instrument(instrument)
    assert instrument_settings is not None
    return instrument_settings.phase, instrument_settings.under_halt


@pytest.mark.parametrize("phase", TradingPhase)
def test_lifting_a_halt_resumes_the_previous_phase(harness: EngineHarness, phase: TradingPhase):
    harness.phase(phase)
    effective = CLOSED if phase == CLOSED else HALT
    assert harness.do(SetHalt(1)) == [f"instrument 1: {effective.name}"]
    assert phases_of(harness) == (effective, phase)
    assert harness.do(LIFT_HALT) == [f"instrument 1: {phase.name}"]
    assert phases_of(harness) == (phase, None)


def test_a_phase_set_during_a_halt_takes_effect_when_it_is_lifted(harness: EngineHarness):
    harness.do(SetHalt(1))
    assert harness.phase(AUCTION) == ["instrument 1: HALT"]
    assert harness.buy(1, 5, 100) == ["rejected: HALTED"]
    assert harness.do(LIFT_HALT) == ["instrument 1: OPENING_AUCTION"]
    assert harness.buy(1, 5, 100) == ["1 accepted"]


def test_a_scheduled_phase_does_not_end_a_halt(harness: EngineHarness):
    harness.do(SchedulePhase(1, CONTINUOUS, 100))
    harness.phase(PRE_OPEN)
    harness.do(SetHalt(1))
    assert harness.tick(100) == ["instrument 1: HALT"]
    assert harness.buy(1, 5, 100) == ["rejected: HALTED"]
    assert harness.do(LIFT_HALT) == ["instrument 1: CONTINUOUS"]


def test_the_halt_phase_is_an_ordinary_phase_and_ends_by_schedule(harness: EngineHarness):
    """Models a daily lunch break."""
    harness.do(SchedulePhase(1, HALT, 100, SECOND))
    harness.do(SchedulePhase(1, CONTINUOUS, 200, SECOND))
    assert harness.tick(100) == ["instrument 1: HALT"]
    assert harness.do(LIFT_HALT) == ["instrument 1: HALT"]
    assert harness.tick(200) == ["instrument 1: CONTINUOUS"]
    harness.do(SetHalt(1))
    assert harness.tick(SECOND + 200) == ["instrument 1: HALT"]
    assert harness.do(LIFT_HALT) == ["instrument 1: CONTINUOUS"]


def test_a_halted_auction_resumes_and_is_uncrossed_when_it_ends(harness: EngineHarness):
    harness.phase(AUCTION)
    harness.buy(1, 5, 100)
    harness.sell(2, 5, 100)
    assert harness.do(SetHalt(1)) == ["instrument 1: HALT"]
    assert harness.do(LIFT_HALT) == ["instrument 1: OPENING_AUCTION"]
    assert tuple(harness.engine.indicative(1))[:2] == (100, 5)
    assert harness.phase(CONTINUOUS)[0] == "uncrossed 5 @ 100"


def test_an_auction_that_ends_during_a_halt_is_uncrossed_when_the_halt_is_lifted(harness: EngineHarness):
    harness.phase(AUCTION)
    harness.buy(1, 5, 100)
    harness.sell(2, 5, 100)
    harness.do(SetHalt(1))
    assert harness.phase(CONTINUOUS) == ["instrument 1: HALT"]
    assert harness.do(LIFT_HALT) == [
        "uncrossed 5 @ 100",
        "1 buys 5 @ 100 with 2, auction",
        "instrument 1: CONTINUOUS",
    ]


def test_a_closing_auction_is_not_uncrossed_if_the_instrument_closes_during_a_halt(harness: EngineHarness):
    harness.phase(CLOSING)
    harness.buy(1, 5, 100)
    harness.sell(2, 5, 100, time_in_force=DAY)
    harness.do(SetHalt(1))
    assert harness.phase(CLOSED) == ["instrument 1: CLOSED", "2 cancelled 5: DAY_ENDED"]


def test_a_day_ends_during_a_halt_and_the_next_one_begins_halted(harness: EngineHarness):
    harness.buy(1, 5, 100, time_in_force=DAY)
    harness.buy(2, 5, 99)
    harness.do(SetHalt(1))
    assert harness.phase(CLOSED) == ["instrument 1: CLOSED", "1 cancelled 5: DAY_ENDED"]
    assert phases_of(harness) == (CLOSED, CLOSED)
    assert harness.phase(PRE_OPEN) == ["instrument 1: HALT"]
    assert harness.cancel(2) == ["2 cancelled 5: REQUESTED"]
    assert harness.do(LIFT_HALT) == ["instrument 1: PRE_OPEN"]


def test_stops_wait_during_a_halt_and_trigger_when_trading_resumes(harness: EngineHarness):
    harness.buy(1, 5, stop_price=101)
    harness.sell(2, 5, 102)
    harness.phase(AUCTION)
    harness.buy(3, 1, 103)
    harness.do(SetHalt(1))
    harness.phase(CONTINUOUS)
    assert harness.do(LIFT_HALT) == [
        "uncrossed 1 @ 102",
        "3 buys 1 @ 102 with 2, auction",
        "instrument 1: CONTINUOUS",
        "1 triggered",
        "1 buys 4 @ 102 with 2",
        "1 cancelled 1: UNFILLED",
    ]


def test_redundant_halts_and_resumes_are_acknowledged_and_change_nothing(harness: EngineHarness):
    harness.phase(PRE_OPEN)
    assert harness.do(LIFT_HALT) == harness.do(LIFT_HALT) == ["instrument 1: PRE_OPEN"]
    assert harness.do(SetHalt(1)) == harness.do(SetHalt(1)) == ["instrument 1: HALT"]
    assert harness.do(SetHalt(2, on=False)) == ["instrument 2: CONTINUOUS"]
    assert harness.do(SetHalt(3)) == [f"rejected: {RejectReason.UNKNOWN_INSTRUMENT.name}"]


def halted_harness(new_harness) -> EngineHarness:
    """Return a harness with 300 halted instruments, of which the second is closed."""
    harness = new_harness()
    for instrument in range(3, 301):
        harness.define(instrument)
    harness.phase(CLOSED, 2)
    harness.do(SetHalt())
    harness.tick(1)
    return harness


def test_lifting_all_halts_spans_frames_and_closed_instruments_stay_closed(new_harness):
    harness = halted_harness(new_harness)
    phases = harness.do(LIFT_ALL_HALTS)
    assert phases[:3] == ["instrument 1: CONTINUOUS", "instrument 2: CLOSED", "instrument 3: CONTINUOUS"]
    assert len(phases) == 256
    rest = [f"instrument {instrument}: CONTINUOUS" for instrument in range(257, 301)]
    assert harness.tick(2) == rest


def test_changing_one_instrument_supersedes_a_pending_change_of_all_instruments(new_harness):
    harness = halted_harness(new_harness)
    harness.do(LIFT_ALL_HALTS)
    harness.phase(AUCTION, None)  # queued after the first task
    assert harness.do(SetHalt(300)) == ["instrument 300: HALT"]
    assert harness.phase(CLOSED, 299) == ["instrument 299: CLOSED"]
    loaded = [EngineHarness(kind.load(harness.engine.snapshot())) for kind in ENGINES]
    emitted = harness.tick(2)
    assert [restored.tick(2) for restored in loaded] == [emitted, emitted]
    for at in (3, 4):
        emitted += harness.tick(at)
    assert "instrument 300: CONTINUOUS" not in emitted
    assert phases_of(harness, 300) == (HALT, AUCTION)
    assert phases_of(harness, 299) == (CLOSED, None)
    assert phases_of(harness, 298) == (AUCTION, None)
    assert harness.engine.next_due is None


def test_before_version_4_a_pending_phase_change_of_all_instruments_wins(new_harness):
    harness = new_harness(logic_version=3)
    for instrument in range(3, 301):
        harness.define(instrument)
    harness.phase(AUCTION, None)
    harness.phase(CLOSED, 300)
    assert harness.tick(1)[-1] == "instrument 300: OPENING_AUCTION"


@pytest.mark.parametrize("kind", ENGINES, ids=lambda kind: kind.__name__)
def test_a_halt_is_saved_with_its_underlying_phase(kind):
    harness = EngineHarness(kind())
    harness.define(1)
    harness.define(2)
    harness.phase(CLOSING)
    harness.do(SetHalt(1))
    harness.phase(CLOSED, 2)
    harness.do(SetHalt(2))
    for other in ENGINES:
        restored = EngineHarness(other.load(harness.engine.snapshot()))
        assert restored.engine.snapshot() == harness.engine.snapshot()
        assert restored.do(LIFT_ALL_HALTS) == ["instrument 1: CLOSING_AUCTION", "instrument 2: CLOSED"]


def test_an_unfinished_halt_task_is_invalid_under_older_logic_versions():
    harness = EngineHarness(ReferenceEngine())
    for instrument in range(1, 301):
        harness.define(instrument)
    harness.do(SetHalt())
    harness.engine.follow_logic(3)
    for kind in ENGINES:
        with pytest.raises(SnapshotError, match="unknown task kind"):
            kind.load(harness.engine.snapshot())


def test_before_version_4_set_halt_is_unknown_and_the_halt_phase_persists(new_harness):
    harness = new_harness(logic_version=3)
    assert harness.do(SetHalt(1)) == ["rejected: UNKNOWN_COMMAND"]
    assert harness.phase(HALT) == ["instrument 1: HALT"]
    harness.engine.follow_logic(4)
    assert harness.do(LIFT_HALT) == ["instrument 1: HALT"]
    assert harness.do(SetPhase(PRE_OPEN, 1)) == ["instrument 1: PRE_OPEN"]


def test_before_version_5_a_reject_during_a_halt_names_the_phase(new_harness):
    harness = new_harness(logic_version=4)
    harness.do(SetHalt(1))
    assert harness.buy(1, 5, 100) == ["rejected: WRONG_PHASE"]

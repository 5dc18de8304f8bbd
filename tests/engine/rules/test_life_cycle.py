"""Amending and delisting instruments, on both engines."""

import random
from decimal import Decimal
from itertools import islice

import pytest

from seriatim.engine import (
    AmendInstrument,
    BustTrade,
    DelistInstrument,
    Instrument,
    RiskScope,
    SchedulePhase,
    SetHalt,
    SetInstrumentRules,
    SetLimits,
    SetPosition,
    TradingPhase,
)
from seriatim.engine.errors import FieldOutOfRangeError
from seriatim.engine.settings import settings_of
from tests.engine.differential import DifferentialChecker
from tests.engine.harness import ME, SECOND, EngineHarness
from tests.engine.life_cycle_steps import life_cycle_steps
from tests.engine.random_steps import ADMIN_RATIOS
from tests.engine.soak import SeededChooser


def amend(old: int = 1, new: int = 3, tick: str = "0.01", lot: str = "1", symbol: str = "OAK") -> AmendInstrument:
    return AmendInstrument(old, Instrument(new, symbol, Decimal(tick), Decimal(lot)))


def restored(harness: EngineHarness) -> EngineHarness:
    return EngineHarness(type(harness.engine).load(harness.engine.snapshot()))


def test_an_amendment_cancels_all_orders_without_an_uncross_and_rejects_those_in_flight(harness):
    harness.phase(TradingPhase.OPENING_AUCTION)
    harness.buy(4, 1, stop_price=120)
    harness.sell(3, 1, 90)
    harness.buy(2, 1, 100)
    harness.buy(1, 1, 101)
    assert harness.do(amend(tick="0.05")) == [
        *("done: 117 for 1", "instrument 1 defined", "instrument 1: CLOSED"),
        *("instrument 3 defined", "instrument 3: OPENING_AUCTION"),
        *(f"{order} cancelled 1: INSTRUMENT_AMENDED" for order in (1, 2, 3, 4)),
    ]
    assert harness.phase(TradingPhase.CONTINUOUS, None) == ["instrument 2: CONTINUOUS", "instrument 3: CONTINUOUS"]
    assert harness.buy(5, 1, 100) == harness.phase(TradingPhase.CONTINUOUS) == ["rejected: INSTRUMENT_AMENDED"]
    assert harness.engine.instrument(1).tick_size == Decimal("0.01")


def test_a_delisting_of_a_large_book_continues_after_a_snapshot_and_frees_the_symbol(harness):
    for order in range(1, 301):
        harness.buy(order, 1, 100)
    assert harness.do(DelistInstrument(1))[-1] == "256 cancelled 1: INSTRUMENT_DELISTED"
    harness = restored(harness)
    assert (
        harness.sell(1, 1, 100) == harness.replace(300, 2, 99) == harness.define(1) == ["rejected: INSTRUMENT_DELISTED"]
    )
    assert len(harness.tick(1)) == 44
    assert harness.do(amend().successor) == ["instrument 3 defined"]


def test_rules_halt_and_schedule_carry_over_and_no_bound_is_loosened(harness):
    harness.trade(103)
    harness.rules(
        band_low=91, band_high=119, collar=14, reference_price=102, order_quantity_max=25, order_value_max=999
    )
    harness.do(SchedulePhase(1, TradingPhase.CLOSED, SECOND))
    harness.do(SetHalt(1))
    assert harness.do(amend(lot="26")) == ["rejected: INVALID_RULES"]
    harness.do(amend(tick="0.05", lot="10"))
    new = settings_of(harness.engine.snapshot()).instrument(3)
    prices = {"band_low": 19, "band_high": 23, "collar": 2, "reference_price": 20}
    assert new.rules == SetInstrumentRules(instrument=3, **prices, order_quantity_max=2, order_value_max=19)
    assert (new.last_price, new.phase, new.under_halt) == (21, TradingPhase.HALT, TradingPhase.CONTINUOUS)
    assert harness.tick(SECOND) == ["instrument 3: CLOSED"]


def test_limits_allow_the_same_quantity_and_value_as_before(harness):
    harness.do(SetLimits(RiskScope.SESSION, ME, order_quantity_max=100, order_value_max=10_000))
    harness.do(amend(tick="0.05", lot="10"))
    assert harness.buy(1, 11, 1, instrument=3) == ["rejected: QUANTITY_ABOVE_MAXIMUM"]
    assert harness.buy(1, 10, 21, instrument=3) == ["rejected: VALUE_ABOVE_MAXIMUM"]
    assert harness.buy(1, 10, 20, instrument=3) == ["1 accepted"]


@pytest.mark.parametrize("flatten", [BustTrade(1), SetPosition(RiskScope.SESSION, ME, 4, 0)])
def test_a_position_that_is_not_a_whole_number_of_new_lots_counts_exactly(harness, flatten):
    harness.do(SetLimits(RiskScope.SESSION, ME, position_max=40))
    harness.sell(1, 15, 100)
    harness.buy(2, 15, 100)
    harness.do(amend(lot="0.75"))
    harness.do(amend(3, 4, lot="10", symbol="OAKS"))
    harness, too_much = restored(harness), ["rejected: POSITION_ABOVE_MAXIMUM"]
    assert harness.buy(3, 3, 90, instrument=4) == harness.sell(3, 6, 110, ME, instrument=4) == too_much
    assert harness.buy(3, 2, 90, instrument=4) + harness.sell(4, 5, 110, ME, instrument=4) == [
        "3 accepted",
        "4 accepted",
    ]
    assert settings_of(harness.engine.snapshot()).owner(RiskScope.SESSION, ME).exposure == 35
    harness.do(flatten)
    assert harness.buy(5, 2, 90, instrument=4) == ["5 accepted"]


def test_an_unfinished_change_of_all_phases_treats_a_successor_like_its_predecessor(harness):
    for number in range(3, 260):
        harness.define(number)
    harness.phase(TradingPhase.CLOSED, None)
    for number in (1, 257):
        harness.phase(TradingPhase.PRE_OPEN, number)
    for number in (1, 257, 258):
        harness.do(amend(number, 1_000 + number, symbol=f"NEW{number}"))
    assert restored(harness).tick(1) == ["instrument 259: CLOSED", "instrument 1258: CLOSED"]


def test_an_instrument_can_be_amended_255_times(harness):
    results = [harness.do(amend(number, number + 1, symbol="ELM"))[0] for number in range(2, 258)]
    assert results[-2:] == ["done: 117 for 256", "rejected: INVALID_AMENDMENT"]


def test_logic_version_6_has_no_life_cycle(new_harness):
    harness = new_harness(logic_version=6)
    assert harness.do(amend()) == harness.do(DelistInstrument(1)) == ["rejected: UNKNOWN_COMMAND"]
    harness.engine.follow_logic(7)
    harness.do(DelistInstrument(1))
    with pytest.raises(FieldOutOfRangeError):
        harness.engine.follow_logic(6)


@pytest.mark.system
@pytest.mark.parametrize("admin_ratio", ADMIN_RATIOS)
def test_the_engines_agree_on_random_life_cycles(admin_ratio):
    checker = DifferentialChecker(compare_every=50, save_every=50)
    steps = life_cycle_steps(SeededChooser(random.Random(admin_ratio)), admin_ratio, checker.state)
    for _ in range(5):  # a step may disable the user who amends
        for drawn in islice(steps, 1_000):
            assert checker.step(drawn) is None, drawn
        if len(checker.state().retired) > 2:
            break
    assert len(checker.state().retired) > 2

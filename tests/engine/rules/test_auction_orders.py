"""At-the-opening and at-the-close orders, on both engines."""

import random

import pytest

from seriatim.engine import Engine, SetHalt, Side, TimeInForce, TradingPhase
from seriatim.engine.reference import ReferenceEngine
from tests.engine.harness import DAY, GTC, EngineHarness

OPG, CLS = TimeInForce.AT_THE_OPENING, TimeInForce.AT_THE_CLOSE
AUCTIONS = [(OPG, TradingPhase.OPENING_AUCTION), (CLS, TradingPhase.CLOSING_AUCTION)]


@pytest.fixture(params=[Engine, ReferenceEngine])
def venue(request: pytest.FixtureRequest) -> EngineHarness:
    harness = EngineHarness(request.param())
    harness.define(1)
    return harness


def test_an_auction_order_is_accepted_only_in_its_own_call_phases(venue: EngineHarness):
    accepted = set()
    for phase in TradingPhase:
        venue.phase(phase)
        for kind in (OPG, CLS):
            if venue.buy(1, 5, 100, time_in_force=kind) == ["1 accepted"]:
                accepted.add((kind, phase))
                venue.cancel(1)
    assert accepted == {*AUCTIONS, (OPG, TradingPhase.PRE_OPEN)}


@pytest.mark.parametrize(("kind", "phase"), AUCTIONS)
def test_a_limit_order_survives_a_halt_and_ends_with_its_auction(
    venue: EngineHarness, kind: TimeInForce, phase: TradingPhase
):
    venue.phase(phase)
    assert venue.buy(1, 5, time_in_force=kind) == ["rejected: INVALID_TIME_IN_FORCE"]
    assert venue.buy(1, 5, 100, stop_price=99, time_in_force=kind) == ["rejected: INVALID_TIME_IN_FORCE"]
    venue.buy(1, 5, 100, time_in_force=kind)
    venue.sell(2, 3, 100)
    venue.do(SetHalt())
    venue.do(SetHalt(on=False))
    assert venue.phase(TradingPhase.CONTINUOUS) == [
        "uncrossed 3 @ 100",
        "1 buys 3 @ 100 with 2, auction",
        "instrument 1: CONTINUOUS",
        "1 cancelled 2: AUCTION_ENDED",
    ]


@pytest.mark.parametrize(("kind", "phase"), AUCTIONS)
def test_orders_that_await_their_cancel_do_not_trade_even_after_a_snapshot(
    venue: EngineHarness, kind: TimeInForce, phase: TradingPhase
):
    venue.phase(phase)
    for number in range(1, 258):
        venue.buy(number, 1, 100, time_in_force=kind)
    venue.phase(TradingPhase.CONTINUOUS)
    snapshot = venue.engine.snapshot()
    for engine in (venue.engine, Engine.load(snapshot), ReferenceEngine.load(snapshot)):
        events = EngineHarness(engine).sell(900, 1, 100)
        assert events == ["900 accepted", "256 cancelled 1: AUCTION_ENDED", "257 cancelled 1: AUCTION_ENDED"]


def test_logic_version_6_rejects_auction_orders(venue: EngineHarness):
    old = EngineHarness(type(venue.engine)(logic_version=6))
    old.define(1)
    for kind, phase in AUCTIONS:
        old.phase(phase)
        assert old.buy(1, 5, 100, time_in_force=kind) == ["rejected: INVALID_TIME_IN_FORCE"]
    assert old.book(Side.BUY) == []


def test_both_engines_agree_through_random_phases_and_halts():
    def run(venue: EngineHarness) -> list[str]:
        rng, events = random.Random(1), venue.define(1)
        for number in range(1, 1_500):
            enter = rng.choice([venue.buy, venue.sell])
            events += enter(number, rng.randint(1, 9), rng.randint(98, 102), time_in_force=rng.choice(kinds))
            events += venue.replace(max(1, number - rng.randrange(4)), 12, rng.randint(98, 102))
            if rng.random() < 0.3:
                events += venue.phase(rng.choice(list(TradingPhase)), rng.choice([1, None]))
                events += venue.do(SetHalt(on=rng.random() < 0.2))
        return events

    kinds = [OPG, CLS, OPG, CLS, DAY, GTC]
    native = run(EngineHarness(Engine()))
    assert native == run(EngineHarness(ReferenceEngine()))
    assert sum("AUCTION_ENDED" in event for event in native) > 50

"""Logic versions, on both engines: each change applies from its version on, and not before."""

from collections.abc import Callable
from dataclasses import replace
from decimal import Decimal

import pytest

from seriatim.engine import (
    LOGIC_VERSION,
    Accepted,
    BustTrade,
    Cancelled,
    CancelOn,
    CancelOrder,
    ClearSchedule,
    Command,
    ConfigureSession,
    DropCopy,
    Engine,
    FieldOutOfRangeError,
    MassCancel,
    MassCancelled,
    NewOrder,
    OrdType,
    Rejected,
    RejectReason,
    Replaced,
    ReplaceOrder,
    RiskScope,
    SchedulePhase,
    SetInstrumentRules,
    SetKillSwitch,
    SetLimits,
    SetPhase,
    SetPosition,
    Side,
    TimeInForce,
    TradingPhase,
    command_body,
    template_of,
)
from seriatim.schemas import SessionEnd
from tests.engine.engines import ENGINES, AnyEngine
from tests.engine.harness import ME, OTHER, EngineHarness

EngineFactory = Callable[..., AnyEngine]


@pytest.fixture(params=ENGINES, ids=lambda kind: kind.__name__)
def make(request: pytest.FixtureRequest) -> EngineFactory:
    """Factory of engines with one instrument."""

    def make(**settings: int) -> AnyEngine:
        engine = request.param(**settings)
        engine.define_instrument(1, "OAK", tick_size=Decimal("0.01"), lot_size=Decimal(1))
        return engine

    return make


def order_with_id_0() -> NewOrder:
    return NewOrder(cl_ord_id=0, instrument=1, side=Side.BUY, quantity=5, price=100)


def test_version_1_accepts_client_id_0(make: EngineFactory):
    engine = make(logic_version=1)
    assert isinstance(engine.apply(7, order_with_id_0())[0], Accepted)
    assert isinstance(engine.apply(7, ReplaceOrder(0, 0, 101, 5))[0], Replaced)
    assert isinstance(engine.apply(7, CancelOrder(0))[0], Cancelled)


def test_version_2_rejects_client_id_0(make: EngineFactory):
    engine = make(logic_version=2)
    assert engine.apply(7, order_with_id_0()) == [Rejected(0, 7, 10, RejectReason.INVALID_CL_ORD_ID)]
    engine.apply(7, NewOrder(cl_ord_id=3, instrument=1, side=Side.BUY, quantity=5, price=100))
    assert engine.apply(7, ReplaceOrder(0, 3, 101, 5)) == [Rejected(3, 7, 13, RejectReason.INVALID_CL_ORD_ID)]
    assert engine.live_orders == 1
    assert engine.last_order_id == 1


def test_an_order_from_an_older_version_can_be_cancelled_and_renamed_under_a_newer_one(make: EngineFactory):
    engine = make(logic_version=1)
    engine.apply(7, order_with_id_0())
    engine.apply(8, order_with_id_0())
    engine.follow_logic(2)
    assert isinstance(engine.apply(7, CancelOrder(0))[0], Cancelled)
    assert isinstance(engine.apply(8, ReplaceOrder(4, 0, 101, 5))[0], Replaced)


VERSION_3_COMMANDS = [
    NewOrder(cl_ord_id=3, instrument=1, side=Side.BUY, quantity=5, price=100, post_only=True),
    NewOrder(cl_ord_id=5, instrument=77, side=9, quantity=0, price=0, self_trade_group=1),
    ConfigureSession(CancelOn.LOGOFF),
    DropCopy(8),
    SetInstrumentRules(instrument=1, collar=5),
    SetPhase(TradingPhase.HALT),
    SchedulePhase(1, TradingPhase.HALT, time_ns=5),
    ClearSchedule(1),
    BustTrade(1),
    SetLimits(RiskScope.SESSION, 7),
    SetPosition(RiskScope.SESSION, 7, 1, -5),
    SetKillSwitch(RiskScope.SESSION, 7),
]


@pytest.mark.parametrize("command", VERSION_3_COMMANDS, ids=lambda command: type(command).__name__)
def test_version_3_commands_are_unknown_to_version_2_regardless_of_content(make: EngineFactory, command: Command):
    engine, template = make(logic_version=2), template_of(command)
    unknown = [Rejected(0, 7, template, RejectReason.UNKNOWN_COMMAND)]
    assert engine.apply(7, command) == unknown
    for length in (8, 9, None):
        assert engine.execute_bytes(7, command_body(command)[:length]) == unknown


@pytest.mark.parametrize("version", [1, 2])
def test_older_versions_reject_the_order_types_and_times_in_force_of_version_3(make: EngineFactory, version: int):
    engine = make(logic_version=version)
    order = NewOrder(cl_ord_id=3, instrument=1, side=Side.BUY, quantity=5, price=100)
    for ord_type in (OrdType.STOP, OrdType.STOP_LIMIT):
        rejected = Rejected(3, 7, 10, RejectReason.INVALID_ORD_TYPE)
        assert engine.apply(7, replace(order, ord_type=ord_type)) == [rejected]
    for time_in_force in (TimeInForce.DAY, TimeInForce.GOOD_TILL_DATE):
        rejected = Rejected(3, 7, 10, RejectReason.INVALID_TIME_IN_FORCE)
        assert engine.apply(7, replace(order, time_in_force=time_in_force)) == [rejected]


def test_before_version_3_a_mass_cancel_covers_all_accounts_in_one_frame(make: EngineFactory):
    harness = EngineHarness(make(logic_version=2))
    for cl_ord_id in range(1, 401):
        harness.buy(cl_ord_id, 1, 100, account=cl_ord_id % 2)
    events = list(harness.engine.execute_bytes(ME, command_body(MassCancel(account=1))))
    assert events[-1] == MassCancelled(400, ME)
    assert len(events) == 401
    assert harness.engine.live_orders == 0


def test_before_version_3_ticks_and_session_ends_do_nothing(make: EngineFactory):
    harness = EngineHarness(make(logic_version=2))
    harness.buy(1, 1, 100)
    assert harness.tick(10**18) == []
    assert harness.close(ME, SessionEnd.DISCONNECTED) == []
    assert harness.engine.live_orders == 1


def test_trades_and_orders_from_older_versions_carry_over_to_version_3(make: EngineFactory):
    harness = EngineHarness(make(logic_version=2))
    harness.sell(1, 5, 100)
    harness.buy(2, 3, 100)
    harness.sell(3, 5, 101)
    harness.engine.follow_logic(3)
    assert harness.do(BustTrade(1)) == ["trade 1 of 2 and 1 busted"]
    assert harness.buy(4, 1, stop_price=100, session=OTHER)[:2] == ["4 accepted", "4 triggered"]
    assert harness.do(SetLimits(RiskScope.SESSION, OTHER, open_orders_max=2)) == [f"done: 66 for {OTHER}"]
    assert harness.sell(5, 1, 102) == ["rejected: TOO_MANY_OPEN_ORDERS"]
    assert harness.mass_cancel(OTHER)[-1] == "mass cancelled 2"


def test_the_newest_logic_version_is_the_default(make: EngineFactory):
    assert LOGIC_VERSION == 9
    assert isinstance(make().apply(7, order_with_id_0())[0], Rejected)


@pytest.mark.parametrize("version", [0, LOGIC_VERSION + 1, 2**32, -1])
def test_unknown_logic_versions_are_refused(version: int):
    with pytest.raises(FieldOutOfRangeError, match="logic_version"):
        Engine(logic_version=version)

"""`Engine.settings` reports everything that a command can set, and the usage of limits, on both engines."""

import random
from decimal import Decimal
from typing import Any

import pytest
from hypothesis import HealthCheck, given
from hypothesis import settings as hypothesis_settings

from seriatim.engine import (
    LOGIC_VERSION,
    CancelOn,
    ClearSchedule,
    ConfigureSession,
    Engine,
    Instrument,
    RiskScope,
    SchedulePhase,
    SetInstrumentRules,
    SetKillSwitch,
    SetLimits,
    SetPosition,
    Side,
    SnapshotError,
    TradingPhase,
)
from seriatim.engine.reference import ReferenceEngine
from seriatim.engine.reference.snapshot.packing import crc32c
from seriatim.engine.settings import (
    AssignedSettings,
    Holding,
    InstrumentSettings,
    OwnerSettings,
    ScheduledPhase,
    Settings,
    settings_of,
)
from seriatim.engine.state.engine_state import EngineState, RiskEntry
from tests.engine.differential import DifferentialChecker, sections_of
from tests.engine.drawn_sessions import SESSIONS
from tests.engine.harness import ME, OTHER, SECOND, EngineHarness
from tests.engine.random_steps import ADMIN_RATIOS, step
from tests.engine.soak import SeededChooser

SESSION, ACCOUNT = RiskScope.SESSION, RiskScope.ACCOUNT


def current_settings(harness: EngineHarness) -> Settings:
    """Return the settings of the harness's engine."""
    return settings_of(harness.engine.snapshot())


def owner(harness: EngineHarness, scope: RiskScope, number: int) -> OwnerSettings:
    entry = current_settings(harness).owner(scope, number)
    assert entry is not None
    return entry


def test_a_new_engine_has_nothing_set():
    engine = Engine(orders_max=1_000)
    assert engine.settings() == Settings(0, LOGIC_VERSION, 1_000, (), ())
    assert engine.settings().instrument(1) is None
    assert engine.settings().owner(SESSION, 7) is None


def test_a_new_instrument_is_shown_with_its_terms_and_defaults(new_engine):
    engine = new_engine()
    terms = Instrument(9, "PINE", Decimal("0.250"), Decimal("1E+2"))
    engine.apply(1, terms)
    instrument = settings_of(engine.snapshot()).instrument(9)
    assert instrument == InstrumentSettings(
        terms, TradingPhase.CONTINUOUS, None, SetInstrumentRules(instrument=9), (), None
    )
    assert instrument is not None
    assert str(instrument.terms.tick_size) == "0.250"


def test_each_rule_is_shown_until_it_is_replaced(harness: EngineHarness):
    rules = {
        "band_low": 90,
        "band_high": 110,
        "collar": 5,
        "reference_price": 100,
        "order_quantity_max": 50,
        "order_value_max": 4_000,
    }
    for name, value in rules.items():
        harness.rules(**{name: value})
        instrument = current_settings(harness).instrument(1)
        assert instrument is not None
        assert instrument.rules == SetInstrumentRules(instrument=1, **{name: value})
    harness.rules(**rules)
    instrument = current_settings(harness).instrument(1)
    assert instrument is not None
    assert instrument.rules == SetInstrumentRules(instrument=1, **rules)


@pytest.mark.parametrize("phase", TradingPhase)
def test_the_phase_is_shown(harness: EngineHarness, phase: TradingPhase):
    harness.phase(phase)
    assert [instrument.phase for instrument in current_settings(harness).instruments] == [
        phase,
        TradingPhase.CONTINUOUS,
    ]


def test_the_last_price_is_that_of_the_latest_trade(harness: EngineHarness):
    harness.trade(101)
    harness.trade(99)
    assert [instrument.last_price for instrument in current_settings(harness).instruments] == [99, None]


def test_the_schedule_lists_pending_entries_in_order_of_entry(harness: EngineHarness):
    first = ScheduledPhase(50 * SECOND, 0, TradingPhase.HALT)
    repeating = ScheduledPhase(20 * SECOND, 30 * SECOND, TradingPhase.CONTINUOUS)
    for entry in (first, repeating):
        harness.do(SchedulePhase(1, entry.phase, entry.time_ns, entry.interval_ns))
    assert [instrument.schedule for instrument in current_settings(harness).instruments] == [(first, repeating), ()]
    harness.tick(51 * SECOND)
    later = ScheduledPhase(80 * SECOND, 30 * SECOND, TradingPhase.CONTINUOUS)
    assert [instrument.schedule for instrument in current_settings(harness).instruments] == [(later,), ()]
    harness.do(ClearSchedule(1))
    assert [instrument.schedule for instrument in current_settings(harness).instruments] == [(), ()]


@pytest.mark.parametrize("scope", RiskScope)
def test_each_limit_is_shown_until_it_is_replaced(harness: EngineHarness, scope: RiskScope):
    cases: list[dict[str, Any]] = [
        {"order_quantity_max": 10},
        {"order_value_max": 1_000},
        {"position_max": 50},
        {"open_orders_max": 0},
        {"rate_interval_ns": SECOND, "messages_max": 4},
    ]
    cases += [{"cancel_on": CancelOn.DISCONNECT | CancelOn.LOGOFF}] if scope == SESSION else []
    cases.append({name: value for limit in cases for name, value in limit.items()})
    for limit in cases:
        harness.do(SetLimits(scope, 7, **limit))
        assert [entry.limits for entry in current_settings(harness).owners] == [SetLimits(scope, 7, **limit)]


def test_sessions_come_before_accounts_each_by_number(harness: EngineHarness):
    keys = [(ACCOUNT, 5), (SESSION, 9), (ACCOUNT, 2), (SESSION, 3)]
    for scope, number in keys:
        harness.do(SetKillSwitch(scope, number))
    assert [(entry.scope, entry.id) for entry in current_settings(harness).owners] == sorted(keys)


@pytest.mark.parametrize("scope", RiskScope)
def test_a_kill_switch_is_shown_while_it_is_engaged(harness: EngineHarness, scope: RiskScope):
    harness.do(SetKillSwitch(scope, 7))
    assert owner(harness, scope, 7).killed
    harness.do(SetKillSwitch(scope, 7, engaged=False))
    assert not owner(harness, scope, 7).killed


def test_the_sessions_own_flags_are_shown_beside_the_operators(harness: EngineHarness):
    harness.do(ConfigureSession(CancelOn.LOGOFF), ME)
    entry = owner(harness, SESSION, ME)
    assert (entry.own_cancel_on, entry.limits.cancel_on) == (CancelOn.LOGOFF, CancelOn(0))
    assert entry.limits == SetLimits(SESSION, ME)
    harness.do(SetLimits(SESSION, ME, cancel_on=CancelOn.DISCONNECT))
    assert owner(harness, SESSION, ME).cancel_on == CancelOn.DISCONNECT | CancelOn.LOGOFF


def test_holdings_are_positions_and_remaining_lots_of_live_orders(harness: EngineHarness):
    harness.do(SetLimits(SESSION, ME))
    harness.do(SetPosition(ACCOUNT, 5, 2, -40))
    harness.do(SetPosition(ACCOUNT, 5, 1, 0))
    harness.buy(1, 10, 100, account=5)
    harness.sell(2, 4, 100)
    harness.buy(3, 20, 90, display_quantity=5)
    harness.buy(4, 7, stop_price=120, account=5)
    harness.sell(5, 3, 130, ME, account=5)
    harness.buy(6, 9, 80, OTHER)
    session, account = owner(harness, SESSION, ME), owner(harness, ACCOUNT, 5)
    assert session.holdings == (Holding(1, 4, 6 + 20 + 7, 3),)
    assert account.holdings == (Holding(1, 4, 6 + 7, 3), Holding(2, -40, 0, 0))
    assert (session.open_orders, account.open_orders) == (4, 3)
    assert current_settings(harness).owner(SESSION, OTHER) is None


def test_the_open_order_count_is_the_one_that_the_engine_checks(harness: EngineHarness):
    harness.do(SetLimits(SESSION, ME, open_orders_max=3))
    for cl_ord_id in (1, 2):
        harness.buy(cl_ord_id, 1, 90)
    harness.buy(3, 1, stop_price=120)
    assert owner(harness, SESSION, ME).open_orders == 3
    assert harness.buy(4, 1, 90) == ["rejected: TOO_MANY_OPEN_ORDERS"]
    harness.cancel(2)
    assert owner(harness, SESSION, ME).open_orders == 2
    assert harness.buy(4, 1, 90) == ["4 accepted"]


@pytest.mark.parametrize(("position", "side"), [(4, Side.BUY), (-4, Side.SELL)])
def test_the_exposure_is_the_one_that_the_engine_checks(harness: EngineHarness, position: int, side: Side):
    harness.do(SetLimits(SESSION, ME, position_max=20))
    harness.do(SetPosition(SESSION, ME, 1, position))
    harness.buy(1, 5, 90)
    harness.sell(2, 6, 110, ME)
    used = owner(harness, SESSION, ME).exposure
    assert used == 4 + (5 if side == Side.BUY else 6)
    send_order = harness.buy if side == Side.BUY else harness.sell
    assert send_order(3, 20 - used + 1, 100, session=ME) == ["rejected: POSITION_ABOVE_MAXIMUM"]
    assert send_order(3, 20 - used, 100, session=ME) == ["3 accepted"]
    assert owner(harness, SESSION, ME).exposure == 20


def test_messages_are_counted_in_the_open_rate_window(harness: EngineHarness):
    harness.do(SetLimits(SESSION, ME, rate_interval_ns=10 * SECOND, messages_max=2), at=1)
    assert owner(harness, SESSION, ME).window_start_ns is None
    for cl_ord_id in (1, 2, 3):
        harness.buy(cl_ord_id, 1, 90, at=5 * SECOND)
    entry = owner(harness, SESSION, ME)
    assert (entry.messages, entry.window_start_ns) == (3, 5 * SECOND)
    harness.tick(15 * SECOND)
    entry = owner(harness, SESSION, ME)
    assert (entry.messages, entry.window_start_ns) == (0, None)


def expected_settings(state: EngineState) -> Settings:
    """Derive the expected settings from a reference engine's state rather than its snapshot."""
    instruments = [
        InstrumentSettings(
            book.terms,
            book.phase,
            book.last,
            book.rules,
            tuple(
                ScheduledPhase(entry.time_ns, entry.interval_ns, entry.phase)
                for entry in sorted(book.schedule, key=lambda entry: entry.index)
            ),
            book.under_halt,
        )
        for _, book in sorted(state.books.items())
    ]
    owners = [expected_owner(state, *keys) for keys in sorted(expected_owners(state))]
    assignments = sorted(
        (assignment.user, assignment.kind, assignment.first, assignment.last) for assignment in state.assigned
    )
    assigned = tuple(AssignedSettings(*assignment) for assignment in assignments)
    return Settings(state.now_ns, state.logic_version, state.orders_max, tuple(instruments), tuple(owners), assigned)


def expected_owners(state: EngineState) -> set[tuple[RiskScope, int, str]]:
    """Return the sessions and accounts that have a risk entry. An account appears once for each of its users."""
    owners = set()
    for (scope, number), risk in state.risks.items():
        users = {user for user, counters in risk.counters.items() if any(counters.traded.values())}
        users |= {user for user in [*risk.counters] if rate_window(state, risk, user)[0]}
        if scope == RiskScope.ACCOUNT:
            users |= {state.user(order.session) for order in state.live.values() if order.account == number}
        owners |= {(scope, number, user) for user in users or {""}}
    return owners


def rate_window(state: EngineState, risk: RiskEntry, user: str) -> tuple[int, int | None]:
    """Return the message count and start time of a user's open rate window, or (0, None)."""
    counters = risk.counters[user]
    start_ns = counters.window_start_ns
    is_open = start_ns is not None and state.now_ns < start_ns + risk.rate_interval_ns
    return (counters.messages, start_ns) if is_open else (0, None)


def expected_owner(state: EngineState, scope: RiskScope, number: int, user: str) -> OwnerSettings:
    risk = state.risks[scope, number]
    orders = [
        order
        for order in state.live.values()
        if (
            number == order.session
            if scope == RiskScope.SESSION
            else (number, user) == (order.account, state.user(order.session))
        )
    ]
    lots = {
        instrument: [
            sum(order.leaves for order in orders if (order.instrument, order.side) == (instrument, side))
            for side in Side
        ]
        for instrument in state.books
    }
    positions = risk.all_positions(user)
    holdings = [
        Holding(instrument, positions.get(instrument, 0), *lots[instrument])
        for instrument in sorted(state.books)
        if positions.get(instrument, 0) or any(lots[instrument])
    ]
    limits = {name: getattr(risk, name) for name in SetLimits.__dataclass_fields__ if name not in ("scope", "id")}
    own, expected = CancelOn(risk.own_cancel_on), SetLimits(scope, number, **limits)
    rate, grace = rate_window(state, risk, user), (risk.own_grace_ns, risk.grace_until_ns)
    return OwnerSettings(scope, number, expected, risk.killed, own, len(orders), *rate, tuple(holdings), user, *grace)


def assert_settings_agree(native: Engine, reference: ReferenceEngine) -> None:
    expected = expected_settings(reference._state)
    assert native.settings() == expected
    assert settings_of(reference.snapshot()) == expected


@pytest.mark.system
@hypothesis_settings(
    max_examples=100, deadline=None, suppress_health_check=[HealthCheck.too_slow, HealthCheck.data_too_large]
)
@given(SESSIONS)
def test_both_engines_have_the_same_settings_after_any_steps(steps):
    checker = DifferentialChecker()
    for drawn in steps:
        checker.step(drawn)
    assert_settings_agree(checker.subject, checker.reference)


@pytest.mark.system
@pytest.mark.parametrize("admin_ratio", ADMIN_RATIOS)
def test_both_engines_have_the_same_settings_throughout_long_sessions(admin_ratio):
    chooser, checker = SeededChooser(random.Random(admin_ratio)), DifferentialChecker()
    compared = []
    for index in range(600):
        checker.step(step(chooser, admin_ratio))
        if index % 20 == 0:
            assert_settings_agree(checker.subject, checker.reference)
            compared += checker.subject.settings().owners
    assert any(entry.holdings for entry in compared)
    assert any(entry.open_orders for entry in compared)


def populated_snapshot() -> bytes:
    """Return a snapshot with content in every section except `TASK`."""
    harness = EngineHarness(Engine())
    harness.define(1)
    harness.trade(100)
    harness.buy(1, 5, 90)
    harness.buy(2, 5, stop_price=120)
    harness.do(SetLimits(SESSION, ME, open_orders_max=7))
    return harness.engine.snapshot()


def corrupted(snapshot: bytes, name: str, payload: bytes | None = None) -> bytes:
    """Replace a section's payload and fix its checksum or, without a payload, corrupt its last byte."""
    old = sections_of(snapshot)[name]
    index = snapshot.index(name.encode())
    if payload is None:
        offset = index + 16 + len(old) - 1
        return snapshot[:offset] + bytes([snapshot[offset] ^ 1]) + snapshot[offset + 1 :]
    encoded = crc32c(payload).to_bytes(4, "little") + len(payload).to_bytes(8, "little") + payload
    rebuilt = snapshot[: index + 4] + encoded + snapshot[index + 16 + len(old) :]
    return rebuilt[:16] + len(rebuilt).to_bytes(8, "little") + rebuilt[24:]


def test_invalid_snapshots_give_specific_errors():
    good = populated_snapshot()
    for bad, message in (
        (b"", "not a snapshot of the expected kind$"),
        (b"SRTMREPL" + good[8:], "not a snapshot of the expected kind; it is a replica snapshot"),
        (good[:12], "is truncated"),
        (good[:8] + b"\7" + good[9:], "format version 7"),
        (good[:-1], "is truncated or has trailing bytes"),
        (good + b"\0", "is truncated or has trailing bytes"),
    ):
        with pytest.raises(SnapshotError, match=message):
            settings_of(bad)
    assert settings_of(memoryview(good)) == settings_of(good)
    with pytest.raises(TypeError, match=r"snapshot .*contiguous"):
        settings_of(None)  # pyright: ignore[reportArgumentType]


@pytest.mark.parametrize("name", ["VENU", "INST", "RISK", "QUEU", "STOP"])
def test_a_corrupt_section_is_named(name: str):
    with pytest.raises(SnapshotError, match=f'"{name}".* checksum'):
        settings_of(corrupted(populated_snapshot(), name))


def test_any_corruption_is_a_snapshot_error():
    good = populated_snapshot()
    for offset in range(len(good)):
        with pytest.raises(SnapshotError):
            settings_of(good[:offset] + bytes([good[offset] ^ 64]) + good[offset + 1 :])


@pytest.mark.parametrize("name", ["INST", "RISK", "QUEU", "STOP"])
def test_a_truncated_section_is_a_snapshot_error(name: str):
    good = populated_snapshot()
    payload = sections_of(good)[name]
    assert settings_of(corrupted(good, name, payload)) == settings_of(good)
    for length in range(1, len(payload)):
        with pytest.raises(SnapshotError):
            settings_of(corrupted(good, name, payload[:length]))


@pytest.mark.parametrize("name", ["QUEU", "STOP", "FILL"])
def test_a_snapshot_that_no_engine_loads_has_no_settings(name: str):
    without_risk = corrupted(populated_snapshot(), "RISK", b"")
    assert settings_of(without_risk).owners == ()
    with pytest.raises(SnapshotError, match=f'"{name}".* checksum'):
        settings_of(corrupted(without_risk, name))

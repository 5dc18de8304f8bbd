"""Grace periods: orders survive a lost connection, and are cancelled unless the client returns in time."""

import pytest

from seriatim.engine import CancelOn, ConfigureSession, RejectReason, RiskScope, SetLimits, command_body
from seriatim.schemas import SessionEnd
from tests.engine.harness import ME, OTHER, SECOND, EngineHarness

DAY_NS = 24 * 3_600 * SECOND
GRACE_NS = 30 * SECOND
CANCELLED = ["1 cancelled 5: DISCONNECTED"]
LOST = SessionEnd.DISCONNECTED
NEEDS_CONFIRMATION = ConfigureSession(CancelOn.DISCONNECT | CancelOn.UNCONFIRMED_LOGON, GRACE_NS)
"""With this setting a logon alone does not stop the grace period: the client confirms it by configuring again."""


@pytest.fixture
def with_grace(harness: EngineHarness) -> EngineHarness:
    """At time 1 s, session `ME` has one order and a grace period of 30 s."""
    harness.tick(SECOND)
    harness.do(ConfigureSession(CancelOn.DISCONNECT, GRACE_NS), ME)
    harness.buy(1, 5, 100)
    return harness


def test_orders_stay_until_the_grace_period_is_over(with_grace: EngineHarness):
    assert with_grace.close(ME, LOST) == []
    assert with_grace.engine.next_due == SECOND + GRACE_NS
    assert with_grace.tick(SECOND + GRACE_NS - 1) == []
    assert with_grace.sell(2, 2, 100) == ["2 accepted", "2 sells 2 @ 100 with 1"]
    assert with_grace.tick(SECOND + GRACE_NS) == ["1 cancelled 3: DISCONNECTED"]
    assert with_grace.engine.next_due is None


def test_a_logon_within_the_grace_period_keeps_the_orders(with_grace: EngineHarness):
    with_grace.close(ME, LOST)
    with_grace.engine.session_opened(ME, "")
    assert with_grace.engine.next_due is None
    assert with_grace.tick(DAY_NS) == []
    assert with_grace.cancel(1) == ["1 cancelled 5: REQUESTED"]


def test_a_period_counts_from_the_last_lost_connection(with_grace: EngineHarness):
    with_grace.close(ME, LOST)
    with_grace.engine.session_opened(ME, "")
    with_grace.tick(20 * SECOND)
    with_grace.close(ME, LOST)
    assert with_grace.tick(20 * SECOND + GRACE_NS - 1) == []
    assert with_grace.tick(20 * SECOND + GRACE_NS) == CANCELLED


@pytest.mark.parametrize("end", [None, LOST, SessionEnd.REPLACED, SessionEnd.LOGOFF])
def test_an_unconfirmed_logon_neither_stops_nor_restarts_the_period(with_grace: EngineHarness, end: SessionEnd | None):
    with_grace.do(NEEDS_CONFIRMATION, ME)
    with_grace.close(ME, LOST)
    with_grace.tick(20 * SECOND)
    with_grace.engine.session_opened(ME, "")
    if end is not None:
        assert with_grace.close(ME, end) == []
    assert with_grace.tick(SECOND + GRACE_NS - 1) == []
    assert with_grace.tick(SECOND + GRACE_NS) == CANCELLED


def test_a_confirmed_logon_stops_the_period(with_grace: EngineHarness):
    with_grace.do(NEEDS_CONFIRMATION, ME)
    with_grace.close(ME, LOST)
    with_grace.engine.session_opened(ME, "")
    with_grace.do(NEEDS_CONFIRMATION, ME)
    assert with_grace.tick(DAY_NS) == []


def test_unconfirmed_logon_requires_a_grace_period_and_logic_version_7(harness: EngineHarness):
    assert harness.do(ConfigureSession(NEEDS_CONFIRMATION.cancel_on), ME) == ["rejected: INVALID_LIMITS"]
    older = EngineHarness(type(harness.engine)(logic_version=6))
    assert older.do(NEEDS_CONFIRMATION, ME) == ["rejected: INVALID_LIMITS"]


def test_a_session_takeover_keeps_the_orders(with_grace: EngineHarness):
    assert with_grace.close(ME, SessionEnd.REPLACED) == []
    with_grace.engine.session_opened(ME, "")
    assert with_grace.tick(DAY_NS) == []
    assert with_grace.engine.live_orders == 1


def test_a_logoff_has_no_grace_period(with_grace: EngineHarness):
    with_grace.do(ConfigureSession(CancelOn.DISCONNECT | CancelOn.LOGOFF, GRACE_NS), ME)
    assert with_grace.close(ME, SessionEnd.LOGOFF) == ["1 cancelled 5: LOGGED_OFF"]


def test_an_expired_session_has_no_grace_period(with_grace: EngineHarness):
    assert with_grace.close(ME, SessionEnd.EXPIRED) == CANCELLED


def test_the_operators_cancel_on_disconnect_overrides_the_grace_period(with_grace: EngineHarness):
    with_grace.do(SetLimits(RiskScope.SESSION, ME, cancel_on=CancelOn.DISCONNECT))
    assert with_grace.close(ME, LOST) == CANCELLED


def test_a_session_without_orders_starts_no_grace_period(with_grace: EngineHarness):
    with_grace.cancel(1)
    with_grace.close(ME, LOST)
    assert with_grace.engine.next_due is None


def test_a_new_configuration_replaces_the_old_one(with_grace: EngineHarness):
    with_grace.do(ConfigureSession(CancelOn.DISCONNECT), ME)
    assert with_grace.close(ME, LOST) == CANCELLED


def test_the_cancel_spans_ticks_and_spares_orders_of_a_later_logon(harness: EngineHarness):
    harness.do(ConfigureSession(CancelOn.DISCONNECT, GRACE_NS), ME)
    for cl_ord_id in range(1, 301):
        harness.buy(cl_ord_id, 1, 100)
    harness.close(ME, LOST)
    first_tick = harness.tick(GRACE_NS)
    harness.engine.session_opened(ME, "")
    harness.buy(301, 1, 100)
    second_tick = harness.tick(GRACE_NS)
    assert first_tick + second_tick == [f"{cl_ord_id} cancelled 1: DISCONNECTED" for cl_ord_id in range(1, 301)]
    assert 0 < len(second_tick) < len(first_tick) <= 256


def test_a_lost_link_with_many_sessions_takes_several_ticks(harness: EngineHarness):
    sessions = range(100, 400)
    for session in sessions:
        harness.do(ConfigureSession(CancelOn.DISCONNECT, GRACE_NS), session)
        harness.buy(session, 1, 100, session)
    for session in sessions:
        harness.close(session, LOST)
    cancels, ticks = [], 0
    while harness.engine.next_due is not None:
        cancels += harness.tick(GRACE_NS)
        ticks += 1
        assert ticks <= 5
    assert sorted(cancels) == [f"{session} cancelled 1: DISCONNECTED" for session in sessions]
    assert ticks > 1


@pytest.mark.parametrize("grace_ns", [0, -1, DAY_NS + 1, 2**63 - 1])
def test_a_period_out_of_range_is_rejected_and_changes_nothing(with_grace: EngineHarness, grace_ns: int):
    command = ConfigureSession(CancelOn.DISCONNECT, grace_ns)
    assert with_grace.do(command, ME) == [f"rejected: {RejectReason.INVALID_LIMITS.name}"]
    with_grace.close(ME, LOST)
    assert with_grace.engine.next_due == SECOND + GRACE_NS


def test_the_maximum_period_of_one_day_is_accepted(harness: EngineHarness):
    assert harness.do(ConfigureSession(CancelOn.DISCONNECT, DAY_NS), ME) == [f"done: 16 for {ME}"]


@pytest.mark.parametrize("ends", [CancelOn(0), CancelOn.LOGOFF])
def test_a_period_without_cancel_on_disconnect_is_rejected(harness: EngineHarness, ends: CancelOn):
    assert harness.do(ConfigureSession(ends, GRACE_NS), ME) == ["rejected: INVALID_LIMITS"]


def test_a_message_of_an_older_schema_has_no_period(harness: EngineHarness):
    body = bytearray(command_body(ConfigureSession(CancelOn.DISCONNECT, GRACE_NS))[:9])
    body[0:2] = (1).to_bytes(2, "little")
    harness.engine.execute_bytes(ME, bytes(body))
    harness.buy(1, 5, 100)
    assert harness.close(ME, LOST) == CANCELLED


@pytest.mark.parametrize("grace_ns", [GRACE_NS, -1])
def test_older_logic_versions_ignore_the_period(new_harness, grace_ns: int):
    harness = new_harness(logic_version=5)
    assert harness.do(ConfigureSession(CancelOn.DISCONNECT, grace_ns), ME) == [f"done: 16 for {ME}"]
    harness.buy(1, 5, 100)
    assert harness.close(ME, LOST) == CANCELLED


def test_a_snapshot_keeps_a_running_period(with_grace: EngineHarness):
    with_grace.close(ME, LOST)
    with_grace.sell(3, 1, 110, OTHER)
    loaded = EngineHarness(type(with_grace.engine).load(with_grace.engine.snapshot()))
    assert loaded.tick(SECOND + GRACE_NS) == CANCELLED

"""Disabling and killing users across all their sessions, and tenants as separate owners."""

import random

import pytest

from seriatim.engine import (
    FieldOutOfRangeError,
    RiskScope,
    SetHalt,
    SetLimits,
    SetUserStatus,
    UserAction,
    command_body,
)
from seriatim.engine import SelfTradePrevention as Stp
from seriatim.engine.settings import settings_of
from seriatim.schemas import AssignedKind
from tests.engine.differential import DifferentialChecker
from tests.engine.harness import IOC, ME, OTHER, EngineHarness
from tests.engine.random_steps import ADMIN_RATIOS, Step, step_with_users
from tests.engine.soak import SeededChooser

COLLEAGUE, TENANT, LATER = 17, 18, 19
"""Session ids: the same user's second session, its tenant's session, and one that logs on later."""
DISABLED, KILLED = ["rejected: USER_DISABLED"], ["rejected: KILLED"]


@pytest.fixture
def users(harness: EngineHarness) -> EngineHarness:
    """The user "desk" has two sessions and a tenant with a third; "other" has one."""
    for session, user in ((ME, "desk"), (COLLEAGUE, "desk"), (TENANT, "desk"), (OTHER, "other")):
        harness.engine.session_opened(session, user)
    assert harness.engine.set_tenant(TENANT, "t one")
    return harness


def test_a_kill_cancels_orders_in_all_sessions_and_blocks_new_sessions_until_released(users):
    for cl_ord_id, session in enumerate((TENANT, COLLEAGUE, ME, OTHER), 1):
        users.buy(cl_ord_id, 1, 100, session)
    cancelled = [f"{cl_ord_id} cancelled 1: KILL_SWITCH" for cl_ord_id in (3, 2, 1)]
    assert users.do(SetUserStatus(UserAction.KILL, "desk")) == ["done: 112 for 3", *cancelled]
    users.engine.session_opened(LATER, "desk")
    assert [users.buy(5, 1, 100, session) for session in (ME, TENANT, LATER)] == [KILLED] * 3
    assert users.buy(5, 1, 100, OTHER) == ["5 accepted"]
    users.do(SetUserStatus(UserAction.RELEASE, "desk"))
    assert users.buy(6, 1, 100, LATER) == ["6 accepted"]


def test_a_long_kill_continues_in_ticks_and_after_a_snapshot(users):
    for cl_ord_id in range(1, 201):
        users.buy(cl_ord_id, 1, 100, ME)
        users.buy(cl_ord_id, 1, 100, TENANT)
    users.do(SetUserStatus(UserAction.KILL, "desk"))
    users.engine = type(users.engine).load(users.engine.snapshot())
    assert users.engine.live_orders == 400 - 256
    users.tick(1)
    assert users.engine.live_orders == 0


def test_a_disabled_user_keeps_its_orders_and_may_only_cancel_them(users):
    users.buy(1, 5, 100, ME)
    assert users.do(SetUserStatus(UserAction.DISABLE, "desk")) == ["done: 112 for 3"]
    users.do(SetUserStatus(UserAction.RELEASE, "desk"))
    assert users.buy(2, 1, 100, ME) == users.buy(2, 1, 100, TENANT) == users.replace(1, 9, 101) == DISABLED
    assert users.do(SetHalt(), ME) == users.do(SetUserStatus(UserAction.ENABLE, "desk"), ME) == DISABLED
    assert users.cancel(1) == ["1 cancelled 5: REQUESTED"]


def test_enabling_restores_a_disabled_killed_or_removed_user(users):
    for listed in (True, False):
        assert users.engine.set_listed("desk", listed=listed)
    assert users.buy(1, 1, 100) == DISABLED
    for action in (UserAction.DISABLE, UserAction.KILL, UserAction.ENABLE):
        users.do(SetUserStatus(action, "desk"))
    assert users.buy(1, 1, 100) == ["1 accepted"]


def test_listing_a_user_again_lifts_its_removal_and_nothing_else(users):
    users.do(SetUserStatus(UserAction.DISABLE, "other"))
    for listed in (True, False, True):
        users.engine.set_listed("desk", listed=listed)
        users.engine.set_listed("other", listed=listed)
    assert (users.buy(1, 1, 100, ME), users.buy(1, 1, 100, OTHER)) == (["1 accepted"], DISABLED)


def test_a_kill_by_session_targets_its_tenant_and_is_rejected_without_one(users):
    users.do(SetUserStatus(UserAction.KILL, session=TENANT))
    assert (users.buy(1, 1, 100, TENANT), users.buy(1, 1, 100, ME)) == (KILLED, ["1 accepted"])
    assert users.do(SetUserStatus(UserAction.KILL, session=COLLEAGUE)) == ["rejected: INVALID_USER"]


@pytest.mark.parametrize(
    "command",
    [
        SetUserStatus(UserAction.KILL),
        SetUserStatus(UserAction.KILL, "desk", ME),
        SetUserStatus(UserAction.DISABLE, session=1),
        SetUserStatus(9, "desk"),
    ],
)
def test_a_status_change_needs_one_user_other_than_the_operator(users, command):
    assert users.do(command) == ["rejected: INVALID_USER"]


def test_a_name_with_a_space_is_no_user_and_before_logic_9_no_tenant(users):
    assert users.engine.apply(1, SetUserStatus(UserAction.KILL, "t nobody"))[0].reason.name == "INVALID_USER"
    users.engine.follow_logic(8)
    body = command_body(SetUserStatus(UserAction.KILL, "t one"))
    assert users.engine.execute_bytes(1, body)[0].reason.name == "INVALID_USER"


@pytest.mark.parametrize("identity", [{"account": 7}, {"self_trade_group": 7}])
@pytest.mark.parametrize("user", ["", "desk"])
def test_self_trade_prevention_applies_only_within_a_tenant(harness, identity, user):
    for session in (ME, COLLEAGUE, OTHER, LATER):
        harness.engine.session_opened(session, user)
    harness.buy(1, 5, 100, ME, **identity)
    for session, tenant in ((ME, "t one"), (COLLEAGUE, "t one"), (OTHER, "t two")):
        assert harness.engine.set_tenant(session, tenant)
    taker_fields = {"time_in_force": IOC, "self_trade_prevention": Stp.CANCEL_OLDEST, **identity}
    for other_session in (OTHER, LATER):
        assert harness.sell(2, 1, 100, other_session, **taker_fields) == ["2 accepted", "2 sells 1 @ 100 with 1"]
    assert "1 cancelled 3: SELF_TRADE" in harness.sell(2, 1, 100, COLLEAGUE, **taker_fields)


def test_a_tenants_account_is_counted_separately_and_may_be_assigned_to_its_user(users):
    assert users.engine.assign("desk", AssignedKind.ACCOUNT, 7, 7)
    users.do(SetLimits(RiskScope.ACCOUNT, 7, open_orders_max=1))
    for session in (ME, TENANT):
        assert users.buy(1, 1, 100, session, account=7) == ["1 accepted"]
        assert users.buy(2, 1, 100, session, account=7) == ["rejected: TOO_MANY_OPEN_ORDERS"]


@pytest.mark.parametrize(("inherits", "result"), [(True, "rejected: POSITION_ABOVE_MAXIMUM"), (False, "3 accepted")])
def test_a_session_moved_to_a_tenant_keeps_its_account_position_only_if_it_inherits(users, inherits, result):
    users.do(SetLimits(RiskScope.ACCOUNT, 7, position_max=5))
    users.sell(1, 5, 100)
    users.buy(2, 5, 100, account=7)
    users.engine.set_tenant(ME, "t two", inherits=inherits)
    assert users.buy(3, 1, 100, account=7) == [result]


def fill_quota(harness: EngineHarness, session: int) -> int:
    """Enter orders until one is rejected, and return the number accepted."""
    return next(number for number in range(1, 100) if "rejected" in harness.buy(number, 1, 100, session)[0]) - 1


@pytest.mark.parametrize(("user", "quotas"), [("", [30, 15, 8]), ("desk", [20, 7, 17])])
def test_tenants_have_quotas_within_their_users_quota(new_harness, user, quotas):
    harness = new_harness(orders_max=60)
    for session, tenant in ((ME, "t one"), (COLLEAGUE, "t two")):
        harness.engine.session_opened(session, user)
        harness.engine.set_tenant(session, tenant)
    harness.engine.session_opened(OTHER, "other")
    assert [fill_quota(harness, session) for session in (ME, COLLEAGUE, OTHER)] == quotas


def test_a_session_has_one_tenant_and_a_tenant_one_user(users):
    assert users.engine.set_tenant(TENANT, "t one")
    assert not users.engine.set_tenant(TENANT, "t two")
    assert not users.engine.set_tenant(OTHER, "t one")
    with pytest.raises(FieldOutOfRangeError):
        users.engine.set_tenant(ME, "other")
    with pytest.raises(FieldOutOfRangeError):
        users.engine.follow_logic(6)
    (tenant,) = settings_of(users.engine.snapshot()).users
    assert (tenant.name, tenant.tenant_of, tenant.sessions) == ("t one", "desk", (TENANT,))


def test_version_6_has_neither_statuses_nor_tenants(new_harness):
    harness = new_harness(logic_version=6)
    assert harness.do(SetUserStatus(UserAction.KILL, "desk")) == ["rejected: UNKNOWN_COMMAND"]
    assert not harness.engine.set_tenant(ME, "t one")
    assert not harness.engine.set_listed("desk", listed=True)


@pytest.mark.parametrize("seed", [*range(4), *(pytest.param(n, marks=pytest.mark.system) for n in range(4, 12))])
def test_both_engines_agree_on_random_sessions_with_statuses_and_tenants(seed):
    chooser, checker = (
        SeededChooser(random.Random(seed)),
        DifferentialChecker(compare_every=8, orders_max=(12, 1 << 22)[seed % 2]),
    )
    checker.step(Step(SetLimits(RiskScope.ACCOUNT, 5, position_max=20)))
    for index in range(300):
        assert checker.step(step_with_users(chooser, ADMIN_RATIOS[seed % 3])) is None, index

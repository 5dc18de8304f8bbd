"""Isolation between users: accounts, self-trade groups, their limits, and quotas of live orders."""

import pytest

from seriatim.engine import (
    BustTrade,
    FieldOutOfRangeError,
    RiskScope,
    SetKillSwitch,
    SetLimits,
    SetPosition,
)
from seriatim.engine import SelfTradePrevention as Stp
from seriatim.schemas import AssignedKind
from tests.engine.harness import FOK, IOC, ME, OPERATOR, OTHER, SECOND, EngineHarness

ACCOUNT, GROUP = AssignedKind.ACCOUNT, AssignedKind.SELF_TRADE_GROUP
COLLEAGUE = 17


@pytest.fixture
def shared(harness: EngineHarness) -> EngineHarness:
    """A harness with two users, one of whom has two sessions."""
    for session, user in ((ME, "desk"), (COLLEAGUE, "desk"), (OTHER, "other")):
        harness.engine.session_opened(session, user)
    return harness


@pytest.mark.parametrize("owner_ids", [{"account": 7}, {"self_trade_group": 7}, {"account": 7, "self_trade_group": 7}])
@pytest.mark.parametrize("mode", [Stp.CANCEL_NEWEST, Stp.CANCEL_OLDEST, Stp.CANCEL_BOTH, Stp.DECREMENT])
def test_using_another_users_account_or_group_number_does_not_affect_its_orders(shared, owner_ids, mode):
    for cl_ord_id in range(1, 4):
        shared.buy(cl_ord_id, 5, 100, ME, **owner_ids)
    emitted = shared.sell(10, 1, 1, OTHER, time_in_force=IOC, self_trade_prevention=mode, **owner_ids)
    assert emitted == ["10 accepted", "10 sells 1 @ 100 with 1"]
    emitted = shared.sell(11, 1, 1, COLLEAGUE, time_in_force=IOC, self_trade_prevention=mode, **owner_ids)
    assert any("SELF_TRADE" in event for event in emitted)


def test_fill_or_kill_counts_another_users_orders_with_the_same_account(shared):
    shared.buy(1, 5, 100, ME, account=7)
    options = {"account": 7, "self_trade_prevention": Stp.CANCEL_OLDEST, "time_in_force": FOK}
    assert shared.sell(2, 5, 100, COLLEAGUE, **options) == ["2 accepted", "2 cancelled 5: UNFILLED"]
    assert shared.sell(2, 5, 100, OTHER, **options) == ["2 accepted", "2 sells 5 @ 100 with 1"]


def test_assigned_accounts_and_groups_are_rejected_for_other_users(shared):
    assert shared.engine.assign("desk", ACCOUNT, 7, 9)
    assert shared.engine.assign("other", GROUP, 7, 7)
    rejection = ["rejected: ANOTHER_USERS"]
    assert shared.sell(1, 1, 200, OTHER, account=8) == rejection
    assert shared.sell(1, 1, 200, OPERATOR, account=9) == rejection
    assert shared.sell(1, 1, 200, ME, self_trade_group=7) == rejection
    assert shared.sell(1, 1, 200, ME, account=8) == ["1 accepted"]
    assert shared.sell(1, 1, 200, COLLEAGUE, account=7) == ["1 accepted"]
    assert shared.sell(1, 1, 200, OTHER, account=10, self_trade_group=7) == ["1 accepted"]
    assert shared.sell(2, 1, 200, OTHER) == ["2 accepted"]


def test_assignments_cannot_overlap_and_are_cleared_by_a_new_epoch(shared):
    engine = shared.engine
    assert engine.assign("desk", ACCOUNT, 7, 9)
    for user, kind, first, last in [
        ("other", ACCOUNT, 9, 9),
        ("desk", ACCOUNT, 1, 7),
        ("other", ACCOUNT, 0, 3),
        ("other", ACCOUNT, 6, 5),
        ("", GROUP, 1, 1),
    ]:
        assert not engine.assign(user, kind, first, last)
    engine.follow_logic(5)
    assert shared.sell(1, 1, 200, OTHER, account=8) == ["1 accepted"]


def test_a_resting_order_can_be_changed_after_its_account_is_assigned_to_another_user(shared):
    shared.buy(1, 5, 100, OTHER, account=7)
    shared.engine.assign("desk", ACCOUNT, 7, 7)
    assert shared.replace(1, 4, 101, OTHER) == ["1 replaced, 4 @ 101, priority lost"]
    assert shared.sell(2, 1, 1, ME, account=7, self_trade_prevention=Stp.CANCEL_OLDEST)[1:] == [
        "2 sells 1 @ 101 with 1"
    ]
    assert shared.mass_cancel(OTHER, account=7) == ["1 cancelled 3: REQUESTED", "mass cancelled 1"]


def test_account_limits_apply_to_each_user_separately(shared):
    shared.do(SetLimits(RiskScope.ACCOUNT, 8, messages_max=2, rate_interval_ns=SECOND, open_orders_max=2), at=1)
    assert [shared.buy(cl_ord_id, 1, 1, OTHER, account=8) for cl_ord_id in (1, 2, 3)] == [
        ["1 accepted"],
        ["2 accepted"],
        ["rejected: RATE_EXCEEDED"],
    ]
    assert shared.buy(1, 1, 1, ME, account=8) == ["1 accepted"]
    assert shared.buy(1, 1, 1, COLLEAGUE, account=8) == ["1 accepted"]
    assert shared.buy(2, 1, 1, COLLEAGUE, account=8, at=2 * SECOND) == ["rejected: TOO_MANY_OPEN_ORDERS"]
    assert shared.buy(2, 1, 1, OPERATOR, account=8) == ["2 accepted"]


def test_limits_count_each_users_existing_orders(shared):
    shared.buy(1, 1, 1, ME, account=8)
    shared.buy(1, 1, 1, OTHER, account=8)
    shared.buy(2, 1, 1, OTHER, account=8)
    shared.do(SetLimits(RiskScope.ACCOUNT, 8, open_orders_max=2))
    assert shared.buy(3, 1, 1, ME, account=8) == ["3 accepted"]
    assert shared.buy(3, 1, 1, OTHER, account=8) == ["rejected: TOO_MANY_OPEN_ORDERS"]


def test_an_account_kill_switch_applies_to_all_users(shared):
    shared.buy(1, 1, 1, ME, account=8)
    shared.buy(1, 1, 2, OTHER, account=8)
    emitted = shared.do(SetKillSwitch(RiskScope.ACCOUNT, 8, True))
    assert emitted == ["done: 68 for 8", "1 cancelled 1: KILL_SWITCH", "1 cancelled 1: KILL_SWITCH"]
    for session in (ME, OTHER, COLLEAGUE):
        assert shared.buy(2, 1, 1, session, account=8) == ["rejected: KILLED"]
    shared.do(SetKillSwitch(RiskScope.ACCOUNT, 8, False))
    for session in (ME, OTHER, COLLEAGUE):
        assert shared.buy(3, 1, 1, session, account=8) == ["3 accepted"]


def test_each_users_account_starts_from_the_position_that_was_set(shared):
    shared.do(SetLimits(RiskScope.ACCOUNT, 8, position_max=10))
    shared.do(SetPosition(RiskScope.ACCOUNT, 8, 1, 4))
    shared.sell(1, 20, 100, OPERATOR)
    assert shared.buy(2, 6, 100, ME, account=8)[1:] == ["2 buys 6 @ 100 with 1"]
    assert shared.buy(3, 1, 1, ME, account=8) == ["rejected: POSITION_ABOVE_MAXIMUM"]
    assert shared.buy(4, 7, 100, OTHER, account=8) == ["rejected: POSITION_ABOVE_MAXIMUM"]
    assert shared.buy(5, 6, 100, OTHER, account=8)[1:] == ["5 buys 6 @ 100 with 1"]
    shared.do(BustTrade(1))
    assert shared.buy(6, 6, 1, ME, account=8) == ["6 accepted"]
    shared.do(SetPosition(RiskScope.ACCOUNT, 8, 1, 10))
    assert shared.buy(7, 1, 1, OTHER, account=8) == ["rejected: POSITION_ABOVE_MAXIMUM"]


def test_quotas_leave_capacity_for_other_users_and_the_operator(new_harness):
    harness = new_harness(orders_max=128)
    for number, user in enumerate("abcdefgh"):
        harness.engine.session_opened(100 + number, user)
    accepted_counts = []
    for session in range(100, 108):
        emitted = [harness.buy(cl_ord_id, 1, 1, session) for cl_ord_id in range(1, 200)]
        accepted_counts.append(sum(event.endswith("accepted") for events in emitted for event in events))
        assert emitted[accepted_counts[-1]] in (["rejected: SHARE_USED"], ["rejected: BOOK_FULL"])
    assert accepted_counts == [63, 32, 16, 8, 4, 2, 1, 0]
    assert [harness.buy(cl_ord_id, 1, 1, OPERATOR) for cl_ord_id in (1, 2, 3)] == [
        ["1 accepted"],
        ["2 accepted"],
        ["rejected: BOOK_FULL"],
    ]
    harness.cancel(1, 100)
    assert harness.buy(500, 1, 1, 107) == ["rejected: BOOK_FULL"]


def test_the_operator_may_use_the_full_order_capacity(new_harness):
    harness = new_harness(orders_max=8)
    emitted = [harness.buy(cl_ord_id, 1, 1) for cl_ord_id in range(1, 10)]
    assert emitted[-2:] == [["8 accepted"], ["rejected: BOOK_FULL"]]


def test_older_logic_versions_have_no_users(new_harness):
    harness = new_harness(logic_version=4)
    harness.engine.session_opened(ME, "desk")
    assert not harness.engine.assign("desk", ACCOUNT, 7, 7)
    harness.buy(1, 5, 100, ME, account=7)
    emitted = harness.sell(2, 1, 100, OTHER, account=7, self_trade_prevention=Stp.CANCEL_OLDEST)
    assert emitted == ["2 accepted", "1 cancelled 5: SELF_TRADE"]


def test_an_engine_with_users_cannot_return_to_a_version_without_them(shared):
    with pytest.raises(FieldOutOfRangeError, match="logic_version"):
        shared.engine.follow_logic(4)
    shared.buy(1, 5, 100, ME, account=7)
    assert shared.sell(2, 1, 100, OTHER, account=7, self_trade_prevention=Stp.CANCEL_OLDEST)[1:] == [
        "2 sells 1 @ 100 with 1"
    ]

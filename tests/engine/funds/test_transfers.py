"""Deposits, withdrawals and transfers; their retries; restores and logic versions."""

from dataclasses import replace

import pytest

from seriatim.engine import (
    Administered,
    Asset,
    Deposit,
    FieldOutOfRangeError,
    Funds,
    SetFees,
    SettleWithdrawal,
    SetUserStatus,
    Transfer,
    TransferSource,
    UserAction,
    Withdraw,
    template_of,
    tenant_owner,
)
from tests.engine.funded_steps import with_trailing_zero
from tests.engine.funds.funded_harness import MARKET, NO_FUNDS
from tests.engine.harness import ME

TRANSFERS = [
    Deposit("chain", 1, "ann", "USD", "1.5"),
    Withdraw("chain", 2, "ann", "USD", 30),
    SettleWithdrawal("chain", 3, 2, paid=True),
    Transfer("chain", 4, "ann", "venue fees", "USD", 7),
]
COMMANDS = [Asset("USD", 2), MARKET, SetFees(0, 0, owner="ann"), *TRANSFERS]


@pytest.mark.parametrize(("paid", "total"), [(True, "5.00 USD"), (False, "100.00 USD")])
def test_a_pending_withdrawal_cannot_be_spent_and_is_settled_once(market, paid, total):
    market.accept(pending := Withdraw("chain", 1, "ann", "USD", 95))
    assert (market.wallets("ann"), market.engine.funds().withdrawals) == ("100.00 USD (95.00)", (pending,))
    assert market.buy(1, 5, 100) == market.do(Transfer("chain", 2, "ann", "bob", "USD", 6)) == NO_FUNDS
    assert market.do(SettleWithdrawal(*market.next_transfer(), 1, paid)) == ["rejected: UNKNOWN_WITHDRAWAL"]
    market.accept(SettleWithdrawal("chain", 3, 1, paid))
    assert market.do(SettleWithdrawal("chain", 4, 1, paid)) == ["rejected: UNKNOWN_WITHDRAWAL"]
    assert (market.wallets("ann"), market.wallets("venue external")) == (total, f"-100 OAK, -{total}")


def test_a_retry_from_any_session_is_acknowledged_and_not_executed(market):
    for session, is_repeat in (1, 0), (ME, 1), (99, 1):
        for command in TRANSFERS:
            assert market.do(command, session) == [f"done: {template_of(command)} for {is_repeat}"]
        assert (market.wallets("ann"), market.wallets("venue fees")) == ("64.50 USD", "7.00 USD")
        market.reload()
    assert market.engine.execute_bytes(ME, with_trailing_zero(TRANSFERS[0])) == [Administered(163, 1, ME)]


def test_a_retry_must_match_in_every_field(market):
    market.accept(*TRANSFERS)
    changes = {"owner": "bob", "to_owner": "bob", "asset": "OAK", "amount": 70, "account": 1, "to_account": 1}
    retries = [replace(TRANSFERS[3], **{name: value}) for name, value in changes.items()]
    retries += [replace(TRANSFERS[2], paid=False), replace(TRANSFERS[2], withdrawal=1)]
    for retry in *retries, Deposit("chain", 2, "ann", "USD", 30):
        assert market.do(retry) == ["rejected: TRANSFER_NUMBER_REUSED"]


def test_a_reject_consumes_its_number_and_is_final_but_a_gap_does_not(market):
    market.buy(1, 80, 100)
    first, third = Withdraw("chain", 1, "ann", "USD", 17), Withdraw("chain", 3, "ann", "USD", 1)
    assert market.do(first) == NO_FUNDS
    market.cancel(1)
    assert market.do(first) == NO_FUNDS
    assert market.do(third) == ["rejected: TRANSFER_GAP"]
    market.accept(replace(first, number=2), third)
    assert market.wallets("ann") == "100.00 USD (18.00)"


def test_a_tenant_can_get_funds_and_rates_before_its_first_logon(market):
    owner = tenant_owner("key", "ann")
    market.deposit(owner, "USD", 11)
    market.accept(SetFees(0, 0, owner=owner))
    assert market.engine.set_tenant(ME, owner)
    market.cross()
    assert (market.wallets(owner), market.wallets("ann")) == ("10 OAK, 1.00 USD", "100.00 USD")


def test_a_restore_notes_the_last_number_of_each_source(market):
    assert market.engine.funds().sources == (TransferSource("bank", 2, None),)
    assert market.engine.skip_ids(1 << 21)
    market.reload()
    market.deposit("ann", "USD", 1)
    market.accept(TRANSFERS[0])
    assert market.engine.funds().sources == (TransferSource("bank", 3, 2), TransferSource("chain", 1, 0))
    assert market.engine.skip_ids(2 << 21)
    assert [source.restored_after for source in market.engine.funds().sources] == [3, 1]


def test_a_disabled_user_changes_nothing(market):
    market.accept(SetUserStatus(UserAction.DISABLE, "ann"))
    before = market.engine.funds()
    assert {market.do(command, ME)[0] for command in COMMANDS} == {"rejected: USER_DISABLED"}
    assert market.engine.funds() == before


@pytest.mark.parametrize("version", range(1, 8))
def test_older_logic_versions_do_not_know_the_commands(new_harness, version):
    harness = new_harness(logic_version=version)
    assert {harness.do(command)[0] for command in COMMANDS} == {"rejected: UNKNOWN_COMMAND"}
    assert harness.engine.funds() == Funds()


@pytest.mark.parametrize("command", [Asset("USD", 2), SetFees(0, 0, owner="ann"), TRANSFERS[0]])
def test_an_engine_with_funds_cannot_return_to_an_older_logic_version(empty, command):
    empty.do(command)
    with pytest.raises(FieldOutOfRangeError, match="logic_version"):
        empty.engine.follow_logic(7)

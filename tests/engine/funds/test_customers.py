"""Customers and their keys, the spellings of owners, and names that pass to another secret."""

from dataclasses import replace

import pytest

from seriatim.engine import (
    Asset,
    BustTrade,
    CustomerAction,
    Deposit,
    FieldOutOfRangeError,
    IssueKey,
    Rejected,
    RevokeKey,
    SetCustomerStatus,
    SetFees,
    SetUserStatus,
    Transfer,
    UserAction,
    Withdraw,
    command_body,
)
from seriatim.engine.customers import ListClient

OPEN, FREEZE, UNFREEZE, CLOSE = (SetCustomerStatus(action, "cy") for action in CustomerAction)
KEY = IssueKey("cy", "ab" * 32)
SESSION, TENANT = 20, "t one"
OLD, NEW = (bytes([0, *[byte] * 15]) for byte in (1, 2))
OLD_AGAIN, NEW_AGAIN = (b"\x01" + each[1:] for each in (OLD, NEW))
"""With a higher count of reuses."""
ROTATED, SUCCESSOR = OLD[:8] + NEW[8:], b"\x80" + NEW[1:]
CLIENT = ListClient("key:dan", TENANT, OLD, gateway=1)


def results(market, *commands) -> list[str | int]:
    """Return each command's reject reason, or the id of its ack."""
    responses = [market.engine.apply(1, command)[0] for command in commands]
    return [each.reason.name if isinstance(each, Rejected) else each.id for each in responses]


def deposit(market, owner: str, amount: int | str = 50, asset: str = "USD") -> str | int:
    return results(market, Deposit(*market.next_transfer(), owner, asset, amount))[0]


def sweep(market, owner: str, amount: int | str = 50, asset: str = "USD") -> str | int:
    return results(market, Transfer(*market.next_transfer(), owner, "venue:operator", asset, amount))[0]


@pytest.fixture
def customer(market):
    """The market, with the customer cy, who has a key, a session and 50 USD."""
    market.accept(OPEN, KEY)
    market.engine.session_opened(SESSION, "cy")
    market.deposit("cy", "USD", 50)
    return market


def test_a_late_repeat_neither_unfreezes_a_customer_nor_revives_a_key(customer):
    revoke = RevokeKey("cy", KEY.key_hash)
    assert results(customer, OPEN, KEY, FREEZE, FREEZE, revoke, revoke) == [1, 1, 0, 1, 0, 1]
    customer.reload()
    assert results(customer, OPEN, KEY, FREEZE) == [1, "INVALID_KEY", 1]


def test_a_frozen_customer_loses_its_orders_and_can_only_receive(customer):
    customer.buy(1, 10, 100, SESSION)
    customer.accept(FREEZE)
    assert (customer.engine.live_orders, customer.buy(2, 1, 100, SESSION)) == (0, ["rejected: CUSTOMER_FROZEN"])
    assert results(customer, Withdraw(*customer.next_transfer(), "cy", "USD", 1)) == ["CUSTOMER_FROZEN"]
    assert (sweep(customer, "user:cy"), deposit(customer, "cy")) == ("CUSTOMER_FROZEN", 0)
    customer.accept(UNFREEZE)
    assert customer.buy(2, 1, 100, SESSION) == ["2 accepted"]


def test_closing_needs_empty_wallets_and_is_final(customer):
    assert (results(customer, CLOSE), sweep(customer, "cy")) == (["CUSTOMER_NOT_EMPTY"], 0)
    assert results(customer, CLOSE, CLOSE, RevokeKey("cy", KEY.key_hash)) == [0, 1, 1]
    customer.accept(SetUserStatus(UserAction.ENABLE, "cy"))
    assert results(customer, OPEN, UNFREEZE, KEY) == ["CUSTOMER_CLOSED"] * 3
    assert (deposit(customer, "cy"), customer.buy(1, 1, 1, SESSION)) == ("INVALID_OWNER", ["rejected: USER_DISABLED"])


def test_a_bust_after_closing_can_be_settled(customer):
    customer.sell(1, 10, 100)
    customer.buy(2, 10, 100, SESSION)
    assert (sweep(customer, "cy", "39.80"), sweep(customer, "cy", 10, "OAK")) == (0, 0)
    customer.accept(CLOSE, BustTrade(1))
    assert (deposit(customer, "cy", 10, "OAK"), sweep(customer, "cy", "10.20"), customer.wallets("cy")) == (0, 0, "")


def test_a_customer_cannot_take_the_name_of_any_other_owner(market):
    market.engine.set_listed("listed", listed=True)
    market.deposit("funded", "USD", 1)
    market.accept(replace(CLIENT, owner="keyed"))
    opened = [replace(OPEN, customer=name) for name in ("ann", "listed", "funded", "keyed", "key:x", "", TENANT)]
    assert results(market, *opened) == ["NAME_IN_USE"] * 4 + ["INVALID_OWNER"] * 3


def test_a_command_that_reaches_nobody_is_rejected(customer):
    commands = replace(FREEZE, customer="cx"), replace(KEY, customer="ann"), RevokeKey("cx", None)
    assert results(customer, *commands, RevokeKey("cy", "cd" * 32)) == ["UNKNOWN_CUSTOMER"] * 3 + ["UNKNOWN_KEY"]
    commands = SetFees(0, 0, owner="cx"), SetUserStatus(UserAction.KILL, "key:nobody")
    assert [deposit(customer, "cx"), *results(customer, *commands)] == ["INVALID_OWNER"] * 3


def test_a_key_has_one_customer_and_a_customer_a_limited_number_of_keys(customer):
    customer.accept(replace(OPEN, customer="di"))
    invalid = (
        replace(KEY, customer="di"),
        replace(KEY, read_only=True),
        IssueKey("cy", "1" * 64, orders_per_second=10**6),
    )
    assert results(customer, *invalid, RevokeKey("di", KEY.key_hash)) == ["INVALID_KEY"] * 3 + ["UNKNOWN_KEY"]
    keys = [IssueKey("cy", f"{number:064x}") for number in range(1, 257)]
    assert results(customer, *keys) == [0] * 255 + ["TOO_MANY_CUSTOMERS"]
    assert results(customer, RevokeKey("cy", None), keys[-1], RevokeKey("cy", None), keys[0]) == [
        0,
        0,
        0,
        "INVALID_KEY",
    ]


def test_an_error_does_not_repeat_a_key_that_was_passed_for_its_hash():
    with pytest.raises(FieldOutOfRangeError, match="key_hash") as raised:
        command_body(IssueKey("cy", "srt_secret"))
    assert "srt_secret" not in str(raised.value)


@pytest.mark.parametrize("name", ["key:dan", "fix:A-VERY-LONG-COMP-ID", "key:zoë b"])
def test_every_command_takes_an_alias_even_before_the_first_logon(market, name):
    assert deposit(market, name) == "INVALID_OWNER"
    market.accept(replace(CLIENT, alias=name), SetFees(0, 0, owner=name), SetUserStatus(UserAction.KILL, name))
    assert (deposit(market, name), sweep(market, name, 20), market.wallets(TENANT)) == (0, 0, "30.00 USD")
    assert [each.owner for each in market.engine.funds().fees] == [TENANT]
    market.reload()
    assert market.engine.set_tenant(SESSION, TENANT)
    assert market.buy(1, 1, 100, SESSION) == ["rejected: KILLED"]


def test_a_retry_keeps_its_result_when_the_alias_has_become_ambiguous(market):
    market.accept(CLIENT, first := Deposit("chain", 1, "key:dan", "USD", 5), replace(CLIENT, owner="ann"))
    assert results(market, first, replace(first, number=2)) == [1, "INVALID_OWNER"]


def test_logic_8_credits_a_spelling_literally_and_those_funds_stay_within_reach(empty):
    market = empty
    market.engine.follow_logic(8)
    market.accept(Asset("USD", 2))
    market.engine.session_opened(SESSION, "fix:real")
    assert [deposit(market, "key:dan"), *results(market, OPEN, CLIENT)] == [0, "UNKNOWN_COMMAND", "UNKNOWN_COMMAND"]
    market.engine.follow_logic(9)
    market.accept(CLIENT, Transfer("chain", 1, "key:dan", "key:dan", "USD", 50))
    market.deposit("fix:real", "USD", 1)
    assert [*map(market.wallets, ("key:dan", TENANT, "fix:real"))] == ["", "50.00 USD", "1.00 USD"]
    with pytest.raises(FieldOutOfRangeError):
        market.engine.follow_logic(8)


@pytest.mark.parametrize("owner", ["dan", TENANT])
@pytest.mark.parametrize(
    ("steps", "is_usable"),
    [
        ([NEW], True),
        ([SUCCESSOR], True),
        ([NEW_AGAIN], False),
        ([OLD_AGAIN, NEW_AGAIN], True),
        (["remove", OLD, NEW_AGAIN], False),
        (["remove", OLD_AGAIN], True),
        (["remove"], False),
        (["remove", OLD], True),
        (["remove", NEW], False),
        (["remove", ROTATED], False),
        (["remove", NEW, NEW, "remove", NEW], False),
        (["remove", NEW, OLD, NEW], False),
        (["remove", NEW, "remove", OLD], True),
        (["remove", NEW, "enable"], True),
        (["remove", NEW, "enable", "remove", OLD], False),
        (["remove", "enable", NEW], True),
        (["remove", "sweep", NEW], False),
        (["restore", NEW], False),
        (["restore", OLD, NEW], True),
        (["restore", ROTATED], True),
    ],
)
def test_only_the_same_secret_or_an_operator_regains_a_removed_owners_funds(market, owner, steps, is_usable):
    def list_with(secret: bytes, *, listed: bool = True) -> None:
        if owner == TENANT:
            market.accept(replace(CLIENT, secret=secret, listed=listed))
        else:
            market.engine.set_listed(owner, listed=listed, secret=secret)

    actions = {
        "remove": lambda: list_with(bytes(16), listed=False),
        "enable": lambda: market.accept(SetUserStatus(UserAction.ENABLE, owner)),
        "sweep": lambda: sweep(market, owner),
        "restore": lambda: market.engine.skip_ids(1_000),
    }
    list_with(OLD)
    market.deposit(owner, "USD", 50)
    for step in steps:
        actions[step]() if step in actions else list_with(step)
    market.reload()
    assert deposit(market, owner) == (0 if is_usable else "INVALID_OWNER")


def test_a_name_without_a_wallet_or_an_order_passes_to_any_secret(market):
    assert results(market, CLIENT, replace(CLIENT, listed=False), replace(CLIENT, secret=NEW)) == [0, 0, 0]


def test_a_user_who_is_listed_under_a_customers_name_locks_it_until_that_user_is_removed(customer):
    for secret in OLD, NEW:
        customer.engine.set_listed("cy", listed=True, secret=secret)
        assert deposit(customer, "cy") == "INVALID_OWNER"
        customer.engine.set_listed("cy", listed=False)
        assert deposit(customer, "cy") == 0
        customer.accept(SetUserStatus(UserAction.ENABLE, "cy"))


def test_after_a_restore_a_new_secret_cannot_receive_the_first_deposit_again(market):
    market.accept(CLIENT)
    market.engine.skip_ids(1_000)
    market.accept(replace(CLIENT, listed=False))  # as a gateway does before it lists a successor
    assert [*results(market, replace(CLIENT, secret=NEW)), deposit(market, "key:dan")] == [1, "INVALID_OWNER"]


@pytest.mark.parametrize("secret", [NEW, NEW_AGAIN, SUCCESSOR], ids=["first", "counted", "successor"])
def test_a_wallet_of_logic_8_goes_to_the_first_secret_unless_its_name_is_reused(empty, secret):
    empty.engine.follow_logic(8)
    empty.accept(Asset("USD", 2))
    empty.deposit(TENANT, "USD", 50)
    empty.engine.follow_logic(9)
    empty.reload()
    assert results(empty, replace(CLIENT, secret=secret)) == [secret != NEW]


def test_a_successor_is_locked_if_the_log_has_lost_its_predecessor(market):
    listing = replace(CLIENT, secret=SUCCESSOR)
    assert [*results(market, listing, listing), deposit(market, "key:dan")] == [1, 1, "INVALID_OWNER"]


def test_the_removal_of_an_outdated_secret_does_not_undo_a_rotation(market):
    market.accept(CLIENT, replace(CLIENT, secret=ROTATED), replace(CLIENT, listed=False))
    assert deposit(market, "key:dan") == 0


def test_a_reused_name_is_locked_for_the_funds_of_its_tenants(market):
    market.engine.set_listed("broker", listed=True, secret=OLD)
    market.engine.session_opened(SESSION, "broker")
    assert market.engine.set_tenant(SESSION, TENANT)
    market.deposit(TENANT, "USD", 50)
    market.engine.set_listed("broker", listed=False)
    market.engine.set_listed("broker", listed=True, secret=NEW)
    assert deposit(market, "broker") == "INVALID_OWNER"


def test_customer_commands_take_every_spelling(customer):
    commands = OPEN, KEY, FREEZE, RevokeKey("cy", None)
    assert results(customer, *(replace(each, customer="user:cy") for each in commands)) == [1, 1, 0, 0]

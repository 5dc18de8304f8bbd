"""Both engines agree on random changes of customers, keys and credentials amid trading."""

import random
from collections.abc import Iterator
from itertools import count, islice

import pytest

from seriatim.engine import (
    Asset,
    BustTrade,
    CustomerAction,
    Deposit,
    IssueKey,
    MassCancel,
    NewOrder,
    Rejected,
    RevokeKey,
    SetCustomerStatus,
    SetFees,
    SetUserStatus,
    Side,
    Transfer,
    UserAction,
    Withdraw,
    command_body,
)
from seriatim.engine.customers import ListClient
from tests.engine.differential import DifferentialChecker
from tests.engine.funds.funded_harness import MARKET
from tests.engine.random_steps import Listed, Opened, Restore, Step, Tenant

USERS, TENANTS, ALIASES = ["ann", "ben", "cy", "di"], ["t one", "t two"], ["key:a", "fix:b", "key:rather a long name"]
NAMES = [*USERS * 3, *TENANTS, *ALIASES, "user:ann", "user:key:a", "venue:fees", "venue:x", "tenant:x", "key:", ""]
DIGEST_PARTS = (0, 1, 1), (0, 1, 2), (0, 2, 2), (1, 2, 2), (128, 3, 3)
SECRETS = [bytes([first, *[holder] * 7, *[hashed] * 8]) for first, holder, hashed in DIGEST_PARTS]
REASONS = "UNKNOWN_CUSTOMER CUSTOMER_CLOSED CUSTOMER_FROZEN CUSTOMER_NOT_EMPTY NAME_IN_USE INVALID_KEY UNKNOWN_KEY"


def customer_steps(rng: random.Random, checker: DifferentialChecker) -> Iterator[Step]:
    pick, numbers = rng.choice, count(1)
    opened = [SetCustomerStatus(CustomerAction.OPEN, name) for name in USERS[: pick([0, 2, 3, 3])]]
    opened += [SetCustomerStatus(CustomerAction.CLOSE, "cy")] * pick([0, 1])
    yield from (Step(each, 1) for each in (Asset("OAK", 0), Asset("USD", 2), MARKET, *opened))
    for cl_ord_id in count(1):
        name, key, asset, state = pick(NAMES), pick("123456") * 64, pick(["OAK", "USD"]), checker.state()
        change = pick(
            [
                SetCustomerStatus(pick([*CustomerAction, CustomerAction.UNFREEZE, 9]), name),
                IssueKey(name, key, read_only=rng.random() < 0.1),
                RevokeKey(name, pick([key, key, None])),
                ListClient(
                    pick([*ALIASES, name]), pick([*TENANTS, name]), pick([*SECRETS, bytes(16)]), 1, rng.random() < 0.6
                ),
                SetUserStatus(pick([*UserAction, *[UserAction.ENABLE] * 3]), name),
                SetFees(*pick([(0, 0), (None, None)]), owner=name),
            ]
        )
        damaged = bytearray(command_body(change))
        damaged[rng.randrange(len(damaged))] = pick([0, 2, 32, 200])
        yield Step(pick([*[change] * 9, bytes(damaged)]), 1)
        kind, *owners = pick([(Deposit, name), (Transfer, name, pick(NAMES)), (Withdraw, name)])
        if rng.random() < 0.5:
            yield Step(kind("bank", next(numbers), *owners, asset, 5), 1)
        order = NewOrder(cl_ord_id, pick([1, 1, 2]), pick([Side.BUY, Side.SELL]), 2, 100)
        listed = pick([Listed(pick(USERS), True, pick(SECRETS)), Listed(pick(USERS), False)])
        rare = Restore(max(state.last_order_id, state.last_trade_id) + 1), Tenant(pick(TENANTS), False), listed, listed
        usual = Opened(pick([*USERS * 4, "key:a"])), order, order, MassCancel(), BustTrade(state.last_trade_id)
        yield Step(pick([*usual, pick(rare)]), rng.randrange(5, 10))


@pytest.mark.parametrize("rounds", [6, pytest.param(150, marks=pytest.mark.system)])
def test_the_engines_agree_on_customers_and_credentials(rounds: int):
    reasons = set()
    for seed in range(rounds):
        checker = DifferentialChecker(compare_every=20, save_every=40)
        for step in islice(customer_steps(random.Random(seed), checker), 400):
            reasons |= {event.reason.name for event in checker.run_ahead(step) if isinstance(event, Rejected)}
            assert checker.catch_up() is None, f"seed {seed}: {step}"
    assert set(REASONS.split()) - reasons == set()

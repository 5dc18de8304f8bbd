"""A full venue closes an unused wallet for each new one."""

import random
from collections import Counter
from typing import Any

import pytest

from seriatim.engine import (
    Asset,
    BustTrade,
    Command,
    Deposit,
    Engine,
    MassCancel,
    NewOrder,
    OrdType,
    Rejected,
    ReplaceOrder,
    SetFees,
    SetPhase,
    SettleWithdrawal,
    Side,
    TradingPhase,
    Transfer,
    Withdraw,
)
from seriatim.engine.amounts import from_units
from seriatim.engine.reference import ReferenceEngine
from seriatim.engine.state.engine_state import EngineState
from seriatim.engine.state.funds import Source
from tests.engine.differential import DifferentialChecker
from tests.engine.funds.funded_harness import MARKET, NO_FUNDS, FundedHarness
from tests.engine.harness import IOC
from tests.engine.random_steps import Opened, Step

FULL = ["rejected: TOO_MANY_WALLETS"]


def limit_wallets(engine: Engine | ReferenceEngine, count: int | None = None) -> None:
    """Lower the capacity, by default to the wallets that are open."""
    count = count or len(engine.funds().balances)
    if isinstance(engine, Engine):
        engine._engine.limit_wallets(count)
    else:
        engine._state.funds.wallets_max = count


def assets_of(market: FundedHarness, owner: str) -> list[str]:
    return [each.asset for each in market.engine.funds().balances if each.owner == owner]


def admits(market: FundedHarness, owner: str) -> bool:
    return market.do(Deposit(*market.next_transfer(), owner, "USD", 1)) != FULL


@pytest.mark.parametrize("logic_version", [8])
def test_a_wallet_that_logic_8_left_empty_is_listed_until_a_newcomer_needs_it(market):
    market.buy(1, 1, 100, time_in_force=IOC)
    market.reload()
    market.engine.follow_logic(9)
    limit_wallets(market.engine)
    assert market.do(Asset("ETH", 18)) == FULL
    assert assets_of(market, "ann") == ["OAK", "USD"]
    assert [admits(market, "cat"), admits(market, "dan")] == [True, False]
    assert assets_of(market, "ann") == ["USD"]
    assert len(market.engine.funds().assets) == 2


@pytest.mark.parametrize("terms", [{"price": 100}, {"stop_price": 100}])
def test_a_live_order_keeps_both_of_its_wallets(market, terms: dict[str, Any]):
    market.buy(1, 1, **terms)
    market.reload()
    limit_wallets(market.engine)
    assert not admits(market, "cat")
    market.cancel(1)
    assert admits(market, "cat")
    assert market.sell(2, 1, 100, session=7) == NO_FUNDS, "the slot of ann's OAK now has cat's money"


def test_a_pending_withdrawal_keeps_a_wallet_that_a_bust_has_emptied(market):
    market.cross()
    market.accept(Withdraw("chain", 1, "ann", "OAK", 10), BustTrade(1))
    market.reload()
    limit_wallets(market.engine)
    assert [admits(market, "cat"), admits(market, "dan")] == [True, False]
    market.accept(SettleWithdrawal("chain", 2, 1, paid=False))
    assert admits(market, "dan")


def test_a_bust_reopens_the_wallets_of_an_owner_who_has_none_left(market):
    market.cross(100, 10)
    market.accept(Transfer("desk", 1, "bob", "ann", "USD", "9.90"))
    limit_wallets(market.engine)
    assert [admits(market, "cat"), admits(market, "dan"), assets_of(market, "bob")] == [True, True, []]
    assert market.do(BustTrade(1)) == FULL
    market.reload()
    market.accept(BustTrade(1))
    assert [market.wallets("bob"), market.wallets("cat")] == ["100 OAK, -9.90 USD", "1.00 USD"]


def churn(rng: random.Random, state: EngineState, session: int) -> Command:
    """Draw a command that tends to open or to empty a wallet."""
    funds, owner, account = state.funds, state.user(session), rng.choice([0, 0, 1])
    number = "bank", funds.sources.get("bank", Source()).last_number + 1
    side, order_id = rng.choice([Side.BUY, Side.SELL]), state.last_order_id + 1
    wallet, units = rng.choice(sorted(funds.totals.items())[:-2])
    total = wallet.asset, from_units(abs(units), funds.assets[wallet.asset]), wallet.account
    live = rng.choice([cl_ord_id for sender, cl_ord_id in state.live if sender == session] or [1])
    return rng.choice(
        [
            *[NewOrder(order_id, 1, side, rng.randint(1, 2), 100, account=account)] * 6,
            *[Deposit(*number, owner, rng.choice(["OAK", "USD"]), 2, account)] * 2,
            *[Transfer(*number, wallet.owner, "venue fees", *total)] * 2,
            NewOrder(order_id, 1, side, 1, None, OrdType.STOP, account=account, stop_price=rng.choice([100, 101])),
            ReplaceOrder(live, live, rng.randint(99, 101), 2),
            (Withdraw if units > 0 else Deposit)(*number, wallet.owner, *total),
            SettleWithdrawal(*number, min(funds.withdrawals, default=number)[1], paid=True),
            BustTrade(max(state.last_trade_id - rng.randint(0, 8), 0)),
            SetFees(0, rng.choice(["0", "0.03"]), owner=owner),
            SetPhase(rng.choice([TradingPhase.CONTINUOUS] * 3 + [TradingPhase.OPENING_AUCTION])),
            MassCancel(),
        ]
    )


@pytest.mark.parametrize("steps", [1_500, pytest.param(30_000, marks=pytest.mark.system)])
def test_the_engines_agree_in_a_full_venue(steps: int):
    rng, checker, seen = random.Random(1), DifferentialChecker(compare_every=10, save_every=300), Counter[str]()
    setup = [Step(Opened(f"u{session}"), session) for session in (7, 8, 9)]
    assert not any(map(checker.step, setup + [Step(each, 1) for each in (Asset("OAK", 0), Asset("USD", 2), MARKET)]))
    for _ in range(steps):
        for engine in checker.subject, checker.reference:
            limit_wallets(engine, 13)
        before, session = set(checker.state().funds.totals), rng.choice([7, 8, 9])
        events = checker.run_ahead(Step(command := churn(rng, checker.state(), session), session))
        assert checker.catch_up() is None
        seen.update(event.reason.name for event in events if isinstance(event, Rejected))
        seen.update(type(command).__name__ for _ in before - checker.state().funds.totals.keys())
    assert {"TOO_MANY_WALLETS", "NewOrder", "Deposit", "BustTrade"} <= seen.keys()

"""A bust cancels the orders that its parties can no longer pay for."""

from dataclasses import replace

import pytest

from seriatim.engine import BustTrade, SettleWithdrawal, TradingPhase, Withdraw
from tests.engine.funds.funded_harness import MARKET, FundedHarness
from tests.engine.harness import ME, OTHER, summarize


def cancelled_by_bust(market: FundedHarness) -> list[int]:
    busted, *cancels = market.do(BustTrade(1))
    assert busted.endswith("busted")
    assert all(each.endswith("INSUFFICIENT_FUNDS") for each in cancels)
    return [int(each.split()[0]) for each in cancels]


def test_both_parties_lose_their_uncovered_orders_of_every_kind_in_every_book(market):
    market.accept(replace(MARKET, terms=replace(MARKET.terms, id=2, symbol="OAK2")))
    market.cross()
    market.phase(TradingPhase.OPENING_AUCTION, 2)
    market.sell(1, 4, 200, ME, display_quantity=1)
    market.buy(2, 1, 50, OTHER)
    market.sell(3, 1, None, ME, stop_price=10)
    market.buy(4, 1, 300, OTHER, stop_price=300)
    market.sell(5, 1, 100, ME, instrument=2)
    market.buy(6, 1, 100, ME, instrument=2)
    market.sell(7, 1, 400, OTHER)
    assert market.engine.set_tenant(ME, "t one"), "its orders keep ann's wallets"
    assert cancelled_by_bust(market) == [1, 2, 3, 4, 5]
    assert market.phase(TradingPhase.CONTINUOUS, 2) == ["instrument 2: CONTINUOUS"]
    assert [market.wallets("ann"), market.wallets("bob")] == ["100.00 USD (1.05)", "100 OAK (1)"]


def test_withdrawals_are_covered_first_and_then_the_oldest_orders_that_fit(market):
    market.deposit("ann", "OAK", 6)
    market.cross()
    for cl_ord_id, quantity in enumerate([3, 3, 2, 1], 1):
        market.sell(cl_ord_id, quantity, 200, ME)
    market.accept(Withdraw("chain", 1, "ann", "OAK", 1))
    assert cancelled_by_bust(market) == [2, 4]


def test_an_uncovered_withdrawal_can_be_settled_because_it_may_have_been_paid(market):
    market.cross()
    market.accept(Withdraw("chain", 1, "ann", "OAK", 4), BustTrade(1), SettleWithdrawal("chain", 2, 1, paid=True))
    assert market.wallets("ann") == "-4 OAK, 100.00 USD"
    assert market.do(Withdraw("chain", 3, "ann", "USD", 1)) == ["rejected: OWNER_IN_DEFICIT"]


def test_more_orders_than_a_frame_has_steps_are_cancelled_at_once(market):
    market.cross()
    for cl_ord_id in range(1, 261):
        market.buy(cl_ord_id, 1, 1, OTHER)
    assert len(cancelled_by_bust(market)) == 260


@pytest.mark.parametrize("logic_version", [8])
def test_logic_8_keeps_uncovered_orders_until_the_upgrade(market):
    market.cross()
    market.sell(1, 10, 200, ME)
    assert cancelled_by_bust(market) == market.engine.follow_logic(8) == []
    market.reload()
    assert list(map(summarize, market.engine.follow_logic(9))) == ["1 cancelled 10: INSUFFICIENT_FUNDS"]

"""Fees, rebates, busts and amendments, and amounts at the limits."""

from dataclasses import replace
from decimal import Decimal

import pytest

from seriatim.engine import (
    AmendInstrument,
    Asset,
    BustTrade,
    DelistInstrument,
    FundedInstrument,
    Instrument,
    ReportTrade,
    SetFees,
    SettleWithdrawal,
    Transfer,
    Withdraw,
)
from seriatim.engine.funds import effective_fees
from tests.engine.funds.funded_harness import MARKET, NO_FUNDS
from tests.engine.harness import ME


def test_the_most_specific_rate_applies_up_to_the_cap(market):
    for command, fee in [
        (SetFees(0, "0.03", 1), "0.30"),
        (SetFees(0, "0.1", owner="ann"), "0.50"),
        (SetFees(0, 0, 1, "ann"), "0.00"),
        (SetFees(None, None, 1, "ann"), "0.50"),
        (SetFees(None, None, owner="ann"), "0.30"),
        (SetFees(0, 0, owner=""), "0.30"),
    ]:
        market.accept(command)
        assert market.cross() == (fee, "0.00")
        assert list(effective_fees(market.engine.funds(), "ann")) == [(MARKET.terms, 0, Decimal(fee) / 10)]
    market.accept(DelistInstrument(1))
    assert list(effective_fees(market.engine.funds(), "ann")) == []


def test_a_tenant_does_not_inherit_its_users_rates(market):
    market.accept(SetFees(0, 0, owner="ann"))
    market.engine.set_tenant(ME, "t one")
    market.deposit("t one", "USD", 11)
    assert market.cross() == ("0.20", "0.10")


@pytest.mark.parametrize("change", [SetFees("0.05", "0.05", 1), replace(MARKET, maker_fee="0.05")])
def test_a_resting_order_survives_a_rise_to_the_cap_and_can_pay_it(market, change):
    market.buy(1, 4, 2381)
    market.accept(change)
    market.sell(2, 4)
    assert market.wallets("ann") == "4 OAK"


def test_fees_round_toward_zero_and_a_rebate_is_at_most_the_takers_fee(market):
    market.accept(SetFees("-0.01", "0.02", 1))
    assert market.cross(1, 199) == ("0.03", "-0.01")
    assert market.cross(1, 49) == ("0.00", "0.00")
    market.accept(SetFees(0, "0.004", owner="ann"))
    assert market.cross() == ("0.04", "-0.04")
    assert (market.wallets("bob"), market.wallets("venue fees")) == ("88 OAK, 12.53 USD", "0.02 USD")


def test_a_bust_reverses_the_original_amounts_whatever_has_changed(market):
    market.accept(SetFees("-0.01", "0.02", 1))
    market.cross()
    market.accept(FundedInstrument(MARKET.terms, "OAK", "USD"))
    market.accept(AmendInstrument(1, Instrument(2, "OAK", Decimal(1), Decimal(5))), DelistInstrument(2))
    market.engine.set_tenant(ME, "t one")
    market.reload()
    market.accept(BustTrade(1))
    assert market.fees == [("0.20", "-0.10")]
    assert list(map(market.wallets, ("ann", "bob", "venue fees"))) == ["100.00 USD", "100 OAK", ""]


def test_unfunded_and_reported_trades_and_their_busts_move_nothing(market):
    before = market.engine.funds().balances
    market.define(2)
    market.sell(1, 1000, 100, instrument=2)
    market.buy(2, 1000, 100, instrument=2)
    funding = replace(MARKET, terms=market.engine.instrument(2))
    for command in funding, ReportTrade(1, 100, 5), BustTrade(1), BustTrade(2):
        market.accept(command)
        assert (market.fees, market.engine.funds().balances) == ([], before)
    market.define(2)
    assert market.buy(2, 1000, 100, instrument=2) == NO_FUNDS


@pytest.mark.parametrize("logic_version", [8], ids=["which keeps uncovered orders"])
def test_a_deficit_blocks_new_spending_and_payouts_until_it_is_covered(market):
    market.cross()
    market.sell(1, 6, 500, ME)
    market.accept(Withdraw("chain", 1, "ann", "OAK", 4), BustTrade(1))
    assert market.wallets("ann") == "0 OAK (10), 100.00 USD"
    assert market.sell(2, 1, 500, ME) == market.replace(1, 7, 500) == NO_FUNDS
    assert market.replace(1, 6, 600) == ["1 replaced, 6 @ 600, priority lost"]
    assert market.do(Withdraw("chain", 2, "ann", "USD", 1)) == ["rejected: OWNER_IN_DEFICIT"]
    market.accept(Transfer("chain", 3, "ann", "ann", "USD", 1, to_account=3), SettleWithdrawal("chain", 4, 1, True))
    assert market.do(Transfer("chain", 5, "ann", "bob", "USD", 1, account=3)) == ["rejected: OWNER_IN_DEFICIT"]
    assert market.wallets("ann") == "-4 OAK (6), 99.00 USD"
    market.cross()
    market.accept(Withdraw("chain", 6, "ann", "USD", 1))


def test_a_bust_is_rejected_if_a_deficit_would_exceed_the_maximum_supply(empty):
    terms = Instrument(1, "OAK", Decimal("1E-18"), Decimal("1E+18"))
    empty.accept(Asset("OAK", 0), Asset("USD", 0), FundedInstrument(terms, "OAK", "USD"))
    empty.deposit("ann", "USD", 2)
    empty.deposit("bob", "OAK", 10**18)
    for _ in range(2):
        empty.cross(1, 1)
        empty.accept(Transfer(*empty.next_transfer(), "ann", "bob", "OAK", 10**18))
    empty.accept(BustTrade(1))
    assert empty.do(BustTrade(2)) == ["rejected: SUPPLY_EXCEEDED"]
    assert empty.wallets("bob") == f"{2 * 10**18} OAK, 1 USD"
    assert empty.sell(1, 2, 1) == NO_FUNDS
    empty.accept(Transfer(*empty.next_transfer(), "bob", "ann", "OAK", 10**18), BustTrade(2))


def test_a_successor_inherits_assets_cap_and_rates_and_a_delisting_drops_owners_rates(market):
    successor = Instrument(2, "ELM", Decimal("0.002"), Decimal(5))
    market.accept(SetFees(0, "0.04", 1, "ann"), AmendInstrument(1, successor))
    funds = market.engine.funds()
    assert (funds.instruments, funds.retired) == ((MARKET, replace(MARKET, terms=successor)), {1})
    assert funds.fees == (SetFees(0, "0.04", 2, "ann"),)
    assert market.cross(2, 500, instrument=2) == ("0.40", "0.10")
    assert market.wallets("ann") == "10 OAK, 89.60 USD"
    market.accept(DelistInstrument(2))
    assert market.engine.funds().fees == ()


@pytest.mark.parametrize(("decimals", "supply"), [(0, 10**18), (8, 10**18), (18, 10**14)])
@pytest.mark.parametrize("size", ["unit", "supply"])
def test_the_largest_orders_trade_exactly_or_are_rejected(empty, decimals, supply, size):
    lot = Decimal(f"1E-{decimals}") if size == "unit" else Decimal(supply // 10)
    funded = FundedInstrument(Instrument(1, "A", Decimal(1), lot), "A", "B", "-0.000001", "0.1")
    empty.accept(Asset("A", decimals), Asset("B", decimals), funded)
    empty.deposit("bob", "A", supply)
    empty.deposit("ann", "B", supply)
    if size == "supply" or decimals == 0:
        assert empty.sell(1, 10**12 if size == "unit" else 10, 10**12) == ["1 accepted"]
        assert empty.buy(2, 10**12, 10**12) == empty.buy(2, 10**12) == NO_FUNDS
        empty.buy(2, 1, 1)
        assert empty.replace(2, 10**12, 10**12) == NO_FUNDS
    else:
        fees = tuple(map(Decimal, empty.cross(10**12, 10**12)))
        assert fees == (10 ** (23 - decimals), -(10 ** (18 - decimals)))


def test_amounts_of_32_digits_are_exact(empty):
    terms = Instrument(1, "ETH", Decimal("1E-3"), Decimal("1E-8"))
    empty.accept(Asset("ETH", 8), Asset("DAI", 18), FundedInstrument(terms, "ETH", "DAI", "-0.000001", "0.099999"))
    empty.deposit("bob", "ETH", 10_000)
    empty.deposit("ann", "DAI", "99999999999999.999999999999999999")
    # The value is 9999999999980.00000000001.
    fees = empty.cross(10**12 - 1, 10**12 - 1)
    assert fees == ("999989999998.000020000000999990", "-9999999.999980000000000010")
    assert empty.wallets("ann") == "89000010000021.999979999989000009 DAI, 9999.99999999 ETH"
    assert empty.engine.funds().balances[0].available == Decimal("89000010000021.999979999989000009")

"""Each table of the funds at its limit."""

from dataclasses import replace

import pytest

from seriatim.engine import Asset, Deposit, Engine, SetFees, SettleWithdrawal, Transfer, Withdraw, command_body
from seriatim.engine.reference import ReferenceEngine
from seriatim.engine.state.funds import Wallet
from tests.engine.engines import ENGINES
from tests.engine.funds.funded_harness import MARKET, FundedHarness

pytestmark = pytest.mark.system


def test_a_retry_older_than_4096_transfers_is_rejected(market):
    deposits = [Deposit("chain", number, "cat", "OAK", 1) for number in range(1, 4_098)]
    market.accept(*deposits)
    market.reload()
    assert market.do(deposits[0]) + market.do(deposits[1]) == ["rejected: TRANSFER_TOO_OLD", "done: 163 for 1"]
    assert market.wallets("cat") == "4097 OAK"


def test_assets_and_sources_are_limited(empty):
    empty.accept(*(Asset(f"A{number}", 0) for number in range(4_096)), Asset("A0", 0))
    assert empty.do(Asset("B", 0)) == ["rejected: INVALID_ASSET"]
    empty.accept(*(Deposit(f"s{number}", 1, "", "A0", 1) for number in range(256)), Deposit("s0", 2, "", "A0", 1))
    assert empty.do(Deposit("more", 1, "", "A0", 1)) == ["rejected: INVALID_SOURCE"]


@pytest.mark.soak
def test_owners_rates_and_pending_withdrawals_are_limited():
    full = FundedHarness(Engine(logic_version=8))
    full.accept(Asset("USD", 2))
    full.deposit("", "USD", 70_000)
    for number in range(1, 65_537):
        full.accept(SetFees(0, 0, owner=f"u{number}"), Withdraw("chain", number, "", "USD", 1))
    for kind in ENGINES:
        harness = FundedHarness(kind.load(full.engine.snapshot()))
        assert harness.do(SetFees(0, 0, owner="ann")) == ["rejected: INVALID_FEES"]
        harness.accept(SetFees(0, "0.1", owner="u1"), SetFees(None, None, owner="u1"), SetFees(0, 0, owner="ann"))
        assert harness.do(Withdraw("chain", 65_537, "", "USD", 1)) == ["rejected: TOO_MANY_WITHDRAWALS"]
        harness.accept(SettleWithdrawal("chain", 65_538, 1, paid=True), Withdraw("chain", 65_539, "", "USD", 1))
        harness.engine.follow_logic(9)
        harness.accept(SetFees(0, 0, owner="bob"), Withdraw("chain", 65_540, "", "USD", 1))


def open_wallets(engine: Engine | ReferenceEngine, count: int) -> None:
    """Open wallets without the cost of encoding a command and decoding an event for each."""
    if isinstance(engine, ReferenceEngine):
        engine._state.funds.totals |= {Wallet("cat", account, "USD"): 0 for account in range(count)}
        return
    body = bytearray(command_body(Deposit("chain", 1, "cat", "USD", 1)))
    for number in range(1, count + 1):
        body[24:28] = body[64:68] = number.to_bytes(4, "little")  # the number and the account
        engine._engine.execute(1, bytes(body))


@pytest.mark.parametrize("kind", ENGINES)
def test_wallets_are_limited_in_logic_8_even_if_empty(kind):
    harness, full = FundedHarness(kind(logic_version=8)), ["rejected: TOO_MANY_WALLETS"]
    harness.accept(Asset("OAK", 0), Asset("USD", 2), MARKET)
    harness.deposit("ann", "USD", 100)
    harness.deposit("bob", "OAK", 100)
    open_wallets(harness.engine, 2**20 - 7)
    assert harness.do(Asset("ETH", 18)) == full
    assert harness.buy(1, 1, 100) == ["1 accepted"]
    assert harness.sell(2, 1, 100) == full
    transfer = Transfer("desk", 1, "bob", "dan", "OAK", 1)
    assert harness.do(transfer) == harness.do(Deposit("desk", 2, "dan", "OAK", 1)) == full
    harness.accept(replace(transfer, number=3, to_owner="ann"), Asset("USD", 2))
    harness.accept(Transfer("desk", 4, "ann", "bob", "OAK", 1))
    harness.cancel(1)
    assert harness.do(Deposit("desk", 5, "dan", "OAK", 1)) == full
    harness.engine.follow_logic(9)
    harness.deposit("dan", "OAK", 1)

"""Funds in a user's test: blocking, in virtual time, and in a backtest."""

from collections.abc import Iterable
from decimal import Decimal
from pathlib import Path

import pytest

from seriatim import AsyncClient, Client, backtest
from seriatim.engine import (
    Asset,
    Balance,
    BustTrade,
    Deposit,
    Filled,
    FundedInstrument,
    Funds,
    Instrument,
    NewOrder,
    Side,
    Withdraw,
)
from seriatim.errors import NoRecorder
from seriatim.simulator import SimulatedVenue
from tests.dataset.recorded_markets import record

BUYER, SELLER = 1, 2
MARKET = Instrument(20, "BTC/USD", tick_size=Decimal(1), lot_size=Decimal("0.01"))
SETUP = (
    Asset("USD", 2),
    Asset("BTC", 8),
    FundedInstrument(MARKET, "BTC", "USD", maker_fee=Decimal("-0.001"), taker_fee=Decimal("0.002")),
    Deposit("bank", 1, "", "USD", Decimal(1_000), BUYER),
    Deposit("bank", 2, "", "BTC", Decimal(1), SELLER),
    NewOrder(1, MARKET.id, Side.SELL, 3, 67_000, account=SELLER),
)
BUY = NewOrder(2, MARKET.id, Side.BUY, 1, 67_000, account=BUYER)
AFTER_THE_TRADE = {
    (BUYER, "BTC"): (Decimal("0.01"), 0),
    (BUYER, "USD"): (Decimal("328.66"), 0),
    (SELLER, "BTC"): (Decimal("0.99"), Decimal("0.02")),
    (SELLER, "USD"): (Decimal("670.67"), 0),
}


def wallets(balances: Iterable[Balance]) -> dict[tuple[int, str], tuple[Decimal, Decimal]]:
    return {(each.account, each.asset): (each.total, each.held) for each in balances}


async def trade() -> None:
    async with AsyncClient() as client:
        assert await client.balances() == ()
        for command in (*SETUP, BUY):
            await client.call(command)
        assert wallets(await client.balances()) == AFTER_THE_TRADE
        funds = await client.funds()
    assert [each.total for each in funds.balances if each.owner == "venue fees"] == [0, Decimal("0.67")]
    with Client() as blocking:
        assert blocking.funds() == funds


@pytest.mark.parametrize("nodes", [1, 3])
def test_a_trade_settles_once_and_its_fees_arrive_despite_a_crash(nodes: int):
    with SimulatedVenue(1, nodes=nodes) as venue:
        client = venue.client()
        assert client.funds() == Funds()
        for command in (*SETUP, BUY):
            client.submit(command)
        venue.crash()
        venue.check()
        fills = [event for event in client.poll().typed() if isinstance(event, Filled)]
        assert [(fill.cl_ord_id, fill.fee) for fill in fills] == [(1, Decimal("-0.67")), (2, Decimal("1.34"))]
        venue.client().call(Deposit("bank", 1, "", "USD", Decimal("1000.000"), BUYER))
        assert wallets(client.balances()) == AFTER_THE_TRADE
        client.call(Withdraw("bank", 3, "", "USD", Decimal(600), SELLER))
        client.call(BustTrade(fills[0].trade_id))
        assert wallets(client.balances())[SELLER, "USD"] == (0, 600)
        venue.check()
        assert venue.outcome.exercised["deficits"] == 1  # only the checker counts these


def test_balances_wait_for_what_a_relaxed_node_has_acknowledged_to_another_client():
    with SimulatedVenue(1, faults=(), durability="relaxed") as venue:
        treasury, trader = venue.client(), venue.client(on_behalf_of="ann")
        treasury.call(Asset("USD", 2))
        for number in range(1, 30):
            treasury.call(Deposit("bank", number, "ann", "USD", Decimal(1)))
            assert wallets(trader.balances()) == {(0, "USD"): (number, 0)}
        assert treasury.balances() == ()
        assert treasury.funds().owners["ann"] == ("ann", "")
        assert trader.funds().balances == trader.balances()
        venue.stop_recorder()
        with pytest.raises(NoRecorder):
            trader.balances()


@pytest.mark.seriatim(nodes=3, seeds=2)
async def test_a_program_in_virtual_time_reads_its_funds(simulated_venue: SimulatedVenue):
    await trade()
    simulated_venue.check()


def test_a_backtest_can_fund_a_market_of_its_own(tmp_path: Path):
    finished = []

    async def program() -> None:
        await trade()
        finished.append(True)

    backtest(record(tmp_path, []), program, order_latency_s=0.01, market_data_latency_s=1)
    assert finished

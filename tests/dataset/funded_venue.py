"""A journal with funds, and an account of its wallets that shares no code with the engines."""

import random
from collections import defaultdict
from collections.abc import Iterable
from decimal import Decimal
from fractions import Fraction
from pathlib import Path
from typing import Any

from seriatim.dataset.journal import Journal
from seriatim.dataset.sql import run_query
from seriatim.engine import (
    Asset,
    BustTrade,
    Deposit,
    FundedInstrument,
    Instrument,
    NewOrder,
    SetPhase,
    Side,
    TradingPhase,
)
from seriatim.schemas import Roles
from tests.dataset.written_venue import OPERATOR, WrittenVenue

Totals = dict[tuple[str, int, str], Fraction]
"""The wallets that are not empty, by owner, account and asset."""

ROLES = Roles.TRADE | Roles.ADMINISTER | Roles.TREASURY
ALICE, BOB = 2, 3
USERS = {OPERATOR: "", ALICE: "alice", BOB: "bob"}
DECIMALS = {"JPY": 0, "BTC": 8, "ETH": 18, "AAPL": 0, "USD": 4}
MARKETS = (
    FundedInstrument(Instrument(1, "BTC/JPY", Decimal(1000), Decimal("0.001")), "BTC", "JPY", "-0.001", "0.0025"),
    FundedInstrument(Instrument(2, "BTC/ETH", Decimal("7e-9"), Decimal("1e-8")), "BTC", "ETH", "0.000333", "0.000777"),
    FundedInstrument(Instrument(3, "ETH/BTC", Decimal("1e-5"), Decimal("0.001")), "ETH", "BTC", "0", "0.01"),
)
AMPLE = {"JPY": "100000000000000001", "BTC": "1000000.00000001", "ETH": "10000000000000.000000000000000001"}
WALLETS = [(user, account, asset) for user in USERS.values() for account in (0, 7) for asset in AMPLE]
DEPOSITS = [
    Deposit("bank", number, user, asset, AMPLE[asset], account)
    for number, (user, account, asset) in enumerate(WALLETS, 1)
]
SUMS = "SELECT owner, account, asset, sum(amount) AS total FROM postings GROUP BY ALL"


def open_markets(venue: WrittenVenue, markets: Iterable[FundedInstrument | Instrument] = MARKETS) -> None:
    for session, user in USERS.items():
        venue.log_on(session, user, roles=ROLES)
    for command in (*(Asset(*each) for each in DECIMALS.items()), *markets):
        venue.send(OPERATOR, command)


def write_funded_venue(folder: Path, markets: Iterable[FundedInstrument | Instrument] = MARKETS) -> Path:
    """Write two equally long epochs of random orders, with auctions and busts. The second retries the deposits."""
    rng, venue = random.Random(1), WrittenVenue(folder)
    for _ in range(2):
        with venue.epoch():
            open_markets(venue, markets)
            for deposit in DEPOSITS:
                venue.send(OPERATOR, deposit)
            for phase in TradingPhase.OPENING_AUCTION, TradingPhase.CONTINUOUS:
                venue.send(OPERATOR, SetPhase(phase))
                for _ in range(60):
                    terms = rng.choice((Side.BUY, Side.SELL)), rng.randint(1, 99), rng.randint(9_995, 10_005)
                    order = NewOrder(venue.seq, rng.randint(1, 3), *terms, account=rng.choice((0, 7)))
                    venue.send(rng.choice(list(USERS)), order)
                venue.end_block()
            for trade_id in rng.sample(range(1, 50), 8):
                venue.send(OPERATOR, BustTrade(trade_id))
    return folder


def totals_of(rows: Iterable[dict[str, Any]]) -> Totals:
    totals = {(row["owner"], int(row["account"]), row["asset"]): Fraction(row["total"]) for row in rows}
    return {wallet: total for wallet, total in totals.items() if total}


def summed_postings(journal: Journal) -> Totals:
    with run_query(journal.source, SUMS) as result:
        assert result is not None
        return totals_of(result.read_all().to_pylist())


def final_balances(journal: Journal) -> Totals:
    return totals_of(each._asdict() for each in journal.at().balances())


def recomputed(journal: Journal, markets: Iterable[FundedInstrument], deposits: Iterable[Deposit]) -> Totals:
    """Settle the trades by their prices and quantities, and assert that their fee columns agree."""
    totals: Totals = defaultdict(Fraction)
    by_id, aggressors = {market.terms.id: market for market in markets}, {}
    for deposit in deposits:
        totals[deposit.owner or "operator", deposit.account, deposit.asset] += Fraction(deposit.amount)
        totals["venue external", 0, deposit.asset] -= Fraction(deposit.amount)
    for trade in journal.trades.to_arrow().to_pylist():
        if trade["reported"]:
            assert (trade["buy_fee"], trade["sell_fee"], trade["fee_asset"]) == (None, None, None)
            continue
        market, quantity = by_id[trade["instrument"]], Fraction(trade["quantity"])
        value, units = quantity * Fraction(trade["price"]), 10 ** DECIMALS[market.quote]
        aggressor = aggressors.setdefault(trade["trade_id"], trade["aggressor"])
        for side, sign in ("buy", 1), ("sell", -1):
            rate = market.taker_fee if aggressor in (side, None) else market.maker_fee
            fee = Fraction(int(value * Fraction(rate) * units), units)
            assert (trade[f"{side}_fee"], trade["fee_asset"]) == (fee, market.quote)
            owner, account = trade[f"{side}_user"], trade[f"{side}_account"]
            totals[owner, account, market.base] += sign * quantity
            totals[owner, account, market.quote] -= sign * value + fee
            totals["venue fees", 0, market.quote] += fee
    return {wallet: total for wallet, total in totals.items() if total}

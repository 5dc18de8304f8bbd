"""Diffs, dumps, reports, seals, playbacks and backtests of a journal with funds."""

import asyncio
import json
import pickle
from dataclasses import replace
from decimal import Decimal
from pathlib import Path
from typing import Any

import pytest

from seriatim import AsyncClient, backtest, open_journal
from seriatim.dataset.journal import Journal
from seriatim.engine import (
    Asset,
    BustTrade,
    Deposit,
    NewOrder,
    OrdType,
    SetFees,
    SettleWithdrawal,
    Side,
    Transfer,
    Withdraw,
)
from seriatim.venue.supervisor.node import SupervisedNode
from tests.command_line import output_of
from tests.dataset.funded_venue import ALICE, BOB, MARKETS, final_balances, open_markets, summed_postings
from tests.dataset.playback import play, up_to_date_journal
from tests.dataset.table_checks import rows_of
from tests.dataset.written_venue import OPERATOR, WrittenVenue

ETHER = "12345678901234.000000000000000001"
SCRIPT = {
    "yen": (OPERATOR, Deposit("bank", 1, "alice", "JPY", 150_000)),
    "retry": (OPERATOR, Deposit("bank", 1, "alice", "JPY", 150_000)),
    "coin": (OPERATOR, Deposit("bank", 2, "bob", "BTC", 1)),
    "ether": (OPERATOR, Deposit("bank", 3, "bob", "ETH", ETHER)),
    "withdraw": (OPERATOR, Withdraw("bank", 4, "bob", "ETH", 1)),
    "settle": (OPERATOR, SettleWithdrawal("bank", 5, 4, paid=True)),
    "move": (OPERATOR, Transfer("bank", 6, "bob", "alice", "ETH", 2)),
    "last": (OPERATOR, Deposit("bank", 7, "bob", "USD", 1)),
    "fees": (OPERATOR, SetFees("-0.001", "0.002", instrument=1)),
    "ask": (BOB, NewOrder(1, 1, Side.SELL, 100, 10_000)),
    "unaffordable stop": (ALICE, NewOrder(1, 1, Side.BUY, 50, ord_type=OrdType.STOP, stop_price=10_000)),
    "buy": (ALICE, NewOrder(2, 1, Side.BUY, 10, 10_000)),
}
SEQ = {name: seq for seq, name in enumerate(SCRIPT, 13)}


def write(folder: Path, **changes: Any) -> Journal:
    with (venue := WrittenVenue(folder)).epoch():
        open_markets(venue, changes.pop("markets", MARKETS))
        for session, command in (SCRIPT | changes).values():
            venue.send(session, command)
    return open_journal(folder)


@pytest.fixture(scope="module")
def journal(tmp_path_factory: pytest.TempPathFactory) -> Journal:
    return write(tmp_path_factory.mktemp("funded") / "journal")


def run(command: str, journal: Journal, *options: object) -> str:
    return output_of("journal", command, journal.source.folder, *options)


def test_commands_dumps_moments_and_an_orders_life_show_amounts_and_fees(journal: Journal):
    commands = {(row["command"], row.get("symbol")) for row in rows_of(journal.commands)}
    assert commands >= {("define_funded_instrument", "BTC/JPY"), ("set_fees", "BTC/JPY"), ("settle_withdrawal", None)}
    assert ("unknown", None) not in commands
    assert f'"amount": "{ETHER}"' in run("dump", journal, "--json")
    text = run("dump", journal, "--events", "--count", 100)
    assert "amount=150000 " in text
    assert "fee=200 contra_fee=-100" in text
    assert ETHER in output_of("admin", "show", journal.source.folder, "--at", SEQ["ether"], "--json")
    assert "fee -100 JPY" in run("order", journal, 1, "--by", "order-id")
    assert "insufficient_funds" in run("order", journal, 2, "--by", "order-id")


@pytest.mark.system
def test_a_funded_journal_is_reported_sealed_and_verified(journal: Journal, tmp_path: Path):
    assert [json.loads(line)["volume"] for line in run("report", journal, "--json").splitlines()] == ["0", "0.01", "0"]
    output_of("keygen", "--seal", key := tmp_path / "key")
    run("seal", journal, seal := tmp_path / "seal", "--signing-key", key)
    assert json.loads(run("verify", journal, "--seal", seal, "--public-key", f"{key}.pub", "--json"))["seal_holds"]


def test_the_bust_of_a_trade_from_before_the_funding_has_no_fee(tmp_path: Path):
    sweep, funding, bust = NewOrder(9, 1, Side.BUY, 40, 10_000), MARKETS[0], BustTrade(1)
    later = {"sweep": (ALICE, sweep), "funding": (OPERATOR, funding), "bust": (OPERATOR, bust)}
    journal = write(tmp_path / "journal", markets=[funding.terms], **later)
    assert journal.at().funds().instruments == (funding,)
    assert rows_of(journal.trades.select("buy_fee", "fee_asset")) == [{}] * 4
    assert not any(rows_of(journal.postings.select("trade_id")))


def test_another_fee_makes_another_trade(journal: Journal):
    diff = journal.diff(journal.without(SEQ["fees"]))
    assert [(trade.buy_fee, trade.sell_fee) for trade in diff.gone + diff.new] == [(200, -100), (250, -100)]
    assert diff.balances == [
        ("alice", None, 0, "JPY", 49_800, 49_750, 0, 0),
        ("venue fees", None, 0, "JPY", 100, 150, 0, 0),
    ]
    assert json.loads(run("diff", journal, "--without", SEQ["fees"], "--json"))["balances"][0]["b_total"] == "49750"
    text = run("diff", journal, "--without", SEQ["fees"])
    assert "buy fee 250" in text
    assert "49750" in text


def test_a_differing_trade_unpacks_as_in_the_previous_release(journal: Journal):
    (trade,) = pickle.loads(pickle.dumps(journal.diff(journal.without(SEQ["fees"])).new))
    assert (len(trade), trade[-1], trade.buy_fee) == (13, False, 250)
    assert json.loads(run("diff", journal, "--without", SEQ["fees"], "--json"))["new"][0]["buy_fee"] == "250"


def test_the_same_events_with_other_balances_are_a_difference(journal: Journal, tmp_path: Path):
    other = write(tmp_path / "other", last=(OPERATOR, replace(SCRIPT["last"][1], amount=Decimal(2))))
    assert not journal.between(until=SEQ["move"]).diff(other.between(until=SEQ["move"]))
    diff = journal.between(SEQ["ask"]).diff(other.between(SEQ["ask"]))
    assert (diff.first.kind, [each.owner for each in diff.balances]) == ("balances", ["bob", "venue external"])
    assert f"amount={ETHER}" in repr(journal.diff(journal.without(SEQ["ether"])))


@pytest.mark.parametrize(
    ("omitted", "refused"),
    [("yen", [1]), ("retry", []), ("withdraw", [4, 5]), ("settle", [5]), ("move yen ask", [1, 6])],
)
def test_an_omitted_transfer_uses_up_its_number(journal: Journal, omitted: str, refused: list[int]):
    altered = journal
    for name in omitted.split():
        altered = altered.without(SEQ[name])
    rows = rows_of(altered.transfers)
    assert [(row["number"], "reject_reason" in row) for row in rows] == [(n, n in refused) for n in range(1, 8)]
    assert bool(journal.diff(altered).balances) == bool(refused)
    assert len(rows_of(altered.trades)) == ("yen" not in omitted)
    assert summed_postings(altered.between(SEQ["last"])) == final_balances(altered)


def test_a_backtest_repeats_the_trades_and_needs_no_funds(journal: Journal):
    async def buy() -> None:
        async with AsyncClient() as client:
            try:
                await client.call(NewOrder(1, 1, Side.BUY, 1, 10_000))
                await asyncio.Future()  # cancelled at the end of the recording, which is shorter than a query
            finally:
                balances.append(await client.balances())

    balances = []
    result = backtest(journal, buy)
    assert balances == [()]
    assert sorted(row["quantity"] for row in rows_of(result.journal.trades)) == [Decimal("0.001"), Decimal("0.01")]
    assert not rows_of(result.journal.postings)


@pytest.mark.system
def test_a_playback_into_a_funded_venue_spends_the_players_funds(journal: Journal):
    with SupervisedNode(options=("--segment-mib", "2")) as node:
        for command in Asset("BTC", 8), Asset("JPY", 0), MARKETS[0]:
            node.administer(command)
        assert play(node, journal.source.folder, "--speed", "max")["rejected"] == {"insufficient_funds": 2}
        for command in Deposit("bank", 1, "", "BTC", 1), Deposit("bank", 2, "", "JPY", 10**7):
            node.administer(command)
        result = play(node, journal.source.folder, "--speed", "max")
        assert (result["trades"], result["rejected"]) == (1, {})
        assert final_balances(open_journal(up_to_date_journal(node)))["operator", 0, "JPY"] == 10**7 - 150

"""Balances, rates and fees over HTTP, and a tenant's funds when its client changes."""

import json
from collections.abc import Iterator
from decimal import Decimal
from fractions import Fraction
from typing import Any

import pytest

from seriatim.client import Client
from seriatim.engine import (
    AmendInstrument,
    Asset,
    BustTrade,
    CancelOrder,
    Deposit,
    FundedInstrument,
    Instrument,
    NewOrder,
    SetFees,
    SettleWithdrawal,
    SetUserStatus,
    Side,
    Transfer,
    UserAction,
    Withdraw,
    tenant_owner,
)
from seriatim.gateways.fix.funds_warnings import INHERITED
from seriatim.gateways.tenant_funds import STRANDED
from tests.bus.bus_help import has_logged
from tests.gateways.exchange import Exchange, configure, key, sessions
from tests.gateways.market_venue import open_socket
from tests.waiting import TIMEOUT_S, wait_for

pytestmark = pytest.mark.system

TRADERS = key("alice", "alice") + key("bob", "bob", "firm") + key("viewer", "viewer", "firm") + 'scopes = ["read"]\n'
ALICE = tenant_owner("http alice", "gateway")
SIZES = Decimal("0.01"), Decimal(1)


@pytest.fixture(scope="module")
def exchange(tmp_path_factory: pytest.TempPathFactory) -> Iterator[Exchange]:
    with Exchange(tmp_path_factory.mktemp("venue"), TRADERS) as exchange:
        assert get(exchange, "/balances", "bob") == get(exchange, "/fees", "bob") == []
        for command in (
            Asset("USD", 2),
            Asset("ETH", 18),
            FundedInstrument(Instrument(2, "ETH/USD", *SIZES), "ETH", "USD", "-0.001", "0.002", "0.005"),
            AmendInstrument(2, Instrument(3, "ETH/USD", *SIZES)),
            SetFees("0.001", "0.01", owner=ALICE),
            Deposit("bank", 1, ALICE, "USD", 1_000),
            Deposit("bank", 2, "firm", "ETH", "12345678901234.000000000000000001", account=7),
        ):
            exchange.administer(command)
        yield exchange


def get(exchange: Exchange, path: str, who: str = "alice") -> Any:
    response = exchange.web.request("GET", path, who=who)
    assert response.status == 200, response.body
    return response.body


def wallets(exchange: Exchange, who: str) -> dict[str, tuple[str, str, str]]:
    return {it["asset"]: (it["total"], it["held"], it["available"]) for it in get(exchange, "/balances", who)}


def test_each_key_gets_the_instruments_assets_and_its_own_rates(exchange: Exchange):
    sizes = {"tick_size": "0.01", "lot_size": "1"}
    assert get(exchange, "/instruments") == [
        {"symbol": "ETH/USD", **sizes, "base": "ETH", "quote": "USD", "quote_decimals": 2, "fee_cap": "0.005"},
        {"symbol": "OAK", **sizes},
    ]
    assert get(exchange, "/fees") == [{"instrument": "ETH/USD", "maker_fee": "0.001", "taker_fee": "0.005"}]
    assert get(exchange, "/fees", "bob") == [{"instrument": "ETH/USD", "maker_fee": "-0.001", "taker_fee": "0.002"}]


def test_a_trade_and_its_bust_show_in_the_balances_and_in_every_fee(exchange: Exchange):
    web, terms = exchange.web, {"instrument": "ETH/USD"}
    assert "fee" not in web.order("sell", 2, "100.99", who="bob", account=7, **terms).body
    bid = web.order("buy", 3, "101", **terms).body
    assert bid["fee"] == "1"  # 0.5 % of 201.98, rounded down
    assert wallets(exchange, "alice")["USD"] == ("797.02", "101.50", "695.52")
    assert wallets(exchange, "viewer")["ETH"][2] == "12345678901232.000000000000000001"
    assert {it["account"] for it in get(exchange, "/balances", "viewer")} == {7}
    path = f"/orders/{bid['id']}"
    for refused in (web.order("buy", 1, "695", **terms), web.request("PATCH", path, {"quantity": 10})):
        assert (refused.status, refused.body["error"]) == (409, "insufficient_funds")
    assert web.order("sell", 1, "101", who="bob", account=7, **terms).body["fee"] == "0.2"
    assert get(exchange, path)["fee"] == "1.1"
    exchange.administer(BustTrade(1))
    assert wallets(exchange, "alice")["USD"] == ("898.90", "0.00", "898.90")
    wait_for(lambda: all(len(get(exchange, "/executions", who)) == 3 for who in ("alice", "bob")))
    for restarts in (False, True):
        configure(exchange, "http", TRADERS, restarts=restarts)
        for who, fees in (("alice", ["1", "0.1", "1"]), ("bob", ["-0.2", "0.2", "-0.2"])):
            assert [it["fee"] for it in get(exchange, "/executions", who)] == fees
            assert [it["fee"] for it in get(exchange, "/history/executions", who)["executions"]] == fees
            with open_socket(web.port, "/stream?after=0", who) as stream:
                assert [it["fee"] for it in json.loads(stream.recv(TIMEOUT_S))["executions"]] == fees
        assert [get(exchange, "/positions", who)[0]["fees"] for who in ("alice", "bob")] == ["0.1", "0.2"]
        assert get(exchange, path)["fee"] == get(exchange, "/history/orders")["orders"][0]["fee"] == "0.1"


def test_a_read_takes_no_session_over_and_refuses_a_disabled_user(exchange: Exchange):
    with Client(exchange.client("firm").config, name="http") as elsewhere:
        for _ in range(3):
            assert "ETH" in wallets(exchange, "viewer")
        assert elsewhere.call(CancelOrder(99)).columns()["kind"].tolist() == ["REJECTED"]
    exchange.administer(SetUserStatus(UserAction.DISABLE, "firm"))
    assert {exchange.web.request("GET", path, who="viewer").status for path in ("/balances", "/statement")} == {403}
    exchange.administer(SetUserStatus(UserAction.ENABLE, "firm"))


def test_funds_follow_a_renamed_or_rotated_key_but_not_a_reused_name(exchange: Exchange):
    def has_funds(name: str, who: str, user: str = "", *, restarts: bool = False) -> bool:
        configure(exchange, "http", TRADERS + key(name, who, user), restarts=restarts)
        return bool(wallets(exchange, who))

    configure(exchange, "http", TRADERS + key("unused", "few"), restarts=True)
    exchange.administer(Deposit("keys", 1, tenant_owner("http unused", "gateway"), "USD", 77))
    assert has_funds("desk", "few")
    assert has_funds("desk", "slow")
    exchange.http.log.clear()
    configure(exchange, "http", TRADERS)
    wait_for(lambda: "77.00 USD" in str(exchange.http.log))
    wait_for(lambda: any(it.client_tag[:8] == bytes(8) for it in sessions(exchange) if it.name == "http unused"))
    assert not has_funds("desk", "admin", restarts=True)
    assert has_funds("desk", "slow")
    exchange.http.log.clear()
    assert not has_funds("desk", "slow", "gone")
    wait_for(lambda: "77.00 USD" in str(exchange.http.log))


def test_the_fix_gateway_reports_funds_that_a_reload_strands_or_hands_over(exchange: Exchange):
    exchange.administer(Deposit("fix", 1, tenant_owner("FIX ANN->SERIATIM", "gateway"), "USD", 55))
    for clients, warning in (('[client.ANN]\nuser = "firm"\n', STRANDED), ("[client.ANN]\n", INHERITED)):
        configure(exchange, "fix", clients)
        wait_for(lambda: has_logged(exchange.fix, warning))  # noqa: B023
    assert "55.00 USD" in str(exchange.fix.log)
    exchange.fix.log.clear()
    configure(exchange, "fix", '[client.ANN]\nuser = "firm"\n', restarts=True)
    wait_for(lambda: has_logged(exchange.fix, STRANDED))


def test_a_statement_has_the_owners_postings_from_every_session(exchange: Exchange):
    for command in (
        Deposit("wire", 1, "firm", "USD", 500, account=9),
        Transfer("wire", 2, "firm", ALICE, "USD", 20, 9),
        Withdraw("wire", 3, "firm", "USD", 30, account=9),
        Withdraw("wire", 4, "firm", "USD", "0.5", account=9),
    ):
        exchange.administer(command)
    assert get(exchange, "/balances", "viewer")[-1]["withdrawing"] == "30.50"
    exchange.administer(SettleWithdrawal("wire", 5, 3, paid=True))
    exchange.web.order("sell", 1, "200", who="bob", account=7, instrument="ETH/USD")
    with Client(exchange.client("firm").config) as native:
        native.call(NewOrder(1, 3, Side.BUY, 1, 20_000, account=9))
    trade, payout, transfer = get(exchange, "/statement?limit=3", "viewer")["entries"]
    execution = wait_for(lambda: [it for it in get(exchange, "/executions", "bob") if it["price"] == "200.00"])[0]
    assert all(trade[name] == execution[name] for name in ("instrument", "trade_id", "time"))
    assert {"kind": "fee", "account": 9, "asset": "USD", "amount": "-0.40", "total": "249.60"} in trade["postings"]
    assert (payout["source"], payout["number"], len(transfer["postings"])) == ("wire", 3, 1)
    for who in ("alice", "viewer"):
        totals = {(it["account"], it["asset"]): Fraction(it["total"]) for it in get(exchange, "/balances", who)}
        pages = [get(exchange, "/statement?limit=2", who)]
        while token := pages[-1]["next_page"]:
            pages.append(get(exchange, f"/statement?limit=2&page={token}", who))
        for it in (it for page in pages for entry in page["entries"] for it in reversed(entry["postings"])):
            assert totals[it["account"], it["asset"]] == Fraction(it["total"])
            totals[it["account"], it["asset"]] -= Fraction(it["amount"])
        assert not any(totals.values())
    others = get(exchange, "/statement?limit=3", "viewer")["next_page"]
    assert get(exchange, f"/statement?page={others}")["entries"] == get(exchange, "/statement")["entries"][1:]
    for query, status in ((f"page=9{others}", 409), ("page=1.0.0", 422), ("limit=0", 422), ("owner=firm", 422)):
        assert exchange.web.request("GET", f"/statement?{query}").status == status

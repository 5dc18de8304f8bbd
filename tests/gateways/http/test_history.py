"""The HTTP gateway after a restore, and with a history that is too long to replay at logon."""

import shutil
from collections.abc import Iterator
from concurrent.futures import ThreadPoolExecutor
from contextlib import contextmanager
from decimal import Decimal
from pathlib import Path
from typing import Any
from urllib.parse import urlencode

import pytest
from websockets.exceptions import ConnectionClosed

from seriatim.client import administer
from seriatim.engine import AmendInstrument, BustTrade, Instrument
from seriatim.gateways.http.session_loader import RESUMABLE_EVENTS
from tests.bus.bus_help import run_command
from tests.gateways.browser import CHROMIUM, Browser, log_in
from tests.gateways.deployment import Deployment
from tests.gateways.http.web_sockets import receive, stream
from tests.gateways.http_venue import KEYS, HttpClient, Response, http_venue
from tests.gateways.truncated_history import TRUNCATING, age_history
from tests.waiting import wait_for

pytestmark = pytest.mark.system

Venue = tuple[Deployment, HttpClient]


@pytest.fixture(scope="module")
def venue(tmp_path_factory: pytest.TempPathFactory) -> Iterator[Venue]:
    with http_venue(tmp_path_factory.mktemp("history")) as venue:
        yield venue


def get(web: HttpClient, path: str, who: str = "alice") -> Response:
    """Repeat a request while the gateway reconnects."""
    return wait_for(lambda: response if (response := web.request("GET", path, who=who)).status != 503 else None)


def trade(web: HttpClient, who: str = "alice", key: str = "") -> dict[str, Any]:
    """Buy one lot from bob, and return the execution."""
    assert web.order("sell", 1, "50.00", who="bob").status == 201
    assert web.order("buy", 1, "50.00", who=who, headers={"Idempotency-Key": key} if key else {}).status == 201
    return get(web, "/executions", who).body[-1]


def history(web: HttpClient, kind: str, who: str = "alice", **query: Any) -> list[dict[str, Any]]:
    """Return the entries of all pages."""
    page = get(web, f"/history/{kind}?{urlencode(query)}", who).body
    assert not page["truncated"]
    return page[kind] + (history(web, kind, who, **{**query, "page": page["next_page"]}) if page["next_page"] else [])


def account(web: HttpClient, who: str = "alice") -> list[Any]:
    return [get(web, path, who).body for path in ("/orders", "/positions", "/executions")]


@contextmanager
def empty_disk(deployment: Deployment, web: HttpClient) -> Iterator[None]:
    """Run the block without a journal and an event log, while only the gateway stays up."""
    node = deployment.node
    deployment.recorder.stop(), node.stop()
    wait_for(lambda: web.request("GET", "/ready").status == 503)
    shutil.rmtree(node.journal), shutil.rmtree(deployment.venue.log)
    yield
    node.start(), deployment.recorder.start()
    get(web, "/ready")


@contextmanager
def lost_in_a_restore(venue: Venue, copy: Path) -> Iterator[None]:
    """Back up, run the block, and restore to an empty disk."""
    journal = venue[0].node.journal
    run_command("journal", "backup", journal, copy)
    yield
    with empty_disk(*venue):
        run_command("journal", "restore", copy, journal)


def test_a_client_that_is_ahead_of_a_restore_is_refused_and_can_continue(venue: Venue, tmp_path: Path):
    deployment, web = venue
    kept, idle = trade(web, key="kept"), trade(web, "few")
    before = account(web)
    with stream(web) as client:
        receive(client)
        with lost_in_a_restore(venue, tmp_path / "copy"):
            lost = trade(web, key="lost")
            lost_page = get(web, "/history/orders?limit=1").body["next_page"]
            deployment.define(2, "ELM")
            assert web.order("buy", 1, "1.00", instrument="ELM").status == 201
        with pytest.raises(ConnectionClosed, match="1013"):
            list(client)
    assert account(web) == before
    deployment.define(2, "ASH")
    assert web.order("buy", 1, "1.00", instrument="ELM").body["error"] == "unknown_instrument"

    assert web.order("buy", 1, "50.00", headers={"Idempotency-Key": "kept"}).body["id"] == kept["order_id"]
    retried = trade(web, key="lost")
    assert all(lost[name] < 2**32 < retried[name] < 2**53 for name in ("number", "order_id", "trade_id"))
    assert get(web, f"/orders/{retried['order_id']}").body["client_order_id"] == "lost"
    assert get(web, f"/orders/{lost['order_id']}").status == 404
    assert get(web, "/outcomes/1").body["error"] == "history_changed"
    assert get(web, f"/history/orders?page={lost_page}").body["error"] == "history_changed"
    assert get(web, f"/statement?page={lost_page.split('.')[0]}.1.0").body["error"] == "history_changed"
    assert history(web, "executions") == [retried, kept]
    later = trade(web, "few")  # this session has lost nothing, and was resumed
    for is_replayed in (False, True):
        if is_replayed:
            deployment.crash_gateway()
        for name, field in (("after", "number"), ("cursor", "cursor")):
            assert get(web, f"/executions?{name}={kept[field]}").body == [retried]
            assert get(web, f"/executions?{name}={idle[field]}", "few").body == [later]
            refusal = get(web, f"/executions?{name}={lost[field]}")
            assert (refusal.status, refusal.body["error"]) == (409, "history_changed")
            with stream(web, f"?{name}={lost[field]}") as client, pytest.raises(ConnectionClosed, match=r"1008.*hist"):
                receive(client)
            with stream(web, f"?{name}={kept[field]}") as client:
                assert receive(client)["executions"] == [retried]


def test_a_logon_pending_during_a_restore_drops_lost_instruments(venue: Venue, tmp_path: Path):
    deployment, web = venue
    node = deployment.node
    run_command("journal", "backup", node.journal, tmp_path / "copy")
    deployment.define(3, "FIR")
    assert web.order("buy", 1, "1.00", instrument="FIR").status == 201
    deployment.recorder.stop(), node.kill()
    with ThreadPoolExecutor() as threads:
        first_request = threads.submit(get, web, "/orders", "viewer")  # before the gateway notices
        shutil.rmtree(node.journal), shutil.rmtree(deployment.venue.log)
        (tmp_path / "copy").rename(node.journal)
        node.start(), deployment.recorder.start()
        assert first_request.result().status == 200
    deployment.define(3, "YEW")
    get(web, "/ready"), get(web, "/orders")
    assert web.order("buy", 1, "1.00", instrument="FIR").body.get("error") == "unknown_instrument"


@pytest.mark.parametrize("is_copy", [True, False], ids=["copied_by_hand", "new_journal"])
def test_a_cursor_is_refused_on_a_journal_that_opened_no_generation(tmp_path: Path, is_copy: bool):
    with http_venue(tmp_path) as (deployment, web):
        node, copy = deployment.node, tmp_path / "copy"
        trade(web)
        before = account(web) if is_copy else [[], [], []]
        deployment.recorder.stop(), node.stop()  # they replace files while they run
        wait_for(lambda: web.request("GET", "/ready").status == 503)
        shutil.copytree(node.journal, copy)
        node.start(), deployment.recorder.start()
        get(web, "/ready")  # orders are listed even while the venue is unreachable
        get(web, "/orders"), get(web, "/orders", "bob")
        deployment.define(2, "ELM")
        assert web.order("buy", 1, "1.00", instrument="ELM").status == 201
        lost = trade(web)
        with empty_disk(deployment, web):
            if is_copy:
                copy.rename(node.journal)
        deployment.define(2, "ASH")
        if not is_copy:
            deployment.define(1, "OAK")
        assert account(web) == before
        assert web.order("buy", 1, "1.00", instrument="ELM").body["error"] == "unknown_instrument"
        while trade(web)["number"] < lost["number"]:
            pass
        assert get(web, f"/executions?cursor={lost['cursor']}").body["error"] == "history_changed"


@pytest.mark.parametrize(("query", "status"), [("cursor=1", 422), ("cursor=0-0&after=1", 422), ("cursor=1-1", 409)])
def test_an_invalid_cursor_is_refused(venue: Venue, query: str, status: int):
    assert get(venue[1], f"/executions?{query}").status == status
    with stream(venue[1], f"?{query}") as client, pytest.raises(ConnectionClosed, match="1008"):
        receive(client)


@pytest.mark.skipif(CHROMIUM is None, reason="chromium is not installed")
def test_the_page_drops_lost_executions_and_cancels_an_order_with_a_large_id(venue: Venue, tmp_path: Path):
    web, executions = venue[1], "document.querySelector('#executions').innerText"
    with Browser(tmp_path / "profile") as browser:
        log_in(browser, web.port, KEYS["alice"])
        with lost_in_a_restore(venue, tmp_path / "copy"):
            web.order("sell", 777, "50.00", who="bob"), web.order("buy", 777, "50.00")
            browser.until(f"{executions}.includes('\\t777\\t')")
        browser.until(f"{executions}.includes('Venue restored') && !{executions}.includes('\\t777\\t')")
        order = web.order("buy", 1, "2.00").body
        browser.click(f"[aria-label='Cancel order {order['id']}']")
        wait_for(lambda: get(web, f"/orders/{order['id']}").body["status"] == "cancelled")
        assert browser.problems == []


@pytest.mark.timeout(300)
def test_a_logon_starts_at_a_checkpoint(venue: Venue):
    deployment, web = venue
    resting, key = {"instrument": "OAK", "side": "buy", "quantity": 9, "price": "20.00"}, {"Idempotency-Key": "rests"}
    entered = web.request("POST", "/orders", resting, headers=key).body
    web.order("sell", 2, "20.00", who="bob")
    first = trade(web, key="ended")
    for side, who in (("sell", "bob"), ("buy", "alice")):
        web.request("POST", "/orders", [{**resting, "side": side, "quantity": 1, "price": "50.00"}] * 101, who=who)
    orders, positions, executions = account(web)
    for _ in range((RESUMABLE_EVENTS + 40_000) // 2_000):  # far enough for a stored checkpoint
        assert web.request("POST", "/orders", [{**resting, "time_in_force": "ioc"}] * 1_000).status == 201
    deployment.crash_gateway()

    assert account(web) == [orders, positions, executions[-100:]]
    assert get(web, f"/executions?cursor={executions[-2]['cursor']}").body == executions[-1:]
    assert get(web, f"/executions?cursor={first['cursor']}").body["error"] == "too_long_ago"
    assert web.request("POST", "/orders", resting, headers=key).body == entered
    assert web.order("buy", 1, "50.00", headers={"Idempotency-Key": "ended"}).body["error"] == "done_before"
    assert web.request("DELETE", f"/orders/{entered['id']}").body["average_price"] == "20.00"

    assert history(web, "executions", sort="oldest", limit=60) == executions
    assert history(web, "executions", limit=60) == executions[::-1]
    [ended] = history(web, "orders", client_order_id="ended", until=executions[-1]["time"])
    assert (ended["id"], ended["status"], ended["end_time"]) == (first["order_id"], "filled", first["time"])
    newest = get(web, "/history/orders?limit=1000").body["orders"]
    assert newest[0] == get(web, f"/orders/{entered['id']}").body
    since = newest[1]["end_time"]
    recent = history(web, "orders", since=since, limit=1_000)
    assert recent[:1_000] == [order for order in newest if order["end_time"] >= since]
    assert history(web, "orders", since=since, limit=1_000, sort="oldest") == recent[::-1]


@pytest.mark.parametrize("query", ["limit=0", "page=1", "since=2026-12-24T10:00:00", "since=5", "symbol=OAK"])
def test_an_invalid_search_is_refused(venue: Venue, query: str):
    assert get(venue[1], f"/history/orders?{query}").status == 422


def test_profit_and_history_continue_through_a_bust_and_an_amendment(venue: Venue):
    def position_after(symbol: str, side: str, quantity: int, price: str) -> str:
        other_side = "buy" if side == "sell" else "sell"
        wait_for(lambda: web.order(other_side, quantity, price, instrument=symbol, who="bob").status == 201)
        wait_for(lambda: web.order(side, quantity, price, instrument=symbol, who="few").status == 201)
        return " ".join(get(web, "/positions", "few").body[-1].values())

    deployment, web = venue
    deployment.define(10, "BOX")
    assert position_after("BOX", "buy", 2, "10.00") == "BOX 2 10.00 20.00 0.00"
    assert position_after("BOX", "buy", 1, "11.00") == "BOX 3 10.33333333 31.00 0.00"
    assert position_after("BOX", "sell", 5, "12.00") == "BOX -2 12.00 -24.00 5.00"
    with deployment.operator() as operator:
        administer(operator, BustTrade(history(web, "executions", "few")[1]["trade_id"]))
        administer(operator, AmendInstrument(10, Instrument(11, "BAY", Decimal("0.005"), Decimal("0.5"))))
    assert position_after("BAY", "buy", 3, "10.005") == "BAY 0.0 0.000 9.985"  # 60 - 20 - 30.015
    found = history(web, "executions", "few", instrument="BAY", side="buy", since="2020-01-01T00:00:00 01:00")
    assert [each["price"] for each in found] == ["10.005", "11.00", "11.00", "10.00"]
    assert [each["busted"] for each in found] == [False, True, False, False]
    assert get(web, "/history/orders?instrument=NONE").status == 404


def test_a_search_reports_that_older_history_is_deleted(venue: Venue):
    deployment, web = venue
    trade(web, "few")
    deployment.recorder.stop()
    deployment.recorder.command += TRUNCATING
    deployment.recorder.start()
    wait_for(age_history(deployment))
    kept = trade(web, "few")
    for sort in ("newest", "oldest"):
        path, found, is_truncated = f"/history/executions?sort={sort}", [], False
        page = get(web, path, "few").body
        while True:
            found, is_truncated = found + page["executions"], is_truncated or page["truncated"]
            if not page["next_page"]:
                break
            page = get(web, f"{path}&page={page['next_page']}", "few").body
        assert (found, is_truncated) == ([kept], True)
        assert history(web, "executions", "few", sort=sort, since=kept["time"]) == [kept]

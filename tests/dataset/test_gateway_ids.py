"""The tables show the order ids that real FIX and HTTP clients sent."""

from pathlib import Path

import pytest

from seriatim import open_journal
from tests.gateways.deployment import BUY, SELL, TIME, order, request
from tests.gateways.http_venue import KEYS, http_venue
from tests.waiting import TIMEOUT_S, wait_for

pytestmark = pytest.mark.system

COLUMNS = "kind", "order_id", "client_order_id", "orig_client_order_id", "request_id", "symbol", "reason"


def test_the_tables_have_every_request_of_a_live_venue_under_its_clients_id(tmp_path: Path):
    with http_venue(tmp_path) as (venue, web), venue.another_gateway() as fix_venue, fix_venue.client("DESKA") as fix:
        cancel = {55: "OAK", 54: BUY, 60: TIME}
        request(fix, "D", order("a-1", BUY, 10, "50.25"))
        request(fix, "D", order("=1+1", BUY, 10, "50.25", "NOSUCH"))
        request(fix, "D", order("a-1", SELL, 1, "60"))
        request(fix, "D", {tag: value for tag, value in order("a-2", BUY, 1, "1").items() if tag != 44})
        request(fix, "G", {**order("a-3", BUY, 10, "50.255"), 41: "a-1"})
        request(fix, "G", {**order("a-4", BUY, 10, "50.30"), 41: "a-1"})
        placed = web.order("sell", 11, "50.30", client_order_id="注文").body
        assert fix.receive(TIMEOUT_S)[39] == "2"
        request(fix, "F", {**cancel, 11: "a-5", 41: "a-4"})
        web.request("PATCH", f"/orders/{placed['id']}", {"price": "51"})
        web.request("DELETE", f"/orders/{placed['id']}")
        request(fix, "D", order("17", BUY, 1, "1"))
        request(fix, "F", {**cancel, 11: "a-6", 41: "17"})
        request(fix, "D", {tag: value for tag, value in order("a-7", BUY, 1, "1").items() if tag != 54})
        request(fix, "q", {11: "all", 530: 7, 60: TIME})
        # A block is published to readers just after its commands are acknowledged.
        wait_for(lambda: "all" in open_journal(venue.node.journal).commands.to_arrow()["client_order_id"].to_pylist())
        journal = open_journal(venue.node.journal)
        request(fix, "D", order("after the end", BUY, 1, "1"))
        events = journal.order_events.to_arrow()
    assert [tuple(row.values()) for row in events.select(COLUMNS).to_pylist()] == [
        ("accepted", 1, "a-1", None, None, "OAK", None),
        ("rejected", None, "=1+1", None, None, "NOSUCH", "gateway"),
        ("rejected", None, "a-1", None, None, "OAK", "duplicate_cl_ord_id"),
        ("rejected", None, "a-2", None, None, "OAK", "gateway"),
        ("replace_rejected", 1, "a-1", None, "a-3", "OAK", "gateway"),
        ("replaced", 1, "a-4", "a-1", None, "OAK", None),
        ("accepted", 2, "注文", None, None, "OAK", None),
        ("filled", 2, "注文", None, None, "OAK", None),
        ("filled", 1, "a-4", None, None, "OAK", None),
        ("cancel_rejected", None, "a-4", None, "a-5", "OAK", "unknown_order"),
        ("replaced", 2, "注文", "注文", None, "OAK", None),
        ("cancelled", 2, "注文", None, None, "OAK", "requested"),
        ("accepted", 3, "17", None, None, "OAK", None),
        ("cancelled", 3, "17", None, "a-6", "OAK", "requested"),
        ("rejected", None, "a-7", None, None, "OAK", "gateway"),
    ]
    commands = journal.commands.select("command", "client_order_id").to_arrow().to_pylist()
    assert {"command": "mass_cancel", "client_order_id": "all"} in commands
    assert events["text"][1].as_py() == "unknown Symbol (55)"
    (trade,) = journal.trades.to_arrow().to_pylist()
    assert (trade["buy_client_order_id"], trade["sell_client_order_id"]) == ("a-4", "注文")
    assert "DESKA" in trade["buy_session_name"]
    assert "alice" in trade["sell_session_name"]
    assert KEYS["alice"] not in str(journal.sessions.to_arrow().to_pylist())

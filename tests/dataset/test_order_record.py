"""`order_events` has the FIX fields of orders, and the requests that the FIX gateway has rejected."""

import json
from decimal import Decimal
from pathlib import Path
from typing import Any

import pytest

from seriatim import open_journal, schemas
from seriatim.engine import BustTrade, CancelOrder, NewOrder, RejectReason, ReplaceOrder, Side
from seriatim.tools.commands.journal.snapshot import write_snapshot
from tests.dataset.written_venue import INSTRUMENTS, WrittenVenue
from tests.gateways.deployment import BUY, order, request
from tests.gateways.http_venue import http_venue
from tests.recorder.recorder_help import remove_segments
from tests.waiting import wait_for

FIX_COLUMNS = "fix_account", "on_behalf_of", "parties", "capacity", "short_sale", "short_sale_exempt"


def fields(text: str) -> bytes:
    return text.replace("|", "\x01").encode()


def parties(*all_parties: tuple[Any, ...]) -> str:
    return json.dumps([dict(zip(("id", "source", "role", "sub_ids"), each, strict=True)) for each in all_parties])


def rows(folder: Path, *columns: str, since: int | None = None) -> list[tuple[Any, ...]]:
    """The rows of `order_events`. Each column is scanned alone, so that none relies on what another one loads."""
    events = open_journal(folder, since).order_events
    return list(zip(*(events.select(name).to_arrow()[name].to_pylist() for name in columns), strict=True))


def test_fix_fields_last_through_replaces_busts_and_a_truncation(tmp_path: Path):
    echo = '20011=1|1=ACME|54=6|528=A|453=2|448=C"9|447=D|452=3|802=1|523=Jo|803=2|448=T7|452=12|'
    with (venue := WrittenVenue(tmp_path / "journal")).epoch():
        venue.log_on(1, "desk", "DESK")
        venue.send(1, INSTRUMENTS[0])
        venue.send(1, NewOrder(1, 1, Side.SELL, 2, 500, account=2**31), fields(f"128=FIRM|11=1|{echo}"))
        venue.send(1, ReplaceOrder(2, 1, 501, 2), fields("128=FIRM|11=2|41=1|20011=1|528=P|"))
        venue.send(1, NewOrder(3, 1, Side.BUY, 1, 501, account=7), fields("11=3|20011=0|47=I|109=OLD|"))
    since = venue.seq + 1
    write_snapshot(venue.folder)
    with venue.epoch():
        venue.log_on(2)
        venue.send(2, NewOrder(1, 1, Side.BUY, 1, 501))
        venue.send(2, BustTrade(1))
    owners = "ACME", "FIRM", parties(('C"9', "D", 3, [{"id": "Jo", "type": 2}]), ("T7", None, 12, []))
    seller, buyer = (*owners, "P", False, False), ("7", None, parties(("OLD", None, 3, [])), "I", False, False)
    later = [(None,) * 6, (None,) * 6, seller, buyer, seller]
    assert rows(venue.folder, *FIX_COLUMNS) == [(*owners, "A", True, True), seller, buyer, buyer, seller, *later]
    assert rows(venue.folder, *FIX_COLUMNS, since=since) == later
    remove_segments(venue.folder, 1)
    assert rows(venue.folder, *FIX_COLUMNS) == later


def test_the_rejected_cancel_of_an_unknown_order_names_its_firm(tmp_path: Path):
    with (venue := WrittenVenue(tmp_path / "journal")).epoch():
        venue.log_on(1, "desk", "DESK")
        venue.send(1, CancelOrder(1), fields("128=FIRM|11=2|41=1|"))
    assert rows(venue.folder, "kind", "on_behalf_of", "short_sale") == [("cancel_rejected", "FIRM", None)]


def test_rejects_are_read_as_journals_store_them_with_and_without_their_request(tmp_path: Path):
    plain = schemas.SetNumbers(next_in=2, restarts=False).encode()
    with (venue := WrittenVenue(tmp_path / "journal")).epoch():
        venue.log_on(1, "desk", "DESK")
        venue.send(1, INSTRUMENTS[0])
        for price in (None, "50.255", "50.300000000000004", "9" * 30):
            record = bytes([RejectReason.INVALID_PRICE]) + fields(f"55=OAK|38=7|44={price}|1=A|") if price else b""
            block_length = (9 + len(record)).to_bytes(2, "little")
            venue.send_bytes(1, block_length + plain[2:] + record + fields("35=8|1=A|38=7|55=OAK|150=8|"))
    assert rows(venue.folder, "instrument", "fix_account", "quantity", "price", "gateway_reason") == [
        (1, "A", 7, None, None),
        (1, "A", 7, Decimal("50.255"), "invalid_price"),
        *[(1, "A", 7, None, "invalid_price")] * 2,
    ]
    assert rows(venue.folder, "gateway_request")[::2] == [(None,), ("55=OAK|38=7|44=50.300000000000004|1=A|",)]


@pytest.mark.system
def test_every_kind_of_reject_by_a_gateway_has_its_terms_and_reason(tmp_path: Path):
    short = {**order("x", 5, 10, "50"), 1: "ACME", 528: "A", 59: 1, 453: 1, 448: "C9", 447: "D", 452: 3}
    with http_venue(tmp_path) as (venue, _), venue.another_gateway() as fix_venue, fix_venue.client() as fix:
        changes = {44: "50.255"}, {55: "NOSUCH"}, {38: "1.5"}, {40: 4}, {40: "?"}, {44: "0"}, {}
        assert [request(fix, "D", short | each).kind for each in changes] == list("888j388")
        request(fix, "G", short | {11: "y", 41: "x", 38: 20, 44: "50.001"})
        request(fix, "D", order("plain", BUY, 1, "1"))
        wait_for(lambda: len(rows(venue.node.journal, "seq")) == 9)
    folder, recorded = venue.node.journal, ("ACME", None, parties(("C9", "D", 3, [])), "A", True, False)
    assert rows(folder, *FIX_COLUMNS) == [*[recorded] * 8, (None, None, None, None, False, False)]
    assert len(set(rows(folder, "client_order_id", "account", "side", "time_in_force")[:8])) == 1
    assert rows(folder, "instrument", "ord_type", "price", "quantity", "gateway_reason")[:8] == [
        (1, "limit", Decimal("50.255"), 10, "invalid_price"),
        (None, "limit", 50, 10, "unknown_instrument"),
        (1, "limit", 50, Decimal("1.5"), "invalid_quantity"),
        (1, "stop_limit", 50, 10, "malformed"),
        (1, None, 50, 10, "malformed"),
        (1, "limit", 0, 10, None),
        (1, "limit", 50, 10, None),
        (1, "limit", 50, 10, "invalid_price"),
    ]
    assert rows(folder, "request_price", "request_quantity")[7] == (Decimal("50.001"), 20)

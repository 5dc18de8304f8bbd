"""Customers and reused names on real processes, from Python, the command line, HTTP and FIX."""

import json
from pathlib import Path

import pytest
from websockets.exceptions import ConnectionClosed
from websockets.sync.client import connect

from seriatim import Client, administer, administer_many
from seriatim.engine import (
    CustomerAction,
    CustomerStatus,
    IssueKey,
    RejectReason,
    RevokeKey,
    SetCustomerStatus,
    Transfer,
)
from seriatim.errors import CommandRejected, ConfigError, FollowRefused
from seriatim.gateways.http.keys import hash_of
from seriatim.tools.commands.admin import added_owner
from tests.gateways.customer_venue import BID, CustomerVenue, logs_on
from tests.waiting import TIMEOUT_S

pytestmark = [pytest.mark.system, pytest.mark.timeout(400)]


@pytest.fixture(scope="module", params=[1, 3], ids=["node", "cluster"])
def venue(request: pytest.FixtureRequest, tmp_path_factory: pytest.TempPathFactory):
    with CustomerVenue(tmp_path_factory.mktemp("customers"), request.param) as venue:
        yield venue


@pytest.fixture(autouse=True)
def add_waits_for_the_record(monkeypatch: pytest.MonkeyPatch):
    monkeypatch.setattr(added_owner, "RECORD_TIMEOUT_S", TIMEOUT_S)
    monkeypatch.setattr(added_owner, "CLIENT_TIMEOUT_S", TIMEOUT_S)


def socket(port: int, path: str, key: str):
    return connect(f"ws://127.0.0.1:{port}{path}", additional_headers={"Authorization": f"Bearer {key}"})


def close_code(connection) -> int:
    with pytest.raises(ConnectionClosed) as closed:
        [connection.recv(TIMEOUT_S) for _ in range(1_000)]
    return closed.value.rcvd.code


def test_a_key_works_from_its_ack_until_the_ack_of_its_revocation(venue: CustomerVenue):
    assert venue.request("ann").status == 401
    venue.operate(*venue.sign_up("ann"), IssueKey("ann", hash_of("reader"), read_only=True))
    assert [venue.request(key, "/orders", BID).status for key in ("ann", "ann", "reader")] == [201, 201, 403]
    with (
        socket(venue.ports["http"], "/stream", "ann") as stream,
        socket(venue.ports["http-market-data"], "/", "ann") as prices,
    ):
        prices.send("{}")
        assert len(json.loads(stream.recv(TIMEOUT_S))["orders"]) == 2
        with Client(venue.client_config()) as operator:
            administer(operator, RevokeKey("ann", hash_of("ann")))
            assert venue.request("ann", "/orders", BID).status != 201
        assert venue.request("ann").status == 401
        assert (close_code(stream), close_code(prices)) == (1008, 1008)
    assert len(venue.request("reader", "/orders").body) == 2
    venue.operate(RevokeKey("ann", None))
    assert venue.request("reader", "/orders").status == 401


@pytest.mark.parametrize("name", ["in_header", "in_message"])
def test_the_market_data_port_accepts_a_key_from_its_ack(venue: CustomerVenue, name: str):
    port = venue.ports["http-market-data"]
    with Client(venue.client_config()) as operator:
        assert not any(administer_many(operator, venue.sign_up(name)))
        with socket(port, "/", name) if name == "in_header" else connect(f"ws://127.0.0.1:{port}") as prices:
            prices.send(json.dumps({"subscribe": ["BTC/USD"]} | ({} if name == "in_header" else {"key": name})))
            assert "BTC/USD" in prices.recv(TIMEOUT_S)


def test_a_frozen_customer_reads_and_a_closed_one_is_gone(venue: CustomerVenue):
    venue.operate(*venue.sign_up("ben"))
    assert venue.request("ben", "/orders", BID).status == 201
    assert venue.admin("customer", "freeze", "ben").returncode == 0
    assert venue.request("ben", "/orders", BID).body["error"] == "customer_frozen"
    assert (venue.request("ben", "/orders").body, venue.request("ben").body[-1]["available"]) == ([], "100")
    refused = venue.admin("customer", "close", "ben", "nobody", "--json")
    reasons = [each["reason"] for each in json.loads(refused.stdout)["rejected"]]
    assert (refused.returncode, reasons) == (1, ["CUSTOMER_NOT_EMPTY", "UNKNOWN_CUSTOMER"])
    venue.operate(
        SetCustomerStatus(CustomerAction.UNFREEZE, "ben"), Transfer("ops", 1, "ben", "venue:fees", "USD", 100)
    )
    assert venue.admin("customer", "close", "ben").returncode == 0
    assert venue.request("ben").status == 401


def test_a_batch_reports_each_result_and_is_safe_to_repeat(venue: CustomerVenue):
    batch = [each for number in range(400) for each in venue.sign_up(f"c{number}")] + [venue.deposit("typo")]
    with Client(venue.client_config()) as operator:
        for _ in range(2):
            *accepted, rejected = administer_many(operator, iter(batch))
            assert (accepted, rejected.reason) == ([None] * 1_200, RejectReason.INVALID_OWNER)
        assert [(each.status, each.keys) for each in operator.customers("c0")] == [(CustomerStatus.OPEN, (batch[1],))]
        assert [(each.owner, each.total) for each in operator.funds("c399").balances] == [("c399", 100)]
        assert (operator.customers("typo"), len(operator.customers()) >= 400) == ((), True)
        with pytest.raises(ConfigError, match="typo"):
            operator.funds("typo")


def test_the_command_line_takes_a_file_of_customers_and_keys(venue: CustomerVenue, tmp_path: Path):
    (table := tmp_path / "keys.csv").write_text(f"customer,key_hash\n007,{hash_of('a')}\n008,{hash_of('b')}\n")
    for action, changed, status in ("open", 2, 401), ("issue-key", 2, 200), ("open", 0, 200), ("revoke-key", 2, 401):
        result = json.loads(venue.admin("customer", action, "--from", table, "--json").stdout)
        assert (result["changed"], result["unchanged"], venue.request("b").status) == (changed, 2 - changed, status)
    assert (
        venue.admin("customer", "issue-key", "007", file := tmp_path / "key", "--orders-per-second=1").returncode == 0
    )
    assert hash_of(key := file.read_text().strip()) in venue.admin("customer", "show", "007").stdout
    assert venue.request(key, "/orders", [BID, BID]).body["error"] == "too_many_orders"


def test_a_customer_is_reached_by_the_name_of_its_fix_client(venue: CustomerVenue, tmp_path: Path):
    venue.operate(*venue.sign_up("eve"))
    assert "the USD of user eve" in venue.admin("fix-client", "add", "EVE", tmp_path / "password", "--user=eve").stderr
    assert venue.admin("customer", "freeze", "fix:EVE").returncode == 0
    assert "eve is frozen" in venue.admin("customer", "show", "fix:EVE").stdout


def test_a_trader_neither_manages_nor_reads_customers(venue: CustomerVenue, tmp_path: Path):
    file = tmp_path / "key"
    assert venue.admin("user", "add", "desk", file).returncode == 0
    with Client(venue.client_config("desk", key_file=file)) as desk:
        commands = SetCustomerStatus(CustomerAction.OPEN, "x"), IssueKey("ann", hash_of("x")), RevokeKey("ann", None)
        assert {each.reason for each in administer_many(desk, commands)} == {RejectReason.NOT_ALLOWED}
        for read in desk.customers, desk.funds:
            with pytest.raises(FollowRefused):
                read("ann")


@pytest.mark.parametrize(("kind", "owner"), [("user", "smith"), ("fix-client", "fix:ACME")])
def test_a_new_secret_under_a_removed_name_is_locked_until_it_is_enabled(venue: CustomerVenue, tmp_path, kind, owner):
    name, (old, rotated, new) = owner.removeprefix("fix:"), (tmp_path / each for each in ("old", "rotated", "new"))
    assert venue.admin(kind, "add", name, old).returncode == 0
    venue.operate(venue.deposit(owner))
    assert venue.admin(kind, "rotate", name, rotated).returncode == 0
    assert logs_on(venue, kind, name, rotated)
    assert venue.admin(kind, "remove", name).returncode == 0
    added = venue.admin(kind, "add", name, new)
    assert (added.returncode, f"user enable {owner}" in " ".join(added.stderr.split())) == (1, True)
    assert not logs_on(venue, kind, name, new)
    for words in (), (owner,):
        assert json.loads(venue.admin("funds", "show", *words, "--json").stdout)["locked"] == [{"owner": owner}]
    with pytest.raises(CommandRejected):
        venue.operate(venue.deposit(owner))
    assert venue.admin("user", "enable", owner).returncode == 0
    assert logs_on(venue, kind, name, new)

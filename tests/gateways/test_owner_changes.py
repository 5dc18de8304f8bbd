"""A change of a client's or a key's settings hides no live order, and evades no revocation."""

import itertools
import signal
from collections.abc import Iterator
from typing import Any

import pytest
from websockets.exceptions import ConnectionClosed

from seriatim._transport.recorder_query import UNSIGNED, Form, RecorderQuery
from seriatim.client import Client, administer
from seriatim.client._named_sessions import FIX_SESSION, gateway_sessions, named_sessions
from seriatim.engine import NewOrder, SetUserStatus, Side, UserAction
from seriatim.errors import Disconnected, FixLogonRefused
from seriatim.gateways.fix.client import FixClient
from seriatim.schemas import FixSessionsRequest
from tests.bus.bus_help import has_logged, popen
from tests.gateways.deployment import BUY, TIME, LongTimeoutClient, order, request
from tests.gateways.exchange import GATEWAY_VENUE, Exchange, admin, configure, key, sessions
from tests.gateways.http.web_sockets import trading
from tests.gateways.http_venue import KEYS
from tests.waiting import TIMEOUT_S, wait_for

pytestmark = pytest.mark.system

NUMBERS = itertools.count(1)
CHANGES = pytest.mark.parametrize(
    ("old", "new", "restarts"),
    [(old, new, restarts) for old, new in (("", "ann"), ("bob", "cy"), ("dan", "")) for restarts in (False, True)],
)


@pytest.fixture(scope="module")
def exchange(tmp_path_factory: pytest.TempPathFactory) -> Iterator[Exchange]:
    with Exchange(tmp_path_factory.mktemp("venue")) as exchange:
        yield exchange


@pytest.fixture
def n(monkeypatch: pytest.MonkeyPatch) -> int:
    """A number for the test's names and secrets, and its bids' price, which is above those of earlier tests."""
    number = next(NUMBERS)
    for who in ("old", "new"):
        monkeypatch.setitem(KEYS, who, f"srt_{who}{number}")
    return number


def clients(n: int, user: str | None) -> str:
    desk = "" if user is None else f'[client.D{n}]\nuser = "{user}"\n'
    return f'[client.A{n}]\ndrop-copy-of = ["D{n}"]\n{desk}'


def firm(exchange: Exchange, sender: str, **settings: Any) -> FixClient:
    return LongTimeoutClient("127.0.0.1", exchange.fix.port, sender=sender, target="SERIATIM", **settings)


def sell(exchange: Exchange, price: int) -> None:
    exchange.administer(NewOrder(1, 1, Side.SELL, 1, price * 100))


def owners_of_orders(exchange: Exchange, n: int) -> list[str]:
    return [each.owner for each in sessions(exchange) if each.has_orders and f":D{n}->" in each.name]


def cancel(client: FixClient, cl_ord_id: str) -> str:
    return request(client, "F", {11: "cancel", 41: cl_ord_id, 55: "OAK", 54: BUY, 38: 2, 60: TIME})[39]


@CHANGES
def test_a_fix_client_gets_its_new_user_once_its_orders_have_ended(
    exchange: Exchange, n: int, old: str, new: str, restarts: bool
):
    configure(exchange, "fix", clients(n, old))
    with firm(exchange, f"A{n}") as audit, firm(exchange, f"D{n}") as desk:
        request(desk, "D", order("old", BUY, 2, str(n)))
        audit.receive()
    configure(exchange, "fix", clients(n, new), restarts=restarts)
    with audit:
        with firm(exchange, f"D{n}") as desk:
            sell(exchange, n)
            assert desk.receive()[150] == "F"
            assert cancel(desk, "old") == "4"
        with firm(exchange, f"D{n}") as desk:
            request(desk, "D", order("new", BUY, 1, str(n)))
        assert [audit.receive()[150] for _ in range(3)] == ["F", "4", "0"]
    assert owners_of_orders(exchange, n) == [new or "gateway"]
    if new:
        exchange.administer(SetUserStatus(UserAction.DISABLE, new))
        with pytest.raises(FixLogonRefused):  # it does not return to its former user
            firm(exchange, f"D{n}", reset=False, next_out=100).log_on()
        exchange.administer(SetUserStatus(UserAction.ENABLE, new))


def test_a_missed_last_fill_and_the_sequence_numbers_survive_a_change_of_user(exchange: Exchange, n: int):
    configure(exchange, "fix", clients(n, ""))
    with firm(exchange, f"A{n}") as audit, firm(exchange, f"D{n}") as desk:
        request(desk, "D", order("old", BUY, 1, str(n)))
        audit.receive()
    sell(exchange, n)
    configure(exchange, "fix", clients(n, "ann").replace("drop-copy", 'user = "bob"\ndrop-copy'))
    with firm(exchange, f"A{n}") as audit, firm(exchange, f"D{n}") as desk:
        assert desk.receive()[150] == audit.receive()[150] == "F"
    with firm(exchange, f"D{n}", reset=False, next_out=desk.next_out, next_in=desk.next_in) as continued:
        assert request(continued, "D", order("next", BUY, 1, str(n)))[39] == "0"


def test_a_fix_order_that_crosses_the_reload_stays_with_its_client(exchange: Exchange, n: int):
    configure(exchange, "fix", clients(n, ""))
    (desk := firm(exchange, f"D{n}")).log_on()
    (exchange.folder / "fix.toml").write_text(GATEWAY_VENUE + clients(n, "ann"))
    popen(exchange.fix).send_signal(signal.SIGHUP)
    ids = map(str, itertools.count())
    with pytest.raises(Disconnected):
        wait_for(lambda: request(desk, "D", order(next(ids), BUY, 1, str(n))) is None)  # trades until it raises
    with firm(exchange, f"D{n}") as returned:
        returned.send("q", {11: "all", 530: 7, 60: TIME})
        wait_for(lambda: not owners_of_orders(exchange, n))


def test_a_new_version_applies_once_the_orders_of_the_old_one_have_ended(exchange: Exchange, n: int):
    configure(exchange, "fix", clients(n, ""))
    with firm(exchange, f"D{n}") as old:
        request(old, "D", order("old", BUY, 2, str(n)))
    configure(exchange, "fix", clients(n, "") + 'version = "FIX.4.2"')
    with pytest.raises(FixLogonRefused):
        firm(exchange, f"D{n}", version="FIX.4.2").log_on()
    with old:
        assert cancel(old, "old") == "4"
    with firm(exchange, f"D{n}", version="FIX.4.2"), pytest.raises(FixLogonRefused):
        old.log_on()


def test_another_users_session_of_the_same_name_is_neither_continued_nor_copied(exchange: Exchange, n: int):
    configure(exchange, "fix", clients(n, "ann"))
    with firm(exchange, f"A{n}") as audit:
        with Client(exchange.client("firm").config, name=f"FIX.4.4:D{n}->SERIATIM") as namesake:
            administer(namesake, NewOrder(1, 1, Side.BUY, 1, 1))
        with firm(exchange, f"D{n}") as desk:
            assert request(desk, "D", order("own", BUY, 1, str(n)))[11] == audit.receive()[11] == "own"
    assert owners_of_orders(exchange, n) == ["firm", "ann"]


@pytest.mark.parametrize("restarts", [False, True])
def test_a_drop_copys_only_client_is_removed_and_its_fills_are_still_copied(exchange: Exchange, n: int, restarts: bool):
    configure(exchange, "fix", clients(n, "ann"))
    with firm(exchange, f"A{n}") as audit:
        (desk := firm(exchange, f"D{n}")).log_on()
        request(desk, "D", order("rests", BUY, 1, str(n)))
        audit.receive()
        admin(exchange, "fix-client", "remove", f"D{n}")
        with pytest.raises(Disconnected):
            desk.receive()
    configure(exchange, "fix", clients(n, None), restarts=restarts)
    with pytest.raises(FixLogonRefused):
        desk.log_on()
    with audit:
        sell(exchange, n)
        assert audit.receive()[150] == "F"
        configure(exchange, "fix", f"[client.A{n}]\ndrop-copy-of = []")
        assert "read-only" in request(audit, "D", order("forbidden", BUY, 1, "1"))[58]


@CHANGES
def test_a_key_gets_its_new_user_once_its_orders_have_ended(
    exchange: Exchange, n: int, old: str, new: str, restarts: bool
):
    web, old, new = exchange.web, old and f"{old}{n}", new and f"{new}{n}"
    configure(exchange, "http", key(f"k{n}", "old", old) + key("revoked", "bob"))
    resting = web.order("buy", 1, str(n), who="old").body["id"]
    configure(exchange, "http", key(f"k{n}", "old", new), restarts=restarts)
    assert web.request("GET", "/orders", who="bob").status == 401
    assert web.request("DELETE", f"/orders/{resting}", who="old").body["status"] == "cancelled"
    admin(exchange, "reload")
    assert web.order("buy", 1, str(n), who="old").status == 201
    assert sessions(exchange)[-1].owner == (new or "gateway")


@pytest.mark.parametrize(
    ("action", "at_once", "restarts"),
    [
        (UserAction.DISABLE, False, False),
        (UserAction.KILL, True, False),
        *((UserAction.DISABLE, at_once, True) for at_once in (False, True)),
    ],
)
def test_a_stopped_key_does_not_escape_by_a_rotation_and_a_rename(
    exchange: Exchange, n: int, action: UserAction, at_once: bool, restarts: bool
):
    def status(who: str) -> int:
        return exchange.web.order("buy", 1, str(n), who=who).status

    configure(exchange, "http", key(f"k{n}", "old"))
    with trading(exchange.web, None, "old") as socket:
        session = sessions(exchange)[-1].session
        exchange.administer(SetUserStatus(action, "", session))
        configure(exchange, "http", key(f"renamed{n}" if at_once else f"k{n}", "new"))
        with pytest.raises(ConnectionClosed):
            socket.recv(TIMEOUT_S)
    assert (status("old"), status("new")) == (401, 403)
    configure(exchange, "http", key(f"renamed{n}", "new"), restarts=restarts)
    assert (status("old"), status("new")) == (401, 403)
    exchange.administer(SetUserStatus(UserAction.ENABLE, "", session))
    assert status("new") == 201


def test_a_start_warns_of_a_new_key_in_place_of_a_disabled_one(exchange: Exchange, n: int):
    configure(exchange, "http", key(f"k{n}", "old"))
    assert exchange.web.order("buy", 1, str(n), who="old").status == 201
    exchange.administer(SetUserStatus(UserAction.DISABLE, "", sessions(exchange)[-1].session))
    configure(exchange, "http", key(f"renamed{n}", "new"), restarts=True)
    assert has_logged(exchange.http, "disabled or killed key is missing", f"k{n}", f"renamed{n}")


def test_a_request_without_the_trailer_gets_the_short_rows_of_the_fix_sessions(exchange: Exchange):
    config = exchange.client("firm").config
    with Client(config, name="FIX listed"), Client(config, name="http omitted"):
        query = RecorderQuery(exchange.client().config, "the sessions", [Form(FixSessionsRequest(user="", **UNSIGNED))])
        rows = query.result().rows("the sessions", FIX_SESSION)
    assert rows[["name", "owner"]].tolist()[-1] == (b"FIX listed", b"firm")


def test_a_rotated_key_keeps_its_orders_when_a_restart_changes_its_user(exchange: Exchange, n: int):
    web, config, user = exchange.web, exchange.client().config, f"eve{n}"
    configure(exchange, "http", key("retiring", "old", user) + key(f"k{n}", "new", user))
    with trading(web, None, "new"):
        resting = web.order("buy", 1, str(n), who="new").body["id"]
        configure(exchange, "http", key(f"k{n}", "new", user))
        assert next(each for each in gateway_sessions(config) if each.owner == user).is_connected
    wait_for(lambda: any(user in each.name for each in named_sessions(exchange.client("gateway").config)))
    configure(exchange, "http", key(f"k{n}", "new", f"fay{n}"), restarts=True)
    assert web.request("GET", f"/orders/{resting}", who="new").status == 200
    configure(exchange, "http", key(f"other{n}", "old", f"fay{n}"))
    wait_for(lambda: has_logged(exchange.http, "has live orders, but no key", user))

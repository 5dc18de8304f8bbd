"""The status and limits of a user or a tenant apply on every route to the venue."""

import json
from collections.abc import Iterator
from contextlib import ExitStack
from pathlib import Path

import pytest
from websockets.exceptions import ConnectionClosed

import seriatim
from seriatim.client import Client, administer
from seriatim.client._instruments import instruments
from seriatim.config import IPC
from seriatim.engine import NewOrder, RiskScope, SetLimits, SetUserStatus, Side, UserAction
from seriatim.errors import Disconnected, FollowRefused, LogonRefused
from seriatim.gateways.fix.client import FixClient
from seriatim.schemas import FollowEnd, RefusalReason
from seriatim.venue.supervisor.helpers import free_port
from seriatim.venue.supervisor.services import GatewayProcess
from tests.bus.bus_help import has_logged
from tests.gateways.deployment import log_on, order
from tests.gateways.exchange import ROLES, Exchange, key
from tests.gateways.http.web_sockets import PLACE, call, live_prices, trading
from tests.refusals import has_reason
from tests.venue.processes import list_users
from tests.waiting import TIMEOUT_S, wait_for


@pytest.fixture(scope="module")
def shared(tmp_path_factory: pytest.TempPathFactory) -> Iterator[Exchange]:
    """A venue whose keys `alice` and `bob` have no user. The test client `viewer` holds the key of the user `firm`."""
    keys = (
        key("alice", "alice"),
        key("bob", "bob"),
        key("firm", "viewer", "firm"),
        key("admin", "admin", "firm") + 'scopes = ["administer"]\n',
        key("supervisor", "slow", "supervisor") + 'scopes = ["administer"]\n',
        key("operator", "few") + 'scopes = ["administer"]\n',
    )
    with Exchange(tmp_path_factory.mktemp("venue"), *keys) as exchange:
        yield exchange


@pytest.fixture
def exchange(shared: Exchange) -> Iterator[Exchange]:
    """The shared venue. Its books are emptied and its users enabled after each test."""
    yield shared
    for user in ("firm", "gateway"):
        shared.administer(SetUserStatus(UserAction.KILL, user))
        shared.administer(SetUserStatus(UserAction.ENABLE, user))


def test_an_http_key_cannot_administer_without_the_role(exchange: Exchange):
    assert exchange.web.request("POST", "/admin/halt", {"all": True}, who="admin").status == 409
    assert exchange.web.order("buy", 1, "1.00").status == 201


@pytest.mark.system
@pytest.mark.parametrize("who", ["slow", "few"], ids=["with a user", "without a user"])
def test_an_http_key_administers_with_the_role(exchange: Exchange, who: str):
    web = exchange.web
    assert web.request("POST", "/admin/disable", {"user": "gateway"}, who=who).body["error"] == "own_user"
    for action, target, trader, status in (
        ("halt", {"instrument": "OAK"}, "alice", 409),
        ("resume", {"instrument": "OAK"}, "alice", 201),
        ("disable", {"user": "firm"}, "viewer", 403),
        ("enable", {"key": "firm"}, "viewer", 201),
        ("disable", {"key": "alice"}, "alice", 403),
        ("enable", {"key": "alice"}, "alice", 201),
    ):
        response = web.request("POST", f"/admin/{action}", target, who=who)
        assert response.status == 200, response.body
        wait_for(lambda trader=trader, status=status: web.order("buy", 1, "1.00", who=trader).status == status)


def test_a_revoked_key_loses_its_order_entry_websocket_and_its_protected_orders(exchange: Exchange):
    def reload(text: str, status: int) -> None:
        file.write_text(text)
        exchange.reload()
        assert exchange.web.request("GET", "/key", who="viewer").status == status

    original = (file := exchange.folder / "http.toml").read_text()
    with trading(exchange.web, 0, "viewer") as revoked, trading(exchange.web) as kept:
        assert call(revoked, PLACE)["status"] == 201
        reload(original.replace(key("firm", "viewer", "firm"), ""), 401)
        with pytest.raises(ConnectionClosed, match=r"1008.*wrong_key"):
            revoked.recv(TIMEOUT_S)
        assert call(kept, PLACE)["status"] == 201
    reload(original, 200)
    wait_for(lambda: not live_prices(exchange.web, "viewer"))


@pytest.mark.parametrize("grace_s", [0, 1])
def test_a_user_that_may_no_longer_trade_loses_its_protected_orders(exchange: Exchange, grace_s: int):
    users = (file := exchange.folder / "users.toml").read_text()
    with ExitStack() as stack:
        stack.callback(exchange.reload)
        stack.callback(file.write_text, users)
        with trading(exchange.web, grace_s, "viewer") as client:
            assert call(client, PLACE)["status"] == 201
            file.write_text(users.replace(json.dumps(ROLES["firm"]), json.dumps(ROLES["supervisor"])))
            exchange.reload()
        wait_for(lambda: not live_prices(exchange.web, "viewer"))
        with pytest.raises(ConnectionClosed, match="not_allowed"):
            wait_for(lambda: place_protected(exchange, 1))
    wait_for(lambda: place_protected(exchange, 0))
    wait_for(lambda: not live_prices(exchange.web, "viewer"))


def place_protected(exchange: Exchange, grace_s: int) -> bool:
    """Return False if the gateway asks for a reconnect, because a reload has just ended the session's logon."""
    try:
        with trading(exchange.web, grace_s, "viewer") as client:
            return call(client, PLACE)["status"] == 201
    except ConnectionClosed as closed:
        if closed.rcvd is None or closed.rcvd.code != 1013:
            raise
        return False


def fix_status(client: FixClient, fields: dict[int, object]) -> str:
    client.send("D", fields)
    return client.receive(TIMEOUT_S)[39]


@pytest.mark.system
def test_a_kill_cancels_on_every_route_and_holds_for_a_new_desk_until_it_is_released(exchange: Exchange):
    with exchange.client("firm") as direct, exchange.firm("FIRM") as fix:
        administer(direct, NewOrder(1, 1, Side.BUY, 1, 100))
        assert fix_status(fix, order("rests", 1, 1, "1.00")) == "0"
        resting = exchange.web.order("buy", 1, "1.00", who="viewer").body["id"]
        assert "user firm is killed" in exchange.admin("user", "kill", "firm")
        assert fix.receive(TIMEOUT_S)[39] == "4"
        wait_for(lambda: exchange.web.request("GET", f"/orders/{resting}", who="viewer").body["status"] == "cancelled")
        wait_for(lambda: len(direct.orders().orders) == 0)
    with exchange.firm("FIRM", "NEW") as desk:
        assert fix_status(desk, order("killed", 1, 1, "1.00")) == "8"
        assert exchange.web.order("buy", 1, "1.00", who="viewer").status == 409
        assert ["firm", "killed"] in [line.split() for line in exchange.admin("show").splitlines()]
        exchange.admin("user", "release", "firm")
        assert fix_status(desk, order("released", 1, 1, "1.00")) == "0"


@pytest.mark.system
def test_disabling_ends_and_refuses_logons_on_every_route_and_leaves_others_alone(exchange: Exchange):
    web, fix, direct = exchange.web, exchange.firm("FIRM"), exchange.client("firm")
    target = {"channel": IPC, "aeron_dir": direct.config.aeron_dir, "user": "firm", "key": direct.config.key}
    with ExitStack() as stack:
        relay = stack.enter_context(GatewayProcess(direct.config.aeron_dir, protocol="grpc"))
        unreachable_channel = f"aeron:udp?endpoint=127.0.0.1:{free_port()}"
        remote = stack.enter_context(
            Client(exchange.client_config("firm", ingress=unreachable_channel, fallback=f"127.0.0.1:{relay.port}"))
        )
        follower = stack.enter_context(seriatim.follow(1, "events", **target))
        stack.enter_context(direct)
        fix.log_on()
        assert web.order("buy", 1, "1.00", who="viewer").status == 201
        assert "user firm is disabled" in exchange.admin("user", "disable", "firm")
        for client in (direct, remote):
            with pytest.raises(LogonRefused) as refused:
                client.call(NewOrder(1, 1, Side.BUY, 1, 100))
            assert refused.value.reason == RefusalReason.USER_DISABLED
        with pytest.raises(Disconnected):
            fix.receive(TIMEOUT_S)
        with pytest.raises(FollowRefused, check=has_reason(FollowEnd.NOT_ALLOWED)):
            wait_for(lambda: follower.poll() and None)  # polls until it raises
    with pytest.raises(FollowRefused):
        instruments(direct.config)
    with pytest.raises(Disconnected):
        exchange.firm("FIRM", "ANOTHER").log_on()
    wait_for(lambda: has_logged(exchange.fix, "ANOTHER", "the user is disabled"))
    wait_for(lambda: web.request("GET", "/orders", who="viewer").status != 200)  # the gateway has seen the logon end
    for response in (web.order("buy", 1, "1.00", who="viewer"), web.request("GET", "/orders", who="viewer")):
        assert (response.status, response.body["error"]) == (403, "user_disabled")
    wait_for(lambda: has_logged(exchange.http, "a key was refused", "firm", "the user is disabled"))
    assert web.order("buy", 1, "1.00", who="alice").status == 201
    exchange.admin("user", "enable", "firm")
    assert len(web.request("GET", "/orders", who="viewer").body) == 1


@pytest.mark.parametrize("field", ["account", "self_trade_group"])
def test_keys_without_a_user_can_trade_with_each_other_despite_equal_accounts_or_groups(exchange: Exchange, field: str):
    exchange.web.order("sell", 5, "100.00", who="alice", **{field: 1})
    taker = exchange.web.order("buy", 5, "100.00", who="bob", self_trade_prevention="cancel_oldest", **{field: 1})
    assert taker.body["status"] == "filled"


def test_the_limits_of_an_account_are_counted_for_each_key(exchange: Exchange):
    exchange.administer(SetLimits(RiskScope.ACCOUNT, 2, open_orders_max=1))
    placed = [exchange.web.order("buy", 1, "1.00", who=who, account=2).status for who in ("alice", "bob", "bob")]
    assert placed == [201, 201, 409]
    limits = json.loads(exchange.admin("show", "--json"))["limits"]
    owners = {(row["user"], row["tenant"]) for row in limits if "tenant" in row}
    assert owners == {("gateway", "http alice"), ("gateway", "http bob")}


def test_fix_firms_without_a_user_are_separate_tenants_and_the_desks_of_one_firm_are_not(exchange: Exchange):
    prevention = {1: 3, 2964: 2}
    with exchange.firm("ANN") as ann, exchange.firm("BOB") as bob, exchange.firm("ANN", "B") as second_desk:
        assert fix_status(ann, order("rests", 2, 5, "100.00") | prevention) == "0"
        fix_status(bob, order("trades", 1, 1, "100.00") | prevention)
        assert ann.receive(TIMEOUT_S)[39] == "1"
        fix_status(second_desk, order("prevented", 1, 1, "100.00") | prevention)
        assert ann.receive(TIMEOUT_S)[39] == "4"
        sessions = json.loads(exchange.admin("show", "--json"))["sessions"]
        first = next(row["id"] for row in sessions if row["tenant"] == "FIX ANN->SERIATIM")
        exchange.admin("user", "kill", "--of-session", str(first))
        assert second_desk.receive(TIMEOUT_S)[39] == "4"


@pytest.mark.system
def test_removed_users_are_always_refused_and_unlisted_users_only_if_configured(tmp_path: Path):
    keys = key("gone", "alice", "gone"), key("unlisted", "bob", "nobody"), key("own", "slow")
    with Exchange(tmp_path, *keys) as exchange:
        web = exchange.web
        assert web.order("buy", 1, "1.00", who="alice").status == 201
        list_users(tmp_path, {name: ROLES[name] for name in ("gateway", "firm")})
        exchange.restart_node()
        assert web.order("buy", 1, "1.00", who="alice").body["error"] == "user_disabled"
        assert web.order("buy", 1, "1.00", who="bob").status == 201
        log_on(fix := exchange.firm("ANN"))
        fix.log_out()
        with pytest.raises(Disconnected):
            exchange.firm("GONE", "B").log_on()
        wait_for(lambda: has_logged(exchange.fix, "GONE", "removed from the list"))
        assert "disabled: removed from the list" in exchange.admin("show")
        exchange.restart_node("--listed-users-only")
        assert web.order("buy", 1, "1.00", who="bob").body["error"] == "user_not_listed"
        assert web.request("GET", "/orders", who="bob").body["error"] == "user_not_listed"
        assert web.order("buy", 1, "1.00", who="slow").status == 201


@pytest.mark.system
def test_a_key_keeps_its_orders_over_an_upgrade_and_a_rename_and_orders_without_a_key_are_reported(tmp_path: Path):
    with Exchange(tmp_path, key("old", "alice"), node_options=("--logic-version", "6")) as exchange:
        web = exchange.web
        resting = web.order("sell", 5, "100.00", account=1).body["id"]
        exchange.restart_node("--logic-version", "7")
        exchange.restart_http(key("new", "alice"), key("old", "bob"))
        assert [row["id"] for row in web.request("GET", "/orders").body] == [resting]
        taker = web.order("buy", 1, "100.00", who="bob", account=1, self_trade_prevention="cancel_oldest")
        assert taker.body["status"] == "filled"
        assert not has_logged(exchange.http, "belong to no key")
        exchange.restart_http(key("old", "bob"))
        wait_for(lambda: has_logged(exchange.http, "live orders belong to no key", "http old"))

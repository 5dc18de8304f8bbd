"""Stock QuickFIX and a plain HTTP client of a cluster, while its leader, their gateway or a whole machine fails."""

import json
import re
import shutil
from collections.abc import Iterator
from concurrent.futures import ThreadPoolExecutor
from contextlib import ExitStack, contextmanager
from dataclasses import replace
from pathlib import Path

import pytest
from websockets.exceptions import ConnectionClosed

pytest.importorskip("quickfix")

from seriatim.client import administer
from seriatim.cluster.admin.operations import transfer
from seriatim.engine import EventKind
from seriatim.errors import Disconnected
from seriatim.gateways.fix.client import FixClient
from seriatim.schemas import Side
from seriatim.tools.traders.python import PythonTrader
from seriatim.venue.supervisor.helpers import free_port
from seriatim.venue.supervisor.services import GatewayProcess
from seriatim.venue.supervisor.venue import SupervisedVenue
from tests.bus.bus_help import has_logged, instrument, suspended
from tests.bus.bus_help import order as bus_order
from tests.cluster.cluster_help import followers
from tests.cluster.gateway_clients import (
    FixBuyer,
    FixSubscriber,
    HttpBuyer,
    WebSubscriber,
    journal_orders,
    sell_all,
    trading,
)
from tests.cluster.gateway_venue import GatewayVenue, Site
from tests.cluster.steady_flow import SteadyFlow
from tests.gateways.deployment import order
from tests.gateways.http_venue import HttpClient
from tests.gateways.market_venue import open_socket
from tests.waiting import TIMEOUT_S, wait_for

pytestmark = pytest.mark.system

FIX_CLIENTS = """
[client.STAYS]
cancel-on-disconnect = "0s"
[client.LEADER]
cancel-on-disconnect = "5min"
[client.FOLLOWER]
[client.PAUSED]
[client.LATE]
[client.CUT]
[client.TWICE]
[client.WATCHER]
[client.AMENDED]
[client.COPY-STAYS]
drop-copy-of = ["STAYS"]
[client.COPY-LEADER]
drop-copy-of = ["LEADER"]
[client.COPY-FOLLOWER]
drop-copy-of = ["FOLLOWER"]
"""


@pytest.fixture(scope="module")
def running(tmp_path_factory: pytest.TempPathFactory) -> Iterator[GatewayVenue]:
    with GatewayVenue(tmp_path_factory.mktemp("gateways"), FIX_CLIENTS) as venue:
        yield venue


@pytest.fixture
def venue(running: GatewayVenue) -> GatewayVenue:
    """The shared venue, with any stopped process restarted and the gateway logs cleared."""
    running.recover()
    for site in running.sites:
        site.fix.log.clear()
        site.http.log.clear()
    return running


def buyers(venue: GatewayVenue, folder: Path, sender: str, timeout_s: int = 30) -> tuple[FixBuyer, HttpBuyer]:
    """Clients that begin at the first site. `timeout_s` is the FIX heartbeat interval, and the HTTP timeout."""
    fix = FixBuyer(folder, [site.fix.port for site in venue.sites], sender, timeout_s)
    return fix, HttpBuyer([site.http.port for site in venue.sites], timeout_s)


def fix_client(site: Site, sender: str) -> FixClient:
    return FixClient("127.0.0.1", site.fix.port, sender=sender, target="SERIATIM", timeout_s=TIMEOUT_S)


@contextmanager
def drop_copy(venue: GatewayVenue, folder: Path, sender: str, buyer: FixBuyer) -> Iterator[None]:
    """Run QuickFIX as a drop copy of `sender`, and check that it ends with exactly the buyer's reports."""
    with FixBuyer(folder, [site.fix.port for site in venue.sites], f"COPY-{sender}").firm as copy:
        yield
        expected = [report[17] for report in buyer.firm.reports()]
        wait_for(lambda: len(copy.reports()) >= len(expected))
    assert ([report[17] for report in copy.reports()], copy.rejects()) == (expected, [])


@contextmanager
def failed_leader(venue: GatewayVenue, fault: str) -> Iterator[None]:
    """Kill or pause the leader, yield once a successor is elected, and then restore the old leader."""
    leader = venue.cluster.leader()
    term = leader.counters()["term"]
    getattr(leader, fault)()
    try:
        venue.cluster.leader(after_term=term)
        yield
    finally:
        if fault == "pause":
            leader.resume()
    venue.cluster.start()
    venue.cluster.await_caught_up()


def test_clients_notice_nothing_but_a_pause_when_the_leader_fails(venue: GatewayVenue, tmp_path: Path):
    fix, http = buyers(venue, tmp_path, "STAYS")
    with drop_copy(venue, tmp_path, "STAYS", fix), trading(venue, fix, http) as state:
        for fault in ("kill", "pause"):
            with failed_leader(venue, fault):
                state.await_new_orders()
        transfer(venue.cluster.config)
    assert (fix.logons(), http.streams, http.failures) == (1, 1, {})
    numbers = [message.number for message in fix.firm.inbound if message.kind != "4"]  # without keep-alives
    assert numbers == list(range(1, len(numbers) + 1))


def test_logons_and_orders_for_a_new_instrument_wait_for_the_next_leader(venue: GatewayVenue):
    site, web = venue.sites[0], HttpClient(venue.sites[0].http.port)
    with venue.client() as operator:
        administer(operator, instrument(2))
    with ExitStack() as stack, ThreadPoolExecutor() as pool:
        early, late = stack.enter_context(fix_client(site, "TWICE")), fix_client(site, "LATE")
        with ExitStack() as outage:
            outage.enter_context(suspended(followers(venue.cluster)[0]))
            venue.cluster.leader().kill()
            for process in venue.recorders:
                outage.enter_context(suspended(process))
            wait_for(lambda: all(has_logged(p, "venue connection lost") for p in (site.fix, site.http)))
            early.send("D", order("new symbol", 1, 1, "1", "OAK2"))
            logon, duplicate = pool.submit(late.log_on), pool.submit(fix_client(site, "TWICE").log_on)
            requests = [
                pool.submit(web.order, "buy", 1, "1", who="few", instrument="OAK2"),
                pool.submit(web.request, "GET", "/orders"),
                pool.submit(web.request, "GET", "/ready"),
            ]
            wait_for(lambda: sum("waiting for the venue" in line for line in list(site.fix.log)) >= 3)
        assert [request.result().status for request in requests] == [201, 200, 200]
        logon.result()
        late.log_out()
        assert isinstance(duplicate.exception(), Disconnected)
        assert early.receive(TIMEOUT_S)[150] == "0"


@pytest.mark.serial
def test_a_new_instrument_is_traded_whichever_recorder_hangs(venue: GatewayVenue):
    with fix_client(venue.sites[0], "WATCHER") as fix, venue.client() as operator:
        for number, recorder in enumerate(venue.recorders, 5):
            administer(operator, instrument(number))
            with suspended(recorder):
                fix.send("D", order(str(number), 1, 1, "1", f"OAK{number}"))
                report = fix.receive(TIMEOUT_S)
            assert report[150] == "0", report


def test_market_data_continues_without_a_gap_while_any_publisher_runs(venue: GatewayVenue):
    first, second = venue.sites
    with venue.client() as trader, ExitStack() as stack:
        administer(trader, instrument(3))
        first_seq = int(trader.call(bus_order(1, quantity=10**6, instrument=3))["seq"][0])
        subscribers = [stack.enter_context(kind(first, "OAK3")) for kind in (FixSubscriber, WebSubscriber)]
        stack.enter_context(WebSubscriber(second, "OAK3"))

        def trade() -> int:
            number = trader.next_number
            return int(trader.call(bus_order(number, Side.SELL, quantity=number, instrument=3))["seq"][0])

        for publisher in (venue.publishers[0], venue.publishers[2]):
            trade()
            publisher.kill()
            last_seq = trade()
            for subscriber in subscribers:
                subscriber.read_until(trader.next_number - 1)
        moved = stack.enter_context(WebSubscriber(second, "OAK3", after=subscribers[1].numbers[0]))
        moved.read_until(trader.next_number - 1)
    events = venue.journal_events(first_seq, last_seq)
    quantities = events["quantity"][events["kind"] == EventKind.FILLED].tolist()
    assert [subscriber.trades for subscriber in (*subscribers, moved)] == [quantities, quantities, quantities[1:]]


def test_a_client_without_udp_trades_over_grpc_while_the_leader_fails(venue: GatewayVenue):
    pytest.importorskip("grpc")
    blocked = tuple(f"aeron:udp?endpoint=127.0.0.1:{free_port()}" for _ in range(3))
    with GatewayProcess(venue.sites[0].aeron_dir, "--cluster", str(venue.cluster.file), protocol="grpc") as gateway:
        trader = PythonTrader(
            lambda: replace(venue.client_config(), members=blocked, fallback=f"127.0.0.1:{gateway.port}")
        )
        with venue.client() as seller:
            first_seq = sell_all(seller)
            with SteadyFlow(trader) as orders, failed_leader(venue, "pause"):
                orders.await_new_order()
                assert trader.live_orders()
            events = venue.journal_events(first_seq + 1, sell_all(seller))
    assert sorted(journal_orders(events, orders.sent)[0]) == orders.sent


@pytest.mark.serial
def test_gateways_reach_a_member_that_their_cluster_file_lacks(venue: GatewayVenue, tmp_path: Path):
    text, added = venue.cluster.file.read_text(), followers(venue.cluster)[0]
    (tmp_path / "cluster").mkdir()
    file = tmp_path / "cluster" / venue.cluster.file.name
    file.write_text(re.sub(rf"\[member\.{added.id}\](\n.+)+", "", text))
    for name in ("fix.toml", "http.toml", "cluster/operator.key"):
        shutil.copy(venue.cluster.file.parents[1] / name, tmp_path / name)
    with SupervisedVenue(tmp_path) as machine, venue.client() as trader, ExitStack() as stack:
        site = Site(machine, "third")
        administer(trader, instrument(4))
        trader.call(bus_order(1, quantity=10, instrument=4))
        machine.start()
        fix, web = stack.enter_context(fix_client(site, "LATE")), HttpClient(site.http.port)
        subscribers = [stack.enter_context(kind(site, "OAK4")) for kind in (FixSubscriber, WebSubscriber)]
        transfer(venue.cluster.config, added.id)
        for member in venue.cluster.members:
            if member is not added:
                for process in venue.beside(member):
                    stack.enter_context(suspended(process))
        fix.send("D", order("added", 2, 1, "100", "OAK4"))
        assert fix.receive(TIMEOUT_S)[150] == "0"
        assert web.order("sell", 2, "100", who="bob", instrument="OAK4").body["filled"] == "2"
        for subscriber in subscribers:
            subscriber.read_until(2)
            assert subscriber.trades == [1, 2]


def test_paused_gateways_disturb_no_client_when_they_resume(venue: GatewayVenue, tmp_path: Path):
    first = venue.sites[0]
    with trading(venue, *buyers(venue, tmp_path, "PAUSED", timeout_s=2)) as state:
        with suspended(first.fix), suspended(first.http):
            state.await_new_orders()
        wait_for(lambda: has_logged(first.fix, "client disconnected", "PAUSED"))


def test_an_abandoned_request_does_not_take_the_session_back(venue: GatewayVenue):
    first, second = venue.sites
    web, request = HttpClient(second.http.port), {"who": "bob", "headers": {"Idempotency-Key": "moved"}}
    with ExitStack() as stack:
        with suspended(first.http):
            with pytest.raises(TimeoutError):
                HttpClient(first.http.port, timeout_s=0.2).order("buy", 1, "1", **request)
            assert web.order("buy", 1, "1", **request).status == 201
            stream = stack.enter_context(open_socket(second.http.port, "/stream", "bob"))
            stream.recv(TIMEOUT_S)
        # Logons are serialized, so a logon for the stale request would precede this request's logon.
        assert HttpClient(first.http.port).request("GET", "/orders", who="viewer").status == 200
        assert web.request("DELETE", "/orders", who="bob").body == {"orders": 1}
        assert json.loads(stream.recv(TIMEOUT_S))["orders"][0]["status"] == "cancelled"


def test_partitioned_gateways_disconnect_their_clients(venue: GatewayVenue, tmp_path: Path):
    """Without its media driver a gateway reaches its clients, but no member."""
    first, second = (HttpClient(site.http.port) for site in venue.sites)
    assert first.order("buy", 1, "1", who="bob").status == 201
    fix, http = buyers(venue, tmp_path, "CUT")
    with trading(venue, fix, http) as state, open_socket(first.port, "/stream", "bob") as stream:
        stream.recv(TIMEOUT_S)
        with suspended(venue.sites[0].driver):
            lost = first.order("buy", 2, "1", who="bob")
            state.await_new_orders()
            with pytest.raises(ConnectionClosed, match="1013"):
                stream.recv(TIMEOUT_S)
            assert [first.request("GET", path, who="bob").status for path in ("/ready", "/orders")] == [503, 503]
            with pytest.raises(Disconnected):
                fix_client(venue.sites[0], "LATE").log_on()
            venue.sites[0].driver.kill()
            shutil.rmtree(venue.sites[0].aeron_dir)
        venue.recover()
    assert lost.status == 504
    (path,) = re.findall(r"GET (/outcomes/\S+)", lost.body["message"])
    assert second.order("buy", 3, "1", who="bob").status == 201  # reuses the lost command's number
    assert second.request("GET", path, who="bob").body == {"executed": False}
    assert first.request("GET", path, who="bob").status == 410
    assert [entry["quantity"] for entry in first.request("GET", "/orders", who="bob").body] == ["1", "3"]
    with fix_client(venue.sites[0], "LATE"):
        first.request("DELETE", "/orders", who="bob")


@pytest.mark.parametrize("role", ["LEADER", "FOLLOWER"])
def test_clients_continue_at_another_gateway_when_a_machine_dies(venue: GatewayVenue, tmp_path: Path, role: str):
    fix, http = buyers(venue, tmp_path, role)
    with drop_copy(venue, tmp_path, role, fix), trading(venue, fix, http):
        venue.kill_machine(venue.cluster.leader() if role == "LEADER" else followers(venue.cluster)[0])
    # The logon waits until the venue has noticed the death of the first gateway.
    assert not has_logged(venue.sites[1].fix, "a logon was refused")
    assert http.port == venue.sites[1].http.port

"""FIX market data from a real gateway, read by QuickFIX, QuickFIX/J and `FixClient` while others trade."""

import itertools
import ssl
import time
from collections.abc import Callable, Iterator
from pathlib import Path

import pytest

from tests.bus.bus_help import instrument
from tests.gateways.fix.market_data import MarketDataVenue, entries, market
from tests.venue import Venue

pytest.importorskip("quickfix")

from seriatim.errors import Disconnected, FixLogonRefused
from seriatim.gateways.fix.client import FixClient
from seriatim.gateways.fix.message import Message
from seriatim.venue.supervisor.services import PublisherProcess
from tests.gateways.deployment import (
    TIME,
    order,
    self_signed,
)
from tests.gateways.firms import SPECS, Firm, QuickFix
from tests.gateways.quickfix_help import VERSIONS
from tests.waiting import TIMEOUT_S, wait_for

REQUEST = {262: "book", 263: 1, 264: 0, 265: 1}
ENTRY_TYPE_GROUPS = [(267, {269: kind}) for kind in (0, 1, 2)]
OAK = (146, {55: "OAK"})


@pytest.fixture(scope="module")
def venue(tmp_path_factory: pytest.TempPathFactory) -> Iterator[MarketDataVenue]:
    with market(tmp_path_factory.mktemp("venue")) as market_venue:
        market_venue.await_listed("OAK")
        yield market_venue


def request(name: str, kind: int = 1) -> list[tuple[int, object]]:
    """Return a MarketDataRequest for OAK, for `FixClient`. `name` is its MDReqID (262), and `kind` its
    SubscriptionRequestType (263).
    """
    groups = [(267, 3), (269, 0), (269, 1), (269, 2), (146, 1), (55, "OAK")]
    return [(262, name), (263, kind), (264, 0), (265, 1), *groups]


def read_until_disconnected(client: FixClient) -> None:
    while True:
        client.receive()


def is_snapshot(message: Message) -> bool:
    return message.kind == "W"


def wait_for_snapshot(firm: Firm, name: str, entry_types: list[str]) -> None:
    """Request snapshots until one has these entry types. Market data may lag behind the execution reports."""
    deadline = time.monotonic() + TIMEOUT_S
    for attempt in itertools.count():
        request_id = f"{name} {attempt}"
        firm.send("V", {**REQUEST, 262: request_id, 263: 0}, groups=[*ENTRY_TYPE_GROUPS, OAK])
        snapshot = firm.wait(lambda message, request_id=request_id: message.get(262) == request_id)
        if [entry[269] for entry in entries(snapshot)] == entry_types:
            return
        assert time.monotonic() < deadline, snapshot
        time.sleep(0.05)


@pytest.mark.system
@pytest.mark.parametrize("version", VERSIONS)
def test_a_firm_sees_the_book_and_each_trade(venue: MarketDataVenue, engine: type[Firm], tmp_path: Path, version: str):
    if engine is QuickFix and not SPECS:
        pytest.skip("QuickFIX in C++ reads groups only with a dictionary")
    with (
        venue.deployment.client(f"DESK {version} {engine.__name__}") as trader,
        engine(tmp_path, venue.port, "WATCHER", version, ResetOnLogon="Y") as firm,
    ):
        trader.send("D", order("bid", 1, 10, "50.25"))
        trader.receive()
        time_of_bid = time.monotonic()
        firm.send("V", REQUEST, groups=[*ENTRY_TYPE_GROUPS, OAK])
        book = entries(firm.wait(is_snapshot))
        while not any(entry[269] == "0" for entry in book):  # the publisher may lag briefly
            assert time.monotonic() - time_of_bid < TIMEOUT_S
            book = entries(firm.wait(lambda message: message.kind == "X"))
        trader.send("D", order("offer", 2, 10, "50.25"))
        updates = entries(firm.wait(lambda message: message.kind == "X" and "|269=2|" in str(message)))
        assert [(entry[279], entry[269], entry.get(270)) for entry in updates] == [
            ("0", "2", "50.25"),
            ("2", "0", "50.25"),
        ]
        kinds = [message.kind for message in firm.inbound if message.get(262) == "book"]
        firm.send("V", {**REQUEST, 263: 2}, groups=[*ENTRY_TYPE_GROUPS, OAK])
        wait_for_snapshot(firm, "unsubscribed", ["2"])  # only the last trade
        trader.send("D", order("unseen", 1, 10, "50.25"))
        wait_for_snapshot(firm, "bid", ["0", "2"])
        trader.send("F", {11: "off", 41: "unseen", 55: "OAK", 54: 1, 60: TIME})
        wait_for_snapshot(firm, "cancelled", ["2"])
        assert [message.kind for message in firm.inbound if message.get(262) == "book"] == kinds
        # QuickFIX rejects its first snapshot for lacking LastUpdateTime (779).
        expected_rejects = ["|371=779|"] * (engine is QuickFix and version == "FIXT.1.1")
        assert len(firm.rejects()) == len(expected_rejects)
        assert all(expected in reject for expected, reject in zip(expected_rejects, firm.rejects(), strict=True))


@pytest.mark.system
def test_the_book_is_cleared_when_the_publisher_dies_and_resent_when_it_restarts(tmp_path: Path):
    with market(tmp_path) as venue, venue.deployment.client() as trader, venue.client() as client:
        trader.send("D", order("bid", 1, 10, "50.25"))
        trader.receive()
        client.send("V", request("book"))
        wait_for_bid(client.receive)
        venue.publisher.kill()
        assert entries(client.receive()) == []
        trader.send("D", order("better", 1, 5, "50.5"))
        trader.receive()
        venue.publisher.start()
        assert [(entry[270], entry[271]) for entry in entries(client.receive())] == [("50.5", "5"), ("50.25", "10")]


def wait_for_bid(receive: Callable[[], Message]) -> None:
    while not any(entry[269] == "0" for entry in entries(receive())):
        pass


def test_a_market_data_session_lasts_for_one_connection(venue: MarketDataVenue):
    client = venue.client("KEEPS NUMBERS", reset=False, next_out=7, next_in=5)
    with pytest.raises(FixLogonRefused, match="ResetOnLogon=Y"):
        client.log_on()
    with venue.client("TWICE") as first, venue.client("TWICE") as second:
        for client in (first, second):
            client.send("V", request("book", 0))
            assert client.receive().kind == "W"


def test_each_port_rejects_the_requests_of_the_other_and_serves_reference_data(venue: MarketDataVenue):
    with venue.deployment.client("LOST") as trader, venue.client("LOST") as client:
        trader.send("V", request("book"))
        response = trader.receive()
        assert (response.kind, response[380], str(venue.port) in response[58]) == ("j", "3", True)
        client.send("D", order("1", 1, 1, "1"))
        assert client.receive()[380] == "3"
        client.send("x", {320: "all", 559: 4})
        assert client.receive()[55] == "OAK"
        client.send("e", {324: "state", 55: "OAK", 263: 0})
        assert client.receive()[326] == "17"


@pytest.mark.system
def test_tls_passwords_and_the_throttle_apply_to_market_data(tmp_path: Path):
    self_signed(tmp_path, "venue")
    config = tmp_path / "fix.toml"
    config.write_text("""
        [client.DATA]
        password = "opensesame"
        messages-per-second = 10
        [tls]
        certificate = "venue.pem"
        key = "venue.key"
    """)
    tls = ssl.create_default_context(cafile=tmp_path / "venue.pem")
    with market(tmp_path, "--config", str(config)) as venue:
        for refused in ({"password": "wrong", "tls": tls}, {"password": "opensesame"}):
            with pytest.raises(Disconnected):
                venue.client(**refused).log_on()
        with venue.client(password="opensesame", tls=tls) as client:
            started_at = time.monotonic()
            for number in range(30):
                client.send("V", request(str(number), 0))
            assert {client.receive().kind for _ in range(30)} == {"W"}
            assert time.monotonic() - started_at > 1.5, "a burst of ten, then ten per second"


def test_a_slow_consumer_converges_on_the_same_book(venue: MarketDataVenue):
    venue.deployment.define(2, "ELM")
    venue.await_listed("ELM")
    with venue.deployment.client("BUSY") as trader, venue.client("LATE") as slow_consumer:
        slow_consumer.send("V", [(262, "elm"), (263, 1), (264, 0), (265, 1), (267, 1), (269, 0), (146, 1), (55, "ELM")])
        for number in range(5_000):
            trader.send("D", order(str(number), 1, 1, f"50.{number % 50:02}", "ELM"))
        for _ in range(5_000):
            trader.receive()
        book: dict[str, int] = {}
        while sum(book.values()) < 5_000:
            if is_snapshot(message := slow_consumer.receive()):  # also sent after a stall of the publisher
                book.clear()
            for entry in entries(message):
                assert (entry[270] in book) == (entry.get(279) == "1")
                book[entry[270]] = int(entry[271])
        assert book == {f"50.{cents:02}".rstrip("0").rstrip("."): 100 for cents in range(50)}


def test_gateway_status_lists_market_data_sessions(venue: MarketDataVenue):
    def state() -> str:
        return venue.deployment.client_status("FIX.4.4:SEEN->SERIATIM market data")["state"]

    assert venue.port in venue.deployment.status()["market_data"]
    with venue.client("SEEN"):
        wait_for(lambda: state() == "logged on")
    wait_for(lambda: state() == "gone")


@pytest.mark.system
def test_market_data_from_another_venue_disconnects_the_subscribers(tmp_path: Path):
    with Venue(tmp_path / "other", listing=[instrument(1, "ASH")]) as other:
        journal = other.journal
    with market(tmp_path) as venue, venue.client() as client:
        venue.await_listed("OAK")
        client.send("V", request("book"))
        assert client.receive().kind == "W"
        venue.publisher.kill()
        aeron_dir = venue.deployment.aeron_dir
        with PublisherProcess(journal, tmp_path / "other public", aeron_dir):
            with pytest.raises(Disconnected, match="another venue"):
                read_until_disconnected(client)
            venue.await_listed("ASH")
            with venue.client("ANEW") as reconnected:
                reconnected.send("x", {320: "all", 559: 4})
                assert reconnected.receive()[55] == "ASH"

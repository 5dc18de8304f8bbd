"""Receivers, followers and clients on another host get their responses without naming a response channel."""

from collections.abc import Iterator
from contextlib import ExitStack
from dataclasses import dataclass
from pathlib import Path

import pytest

from seriatim._core.route import response_channel
from seriatim.client import Client
from seriatim.marketdata import Receiver
from seriatim.recorder.follow import follow
from seriatim.tools.network.namespaces import Network
from seriatim.venue.supervisor.services import SMALL_LOG
from tests.bus.bus_help import external_driver, instrument
from tests.gateways.networks import DESK, DESK_HOST, VENUE, VENUE_HOST, machines
from tests.marketdata.market_help import Listener, PublishingVenue
from tests.recorder.recorder_help import take_until
from tests.venue import Venue

pytestmark = pytest.mark.system

VENUE_V6, DESK_V6, DESK_SECOND = "fd00:99::1", "fd00:99::2", "10.98.0.2"
HOSTS = VENUE, f"[{VENUE_V6}]"
FEED = f"aeron:udp?endpoint={DESK}:9400"
INGRESS_PORT, RECORDER_PORT, REQUEST_PORT = 9301, 9302, 9401


def udp(host: str, port: int) -> str:
    return f"aeron:udp?endpoint={host}:{port}"


def on_all_hosts(flag: str, port: int) -> list[str]:
    return [word for host in HOSTS for word in (flag, udp(host, port))]


@dataclass
class Remote:
    """A venue on one machine, and the media driver and key of the desk on the other."""

    market: PublishingVenue
    aeron_dir: str
    key_file: Path


@pytest.fixture(scope="module")
def network() -> Iterator[Network]:
    with machines() as network:
        network.ip(VENUE_HOST, [f"address add {VENUE_V6}/64 dev eth0 nodad"])
        network.ip(DESK_HOST, [f"address add {DESK_V6}/64 dev eth0 nodad"])
        network.ip(DESK_HOST, [f"address add {DESK_SECOND}/24 dev eth0"])
        yield network


@pytest.fixture(scope="module")
def remote(network: Network, tmp_path_factory: pytest.TempPathFactory) -> Iterator[Remote]:
    allow_remote = "--listen-beyond-loopback"
    parts = {
        "node": (allow_remote, *on_all_hosts("--ingress", INGRESS_PORT)),
        "recorder": (allow_remote, *SMALL_LOG, *on_all_hosts("--serve", RECORDER_PORT)),
        "publisher": (allow_remote, "--channel", FEED, *on_all_hosts("--requests", REQUEST_PORT)),
    }
    with ExitStack() as stack:
        with network.inside(VENUE_HOST):
            venue = stack.enter_context(Venue(tmp_path_factory.mktemp("remote"), listing=(), **parts))
        with network.inside(DESK_HOST):
            aeron_dir = stack.enter_context(external_driver())
        yield Remote(PublishingVenue(venue, stack.enter_context(venue.client())), aeron_dir, venue.key_file)


@pytest.mark.parametrize(
    ("request_channel", "address"),
    [
        (udp(VENUE, 9), DESK),
        (udp("10.98.0.1", 9), DESK_SECOND),
        (udp(f"[{VENUE_V6}]", 9), f"[{DESK_V6}]"),
        (udp("localhost", 9), "127.0.0.1"),
        (f"{udp(VENUE, 9)}|interface={DESK_SECOND}", DESK_SECOND),
        (f"{udp('224.20.30.41', 9)}|interface=10.98.0.0/24", DESK_SECOND),
    ],
)
def test_the_response_address_is_the_source_address_of_the_requests(
    network: Network, request_channel: str, address: str
):
    with network.inside(DESK_HOST):
        assert response_channel(request_channel) == udp(address, 0)


@pytest.mark.parametrize("host", HOSTS)
def test_a_remote_receiver_recovers_every_missed_message(network: Network, remote: Remote, host: str):
    """Each receiver has its own driver. On a shared one, the second might find the messages in the first's image."""
    requests = udp(host, REQUEST_PORT)
    with network.inside(DESK_HOST):
        with external_driver() as driver, Receiver(FEED, requests=requests, aeron_dir=driver) as first:
            remote.market.check(first)
        remote.market.trade(200)
        remote.market.next_number()
        with (
            external_driver() as driver,
            Receiver(FEED, books=first.books, requests=requests, aeron_dir=driver) as second,
        ):
            Listener(second).check_complete(remote.market)
            assert second.requests_sent


@pytest.mark.parametrize("host", HOSTS)
def test_a_remote_follower_sees_a_remote_clients_command(network: Network, remote: Remote, host: str):
    settings = {"aeron_dir": remote.aeron_dir, "key_file": remote.key_file}
    with network.inside(DESK_HOST):
        with Client(remote.market.venue.client_config(ingress=udp(host, INGRESS_PORT), **settings)) as client:
            seq, session = int(client.call(instrument())["seq"][-1]), client.session
        with follow(seq, channel=udp(host, RECORDER_PORT), **settings) as follower:
            assert take_until(follower, seq)["session"].tolist() == [session]

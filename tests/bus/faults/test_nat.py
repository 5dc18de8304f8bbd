"""Clients, followers and receivers behind source NAT, with stateful firewalls on both sides."""

import asyncio
import shutil
import subprocess
from collections.abc import Iterator
from contextlib import ExitStack
from dataclasses import dataclass, replace
from itertools import count

import pytest

from seriatim import AsyncClient, Client, ClientConfig
from seriatim.client._instruments import instruments
from seriatim.engine import EventKind
from seriatim.marketdata import Receiver
from seriatim.recorder.follow import Follower, follow
from seriatim.tools.commands.keygen import write_tls_files
from seriatim.tools.network.namespaces import Network
from seriatim.venue.supervisor.services import SMALL_LOG
from tests.bus.bus_help import external_driver, order
from tests.gateways.networks import DESK, DESK_HOST, VENUE, VENUE_HOST, machines
from tests.marketdata.market_help import Listener, LossyBooks, PublishingVenue, lines_of
from tests.recorder.recorder_help import take_until
from tests.venue import Venue
from tests.waiting import TIMEOUT_S, wait_for

pytestmark = [pytest.mark.system, pytest.mark.skipif(not shutil.which("nft"), reason="needs nftables")]

INGRESS, RECORDER, REQUESTS = (f"aeron:udp?endpoint={VENUE}:{port}" for port in (9301, 9302, 9303))
FEED = f"aeron:udp?control={VENUE}:9304|control-mode=dynamic"
FIREWALL = "add table ip t; add chain ip t i { type filter hook input priority 0; }; add rule ip t i ct state new"
RULES = {
    VENUE_HOST: f"{FIREWALL} udp dport != 9301-9304 drop",
    DESK_HOST: f"{FIREWALL} drop; add chain ip t p {{ type nat hook postrouting priority 100; }};"
    "add rule ip t p oifname eth0 masquerade random",
}
UNLISTED = 9
"""The id of no instrument. Its orders are logged, but leave the oracle's books alone."""
ORDER_IDS = count(1)


@dataclass
class Desk:
    """A venue, and the settings of an encrypted client behind the NAT."""

    network: Network
    market: PublishingVenue
    config: ClientConfig

    def follow(self, seq: int) -> Follower:
        return follow(seq, channel=RECORDER, aeron_dir=self.config.aeron_dir, key=self.config.key, timeout_s=TIMEOUT_S)

    def drop_mappings(self) -> None:
        """Linux forgets the masqueraded flows of an address that is removed."""
        self.network.ip(DESK_HOST, [f"address {verb} {DESK}/24 dev eth0" for verb in ("del", "add")])


@pytest.fixture(scope="module")
def desk(tmp_path_factory: pytest.TempPathFactory) -> Iterator[Desk]:
    folder = tmp_path_factory.mktemp("nat")
    tls, remote = write_tls_files(folder / "tls"), "--listen-beyond-loopback"
    parts = {
        "node": (remote, *tls.server_options, "--ingress", INGRESS),
        "recorder": (remote, *tls.server_options, *SMALL_LOG, "--serve", RECORDER),
        "publisher": (remote, "--channel", FEED, "--requests", REQUESTS),
    }
    with machines() as network, ExitStack() as stack:
        for host, rules in RULES.items():
            subprocess.run([*network.launcher(host), "nft", rules], check=True)
        with network.inside(VENUE_HOST):
            venue = stack.enter_context(Venue(folder, listing=(), **parts))
        market = PublishingVenue(venue, stack.enter_context(venue.client()))
        with network.inside(DESK_HOST):
            aeron_dir = stack.enter_context(external_driver())
        config = venue.client_config(ingress=INGRESS, recorder=RECORDER, aeron_dir=aeron_dir, tls_ca_file=tls.ca)
        yield Desk(network, market, config)


@pytest.fixture(autouse=True)
def at_the_desk(desk: Desk) -> Iterator[None]:
    with desk.network.inside(DESK_HOST):
        yield


def round_trip(client: Client) -> int:
    """Send a command, and return its seq."""
    events = client.call(order(next(ORDER_IDS), instrument=UNLISTED))
    (response,) = events[events["kind"] == EventKind.REJECTED]
    return int(response["seq"])


def test_plain_and_encrypted_clients_share_a_driver_and_a_nat(desk: Desk):
    async def call() -> int:
        async with AsyncClient(desk.config) as client:
            return (await client.call(order(next(ORDER_IDS), instrument=UNLISTED)))["kind"][0]

    with Client(desk.config) as encrypted, Client(replace(desk.config, tls_ca=None)) as plain:
        assert asyncio.run(call()) == EventKind.REJECTED
        for client in (encrypted, plain):
            with desk.follow(seq := round_trip(client)) as follower:
                assert take_until(follower, seq)["session"][0] == client.session
            assert len(instruments(client.config)) == 1


def test_a_client_and_a_follower_lose_nothing_with_their_mappings(desk: Desk):
    with Client(desk.config) as client, desk.follow(round_trip(client)) as follower:
        desk.drop_mappings()
        wait_for(lambda: round_trip(client) and client._link.core.connections > 1)
        rows = take_until(follower, round_trip(client))
        assert (rows["session"] == client.session).sum() == client.answered


def test_a_receiver_recovers_missed_messages_before_and_after_it_loses_its_mappings(desk: Desk):
    books = LossyBooks()
    with Receiver(FEED, requests=REQUESTS, aeron_dir=desk.config.aeron_dir, books=books) as receiver:
        desk.market.check(receiver)
        listener = Listener(receiver)

        def request_streams() -> list[tuple[int, int]]:
            return [(line.serial, line.request_streams) for line in lines_of(receiver)]

        for drops_mappings in (False, True):
            if drops_mappings:
                old = request_streams()
                desk.drop_mappings()
                wait_for(lambda old=old: listener.poll() and request_streams() not in (old, []))
            requests_sent, books.loses_next = receiver.requests_sent, True
            desk.market.trade(200)
            listener.check_complete(desk.market)
            assert receiver.requests_sent > requests_sent

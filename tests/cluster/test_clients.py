"""Clients, gateways and recorders of a cluster of real processes, while its leader fails."""

import json
import re
import time
from collections import Counter
from collections.abc import Iterator
from concurrent.futures import ThreadPoolExecutor
from contextlib import ExitStack
from dataclasses import replace
from pathlib import Path

import pytest

from seriatim._common.limits import NODE_SILENCE_S
from seriatim._transport.discovery import addresses_of
from seriatim.aeron import Aeron
from seriatim.client import Client, Link, administer
from seriatim.client._instruments import instruments
from seriatim.cluster.admin.operations import transfer
from seriatim.cluster.clients import recorders_of, venue_config
from seriatim.config import ClientConfig
from seriatim.engine import CancelOn, ConfigureSession, EventKind
from seriatim.errors import Disconnected, NoAnswer
from seriatim.gateways.fix.client import FixClient
from seriatim.marketdata import Receiver
from seriatim.metrics.counters import counts
from seriatim.recorder.event_log import EventLog
from seriatim.recorder.follow import follow
from seriatim.schemas import Challenge, Side
from seriatim.tools.traders.fix import FixTrader
from seriatim.tools.traders.python import PythonTrader
from seriatim.venue.supervisor.cluster import SupervisedMember
from seriatim.venue.supervisor.helpers import free_port
from seriatim.venue.supervisor.services import SMALL_LOG, PublisherProcess, RecorderProcess
from tests.bus.bus_help import has_logged, instrument, order, suspended
from tests.bus.raw_connection import RawConnection
from tests.cluster.cluster_help import followers, wait_executed
from tests.cluster.gateway_venue import VENUE
from tests.cluster.steady_flow import SteadyFlow, http_trader
from tests.command_line import output_of
from tests.gateways.deployment import order as fix_order
from tests.gateways.http_venue import HttpClient, write_http_config
from tests.recorder.recorder_help import take_until
from tests.venue import Venue
from tests.waiting import TIMEOUT_S, wait_for

pytestmark = pytest.mark.system

FAILOVER_BOUND_S = 20.0
"""Time limit for a failover; generous, to allow for a loaded machine."""


def accepted_beside(member: SupervisedMember) -> Counter[int]:
    """The quantities of the accepted orders in the event log beside a member."""
    with EventLog(member.event_log) as log:
        batches = (events.rows for events in log.range(1, log.next_seq - 1))
        return Counter(int(q) for rows in batches for q in rows["quantity"][rows["kind"] == EventKind.ACCEPTED])


@pytest.fixture(scope="module")
def running(tmp_path_factory: pytest.TempPathFactory) -> Iterator[Venue]:
    """A cluster with a recorder beside each member, and both gateways on the clients' media driver."""
    folder = tmp_path_factory.mktemp("clients")
    fix = "--cluster", folder / "cluster/cluster.toml", "--key-file", folder / "cluster/operator.key"
    http = "--config", write_http_config(folder, VENUE)
    with Venue(folder, members=3, recorder=SMALL_LOG, fix=fix, http=http, liveness_s=NODE_SILENCE_S) as venue:
        yield venue


@pytest.fixture
def venue(running: Venue) -> Iterator[Venue]:
    """The shared venue. Paused or stopped members are restored after the test."""
    yield running
    for member in running.cluster.members:
        if member.is_running:
            member.resume()
    running.cluster.start()
    assert [recorder.exit_reason() for recorder in running.recorders if not recorder.is_running] == []


class FirstSessionPoller(PythonTrader):
    """Its first session's `wait` detects a failover, so the link's `ready` must log the others on again."""

    def receive(self, timeout_s: float) -> None:
        self.sessions[0].wait(timeout_s)
        self._process(self.sessions[0], self.sessions[0].poll())
        super().receive(0.0)


@pytest.mark.parametrize("fault", ["kill", "pause", "stop"])
def test_every_order_is_accepted_once_although_the_leader_fails(venue: Venue, fault: str):
    traders = {
        "client": PythonTrader(venue.client_config),
        "link": PythonTrader(venue.client_config, sessions=3),
        "polled link": FirstSessionPoller(venue.client_config, sessions=3),
        "fix": FixTrader(venue.fix.port, sender=fault.upper()),
        "http": http_trader(venue.http.port),
    }
    with ExitStack() as stack:
        flows = {name: stack.enter_context(SteadyFlow(trader)) for name, trader in traders.items()}
        for orders in flows.values():
            orders.await_new_order()
        leader = venue.cluster.leader()
        term = leader.counters()["term"]
        getattr(leader, fault)()
        successor = venue.cluster.leader(after_term=term)
    gaps_s = {name: round(orders.longest_gap_s, 2) for name, orders in flows.items()}
    print(fault, gaps_s)
    assert max(gaps_s.values()) < FAILOVER_BOUND_S
    sent = {quantity for orders in flows.values() for quantity in orders.sent}
    wait_for(lambda: sent <= accepted_beside(successor).keys())
    recorded = accepted_beside(successor)
    assert [quantity for quantity in sent if recorded[quantity] != 1] == []


def test_a_client_and_a_link_that_start_during_an_election_wait_for_the_leader(venue: Venue):
    venue.cluster.leader().kill()
    with Link(venue.client_config()) as link, venue.client() as client:
        for session in (link.session(), client):
            assert session.call(order(1, quantity=10**6))["kind"].tolist() == [EventKind.ACCEPTED]
        assert (
            addresses_of(venue.client_config()).leaders_recorder
            == venue.client_config().recorders[venue.cluster.leader().id - 1]
        )


def test_an_idle_client_and_a_follower_reach_a_member_that_their_cluster_file_lacks(venue: Venue, tmp_path: Path):
    cluster, file = venue.cluster, tmp_path / "cluster.toml"
    text, added = cluster.file.read_text(), followers(cluster)[0]
    file.write_text(re.sub(rf"\[member\.{added.id}\](\n.+)+", "", text))
    settings = {"aeron_dir": venue.client_config().aeron_dir, "key": cluster.key, "reconnect_s": TIMEOUT_S}
    config = venue_config(file, timeout_s=TIMEOUT_S, **settings)
    with Client(config) as client, ExitStack() as stack:
        client.call(ConfigureSession(CancelOn.DISCONNECT))
        seq = int(client.call(order(1, price=1, quantity=10**6))["seq"][0])
        follower = stack.enter_context(follow(seq, channel=recorders_of(file), **settings))
        for member, recorder in zip(cluster.members, venue.recorders, strict=True):
            if member is not added:
                stack.enter_context(suspended(recorder))
        transfer(cluster.config, added.id)
        wait_for(lambda: addresses_of(config).leader == added.ingress[0] and client._link.core.is_connected)
        last_seq = int(client.call(order(2, price=1, quantity=10**6))["seq"][0])
        assert (len(client.orders().orders), client.epoch) == (2, 1)
        assert take_until(follower, last_seq)["seq"].tolist() == list(range(seq, last_seq + 1))


def test_a_link_that_reaches_no_member_follows_its_cluster_file(venue: Venue, tmp_path: Path):
    text, file = venue.cluster.file.read_text(), tmp_path / "cluster.toml"
    file.write_text(re.sub(r"endpoint=127.0.0.1:\d+", lambda _: f"endpoint=127.0.0.1:{free_port()}", text))
    link = Link(
        venue_config(file, aeron_dir=venue.client_config().aeron_dir, key=venue.cluster.key, timeout_s=TIMEOUT_S)
    )
    file.write_text(text)
    with link:
        assert link.session().session


def test_a_leader_that_steps_down_challenges_its_clients_again(venue: Venue):
    """Clients treat a new challenge as the end of their logon, so they need not wait for a timeout."""
    leader, paused = venue.cluster.leader(), followers(venue.cluster)
    egress, term = f"aeron:udp?endpoint=127.0.0.1:{free_port()}", leader.counters()["term"]
    with Aeron(venue.client_config().aeron_dir) as aeron:
        connection = RawConnection(aeron, leader.ingress[0], egress)
        connection.connect(egress)
        for member in paused:
            member.pause()
        connection.send(connection.logon_message(key=venue.client_config().key))
        assert connection.receive(Challenge).correlation_id == 0
    for member in paused:
        member.resume()
    venue.cluster.leader(after_term=term)


def test_a_member_whose_channel_aeron_refuses_is_skipped(venue: Venue):
    refused = f"aeron:udp?endpoint=127.0.0.1:{free_port()}|interface=127.0.0.1/99"
    with pytest.raises(Disconnected, match="cannot reach the node"):
        Client(replace(venue.client_config(), members=(refused,))).connect()
    with Client(replace(venue.client_config(), members=(refused, *venue.client_config().members))) as client:
        assert client.session


def test_a_client_over_ipc_waits_for_its_member_to_lead_or_times_out_with_advice(venue: Venue):
    def config_of(member: SupervisedMember, timeout_s: float) -> ClientConfig:
        return ClientConfig(aeron_dir=member.aeron_dir, key=venue.cluster.key, timeout_s=timeout_s)

    venue.cluster.await_caught_up()  # the successor needs a member that an earlier test may have restarted
    follower, leader = followers(venue.cluster)[0], venue.cluster.leader()
    wait_for(lambda: follower.counters().get("leader id") == leader.id)
    started_at = time.monotonic()
    with pytest.raises(NoAnswer, match=rf"member {leader.id}\..* --cluster"):
        Client(config_of(follower, 5.0)).connect()
    assert time.monotonic() - started_at >= 5.0

    with ThreadPoolExecutor(2) as pool:
        clients = {member: Client(config_of(member, 8.0)) for member in followers(venue.cluster)}
        logons = {member: pool.submit(client.connect) for member, client in clients.items()}
        leader.stop()
        successor = venue.cluster.leader()
        logons[successor].result(TIMEOUT_S)
        clients[successor].close()


@pytest.mark.parametrize("absent", ["recorder", "member"])
def test_a_client_asks_the_next_recorder_if_one_is_gone_or_lags(venue: Venue, absent: str):
    """The recorder of an absent member uses the clients' media driver, so that it stays reachable."""
    member = followers(venue.cluster)[0]
    channel = f"aeron:udp?endpoint=127.0.0.1:{free_port()}"
    options = "--key-file", str(venue.cluster.key_file), "--serve", channel, "--snapshot-every", "0"
    log = venue.cluster.file.with_name(f"extra-{absent}")
    number = 2 + (absent == "member")
    with ExitStack() as stack:
        if absent == "member":
            stack.enter_context(
                RecorderProcess(member.journal, log, aeron_dir=venue.client_config().aeron_dir, options=options)
            )
            member.stop()
        leaders_recorder = venue.client_config().recorders[venue.cluster.leader().id - 1]
        with venue.client() as seller:
            administer(seller, instrument(number))
            seller.call(order(1, Side.SELL, instrument=number))
            session, last_event = seller.session, seller.last_event
        with venue.client() as buyer:
            buyer.call(order(1, Side.BUY, instrument=number))
        config = replace(venue.client_config(), recorders=(channel, leaders_recorder))
        with Link(config) as link:
            # The response arrives while the session is catching up, and must still be reported after that.
            link.session(session, last_event=last_event).submit(order(2, Side.SELL, instrument=number))
            kinds: list[int] = []

            def has_read_two() -> bool:
                kinds.extend(kind for ready in link.ready() for kind in ready.poll()["kind"].tolist())
                return len(kinds) >= 2

            wait_for(has_read_two)
            assert kinds == [EventKind.FILLED, EventKind.ACCEPTED]
        # Another list, of which this process knows nothing yet.
        config = replace(config, recorders=(channel, f"{leaders_recorder}|alias=tables"))
        assert number in instruments(config)["id"]


def test_consumers_beside_a_paused_member_detect_that_its_journal_is_stale(venue: Venue):
    """The recorder and publisher use the clients' driver: they stay reachable but cannot see the member's counters."""
    member, config, folder = followers(venue.cluster)[0], venue.client_config(), venue.cluster.file.parent
    channel, key = f"aeron:udp?endpoint=127.0.0.1:{free_port()}", ("--key-file", str(venue.cluster.key_file))
    channels, options = [channel, config.recorders[venue.cluster.leader().id - 1]], (*key, "--serve", channel)
    with (
        RecorderProcess(member.journal, folder / "extra-paused", aeron_dir=config.aeron_dir, options=options),
        PublisherProcess(member.journal, folder / "public", config.aeron_dir, *key),
        Receiver(aeron_dir=config.aeron_dir) as receiver,
        follow(
            1, "events", channel=channels, aeron_dir=config.aeron_dir, key=config.key, timeout_s=TIMEOUT_S
        ) as follower,
    ):
        receiver.wait_until_current(TIMEOUT_S)
        member.pause()
        with Client(config) as seller, Client(config) as buyer:
            administer(seller, instrument(4))
            seller.call(order(1, Side.SELL, instrument=4))
            session, last_event = seller.session, seller.last_event
            seller.close()
            seq = buyer.call(order(1, Side.BUY, instrument=4))["seq"][0]
        with Client(
            replace(config, recorders=(channel,), reconnect_s=1), session=session, last_event=last_event
        ) as late:
            assert next(late.events())["kind"].tolist() == [EventKind.EVENTS_MISSED]
        received: list[tuple[int, int]] = []

        def have_noticed() -> bool:
            receiver.poll()
            if (events := follower.poll()) is not None:
                received.extend(events.rows[["seq", "index"]].tolist())
            return follower.next_seq > seq and not receiver.is_current

        wait_for(have_noticed)
        assert received == sorted(set(received))
        with Receiver(aeron_dir=config.aeron_dir) as newcomer, pytest.raises(NoAnswer):
            newcomer.wait_until_current(1.5)
        member.kill()  # its driver may not have outlasted the pause
        member.start()
        receiver.wait_until_current(TIMEOUT_S)


def test_both_gateways_trade_after_a_failover_although_no_recorder_responds(venue: Venue):
    http = HttpClient(venue.http.port)
    for who, side, price in (("alice", "sell", "160"), ("bob", "buy", "1")):
        wait_for(lambda who=who, side=side, price=price: http.order(side, 10**6, price, who=who).status == 201)
    with FixClient("127.0.0.1", venue.fix.port, sender="ALONE", target="SERIATIM", timeout_s=TIMEOUT_S) as fix:
        with ExitStack() as stack:
            for process in (venue.fix, venue.http):
                process.log.clear()
            for recorder in venue.recorders:
                stack.enter_context(suspended(recorder))
            with suspended(venue.http):  # so that alice misses her fill
                venue.cluster.leader().stop()
                with venue.client() as buyer:
                    buyer.call(order(1, price=16_000, quantity=10**6))
            fix.send("D", fix_order("alone", 1, 10**6, "1"))
            assert fix.receive(TIMEOUT_S)[150] == "0"
            wait_for(lambda: has_logged(venue.http, "venue connection restored"))
            assert http.order("buy", 10**6, "1", who="bob").status == 201
        assert not has_logged(venue.fix, "instrument query failed")
        assert not has_logged(venue.http, "session lost")


def test_all_recorders_have_the_same_events_and_agree_with_their_members_hash(venue: Venue):
    with venue.client() as client:
        seq = int(client.call(order(1, quantity=10**7))["seq"][0])
    for member in venue.cluster.members:
        wait_executed(member, seq)
        wait_for(lambda member=member: 10**7 in accepted_beside(member))
    first, *others = (accepted_beside(member) for member in venue.cluster.members)
    assert others == [first, first]
    for member in venue.cluster.members:
        wait_for(lambda member=member: hashes_agreed(member))


def hashes_agreed(member: SupervisedMember) -> int:
    return sum(count.value for count in counts(member.aeron_dir) if count.name.endswith("hashes agreed"))


def test_admin_finds_the_leader_and_resolves_a_symbol(venue: Venue):
    cluster = venue.cluster
    options = (
        "--cluster",
        str(cluster.file),
        "--key-file",
        str(cluster.key_file),
        "--aeron-dir",
        venue.client_config().aeron_dir,
    )
    assert json.loads(output_of("admin", "halt", "OAK", "--resume", *options, "--timeout", TIMEOUT_S, "--json"))["done"]

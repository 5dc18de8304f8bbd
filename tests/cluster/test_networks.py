"""Clusters behind tunnels and port forwarding, and with an unreliable name service."""

import os
import re
import socket
from collections.abc import Iterator
from contextlib import contextmanager
from pathlib import Path

import pytest

from seriatim import Client, ClientConfig
from seriatim._transport.lookup import Lookup
from seriatim.aeron import Aeron, MediaDriver, UnknownHostError
from seriatim.cluster.clients import client_config, recorders_of
from seriatim.cluster.status import cluster_status
from seriatim.errors import NoAnswer
from seriatim.marketdata import Receiver
from seriatim.recorder.follow import follow
from seriatim.sequencer.service.response_channel import channel_to_peer
from seriatim.venue.supervisor.cluster import SupervisedCluster
from seriatim.venue.supervisor.services import GatewayProcess
from tests.bus.bus_help import SMALL_SEGMENTS, flow, has_logged, instrument, order, send_all
from tests.cluster.cluster_help import STABLE_TIMEOUT_MS, client_of, new_cluster, wait_logged, wait_queried
from tests.private_network import configure, drop, in_private_network, private_hosts, silent_name_server
from tests.recorder.recorder_help import take_until
from tests.venue import Venue
from tests.waiting import TIMEOUT_S, wait_for

pytestmark = pytest.mark.system


def full_cluster(folder: Path, host: str) -> SupervisedCluster:
    services = {"with_recorders": True, "with_publishers": True}
    return new_cluster(folder, 3, (), hosts=[host], election_timeout_ms=STABLE_TIMEOUT_MS, **services)


@contextmanager
def after_a_burst(folder: Path, cluster: SupervisedCluster) -> Iterator[None]:
    """Run a venue, and check that a burst crosses each kind of UDP stream."""
    with Venue(folder, cluster=cluster, recorder=(), publisher=()) as venue:
        with venue.client() as client, Receiver(cluster=cluster.file, aeron_dir=venue.aeron_dir) as receiver:
            receiver.wait_until_current(TIMEOUT_S)
            send_all(client, flow(1, 1_000))
            seq = int(client.call(order(10_000, price=1))["seq"][-1])
            wait_for(lambda: seq in receiver.poll()["seq"])
        settings = {"aeron_dir": venue.aeron_dir, "key": cluster.key, "timeout_s": TIMEOUT_S}
        with follow(1, channel=recorders_of(cluster.file), **settings) as follower:
            assert len(take_until(follower, seq)) > 1_000
        yield


@pytest.mark.parametrize(
    ("host", "path_mtu", "setting"), [("::1", 1_280, ""), ("127.0.0.1", 576, "512")], ids=["6", "4"]
)
@in_private_network
def test_a_venue_works_on_a_small_path(tmp_path: Path, host: str, path_mtu: int, setting: str):
    drop(f"meta l4proto udp meta length > {path_mtu}")
    os.environ.update({"AERON_MTU_LENGTH": setting} if setting else {})
    with after_a_burst(tmp_path, cluster := full_cluster(tmp_path, host)):
        assert not any(has_logged(member, "MTU") for member in cluster.members)


@in_private_network
def test_members_name_a_path_that_is_too_small(tmp_path: Path):
    with new_cluster(tmp_path, election_timeout_ms=STABLE_TIMEOUT_MS) as cluster:
        leader = cluster.leader()
        cluster.await_caught_up()
        follower = next(member for member in cluster.members if member is not leader)
        drop(f"udp dport {cluster.config.member(follower.id).address[1]} meta length > 1000")
        with client_of(cluster, leader) as client:
            send_all(client, flow(1, 1_000))
        assert "1216 bytes to 127.0.0.1" in wait_logged(leader, "AERON_MTU_LENGTH")
        assert "1216 bytes from 127.0.0.1" in wait_logged(follower, "AERON_MTU_LENGTH")


@in_private_network
def test_a_client_and_its_driver_name_a_path_that_is_too_small(tmp_path: Path):
    with Venue(tmp_path, members=3, hosts=["127.0.0.1"], listing=()) as venue:
        driver, cluster = venue.driver, venue.cluster
        drop("udp dport 9301-9303 meta length > 1000")
        with Client(client_config(cluster.config, aeron_dir=driver.aeron_dir, key=cluster.key)) as client:
            client.send(flow(1, 100))
            with pytest.raises(NoAnswer, match="AERON_MTU_LENGTH"):
                client.call(order(10_000))
            configure("nft flush ruleset")
        wait_for(lambda: has_logged(driver, "AERON_MTU_LENGTH"))


@in_private_network
def test_every_port_can_be_forwarded_and_refuses_oversized_terms(tmp_path: Path):
    """All ports are forwarded to another host, and the peer ports also to other numbers."""
    file = full_cluster(tmp_path, "127.0.0.8").file
    listen = r'\g<0>\nlisten = ["127.0.0.1", "9\1=127.0.0.1:7\1"]'
    file.write_text(re.sub(r'peer = "127.0.0.8:9(\d+)"', listen, file.read_text()))
    peers = [f"meta l4proto {{ tcp, udp }} th dport 940{n} dnat to 127.0.0.1:740{n}" for n in (1, 2, 3)]
    configure("nft 'add table ip t; add chain ip t c { type nat hook output priority -100; }'")
    for rule in (*peers, "dnat to 127.0.0.1"):
        configure(f"nft 'add rule ip t c ip daddr 127.0.0.8 {rule}'")
    cluster = SupervisedCluster(file, SMALL_SEGMENTS)
    with after_a_burst(tmp_path, cluster), MediaDriver(term_length_bytes=32 << 20) as driver, Aeron(driver) as stranger:
        wait_queried(lambda: all(member["responds"] for member in cluster_status(cluster.config)["members"]))
        for port, stream in ((9301, 101), (9501, 102), (9602, 105), (7401, 107)):
            with stranger.add_publication(f"aeron:udp?endpoint=127.0.0.1:{port}", stream):
                wait_logged(cluster.members[0], f":{port}: its terms are too long")


@in_private_network
def test_members_outlast_a_silent_name_server_and_follow_a_name(tmp_path: Path):
    hosts = private_hosts(tmp_path)
    hosts.write_text("127.0.0.1 one\n127.0.0.2 two\n")
    cluster = new_cluster(tmp_path, hosts=["one", "two", "silent"])
    one, two, _ = cluster.members

    def responding() -> list[bool]:
        return [member["responds"] for member in cluster_status(cluster.config)["members"]]

    with silent_name_server(), one, two:
        cluster.administer(instrument(1))
        wait_queried(lambda: responding() == [True, True, False])
        term = cluster.leader().counters()["term"]
        two.kill()
        wait_for(lambda: not one.counters()["is leader"])
        hosts.write_text("127.0.0.1 one\n127.0.0.12 two\n")
        two.start()
        cluster.leader(after_term=term)
        wait_queried(lambda: responding() == [True, True, False])
        hosts.write_text("")  # the last known addresses serve
        wait_queried(lambda: responding() == [True, True, False])


@in_private_network
def test_every_kind_of_connection_gets_past_a_stale_address(tmp_path: Path):
    private_hosts(tmp_path).write_text("127.0.0.1 venue\n127.0.0.9 venue\n")
    assert socket.getaddrinfo("venue", None)[0][4][0] == "127.0.0.1"
    file = full_cluster(tmp_path, "venue").file
    file.write_text(re.sub(r"peer = .*", r'\g<0>\nlisten = "127.0.0.9"', file.read_text()))
    with after_a_burst(tmp_path, cluster := SupervisedCluster(file, SMALL_SEGMENTS)):
        wait_queried(lambda: all(member["responds"] for member in cluster_status(cluster.config)["members"]))
        pytest.importorskip("grpc")
        aeron_dir = cluster.members[0].aeron_dir
        with GatewayProcess(aeron_dir, "--cluster", str(file), protocol="grpc") as gateway:
            route = {"ingress": "aeron:udp?endpoint=127.0.0.1:9", "fallback": f"127.0.0.1:{gateway.port}"}
            with Client(ClientConfig(aeron_dir=aeron_dir, key=cluster.key, timeout_s=TIMEOUT_S, **route)) as client:
                client.call(instrument(2, "ELM"))


@in_private_network
def test_localhost_and_an_address_that_responds_keep_their_turn(tmp_path: Path):
    hosts = private_hosts(tmp_path)
    records = ["::1 localhost", "127.0.0.1 localhost", "127.0.0.8 live silent", "127.0.0.9 live silent"]
    hosts.write_text("\n".join(records))
    local, live, silent = (Lookup(f"aeron:udp?endpoint={name}:9") for name in ("localhost", "live", "silent"))
    wait_for(lambda: local.is_done and live.is_done and silent.is_done)
    hosts.write_text("\n".join(reversed(records)))
    Lookup(live.channel)

    def has_turn_ended() -> bool:
        live.confirm()
        assert not live.has_changed()
        assert not local.has_changed()
        return silent.has_changed()

    wait_for(has_turn_ended)
    has_turn_ended()


@in_private_network
def test_a_service_does_not_wait_for_the_name_in_a_response_channel(tmp_path: Path):
    private_hosts(tmp_path)
    with silent_name_server(), pytest.raises(UnknownHostError, match="not finished"):
        channel_to_peer([], 1, "aeron:udp?endpoint=silent:9000", 1 << 20, beyond_loopback=True)

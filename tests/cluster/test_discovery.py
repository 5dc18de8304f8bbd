"""Clients that begin with one member's address, while every member of a real cluster is replaced."""

import re
from contextlib import ExitStack, closing
from dataclasses import replace
from pathlib import Path

import pytest

from seriatim._transport.discovery import addresses_of
from seriatim._transport.state_query import look_up_symbol
from seriatim.client import Client, Link
from seriatim.client._instruments import instruments
from seriatim.cluster.clients import recorders_of, venue_config
from seriatim.cluster.status import cluster_status
from seriatim.config import ClientConfig
from seriatim.engine import EventKind
from seriatim.errors import LogonRefused, NoRecorder
from seriatim.gateways.fix.client import FixClient
from seriatim.gateways.grpc.routes import VenueRoutes
from seriatim.recorder.follow import follow
from seriatim.schemas import Side
from seriatim.venue.supervisor.cluster import SupervisedCluster, SupervisedMember
from seriatim.venue.supervisor.helpers import free_port
from seriatim.venue.supervisor.services import SMALL_LOG, GatewayProcess
from tests.bus.bus_help import SMALL_SEGMENTS, order
from tests.cluster.cluster_help import followers, wait_queried
from tests.command_line import output_of
from tests.gateways.deployment import order as fix_order
from tests.gateways.http_venue import HttpClient, write_http_config
from tests.recorder.recorder_help import take_until
from tests.venue import Venue
from tests.waiting import TIMEOUT_S, wait_for

pytestmark = pytest.mark.system


class Site(Venue):
    """An encrypted cluster with a recorder and a publisher beside each member."""

    def __init__(self, folder: Path) -> None:
        self.tls = folder / "tls"
        output_of("keygen", "--tls", self.tls)
        files = "--tls-certificate", str(self.tls / "server.pem"), "--tls-key", str(self.tls / "server.key")
        self.options = *files, "--require-tls"
        parts = {"node": self.options, "recorder": (*SMALL_LOG, *self.options), "publisher": SMALL_SEGMENTS}
        super().__init__(folder, members=3, publisher_in_recorder=True, election_timeout_ms=2_000, **parts)

    def replace(self, old: SupervisedMember) -> None:
        """Add a member on new ports, and then remove `old`."""
        cluster = self.cluster
        output_of("cluster", "add", cluster.file)
        new = self.start_added_member(self.options, (*SMALL_LOG, *self.options), SMALL_SEGMENTS)
        wait_queried(lambda: new.id in cluster_status(cluster.config)["voters"])
        output_of("cluster", "remove", cluster.file, old.id)
        cluster.members.remove(old)
        for process in (self.processes[f"recorder {old.id}"], old):
            process.close()


def check_gateways(
    cluster: SupervisedCluster, http: GatewayProcess, fix: GatewayProcess, fix_of_file: GatewayProcess
) -> None:
    def trade(gateway: GatewayProcess, sender: str) -> None:
        with FixClient("127.0.0.1", gateway.port, sender=sender, target="SERIATIM", timeout_s=TIMEOUT_S) as firm:
            firm.send("D", fix_order("late", 2, 1, "200", "OAK"))
            assert firm.receive(TIMEOUT_S)[150] == "0"

    web = HttpClient(http.port, timeout_s=TIMEOUT_S)
    wait_for(lambda: web.request("GET", "/ready").status == 200)
    assert web.order("sell", 2, "200").status == 201
    wait_for(lambda: len(web.request("GET", "/instruments/OAK/book").body.get("asks", ())) == 2)
    assert web.request("POST", "/admin/resume", {"instrument": "OAK"}, who="admin").status == 200
    trade(fix, "FIRM")
    wait_queried(lambda: cluster_status(cluster.config, with_hosts=True)["gateways"])  # one follows the credentials
    trade(fix_of_file, "OTHER")


def test_clients_of_one_follower_outlive_all_members(tmp_path: Path):
    with Site(tmp_path) as venue, ExitStack() as stack:
        cluster, first, outdated = venue.cluster, followers(venue.cluster)[0], tmp_path / "outdated.toml"
        outdated.write_text(re.sub(rf"\[member\.(?!{first.id}\])\d+\](\n.+)+", "", cluster.file.read_text()))
        settings = {"aeron_dir": venue.aeron_dir, "key": cluster.key, "tls_ca_file": venue.tls / "ca.pem"}
        config = ClientConfig(
            ingress=first.ingress[0].replace("127.0.0.1", "localhost"), timeout_s=TIMEOUT_S, **settings
        )
        from_file = venue_config(outdated, timeout_s=TIMEOUT_S, **settings)
        assert (len(instruments(config)), look_up_symbol(from_file, "OAK").matches) == (1, 1)
        with pytest.raises(NoRecorder):
            instruments(replace(config, recorder=""))
        with pytest.raises(LogonRefused):
            Client(replace(config, key=b"0" * 64)).connect()

        table = (
            f'[venue]\ningress = "{first.ingress[0]}"\nkey-file = "{cluster.key_file}"\ntls-ca-file = "tls/ca.pem"\n'
        )
        (tmp_path / "fix.toml").write_text(f"{table}[client.FIRM]\n")
        fix = venue.add_gateway("fix", "--config", str(tmp_path / "fix.toml"))
        market = "--market-data", f"127.0.0.1:{free_port()}"
        http = venue.add_gateway("http", "--config", str(write_http_config(tmp_path, table)), *market)
        (tmp_path / "outdated-fix.toml").write_text(re.sub("ingress = .*", 'cluster = "outdated.toml"', table))
        fix_of_file = venue.add("second fix", GatewayProcess(venue.aeron_dir, f"--config={tmp_path}/outdated-fix.toml"))
        venue.start()
        client, link = stack.enter_context(Client(config)), stack.enter_context(Link(from_file))
        grpc_routes = stack.enter_context(closing(VenueRoutes(from_file)))
        follower = stack.enter_context(follow(1, channel=recorders_of(outdated), reconnect_s=TIMEOUT_S, **settings))
        seller = link.session()
        seller.call(order(1, side=Side.SELL, quantity=100))
        seller.close()
        wait_for(lambda: len(addresses_of(config).members) == 3)

        for number, old in enumerate(list(cluster.members), 1):
            venue.replace(old)
            assert len(take_until(follower, int(client.call(order(number, side=Side.BUY, quantity=1))["seq"][0])))
        cluster.leader().kill()
        leader = cluster.leader()

        client.call(order(4, side=Side.BUY, price=1))
        assert len(client.orders().orders) == 1
        seller.connect()
        missed: list[int] = []
        wait_for(lambda: missed.extend(seller.poll()["kind"].tolist()) or len(missed) >= 3)
        assert missed == [EventKind.FILLED] * 3
        wait_for(lambda: grpc_routes.leader() == leader.ingress[0])
        assert grpc_routes.recorder == cluster.config.member(leader.id).recorder
        check_gateways(cluster, http, fix, fix_of_file)
        advertised = {cluster.config.member(member.id).recorder for member in cluster.members}
        wait_for(lambda: set(addresses_of(config).recorders) == advertised)

"""A cluster with two sets of gateways that have the same settings, each on a media driver of its own."""

import shutil
from collections.abc import Iterator
from contextlib import contextmanager
from dataclasses import dataclass
from pathlib import Path

import numpy as np

from seriatim.client import Client, administer
from seriatim.cluster.clients import client_config
from seriatim.config import ClientConfig
from seriatim.venue.supervisor.cluster import SupervisedCluster, SupervisedMember
from seriatim.venue.supervisor.driver import SupervisedDriver
from seriatim.venue.supervisor.helpers import free_port
from seriatim.venue.supervisor.process import SupervisedProcess
from seriatim.venue.supervisor.services import GatewayProcess
from seriatim.venue.supervisor.venue import Stage, SupervisedVenue
from tests.bus.bus_help import instrument
from tests.cluster.cluster_help import journal_events, new_cluster
from tests.gateways.http_venue import HttpClient, write_http_config
from tests.waiting import TIMEOUT_S, wait_for

VENUE = '[venue]\ncluster = "cluster/cluster.toml"\nkey-file = "cluster/operator.key"\n'


class Site:
    """The gateways of one machine, and their media driver."""

    def __init__(self, venue: SupervisedVenue, name: str) -> None:
        self.driver = venue.add(f"{name} driver", SupervisedDriver())
        self.aeron_dir = self.driver.aeron_dir
        self.fix_market_port, self.http_market_port = free_port(), free_port()
        self.fix = venue.add(f"{name} fix", self._gateway("fix", venue.folder, self.fix_market_port))
        self.http = venue.add(f"{name} http", self._gateway("http", venue.folder, self.http_market_port))
        self.processes = self.driver, self.fix, self.http

    def _gateway(self, protocol: str, folder: Path, market_port: int) -> GatewayProcess:
        options = "--config", str(folder / f"{protocol}.toml"), "--market-data", f"127.0.0.1:{market_port}"
        return GatewayProcess(self.aeron_dir, *options, protocol=protocol)


@dataclass
class GatewayVenue:
    supervised: SupervisedVenue
    cluster: SupervisedCluster
    recorders: dict[int, SupervisedProcess]
    publishers: dict[int, SupervisedProcess]
    sites: tuple[Site, Site]
    config: ClientConfig
    """Settings of a client on the second site, which no test disturbs."""

    def start(self) -> None:
        """Start the processes that are not running, and wait until both sites reach the venue."""
        for stage in (Stage.NODES, Stage.GATEWAYS):
            self.supervised.start(stage)
            self.cluster.leader()
        for site in self.sites:
            wait_for(lambda site=site: HttpClient(site.http.port).request("GET", "/ready").status == 200)

    def kill_machine(self, member: SupervisedMember) -> None:
        """Kill a member, the processes beside it and the first site, and clear their shared memory."""
        for process in (member, *self.sites[0].processes, self.recorders[member.id], self.publishers[member.id]):
            process.kill()
        for aeron_dir in (member.aeron_dir, self.sites[0].aeron_dir):
            shutil.rmtree(aeron_dir)

    def journal_events(self, first_seq: int, last_seq: int) -> np.ndarray:
        """Replay a member's journal, and return the events from `first_seq` to `last_seq`."""
        return journal_events(self.cluster, first_seq, last_seq)


@contextmanager
def gateway_venue(folder: Path, fix_clients: str) -> Iterator[GatewayVenue]:
    """Start a venue that trades OAK. `fix_clients` holds the `[client.NAME]` tables."""
    with SupervisedVenue(folder) as supervised:
        cluster = new_cluster(folder, recorder_ports=[free_port() for _ in range(3)], with_publishers=True)
        supervised.add_cluster(cluster)
        write_http_config(folder, VENUE)
        (folder / "fix.toml").write_text(VENUE + fix_clients)
        recorders, publishers = (
            dict(enumerate(add(), 1)) for add in (supervised.add_recorders, supervised.add_publishers)
        )
        sites = Site(supervised, "first"), Site(supervised, "second")
        config = client_config(cluster.config, aeron_dir=sites[1].aeron_dir, key=cluster.key, timeout_s=TIMEOUT_S)
        venue = GatewayVenue(supervised, cluster, recorders, publishers, sites, config)
        supervised.start(Stage.NODES)
        with Client(config) as operator:
            administer(operator, instrument())
        venue.start()
        yield venue

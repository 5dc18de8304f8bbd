"""A cluster with two sets of gateways that have the same settings, each on a media driver of its own."""

import shutil
from pathlib import Path

import numpy as np

from seriatim.venue.supervisor.cluster import SupervisedMember
from seriatim.venue.supervisor.driver import SupervisedDriver
from seriatim.venue.supervisor.helpers import free_port
from seriatim.venue.supervisor.process import SupervisedProcess
from seriatim.venue.supervisor.services import GatewayProcess
from seriatim.venue.supervisor.venue import Stage, SupervisedVenue
from tests.cluster.cluster_help import journal_events
from tests.gateways.http_venue import HttpClient, write_http_config
from tests.venue import Venue
from tests.waiting import wait_for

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


class GatewayVenue(Venue):
    """Trades OAK. `fix_clients` holds the `[client.NAME]` tables. No test disturbs the media driver of its clients."""

    def __init__(self, folder: Path, fix_clients: str) -> None:
        super().__init__(folder, members=3, recorder=(), publisher=())
        write_http_config(folder, VENUE)
        (folder / "fix.toml").write_text(VENUE + fix_clients)
        self.sites = Site(self, "first"), Site(self, "second")

    def recover(self) -> None:
        """Start the processes that are not running, and wait until both sites reach the venue."""
        for stage in (Stage.NODES, Stage.GATEWAYS):
            self.start(stage)
            self.cluster.leader()
        for site in self.sites:
            wait_for(lambda site=site: HttpClient(site.http.port).request("GET", "/ready").status == 200)

    def beside(self, member: SupervisedMember) -> tuple[SupervisedProcess, SupervisedProcess]:
        """A member's recorder and publisher."""
        return self.recorders[member.id - 1], self.publishers[member.id - 1]

    def kill_machine(self, member: SupervisedMember) -> None:
        """Kill a member, the processes beside it and the first site, and clear their shared memory."""
        for process in (member, *self.sites[0].processes, *self.beside(member)):
            process.kill()
        for aeron_dir in (member.aeron_dir, self.sites[0].aeron_dir):
            shutil.rmtree(aeron_dir)

    def journal_events(self, first_seq: int, last_seq: int) -> np.ndarray:
        """Replay a member's journal, and return the events from `first_seq` to `last_seq`."""
        return journal_events(self.cluster, first_seq, last_seq)

"""The processes of one host. They start whether or not the cluster has a leader.

Only a gateway whose credentials were edited waits for their commit, because until then it would serve the former ones.
"""

import threading
from collections.abc import Callable, Sequence
from contextlib import suppress
from dataclasses import dataclass
from pathlib import Path

from seriatim._common.log import Log
from seriatim._common.validation import read_toml
from seriatim.auth._credentials import KINDS
from seriatim.cluster.access import ClusterAccess
from seriatim.cluster.clients import venue_config
from seriatim.cluster.config import MemberConfig, load_cluster
from seriatim.cluster.hosts.directory import NEW_VENUE_NOTE, Host
from seriatim.cluster.peer_addresses import PeerAddresses
from seriatim.cluster.settings.held import GATEWAY_KINDS
from seriatim.config import ClientConfig
from seriatim.errors import ConfigError
from seriatim.gateways.settings import read_venue
from seriatim.venue.components import STOP_TIMEOUT_S, Component
from seriatim.venue.file import VenueFile
from seriatim.venue.listing import FIRST_INSTRUMENT
from seriatim.venue.running import RunningVenue
from seriatim.venue.settings.declared import Declared
from seriatim.venue.settings.sync import FileSync
from seriatim.venue.settings.venue_log import ClusterLog
from seriatim.venue.supervisor.venue import Stage

log = Log("seriatim.up")

TIMEOUT_S = 10.0


@dataclass(kw_only=True)
class RunningHost(RunningVenue):
    """A venue of which this machine runs one member or standby."""

    host: Host
    _is_applied: bool = False
    _has_edits: bool = True
    """False if the start need not wait for the cluster to take its file."""
    _credentials: tuple[bytes, bytes] | None = None

    @property
    def is_up(self) -> bool:
        """True once the venue file is applied, and all processes but sinks and services are serving."""
        processes = (each.supervised for each in self.components if each not in self._consumers.values())
        return (self._is_applied or not self._has_edits) and all(process.is_ready for process in processes)

    def start(self, stopped: threading.Event, on_spawn: Callable[[str], None]) -> None:
        """Start all processes, and wait only for the member or standby. Raises NodeFailed if that cannot start."""
        for component in self.components:
            component.forward_log()
        self.supervised.start(Stage.NODES, on_spawn=on_spawn, stopped=stopped.is_set)
        if stopped.is_set():
            return
        self.supervised.spawn(Stage.FOLLOWERS, on_spawn=on_spawn)
        for gateway in (each for each in self.components if each.supervised.subcommand == "gateway"):
            gateway.is_deferred = gateway.name in KINDS and self.sync.has_edited([KINDS[gateway.name]])
            if gateway.is_deferred:
                log.info("a gateway starts once the cluster has the edits of the venue file", component=gateway.name)
            else:
                on_spawn(gateway.name)
                gateway.supervised.spawn()
        self.update_consumers()
        self._has_edits = self.sync.has_edits or bool(self.sync.store.load(NEW_VENUE_NOTE))
        self.watch.start()

    def poll(self) -> None:
        """Also start the gateways that have waited."""
        may_start = self.sync.is_read  # read first, so that their files are current
        super().poll()
        for gateway in (each for each in self.components if each.is_deferred and may_start):
            gateway.is_deferred = False
            gateway.supervised.spawn()
        self._restart_outdated_consumers()

    def _restart_outdated_consumers(self) -> None:
        """Sinks and services cannot reload the operator's key or the authority."""
        if not self._consumers:
            return
        with suppress(OSError):
            before, self._credentials = (
                self._credentials,
                (self.host.key_file.read_bytes(), self.host.cluster.ca.read_bytes()),
            )
            if before not in (None, self._credentials):
                for consumer in self._consumers.values():
                    consumer.supervised.terminate(STOP_TIMEOUT_S)
                    consumer.supervised.spawn()

    def _spawn_consumer(self, component: Component) -> None:
        component.forward_log()
        super()._spawn_consumer(component)

    def _members(self) -> Sequence[tuple[Path, str]]:
        return [(self.host.node.journal, self.supervised.aeron_dir)]

    def _open_sync(self, file: Declared) -> FileSync:
        def access() -> ClusterAccess:
            return ClusterAccess(PeerAddresses(load_cluster(self.host.file), node.id).cluster)

        node = self.host.node
        venue_log = ClusterLog(self._operator, lambda: node.journal, access, node.id)
        return FileSync(venue_log, self._stores[0], self.host.name, file, self._local_settings)

    def _declared(self, venue: VenueFile) -> Declared:
        file = super()._declared(venue)
        return file if isinstance(self.host.node, MemberConfig) else file.only(GATEWAY_KINDS)

    def _catch_up(self) -> None:
        """Apply what was edited while the host was down. It is called again until a leader has taken that."""
        if self._is_applied:
            return super()._catch_up()
        if self.sync.store.load(NEW_VENUE_NOTE):
            if not self.venue.exists and self.sync.log.listing().listed.next_id == FIRST_INSTRUMENT.id:
                self.list_first_instrument()
            self.sync.store.save(NEW_VENUE_NOTE, False)
        try:
            self.sync.start_access()
            self.sync.apply_listing(is_start=True)
        except ConfigError:
            self._has_edits = False  # only a deferred gateway waits for what the cluster refuses
            raise
        self._is_applied = True
        return None

    def _operator(self) -> ClientConfig:
        aeron_dir = self.supervised.aeron_dir
        path, generated = self.files.paths["http"], self.files.generated.get("http")
        tls_ca = read_venue(path, {**generated[0]} if generated else read_toml(path, dict), aeron_dir).tls_ca
        timeouts = {"timeout_s": TIMEOUT_S, "reconnect_s": TIMEOUT_S}
        return venue_config(self.host.file, aeron_dir=aeron_dir, key_file=self.host.key_file, tls_ca=tls_ca, **timeouts)

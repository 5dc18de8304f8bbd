"""The processes of one host. They start whether or not the cluster has a leader."""

import threading
from collections.abc import Callable
from contextlib import suppress
from dataclasses import dataclass, field

from seriatim.cluster.clients import venue_config
from seriatim.cluster.config import MemberConfig
from seriatim.cluster.hosts.directory import Host
from seriatim.config import ClientConfig
from seriatim.errors import NoAnswer
from seriatim.gateways.http.settings import read_config as read_http_config
from seriatim.venue.components import STOP_TIMEOUT_S, Component
from seriatim.venue.host.listing import HostListing
from seriatim.venue.listing import Listing
from seriatim.venue.running import RunningVenue
from seriatim.venue.supervisor.venue import Stage

TIMEOUT_S = 10.0


@dataclass(kw_only=True)
class RunningHost(RunningVenue):
    """A venue of which this machine runs one member or standby."""

    host: Host
    _listing: HostListing | None = None
    _lister: threading.Thread = field(default_factory=threading.Thread)
    _credentials: tuple[bytes, bytes] | None = None

    @property
    def is_up(self) -> bool:
        """True once the venue file is applied, and all processes but sinks and services are serving."""
        processes = (each.supervised for each in self.components if each not in self._consumers.values())
        return not self._lister.is_alive() and all(process.is_ready for process in processes)

    def start(self, stopped: threading.Event, on_spawn: Callable[[str], None]) -> None:
        """Start all processes, and wait only for the member or standby. Raises NodeFailed if that cannot start."""
        for component in self.components:
            component.forward_log()
        self.supervised.start(Stage.NODES, on_spawn=on_spawn, stopped=stopped.is_set)
        if stopped.is_set():
            return
        self.supervised.spawn(Stage.FOLLOWERS, on_spawn=on_spawn)
        self.supervised.spawn(Stage.GATEWAYS, on_spawn=on_spawn)
        self.update_consumers()
        if isinstance(self.host.node, MemberConfig):
            self._listing = HostListing(self.host.cluster, self.host.node, self._operator)
            self._lister = threading.Thread(target=self._listing.start, args=(self.venue, stopped), daemon=True)
            self._lister.start()

    def poll(self) -> None:
        """Also restart sinks and services, which cannot reload, when the operator's key or the authority changes."""
        super().poll()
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

    def stop(self) -> None:
        """Stop all components. A leader hands over."""
        if self._lister.is_alive():
            self._lister.join(TIMEOUT_S)
        super().stop()

    def _prepare(self, listing: Listing, stopped: threading.Event) -> Callable[[], None]:  # noqa: ARG002
        if self._listing is None or (listing == self.venue.listing and not self._listing.has_deferred_fees):
            return lambda: None
        if self._lister.is_alive():
            raise NoAnswer("the earlier instruments and calendars still wait for a leader; try again later")
        return self._listing.prepare(listing, is_reload=True)

    def _operator(self) -> ClientConfig:
        aeron_dir = self.supervised.aeron_dir
        tls_ca = read_http_config(self.files.paths["http"], aeron_dir).venue.tls_ca
        timeouts = {"timeout_s": TIMEOUT_S, "reconnect_s": TIMEOUT_S}
        return venue_config(self.host.file, aeron_dir=aeron_dir, key_file=self.host.key_file, tls_ca=tls_ca, **timeouts)

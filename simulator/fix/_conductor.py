"""The conductor of a simulated gateway: it admits clients, and serves their queries from the simulated recorder."""

import math
from collections import deque
from dataclasses import replace
from typing import TYPE_CHECKING

from seriatim._core.fix import Request
from seriatim.client._named_sessions import WATCH_INTERVAL_S, GatewaySession
from seriatim.errors import ConfigError
from seriatim.gateways import instrument_watch
from seriatim.gateways.fix.admission import AdmittedClient, Logon, NotAdmitted, admission, claim_of
from seriatim.gateways.fix.drop_copies import sources_of
from seriatim.gateways.fix.logon_queue import OUTAGE, RECONNECT_WAIT_S, LogonQueue
from seriatim.gateways.fix.native_gateway import Admission
from seriatim.gateways.settings import CLUSTER_OUTAGE_TIMEOUT_S

if TYPE_CHECKING:
    from seriatim.simulator.fix._gateway import SimulatedFixGateway

QUERY_S = 0.000_05, 0.002
"""Range of the time that the recorder takes for each part of a response."""
RECORDER_RETRY_S = 0.05


class Conductor:
    """Serves one run of a gateway. Times are virtual seconds."""

    def __init__(self, gateway: "SimulatedFixGateway", now: float) -> None:
        self._gateway, self._native, self._index = gateway, gateway._native, gateway._index
        self._config, self._venue, self._random = gateway.config, gateway._venue, gateway._random
        self._admit, self._logons = admission(self._config), LogonQueue(now)
        default_s = CLUSTER_OUTAGE_TIMEOUT_S if len(self._venue.members) > 1 else math.inf
        self._logons.outage_timeout_s = self._config.outage_timeout_s or default_s
        self._clients: dict[int, AdmittedClient] = {}
        self._drop_copies: list[int] = []
        self._has_instruments = False
        self.queries: deque[Request.Events | Request.Checkpoint | Request.Instruments] = deque()
        self._query_at = self._sources_at = self._instruments_at = math.inf

    def poll(self, now: float) -> float:
        """Do the work that is due, and return the time of the next timer."""
        for request in self._native.take_requests(self._index):
            self._handle(request, now)
        if self._logons.times_out(now):
            for client in self._clients:
                self._native.refuse(self._index, client, OUTAGE)
        for client, logon, takeover_wait_ns in self._logons.take_due(now, self._clients, lambda *_: False):
            self._log_on(client, logon, takeover_wait_ns)
            self._instruments_at = now
        waits = [since + RECONNECT_WAIT_S for since, _ in self._logons.pending.values()]
        return min(self._poll_recorder(now), self._logons.outage_deadline, *(end for end in waits if end > now))

    def _handle(self, request: Request, now: float) -> None:
        match request:
            case Request.LogLines(lines):
                for line in lines.splitlines():
                    _, direction, message = line.decode(errors="replace").split(" ", 2)
                    self._gateway._note(f"{'receives' if direction == '<' else 'sends'} {message}")
                self._gateway._scheduler.faults.on_traffic(self._gateway, now)
            case Request.Admit(client, logon, address):
                self._logons.pending[client] = now, Logon.read(logon, address)
            case Request.Events() | Request.Checkpoint() | Request.Instruments():
                self.queries.append(request)
                self._query_at = min(self._query_at, now + self._random.uniform(*QUERY_S))
            case Request.SessionOpen(client, _, False) if self._clients[client].is_drop_copy:
                self._drop_copies.append(client)
                self._sources_at = now
            case Request.Closed(client, reason, _):
                self._on_disconnect(client, reason)
            case Request.VenueConnected(connection):
                self._on_connected(connection, now)
            case Request.VenueLost():
                self._gateway._note("has lost the venue")
                self._logons.on_venue_lost(now)
            case _:
                pass

    def _on_connected(self, connection: int, now: float) -> None:
        self._gateway._note("is connected to the venue")
        if not self._has_instruments and self._venue.native.has_recorder():
            self._native.update_instruments(self._index)
        self._has_instruments = len(self._venue.members) > 1  # a new leader continues the same log
        self._native.serve(self._index, connection)
        self._logons.on_venue_connected(now)

    def _on_disconnect(self, client: int, reason: str) -> None:
        self._logons.pending.pop(client, None)
        self.queries = deque(it for it in self.queries if isinstance(it, Request.Instruments) or it.client != client)
        self._drop_copies = [other for other in self._drop_copies if other != client]
        admitted = self._clients.pop(client, None)
        self._gateway._note(f"disconnects {admitted.logon.comp_id if admitted else 'a client'}: {reason}")

    def _log_on(self, client: int, logon: Logon, takeover_wait_ns: int) -> None:
        try:
            if self._logons.is_refusing:
                raise NotAdmitted(OUTAGE)
            claim = replace(claim_of(logon, self._admit(logon)), instance=self._random.getrandbits(63) | 1)
        except (NotAdmitted, ConfigError) as error:
            self._native.refuse(self._index, client, str(error))
            return
        party = next((party for party in self._config.counterparties if party.comp_id == logon.comp_id), None)
        indices = {comp_id: index for index, comp_id in enumerate(self._gateway._dictionaries)}
        settings = Admission.of(party, indices.get(logon.comp_id), takeover_wait_ns)
        self._clients[client] = AdmittedClient(logon.name, logon, "", settings.is_drop_copy, None)
        self._native.log_on(self._index, client, settings, claim)

    def _poll_recorder(self, now: float) -> float:
        if not self._venue.native.has_recorder():
            return now + RECORDER_RETRY_S
        if now >= self._query_at:
            if self.queries:
                self._serve_query()
            self._query_at = now + self._random.uniform(*QUERY_S) if self.queries else math.inf
        if now >= self._sources_at:
            self._deliver_sources()
            self._sources_at = now + WATCH_INTERVAL_S if self._drop_copies else math.inf
        if now >= self._instruments_at:
            self._native.update_instruments(self._index)
            self._instruments_at = now + instrument_watch.INTERVAL_S if self._clients else math.inf
        return min(self._query_at, self._sources_at, self._instruments_at)

    def _serve_query(self) -> None:
        match self.queries.popleft():
            case Request.Events(client, session, first, last):
                if (first := self._native.deliver_events(self._index, client, session, first, last)) <= last:
                    self.queries.appendleft(Request.Events(client, session, first, last))
            case Request.Checkpoint(client, session, event):
                self._native.deliver_checkpoint(self._index, client, session, event)
            case Request.Instruments():
                self._native.update_instruments(self._index)
                self._native.finish_lookup(self._index)

    def _deliver_sources(self) -> None:
        sessions = [
            GatewaySession(
                session, is_connected=False, last_event=last_event, next_in=0, next_out=0, name=name, owner=""
            )
            for session, name, last_event in self._native.sessions()
        ]
        for client in self._drop_copies:
            sources = sources_of(self._clients[client].logon.comp_id, sessions, self._config, lambda *_: True)
            self._native.deliver_sources(self._index, client, list(sources), sessions[-1].session)

"""The FIX gateway: an acceptor between standard FIX engines and the venue's log.

    order entry thread    native: sockets, session layer, orders, reports, the link to the venue; it never blocks
    caller's thread       Python: admits clients, and queries the recorder
    market data threads   a native loop for subscribers, and one that maintains the books (`market_feed`)

Every order entry message is in the log before it is sent. A gateway therefore has no state to lose, and another one can
take over.
"""

import math
import os
import threading
import time
from collections.abc import Callable, Collection
from concurrent import futures
from contextlib import ExitStack, suppress
from dataclasses import replace
from datetime import UTC, datetime
from functools import partial
from pathlib import Path
from typing import Self

from seriatim._common.log import Log
from seriatim._common.throttled_log import ThrottledLog
from seriatim._core.fix import Request
from seriatim._core.waiter import Waiter
from seriatim._transport.discovery import Addresses, SharedAddresses, addresses_of
from seriatim._transport.link_settings import link_settings, recorder_channel
from seriatim._transport.recorder_connection import RecorderConnectionPool
from seriatim._transport.session_claim import Claim
from seriatim.cluster.settings.gateways.view import GatewayView
from seriatim.config import IPC, ClientConfig, check_settings
from seriatim.errors import ConfigError, LogonRefused, SeriatimError
from seriatim.gateways.credentials.follower import CredentialFollower
from seriatim.gateways.credentials.lister import ClientLister
from seriatim.gateways.fix.admission import Admit, AdmittedClient, Logon, NotAdmitted, admission, claim_of
from seriatim.gateways.fix.cluster_clients import client_owners, credential_of, listed_clients, with_cluster_clients
from seriatim.gateways.fix.drop_copies import DropCopies
from seriatim.gateways.fix.funds_warnings import FundsWarnings
from seriatim.gateways.fix.instrument_lookup import InstrumentLookup
from seriatim.gateways.fix.logon_queue import OUTAGE, LogonQueue
from seriatim.gateways.fix.message_file import MessageFile
from seriatim.gateways.fix.metrics import GatewayMetrics
from seriatim.gateways.fix.native_gateway import Admission, create_gateway, read_dictionaries
from seriatim.gateways.fix.operations import Operations
from seriatim.gateways.fix.session_list import SessionListQuery
from seriatim.gateways.fix.session_owners import SessionOwners
from seriatim.gateways.fix.session_queries import SessionQueries
from seriatim.gateways.fix.settings import (
    RELOADABLE,
    FixConfig,
    check_new_drop_copies,
    check_still_closed,
    unlisted_sources,
)
from seriatim.gateways.fix.status import CONNECTED, DISCONNECTED, LOGGED_ON, REFUSED, Entry, Status, now
from seriatim.gateways.instrument_watch import RESUME_TIMEOUT_S
from seriatim.gateways.market_feed import MarketFeed
from seriatim.gateways.publishers import market_source
from seriatim.gateways.settings import address_of, check_gateway_reload, check_user, outage_timeout
from seriatim.gateways.sockets import tls_pems
from seriatim.gateways.waiting import POLL_INTERVAL_S, TICK_S, descriptors_of, wait_readable
from seriatim.metrics.counters import Counts

log, throttled_log = Log("seriatim.fix"), ThrottledLog("seriatim.fix")

BUSY_TIMEOUT_S = 0.001
"""Poll timeout while a recorder query is about to start."""
LOGON_STATUS_DELAY_S = 0.1
"""Delay before a logon appears in `gateway status`, so that a burst of logons needs only one write."""
VENUE_REFUSES = "the venue refused the session: "
LOGON_REFUSED = "the logon was refused: "
EVICTED = "too many connections have not logged on"
MARKET_RESTART_DELAY_S = 1.0
LIST_TIMEOUT_S = 1.5
"""Time that a start or reload waits until the log has its clients, so that a command can name them afterwards."""
NICENESS = 5
REVOKED, REVOKED_LOGOUT_S = "The client's access has been revoked or changed", 0.5


class FixGateway:
    """A FIX acceptor. Entering the context opens its ports, and `run` serves them.

    `admit` replaces the configured logon authentication. Raises ConfigError.
    """

    def __init__(self, config: FixConfig, *, admit: Admit | None = None, _file: Path | None = None) -> None:
        check_settings(config, FixConfig)
        self._own_config = config
        """The settings without the cluster's clients."""
        self._follower = CredentialFollower(
            "fix", ClientConfig() if admit else config.venue, listed_clients(config), _file
        )
        self._view = self._follower.view
        self._revoked: dict[int, float] = {}
        """The revoked clients that are logging out, each with the time at which it is disconnected."""
        self.config = config = self._merged(config, self._view)
        self._venue = config.venue
        """The settings of the native link, updated as cluster members join."""
        self._custom_admit = admit
        self._admit = admit or admission(config)
        self._counterparties = {counterparty.comp_id: counterparty for counterparty in config.counterparties}
        self._dictionary_texts: list[str] = []
        """The dictionaries already passed to the native loops."""
        self._clients: dict[int, AdmittedClient] = {}
        self._subscribers: set[int] = set()
        self._recorder_pool = RecorderConnectionPool()
        self._owners = SessionOwners(config, self._query_sessions, has_custom_admit=admit is not None)
        self._lister, self._is_listing = ClientLister("fix:", lambda: self._venue), False
        self._funds_warnings = FundsWarnings()
        self._logons = LogonQueue(time.monotonic())
        self.has_started = False
        """True once it has reached the venue."""
        self._set_addresses(addresses_of(config.venue))
        self._next_status_at = 0.0
        self._stack = ExitStack()

    def __enter__(self) -> Self:
        with ExitStack() as stack:
            file = self.config.open_messages()
            self._messages = None if file is None else MessageFile(file)
            if self._messages is not None:
                stack.callback(self._messages.close)
            dictionaries = read_dictionaries(self.config)
            self._waiter = Waiter()
            self._gateway, self.ports, self.market_ports = create_gateway(self.config, self._waiter)
            self._dictionaries = self._add_dictionaries(dictionaries)
            self._status = Status(self.ports, self.market_ports)
            stack.callback(self._status.remove)
            name = f"{address_of(self.config.listen[0])[0]}:{self.ports[0]}"
            counts = stack.enter_context(Counts("fix", name, self.config.venue.aeron_dir))
            self._metrics = GatewayMetrics(self._gateway, counts)
            self._lookup = InstrumentLookup(
                self._gateway, lambda: self._recorder_config, self._waiter.wake, has_market_data=bool(self.market_ports)
            )
            self._queries = SessionQueries(self._recorder_config, self._recorder_pool, self._gateway)
            self._drop_copies = DropCopies(self._gateway, partial(self._query_sessions, ()), self._owners)
            for name in sorted(unlisted_sources(self.config)):
                log.warning("drop-copy-of names a client that is not listed; check the spelling", client=name)
            self.operations = Operations(
                self._gateway, self._clients, lambda: self.config, self._query_sessions, self.run
            )
            self._failure = ""
            self._market = MarketFeed(
                market_source(self.config.market_channel, self.config.publishers, self.config.venue),
                self.config.venue.aeron_dir,
                self._gateway,
                lambda: bool(self._subscribers),
            )
            targets = [self._run_orders, self._run_market] if self.market_ports else [self._run_orders]
            self._loops = [threading.Thread(target=target, name="seriatim-fix", daemon=True) for target in targets]
            for loop in self._loops:
                loop.start()
            stack.callback(self._shut_down)
            stack.callback(setattr, self, "_shared", None)
            stack.enter_context(self._follower).on_change = self._waiter.wake
            self._sync_clients()
            self._stack = stack.pop_all()
        return self

    @property
    def _recorder_config(self) -> ClientConfig:
        """Settings for recorder queries. A recorder is required, so the gateway waits for it as for the node."""
        venue = self._venue
        is_local = venue.recorder is None and not venue.recorders and recorder_channel(venue)
        return replace(venue, recorder=IPC) if is_local else venue

    def _query_sessions(self, prefixes: Collection[str] = (), checksum: int | None = None) -> SessionListQuery:
        return SessionListQuery(self._recorder_config, self._recorder_pool, self._venue.reconnect_s, prefixes, checksum)

    def _add_dictionaries(self, texts: dict[str, str]) -> dict[str, int]:
        """Pass new dictionaries to the native loops, and return each client's dictionary index by CompID."""
        for text in texts.values():
            if text not in self._dictionary_texts:
                self._gateway.add_dictionary(text)
                self._dictionary_texts.append(text)
        return {comp_id: self._dictionary_texts.index(text) for comp_id, text in texts.items()}

    def reopen_messages(self) -> None:
        """Reopen the message log after a rotation. If that fails, the old file stays in use."""
        try:
            if self._messages is not None and (file := self.config.open_messages()) is not None:
                self._messages.switch_to(file)
        except ConfigError as error:
            log.error("the message log was not reopened", error=str(error))

    def reload(self, config: FixConfig) -> None:
        """Adopt new clients, certificates and a new venue key, and disconnect clients that are no longer admitted.

        Call it in the thread that calls `run`, such as from `ended`. Raises ConfigError, and then changes nothing;
        or NoAnswer if a cluster has not confirmed a revocation.
        """
        check_settings(config, FixConfig)
        check_gateway_reload(self.config, config, RELOADABLE)
        if self._custom_admit is None:
            check_still_closed(self._own_config, config)
        venue = config.venue if self._custom_admit is None else ClientConfig()
        self._follower.reload(venue, listed_clients(config), partial(self._reload, config))

    def _reload(self, config: FixConfig, view: GatewayView) -> None:
        check_new_drop_copies(self.config, merged := self._merged(config, view))
        dictionaries = self._add_dictionaries(read_dictionaries(config))
        if config.tls is not None:
            self._gateway.replace_tls(tls_pems(config.tls))
        self._own_config, self._dictionaries = config, dictionaries
        if (config.venue.key, config.venue.tls_ca) != (self._venue.key, self._venue.tls_ca):
            self._venue = replace(self._venue, key=config.venue.key, tls_ca=config.venue.tls_ca)
            self._update_routes()
            self._queries.set_config(self._recorder_config)
            self._owners.close()
        self._view = self._follower.view
        self._set_clients(merged)
        self._list_clients(view)
        self.run(lambda: not self._revoked)  # a Logout must be in the log before the leader ends its logon
        if self.has_started:
            futures.wait([self._lister.listed], LIST_TIMEOUT_S)

    def _merged(self, config: FixConfig, view: GatewayView) -> FixConfig:
        return with_cluster_clients(config, view, is_closed=self._follower.has_had_entries)

    def _sync_clients(self) -> None:
        if self._custom_admit is None:
            self._follower.sync(f"{address_of(self.config.listen[0])[0]}:{self.ports[0]}")
        self._follow_cluster()

    def _follow_cluster(self) -> None:
        """Apply a new view, and confirm it once its revoked clients are gone."""
        is_awaited = not self._follower.applied.is_set()
        self._owners.tag_key = self._follower.view.tag_key
        if (view := self._follower.view) is not self._view:
            self._view, config = view, self._merged(self._own_config, view)
            if config.counterparties != self.config.counterparties:
                self._set_clients(config)
            self._list_clients(view)
        for client, deadline in list(self._revoked.items()):
            if client not in self._clients or time.monotonic() >= deadline:
                del self._revoked[client]
                self._gateway.refuse(client, REVOKED)
        if is_awaited and not self._revoked:
            self._follower.applied.set()

    def _list_clients(self, view: GatewayView) -> None:
        if self._is_listing:
            self._lister.update({} if self._custom_admit else client_owners(self.config, view))

    def _set_clients(self, config: FixConfig) -> None:
        if self.has_started:
            self._funds_warnings.compare(self.config, config)
        self.config, self._admit = config, self._custom_admit or admission(config)
        self._counterparties = {counterparty.comp_id: counterparty for counterparty in config.counterparties}
        self._owners.configure(config)
        for client, admitted in self._clients.items():
            self._readmit(client, admitted)

    def _readmit(self, client: int, admitted: AdmittedClient) -> None:
        """End a connection unless the current settings admit it as before."""
        try:
            has_new_user = self._admit(admitted.logon) != admitted.user
            if self._is_drop_copy(admitted.logon) != admitted.is_drop_copy or (has_new_user and self._custom_admit):
                raise NotAdmitted("its user or its kind of session has changed")
        except NotAdmitted as error:
            if self._view.revision:
                self._gateway.log_out(client, REVOKED)
                self._revoked.setdefault(client, time.monotonic() + REVOKED_LOGOUT_S)
            else:
                self._gateway.refuse(client, f"revoked by a reload: {str(error) or 'not admitted'}")
            return
        if has_new_user:  # the Logout exchange confirms its reports, which would otherwise defer the change
            self._gateway.log_out(client, "The session's settings have changed")

    def _is_drop_copy(self, logon: Logon) -> bool:
        counterparty = self._counterparties.get(logon.comp_id)
        return counterparty is not None and not counterparty.may_trade and not logon.wants_market_data

    def _run_orders(self) -> None:
        try:
            self._gateway.run_orders()
        except SeriatimError as error:
            self._failure = str(error)
            self._waiter.wake()

    def _run_market(self) -> None:
        """Run the market data loop, and restart it after a failure. Order entry is unaffected."""
        _lower_priority()
        self._gateway.run_market(_on_market_failure)

    def _shut_down(self) -> None:
        self._market.close()
        self._gateway.stop()
        for loop in self._loops:
            loop.join()
        with suppress(LogonRefused):
            while request := self._gateway.next_request():  # flushes the message log
                if not isinstance(request, Request.VenueConnected):
                    self._handle(request)
        self._queries.close()
        self._drop_copies.close()
        self._owners.close()
        self._lookup.close()
        self._funds_warnings.close()
        self._lister.close()
        self._recorder_pool.close()

    def __exit__(self, *_: object) -> None:
        self._stack.close()

    def run(self, ended: Callable[[], bool]) -> None:
        """Serve the native loops' requests until `ended()` is true. Raises SeriatimError if a loop fails."""
        stop_descriptors = descriptors_of(ended)
        while not ended():
            if request := self._gateway.next_request() or self._wait(stop_descriptors):
                self._handle(request)
            elif self._failure or not all(loop.is_alive() for loop in self._loops):
                raise SeriatimError(f"the gateway's loop has ended: {self._failure}")
            self._follow_cluster()
            self._lookup.poll()
            self._drop_copies.poll(self.config)
            self._queries.poll()
            self._owners.poll()
            self._admit_pending()
            self._check_outage()
            self._follow_cluster_file()
            if time.monotonic() >= self._next_status_at:
                self._tick()

    def _wait(self, stop_descriptors: list[int]) -> Request | None:
        """Wait for a request, for the stop condition, or until other work is due."""
        is_querying = self._queries.waiting_clients or self._drop_copies.is_pending
        is_retrying = self._logons.pending or self._owners.is_pending
        due_at = min(
            self._next_status_at, self._drop_copies.next_query_at, self._lookup.due_at, *self._revoked.values()
        )
        timeout_s = min(due_at, self._logons.outage_deadline) - time.monotonic()
        with self._recorder_pool.watching() as queries:
            if not queries and (is_querying or (self._logons.pending and self._owners.is_pending)):
                timeout_s = BUSY_TIMEOUT_S
            elif is_retrying or not stop_descriptors:
                timeout_s = min(timeout_s, POLL_INTERVAL_S)
            if wait_readable([self._waiter.fileno(), *queries, *stop_descriptors], timeout_s):
                self._waiter.clear()
        return self._gateway.next_request()

    def _tick(self) -> None:
        self._next_status_at = time.monotonic() + TICK_S
        self._end_day()
        waiting = [self._clients[client] for client in self._queries.waiting_clients if client in self._clients]
        self._status.mark_waiting({client.name for client in waiting if not client.is_drop_copy})
        self._status.write()
        self._metrics.write(self._status)
        if self._clients:
            self._lookup.watch.use()

    def _handle(self, request: Request) -> None:
        match request:
            case Request.Admit(client, logon, address):
                self._logons.pending[client] = time.monotonic(), Logon.read(logon, address)
            case Request.AdmitSubscriber(client, logon, address):
                self._admit_subscriber(client, Logon.read(logon, address, wants_market_data=True))
            case Request.Events() | Request.Checkpoint():
                self._queries.add(request)
            case Request.Instruments():
                self._lookup.request()
            case Request.SessionOpen(client, session, is_accepted) if client in self._clients:
                self._record_logon(client, session, is_accepted=is_accepted)
            case Request.Closed(client, reason, unauthenticated):
                self._on_disconnect(client, reason, unauthenticated)
            case Request.LogLines(lines) if self._messages is not None:
                self._messages.write(lines)
            case _:
                self._handle_venue(request)

    def _handle_venue(self, request: Request) -> None:
        match request:
            case Request.VenueAddresses(fields):
                self._set_addresses(Addresses(*fields))
            case Request.VenueConnected(connection):
                self._on_connected(connection, self._addresses.leader or "")
            case Request.Renumbered(error):
                self.operations.on_renumbered(error)
            case Request.VenueLost():
                self._logons.on_venue_lost(time.monotonic())
                if self._addresses.is_cluster:
                    self._lookup.suspend()
                log.warning("venue connection lost; clients stay logged on while reconnecting")
            case Request.VenueUnreachable(reason):
                self._status.venue = f"not reached: {reason}"
                log.warning("waiting for the venue", error=reason)

    def _update_routes(self) -> None:
        self._gateway.update_routes(link_settings(self._venue, is_shared=True))

    def _set_addresses(self, addresses: Addresses) -> None:
        # Until the native link has a list, queries ask for it themselves, because they may block this thread.
        self._shared = None if addresses.is_pending else SharedAddresses(self._venue, lambda: addresses)
        self._addresses = addresses
        self._logons.outage_timeout_s = outage_timeout(self.config.outage_timeout_s, self._venue) or math.inf

    def _follow_cluster_file(self) -> None:
        if (venue := self._venue.current()) is not self._venue:
            self._venue = venue
            self._update_routes()

    def _on_connected(self, connection: int, channel: str) -> None:
        # A new leader continues the same log, so clients need not wait for a recorder, which may have failed too.
        if not (self.has_started and self._addresses.is_cluster):
            self._lookup.load(self._venue)
        if self.has_started:
            self._lister.compare()
        else:
            self._sync_clients()
            self._lister.identify(self._follower)
            self._follow_cluster()  # a view may have arrived just now
            self._is_listing = True
            self._list_clients(self._view)
            futures.wait([self._lister.listed], LIST_TIMEOUT_S)
            self._funds_warnings.start(self.config)
        self._gateway.serve(connection)
        self._lookup.resume()
        self._logons.on_venue_connected(time.monotonic())
        event = "venue connection restored" if self.has_started else "gateway started"
        log.info(event, ports=self.ports, market_ports=self.market_ports, venue=channel)
        self._status.venue, self.has_started = CONNECTED, True
        self._status.write()

    def _check_outage(self) -> None:
        if not self._logons.times_out(time.monotonic()):
            return
        log.warning("the outage has timed out; clients are refused until the venue is back")
        for client in self._clients.keys() - self._subscribers:
            self._gateway.refuse(client, OUTAGE)

    def _admit_pending(self) -> None:
        if not self._logons.pending:
            return
        self._lookup.watch.use()
        for client, logon, takeover_wait_ns in self._logons.take_due(time.monotonic(), self._clients, self._is_held):
            if claim := self._authenticate(client, logon, logon.name):
                self._gateway.log_on(client, self._admission(client, logon.comp_id, takeover_wait_ns), claim)

    def _is_held(self, logon: Logon, since: float) -> bool:
        """True if a logon must wait for a renumbering, its client's listing, the session list or the instruments."""
        if logon.name == self.operations.renumbering or (
            self._lister.is_pending(logon.comp_id) and not self._logons.is_refusing
        ):
            return True
        has_instruments = self._lookup.watch.has_resumed or time.monotonic() >= since + RESUME_TIMEOUT_S
        return not (self._logons.is_refusing or (self._owners.can_choose(logon, since) and has_instruments))

    def _admit_subscriber(self, client: int, logon: Logon) -> None:
        """Admit a market data client, which needs no session on the node."""
        if self._authenticate(client, logon, f"{logon.name} market data"):
            self._subscribers.add(client)
            self._lookup.watch.use()
            self._lookup.poll()  # its security lists must wait for the minimums
            self._market.waiter.wake()
            self._market.start()
            self._gateway.admit_subscriber(client, self._admission(client, logon.comp_id))
            self._record_logon(client, 0, is_accepted=True)

    def _authenticate(self, client: int, logon: Logon, name: str) -> Claim | None:
        """Return the client's session claim, or refuse the logon and return None."""
        hours = self.config.hours
        day = None if hours is None else hours.day_of(datetime.now(UTC))
        try:
            if hours is not None and day is None:
                raise NotAdmitted("the venue is closed: see [hours]")
            if self._logons.is_refusing and not logon.wants_market_data:
                raise NotAdmitted(OUTAGE)
            listed = self._owners.with_listed_version(logon)
            user = self._admit(listed)
            check_user(self.config.venue, user, f"client {logon.comp_id!r}")
            owner = self._owners.choose_user(logon, user)
            claim = replace(claim_of(logon, owner), client_tag=self._owners.tag(logon.name, owner))
        except (NotAdmitted, ConfigError) as error:
            log.warning("a logon was refused", client=name, address=logon.address, why=str(error))
            self._status.record(name, Entry(REFUSED, now(), logon.address, why=str(error)))
            self._gateway.refuse(client, str(error))
            return None
        self._clients[client] = AdmittedClient(name, listed, user, self._is_drop_copy(logon), day)
        return claim

    def _admission(self, client: int, comp_id: str, takeover_wait_ns: int = 0) -> Admission:
        """Return an admitted client's settings for the native loop."""
        counterparty, day = self._counterparties.get(comp_id), self._clients[client].day
        resets = day is not None and self.config.hours is not None and self.config.hours.reset
        return Admission.of(counterparty, self._dictionaries.get(comp_id), takeover_wait_ns)._replace(
            day_began_ns=round(day.timestamp()) * 1_000_000_000 if resets and day is not None else 0,
            is_drop_copy=self._clients[client].is_drop_copy,
            credential=credential_of(comp_id, counterparty, self.config) if self._custom_admit is None else None,
        )

    def _record_logon(self, client: int, session: int, *, is_accepted: bool) -> None:
        admitted = self._clients[client]
        if is_accepted:
            log.info("client logged on", client=admitted.name, address=admitted.logon.address, session=session)
        elif admitted.is_drop_copy:
            self._drop_copies.add(client, admitted.logon.comp_id)
        self._status.record(admitted.name, Entry(LOGGED_ON, now(), admitted.logon.address, session))
        self._next_status_at = min(self._next_status_at, time.monotonic() + LOGON_STATUS_DELAY_S)

    def _end_day(self) -> None:
        """Log out the clients whose trading day has ended."""
        if self.config.hours is None:
            return
        today = self.config.hours.day_of(datetime.now(UTC))
        for client_id, client in self._clients.items():
            if client.day != today:
                self._gateway.log_out(client_id, "The trading day has ended")
                client.day = today

    def _on_disconnect(self, client: int, reason: str, peer_address: str | None) -> None:
        self._logons.pending.pop(client, None)
        self._queries.cancel(client)
        self._drop_copies.remove(client)
        self._subscribers.discard(client)
        if admitted := self._clients.pop(client, None):
            state, reason = (
                REFUSED if reason.startswith(LOGON_REFUSED) else DISCONNECTED,
                reason.removeprefix(LOGON_REFUSED),
            )
            if state == REFUSED:
                log.warning("a logon was refused", client=admitted.name, address=admitted.logon.address, why=reason)
            else:
                log.info("client disconnected", client=admitted.name, address=admitted.logon.address, why=reason)
            if all(other.name != admitted.name for other in self._clients.values()):
                self._status.record(
                    admitted.name, Entry(state, now(), admitted.logon.address, why=reason), is_last=True
                )
            elif reason.startswith(VENUE_REFUSES):
                self._status.record(admitted.name, Entry(REFUSED, now(), admitted.logon.address, why=reason))
        elif reason == EVICTED:
            throttled_log.warning("a connection was dropped", address=peer_address, why=reason)
        elif peer_address:
            log.info("a connection has ended without a logon", address=peer_address, why=reason)


def _on_market_failure(error: str) -> None:
    log.error("market data failed and is restarting; clients must log on again", error=error)
    time.sleep(MARKET_RESTART_DELAY_S)


def _lower_priority() -> None:
    """Lower this thread's priority, so that the order entry loop goes first when processors are scarce."""
    thread = threading.get_native_id()
    os.setpriority(os.PRIO_PROCESS, thread, os.getpriority(os.PRIO_PROCESS, thread) + NICENESS)

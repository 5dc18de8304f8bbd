"""The gateway's connection to the venue: one link, with a session for each owner of orders.

Nothing here blocks the event loop. A blocking operation, such as a logon or a reconnect, gets exclusive use of the link
in a worker thread, and commands queue meanwhile. At all other times the native dispatcher reads the link, and sends
the orders of the keys that it has been granted.

With an outage timeout, requests wait up to that long for an unreachable venue. The gateway then drops its sessions,
because their owners may continue at another gateway, and refuses requests until the venue is back.
"""

import asyncio
import contextlib
import time
from collections import Counter
from collections.abc import Callable, Iterable, Iterator, Sequence
from dataclasses import replace
from typing import TypeVar

from starlette.requests import HTTPConnection

from seriatim._common.log import Log
from seriatim._common.throttled_log import ThrottledLog
from seriatim._core.http_server import Dispatcher
from seriatim._transport.recorder_connection import RecorderConnectionPool
from seriatim._transport.session_claim import check_session_name
from seriatim.client import Link, LinkSession
from seriatim.client._named_sessions import GatewaySession, gateway_sessions, session_key
from seriatim.config import ClientConfig
from seriatim.errors import ConfigError, Disconnected, LogonRefused, OutcomeUnknown, SeriatimError
from seriatim.gateways.credentials.lister import ClientLister
from seriatim.gateways.credentials.node_check import log_on
from seriatim.gateways.http.auth import KeyHolder
from seriatim.gateways.http.customer_keys import CustomerKeys
from seriatim.gateways.http.errors import HttpError, client_hung_up, venue_busy, venue_unreachable
from seriatim.gateways.http.idle_cache import IdleCache
from seriatim.gateways.http.instrument_directory import InstrumentDirectory
from seriatim.gateways.http.key_directory import KeyDirectory, Owner
from seriatim.gateways.http.key_sessions import PREFIX, KeySession
from seriatim.gateways.http.keys import ApiKey
from seriatim.gateways.http.logon_keys import LogonKeys
from seriatim.gateways.http.native_orders import OrderCodec
from seriatim.gateways.http.session_loader import load_session
from seriatim.gateways.http.trading_session import COMMAND_TIMEOUT_S, PendingCommand, TradingSession
from seriatim.gateways.settings import outage_timeout
from seriatim.schemas import RefusalReason

T = TypeVar("T")
log = Log("seriatim.http")

QUEUED_MAX = 10_000
"""Maximum number of commands queued for the link."""
TIMEOUT_CHECK_S = 0.5
"""Interval between checks for timed-out requests."""
RECONNECT_TIMEOUT_S, RECONNECT_PAUSE_S = 1.0, 0.01
"""Timeout of one reconnect attempt, which also delays a shutdown, and the pause between attempts."""
RECORDER_RETRY_S = 1.0
NO_SESSION = 2**32 - 2
"""An id that no session has."""
FORBIDDEN: dict[int, str] = {
    RefusalReason.USER_DISABLED: "user_disabled",
    RefusalReason.USER_NOT_LISTED: "user_not_listed",
}
"""Error codes for refused logons that only an operator can resolve."""
EVENTS_MISSED = "the session has missed events that no recorder can replay"
REFUSED_PAUSE_S = 0.1
"""Minimum interval between logons of a refused owner, because each delays the requests of all others."""


class VenueLink:
    """The link and its sessions. Create it in the event loop that uses it.

    Without `outage_timeout_s`, commands are refused as soon as a single node is lost, and the sessions stay.
    """

    def __init__(self, config: ClientConfig, outage_timeout_s: int | None = None) -> None:
        self.codec = OrderCodec()
        self._config, self._outage_timeout_s = config, outage_timeout_s
        self._outage_end: asyncio.Future[None] | None = None
        """Set while requests wait for the venue; done when it is back, or the outage has timed out."""
        self._link = Link(config, waits=False, early_outcomes=False)  # a response needs its order's events
        self._loop = asyncio.get_running_loop()
        self.dispatcher = Dispatcher(
            self._link._link.core, self.codec, self._loop.call_soon, self._poll, self._on_results
        )
        self._logon_keys = LogonKeys(self._link, self._run_when_reachable)
        self.recorder_pool = RecorderConnectionPool()
        self._logons: dict[Owner, asyncio.Future[TradingSession | None]] = {}
        self.customer_keys = CustomerKeys(lambda: self._config, self.recorder_pool)
        self.lister = ClientLister("key:", lambda: self._config)
        self.directory = KeyDirectory(
            lambda: self._config,
            self.recorder_pool,
            logs_on=lambda owner: owner in self._logons,
            record_tag=self._record_tag,
            on_owners=self.lister.update,
            is_customer=self.customer_keys.may_trade,
        )
        self._reloading: asyncio.Task[None] | None = None
        self._recent = IdleCache[Owner, bool]()
        """The owners of `_logons`."""
        self._idle_check: asyncio.Task[None] | None = None
        self._sockets = Counter[Owner]()
        self._sending: set[TradingSession] = set()
        """The sessions that may have commands in flight."""
        self._refused_at = IdleCache[Owner, float]()
        self._refusal_log = ThrottledLog("seriatim.http")
        self._by_session: dict[LinkSession, TradingSession] = {}
        self._queue: list[PendingCommand] = []
        self._link_lock = asyncio.Lock()
        self._reconnecting: asyncio.Task[None] | None = None
        self._is_stopping = False
        self._accepted_on = IdleCache[Owner, int]()
        """The connection on which the node last accepted each user without a logon."""
        self._watched_fd: int | None = None
        self._checked_connection = 0
        """The last connection on which the sessions were checked for a restore."""

    async def start(self) -> None:
        """Connect. Raises SeriatimError if the node is unreachable."""
        await self._run_blocking(self._link.connect)
        self._checked_connection = self._link.connections
        self._timeout_timer = self._loop.call_later(TIMEOUT_CHECK_S, self._check_timeouts)
        self.instruments = InstrumentDirectory(lambda: self._config, self.codec, self.recorder_pool)

    async def load(self, keys: tuple[ApiKey, ...]) -> None:
        """Query a recorder for the instruments and for the session of each key without a user, and warn of live orders
        that no key owns. Raises SeriatimError; the call can then be retried.
        """
        await self.instruments.load()
        if error := await self.customer_keys.start_refresh():
            raise error
        await self.directory.load(keys)
        await self.wait_until_listed(self._config.timeout_s)

    async def wait_until_listed(self, timeout_s: float, name: str = "") -> None:
        """Wait until the log has the changed keys and the one with this `name`, but at most this long."""
        with contextlib.suppress(TimeoutError):
            async with asyncio.timeout(timeout_s):
                if self._reloading is not None:
                    await asyncio.wait([self._reloading])
                await asyncio.shield(asyncio.wrap_future(self.lister.listed))
                if self.lister.is_pending(name):  # it must first be checked, so a later release has it
                    await asyncio.shield(asyncio.wrap_future(self.lister.listed))

    def reload(self, keys: tuple[ApiKey, ...], venue: ClientConfig) -> None:
        """Adopt new API keys, and the key and CA of `venue`. Changed keys that have no user are logged off, and their
        next requests wait until their sessions have been looked up in a recorder.
        """
        self.dispatcher.revoke_grants()
        if venue.key != self._config.key:
            self._link.set_key(venue.key)
        if venue.tls_ca is not None and venue.tls_ca != self._config.tls_ca:
            self._link.set_tls_ca(venue.tls_ca)
        self._config = replace(self._config, key=venue.key, tls_ca=venue.tls_ca)
        if (names := self.directory.reload(keys, self._is_trading)) is not None:
            logons = [logon for name in names if (logon := self._logons.pop(Owner("", name), None))]
            self._reloading = self._loop.create_task(self._reassign(logons, self._reloading))

    async def release_removed_keys(self) -> None:
        """Take the keys that a reload has removed off their users' logons."""
        traders = filter(None, [self.logged_on(owner) for owner in self._logons if owner.user])
        await self._logon_keys.release(traders, self.directory.credentials)

    def _is_trading(self, owner: Owner) -> bool:
        trader = self.logged_on(owner)
        return trader is not None and (trader.may_have_orders or any(each.trader is trader for each in self._queue))

    async def _reassign(
        self, ended: list[asyncio.Future[TradingSession | None]], previous: asyncio.Task[None] | None
    ) -> None:
        for trader in await asyncio.gather(*ended, return_exceptions=True):
            async with self._link_lock:
                if isinstance(trader, TradingSession) and not trader.is_logged_off:
                    self._drop_session(trader, "its key was changed or removed")
        self._poll()
        if previous is not None:
            await previous
        while not self._is_stopping:
            try:
                return await self.directory.reassign()
            except SeriatimError as error:
                self._refusal_log.warning("new keys cannot trade until a recorder responds", error=str(error))
                await asyncio.sleep(RECORDER_RETRY_S)
        return None

    async def _record_tag(self, key_session: KeySession, tenant: str) -> None:
        if self._is_stopping:
            return
        name, tag, _ = key_session
        try:
            await self._run_blocking(
                lambda: self._link.session(name=name, tenant=tenant, client_tag=tag, yields=True).close()
            )
        except LogonRefused as refusal:
            log.warning(
                "the change of a key could not be recorded. Do not change its name or hash again until it has "
                "logged on: it would lose its orders and its status",
                name=name,
                reason=str(refusal),
            )

    async def _check_predecessor(self, owner: Owner, states: Iterable[GatewaySession] | None = None) -> None:
        """Raise HttpError if an unused key may be a disabled or killed one under another name and hash."""
        if predecessor := await self.directory.stopped_predecessor(owner, states):
            self._refused_at.put(owner, time.monotonic())
            raise HttpError(
                403,
                "user_disabled",
                "this key has replaced one that is disabled or killed; the operator can lift that with "
                f"`seriatim admin user enable --of-session {predecessor}`",
            )

    async def stop(self) -> None:
        """Disconnect from the venue. Orders stay live, unless they are cancelled on disconnect."""
        for trader in self._by_session.values():
            trader.cancel_on_disconnect.stop()
        self._timeout_timer.cancel()
        self._is_stopping = True
        await asyncio.gather(self.instruments.close(), self.customer_keys.close(), asyncio.to_thread(self.lister.close))
        if self._reconnecting is not None:
            await self._reconnecting  # a thread is using the link and cannot be cancelled
        async with self._link_lock:
            self._watch(False)
            self.dispatcher.close()
            with contextlib.suppress(OutcomeUnknown):  # the commands in flight get no response
                self._link.close()
        self.recorder_pool.close()

    def _check_timeouts(self) -> None:
        self._expire_pending()
        if self._recent.has_idle and (self._idle_check is None or self._idle_check.done()):
            self._idle_check = self._loop.create_task(self._check_idle())
        if self._by_session:
            self.instruments.use()
        cutoff = time.monotonic() - COMMAND_TIMEOUT_S - (self._outage_timeout_s or 0.0)
        while self._queue and self._queue[0].submitted_at < cutoff:  # a stalled logon holds the link
            self._queue.pop(0).on_result(venue_unreachable())
        if self._has_lost_connection():  # even while a logon holds the link
            self._on_disconnect()
        self._poll()
        self._timeout_timer = self._loop.call_later(TIMEOUT_CHECK_S, self._check_timeouts)

    def _expire_pending(self) -> None:
        self._sending.update(filter(None, map(self._trader_in, self.dispatcher.take_used())))
        for trader in list(self._sending):
            trader.has_sent = True
            trader.expire_pending()
        self._sending = {trader for trader in self._sending if trader.has_pending and not trader.is_logged_off}

    async def _check_idle(self) -> None:
        """Wait for a turn, because constant logons never leave the link free."""
        async with self._link_lock:
            if not (self._is_stopping or self.is_unreachable):
                self._log_off_idle()
        if not self._is_stopping:
            self._poll()

    def _log_off_idle(self) -> None:
        """Their orders stay live, their reads go to a recorder, and their next command logs on again."""
        for owner, _ in self._recent.take_idle():
            if (logon := self._logons.get(owner)) is None:
                continue
            trader = self.logged_on(owner)
            if not logon.done() or owner in self._sockets or (trader and (trader.has_sent or trader.needs_logon)):
                self._recent.use(owner, True)
                if trader:
                    trader.has_sent = False
            else:
                del self._logons[owner]
                if trader:
                    self._drop_session(trader, "it is idle")

    @contextlib.contextmanager
    def keeping_logon(self, owner: Owner) -> Iterator[None]:
        """Keep the owner from being logged off as idle."""
        self._sockets[owner] += 1
        try:
            yield
        finally:
            self._sockets[owner] -= 1
            if not self._sockets[owner]:
                del self._sockets[owner]

    @property
    def config(self) -> ClientConfig:
        """The settings of the gateway's logon, with its current key."""
        return self._config

    async def session_of(self, owner: Owner) -> int | None:
        """Return the session of a key without a user, or None if it has never logged on. Raises SeriatimError."""
        if (assigned := self.directory.sessions.get(owner.session)) is None:
            return None
        key = session_key(assigned.name, self._config.user)
        sessions = await asyncio.to_thread(gateway_sessions, self._config, self.recorder_pool, [key])
        return next((each.session for each in sessions if session_key(each.name, each.owner) == key), None)

    @property
    def is_unreachable(self) -> bool:
        """True while no node is reachable."""
        return self._reconnecting is not None

    async def ensure_reachable(self) -> None:
        """Wait for the venue, as long as the outage timeout allows. Raises HttpError if it is unreachable."""
        await self._wait_out_outage()
        if self.is_unreachable:
            raise venue_unreachable()

    async def _wait_out_outage(self) -> None:
        while self._outage_end is not None:
            await asyncio.shield(self._outage_end)

    async def catch_up(self) -> None:
        """Apply all that the node has sent, such as a session's takeover. Raises HttpError if it is unreachable."""
        async with self._link_lock:
            pass
        self._poll()
        await self.ensure_reachable()

    def logged_on(self, owner: Owner) -> TradingSession | None:
        """Return the owner's session if it is logged on."""
        logon = self._logons.get(owner)
        if logon is None or not logon.done() or logon.cancelled() or logon.exception():
            return None
        trader = logon.result()
        return None if trader is None or trader.is_logged_off else trader

    async def held(self, owner: Owner) -> TradingSession | None:
        """Like `logged_on`, but wait for the venue as long as the outage timeout allows."""
        await self._wait_out_outage()
        self._recent.get(owner)
        return self.logged_on(owner)

    async def trader(self, caller: KeyHolder, request: HTTPConnection) -> TradingSession:
        """Return the key's session, taking it over if necessary. Raises SeriatimError."""
        trader = await self.held(caller.owner)
        while trader is None:
            await self._logon_keys.check(caller.credential)  # keys that join its logon must not share a refusal
            if request.state.has_hung_up():  # a logon would take the session from the client's new gateway
                raise client_hung_up()
            trader = await self.log_on(caller.owner, caller.credential, yields=False)
        if caller.credential not in trader.credentials:
            await self._logon_keys.add(trader, caller.credential)
        caller.check_not_revoked()
        self.grant(caller)
        return trader

    def grant(self, caller: KeyHolder) -> None:
        """Let a key's orders bypass the application until the next reload, if its owner's logon has admitted it."""
        trader = self.logged_on(caller.owner)
        if trader and caller.credential in trader.credentials and not caller.revoked.is_set():
            self.dispatcher.grant((caller.key_hash, trader.slot))

    async def check_key(self, caller: KeyHolder) -> None:
        """Raise HttpError if the leader has revoked a key before this gateway has learned of it."""
        if not self.is_unreachable:
            await self._logon_keys.check(caller.credential)

    async def log_on(self, owner: Owner, credential: bytes = b"", *, yields: bool) -> TradingSession | None:
        """Log on, or join the owner's logon. Return None if it has yielded to another client. Raises HttpError."""
        logon = self._logons.get(owner)
        if logon is None or (logon.done() and self.logged_on(owner) is None):
            logon = self._logons[owner] = asyncio.ensure_future(self._log_on(owner, credential, yields=yields))
        self._recent.use(owner, True)
        return await asyncio.shield(logon)

    async def session_name(self, owner: Owner) -> str:
        """Return the name of the owner's session. Raises SeriatimError."""
        check_session_name(owner.session)
        if owner.user:
            return owner.session
        name = owner.session.removeprefix(PREFIX)
        if owner.session not in self.directory.sessions or self.lister.is_pending(name):
            await self.wait_until_listed(self._config.timeout_s, name)
        if (key_session := self.directory.sessions.get(owner.session)) is None or self.lister.is_pending(name):
            raise venue_unreachable()
        return key_session.name

    async def check_access(self, owner: Owner, states: Iterable[GatewaySession]) -> None:
        """Raise HttpError if an owner that is not disabled would be refused a logon. The log does not say whether the
        node accepts unlisted users, so this claims a session that does not exist: the node checks the user first.
        """
        await self._check_predecessor(owner, states)
        connection = self._checked_connection
        if not owner.user or self._accepted_on.get(owner) == connection:
            return
        await self._probe_logon(owner)
        self._accepted_on.put(owner, connection)

    async def check_enabled(self, owner: Owner) -> None:
        """Raise HttpError if the owner is disabled, or refused otherwise. This asks the node, not a recorder."""
        if await self.held(owner) is None:
            await self.ensure_reachable()
            name = await self.session_name(owner)
            await self._check_predecessor(owner)
            await self._probe_logon(owner, "" if owner.user else name)

    async def _probe_logon(self, owner: Owner, tenant: str = "") -> None:
        await self._pause_if_refused(owner)
        try:
            await self._run_blocking(
                lambda: self._link.session(NO_SESSION, on_behalf_of=owner.user, tenant=tenant).close()
            )
        except LogonRefused as refusal:
            self._check_forbidden(owner, refusal)

    async def _pause_if_refused(self, owner: Owner) -> None:
        if (refused_at := self._refused_at.pop(owner)) is not None:
            await asyncio.sleep(refused_at + REFUSED_PAUSE_S - time.monotonic())

    def _check_forbidden(self, owner: Owner, error: LogonRefused) -> None:
        if error.reason in FORBIDDEN:
            self._refused_at.put(owner, time.monotonic())
            self._refusal_log.warning("a key was refused", user=owner.user, session=owner.session, why=str(error))
            raise HttpError(403, FORBIDDEN[error.reason], f"the venue refuses this key: {error}") from error

    async def _log_on(self, owner: Owner, credential: bytes, *, yields: bool) -> TradingSession | None:
        connection = self._checked_connection
        await self.session_name(owner)
        await self._pause_if_refused(owner)
        try:
            await self._check_predecessor(owner)
            session = await self._run_when_reachable(lambda: self._open(owner, credential, yields))
            try:
                trader = await self._load_history(session)
                await self._check_still_enabled(owner, connection)
            except (SeriatimError, HttpError):
                self._by_session.pop(session, None)
                await self._run_blocking(session.close)
                raise
        except HttpError:
            raise
        except SeriatimError as error:
            if isinstance(error, LogonRefused):
                if error.reason == RefusalReason.SESSION_IN_USE:
                    return None
                self._check_forbidden(owner, error)
            log.warning("a session cannot be logged on", user=owner.user, session=owner.session, why=str(error))
            raise HttpError(
                503, "venue_away", f"the session of this key cannot log on: {error}", retry_after_s=1.0
            ) from error
        trader.credentials |= {credential}
        trader.finish_replay()
        return trader

    async def _check_still_enabled(self, owner: Owner, connection: int) -> None:
        """A logon that has waited for a later connection may have reached a restored log before its key's listing."""
        if not owner.user and self._link.connections != connection:
            if self._link.connections != self._checked_connection:
                self.lister.compare()
            await self._probe_logon(owner, await self.session_name(owner))

    def _open(self, owner: Owner, credential: bytes, yields: bool) -> LinkSession:
        if owner.user:
            tag = self.directory.user_tag(owner.user)
            return log_on(
                self._link, [credential], name=owner.session, on_behalf_of=owner.user, client_tag=tag, yields=yields
            )
        if (key_session := self.directory.sessions.get(owner.session)) is None:
            raise venue_unreachable()  # no recorder has responded since the key was changed
        return log_on(
            self._link,
            [credential],
            name=key_session.name,
            tenant=key_session.name,
            client_tag=key_session.tag,
            yields=yields,
        )

    async def _load_history(self, session: LinkSession) -> TradingSession:
        """Load the session's state. Events that arrive meanwhile are buffered."""
        if session.last_event.epoch:
            raise ConfigError("the node's durability is `relaxed`, so a crash could lose acknowledged orders")
        trader = TradingSession(session, self._link.connections, self._enqueue, self.codec, self.dispatcher)
        self._by_session[session] = trader
        last_event = session.last_event.number
        await asyncio.to_thread(load_session, self._config, self.recorder_pool, trader, last_event)
        if last_event:  # a retry is recognised only if the instrument id of its original is known
            await self.instruments.load()
        await self.instruments.resume()
        return trader

    def _enqueue(self, pending: PendingCommand) -> None:
        """Send a command at once if possible, so that the venue persists it while the next request is read."""
        pending.trader.has_sent = True
        if self.is_unreachable and self._outage_end is None:
            pending.on_result(venue_unreachable())
        elif not (self._queue or self._link_lock.locked() or self.is_unreachable):
            self._send(pending)
        elif len(self._queue) >= QUEUED_MAX:
            pending.on_result(venue_busy())
        else:
            self._queue.append(pending)

    def _poll(self, slots: Sequence[int] = ()) -> None:
        """Send the queued commands and receive events, first for the `slots` that the dispatcher has found ready."""
        if self._link_lock.locked() or self.is_unreachable:
            return
        try:
            self._check_connection()
            for trader in filter(None, map(self._trader_in, slots)):
                self._receive(trader.session)
            if not self.is_unreachable:
                self.dispatcher.link_connection = self._checked_connection
            queued, self._queue = self._queue, []
            for pending in queued:
                pending.submitted_at = time.monotonic()
                self._enqueue(pending)
            while not self.is_unreachable and (ready_sessions := self._link.ready()):
                self._check_connection()
                for session in ready_sessions:
                    self._receive(session)
        except Disconnected:
            self._on_disconnect()

    def _trader_in(self, slot: int) -> TradingSession | None:
        session = self._link._sessions.get(slot)
        return None if session is None else self._by_session.get(session)

    def _on_results(self, slot: int, results: Sequence[tuple[int, ...]] | None) -> None:
        if (trader := self._trader_in(slot)) is not None and not trader.on_results(results):
            self._drop_session(trader, EVENTS_MISSED)

    def _check_connection(self) -> None:
        """Raise Disconnected if the link has reconnected by itself, as it does during a blocking call."""
        if self._link.connections != self._checked_connection:
            raise Disconnected("the link has reconnected")

    def _has_lost_connection(self) -> bool:
        """Return True if the checked connection has ended, even if the link has another by now."""
        return not self._link.is_connected or self._link.connections != self._checked_connection

    def _send(self, pending: PendingCommand) -> None:
        if pending.trader.is_logged_off:
            pending.on_result(venue_unreachable())
            return
        self._sending.add(pending.trader)
        try:
            pending.trader.send(pending)
        except SeriatimError as error:
            if self._has_lost_connection():
                self._on_disconnect()
                self._enqueue(pending)
            else:
                pending.on_result(venue_unreachable())
                self._drop_session(pending.trader, str(error))

    def _receive(self, session: LinkSession) -> None:
        trader = self._by_session.get(session)
        if trader is None:
            return
        try:
            events = session.poll()
        except SeriatimError as error:
            if isinstance(error, Disconnected) and self._has_lost_connection():
                raise
            self._drop_session(
                trader, "the venue has ended its logon" if isinstance(error, Disconnected) else str(error)
            )
            return
        if not trader.on_events(events):
            self._drop_session(trader, EVENTS_MISSED)

    def _drop_session(self, trader: TradingSession, reason: str) -> None:
        """Drop a session. Its owner's next request logs on again."""
        log.info("session lost", session=trader.session.session, why=reason)
        self._by_session.pop(trader.session, None)
        trader.on_logged_off()
        with contextlib.suppress(OutcomeUnknown):  # `on_logged_off` has already failed those commands
            trader.session.close()

    def _on_disconnect(self) -> None:
        """Start reconnecting to the node. Unacknowledged commands are resent once it is back."""
        if self.is_unreachable:
            return
        self._watch(False)
        self._reconnecting = self._loop.create_task(self._reconnect())
        self._outage_timeout_s = outage_timeout(self._outage_timeout_s, self._config)
        if self._outage_timeout_s is None:
            log.warning("venue connection lost; refusing requests while reconnecting")
            self._refuse_queued()
        else:
            log.warning("venue connection lost; holding requests while reconnecting")
            self._outage_end = self._loop.create_future()

    def _refuse_queued(self) -> None:
        queued, self._queue = self._queue, []
        for pending in queued:
            pending.on_result(venue_unreachable())

    def _end_waiting(self) -> None:
        if self._outage_end is not None:
            self._outage_end.set_result(None)
            self._outage_end = None

    async def _time_out(self) -> None:
        log.warning("the outage has timed out; requests are refused until the venue is back")
        async with self._link_lock:
            for trader in list(self._by_session.values()):
                self._drop_session(trader, "the venue has been unreachable for outage-timeout-s")
        self._end_waiting()
        self._refuse_queued()

    async def _reconnect(self) -> None:
        deadline = time.monotonic() + (self._outage_timeout_s or 0.0)
        while not self._is_stopping:
            try:
                failed = await self._run_blocking(lambda: self._link.wait_connected(RECONNECT_TIMEOUT_S))
                break
            except SeriatimError as error:
                log.warning("waiting for the venue", error=str(error))
                if self._outage_end is not None and time.monotonic() >= deadline:
                    await self._time_out()
                await asyncio.sleep(RECONNECT_PAUSE_S)
        else:
            return
        self._reconnecting = None
        self._end_waiting()
        self.instruments.expect_recorder(self._config.timeout_s)
        log.info("venue connection restored")
        self._checked_connection = self._link.connections
        self._drop_lost_history(failed)
        self.lister.compare()
        with contextlib.suppress(Disconnected):  # `_poll` notices that too
            for session in list(self._by_session):
                self._receive(session)
        self._poll()

    def _drop_lost_history(self, failed: list[LinkSession]) -> None:
        """Drop the sessions of an earlier generation. Also drop the instruments, unless a session has resumed in its
        own generation, which proves that there was no restore.
        """
        connection = self._link.connections
        for session, trader in list(self._by_session.items()):
            if session.generation != trader.generation:
                self._drop_session(trader, "the venue was restored from a backup")
        earlier = {session for session, trader in self._by_session.items() if trader.connection < connection}
        if earlier <= set(failed):  # after a restore, a lost instrument's id may have been reused
            self.instruments.clear()

    async def _run_when_reachable(self, work: Callable[[], T]) -> T:
        """Like `_run_blocking`, after `ensure_reachable`. `work` must not return None."""
        result = None
        while result is None:  # an outage may begin while other logons hold the link
            await self.ensure_reachable()
            result = await self._run_blocking(lambda: None if self.is_unreachable else work())
        return result

    async def _run_blocking(self, work: Callable[[], T]) -> T:
        """Run a blocking operation in a thread, with exclusive use of the link."""
        async with self._link_lock:
            self._watch(False)
            self._link.waits = True
            try:
                return await asyncio.to_thread(work)
            finally:
                self._link.waits = False
                if self._link.is_connected:
                    self._watch(True)
                    self._loop.call_soon(self._poll)

    def _watch(self, enabled: bool) -> None:
        """Start or stop polling whenever the link becomes readable."""
        self.dispatcher.link_connection = None  # until `_poll` has sent the queued commands
        if enabled:
            self._watched_fd = self._link.fileno()
            self._loop.add_reader(self._watched_fd, self.dispatcher.on_link_readable)
        elif self._watched_fd is not None:
            self._loop.remove_reader(self._watched_fd)
            self._watched_fd = None

"""The API keys in effect and their sessions, kept in step with what the venue has recorded."""

import asyncio
import functools
from collections.abc import Awaitable, Callable, Iterable
from dataclasses import replace
from typing import NamedTuple

from seriatim._common.log import Log
from seriatim._reload.gateway_clients import GatewayClient, client_page
from seriatim._transport.recorder_connection import RecorderConnectionPool
from seriatim.client._named_sessions import GatewaySession, NamedSession, gateway_sessions, named_sessions
from seriatim.config import ClientConfig
from seriatim.errors import NoAnswer, SeriatimError
from seriatim.gateways.credentials.lister import ClientOwner
from seriatim.gateways.http.cluster_keys import ClusterKey
from seriatim.gateways.http.key_sessions import (
    DIGEST_BYTES,
    PREFIX,
    USER_SESSION_NAME,
    KeyChanges,
    KeySession,
    default_name,
    predecessor_of,
    tag_of,
)
from seriatim.gateways.http.key_users import (
    stale_records,
    user_tags,
    warn_of_unserved_users,
    with_deferred_users,
    with_recorded_users,
)
from seriatim.gateways.http.keys import ApiKey
from seriatim.gateways.tenant_funds import STRANDED, tenant_funds

log = Log("seriatim.http")

USER_CHANGE_TIMEOUT_S = 3.0
"""Longest pause of the event loop at a reload that changes a key's user. If it runs out, the change is deferred."""


class Owner(NamedTuple):
    """The owner of a set of orders."""

    user: str
    """The venue user; empty for the gateway's own."""
    session: str
    """The default session name. A key without a user may have kept a session with another name."""


class KeyDirectory:
    """The keys and their sessions. `config` returns the current settings. `logs_on` is true for an owner whose logon
    records its tag; `record_tag` records any other, in the name of the given tenant. `on_owners` gets each key's
    owner before that key is used, and `is_customer` is true for a user who trades with keys from the log.
    """

    def __init__(
        self,
        config: Callable[[], ClientConfig],
        logs_on: Callable[[Owner], bool],
        record_tag: Callable[[KeySession, str], Awaitable[None]],
        on_owners: Callable[[dict[str, ClientOwner]], None],
        is_customer: Callable[[str], bool],
    ) -> None:
        self._on_owners, self._is_customer = on_owners, is_customer
        self._config, self._logs_on, self._record_tag = config, logs_on, record_tag
        self.sessions: dict[str, KeySession] = {}
        """The session of each key without a user, by `default_name`."""
        self.keys: tuple[ApiKey, ...] = ()
        """The keys in effect. One whose change of user is deferred has its former user."""
        self._key_changes = KeyChanges()

    async def load(self, keys: tuple[ApiKey, ...], pool: RecorderConnectionPool) -> None:
        """Adopt the keys at a start. Raises SeriatimError."""
        states = await asyncio.to_thread(gateway_sessions, self._config(), pool)
        if self._config().key:
            keys = with_recorded_users(keys, states, await asyncio.to_thread(named_sessions, self._config(), pool))
        self.keys = keys
        self._key_changes.add(self.keys)
        await self.assign(states)
        self._warn_of_possible_successors(states)

    def clients(self, name: str, after: str) -> list[GatewayClient]:
        """The next page of the keys, with their owners. Raises NoAnswer while the named key's session is unknown."""
        clients: list[GatewayClient] = []
        for key in self.keys:
            if key.user:
                clients.append(GatewayClient(f"key:{key.name}", key.user, ""))
            elif session := self.sessions.get(default_name(key)):
                clients.append(GatewayClient(f"key:{key.name}", self._config().user, session.name))
            elif name == f"key:{key.name}":
                raise NoAnswer(f"the HTTP gateway is still looking up {name} in a recorder; try again")
        return client_page(clients, name, after)

    def _warn_of_possible_successors(self, states: list[GatewaySession]) -> None:
        """Unlike a reload, a start cannot tell a new key from one that was never used, so it refuses neither."""
        own = {it.name: it for it in states if it.owner == self._config().user and it.name.startswith(PREFIX)}
        removed = own.keys() - {session.name for session in self.sessions.values()}
        stopped = sorted(name for name in removed if own[name].is_disabled or own[name].is_killed)
        unused = [name.removeprefix(PREFIX) for name, session in self.sessions.items() if session.name not in own]
        if stopped and unused:
            log.warning(
                "a disabled or killed key is missing from the settings. A key with another name and hash is a new "
                "tenant; remove it if it replaces that key",
                missing=", ".join(stopped),
                unused_keys=", ".join(unused),
            )

    def reload(self, keys: tuple[ApiKey, ...], is_trading: Callable[[Owner], bool]) -> set[str] | None:
        """Adopt new keys. Return the names of the sessions that are unknown until `assign`, or None if that call is not
        needed. `is_trading` is true for an owner that may have orders at this gateway.
        """
        keys = self._with_deferred_users(keys, is_trading)
        old, new = ({(default_name(key), key.hash) for key in each if not key.user} for each in (self.keys, keys))
        previous, self.keys = self.keys, keys
        has_same_tags = {tag_of(key) for key in previous if not key.user} == {
            tag_of(key) for key in keys if not key.user
        }
        if not (names := {name for name, _ in old ^ new}) and has_same_tags and user_tags(previous) == user_tags(keys):
            return None
        self._key_changes.add(keys)
        self.sessions = {name: kept for name, kept in self.sessions.items() if name not in names}
        return names

    def _with_deferred_users(self, keys: tuple[ApiKey, ...], is_trading: Callable[[Owner], bool]) -> tuple[ApiKey, ...]:
        """A change of user blocks for one recorder query, so that no order comes between the check and the change."""

        @functools.cache
        def recorded() -> set[tuple[str, str]] | None:
            try:
                sessions = gateway_sessions(replace(self._config(), timeout_s=USER_CHANGE_TIMEOUT_S))
            except SeriatimError as error:
                log.warning("the live orders of changed keys cannot be looked up", error=str(error))
                return None
            return {(session.owner, session.name) for session in sessions if session.has_orders}

        def has_orders(key: ApiKey) -> bool:
            name = USER_SESSION_NAME if key.user else default_name(key)
            if is_trading(Owner(key.user, name)):
                return True
            if not key.user:
                if name not in self.sessions:
                    return True  # the previous reload is still looking it up
                name = self.sessions[name].name
            return (busy := recorded()) is None or (key.user or self._config().user, name) in busy

        return with_deferred_users(keys, self.keys, has_orders)

    async def assign(self, states: list[GatewaySession]) -> None:
        """Find each key's session, record changed tags, and warn of orders without a key. Raises SeriatimError."""
        sessions = await asyncio.to_thread(named_sessions, self._config())
        stopped = {state.session for state in states if state.is_disabled or state.is_killed}
        disabled = {state.name for state in states if state.is_disabled and state.owner == self._config().user}
        funded, tags = await self._affected_funds(sessions), {it.name: it.client_tag for it in sessions}
        self.sessions, unclaimed = self._key_changes.assign(sessions, stopped, funded)
        self._on_owners({key.name: self._owner_of(key) for key in self.keys})
        for name, (tenant, tag, _) in self.sessions.items():
            if funded.get(tenant) and tags.get(tenant, tag)[DIGEST_BYTES:] != tag[DIGEST_BYTES:]:
                log.warning(
                    "a key's new secret takes over its funds", key=name.removeprefix(PREFIX), funds=funded[tenant]
                )
        for session in unclaimed:
            if funded.get(session.name):
                log.warning(STRANDED, tenant=session.name, funds=funded[session.name])
            if erased := self._key_changes.erased.get(session.name):
                nameless = KeySession(session.name, erased.client_tag, is_tag_stale=True)
                await self._record_tag(nameless, "" if session.name in disabled else session.name)
            if session.has_orders:
                log.warning(
                    "live orders belong to no key of this gateway: a key was removed, or renamed in a "
                    "way that cannot be followed. Restore its former [key.NAME], or cancel them with "
                    f"`seriatim admin session kill {session.session}`",
                    session=session.session,
                    name=session.name,
                )
        for name, key_session in self.sessions.items():
            # The key may change again before its first request.
            is_disabled = key_session.name in disabled
            logs_on = self._logs_on(Owner("", name)) and not (is_disabled or predecessor_of(key_session.name))
            if key_session.is_tag_stale and not logs_on:
                # A disabled tenant cannot log on, so the gateway does so in its own name. The session keeps its tenant.
                await self._record_tag(key_session, "" if is_disabled else key_session.name)
        warn_of_unserved_users(self.keys, [it for it in states if not self._is_customer(it.owner)])
        for record in stale_records(self.keys, states, sessions):
            await self._record_tag(record, "")

    def _owner_of(self, key: ApiKey) -> ClientOwner:
        if key.user:
            return ClientOwner(key.user)
        salt = key.tag_key if isinstance(key, ClusterKey) else ""
        return ClientOwner("", self.sessions[default_name(key)].name, key.hash, salt)

    async def _affected_funds(self, sessions: list[NamedSession]) -> dict[str, str]:
        """Return the `tenant_funds` of the changed keys, including those of a reload that comes meanwhile."""
        funded, queried = dict[str, str](), set[str]()
        while labels := self._key_changes.affected_tenants(sessions) - queried:
            funded |= await asyncio.to_thread(tenant_funds, self._config(), labels)
            queried |= labels
        return funded

    async def stopped_predecessor(self, owner: Owner, states: Iterable[GatewaySession] | None) -> int:
        """Return the session of the disabled or killed key that an unused key may have replaced; 0 for none."""
        key_session = self.sessions.get(owner.session)
        if key_session is None or not (predecessor := predecessor_of(key_session.name)):
            return 0
        states = states or await asyncio.to_thread(gateway_sessions, self._config())
        own = [it for it in states if it.owner == self._config().user]
        is_used = any(it.name == key_session.name and it.last_event for it in own)
        if not is_used and any(it.session == predecessor and (it.is_disabled or it.is_killed) for it in own):
            return predecessor
        return 0

"""The API keys in effect and their sessions, kept in step with what the venue has recorded."""

import asyncio
import functools
from collections.abc import Awaitable, Callable, Collection, Iterable
from dataclasses import replace
from typing import NamedTuple

from seriatim._common.deltas import changes_between, with_changes
from seriatim._common.log import Log
from seriatim._reload.gateway_clients import GatewayClient, client_page
from seriatim._transport.recorder_connection import RecorderConnectionPool
from seriatim._transport.session_claim import NO_TAG
from seriatim.auth._holders import Secret
from seriatim.client._named_sessions import GatewaySession, NamedSession, gateway_sessions, named_sessions, session_key
from seriatim.config import ClientConfig
from seriatim.errors import NoAnswer, SeriatimError
from seriatim.gateways.credentials.client_changes import ClientOwner
from seriatim.gateways.http.cluster_keys import ClusterKey, credential_of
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
from seriatim.gateways.http.keys import ApiKey, Scope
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


class ChangedKey(NamedTuple):
    """The key of one name before and after a start or reload; None if there is none."""

    old: ApiKey | None
    new: ApiKey | None


class KeyDirectory:
    """The keys and their sessions. `config` returns the current settings. `logs_on` is true for an owner whose logon
    records its tag; `record_tag` records any other, in the name of the given tenant. `on_owners` gets each key's
    owner before that key is used, and `is_customer` is true for a user who trades with keys from the log.
    """

    def __init__(
        self,
        config: Callable[[], ClientConfig],
        pool: RecorderConnectionPool,
        *,
        logs_on: Callable[[Owner], bool],
        record_tag: Callable[[KeySession, str], Awaitable[None]],
        on_owners: Callable[[dict[str, ClientOwner], set[str]], None],
        is_customer: Callable[[str], bool],
    ) -> None:
        self._pool, self._on_owners, self._is_customer = pool, on_owners, is_customer
        self._config, self._logs_on, self._record_tag = config, logs_on, record_tag
        self.sessions: dict[str, KeySession] = {}
        """The session of each key without a user, by `default_name`."""
        self.keys: tuple[ApiKey, ...] = ()
        """The keys in effect. One whose change of user is deferred has its former user."""
        self.changed: list[ChangedKey] = []
        """The differences in `keys` that the last `load` or `reload` has made."""
        self.credentials = {b""}
        """The credential of each key, and the empty one."""
        self._by_name: dict[str, ApiKey] = {}
        self._by_user: dict[str, list[ApiKey]] = {}
        self._changed_users: set[str] = set()
        """The users whose keys have changed since the last `reassign`."""
        self._key_changes = KeyChanges()

    async def load(self, keys: tuple[ApiKey, ...]) -> None:
        """Adopt the keys at a start. Raises SeriatimError."""
        states = await asyncio.to_thread(gateway_sessions, self._config(), self._pool)
        if self._config().key:
            keys = with_recorded_users(
                keys, states, await asyncio.to_thread(named_sessions, self._config(), self._pool)
            )
        self._by_name, self.credentials = {}, {b""}  # an earlier attempt may have failed
        self._adopt(keys)
        self._key_changes.add(self.keys)
        await self._assign(states, None)
        self._warn_of_possible_successors(states)

    def _adopt(self, keys: tuple[ApiKey, ...]) -> None:
        previous, by_user = self._by_name, dict[str, list[ApiKey]]()
        for key in keys:
            if key.user:
                by_user.setdefault(key.user, []).append(key)
        self.keys, self._by_name, self._by_user = keys, {key.name: key for key in keys}, by_user
        self.changed = [
            ChangedKey(previous.get(it), key) for it, key in changes_between(previous, self._by_name).items()
        ]
        self.credentials -= {credential_of(old) for old, _ in self.changed if old}
        self.credentials |= {b"", *(credential_of(new) for _, new in self.changed if new)}

    def user_tag(self, user: str) -> bytes:
        """Return the tag of a user's logon."""
        return user_tags(self._by_user.get(user, ())).get(user, NO_TAG)

    def clients(self, name: str, after: str) -> list[GatewayClient]:
        """The next page of the keys, with their owners. Raises NoAnswer while the named key's session is unknown."""
        clients: list[GatewayClient] = []
        for key in filter(None, [self._by_name.get(name.removeprefix("key:"))] if name else self.keys):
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
        """Adopt new keys. Return the names of the sessions that are unknown until `reassign`, or None if that call is
        not needed. `is_trading` is true for an owner that may have orders at this gateway.
        """
        self._adopt(self._with_deferred_users(keys, is_trading))
        before, after = [old for old, _ in self.changed if old], [new for _, new in self.changed if new]
        old, new = ({(default_name(key), key.hash) for key in each if not key.user} for each in (before, after))
        old_tags, new_tags = (
            {(key.user, tag_of(key), Scope.TRADE in key.scopes) for key in each} for each in (before, after)
        )
        if old_tags == new_tags:
            return None
        names = {name for name, _ in old ^ new}
        self._changed_users.update(user for user, *_ in old_tags ^ new_tags if user)
        self._key_changes.add(self.keys)
        self.sessions = with_changes(self.sessions, dict.fromkeys(names))
        return names

    def _with_deferred_users(self, keys: tuple[ApiKey, ...], is_trading: Callable[[Owner], bool]) -> tuple[ApiKey, ...]:
        """A change of user blocks for one recorder query, so that no order comes between the check and the change."""

        @functools.cache
        def recorded() -> set[tuple[str, str]] | None:
            changed = changes_between(self._by_name, {key.name: key for key in keys})
            prefixes = _prefixes({key.user for key in filter(None, map(self._by_name.get, changed))})
            try:
                sessions = gateway_sessions(replace(self._config(), timeout_s=USER_CHANGE_TIMEOUT_S), None, prefixes)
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

    async def reassign(self) -> None:
        """Find each key's session, record changed tags, and warn of orders without a key. Raises SeriatimError."""
        users, self._changed_users = self._changed_users, set()
        try:
            await self._assign(
                await asyncio.to_thread(gateway_sessions, self._config(), self._pool, _prefixes({"", *users})), users
            )
        except SeriatimError:
            self._changed_users |= users
            raise

    async def _assign(self, states: list[GatewaySession], users: Collection[str] | None) -> None:
        """`states` has the sessions of all keys without a user, and of these `users`; None for all."""
        sessions = await asyncio.to_thread(named_sessions, self._config(), self._pool)
        stopped = {state.session for state in states if state.is_disabled or state.is_killed}
        disabled = {state.name for state in states if state.is_disabled and state.owner == self._config().user}
        funded, tags = await self._affected_funds(sessions), {it.name: it.client_tag for it in sessions}
        self.sessions, unclaimed = self._key_changes.assign(sessions, stopped, funded)
        proven = {it.name for it in self.sessions.values() if tags.get(it.name, b"").endswith(it.tag[DIGEST_BYTES:])}
        self._on_owners({key.name: self._owner_of(key) for key in self.keys}, proven)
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
        for name, key_session in [each for each in self.sessions.items() if each[1].is_tag_stale]:
            # The key may change again before its first request.
            is_disabled = key_session.name in disabled
            logs_on = self._logs_on(Owner("", name)) and not (is_disabled or predecessor_of(key_session.name))
            if not logs_on:
                # A disabled tenant cannot log on, so the gateway does so in its own name. The session keeps its tenant.
                await self._record_tag(key_session, "" if is_disabled else key_session.name)
        warn_of_unserved_users(self.keys, [it for it in states if not self._is_customer(it.owner)])
        keys = self.keys if users is None else [key for user in users for key in self._by_user.get(user, ())]
        for record in stale_records(keys, states, sessions):
            await self._record_tag(record, "")

    def _owner_of(self, key: ApiKey) -> ClientOwner:
        if key.user:
            return ClientOwner(key.user)
        salt, reuses = (key.tag_key, key.reuses) if isinstance(key, ClusterKey) else ("", 0)
        return ClientOwner("", self.sessions[default_name(key)].name, Secret(key.hash, salt, reuses))

    async def _affected_funds(self, sessions: list[NamedSession]) -> dict[str, str]:
        """Return the `tenant_funds` of the changed keys, including those of a reload that comes meanwhile."""
        funded, queried = dict[str, str](), set[str]()
        while labels := self._key_changes.affected_tenants(sessions) - queried:
            funded |= await asyncio.to_thread(tenant_funds, self._config(), labels, pool=self._pool)
            queried |= labels
        return funded

    async def stopped_predecessor(self, owner: Owner, states: Iterable[GatewaySession] | None) -> int:
        """Return the session of the disabled or killed key that an unused key may have replaced; 0 for none."""
        key_session = self.sessions.get(owner.session)
        if key_session is None or not (predecessor := predecessor_of(key_session.name)):
            return 0
        states = states or await asyncio.to_thread(gateway_sessions, self._config(), self._pool, [PREFIX])
        own = [it for it in states if it.owner == self._config().user]
        is_used = any(it.name == key_session.name and it.last_event for it in own)
        if not is_used and any(it.session == predecessor and (it.is_disabled or it.is_killed) for it in own):
            return predecessor
        return 0


def _prefixes(users: Iterable[str]) -> list[str]:
    """Select the sessions of these users. The empty name stands for all keys without a user."""
    return [session_key(USER_SESSION_NAME, user) if user else PREFIX for user in users]

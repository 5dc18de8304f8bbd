"""Chooses a client's session after a change of its `user` or `version`.

A session belongs to one user and one FIX version for good, so such a change means a new session. It is deferred while
the client needs the former one. The choice depends only on the log, so it is the same after a restart and at any
gateway.
"""

import hmac
import math
import time
from collections.abc import Callable, Collection
from dataclasses import replace

from seriatim._common.deltas import changes_between
from seriatim._common.log import Log
from seriatim._transport.session_claim import NO_TAG
from seriatim.client._named_sessions import GatewaySession
from seriatim.errors import SeriatimError
from seriatim.gateways.fix.admission import BEGIN_STRING, Logon, NotAdmitted
from seriatim.gateways.fix.session_list import SessionListQuery, client_prefixes, parse_session_name
from seriatim.gateways.fix.settings import VERSIONS, Counterparty, FixConfig

log = Log("seriatim.fix")

MSG_SEQ_NUM = 34
LIST_WAIT_S = 1.0
"""Time that an unchanged client's logon waits for a current session list, before the previous list is used."""
CLOSE_WAIT_S = 3.0
"""Time that a logon waits for its former session's connection to end, whose last orders may be in flight."""
QUERY_PAUSE_S = 0.02


class SessionOwners:
    """Finds the sessions of the listed clients under their present and former settings."""

    def __init__(
        self, config: FixConfig, new_query: Callable[[Collection[str]], SessionListQuery], *, has_custom_admit: bool
    ) -> None:
        self._new_query, self._has_custom_admit = new_query, has_custom_admit
        self._query: SessionListQuery | None = None
        self._by_client: dict[str, list[GatewaySession]] = {}
        self._listed_at: dict[str, float] = {}
        """The start of the last query for each client's sessions."""
        self._wanted, self._queried, self._unchecked, self._reported = (set[str]() for _ in range(4))
        """CompIDs: of the next query and the current one; those to check for stranded orders, and those with some."""
        self._clients: dict[str, Counterparty] = {}
        self._configured: set[tuple[str, str]] = set()
        """Each CompID with every owner that it has had since the gateway started."""
        self._changed_at: dict[str, float] = {}
        self._queried_at = self._failed_at = -math.inf
        self._failure = ""
        self.tag_key = ""
        """A cluster's secret, without which a tag in the journal would confirm a guess of the gateway's key."""
        self.configure(config)

    def configure(self, config: FixConfig) -> None:
        """Adopt new settings."""
        self._config, previous, now = config, self._clients, time.monotonic()
        # A callback may give one CompID to several users, who must not get each other's sessions.
        self._clients = {} if self._has_custom_admit else {party.comp_id: party for party in config.counterparties}
        changed = changes_between(previous, self._clients)
        parties = config.counterparties if self._has_custom_admit else filter(None, changed.values())
        self._configured.update((party.comp_id, config.owner_of(party)) for party in parties)
        for comp_id, party in changed.items():
            if party and (
                (old := previous.get(comp_id)) is None or (old.user, old.version) != (party.user, party.version)
            ):
                self._changed_at[comp_id] = now
        if self._clients:
            self._unchecked.update(changed, self._reported)
            self._wanted |= self._unchecked

    def tag(self, name: str, user: str) -> bytes:
        """Return the client tag that proves that the gateway has opened a user's session for a listed client."""
        return self._tag(name, user, self.tag_key)

    def _tag(self, name: str, user: str, tag_key: str) -> bytes:
        if not (user and self._clients):
            return NO_TAG
        key = self._config.venue.key + tag_key.encode()
        return hmac.digest(key, f"FIX session\0{user}\0{name}".encode(), "sha256")[: len(NO_TAG)]

    def is_authentic(self, session: GatewaySession, comp_id: str) -> bool:
        """True if a session that is named after a client is that client's. Any user can give a session any name."""
        if session.owner == self._config.venue.user or (comp_id, session.owner) in self._configured:
            return True
        tags = {self._tag(session.name, session.owner, tag_key) for tag_key in (self.tag_key, "")}
        return session.client_tag in tags - {NO_TAG}

    def can_choose(self, logon: Logon, arrived_at: float) -> bool:
        """True if the logon need not wait for a session list. Otherwise `poll` fetches one."""
        party, now = self._clients.get(logon.comp_id), time.monotonic()
        if party is None or not self._may_have_changed(party) or self._failed_at >= arrived_at:
            return True
        former = self._former(logon, party)
        if self._as_of(party) >= max(arrived_at, self._changed_at[party.comp_id]):
            is_ready = now >= arrived_at + CLOSE_WAIT_S or not any(session.is_connected for session in former)
        else:
            is_ready = now >= arrived_at + LIST_WAIT_S and not self._needs_list(logon, party)
        if not is_ready and self._query is None:
            self._wanted.add(party.comp_id)
        return is_ready

    def with_listed_version(self, logon: Logon) -> Logon:
        """Return the logon to authenticate. A former version passes as the listed one while its session is needed."""
        party = self._clients.get(logon.comp_id)
        if party is None or not party.version or logon.wants_market_data:
            return logon
        return _with_version(logon, party.version) if any(map(_is_needed, self._sessions(logon))) else logon

    def choose_user(self, logon: Logon, user: str) -> str:
        """Return the user to log on as: the listed `user`, or a former one. Raises NotAdmitted."""
        party = self._clients.get(logon.comp_id)
        if party is None or logon.wants_market_data or not self._may_have_changed(party):
            return user
        if self._failed_at > self._as_of(party) and self._needs_list(logon, party):
            raise NotAdmitted(f"the client's session cannot be looked up: {self._failure}")
        for session in self._former(logon, party):
            if logon.version == party.version and session.name != logon.name and session.has_orders:
                raise NotAdmitted(
                    f"{session.name} has live orders; log on with that version and cancel them, or run "
                    f"`seriatim admin session kill {session.session}`"
                )
        session = self._session_to_continue(logon, party)
        if session is None or session.owner == self._config.owner_of(party):
            return user
        log.warning(
            "a change of user is deferred until a logon resets the sequence numbers, with no live order or "
            "unconfirmed report",
            client=logon.name,
            session=session.session,
            user=session.owner,
        )
        return "" if session.owner == self._config.venue.user else session.owner

    def _session_to_continue(self, logon: Logon, party: Counterparty) -> GatewaySession | None:
        owner, number = self._config.owner_of(party), logon.fields.get(MSG_SEQ_NUM, "")[-20:]
        listed = next((each for each in self._sessions(logon) if each.owner == owner), None)
        if listed is not None and (listed.is_disabled or listed.is_killed):
            return listed
        sessions = [each for each in self._sessions(logon) if each.has_orders or not each.is_disabled]
        if number.isdecimal() and int(number) > 1:
            # A new session would request all earlier messages, and execute their orders again.
            recent = [each for each in sessions if listed is None or each.last_event_ns >= listed.last_event_ns]
            return min(recent, key=lambda each: (abs(each.next_in - int(number)), -each.last_event_ns), default=None)
        needed = [each for each in sessions if _is_needed(each) or self._lacks_copies(each, party)]
        return max(needed, key=lambda each: (each.has_orders, each.owner == owner, each.last_event_ns), default=None)

    def _lacks_copies(self, copy: GatewaySession, party: Counterparty) -> bool:
        """True if a drop copy's sources have events that are newer than its last message."""
        return any(
            source.last_event_ns > copy.last_event_ns and self.is_authentic(source, comp_id)
            for comp_id in party.drop_copy_of
            for source in self._by_client.get(comp_id, ())
        )

    def _as_of(self, party: Counterparty) -> float:
        return self._listed_at.get(party.comp_id, -math.inf)

    def _may_have_changed(self, party: Counterparty) -> bool:
        return bool(self._config.venue.key or party.version)  # a venue without keys has no users

    def _needs_list(self, logon: Logon, party: Counterparty) -> bool:
        return self._as_of(party) < self._changed_at[party.comp_id] or bool(self._former(logon, party))

    def _sessions(self, logon: Logon) -> list[GatewaySession]:
        sessions, name = self._by_client.get(logon.comp_id, ()), logon.name
        return [each for each in sessions if each.name == name and self.is_authentic(each, logon.comp_id)]

    def _former(self, logon: Logon, party: Counterparty) -> list[GatewaySession]:
        """Return the sessions with the logon's ids whose user or version is not the listed one."""
        listed = party.version or logon.version, self._config.owner_of(party)
        return [
            session
            for version in (VERSIONS if party.version else (logon.version,))
            for session in self._sessions(_with_version(logon, version))
            if (version, session.owner) != listed
        ]

    @property
    def is_pending(self) -> bool:
        """True while the session list is wanted or being fetched."""
        return self._query is not None or bool(self._wanted)

    def poll(self) -> None:
        """Fetch the session list if it is wanted, without blocking."""
        if self._query is None:
            if not self._wanted or time.monotonic() < self._queried_at + QUERY_PAUSE_S:
                return
            self._query, self._queried_at = self._new_query(self._take_wanted()), time.monotonic()
        try:
            if (sessions := self._query.poll()) is None:
                return
        except SeriatimError as error:
            self._failed_at, self._failure = time.monotonic(), str(error)
        else:
            self._adopt(sessions)
        self.close()

    def _take_wanted(self) -> list[str]:
        """Return the next query's prefixes. The first has none, so that it finds the orders of unlisted clients."""
        wanted, self._wanted = self._wanted | self._unchecked, set()
        self._queried = wanted.union(*(party.drop_copy_of for party in filter(None, map(self._clients.get, wanted))))
        return [it for each in self._queried for it in client_prefixes(each, self._config.comp_id) if self._listed_at]

    def _adopt(self, sessions: list[GatewaySession]) -> None:
        is_first, found = not self._listed_at, {comp_id: list[GatewaySession]() for comp_id in self._queried}
        checked, with_orders = self._unchecked & self._queried, list[GatewaySession]()
        for session in sessions:
            comp_id = logon.comp_id if (logon := parse_session_name(session.name, self._config.comp_id)) else ""
            if comp_id in found:
                found[comp_id].append(session)
            if session.has_orders and (is_first or comp_id in checked):
                with_orders.append(session)
        self._by_client |= found
        self._listed_at |= dict.fromkeys(found, self._queried_at)
        self._unchecked -= checked
        self._reported -= checked
        for session in with_orders:
            self._report(session)

    def _report(self, session: GatewaySession) -> None:
        """Warn of a session's live orders if the settings do not lead to it."""
        logon = parse_session_name(session.name, self._config.comp_id)
        party = None if logon is None else self._clients.get(logon.comp_id)
        details = {"session": session.session, "name": session.name, "user": session.owner}
        if logon is None or party is None or not party.may_trade or not self.is_authentic(session, party.comp_id):
            log.warning(
                "live orders belong to no trading client of this gateway. Restore its former settings, or cancel them "
                f"with `seriatim admin session kill {session.session}`",
                **details,
            )
        elif session in self._former(logon, party):
            log.warning("a change of user or version is deferred: the client has live orders", **details)
        else:
            return
        self._reported.update([logon.comp_id] if logon else ())

    def close(self) -> None:
        """Drop the query in progress."""
        if self._query is not None:
            self._query.close()
        self._query = None


def _is_needed(session: GatewaySession) -> bool:
    return session.has_orders or session.has_unconfirmed or session.is_connected


def _with_version(logon: Logon, version: str) -> Logon:
    return replace(logon, fields={**logon.fields, BEGIN_STRING: version})

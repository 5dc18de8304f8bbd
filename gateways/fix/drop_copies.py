"""Supplies the connected drop copy sessions with their sources. `src/client/drop_copy.rs` makes the copies."""

import math
import time
from collections.abc import Callable, Iterable, Iterator
from typing import NamedTuple

from seriatim._core.fix import Gateway
from seriatim.client._named_sessions import WATCH_INTERVAL_S, GatewaySession
from seriatim.errors import SeriatimError
from seriatim.gateways.fix.session_list import SessionListQuery, parse_session_name
from seriatim.gateways.fix.session_owners import SessionOwners
from seriatim.gateways.fix.settings import FixConfig

ON_BEHALF_OF = {115: 49, 116: 50, 144: 142}
"""Maps a copy's `OnBehalfOf` CompID, SubID and LocationID tags to the source's corresponding `Sender` tags."""


class Source(NamedTuple):
    """A session whose reports are copied."""

    session: int
    name: str
    version: str
    route: list[tuple[int, bytes]]
    last_event: int


def sources_of(
    comp_id: str,
    sessions: Iterable[GatewaySession],
    config: FixConfig,
    is_authentic: Callable[[GatewaySession, str], bool],
) -> Iterator[Source]:
    """Yield the sources of a drop copy client, including the sessions of removed clients and of former users."""
    watched = {source for party in config.counterparties if party.comp_id == comp_id for source in party.drop_copy_of}
    for session in sessions:
        logon = parse_session_name(session.name, config.comp_id)
        if logon is not None and logon.comp_id in watched and is_authentic(session, logon.comp_id):
            ids = ((tag, logon.fields.get(sender_tag)) for tag, sender_tag in ON_BEHALF_OF.items())
            route = [(tag, value.encode("latin-1", "replace")) for tag, value in ids if value]
            yield Source(session.session, session.name, logon.version, route, session.last_event)


class DropCopies:
    """Keeps a query waiting at a recorder while a drop copy session is connected. It serves all of them."""

    def __init__(
        self, gateway: Gateway, new_query: Callable[[int | None], SessionListQuery], owners: SessionOwners
    ) -> None:
        self._gateway, self._new_query, self._owners = gateway, new_query, owners
        self._comp_ids: dict[int, str] = {}
        self._query: SessionListQuery | None = None
        self._next_query_at = 0.0
        self._checksum: int | None = None
        self._delivered: tuple[list[GatewaySession], FixConfig] | None = None

    @property
    def is_pending(self) -> bool:
        """True while a query is in progress."""
        return self._query is not None

    @property
    def next_query_at(self) -> float:
        """The time of the next query; infinite during a query, and without a drop copy session."""
        return self._next_query_at if self._comp_ids and self._query is None else math.inf

    def add(self, client: int, comp_id: str) -> None:
        """Serve a connection whose session is open."""
        self._comp_ids[client] = comp_id
        if self._checksum is not None:
            self.close()  # the logon must not wait for a change
        self._delivered, self._next_query_at, self._checksum = None, 0.0, None

    def remove(self, client: int) -> None:
        """Stop serving a connection."""
        self._comp_ids.pop(client, None)
        if not self._comp_ids:
            self.close()

    def poll(self, config: FixConfig) -> None:
        """Advance without blocking. If no recorder responds the clients are disconnected, so that they do not mistake
        the silence for a quiet market.
        """
        if self._delivered is not None and self._delivered[1] is not config:
            # Apply a reload at once: waiting for the next session list would skip an added source's first reports.
            self._deliver(self._delivered[0], config)
        if (now := time.monotonic()) >= self.next_query_at:
            self._query, self._next_query_at = self._new_query(self._checksum), now + WATCH_INTERVAL_S
        if self._query is None:
            return
        try:
            sessions = self._query.poll()
        except SeriatimError as error:
            for client in list(self._comp_ids):
                self._gateway.refuse(client, f"the reports to copy cannot be read: {error}")
                self.remove(client)
            return
        if sessions is None:
            return
        self._checksum = self._query.checksum
        self.close()
        if sessions and self._delivered != (sessions, config):
            self._deliver(sessions, config)
            self._next_query_at = time.monotonic() + WATCH_INTERVAL_S  # leaves the connection to the events' query

    def _deliver(self, sessions: list[GatewaySession], config: FixConfig) -> None:
        self._delivered = sessions, config
        for client, comp_id in self._comp_ids.items():
            sources = list(sources_of(comp_id, sessions, config, self._owners.is_authentic))
            self._gateway.deliver_sources(client, sources, sessions[-1].session)

    def close(self) -> None:
        """Drop the query in progress."""
        if self._query is not None:
            self._query.close()
        self._query = None

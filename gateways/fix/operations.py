"""An operator's requests to a running gateway, from `seriatim admin`."""

import time
from collections.abc import Callable, Mapping
from contextlib import closing
from typing import Any

from seriatim._common.log import Log
from seriatim._core.fix import Gateway
from seriatim._reload.gateway_clients import GatewayClient, client_page
from seriatim.client._named_sessions import GatewaySession
from seriatim.errors import ConfigError, NoAnswer, SeriatimError
from seriatim.gateways.fix.admission import AdmittedClient, Logon, claim_of, tenant_label
from seriatim.gateways.fix.session_list import SessionListQuery, parse_session_name
from seriatim.gateways.fix.settings import SEQUENCE_NUMBER_MAX, FixConfig

log = Log("seriatim.fix")

LIST_TIMEOUT_S = 15.0
LOGOUT_TIMEOUT_S = 3.0
"""Time after which a connection is closed without a logout. It exceeds the two seconds in which a client must respond,
and applies when the venue is down, so that no `Logout` can be sent.
"""
PAGE_SESSIONS = 200
"""Sessions per response, which must fit into one control message."""


class Operations:
    """Handlers of operator requests. Call them in the thread that runs the gateway: a waiting handler serves clients
    through `serve_until`.
    """

    def __init__(
        self,
        gateway: Gateway,
        clients: Mapping[int, AdmittedClient],
        config: Callable[[], FixConfig],
        new_query: Callable[[], SessionListQuery],
        serve_until: Callable[[Callable[[], bool]], None],
    ) -> None:
        self._gateway, self._clients, self._config = gateway, clients, config
        self._new_query, self._serve_until = new_query, serve_until
        self._error: str | None = None
        self.renumbering: str | None = None
        """The name of the session whose numbers are being set. Its logons wait meanwhile."""

    @property
    def commands(self) -> dict[str, Callable[..., Any]]:
        """The handlers by the name of their control request."""
        return {
            "sessions": self.sessions,
            "disconnect": self.disconnect,
            "set-numbers": self.set_numbers,
            "clients": self.clients,
        }

    def clients(self, name: str, after: str) -> list[GatewayClient]:
        """The next page of the clients that may trade, with their owners."""
        config = self._config()
        parties = [(each.comp_id, each.user, not each.disabled) for each in config.counterparties if each.may_trade]
        if not config.counterparties and (unlisted := name.removeprefix("fix:")):
            parties = [(unlisted, "", False)]
        clients: list[GatewayClient] = []
        for comp_id, user, is_listed in parties:
            tenant = "" if user else tenant_label(comp_id, config.comp_id)
            clients.append(GatewayClient(f"fix:{comp_id}", user or config.venue.user, tenant, is_listed))
        return client_page(clients, name, after)

    def sessions(self, after: int = 0) -> list[dict[str, Any]]:
        """Describe the next page of sessions, whose ids are above `after`."""
        drop_copies = {party.comp_id for party in self._config().counterparties if not party.may_trade}
        addresses = {client.name: client.logon.address for client in self._clients.values()}
        page = [(session, logon) for session, logon in self._list() if session.session > after][:PAGE_SESSIONS]
        return [
            {
                "session": session.session,
                "name": session.name,
                "comp_id": logon.comp_id,
                "user": session.owner,
                "drop_copy": logon.comp_id in drop_copies,
                "connected": session.is_connected,
                "address": addresses.get(session.name) if session.is_connected else None,
                "next_in": session.next_in,
                "next_out": session.next_out,
            }
            for session, logon in page
        ]

    def disconnect(self, name: str, text: str = "Disconnected by the operator") -> list[str]:
        """Log out the sessions whose name or CompID is `name`. Return their names once they are closed."""
        names = {
            key: client.name for key, client in self._clients.items() if name in (client.name, client.logon.comp_id)
        }
        for client in names:
            self._gateway.log_out(client, text)
        deadline = time.monotonic() + LOGOUT_TIMEOUT_S
        self._serve_until(lambda: names.keys().isdisjoint(self._clients) or time.monotonic() > deadline)
        for client in names.keys() & self._clients.keys():
            self._gateway.refuse(client, text)
        self._serve_until(lambda: names.keys().isdisjoint(self._clients))
        return sorted(set(names.values()))

    def set_numbers(self, session: int, next_in: int | None, next_out: int | None) -> None:
        """Log a session out, and set its sequence numbers; None leaves a number unchanged. Raises SeriatimError."""
        if not all(number is None or 1 <= number <= SEQUENCE_NUMBER_MAX for number in (next_in, next_out)):
            raise ConfigError(f"a sequence number must be between 1 and {SEQUENCE_NUMBER_MAX}")
        found = [(listed.owner, logon) for listed, logon in self._list() if listed.session == session]
        if not found:
            raise ConfigError(f"session {session} is not a FIX session of this gateway")
        (owner, logon), config = found[0], self._config()
        has_user = any((party.comp_id, party.user) == (logon.comp_id, owner) for party in config.counterparties)
        self.renumbering = logon.name
        try:
            self.disconnect(logon.name, "The operator is setting the sequence numbers")
            user = owner if has_user or owner != config.venue.user else ""
            self._gateway.renumber(claim_of(logon, user), next_in, next_out)
            self._serve_until(lambda: self.renumbering is None)
        finally:
            self.renumbering = None
        if self._error is not None:
            raise SeriatimError(f"{logon.name}: {self._error}")
        log.info("the operator has set sequence numbers", client=logon.name, next_in=next_in, next_out=next_out)

    def on_renumbered(self, error: str | None) -> None:
        """Record the result from the order entry loop."""
        self.renumbering, self._error = None, error

    def _list(self) -> list[tuple[GatewaySession, Logon]]:
        sessions: list[GatewaySession] = []
        deadline = time.monotonic() + LIST_TIMEOUT_S

        def has_arrived() -> bool:
            result = query.poll()
            if result is None and time.monotonic() > deadline:
                raise NoAnswer("no recorder has listed the sessions; check that one is running and has caught up")
            sessions.extend(result or ())
            return result is not None

        with closing(self._new_query()) as query:
            self._serve_until(has_arrived)
        return [
            (session, logon)
            for session in sessions
            if (logon := parse_session_name(session.name, self._config().comp_id))
        ]

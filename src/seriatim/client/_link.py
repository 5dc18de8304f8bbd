"""A link: one connection to a node that thousands of sessions share."""

import time
from collections.abc import Iterable
from contextlib import suppress
from typing import Any, Self

from seriatim._core import client as core
from seriatim.aeron._gate import release_at_exit
from seriatim.client._blocking import Client
from seriatim.client._native_link import NativeLink
from seriatim.client._session import close_if_unconfirmed, finish_closing, log, raise_or_attach
from seriatim.config import ClientConfig
from seriatim.errors import ConfigError, OutcomeUnknown


class Link:
    """A connection that sessions share. As a context manager it connects, and closes itself and all its sessions.

        with Link(config) as link:
            desk, other = link.session(), link.session()
            desk.submit(order)
            for session in link.ready(timeout_s=0.1):
                print(session.session, session.poll())

    Each session is a `Client`. A session with 64 MiB of unread events is disconnected without affecting the others, and
    recovers its missed events when it is polled again.

    A program with an event loop passes `waits=False`, watches `fileno()`, and calls `ready()` until that
    returns nothing. A call that would wait for the node or for send capacity then raises Disconnected or NoAnswer.

    With `early_outcomes=False`, responses wait for missed events even while the recorder is away, so that an `OUTCOME`
    row never precedes its command's events.
    """

    def __init__(self, config: ClientConfig | None = None, *, waits: bool = True, early_outcomes: bool = True) -> None:
        self._link = NativeLink(config, is_shared=True)
        self.config = self._link.config
        self.waits = waits
        self._link.core.set_early_outcomes(bool(early_outcomes))
        self._sessions: dict[int, LinkSession] = {}
        """The open sessions, by slot."""
        self._logons: dict[int, core.Request] = {}

    def __enter__(self) -> Self:
        self.connect()
        return self

    def __exit__(
        self,
        _type: type[BaseException] | None = None,
        pending: BaseException | None = None,
        *_: object,
    ) -> None:
        try:
            self.close()
        except OutcomeUnknown as error:
            raise_or_attach(error, pending)

    @property
    def waits(self) -> bool:
        """True if calls may wait for the node or for send capacity."""
        return self._link.core.waits

    @waits.setter
    def waits(self, waits: bool) -> None:
        self._link.core.waits = bool(waits)

    @property
    def is_connected(self) -> bool:
        """True if the link has a connection, and no session is still logging on again after a reconnect."""
        return self._link.core.is_connected

    @property
    def connections(self) -> int:
        """The number of connections so far."""
        return self._link.core.connections

    def is_silent(self) -> bool:
        """The opposite of `is_connected`."""
        return not self.is_connected

    def connect(self) -> None:
        """Connect. Raises NoAnswer if no node responds in time, and ConfigError if it is connected already."""
        if not self._link.open():
            raise ConfigError("this link is connected; close it first, or create another")
        release_at_exit(self)
        try:
            self._link.core.connected().finish()
        except BaseException:
            self._link.close()
            raise

    def close(self) -> None:
        """Close all sessions like `Client.close`, within one `timeout_s`, and disconnect. Raises the first error."""
        if self._link.core.is_forked:
            return
        deadline, errors = time.monotonic() + self.config.timeout_s, []
        sessions = list(self._sessions.values())
        with finish_closing(sessions, self._disconnect):
            for session in sessions:
                try:
                    session._await_delivery(deadline - time.monotonic())
                except OutcomeUnknown as error:
                    errors.append(error)
                except BaseException as interruption:
                    for earlier in errors:
                        raise_or_attach(earlier, interruption)
                    raise
        for error in errors[1:]:
            errors[0].add_note(str(error))
        if errors:
            raise errors[0]

    def _disconnect(self) -> None:
        self._sessions.clear()
        self._link.close()

    def session(self, session: int = 0, **named: Any) -> "LinkSession":
        """Log a session on over this link. The arguments are those of `Client`."""
        created = LinkSession(self, session=session, **named)
        created.connect()
        return created

    def sessions(self, sessions: int | Iterable[int]) -> "list[LinkSession]":
        """Log many sessions on at once: this many new ones, or those with these ids. If one fails, all are closed."""
        ids = [0] * sessions if isinstance(sessions, int) else sessions
        created = [LinkSession(self, session=session) for session in ids]
        try:
            for correlation_id in [self._request_logon(session) for session in created]:
                self.await_logon(correlation_id)
        except BaseException:
            for session in created:
                session.close()
            raise
        return created

    def _request_logon(self, session: "LinkSession") -> int:
        slot = session._session.slot
        self._logons[slot], self._sessions[slot] = session._session.log_on(), session
        session._close_error = None
        return slot

    def await_logon(self, correlation_id: int) -> None:
        """Wait for a logon that this link has requested. `session` and `sessions` do so themselves."""
        self._logons.pop(correlation_id).finish()

    def ready(self, timeout_s: float = 0.0) -> "list[LinkSession]":
        """Return the sessions that have something to read, waiting up to `timeout_s` for one. A session is returned
        again when more events arrive, or if a poll leaves events unread.

        Raises Disconnected if the node has been unreachable for `reconnect_s`.
        """
        sessions = self._sessions
        return [sessions[slot] for slot in self._link.core.ready(timeout_s) if slot in sessions]

    def fileno(self) -> int:
        """Return a descriptor, owned by the link, that becomes readable when `ready` may have something."""
        return self._link.core.fileno()

    def set_key(self, key: bytes) -> None:
        """Switch to the user's new key. Once the node accepts that key, revoking the old key ends no open logon."""
        self._link.set_credentials(key, self.config.tls_ca)
        self.config = self._link.config

    def set_tls_ca(self, tls_ca: bytes) -> None:
        """Trust these certificate authorities, as PEM, from the next connection on. Raises ConfigError."""
        if self.config.tls_ca is None or not tls_ca:
            raise ConfigError("turning encryption on or off needs a new link")
        self._link.set_credentials(self.config.key, tls_ca)
        self.config = self._link.config

    def wait_connected(self, timeout_s: float | None = None) -> "list[LinkSession]":
        """Wait until the link has reconnected, which it does by itself. Return the sessions that could not log on
        again; their next poll raises the cause. Raises Disconnected after `timeout_s`, by default `reconnect_s`.
        """
        self._link.core.reconnected(self.config.reconnect_s if timeout_s is None else timeout_s).finish()
        return [self._sessions[slot] for slot in self._link.core.failed() if slot in self._sessions]

    def come_back(self, patience_s: float | None = None) -> "list[LinkSession]":
        """The former name of `wait_connected`, with the former name of its argument."""
        return self.wait_connected(patience_s)

    def _release_at_exit(self) -> bool:
        with suppress(KeyboardInterrupt):
            try:
                self.close()
            except OutcomeUnknown as error:
                log.warning("a link was not closed before the program ended", error=str(error))
        return True

    def __del__(self) -> None:
        if "_sessions" in vars(self):
            close_if_unconfirmed(self._release_at_exit, [session._session for session in self._sessions.values()])


class LinkSession(Client):
    """A `Client` over the connection of a `Link`. `Link.session` creates it."""

    def __init__(self, link: Link, **named: Any) -> None:
        self._owner = link
        super().__init__(link.config, **named)

    def __del__(self) -> None:
        """Do nothing: an open session is dropped only with its link, which closes it."""

    def _link_for(self, config: ClientConfig | None) -> NativeLink:
        del config
        return self._owner._link

    def connect(self) -> None:
        """Log on. After `close`, this logs on to the same session again."""
        correlation_id = self._owner._request_logon(self)
        try:
            self._owner.await_logon(correlation_id)
        except BaseException:
            self._detach()
            raise

    def close(self) -> None:
        """End this logon like `Client.close`, while the link's other sessions continue. If the link never waits, this
        raises OutcomeUnknown only for commands that cannot be sent at once.
        """
        if not self._link.core.is_forked:
            with finish_closing([self], self._detach):
                self._await_delivery(self.config.timeout_s)

    def send_encoded(self, commands: list[bytes]) -> tuple[int, int]:
        """Send as many of these SBE messages as fit, and never wait. Return the first one's number, and how many were
        sent. Raises Disconnected while the session is not logged on.
        """
        return self._session.send_encoded(commands)

    def _await_delivery(self, timeout_s: float) -> None:
        if self._owner.waits or not self._session.is_flushed():
            self._session.delivered(timeout_s if self._owner.waits else 0.0).finish()

    def _detach(self) -> None:
        self._owner._sessions.pop(self._session.slot, None)
        self._owner._logons.pop(self._session.slot, None)
        self._session.close()

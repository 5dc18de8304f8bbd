"""The part of a client that never waits, and so is the same for `Client` and `AsyncClient`."""

import os
import sys
import threading
from collections.abc import Callable, Generator, Iterable, Sequence
from contextlib import contextmanager, suppress
from functools import partial
from typing import Any, NamedTuple

import numpy as np

from seriatim._common.log import Log
from seriatim._common.numbers import U32_MAX, U64_MAX, whole_number
from seriatim._common.virtual import VIRTUAL
from seriatim._core import client as core
from seriatim._transport.session_claim import NO_TAG, Claim
from seriatim.aeron._gate import release_at_exit
from seriatim.client._commands import command_number, poll_limit
from seriatim.client._funds import query_funds
from seriatim.client._native_link import NativeLink
from seriatim.client._outcome import Outcome, read_outcome
from seriatim.config import IPC, ClientConfig
from seriatim.engine import EVENT, Customer, EventArray, Funds
from seriatim.errors import ConfigError, Disconnected, OutcomeForgotten, OutcomeUnknown, UsedAfterFork
from seriatim.schemas import OutcomeKind

log = Log("seriatim.client")

EVENTS_MAX = 16_384
"""The default limit of a poll."""
NO_EVENTS = np.zeros(0, EVENT).view(EventArray)
ROW_BYTES = EVENT.itemsize


class LastEvent(NamedTuple):
    """A position in a session's events: the program has received this event and all earlier ones."""

    number: int
    """The event's number in its session; 0 before the first event."""
    epoch: int = 0
    """The log's epoch at that time if it was `relaxed`, because a crash may then reassign the last numbers; else 0."""


class SessionOrders(NamedTuple):
    """A session's live orders after one of its events."""

    orders: np.ndarray
    """A LIVE_ORDER array, the oldest order first."""
    last_event: LastEvent
    """The last event that the orders reflect."""


def events_of(request: core.Request) -> EventArray:
    """Wait for a request, and return its events. If interrupted, leave them queued in the session.

    CPython runs signal handlers only in and after native calls, at the start of functions and in loops. So a caller
    that returns this result at once cannot lose it.
    """
    try:
        rows = request.finish()
        return NO_EVENTS if rows is None else EventArray(len(rows) // ROW_BYTES, EVENT, rows)
    except BaseException:
        request.cancel()
        raise


def raise_or_attach(error: OutcomeUnknown, pending: BaseException | None) -> None:
    """Raise the error of a `close`, or attach it as a note to the `pending` exception that ends a `with` block."""
    if pending is None:
        raise error
    pending.add_note(f"While closing the client: {error}")


class BaseClient:
    """One session, on a link of its own unless a subclass provides one."""

    _close_error: OutcomeUnknown | None = None
    """The error that an interrupted `close` could not raise."""
    _virtual: Any = None
    """The venue of a client that was created in virtual time."""

    def __init__(
        self,
        config: ClientConfig | None = None,
        *,
        session: int = 0,
        instance: int | None = None,
        last_event: int | tuple[int, int] | None = None,
        name: str = "",
        on_behalf_of: str = "",
        yields: bool = False,
        tenant: str = "",
        client_tag: bytes = NO_TAG,
    ) -> None:
        self._link = self._link_for(config)
        self.config = self._link.config
        instance_id = self._new_instance() if instance is None else instance
        self._claim = Claim(
            instance=whole_number(instance_id, "the client instance ID", 0, U64_MAX),
            session=whole_number(session, "a session's id (0: a new session)", 0, U32_MAX),
            resumes=session != 0 and instance is not None,
            name=name,
            on_behalf_of=on_behalf_of,
            yields=yields,
            tenant=tenant,
            client_tag=client_tag,
        )
        self._session = self._link.core.session(self._claim, None if last_event is None else _last_event(last_event))

    def _link_for(self, config: ClientConfig | None) -> NativeLink:
        self._virtual = VIRTUAL.venue
        return NativeLink(config, is_shared=False) if self._virtual is None else self._virtual.link(config)

    def _new_instance(self) -> int:
        return int.from_bytes(os.urandom(8) if self._virtual is None else self._virtual.random.randbytes(8), "little")

    @property
    def session(self) -> int:
        """The session's id."""
        return self._session.logon()["session"]

    @property
    def instance(self) -> int:
        """The 64 bits that distinguish this client from others."""
        return self._claim.instance

    @property
    def epoch(self) -> int:
        """The session's logon count, including this logon."""
        return self._session.logon()["epoch"]

    @property
    def window(self) -> int:
        """The maximum number of commands that may await a response."""
        return self._session.logon()["window"]

    @property
    def next_in(self) -> int:
        """The sequence number that a gateway expects next from its own client, as of this logon; 1 at first."""
        return self._session.logon()["next_in"]

    @property
    def counts_from(self) -> int:
        """The event at which a gateway's sequence numbers were last reset (`SetNumbers`), as of this logon."""
        return self._session.logon()["counts_from"]

    @property
    def logic_version(self) -> int:
        """The node's logic version as of this logon; 0 if the node is too old to report it."""
        return self._session.logon()["logic_version"]

    @property
    def generation(self) -> int:
        """The generation of the venue's journal at the last logon: 1, or higher after each restore from a backup."""
        return self._session.logon()["generation"]

    @property
    def next_number(self) -> int:
        """The number of the next command."""
        return self._session.next_number

    @property
    def answered(self) -> int:
        """The command number up to which every response has been read."""
        return self._session.answered

    @property
    def last_event(self) -> LastEvent:
        """The last event delivered to the program with no gap before it. Pass it to the session's next client
        to continue from there. It advances past events from `call` only after `poll` has returned all earlier events.
        """
        return LastEvent(*self._session.last_event)

    @property
    def path(self) -> str:
        """The transport that carries the commands now: `ipc`, `udp` or `grpc`."""
        if self.config.fallback is not None:
            return "grpc" if self._link.core.is_on_fallback else "udp"
        return "ipc" if all(channel.startswith(IPC) for channel in self.config.ingress_channels) else "udp"

    @property
    def commands_by_path(self) -> dict[str, int]:
        """The number of commands first sent over each path since `connect`; empty without a fallback."""
        if self.config.fallback is None:
            return {}
        return {
            path: count for path, count in zip(("udp", "grpc"), self._session.commands_by_path, strict=True) if count
        }

    def poll(self, limit: int = EVENTS_MAX) -> EventArray:
        """Return up to `limit` of the events that have arrived, perhaps none. It never waits.

        When there are none, it raises the error of a session that has failed, such as Disconnected if the node has
        been unreachable for `reconnect_s`.
        """
        return events_of(self._session.events(poll_limit(limit), 0.0, False))

    def query(self, number: int) -> bool:
        """Ask for a command's outcome like `outcome`, but without waiting: it arrives as a row of kind `OUTCOME`.
        Returns False if no command has had this number.
        """
        return self._session.query(command_number(number))

    def _log_on(self) -> core.Request:
        """Open the link, and return the request for the session's logon."""
        if self._session.is_closed:  # perhaps by an error, which leaves the link open
            self._link.close()
        if not self._link.open():
            raise ConfigError(
                f"this client is connected, with session {self.session}; close it first, or create another"
            )
        (release_at_exit if self._virtual is None else self._virtual.release_at_exit)(self)
        self._close_error = None
        return self._session.log_on()

    def _query_outcome(self, number: int, timeout_s: float | None) -> core.Request:
        request = self._session.outcome(command_number(number), self._timeout(timeout_s))
        if request is None:
            raise ValueError(f"session {self.session} has sent no command number {number}")
        return request

    def _outcome_of(self, rows: EventArray) -> Outcome:
        row = rows[0]
        if row["outcome"] == OutcomeKind.FORGOTTEN:
            raise OutcomeForgotten(
                f"the response to command {row['number']} of session {self.session} was acknowledged and dropped. The "
                f"event log of a recorder has its events: EventLog(FOLDER).of_command({self.session}, {row['number']})"
            )
        return read_outcome(row)

    def _funds_query(self, *, all_owners: bool) -> Callable[[], Funds]:
        """Return the blocking query for this session's funds."""
        if not self.session:
            raise Disconnected("this client has no session yet; call connect() first")
        return partial(
            query_funds,
            self._link.config,
            self._link,
            session=self.session,
            on_behalf_of=self._claim.on_behalf_of,
            tenant=self._claim.tenant,
            all_owners=all_owners,
            asks_node=self._asks_node(),
        )

    def _asks_node(self) -> bool:
        is_relaxed = LastEvent(*self._session.last_known_event).epoch != 0
        return is_relaxed or self.path == "grpc"  # a gRPC gateway may lead to a cluster

    def _funds_of(self, owner: str) -> Funds:
        from seriatim.client._owners import query_owner  # noqa: PLC0415  most clients need no snapshot reader

        found = query_owner(self._link.config, owner, pool=self._link, asks_node=self._asks_node())
        if not (found.is_known or found.funds.balances):
            raise ConfigError(f"the venue knows no owner {owner!r}, or several; check the name")
        return found.funds

    def _customers(self, name: str | None) -> tuple[Customer, ...]:
        from seriatim.client._owners import query_customers  # noqa: PLC0415  as in `_funds_of`

        if name == "":
            return ()
        found = query_customers(self._link.config, name or "", pool=self._link, asks_node=self._asks_node())
        return tuple(found.customers)

    def _timeout(self, timeout_s: float | None) -> float:
        return self.config.timeout_s if timeout_s is None else timeout_s

    def _close_blocking(self) -> None:
        if not self._link.core.is_forked:
            with finish_closing([self], self._link.close):
                self._session.delivered(self.config.timeout_s).finish()

    def _release_at_exit(self) -> bool:
        self._close_error = None  # it is in the log already
        with suppress(KeyboardInterrupt):
            try:
                self._close_blocking()
            except OutcomeUnknown as error:
                log.warning("a client was not closed before the program ended", error=str(error))
        return True

    def __del__(self) -> None:
        if "_session" in vars(self) and self._virtual is None:
            close_if_unconfirmed(self._release_at_exit, [self._session])


@contextmanager
def finish_closing(clients: Sequence[BaseClient], disconnect: Callable[[], None]) -> Generator[None]:
    """Disconnect after a wait for the clients' commands. If the wait is interrupted or cancelled, the unconfirmed ones
    are named in the log, in a note on the exception, and by the client's next `close`.
    """
    try:
        yield
    except BaseException as interruption:
        for client in clients:
            try:
                if client._session.has_unconfirmed:
                    client._session.delivered(0.0).finish()
            except OutcomeUnknown as error:
                log.warning("closing a client was interrupted", error=str(error))
                raise_or_attach(error, interruption)
                client._close_error = error.with_traceback(None)
        raise
    finally:
        disconnect()
    for client in clients:
        earlier, client._close_error = client._close_error, None
        if earlier is not None:
            raise earlier


def close_if_unconfirmed(close: Callable[[], object], sessions: Iterable[core.Session]) -> None:
    """Run `close` in a thread if a garbage-collected client or link would otherwise lose unconfirmed commands."""
    with suppress(UsedAfterFork):
        if not sys.is_finalizing() and any(session.has_unconfirmed for session in sessions):
            threading.Thread(target=close, name="seriatim-close", daemon=False).start()


def _last_event(last_event: int | tuple[int, int]) -> LastEvent:
    number, epoch = (last_event, 0) if isinstance(last_event, int) else last_event
    number = whole_number(number, "the number of the last event", 0, U64_MAX)
    return LastEvent(number, whole_number(epoch, "the epoch of the last event", 0, U32_MAX))

"""A link: one connection to a node that thousands of sessions share.

    with Link(config) as link:
        desk, other = link.session(), link.session()
        desk.submit(order)
        for session in link.ready(timeout_s=0.1):    # those that have something to read
            print(session.session, session.poll())

Each session is a client of its own (`seriatim.Client` says what it does): its commands, its answers, its logons. One
that does not read is cut off alone, when more than 64 MiB wait for it, and is told what it has missed when it reads
again.
"""

import time
from collections.abc import Callable, Iterable
from contextlib import suppress
from typing import Any, Self

import numpy as np

from seriatim._common.exclusive import CallGuard, guarded
from seriatim._native import ffi, lib
from seriatim._transport.connection import Connection, LoggedOn, SessionConnection, refused_logon
from seriatim._transport.connector import Connector, silence_s
from seriatim._transport.response_stream import new_correlation_id
from seriatim._transport.session_claim import Claim
from seriatim.aeron._gate import release_at_exit
from seriatim.client._blocking import REST_MAX_S, Buffers, Client
from seriatim.client._calls import NO_EVENTS
from seriatim.client._catch_up import Missed
from seriatim.client._session_link import LISTEN_INTERVAL_S, RECONNECT_PAUSE_S, ClosedAtExit, checked
from seriatim.config import ClientConfig, check_settings
from seriatim.engine import EventKind
from seriatim.errors import ConfigError, Disconnected, LogonRefused, NoAnswer, SeriatimError
from seriatim.schemas import MissedReason, RefusalReason

READY_MAX = 4_096
"""Sessions that one `ready` gives; the others come with the next."""


CATCHING_UP_MAX = 8
"""Sessions that ask a recorder at once for what they have missed: each has a connection of its own to it meanwhile."""
TURN_S = 1.0
"""One that was not polled for so long leaves its turn to the next."""
NO_RECORDER_S = 60.0
"""For so long no session looks for a recorder after another one has found none."""


class CatchingUp:
    """Whose turn it is to ask a recorder, of all sessions of a link that have missed something."""

    def __init__(self) -> None:
        self._asked_at: dict[LinkSession, float] = {}
        self._nobody_until = 0.0

    def take_turn(self, session: "LinkSession", missed: Missed) -> bool:
        """Whether the session may go on now."""
        now = time.monotonic()
        if session not in self._asked_at:
            if len(self._asked_at) >= CATCHING_UP_MAX and not self._end_a_turn(now):
                return False
            missed.begin()
            if now < self._nobody_until:
                missed.forgo()
        self._asked_at[session] = now
        return True

    def _end_a_turn(self, now: float) -> bool:
        longest = min(self._asked_at, key=self._asked_at.__getitem__)
        if now - self._asked_at[longest] < TURN_S:
            return False
        longest.pause_catching_up()
        self.leave(longest)
        return True

    def leave(self, session: "LinkSession") -> None:
        """The session has all that there is, or is closed."""
        self._asked_at.pop(session, None)

    def found_nobody(self) -> None:
        """No recorder has answered."""
        self._nobody_until = time.monotonic() + NO_RECORDER_S


class Link(ClosedAtExit):
    """A connection that sessions share. A context manager: entering connects, leaving ends it and all logons.

    For one thread at a time, its sessions included, and one process.

    A program with an event loop makes one that never `waits`, watches `fileno()`, and calls `ready()` until that gives
    nothing. Where a call would wait for a node that is away, or for room, it raises Disconnected or NoAnswer.
    `come_back()`, in a thread that may wait, logs all sessions on again; new ones log on there, too.
    """

    def __init__(self, config: ClientConfig | None = None, *, waits: bool = True) -> None:
        self.config = ClientConfig() if config is None else config
        self.waits = waits
        """Whether calls may wait."""
        check_settings(self.config, ClientConfig)
        if self.config.fallback is not None:
            raise ConfigError("a link has no fallback; leave it out, or use a Client for each session")
        self.turn = CallGuard("this link")
        self.buffers = Buffers()
        self.connections = 0
        """How many there were."""
        self._guard = self.turn
        self._connector = Connector(self.config)
        self._connection: Connection | None = None
        self._native: Any = None
        self._tells_apart = True
        self._sessions: dict[int, LinkSession] = {}
        """By the place that the native link gives them."""
        self._used: dict[LinkSession, None] = {}
        """Those that may keep something that the native link has given already."""
        self._away: dict[LinkSession, None] = {}
        """Those that have not logged on over the current connection, which one session's call may have made."""
        self.catching_up = CatchingUp()
        self._places = np.empty(READY_MAX, np.uint32)
        self._heard_bytes = 0
        self._heard_at = self._listen_at = 0.0

    def __enter__(self) -> Self:
        self.connect()
        return self

    def __exit__(self, *_: object) -> None:
        self.close()

    @guarded
    def connect(self) -> None:
        """Connects. Raises NoAnswer if no node answers in time, ConfigError if this link is connected already."""
        if self._native is not None:
            raise ConfigError("this link is connected; close it first, or make another")
        release_at_exit(self)
        connection = self._connector.connect()
        native = ffi.new("seriatim_link_t **")
        try:
            checked(lib.seriatim_link_new(connection.native(), native))
        except BaseException:
            connection.close()
            raise
        self._native = ffi.gc(native[0], lib.seriatim_link_free)
        self._goes_over(connection)

    def close(self) -> None:
        """Closes the connection. The sessions stay: any client or link takes them up again under their ids."""
        if not self.turn.is_own_process:
            return
        with self.turn:
            if self._native is not None:
                self._disconnect()
                for session in tuple(self._sessions.values()):
                    session.close()
                ffi.release(self._native)
                self._native = None

    def session(self, session: int = 0, **named: Any) -> "LinkSession":
        """Logs a session on over this link; the arguments are those of `seriatim.Client`."""
        made = LinkSession(self, session=session, **named)
        made.connect()
        return made

    @guarded
    def sessions(self, sessions: int | Iterable[int]) -> "list[LinkSession]":
        """Logs many sessions on at once: so many new ones, or those with these ids. All of them, or it raises."""
        ids = [0] * sessions if isinstance(sessions, int) else sessions
        made = [LinkSession(self, session=session) for session in ids]
        try:
            for session in made:
                session.ask()
            for session in made:
                session.connect()
        except BaseException:
            for session in made:
                session.close()
            raise
        return made

    @guarded
    def ready(self, timeout_s: float = 0.0) -> "list[LinkSession]":
        """The sessions that have something to read; waits for one, and not longer than `timeout_s`. Each is given once
        for what has come: it is read now, or whenever the program likes.

        Keeps all sessions logged on, and sends again for them what has no answer: who calls this need not poll one that
        has nothing to say. Raises Disconnected if no node takes the link back.
        """
        deadline = time.monotonic() + timeout_s
        while True:
            behind = [session for session in self._used if session.keeps_some]
            self._used = {session: None for session in behind if session.waits_for_missed}
            left_s = max(deadline - time.monotonic(), 0.0)
            try:
                found = self._look(min(left_s, REST_MAX_S if behind else LISTEN_INTERVAL_S))
                self.disconnect_if_silent()
            except Disconnected:
                if not self.waits:
                    raise
                found = self._log_on_again()
            if found or behind or time.monotonic() >= deadline:
                return list(dict.fromkeys((*behind, *found)))

    @guarded
    def fileno(self) -> int:
        """A file descriptor that can be read when `ready` may have something; it stays the link's."""
        return checked(lib.seriatim_link_fd(self.native))

    @property
    def is_connected(self) -> bool:
        """Whether the node is there, as far as is known."""
        return self._connection is not None and not lib.seriatim_link_check_connected(self.native)

    @guarded
    def come_back(self, patience_s: float | None = None) -> "list[LinkSession]":
        """Waits for a node if this link was cut off, and logs all sessions on again. Gives those that cannot: their
        next poll says why. Raises Disconnected if no node takes the link back in `patience_s`, by default as long as
        the configuration says."""
        waits, self.waits = self.waits, True
        try:
            return [] if self.is_connected and not self._away else self._log_on_again(patience_s)
        finally:
            self.waits = waits

    def _look(self, timeout_s: float) -> "list[LinkSession]":
        native, count = self.native, self.buffers.taken
        checked(lib.seriatim_link_check_connected(native))
        if self._away:
            raise Disconnected("sessions of this link must log on again; Link.come_back does that")
        places = ffi.from_buffer("uint32_t[]", self._places)
        wait_ns = round(timeout_s * 1e9)
        checked(lib.seriatim_link_ready(native, time.monotonic_ns(), wait_ns, places, READY_MAX, count))
        return [self._sessions[place] for place in self._places[: count[0]].tolist()]

    def _log_on_again(self, patience_s: float | None = None) -> "list[LinkSession]":
        """Logs all sessions on over a new connection, at once. Gives those that cannot: their next poll says why."""
        now = time.monotonic()
        deadline = now + self.config.reconnect_s
        if patience_s is None:
            patience_s = self.config.reconnect_s
        while True:
            try:
                self.reach(now + patience_s)
                break
            except SeriatimError as error:
                if time.monotonic() > now + patience_s:
                    raise Disconnected(f"no node took this link back in {patience_s} s: {error}") from error
                time.sleep(RECONNECT_PAUSE_S)
        away, self._away = [session for session in self._away if session.may_return], {}
        with suppress(Disconnected):
            for session in away:
                session.ask()
        return [session for session in away if not session.returns(deadline)]

    @property
    def native(self) -> Any:
        """The native link. Raises Disconnected if there is none."""
        if self._native is None:
            raise Disconnected("this link is not connected; use it as a context manager, or call connect()")
        return self._native

    def reach(self, deadline: float) -> Connection:
        """The connection, or a new one if it is gone. Raises what a Connection raises."""
        native = self.native
        if self._connection is None or not self.is_connected:
            self._disconnect()
            connection = self._connector.connect(deadline)
            checked(lib.seriatim_link_reconnect(native, connection.native()))
            self._goes_over(connection)
            return connection
        return self._connection

    def is_silent(self) -> bool:
        """After a read: True if not even a heartbeat has come for long."""
        now = time.monotonic()
        if now >= self._listen_at and self._connection is not None:
            self._listen_at = now + LISTEN_INTERVAL_S
            heard_bytes = self._connection.heard_bytes()
            if heard_bytes != self._heard_bytes:
                self._heard_bytes, self._heard_at = heard_bytes, now
        return now - self._heard_at > silence_s(self.config)

    def disconnect_if_silent(self) -> bool:
        """After a read: close the connection if it is silent. Returns True if it did."""
        if time.monotonic() < self._listen_at or self._connection is None:
            return False
        if self.is_silent():
            self._disconnect()
        return self._connection is None

    def ask(self, claim: Claim, native: Any) -> int:
        """Sends a logon; gives its correlation id."""
        connection, correlation_id = self.reach(time.monotonic() + self.config.timeout_s), new_correlation_id()
        message = connection.logon_message(correlation_id, claim)
        checked(lib.seriatim_link_log_on(self.native, native, message, len(message), correlation_id))
        return correlation_id

    def await_logon(self, correlation_id: int) -> LoggedOn:
        """The answer to a logon. Raises LogonRefused, NoAnswer or Disconnected."""
        answer = ffi.new("seriatim_logon_answer_t *")
        timeout_s = self.config.timeout_s
        deadline, step_ns = time.monotonic() + timeout_s, round(min(timeout_s, LISTEN_INTERVAL_S) * 1e9)
        while not checked(lib.seriatim_link_answer(self.native, correlation_id, step_ns, answer)):
            if self.config.members and self.disconnect_if_silent():
                raise NoAnswer("the leader was lost during the logon")
            if time.monotonic() > deadline:
                lib.seriatim_link_give_up(self.native, correlation_id)
                assert self._connection is not None
                raise NoAnswer(f"the node on {self._connection.ingress} does not answer a logon (waited {timeout_s} s)")
        if answer.refusal:
            raise refused_logon(RefusalReason(answer.refusal))
        self._tells_apart = answer.tells_apart
        logon = answer.logon
        return LoggedOn(
            logon.session,
            logon.epoch,
            logon.next_number,
            logon.window,
            next_event=logon.next_event,
            order_epoch=logon.order_epoch,
            takes_copies=answer.takes_copies,
            next_in=logon.next_in,
            counts_from=logon.counts_from,
            logic_version=logon.logic_version,
        )

    def joined(self, place: int, session: "LinkSession") -> None:
        """A session is logged on. Raises LogonRefused if this node cannot tell it from the others."""
        if self._sessions and not self._tells_apart:
            text = "the node is of an earlier release, to which a link carries one session; use a Client for each"
            raise LogonRefused(text, RefusalReason.UNSUPPORTED_VERSION)
        self._sessions[place] = session

    def logged_on(self, session: "LinkSession") -> None:
        """A session has logged on over the current connection."""
        self._away.pop(session, None)

    def left(self, place: int, session: "LinkSession") -> None:
        """A session is closed."""
        self._sessions.pop(place, None)
        self._used.pop(session, None)
        self._away.pop(session, None)
        self.catching_up.leave(session)

    def used(self, session: "LinkSession") -> None:
        """A session has read something, and may keep some of it."""
        self._used[session] = None

    def _goes_over(self, connection: Connection) -> None:
        self._connection = connection
        self.connections += 1
        self._away = dict.fromkeys(self._sessions.values())
        self._heard_at = time.monotonic()

    def _disconnect(self) -> None:
        lib.seriatim_link_disconnect(self._native)  # it has the streams, which are gone after this
        if self._connection is not None:
            self._connection.close()
            self._connection = None


class Line:
    """A link as the connection of one of its sessions."""

    def __init__(self, link: Link) -> None:
        self._link = link
        self._session: Any = ffi.NULL
        self._asked: tuple[int, int] | None = None
        """A logon that was sent ahead, and over which of the link's connections."""

    def ask(self, claim: Claim) -> None:
        """Sends the next logon ahead of `log_on`, so that many are under way at once."""
        correlation_id = self._link.ask(claim, self._session)
        self._asked = self._link.connections, correlation_id

    def log_on(self, claim: Claim) -> LoggedOn:
        """Logs the session on."""
        if self._asked is None or self._asked[0] != self._link.connections:
            self.ask(claim)
        asked, self._asked = self._asked, None
        assert asked is not None
        return self._link.await_logon(asked[1])

    def open_session(self, logon: LoggedOn, last_event: Any, session: Any) -> int:
        """The native session, as one of the link's."""
        result = lib.seriatim_link_session(self._link.native, logon.native(), last_event, session)
        self._session = session[0]
        return result

    def resume_session(self, session: Any, logon: LoggedOn, trouble: Any) -> int:
        """The same after another logon."""
        return lib.seriatim_session_resume(session, ffi.NULL, logon.native(), trouble)

    def is_alive(self) -> bool:
        """Whether the node is still there."""
        return self._link.is_connected

    def heard_bytes(self) -> int:
        """Nobody asks: the link listens for all of its sessions."""
        return 0

    def close(self) -> None:
        """The others go on."""


class LinkSession(Client):
    """A session of a link: all that a Client is, over a connection that it shares. `Link.session` makes it."""

    def __init__(self, link: Link, **named: Any) -> None:
        self._link = link
        super().__init__(link.config, **named)
        self._guard = link.turn
        self._line = Line(link)
        self._place_in_link = 0
        self._has_caught_up = False
        """Its missed events are over, and the inbox is unread: the native link reported that once, during them."""
        self._failure: SeriatimError | None = None
        """Why it could not log on again, until the program was told."""

    @guarded
    def connect(self) -> None:
        """Logs on; after `close` to the same session."""
        super().connect()
        self._place_in_link = lib.seriatim_session_place(self._native)
        try:
            self._link.joined(self._place_in_link, self)
        except LogonRefused:
            super().close()
            raise
        self._link.used(self)  # it may have missed something

    def close(self) -> None:
        """Ends this logon, as the end of a connection does. The session stays: `connect` takes it up again."""
        if not self._guard.is_own_process:
            return
        with self._guard:
            if self._native is not None:
                self._link.left(self._place_in_link, self)
                self._line = Line(self._link)
            super().close()

    @property
    def keeps_some(self) -> bool:
        """Whether a poll may give something that the native link will not report."""
        is_behind = self._missed is not None or self._has_caught_up
        return self._native is not None and (is_behind or len(self._kept) > 0 or len(self._ahead) > 0)

    @property
    def waits_for_missed(self) -> bool:
        """Whether it is being told what it has missed: each poll takes a step towards that."""
        return self._missed is not None

    @property
    def may_return(self) -> bool:
        """Whether it wants to log on again when its connection is gone."""
        return not self._replaced and not lib.seriatim_session_check_open(self._native)

    def ask(self) -> None:
        """Sends its next logon ahead."""
        self._line.ask(self._next_claim())

    def returns(self, deadline: float) -> bool:
        """Logs on again over the link's new connection; False if it cannot, which its next call raises."""
        try:
            self._reconnect(deadline)
        except SeriatimError as error:
            self._failure = error
            return False
        self._link.used(self)
        return True

    def pause_catching_up(self) -> None:
        """Lets go of the recorder until it has another turn."""
        if self._missed is not None:
            self._missed.close()

    def _read_missed(self, missed: Missed) -> np.ndarray:
        turns = self._link.catching_up
        if not turns.take_turn(self, missed):
            return NO_EVENTS
        events = super()._read_missed(missed)
        if ((events["kind"] == EventKind.EVENTS_MISSED) & (events["reason"] == MissedReason.NO_RECORDER)).any():
            turns.found_nobody()
        if self._missed is not missed:
            turns.leave(self)
            self._has_caught_up = True
            self._link.used(self)
        return events

    def _take(self, limit: int) -> np.ndarray:
        self._has_caught_up = False
        return super()._take(limit)

    def _make_buffers(self) -> Buffers:
        return self._link.buffers

    def _open_connection(self, deadline: float) -> Line:
        self._link.reach(deadline)
        return self._line

    def _logged_on_over(self, connection: SessionConnection, logon: LoggedOn) -> None:
        self._link.logged_on(self)
        super()._logged_on_over(connection, logon)

    def _check_open(self) -> None:
        failure, self._failure = self._failure, None
        if failure is not None:
            raise failure
        super()._check_open()

    def _call(self, native: Callable[[], int]) -> int:
        self._link.used(self)
        return super()._call(native)

    @property
    def _room_patience_s(self) -> float:
        return super()._room_patience_s if self._link.waits else 0.0

    def _reconnect(self, deadline: float | None = None) -> None:
        if not self._link.waits:
            raise Disconnected("the node is away, and this link does not wait; Link.come_back does")
        super()._reconnect(deadline)

    def _reconnect_if_silent(self) -> None:
        if self._link.disconnect_if_silent():
            self._reconnect()

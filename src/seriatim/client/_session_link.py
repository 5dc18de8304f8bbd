"""What keeps a client's session on its node: connection and logon, and both again when node or driver is gone."""

import enum
import math
import os
import time
from collections.abc import Callable
from contextlib import suppress
from dataclasses import replace
from typing import Any

from seriatim._common.exclusive import CallGuard, guarded
from seriatim._common.numbers import U32_MAX, U64_MAX, whole_number
from seriatim._native import ffi, lib
from seriatim._transport.connection import LoggedOn, SessionConnection
from seriatim._transport.connector import Connector, silence_s
from seriatim._transport.session_claim import NO_TAG, Claim
from seriatim.aeron._gate import release_at_exit
from seriatim.client._calls import LastEvent
from seriatim.client._catch_up import Missed
from seriatim.config import ClientConfig, check_settings
from seriatim.errors import (
    CommandRefused,
    ConcurrentUse,
    ConfigError,
    Disconnected,
    LogLost,
    LogonRefused,
    NoAnswer,
    NodeFailed,
    OutcomeUnknown,
    SeriatimError,
    check,
)
from seriatim.schemas import RefusalReason

RECONNECT_PAUSE_S = 0.25
LISTEN_INTERVAL_S = 0.25


class Trouble(enum.IntEnum):
    """What sending again cannot mend: `seriatim_trouble_t` of the native session."""

    LOGGED_OFF = 1
    ELSEWHERE = 2
    REFUSED = 3
    LOST = 4
    UNKNOWN = 5


class ClosedAtExit:
    """Base class of the objects that `release_at_exit` closes, unless another thread is in one of their calls."""

    def close(self) -> None:
        raise NotImplementedError

    def _release_at_exit(self) -> bool:
        try:
            self.close()
        except ConcurrentUse:
            return False
        return True


class SessionLink(ClosedAtExit):
    """Keeps a client's session on its node. `connect` before all else; every other call raises Disconnected without
    it."""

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
        self.config = ClientConfig() if config is None else config
        check_settings(self.config, ClientConfig)
        self._guard = CallGuard("this client")
        self._claim = Claim(
            instance=int.from_bytes(os.urandom(8), "little") if instance is None else instance_id(instance),
            session=session_id(session),
            resumes=session != 0 and instance is not None,
            name=name,
            on_behalf_of=on_behalf_of,
            yields=yields,
            tenant=tenant,
            client_tag=client_tag,
        )
        self._connector = Connector(self.config)
        self._connection: SessionConnection | None = None
        self._native: Any = None
        self._logon: LoggedOn | None = None
        self._replaced = False
        self._read_seq = 0
        self._last_event = None if last_event is None else event_place(last_event)
        """What this client had when it had no connection; None if it wants to hear what comes from now on."""
        self._missed: Missed | None = None
        """What is to be told before anything that the native session reads."""
        self._heard_bytes = 0
        self._heard_at = self._listen_at = 0.0
        self._trouble = ffi.new("seriatim_trouble_t *")
        self._numbers = ffi.new("uint64_t[2]")
        self._place = ffi.new("seriatim_last_event_t *")
        self._gap = ffi.new("seriatim_missed_t *")

    @guarded
    def connect(self) -> None:
        """Connects and logs on; after `close` to the same session. Raises NoAnswer if no node answers in time,
        LogonRefused if it does not let us in, ConfigError if this client is connected already.
        """
        if self._native is not None:
            raise ConfigError(f"this client is connected, with session {self.session}; close it first, or make another")
        release_at_exit(self)
        if not self.config.members:
            return self._first_logon(self._open_connection(math.inf))
        deadline = time.monotonic() + self.config.timeout_s
        while True:
            connection = self._open_connection(deadline)
            try:
                return self._first_logon(connection)
            except (Disconnected, NoAnswer):  # the leader has failed meanwhile
                if time.monotonic() > deadline:
                    raise

    def _first_logon(self, connection: SessionConnection) -> None:
        try:
            logon = connection.log_on(self._next_claim())
            native = ffi.new("seriatim_session_t **")
            last = ffi.NULL if self._last_event is None else ffi.new("seriatim_last_event_t *", self._last_event)
            checked(connection.open_session(logon, last, native))
        except BaseException:
            connection.close()
            raise
        self._native = ffi.gc(native[0], lib.seriatim_session_free)
        self._replaced = False
        self._logged_on_over(connection, logon)

    def close(self) -> None:
        """Closes the connection. The session stays: `connect` takes it up again, as does another client under its id.

        In a forked child nothing is closed: the connection is the parent's.
        """
        if not self._guard.is_own_process:
            return
        with self._guard:
            if self._native is not None:
                self._last_event = self._told_place()
                if self._missed is not None:
                    self._missed.close()
                    self._missed = None
                # The native session points to the streams, which a failed reconnect has freed.
                if self._connection is not None and self._connection.is_alive():
                    lib.seriatim_session_leave(self._native)
                ffi.release(self._native)
                self._native = None
            if self._connection is not None:
                self._connection.close()
                self._connection = None

    @property
    def session(self) -> int:
        """The session's id."""
        return self._logged_on.session

    @property
    def instance(self) -> int:
        """What tells this client from others, 64 bits."""
        return self._claim.instance

    @property
    def epoch(self) -> int:
        """How often the session has logged on, this logon included."""
        return self._logged_on.epoch

    @property
    def native_session(self) -> Any:
        """The native session, for native loops such as benchmarks; they may use it while nobody else does."""
        self._check_open()
        if self._connection is None:
            self._reconnect()
        return self._native

    @property
    def window(self) -> int:
        """How many commands may be unanswered."""
        return self._logged_on.window

    @property
    def next_in(self) -> int:
        """What a gateway expects next from its own client, as the venue had it at this logon; 1 at first."""
        return self._logged_on.next_in

    @property
    def counts_from(self) -> int:
        """The event of the session with which the count of its gateway began (`SetNumbers`), as of this logon; 1 at
        first."""
        return self._logged_on.counts_from

    @property
    def logic_version(self) -> int:
        """The node's logic version as of this logon; 0 if the node is too old to report it."""
        return self._logged_on.logic_version

    @property
    def next_number(self) -> int:
        """The number that the next command will have."""
        return self._read_numbers()[0]

    @property
    def answered(self) -> int:
        """Every command up to this number has its answer."""
        return self._read_numbers()[1]

    @property
    def _logged_on(self) -> LoggedOn:
        if self._logon is None:
            raise Disconnected("this client is not connected; use it as a context manager, or call connect()")
        return self._logon

    @guarded
    def _read_numbers(self) -> tuple[int, int]:
        self._check_open()
        lib.seriatim_session_numbers(self._native, self._numbers, self._numbers + 1)
        return self._numbers[0], self._numbers[1]

    def _check_open(self) -> None:
        if self._native is None:
            raise Disconnected("this client is not connected; use it as a context manager, or call connect()")

    def _call(self, native: Callable[[], int]) -> int:
        """Makes a native call; when the connection turns out to be gone, reconnects and makes it again."""
        self._check_open()
        if self._connection is None:
            return self._call_anew(native)
        code = native()
        return code if code >= 0 else self._call_anew(native, code)

    def _call_anew(self, native: Callable[[], int], failed: int = 0) -> int:
        """Reconnects before the call; `failed` is the error that it gave, if it was made."""
        deadline = time.monotonic() + self.config.reconnect_s
        if failed:
            with suppress(Disconnected):
                checked(failed)
        while True:
            self._reconnect(deadline)
            try:
                return checked(native())
            except Disconnected:
                if time.monotonic() > deadline:
                    raise

    def _reconnect_if_silent(self) -> None:
        """After a poll that gave nothing: has at least a heartbeat come lately?"""
        now = time.monotonic()
        if now < self._listen_at or self._connection is None:
            return
        self._listen_at = now + LISTEN_INTERVAL_S
        try:
            heard_bytes = self._connection.heard_bytes()
        except Disconnected:
            self._reconnect()
            return
        if heard_bytes != self._heard_bytes:
            self._heard_bytes, self._heard_at = heard_bytes, now
        elif now - self._heard_at > self._silence_s:
            self._reconnect()

    @property
    def _silence_s(self) -> float:
        """A node that was silent for longer is gone."""
        return silence_s(self.config)

    @property
    def _venue(self) -> ClientConfig:
        """How the venue is reached now."""
        return self.config

    def _reconnect(self, deadline: float | None = None) -> None:
        """Logs the session on again over a new connection; the native session sends what has no answer."""
        checked(lib.seriatim_session_check_open(self._native))  # one that has logged off stays so
        self._check_not_replaced()
        if deadline is None:
            deadline = time.monotonic() + self.config.reconnect_s
        while True:
            self._leave_connection()
            try:
                trouble = self._resume(deadline)
                break
            except SeriatimError as error:
                self._give_up(error, late=time.monotonic() > deadline)
                time.sleep(RECONNECT_PAUSE_S)
        if trouble:
            self._mend(Trouble(trouble))

    def _leave_connection(self) -> None:
        """The connection is lost: nobody may call the native session before there is another one."""
        if self._connection is not None:
            self._connection.close()
            self._connection = None

    def _resume(self, deadline: float) -> int:
        """One try. The native session has the streams of `_connection`, or else nobody may call it."""
        connection = self._open_connection(deadline)
        try:
            logon = connection.log_on(self._next_claim())
            trouble = checked(connection.resume_session(self._native, logon, self._trouble))
        except BaseException:
            connection.close()
            raise
        self._logged_on_over(connection, logon)
        return trouble

    def _next_claim(self) -> Claim:
        """What the next logon asks for: one who has the session goes on with it."""
        return replace(self._claim, resumes=self._claim.resumes or self._native is not None)

    def _open_connection(self, deadline: float) -> SessionConnection:
        return self._connector.connect(deadline)

    def _logged_on_over(self, connection: SessionConnection, logon: LoggedOn) -> None:
        returns = self._last_event is not None or self._logon is not None
        self._connection, self._logon = connection, logon
        self._heard_at = time.monotonic()
        self._claim = replace(self._claim, session=logon.session)
        is_missing = bool(lib.seriatim_session_missed(self._native, self._gap))
        copies = returns and logon.takes_copies
        if self._missed is not None and (is_missing or copies):
            self._missed.extend(self._gap.last if is_missing else None, copies=copies)
        elif is_missing or copies:
            has = LastEvent(self._gap.first - 1, self._gap.epoch) if is_missing else self._told_place()
            last = self._gap.last if is_missing else has.number
            self._missed = Missed(self._venue, logon.session, has, last, self._read_seq, copies=copies)

    def _told_place(self) -> LastEvent:
        """The last event that was read."""
        if self._native is None:
            return self._last_event or LastEvent(0)
        if self._missed is not None:
            return self._missed.last_event
        lib.seriatim_session_last_event(self._native, self._place)
        return LastEvent(self._place.number, self._place.epoch)

    def _known_place(self) -> LastEvent:
        """The last event that this client knows of, though it may not have read all before it."""
        logon = self._logged_on
        if self._missed is not None:
            return LastEvent(logon.next_event - 1, logon.order_epoch)
        return self._told_place()

    def _give_up(self, error: SeriatimError, *, late: bool) -> None:
        """Raises what a failed logon means, unless it is worth another try."""
        session = self.session
        if isinstance(error, LogonRefused) and error.reason is RefusalReason.STALE_EPOCH:
            self._replaced = True
            self._check_not_replaced()
        if isinstance(error, LogonRefused) and error.reason is not RefusalReason.INTAKE_STOPPED:
            raise error
        if late:
            why = f"no node took session {session} back in {self.config.reconnect_s} s: {error}"
            if self.answered + 1 < self.next_number:
                raise self._unknown(why) from error
            raise Disconnected(why) from error

    def _check_not_replaced(self) -> None:
        """One who was replaced stays out, or two clients would take the session from each other for ever."""
        if self._replaced:
            raise Disconnected(f"session {self.session} has logged on elsewhere; this client is out")

    def _unknown(self, why: str) -> OutcomeUnknown:
        session, first, last = self.session, self.answered + 1, self.next_number - 1
        text = f"commands {first} to {last} of session {session} may have been executed or not: {why}"
        return OutcomeUnknown(f"{text}. outcome(number) settles it", session, first, last)

    def _mend(self, trouble: Trouble) -> None:
        """What the session's core cannot: logs on again, or raises what the user must know."""
        session, first, last = self.session, self._trouble.first, self._trouble.last
        if trouble is Trouble.LOGGED_OFF:
            self._reconnect()
        elif trouble is Trouble.ELSEWHERE:
            self._replaced = True
            self._check_not_replaced()
        elif trouble is Trouble.UNKNOWN:
            raise self._unknown("they were sent again and again, and the node says nothing of them")
        elif trouble is Trouble.LOST:
            self.close()
            raise LogLost(
                f"commands {first} to {last} of session {session} are gone: the node was `relaxed` and "
                f"crashed before they were on disk. Log on with session={session} to go on from number {first}"
            )
        else:
            reason = RefusalReason(self._trouble.reason)
            raise CommandRefused(f"command {first} of session {session} was refused: {reason.name.lower()}")


def event_place(last_event: int | tuple[int, int]) -> LastEvent:
    """The last event that a client says it has. Raises TypeError or ValueError for what can be none."""
    number, epoch = (last_event, 0) if isinstance(last_event, int) else last_event
    number = whole_number(number, "the number of the last event", 0, U64_MAX)
    return LastEvent(number, whole_number(epoch, "the epoch of the last event", 0, U32_MAX))


def session_id(session: int) -> int:
    """A session's id as it is asked for. Raises TypeError or ValueError for what can be none."""
    return whole_number(session, "a session's id (0: a new session)", 0, U32_MAX)


def instance_id(instance: int) -> int:
    """What tells a client from others. Raises TypeError or ValueError for what cannot."""
    return whole_number(instance, "the instance of a client", 0, U64_MAX)


def checked(code: int) -> int:
    """As `check`; what Aeron refuses to a client means that its connection is gone."""
    try:
        return check(code)
    except NodeFailed as error:
        if code == lib.SERIATIM_AERON:
            raise Disconnected(str(error)) from error
        raise

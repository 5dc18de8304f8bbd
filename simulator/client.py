"""Client of a simulated venue, with the interface of `seriatim.Client`. Virtual time passes where that would block."""

from collections.abc import Callable
from typing import TYPE_CHECKING, Any, Self

import numpy as np

from seriatim._common.exclusive import CallGuard
from seriatim._native import ffi, lib
from seriatim.client._commands import body_of, body_of_row, check_rows
from seriatim.client._origin import KEY_LIFE_S, with_origin
from seriatim.client._session import LastEvent, SessionOrders
from seriatim.engine import EVENT, LIVE_ORDER, LOGIC_VERSION, EventArray
from seriatim.errors import Disconnected, LogLost, NoAnswer, OutcomeUnknown, check
from seriatim.simulator._calls import Calls, numbered

if TYPE_CHECKING:
    from seriatim.simulator.venue import SimulatedVenue

EVENTS_PER_POLL = 4_096
TIMEOUT_S = 12.0
"""Timeout, in virtual seconds, for any wait and for the venue to settle."""
STEPS_PER_POLL = 20
LOST, SESSION_RESTARTED = 1, 2


class SimulatedClient(Calls):
    """Client of a simulated venue; `SimulatedVenue.client` returns one logged on. Every `timeout_s` is in virtual
    seconds.

    `poll` does not advance time. It and all blocking calls raise LogLost or Disconnected if the session could not be
    resumed; the next command then belongs to a new session.
    """

    def __init__(self, venue: "SimulatedVenue", place: int) -> None:
        self.venue = venue
        self._guard = CallGuard("this client")
        self._patience_s = TIMEOUT_S
        """Default timeout of blocking calls."""
        self._index = place
        self._fields = ffi.new("seriatim_world_client_t *")
        self._number, self._count = ffi.new("uint64_t *"), ffi.new("size_t *")
        self._is_open = True
        self._last_read = 0, 0
        """Session id, and the number of its events read so far."""

    def connect(self) -> None:
        """Log on to the session again after `close`; do nothing if connected. Raises NoAnswer."""
        if not self._is_open:
            check(lib.seriatim_world_connect(self.venue.native, self._index, True))
            self._is_open = True
        self.wait(lambda: self.session != 0, "no logon response")

    def close(self) -> None:
        """Close the connection and discard unacknowledged commands. `connect` resumes the session."""
        if self._is_open and not self.venue.has_ended:
            self._state()
            check(lib.seriatim_world_connect(self.venue.native, self._index, False))
        self._is_open = False

    def __enter__(self) -> Self:
        self.connect()
        return self

    def __exit__(self, *_: object) -> None:
        self.close()

    @property
    def session(self) -> int:
        """The session's id."""
        return self._state().session

    @property
    def instance(self) -> int:
        """A 64-bit id of this client, derived from the seed."""
        return self._state().instance

    @property
    def epoch(self) -> int:
        """The session epoch: the number of logons so far, this one included."""
        return self._state().epoch

    @property
    def window(self) -> int:
        """The maximum number of commands awaiting a response."""
        return self._state().window

    @property
    def next_in(self) -> int:
        """The inbound sequence number that a gateway expects next from its client, as of this logon."""
        return self._state().next_in

    @property
    def counts_from(self) -> int:
        """The event number at which the gateway's outbound numbering began, as of this logon."""
        return self._state().counts_from

    @property
    def logic_version(self) -> int:
        """The node's logic version; a simulated node has the newest."""
        return LOGIC_VERSION

    @property
    def next_number(self) -> int:
        """The number of the next command."""
        self._check_open()
        return self._state().next_number

    @property
    def answered(self) -> int:
        """The command number up to which every command has its response."""
        self._check_open()
        return self._state().answered

    def send(self, commands: np.ndarray) -> int:
        """Send rows of a COMMAND array and return the number sent: none while logged off, fewer if the window fills."""
        check_rows(commands)
        for index in range(len(commands)):
            if not self._send(body_of_row(commands[index : index + 1])):
                return index
        return len(commands)

    def submit(
        self,
        message: Any,
        *,
        key: str | bytes | None = None,
        key_life_s: float = KEY_LIFE_S,
        next_in: int | None = None,
    ) -> int:
        """Send one command like `Client.submit` and return its number. Waits while logged off."""
        body = body_of(with_origin(message, key, key_life_s, next_in))
        self.wait(lambda: self._send(body), "the command could not be sent")
        return int(self._number[0])

    def orders(self) -> SessionOrders:
        """Like `Client.orders`. Reads the committed log, once it holds all events that this client has received."""
        self._check_open()
        rows, last_event = np.zeros(EVENTS_PER_POLL, LIVE_ORDER), ffi.new("uint64_t *")
        self.wait(lambda: self._read_orders(rows, last_event), "the orders were not available")
        if self._count[0] > len(rows):
            rows = np.zeros(self._count[0], LIVE_ORDER)
            self._read_orders(rows, last_event)
        return SessionOrders(rows[: self._count[0]], LastEvent(last_event[0]))

    def _read_orders(self, rows: np.ndarray, last_event: Any) -> bool:
        pointer = ffi.from_buffer("seriatim_live_order_t[]", rows)
        arguments = (self._index, pointer, len(rows), self._count, last_event)
        return bool(check(lib.seriatim_world_orders(self.venue.native, *arguments)))

    def wait_all(self) -> EventArray:
        """Like `Client.wait_all`. The result includes events that the simulated client has already received."""
        return np.concatenate((self.poll(), super().wait_all())).view(EventArray)

    def wait(self, condition: Callable[[], Any], what: str) -> None:
        """Advance virtual time until `condition()` is true. Raises NoAnswer with the text `what` on timeout."""
        until_ns = self.venue.now_ns + TIMEOUT_S * 1e9
        while not condition():
            if self.venue.now_ns > until_ns:
                raise NoAnswer(f"seed {self.venue.seed}: {what} within {TIMEOUT_S} virtual seconds")
            self.venue.run(STEPS_PER_POLL)

    def _read(self, limit: int) -> np.ndarray:
        self._check_open()
        events = np.empty(min(limit, EVENTS_PER_POLL), EVENT)
        pointer = ffi.from_buffer("seriatim_event_row_t[]", events)
        status = check(lib.seriatim_world_poll(self.venue.native, self._index, pointer, len(events), self._count))
        if status == LOST:
            raise LogLost(
                "the node ran with `relaxed` durability and crashed before it persisted acknowledged commands"
            )
        if status == SESSION_RESTARTED:
            raise Disconnected("the session could not be resumed; the next command belongs to a new one")
        session, count = self._read_cursor()
        self._last_read = session, count + numbered(events[: self._count[0]], session)
        return events[: self._count[0]]

    def _read_cursor(self) -> tuple[int, int]:
        """Return the current session id and the number of the last event read from it."""
        session = self.session
        return self._last_read if self._last_read[0] == session else (session, 0)

    def _read_place(self) -> LastEvent:
        """Return the last event that was read."""
        return LastEvent(self._read_cursor()[1])

    def _send(self, body: bytes) -> bool:
        self._check_open()
        return bool(check(lib.seriatim_world_send(self.venue.native, self._index, body, len(body), self._number)))

    def _state(self) -> Any:
        """Return the client's native state, or its last state if it is closed."""
        native = self.venue.native
        if self._is_open:
            check(lib.seriatim_world_client(native, self._index, self._fields))
        return self._fields

    def _check_open(self) -> None:
        if not self._is_open:
            raise Disconnected("this client is closed; call connect()")

    def _ask(self, number: int) -> bool:
        """Query the outcome of a command. Returns False if no command has had this number."""
        self._check_open()
        return bool(check(lib.seriatim_world_query(self.venue.native, self._index, number)))

    def _now_s(self) -> float:
        return self.venue.now_ns / 1e9

    def _rest(self, _looks: int, /) -> None:
        """Let virtual time pass after an empty poll."""
        self.venue.run(STEPS_PER_POLL)

    def _unknown(self, why: str) -> OutcomeUnknown:
        """Return the error for the commands that have no response."""
        session, first, last = self.session, self.answered + 1, self.next_number - 1
        message = f"seed {self.venue.seed}: commands {first} to {last} of session {session} got no response: {why}"
        return OutcomeUnknown(message, session, first, last)

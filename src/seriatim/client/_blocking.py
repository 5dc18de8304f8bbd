"""A client of the bus: one session of orders in and events out.

    with Client() as client:
        sent = client.send(orders)           # a COMMAND array: thousands in one call; see there how to send all of it
        for event in client.call(order):     # one order, and what became of it
            print(event)

A client numbers its commands, keeps the unanswered ones, and sends them again after a reconnect, so that each is
executed exactly once whatever happens to the connection or the node.
"""

import time
from typing import Any, Self

import numpy as np

from seriatim._common.exclusive import guarded
from seriatim._common.limits import NODE_SILENCE_S
from seriatim._native import ffi, lib
from seriatim._transport.session_claim import NO_TAG
from seriatim.client._calls import EVENTS_MAX, NO_EVENTS, Calls, LastEvent, SessionOrders, joined, numbered, whole
from seriatim.client._catch_up import Missed
from seriatim.client._commands import AnyCommand, check_rows, row_or_body
from seriatim.client._origin import KEY_LIFE_S, with_origin
from seriatim.client._path_link import PathLink
from seriatim.client._session_link import Trouble
from seriatim.client._session_orders import live_orders
from seriatim.config import ClientConfig
from seriatim.engine import COMMAND, EVENT, EventArray, NewOrder, pack_plain
from seriatim.errors import NoAnswer

REST_MAX_S = 1e-3
"""How long a client that waits sleeps between two looks, unless its node wakes it."""

ANSWER_NS = 20_000_000
"""How long a call waits for its answer without a look at anything else."""
CALL_EVENTS = 4_096
"""Events that it then has room for: a whole fragment."""

READ_OUT_S = 1.0
"""What a node has told over a connection is there after so long, or was lost."""


class Buffers:
    """What native calls write to. Sessions that take turns share it."""

    def __init__(self) -> None:
        self.room = np.empty(EVENTS_MAX, EVENT)
        self.taken = ffi.new("size_t *")
        self.called = ffi.new("seriatim_called_t *")
        self.number = ffi.new("uint64_t *")
        self.row_bytes = bytearray(COMMAND.itemsize)
        self.row = ffi.from_buffer("seriatim_command_row_t *", self.row_bytes)
        self.rows = ffi.from_buffer("seriatim_event_row_t[]", np.empty(CALL_EVENTS, EVENT))


class Client(PathLink, Calls):
    """A client of the bus with one session. A context manager: entering connects and logs on, leaving closes the
    connection.

    `session` is 0 for a new session, or one that this client had before: its numbers go on, and repeats of commands
    that were executed are answered with their outcome. `instance` tells one client from others, any 64 bits that
    nobody else draws; with the session and instance of a client that is gone, this one goes on as that client would: it
    takes the session from nobody who has logged on to it since (LogonRefused, STALE_EPOCH).

    `name` finds a session again without its id: it is the user's session of that name, or a new one that gets it. A
    user with the role `gateway` logs on `on_behalf_of` another one, whose the session then is. One that `yields` takes
    the session from nobody: while another client is logged on it is refused (LogonRefused, SESSION_IN_USE).

    A gateway gives each of its clients that has no user a `tenant`, a label like a name. The session then belongs to
    that tenant for good, whose accounts, self-trade groups and shares are apart from everybody else's. `client_tag` is
    stored with the session, for the gateway to recognise its client by (`seriatim.client._named_sessions`).

    `poll`, and all that waits, reconnect if the node or the connection is gone, or if the node has cut this client off
    because it read more slowly than it was told, for long. What the session was told meanwhile comes first, from a
    recorder (`ClientConfig.recorder`), in order and once; what none has is one row of kind `EVENTS_MISSED`, whose
    `quantity` says how many events there were. A client in a new process names what it has: `last_event` is what
    `Client.last_event` was. Without it a client is told what comes from now on.

    They raise CommandRefused for what sending again cannot mend, and SessionEnded when the session has logged off and
    the answer to that, a row of kind `SESSION_CLOSED`, was read.

    For one thread at a time and one process: every call raises ConcurrentUse while another thread is in one, and
    UsedAfterFork in a forked child.
    """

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
        claim: dict[str, Any] = {"name": name, "on_behalf_of": on_behalf_of, "yields": yields}
        claim |= {"tenant": tenant, "client_tag": client_tag}
        super().__init__(config, session=session, instance=instance, last_event=last_event, **claim)
        self._patience_s = self.config.timeout_s
        self._buffers = self._make_buffers()
        self._ahead = NO_EVENTS
        """What came before the answer that a call has waited for."""

    def _make_buffers(self) -> Buffers:
        return Buffers()

    def __enter__(self) -> Self:
        self.connect()
        return self

    def __exit__(self, *_: object) -> None:
        self.close()

    @guarded
    def send(self, commands: np.ndarray) -> int:
        """Sends rows of a COMMAND array until the window is full; returns how many were taken, which may be fewer than
        all of them, and 0. The rest is the caller's to send again, after polling has made room:

            sent = 0
            while sent < len(commands):
                sent += client.send(commands[sent:])
                events = client.poll()               # what came meanwhile; each answer makes room for a command

        The `session` column is ignored. Command i of those taken has number `next_number` + i, as that was before.
        Raises TypeError for what is no such array, ValueError for a row whose kind is no trader's command.
        """
        check_rows(commands)
        rows = np.ascontiguousarray(commands)
        pointer = ffi.from_buffer("seriatim_command_row_t[]", rows)
        taken = self._buffers.taken
        self._call(lambda: lib.seriatim_session_send(self._native, pointer, len(rows), taken))
        return int(taken[0])

    @guarded
    def submit(
        self,
        message: AnyCommand,
        *,
        key: str | bytes | None = None,
        key_life_s: float = KEY_LIFE_S,
        next_in: int | None = None,
    ) -> int:
        """Sends one command; returns its number. It may be one of `seriatim.engine` (`NewOrder`, `SetPhase`, …), a
        message of `seriatim.schemas`, or the bytes of one.

        `key`, text or bytes, is remembered by the venue for `key_life_s`: the same command of this session with the
        same key and another number, from any client, is not executed but answered with what became of the first one, a
        row of kind `OUTCOME`. Another command with this key is rejected (`KEY_REUSED`). `next_in` is what a gateway
        expects next from its own client; the next logon says it again.

        Raises NoAnswer if the window stays full.
        """
        row, body = row_or_body(with_origin(message, key, key_life_s, next_in))
        number = self._buffers.number
        deadline = time.monotonic() + self._room_patience_s
        while not self._call(lambda: lib.seriatim_session_submit(self._native, row, body, len(body), number)):
            if time.monotonic() > deadline:
                raise NoAnswer(f"{self.window} commands are unanswered; poll for their answers before sending more")
        return int(number[0])

    @property
    def _room_patience_s(self) -> float:
        """How long a command waits while the window is full."""
        return self.config.timeout_s

    @guarded
    def orders(self) -> SessionOrders:
        """The session's live orders as the venue has them, and the last event that they take account of. They come from
        a recorder, which waits until it knows of all that this client was told.

        Raises NoRecorder if there is none, NoAnswer if it does not come so far in time.
        """
        self._check_open()
        return live_orders(self._venue, self.session, self._known_place())

    @guarded
    def wait(self, timeout_s: float) -> bool:
        """Sleeps until there is something for `poll`, and not longer than `timeout_s`; says whether there is. For
        programs with a loop of their own: over IPC the node wakes this client, over a network its media driver does.

        Reconnects and raises as `poll` does.
        """
        deadline_s = time.monotonic() + timeout_s
        while not len(self._kept):
            self._kept = self._read(EVENTS_MAX)
            left_s = deadline_s - time.monotonic()
            if len(self._kept) or left_s <= 0:
                break
            self._sleep(min(left_s, REST_MAX_S))
        return len(self._kept) > 0

    def _ask(self, number: int) -> bool:
        return bool(self._call(lambda: lib.seriatim_session_query(self._native, number)))

    def _now_s(self) -> float:
        return time.monotonic()

    def _rest(self, _looks: int, /) -> None:
        self._sleep(REST_MAX_S)

    def _sleep(self, timeout_s: float) -> None:
        if self._missed is not None:  # the node wakes nobody for that, and what is new waits
            time.sleep(min(timeout_s, REST_MAX_S))
            return
        self._call(lambda: lib.seriatim_session_wait(self._native, round(timeout_s * 1e9)))

    def _exchange(self, message: Any) -> tuple[int, EventArray | None]:
        # In one call, and little Python around it: after a pause each line takes microseconds.
        if self._paths is not None:
            self._change_over()
        buffers = self._buffers
        called, row, body = buffers.called, buffers.row, b""
        if type(message) is not NewOrder or not pack_plain(message, buffers.row_bytes):
            row, body = row_or_body(message)
        if not self._call(
            lambda: (
                self._missed is None  # what was missed comes first
                and not len(self._ahead)
                and lib.seriatim_session_call(
                    *(self._native, row, body, len(body)),
                    *(buffers.rows, CALL_EVENTS, time.monotonic_ns(), ANSWER_NS, called),
                )
            )
        ):
            return self.submit(message), None
        if called.count:
            self._read_seq = called.seq
        count, own = called.count, called.own
        rows = bytearray(ffi.buffer(buffers.rows, count * EVENT.itemsize))
        if not called.is_answered:
            self._ahead = EventArray(count, EVENT, rows)
            return called.number, None
        if own < count or self._batches:
            if self._held is None:
                kept = numbered(self._kept, self.session) if self._batches else 0
                self._held = LastEvent(called.before.number - kept, called.before.epoch)
            self._keep(EventArray(count - own, EVENT, rows, own * EVENT.itemsize))
        return called.number, EventArray(own, EVENT, rows)

    def _read_place(self) -> LastEvent:
        place = self._told_place()
        return place._replace(number=place.number - numbered(self._ahead, self.session)) if len(self._ahead) else place

    def _read(self, limit: int) -> np.ndarray:
        events, self._ahead = self._ahead, NO_EVENTS
        if len(events):
            return events
        if self._missed is not None:
            return self._read_missed(self._missed)
        events = self._take(limit)
        if not len(events):
            self._reconnect_if_silent()
            if self._paths is not None:
                self._change_over()
                events, self._kept = self._kept, NO_EVENTS
        return events

    def _take(self, limit: int) -> np.ndarray:
        room = self._buffers.room if limit <= EVENTS_MAX else np.empty(limit, EVENT)
        pointer = ffi.from_buffer("seriatim_event_row_t[]", room)
        trouble = self._call(lambda: self._poll_native(pointer, len(room)))
        events = self._given(room)
        if trouble:
            self._kept = events  # for the next poll, should the trouble be raised
            self._mend(Trouble(trouble))
            events, self._kept = self._kept, NO_EVENTS
        return events

    def _read_out(self, last_event: int) -> np.ndarray:
        batches, until = [], time.monotonic() + READ_OUT_S
        while self._told_place().number < last_event and time.monotonic() < until:
            room = self._buffers.room
            if self._poll_native(ffi.from_buffer("seriatim_event_row_t[]", room), len(room)) < 0:
                break
            batches.append(self._given(room))
            if not len(batches[-1]):
                time.sleep(REST_MAX_S)
        return joined(batches)

    def _poll_native(self, rows: Any, count: int) -> int:
        if self._missed is not None:  # the connection is a new one: what it has to tell comes behind that
            self._buffers.taken[0] = 0
            return 0
        now_ns = time.monotonic_ns()
        return lib.seriatim_session_poll(self._native, rows, count, now_ns, self._buffers.taken, self._trouble)

    def _read_missed(self, missed: Missed) -> np.ndarray:
        events = missed.poll()
        if missed.is_over:
            missed.close()
            self._missed = None
        elif not len(events) and (self._is_gone() or (self._logged_on.order_epoch and missed.waits_s > NODE_SILENCE_S)):
            self._reconnect()  # a crash may have taken what it waits for: a new logon says what there is
        return events

    def _is_gone(self) -> bool:
        return self._connection is None or not self._connection.is_alive()

    def _given(self, room: np.ndarray) -> np.ndarray:
        """What was read into `room`. A few events are copied: who keeps them does not keep all of it."""
        taken = self._buffers.taken[0]
        if taken:
            self._read_seq = int(room["seq"][taken - 1])
        if 2 * taken < len(room):
            return whole(room[:taken]).copy().view(EVENT)
        if room is self._buffers.room:
            self._buffers.room = np.empty(EVENTS_MAX, EVENT)
        return room[:taken]

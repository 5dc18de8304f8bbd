"""The native matching engine without a bus, for research, tests and tools."""

from collections.abc import Sized
from decimal import Decimal
from typing import TYPE_CHECKING

import numpy as np
from numpy.typing import NDArray

from seriatim._common.limits import ORDERS_MAX
from seriatim._core import engine as native
from seriatim.engine.bodies import command_body
from seriatim.engine.commands import COMMAND, Command, Instrument, command_row, fits_row
from seriatim.engine.errors import ArrayError, FieldOutOfRangeError
from seriatim.engine.event_array import EventArray
from seriatim.engine.event_rows import EVENT, check_event_buffer, events_of
from seriatim.engine.events import Event
from seriatim.engine.funds import Funds, read_funds
from seriatim.engine.live_orders import LIVE_ORDER
from seriatim.engine.locks import new_lock
from seriatim.engine.queue import QUEUED, QueuePosition
from seriatim.engine.sizes import size_parts
from seriatim.engine.terms import TERMS, instrument_of
from seriatim.engine.values import (
    I64,
    U8,
    U32,
    U64,
    byte_view,
    check_rows,
    checked_int,
    is_output_buffer,
    row_times,
    symbol_bytes,
    tenant_name,
    user_name,
)
from seriatim.schemas import AssignedKind, Side

if TYPE_CHECKING:
    from seriatim.engine.settings import Settings

LEVELS_MAX = 1 << 24
"""Maximum `depth` of `levels`. A side never has more levels than there are live orders."""

LOGIC_VERSION = native.LOGIC_VERSION
"""The newest logic version that the engine supports; docs/reference/engine-limits.md lists the changes of each."""

LEVEL = np.dtype([("price", "<i8"), ("quantity", "<i8"), ("orders", "<u4")], align=True)
"""Price level row, 24 bytes: price in ticks, quantity in lots, number of orders."""


class Engine:
    """Order books with price-time priority. The same commands always produce the same events.

    >>> engine = Engine()
    >>> _ = engine.define_instrument(1, "AAPL", tick_size=Decimal("0.01"), lot_size=Decimal(1))
    >>> _ = engine.apply(7, NewOrder(cl_ord_id=1, instrument=1, side=Side.SELL, quantity=100, price=58_500))
    >>> immediate = TimeInForce.IMMEDIATE_OR_CANCEL
    >>> buy = NewOrder(cl_ord_id=1, instrument=1, side=Side.BUY, quantity=150, price=58_510, time_in_force=immediate)
    >>> accepted, filled, cancelled = engine.apply(8, buy)
    >>> filled.price, filled.quantity, cancelled.quantity
    (58500, 100, 50)

    The engine holds at most `orders_max` live orders, and preallocates memory for `room` of them so that commands
    need not allocate. Calls from several threads are serialised. A fork waits for running calls, so the child gets a
    consistent copy. If the native code panics, that call and all later ones raise `EngineFault`.
    """

    def __init__(self, *, orders_max: int = ORDERS_MAX, room: int = 0, logic_version: int = LOGIC_VERSION) -> None:
        orders_max = checked_int("orders_max", orders_max, (0, ORDERS_MAX))
        room = checked_int("room", room, (0, orders_max))
        self._engine = native.Engine(orders_max)
        if room and not self._engine.preallocate(room):
            raise MemoryError(f"not enough memory for {room:,} orders of at least 64 bytes each; reduce `room`")
        # The native side locks each call itself. This lock also keeps the calls of one method together, and keeps a
        # fork from happening during them.
        self._lock = new_lock()
        self.follow_logic(logic_version)

    @classmethod
    def load(cls, snapshot: bytes | memoryview) -> "Engine":
        """Restore an engine from the result of `snapshot`.

        Raises `SnapshotError` if the bytes are not a valid snapshot, and TypeError if the argument is not bytes-like.
        """
        engine = cls.__new__(cls)
        engine._engine = native.Engine.load(byte_view("a snapshot", snapshot))
        engine._lock = new_lock()
        return engine

    def snapshot(self) -> bytes:
        """Serialise the whole state. Equal states give equal bytes; docs/internals/snapshot-format.md specifies the
        format.
        """
        with self._lock:
            return self._engine.snapshot()

    def settings(self) -> "Settings":
        """Return the current settings: instruments with phases, rules and schedules, limits, kill switches and
        positions.
        """
        from seriatim.engine.settings import _settings_from  # noqa: PLC0415  a node does not need these classes

        with self._lock:
            fields = self._engine.settings()
        return _settings_from(fields)

    def funds(self) -> Funds:
        """Return the assets, fees, balances, transfer sources and pending withdrawals."""
        with self._lock:
            payload = self._engine.funds()
        return read_funds(payload)

    def follow_logic(self, version: int) -> list[Event]:
        """Switch to this logic version and clear all `assign` reservations, as a new epoch of the log does. From
        version 9, it cancels the orders that earlier busts have left uncovered, and returns those events.

        Raises `FieldOutOfRangeError` if the version is unknown, or predates a feature in use, such as users,
        tenants, calendars or funds.
        """
        version = checked_int("logic_version", version, (1, LOGIC_VERSION))
        with self._lock:
            if not self._engine.set_logic_version(version):
                raise FieldOutOfRangeError("logic_version", version, "a version that supports the features in use")
            return self._row_events(self._engine.cancel_uncovered_orders())

    def session_opened(self, session: int, user: str) -> None:
        """Record a session's user. Only the first call counts, and it should precede the session's commands. A session
        without a user belongs to the operator, whose name is empty.
        """
        session, name = checked_int("session", session, U32), user_name(user)
        with self._lock:
            self._engine.session_opened(session, name)

    def set_tenant(self, session: int, tenant: str, *, inherits: bool = False) -> bool:
        """Assign a session and its live orders to a tenant: a separate owner within the session's user.

        A tenant's name contains a space. With `inherits`, a new tenant's accounts start at its user's positions. Return
        False if the session belongs to another tenant, the tenant to another user, or the logic version is below 7.
        """
        session, name = checked_int("session", session, U32), tenant_name(tenant)
        with self._lock:
            return self._engine.set_tenant(session, name, inherits)

    def set_listed(self, user: str, *, listed: bool, secret: bytes = bytes(16)) -> bool:
        """Record that a user was added to or removed from the user list; a removed user counts as disabled. Return
        False for the operator, and below logic version 7. `secret` is the 16-byte digest of its key, if known.
        """
        name = user_name(user)
        with self._lock:
            self._engine.bind_user(name, secret)
            return self._engine.set_listed(name, listed)

    def assign(self, user: str, kind: AssignedKind, first: int, last: int) -> bool:
        """Reserve the accounts or self-trade groups `first` to `last` for a user, until the next `follow_logic`. Return
        False if any of them is already assigned, or if the user is the operator.
        """
        kind_code, name = checked_int("kind", kind, U8), user_name(user)
        first, last = checked_int("first", first, U32), checked_int("last", last, U32)
        with self._lock:
            return self._engine.assign(kind_code, first, last, name)

    def skip_ids(self, last: int) -> bool:
        """Make all later order and trade ids greater than `last`, as a restore does. Return False if an id has reached
        `last`, if `last` exceeds 2**61, or if the logic version is below 7.
        """
        last = checked_int("last", last, U64)
        with self._lock:
            return self._engine.skip_ids(last)

    def define_instrument(
        self, instrument: int, symbol: str, *, tick_size: Decimal, lot_size: Decimal, session: int = 0
    ) -> list[Event]:
        """Define an instrument. The event is `InstrumentDefined`, or `Rejected` if the terms are invalid or differ from
        an earlier definition.
        """
        return self.apply(session, Instrument(instrument, symbol, tick_size, lot_size))

    def instrument(self, instrument: int) -> Instrument | None:
        """Return the terms of an instrument, or None if it is not defined."""
        instrument = checked_int("instrument", instrument, U32)
        with self._lock:
            terms = self._engine.instrument(instrument)
        return instrument_of(np.frombuffer(terms, TERMS)[0]) if terms else None

    def apply(self, session: int, command: Command, time_ns: int | None = None) -> list[Event]:
        """Execute one command at `time_ns` (by default the current time of the engine) and return its events in order.
        Raises `FieldOutOfRangeError` if a value does not fit its field.
        """
        if isinstance(command, Instrument):
            session = checked_int("session", session, U32)
            with self._lock:
                self.set_time(time_ns)
                return self._row_events(self._define(session, command))
        if fits_row(command):
            return self._to_events(self.apply_array(command_row(session, command), time_ns=time_ns))
        return self.execute_bytes(session, command_body(command), time_ns)

    def apply_array(
        self,
        commands: NDArray[np.void],
        out: NDArray[np.void] | None = None,
        *,
        time_ns: int | NDArray[np.int64] | NDArray[np.datetime64] | None = None,
    ) -> EventArray:
        """Execute an array of `COMMAND` rows natively at `time_ns` (by default the current time of the engine) and
        return their events as `EVENT` rows.

        `time_ns` may also be an array with one time per row. Work that is due by a row's time (expiries, scheduled
        phases, unfinished tasks) then runs before that row, as on the bus. Its events carry the row's number, and each
        event's `time_ns` is the time at which it happened.

        `out` is a reusable `EVENT` array: if the events fit, the result is a view of its start. Raises `ArrayError` for
        a wrong dtype or shape.
        """
        check_rows("commands", commands, "seriatim.engine.COMMAND", COMMAND)
        commands = np.ascontiguousarray(commands)
        if out is None:
            out = np.empty(len(commands) * 2 + 16, EVENT)
        check_event_buffer(out)
        times_ns = None
        if isinstance(time_ns, Sized):
            times_ns, time_ns = row_times(time_ns, len(commands)), None
        with self._lock:
            self.set_time(time_ns)
            return self._execute_rows(commands, out, times_ns).view(EventArray)

    def execute_bytes(self, session: int, body: bytes, time_ns: int | None = None) -> list[Event]:
        """Execute an SBE-encoded command, with header, as the bus would. Bytes that are not a command produce one
        `Rejected` event.
        """
        session, data = checked_int("session", session, U32), byte_view("a body", body)
        with self._lock:
            self.set_time(time_ns)
            return self._row_events(self._engine.execute(session, data))

    def set_time(self, time_ns: int | None) -> None:
        """Advance the engine's time. None and earlier times are ignored."""
        if time_ns is not None:
            time_ns = checked_int("time_ns", time_ns, I64)
            with self._lock:
                self._engine.set_time(time_ns)

    def tick(self, time_ns: int | None = None) -> list[Event]:
        """Run one bounded slice of due and unfinished work. The bus calls this for each `Tick`."""
        with self._lock:
            self.set_time(time_ns)
            return self._row_events(self._engine.tick())

    @property
    def next_due(self) -> int | None:
        """The earliest time at which a tick has work: −2^63 while a task is unfinished, None if nothing is pending."""
        with self._lock:
            return self._engine.next_due()

    def session_closed(self, session: int, end: int, time_ns: int | None = None) -> list[Event]:
        """Process the end of a session's logon; `end` is a `SessionEnd`."""
        session, end = checked_int("session", session, U32), checked_int("end", end, U8)
        with self._lock:
            self.set_time(time_ns)
            return self._row_events(self._engine.session_closed(session, end))

    def levels(self, instrument: int, side: int, depth: int = 10) -> NDArray[np.void]:
        """Return the best `depth` price levels of one side as a `LEVEL` array, best first. The array is empty for an
        unknown instrument.
        """
        instrument, side = checked_int("instrument", instrument, U32), checked_int("side", side, U8)
        depth = checked_int("depth", depth, (0, LEVELS_MAX))
        with self._lock:
            return np.frombuffer(self._engine.levels(instrument, side, depth), LEVEL)

    def queue(self, instrument: int, side: int, price: int) -> NDArray[np.void]:
        """Return a copy of the orders at `price` (in ticks) as a `QUEUED` array, in priority order."""
        instrument, side = checked_int("instrument", instrument, U32), checked_int("side", side, U8)
        price = checked_int("price", price, I64)
        with self._lock:
            return np.frombuffer(self._engine.queue(instrument, side, price), QUEUED)

    def queue_position(self, session: int, cl_ord_id: int) -> QueuePosition | None:
        """Return an order's position in the queue at its price, or None if it is not live. Takes time proportional to
        the number of orders ahead.
        """
        session, cl_ord_id = checked_int("session", session, U32), checked_int("cl_ord_id", cl_ord_id, U64)
        with self._lock:
            fields = self._engine.queue_position(session, cl_ord_id)
        return None if fields is None else QueuePosition(fields[0], Side(fields[1]), *fields[2:])

    def orders(self, session: int) -> NDArray[np.void]:
        """Return a copy of a session's live orders as a `LIVE_ORDER` array, oldest first. `average_price` is 0, because
        fill prices are only in the events.
        """
        session = checked_int("session", session, U32)
        with self._lock:
            return np.frombuffer(self._engine.orders(session), LIVE_ORDER)

    def indicative(self, instrument: int) -> tuple[int, int, int] | None:
        """Return the indicative auction result: price in ticks, volume in lots, and the surplus of buy over sell lots
        at that price. Return None if the book is not crossed or the instrument is unknown.
        """
        instrument = checked_int("instrument", instrument, U32)
        with self._lock:
            return self._engine.indicative(instrument)

    def measure(self, commands: NDArray[np.void], each_ns: NDArray[np.uint32] | None = None) -> tuple[int, int]:
        """Benchmark: execute `COMMAND` rows, discard the events, and return the nanoseconds and the event count.

        The rows are decoded before timing starts. `each_ns`, as long as `commands`, receives the time of each command,
        including two clock reads. Raises `ArrayError` for unsuitable arrays.
        """
        check_rows("commands", commands, "seriatim.engine.COMMAND", COMMAND)
        if each_ns is not None:
            check_rows("each_ns", each_ns, "uint32", np.dtype(np.uint32))
            if len(each_ns) != len(commands) or not is_output_buffer(each_ns):
                raise ArrayError("each_ns must be contiguous, writable and as long as commands")
        with self._lock:
            return self._engine.measure(np.ascontiguousarray(commands), each_ns)

    def measure_arrays(self, commands: NDArray[np.void], array_length: int, out: NDArray[np.void]) -> int:
        """Benchmark: execute `COMMAND` rows in batches of `array_length` without returning to Python, and return the
        nanoseconds. All events are written to `out`, a reused `EVENT` array.

        Raises `ArrayError` for unsuitable arrays, and `FieldOutOfRangeError` unless `array_length` is a positive
        integer.
        """
        check_rows("commands", commands, "seriatim.engine.COMMAND", COMMAND)
        check_event_buffer(out)
        array_length = checked_int("array_length", array_length, (1, U64[1]))
        with self._lock:
            return self._engine.measure_arrays(np.ascontiguousarray(commands), array_length, out)

    @property
    def outcome_hash(self) -> int:
        """The hash of all events so far, defined in `engine/src/protocol/hash.rs`."""
        with self._lock:
            return self._engine.outcome_hash()

    @property
    def live_orders(self) -> int:
        """Number of live orders."""
        with self._lock:
            return self._engine.live_orders()

    @property
    def last_order_id(self) -> int:
        """The last order id that was assigned or skipped."""
        with self._lock:
            return self._engine.last_order_id()

    def _define(self, session: int, terms: Instrument) -> bytearray:
        symbol = symbol_bytes(terms.symbol).ljust(16, b"\0")
        tick, lot = size_parts("tick_size", terms.tick_size), size_parts("lot_size", terms.lot_size)
        return self._engine.define(session, checked_int("id", terms.id, U32), symbol, tick, lot)

    def _execute_rows(
        self, commands: NDArray[np.void], out: NDArray[np.void], times_ns: NDArray[np.int64] | None
    ) -> NDArray[np.void]:
        chunks: list[NDArray[np.void]] = []
        start = 0
        while True:
            remaining_ns = None if times_ns is None else times_ns[start:]
            executed, written = self._engine.apply(commands[start:], remaining_ns, start, out)
            chunks.append(out[:written])
            start += executed
            if start == len(commands) and written < len(out):
                return chunks[0] if len(chunks) == 1 else np.concatenate(chunks)
            out = np.empty(max(len(out), 1024), EVENT)

    def _row_events(self, rows: bytearray) -> list[Event]:
        return self._to_events(np.frombuffer(rows, EVENT))

    def _to_events(self, rows: NDArray[np.void]) -> list[Event]:
        return events_of(rows, self._terms)

    def _terms(self, instrument: int) -> Instrument:
        terms = self.instrument(instrument)
        assert terms is not None, "instruments are never removed"
        return terms

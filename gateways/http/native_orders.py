"""Bindings to the native order core (`src/trading`), which parses requests, tracks session events and writes
responses.

In the C ABI, `desk` is the `OrderCodec`, `trader` an `OrderTracker`, and `became` a `CommandResult`.
"""

import functools
import json
from collections.abc import Iterator
from enum import IntEnum
from struct import Struct
from typing import NamedTuple

import numpy as np

from seriatim._common.native_results import error_message
from seriatim._native import ffi, lib
from seriatim.gateways.http.errors import HttpError, rejected
from seriatim.schemas import RejectReason

RESULT = Struct("=QQQBBB5x")
"""Layout of `seriatim_became_t`."""
NUMBER_MAX = 2**64 - 1
"""The largest event number or order id."""
RECORD = Struct("=HI")
"""Kind and length of a record, as `http_orders.h` describes them. The kind of an error record is its HTTP status."""
COMMAND, LIST_DIGEST, REJECT_REASON = range(3)

Prepared = bytes | HttpError
"""An order's encoded command, or the error that keeps it from being sent."""


class CommandResult(NamedTuple):
    """The result of a command, taken from its first event."""

    number: int
    """The command number."""
    order_id: int
    cancelled: int
    """Number of orders cancelled, for a mass cancel."""
    kind: int
    outcome: int
    reason: int


_result_of = functools.partial(tuple.__new__, CommandResult)
"""Equivalent of `CommandResult._make` that avoids a Python-level call for each order."""


class AccountQuery(IntEnum):
    """The queries of `OrderTracker.query`."""

    LIVE = 1
    ORDER = 2
    ENTERED = 3
    """An order's state in the response to its entry."""
    EXECUTIONS = 4
    POSITIONS = 5


class Received(IntEnum):
    """The classification of the bytes that a connection has received."""

    OTHER = 0
    ORDER = 1
    INCOMPLETE = 2
    """A prefix of a possible order."""


class OrderHeaders(NamedTuple):
    """The relevant headers of an order request. The order itself stays in the codec."""

    authorization: bytes
    key: bytes | None
    """The Idempotency-Key."""


class OrderCodec:
    """The event loop's native parser and encoder, with the known instruments and the output buffers."""

    def __init__(self) -> None:
        self.native = ffi.gc(lib.seriatim_desk_new(), lib.seriatim_desk_free)
        self.results, self.text = ffi.new("seriatim_became_t **"), ffi.new("uint8_t **")
        """Output pointers of the native calls. `text` points to JSON, to an encoded command or to records."""
        self.length, self.number = ffi.new("size_t *"), ffi.new("uint64_t *")
        self._posted = ffi.new("seriatim_posted_t *")

    def add(self, terms: np.ndarray) -> None:
        """Add the instruments of a TERMS array."""
        lib.seriatim_desk_learn(self.native, ffi.from_buffer("seriatim_instrument_t[]", terms), len(terms))

    def read(self, data: bytes) -> OrderHeaders | Received:
        """Return the headers if these bytes are a plain order request; otherwise their classification."""
        posted = self._posted
        status = lib.seriatim_desk_read(self.native, data, len(data), posted)
        if status != Received.ORDER:
            return Received.INCOMPLETE if status == Received.INCOMPLETE else Received.OTHER
        authorization = ffi.buffer(posted.authorization, posted.authorization_length)[:]
        key = ffi.buffer(posted.key, posted.key_length)[:] if posted.key else None
        return OrderHeaders(authorization, key)

    def output(self, result: int) -> bytes | None:
        """Return the bytes of the native call that returned `result`. They are empty if the call found nothing; None
        means that an instrument is not known yet.
        """
        if result == 1:
            return ffi.buffer(self.text[0], self.length[0])[:]
        if result < 0:
            raise RuntimeError(error_message())
        return None if result else b""


class OrderTracker:
    """An owner's orders, executions and positions."""

    def __init__(self, codec: OrderCodec) -> None:
        self._codec, self._native = codec, ffi.gc(lib.seriatim_trader_new(), lib.seriatim_trader_free)

    def replay(self, rows: memoryview, commands: memoryview) -> None:
        """Replay past EVENT rows and their commands. Safe in any thread while no other uses this tracker."""
        events, command_bytes = ffi.from_buffer("seriatim_event_row_t[]", rows), ffi.from_buffer("uint8_t[]", commands)
        lib.seriatim_trader_recall(self._native, events, len(events), command_bytes, len(command_bytes))

    def posted_command(self) -> bytes:
        """Encode the order that the codec has recognized last."""
        codec = self._codec
        length = lib.seriatim_desk_command(codec.native, self._native, codec.text)
        return ffi.buffer(codec.text[0], length)[:]

    def new_orders(self, body: bytes, key: bytes | None) -> tuple[bytes, list[Prepared]]:
        """Parse the body of POST /orders. Return the digest of a list (empty for a single order) and each order. An
        invalid body yields one HttpError and no digest.
        """
        codec, key_arguments = self._codec, (ffi.NULL, 0) if key is None else (key, len(key))
        result = lib.seriatim_desk_new_orders(
            codec.native, self._native, body, len(body), *key_arguments, codec.text, codec.length
        )
        records = list(_records(codec.output(result) or b""))
        digest = records.pop(0)[1] if records[0][0] == LIST_DIGEST else b""
        return digest, [_prepared(*record) for record in records]

    def change(self, order_id: int, body: bytes | None, logic_version: int) -> bytes | None:
        """Encode the replace that the body of a PATCH requests, or the cancel if there is no body. Return None if the
        codec does not know the order's instrument yet. Raises HttpError.
        """
        codec, body_arguments = self._codec, (ffi.NULL, 0) if body is None else (body, len(body))
        result = lib.seriatim_desk_change_order(
            codec.native, self._native, order_id, logic_version, *body_arguments, codec.text, codec.length
        )
        if (record := codec.output(result)) is None:
            return None
        if isinstance(command := _prepared(*next(_records(record))), HttpError):
            raise command
        return command

    def without_client_order_id(self, command: bytes, key: str) -> bytes:
        """Convert an order's command to the encoding of gateways that predate client order ids."""
        codec, name = self._codec, key.encode()
        result = lib.seriatim_desk_legacy_form(
            codec.native, command, len(command), name, len(name), codec.text, codec.length
        )
        return codec.output(result) or b""

    def record_command(self, number: int, command: bytes) -> None:
        """Record the client order id of the command sent with this number."""
        lib.seriatim_trader_expect(self._native, number, command, len(command))

    def on_events(self, events: np.ndarray) -> list[CommandResult] | None:
        """Apply events and return the results of the commands that they complete, or None if events were missed."""
        codec = self._codec
        rows = ffi.from_buffer("seriatim_event_row_t[]", events)
        if not lib.seriatim_trader_hear(self._native, rows, len(events), codec.native, codec.results, codec.length):
            return None
        results = ffi.buffer(codec.results[0], codec.length[0] * RESULT.size)
        return list(map(_result_of, RESULT.iter_unpack(results)))

    def query(self, query: AccountQuery, number: int = 0) -> bytes | None:
        """Return the JSON response. It is empty if the order is unknown or the executions are no longer retained, and
        None if the codec does not know an instrument yet. `number` is an order id, or an event number for EXECUTIONS.
        """
        codec = self._codec
        status = lib.seriatim_trader_tell(self._native, codec.native, query, number, codec.text, codec.length)
        return codec.output(status)

    def snapshot(self, after: int | None) -> bytes | None:
        """Return the live orders, and the executions after event `after` if given, as one message per line."""
        codec, after_pointer = self._codec, ffi.NULL if after is None else ffi.new("uint64_t *", after)
        status = lib.seriatim_trader_tell_everything(
            self._native, codec.native, after_pointer, codec.text, codec.length
        )
        return codec.output(status)

    def changes(self, after: int) -> tuple[int, bytes | None]:
        """Return the last event covered and the changes after event `after`. The number is `after` itself if those
        events are no longer retained.
        """
        codec = self._codec
        codec.number[0] = after
        status = lib.seriatim_trader_tell_changes(self._native, codec.native, codec.number, codec.text, codec.length)
        return codec.number[0], codec.output(status)

    @property
    def last_event(self) -> int:
        """The number of the last event."""
        return lib.seriatim_trader_last_event(self._native)


def _records(text: bytes) -> Iterator[tuple[int, bytes]]:
    end = 0
    while end < len(text):
        kind, length = RECORD.unpack_from(text, end)
        end += RECORD.size + length
        yield kind, text[end - length : end]


def _prepared(kind: int, content: bytes) -> Prepared:
    if kind == COMMAND:
        return content
    if kind == REJECT_REASON:
        return rejected(RejectReason(content[0]))
    problem = json.loads(content)
    return HttpError(kind, problem["error"], problem["message"])

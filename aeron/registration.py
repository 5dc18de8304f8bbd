"""Registration of a client's publications, subscriptions, counters and destinations with its driver."""

import time
from collections import deque
from collections.abc import Callable, Iterator, Sequence
from functools import partial
from typing import Any

from seriatim.aeron._gate import Gate
from seriatim.aeron._library import ffi, lib
from seriatim.aeron.channel import Channel
from seriatim.aeron.errors import (
    AeronError,
    ClosedError,
    ConfigurationError,
    DriverTimeoutError,
    RegistrationError,
    StorageSpaceError,
    TemporarilyUnavailableError,
    check,
    last_error,
)

_CHANNEL_BYTES_MAX = 4095
_COUNTERS_IN_FLIGHT_MAX = 256
"""The conductor's queue holds about 1,000 commands, and a failure adds a cancellation for each pending one."""
_BACKOFF_MIN_S, _BACKOFF_MAX_S = 50e-6, 1e-3


class Registrar:
    """Registers resources with the driver on behalf of the client that `gate` guards. `close_error` returns that
    client's fatal error, if any.

    Raises :class:`RegistrationError` if the driver refuses, and :class:`DriverTimeoutError` if it does not respond
    within `timeout_s`.
    """

    def __init__(
        self, gate: Gate, *, timeout_s: float, invoker: bool, close_error: Callable[[], AeronError | None]
    ) -> None:
        self._gate = gate
        self._timeout_s = timeout_s
        self._invoker = invoker
        self._close_error = close_error

    def add(self, resource_type: str, channel: str | Channel, stream_id: int, *handlers: Any) -> Any:
        """Register a publication or subscription and wait for it; the caller holds the gate."""
        uri = _channel_bytes(channel)
        if not -(2**31) <= stream_id < 2**31:
            raise ConfigurationError(f"a stream id must fit in 32 bits, got {stream_id}")
        context = f"{resource_type.replace('_', ' ')} {channel} stream {stream_id}"
        deadline_s = time.monotonic() + self._timeout_s
        while True:
            try:
                return self._add(resource_type, context, uri, stream_id, *handlers)
            except TemporarilyUnavailableError:
                # The driver is still closing the socket of the channel's previous user, perhaps a killed process.
                if time.monotonic() > deadline_s:
                    raise
                self._pause(_BACKOFF_MAX_S)

    def _add(self, resource_type: str, context: str, *arguments: Any) -> Any:
        poll = getattr(lib, f"aeron_async_add_{resource_type}_poll")
        cancel = getattr(lib, f"aeron_async_add_{resource_type}_cancel")
        pending = ffi.new(f"aeron_async_add_{resource_type}_t **")
        created = ffi.new(f"aeron_{resource_type}_t **")
        client = self._gate.resource
        if getattr(lib, f"aeron_async_add_{resource_type}")(pending, client, *arguments) < 0:
            raise self._close_error() or last_error(context)
        self._wait(lambda: poll(created, pending[0]), lambda: cancel(client, pending[0]), context)
        return created[0]

    def add_counters(self, type_id: int, labels: Sequence[bytes], key: bytes) -> Iterator[Any]:
        """Register counters and wait for them, many per round trip; the caller holds the gate."""
        for start in range(0, len(labels), _COUNTERS_IN_FLIGHT_MAX):
            yield from self._add_counter_batch(type_id, labels[start : start + _COUNTERS_IN_FLIGHT_MAX], key)

    def _add_counter_batch(self, type_id: int, labels: Sequence[bytes], key: bytes) -> Iterator[Any]:
        client = self._gate.resource
        in_flight: deque[tuple[str, Any]] = deque()
        try:
            for label in labels:
                context, pending = (
                    f"counter {label.decode(errors='replace')!r}",
                    ffi.new("aeron_async_add_counter_t **"),
                )
                check(lib.aeron_async_add_counter(pending, client, type_id, key, len(key), label, len(label)), context)
                in_flight.append((context, pending[0]))
            created = ffi.new("aeron_counter_t **")
            while in_flight:
                context, pending = in_flight.popleft()
                self._wait(
                    partial(lib.aeron_async_add_counter_poll, created, pending),
                    partial(lib.aeron_async_add_counter_cancel, client, pending),
                    context,
                )
                yield created[0]
        finally:
            for _, pending in in_flight:
                lib.aeron_async_add_counter_cancel(client, pending)

    def change_destination(self, resource_type: str, gate: Gate, change: str, channel: str | Channel) -> None:
        """Add or remove a destination of a publication or subscription."""
        uri = _channel_bytes(channel)
        context = f"{change} destination {channel} of {gate.name}"
        pending = ffi.new("aeron_async_destination_t **")
        poll = getattr(lib, f"aeron_{resource_type}_async_destination_poll")
        with self._gate as client, gate as resource:
            if getattr(lib, f"aeron_{resource_type}_async_{change}_destination")(pending, client, resource, uri) < 0:
                raise self._close_error() or last_error(context)
            self._wait(lambda: poll(pending[0]), None, context)

    def _wait(self, poll: Callable[[], int], cancel: Callable[[], object] | None, context: str) -> None:
        """Poll a registration until the driver has responded; the caller holds the gate."""
        client = self._gate.resource
        deadline_s = time.monotonic() + self._timeout_s
        pause_s = _BACKOFF_MIN_S
        is_pending = True
        try:
            while True:
                result = poll()
                is_pending = result == 0
                if result > 0:
                    return
                if result < 0:
                    raise _registration_error(context)
                if lib.aeron_is_closed(client):
                    # The conductor has stopped: it will neither respond nor process a cancellation.
                    is_pending = False
                    raise self._close_error() or ClosedError(f"{self._gate.name} is closed")
                if time.monotonic() > deadline_s:
                    raise DriverTimeoutError(f"{context}: no response within {self._timeout_s:g} s")
                self._pause(pause_s)
                pause_s = min(2 * pause_s, _BACKOFF_MAX_S)
        except BaseException:
            # Cancel a registration that was abandoned, for example by an interrupt.
            if is_pending and cancel is not None:
                cancel()
            raise

    def _pause(self, pause_s: float) -> None:
        lib.seriatim_wake_conductor(self._gate.pointer)
        if self._invoker:
            lib.aeron_main_do_work(self._gate.resource)
        else:
            time.sleep(pause_s)


def _channel_bytes(channel: str | Channel) -> bytes:
    """Encode a channel for Aeron; raises :class:`ConfigurationError` if C would truncate it."""
    uri = str(channel).encode()
    if not uri or b"\0" in uri or len(uri) > _CHANNEL_BYTES_MAX:
        raise ConfigurationError(
            f"a channel must be 1 to {_CHANNEL_BYTES_MAX} bytes long and contain no NUL: {str(channel)[:80]!r}"
        )
    return uri


def _registration_error(context: str) -> AeronError:
    """The exception for a refused registration. An errno from the driver also becomes a `RegistrationError`."""
    error = last_error(context)
    if isinstance(error, StorageSpaceError):
        return StorageSpaceError(
            f"{context}: the media driver's directory has no space for it. Close a stream that is not needed, or give "
            "the directory more memory (a container's /dev/shm grows with --shm-size)",
            error.code,
        )
    if isinstance(error, RegistrationError | DriverTimeoutError):
        return error
    return RegistrationError(str(error), error.code)

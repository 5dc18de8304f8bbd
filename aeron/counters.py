"""Counters: numbers in shared memory that any process can read while their owner writes them."""

import bisect
import weakref
from collections.abc import Callable, Iterator, Sequence
from contextlib import AbstractContextManager, contextmanager, nullcontext
from dataclasses import dataclass
from enum import IntEnum
from functools import cache
from typing import Any

from seriatim._common.deferred import np
from seriatim.aeron._gate import Gate
from seriatim.aeron._library import ffi, lib
from seriatim.aeron._resource import ClientResource

KEY_BYTES_MAX = 112
LABEL_BYTES_MAX = 380
_LOAD, _STORE, _FETCH_ADD = range(3)  # the operations of `seriatim_counter_apply`


@cache
def _layouts() -> "tuple[np.dtype, np.dtype]":
    """The layouts of aeron_counter_metadata_descriptor_t and aeron_counter_value_descriptor_t."""
    metadata = np.dtype(
        [
            ("state", "<i4"),
            ("type_id", "<i4"),
            ("free_for_reuse_deadline_ms", "<i8"),
            ("key", "u1", (KEY_BYTES_MAX,)),
            ("label_length", "<i4"),
            ("label", "u1", (LABEL_BYTES_MAX,)),
        ]
    )
    value = np.dtype(
        {
            "names": ["value", "registration_id", "owner_id", "reference_id"],
            "formats": ["<i8"] * 4,
            "offsets": [0, 8, 16, 24],
            "itemsize": 128,
        }
    )
    return metadata, value


class CounterState(IntEnum):
    """The state of a counter's slot."""

    RECLAIMED = -1
    UNUSED = 0
    ALLOCATED = 1


@dataclass(frozen=True)
class CounterInfo:
    """A copy of one counter at the time of reading."""

    id: int
    type_id: int
    value: int
    state: CounterState
    label: str
    key: bytes
    registration_id: int
    owner_id: int
    reference_id: int


class CountersReader:
    """A reader of all of a driver's counters. Each read copies, so nothing dangles when the driver or client goes
    away.
    """

    def __init__(
        self, reader: Callable[[], Any], guard: Callable[[], AbstractContextManager[Any]] = nullcontext
    ) -> None:
        self._reader = reader
        self._guard = guard

    @contextmanager
    def _table(self) -> "Iterator[tuple[np.ndarray, np.ndarray]]":
        """Metadata and values of all slots, as views of Aeron's memory. Callers must copy what they keep."""
        with self._guard():
            metadata, value = _layouts()
            buffers = ffi.new("aeron_counters_reader_buffers_t *")
            lib.aeron_counters_reader_get_buffers(self._reader(), buffers)
            yield (
                np.frombuffer(ffi.buffer(buffers.metadata, buffers.metadata_length), metadata),
                np.frombuffer(ffi.buffer(buffers.values, buffers.values_length), value),
            )

    @contextmanager
    def _slots(self) -> "Iterator[tuple[np.ndarray, np.ndarray]]":
        """Metadata and values of all slots that were ever used. Slots are allocated in order and never become
        unused.
        """
        with self._table() as (metadata, values):
            state = metadata["state"]
            end = bisect.bisect_left(range(len(state)), True, key=lambda slot: state[slot] == CounterState.UNUSED)
            yield metadata[:end], values[:end]

    def __iter__(self) -> Iterator[CounterInfo]:
        """The allocated counters, by id."""
        return iter(self.find())

    def __getitem__(self, counter_id: int) -> CounterInfo:
        """A slot, allocated or reclaimed; raises :class:`KeyError` when it was never used."""
        with self._slots() as (metadata, values):
            if not 0 <= counter_id < len(metadata):
                raise KeyError(counter_id)
            return _info(counter_id, metadata[counter_id].copy(), values[counter_id].copy())

    def value(self, counter_id: int) -> int:
        """The value of one counter."""
        return self[counter_id].value

    def values(self, counter_ids: Sequence[int]) -> list[int]:
        """The values of several slots, whatever their state. This is the fast way to poll counters found earlier."""
        with self._table() as (_, values):
            return values["value"][list(counter_ids)].tolist()

    def find(self, type_id: int | None = None, registration_id: int | None = None) -> list[CounterInfo]:
        """The allocated counters with this type and registration."""
        with self._slots() as (metadata, values):
            selected = metadata["state"] == CounterState.ALLOCATED
            if type_id is not None:
                selected &= metadata["type_id"] == type_id
            if registration_id is not None:
                selected &= values["registration_id"] == registration_id
            ids = np.flatnonzero(selected)
            copies = metadata[ids], values[ids]
        return [_info(*row) for row in zip(ids.tolist(), *copies, strict=True)]


def _info(counter_id: int, metadata: Any, values: Any) -> CounterInfo:
    length = min(max(int(metadata["label_length"]), 0), LABEL_BYTES_MAX)
    return CounterInfo(
        id=counter_id,
        type_id=int(metadata["type_id"]),
        value=int(values["value"]),
        state=CounterState(int(metadata["state"])),
        label=metadata["label"][:length].tobytes().decode(errors="replace"),
        key=metadata["key"].tobytes(),
        registration_id=int(values["registration_id"]),
        owner_id=int(values["owner_id"]),
        reference_id=int(values["reference_id"]),
    )


class Counter(ClientResource):
    """A counter created by :meth:`Aeron.add_counter`. It lives as long as this object and its client."""

    def __init__(self, gate: Gate, children: "weakref.WeakSet[Any]") -> None:
        self._gate = gate
        with gate as counter:
            constants = ffi.new("aeron_counter_constants_t *")
            lib.aeron_counter_constants(counter, constants)
        self._registration_id: int = constants.registration_id
        self._id: int = constants.counter_id
        children.add(self)

    @property
    def id(self) -> int:
        """The counter's id in the driver."""
        return self._id

    @property
    def registration_id(self) -> int:
        """The id of its registration with the driver."""
        return self._registration_id

    @property
    def address(self) -> int:
        """Address of the 64-bit value, for native code; valid until :meth:`close`."""
        with self._gate as counter:
            return int(ffi.cast("uintptr_t", lib.aeron_counter_addr(counter)))

    def _apply(self, operation: int, value: int) -> int:
        """Run an atomic operation on the counter's value."""
        cell = ffi.new("int64_t *", value)
        result = lib.seriatim_counter_apply(self._gate.pointer, operation, cell)
        if result < 0:
            raise self._gate.refusal(result)
        return cell[0]

    @property
    def value(self) -> int:
        """The value. Assignment stores it with release ordering."""
        return self._apply(_LOAD, 0)

    @value.setter
    def value(self, value: int) -> None:
        self._apply(_STORE, value)

    def add(self, delta: int = 1) -> int:
        """Add atomically, and return the previous value."""
        return self._apply(_FETCH_ADD, delta)

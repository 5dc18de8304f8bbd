"""A replica that also encodes the public messages of each block as packets, natively and many per call."""

from collections.abc import Iterable
from dataclasses import dataclass
from typing import Any, Self

import numpy as np

from seriatim._common.native_results import take_bytes
from seriatim._native import ffi, lib
from seriatim.errors import check
from seriatim.marketdata.settings import feed_of
from seriatim.sequencer.replica import Replica, Skip


@dataclass(frozen=True, slots=True)
class Packets:
    """Packets in one buffer. The arrays are views, valid until the next call on their producer; `copy` keeps them."""

    data: np.ndarray
    """The bytes of all packets (uint8). Each starts at a multiple of 8."""
    offsets: np.ndarray
    lengths: np.ndarray
    first_number: int
    """The number of the first message."""
    next_number: int
    """The number after that of the last message."""

    def __len__(self) -> int:
        return len(self.offsets)

    @classmethod
    def of(cls, message: bytes) -> "Packets":
        """Wrap one message that has no number."""
        return cls(np.frombuffer(message, np.uint8), np.zeros(1, np.int64), np.array([len(message)]), 0, 0)

    def copy(self, begin: int = 0) -> "Packets":
        """Return a copy of the packets from index `begin` on."""
        return Packets(
            self.data.copy(), self.offsets[begin:].copy(), self.lengths[begin:].copy(), self.first_number,
            self.next_number,
        )  # fmt: skip

    def after(self, begin: int) -> "Packets":
        """Return a view of the packets from index `begin` on."""
        return Packets(self.data, self.offsets[begin:], self.lengths[begin:], self.first_number, self.next_number)


class MarketReplica(Replica):
    """A replica that also produces the public packets of each block. `feed` is the id by which receivers distinguish
    one journal's packets from another's.
    """

    def __init__(self, feed: int, skips: Iterable[Skip] = ()) -> None:
        super().__init__(skips)
        self._adopt_market(lib.seriatim_market_new(feed))

    def _adopt_market(self, market: Any) -> None:
        self._market = ffi.gc(market, lib.seriatim_market_free)
        self._output = ffi.new("seriatim_packets_t *")
        lib.seriatim_market_heartbeat(self._market, self._output)
        self.next_number = self._output.next_number
        """The number of the next public message."""

    @classmethod
    def load(cls, snapshot: bytes | memoryview, cluster_id: bytes, skips: Iterable[Skip] = ()) -> Self:
        """Restore the state that `save` returned. Message numbers continue from there. Raises SnapshotRefused."""
        market, replica = ffi.new("seriatim_market_t **"), ffi.new("seriatim_replica_t **")
        with ffi.from_buffer(snapshot) as data, ffi.from_buffer(cluster_id) as cluster:
            check(lib.seriatim_market_load(data, len(data), cluster, feed_of(cluster_id), market, replica))
        loaded = cls.__new__(cls)
        loaded._adopt(replica[0], skips)
        loaded._adopt_market(market[0])
        return loaded

    def save(self, cluster_id: bytes) -> bytes:
        """Serialize the state after the last block."""
        handle = ffi.new("seriatim_bytes_t **")
        with ffi.from_buffer(cluster_id) as cluster:
            check(lib.seriatim_market_save(self._market, self._native, cluster, handle))
        return take_bytes(handle[0])

    def tell(self, block: bytes | memoryview) -> Packets:
        """Execute the next block of the log, or several consecutive ones, and return their public packets. Raises the
        same errors as `apply`.
        """
        with ffi.from_buffer(block) as data:
            check(lib.seriatim_market_apply(self._market, self._native, data, len(data), self._output))
        self.next_number = self._output.next_number
        return self._packets()

    def heartbeat(self) -> Packets:
        """Return a packet without messages, which announces the next number."""
        lib.seriatim_market_heartbeat(self._market, self._output)
        return self._packets()

    @property
    def listed(self) -> int:
        """The number of listed instruments."""
        return lib.seriatim_market_listed(self._market)

    def snapshot(self, place: int) -> Packets:
        """Return a snapshot of the instrument at index `place` of the list; no packets if that is beyond its end."""
        if not check(lib.seriatim_market_snapshot(self._market, place, self._output)):
            empty = np.zeros(0, np.int64)
            return Packets(np.zeros(0, np.uint8), empty, empty, self.next_number, self.next_number)
        return self._packets()

    def place_of(self, instrument: int) -> int | None:
        """Return an instrument's index in the list, or None if it is not listed."""
        index = lib.seriatim_market_place(self._market, instrument)
        return index if index >= 0 else None

    def _packets(self) -> Packets:
        output = self._output
        return Packets(
            _array(output.bytes, output.length, np.uint8),
            _array(output.offsets, output.count, np.int64),
            _array(output.lengths, output.count, np.int64),
            output.first_number,
            output.next_number,
        )


def find_packets(data: np.ndarray, from_number: int, to_number: int) -> Packets:
    """Find, among consecutive packets, those with messages from `from_number` up to but excluding `to_number`."""
    capacity = len(data) // 32 + 1  # a packet has at least 32 bytes
    offsets, lengths = np.zeros(capacity, np.int64), np.zeros(capacity, np.int64)
    count = lib.seriatim_market_find(
        ffi.from_buffer("uint8_t[]", data), len(data), from_number, to_number,
        ffi.from_buffer("int64_t[]", offsets), ffi.from_buffer("int64_t[]", lengths), capacity,
    )  # fmt: skip
    return Packets(data, offsets[:count], lengths[:count], from_number, to_number)


def _array(pointer: Any, count: int, dtype: Any) -> np.ndarray:
    size = np.dtype(dtype).itemsize
    return np.frombuffer(ffi.buffer(pointer, count * size), dtype) if count else np.zeros(0, dtype)

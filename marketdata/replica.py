"""A replica that also encodes the public messages of each block as packets, in native code."""

from collections.abc import Iterable
from dataclasses import dataclass
from typing import Self

import numpy as np

from seriatim._aliases import with_member_aliases
from seriatim._core import marketdata as core
from seriatim.marketdata.settings import feed_of
from seriatim.schemas import MarketPacket
from seriatim.sequencer.replica import Replica, Skip


@dataclass(frozen=True, slots=True)
class Packets:
    """Packets in one buffer."""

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


@with_member_aliases
class MarketReplica(Replica):
    """A replica that also produces the public packets of each block. `feed` is the id by which receivers distinguish
    one journal's packets from another's.
    """

    def __init__(self, feed: int, skips: Iterable[Skip] = ()) -> None:
        super().__init__(skips)
        self._market = core.Market(feed)

    @property
    def next_number(self) -> int:
        """The number of the next public message."""
        return self._market.next_number

    @property
    def feed(self) -> int:
        """The feed id."""
        return MarketPacket.wrap(self.heartbeat().data.tobytes()).feed

    @classmethod
    def load(cls, snapshot: bytes | memoryview, cluster_id: bytes, skips: Iterable[Skip] = ()) -> Self:
        """Restore the state that `save` returned. Message numbers continue from there. Raises SnapshotRefused."""
        market, replica = core.Market.load(snapshot, cluster_id, feed_of(cluster_id))
        loaded = cls.adopt(replica, skips)
        loaded._market = market
        return loaded

    @classmethod
    def continuing(cls, replica: Replica, feed: int) -> Self:
        """Take over a plain replica. The books and last prices come from its engine. The other statistics and the
        bars start empty, and message numbers start at 1.
        """
        loaded = cls.adopt(replica.release())
        loaded._market = core.Market.from_replica(loaded._native, feed)
        return loaded

    def begin_feed(self, time_ns: int) -> None:
        """Change the feed id, and skip ahead to the message number `time_ns // 1000`."""
        self._market.begin_feed(time_ns)

    def begin_feed_per_generation(self) -> None:
        """From now on, begin a new feed wherever the log was restored from a backup."""
        self._market.begin_feed_per_generation()

    def price_history(self) -> bytes:
        """Serialize the bars and the bustable trades, for gateways."""
        return self._market.history()

    def save(self, cluster_id: bytes) -> bytes:
        """Serialize the state after the last block."""
        return self._market.save(self._native, cluster_id)

    @property
    def _attachment(self) -> core.Market:
        return self._market

    def apply_with_packets(self, block: bytes | memoryview) -> Packets:
        """Execute the next block of the log, or several consecutive ones, and return their public packets. Raises the
        same errors as `apply`.
        """
        self._update_skips(self)
        first_number = self.next_number
        return _packets(*self._market.apply(self._native, block), first_number, self.next_number)

    def heartbeat(self) -> Packets:
        """Return a packet without messages, which announces the next number."""
        return _packets(*self._market.heartbeat(), self.next_number, self.next_number)

    @property
    def listed(self) -> int:
        """The number of listed instruments."""
        return self._market.listed

    def snapshot(self, place: int) -> Packets:
        """Return a snapshot of the instrument at index `place` of the list; no packets if that is beyond its end."""
        return _packets(*self._market.snapshot(place), self.next_number, self.next_number)

    def index_of(self, instrument: int) -> int | None:
        """Return an instrument's index in the list, or None if it is not listed."""
        return self._market.index_of(instrument)


def find_packets(data: np.ndarray, from_number: int, to_number: int) -> Packets:
    """Find, among consecutive packets, those with messages from `from_number` up to but excluding `to_number`."""
    return _packets(data, core.find_packets(data, from_number, to_number), from_number, to_number)


def _packets(
    data: bytearray | np.ndarray, bounds: tuple[bytearray, bytearray], first_number: int, next_number: int
) -> Packets:
    offsets, lengths = np.frombuffer(bounds[0], np.int64), np.frombuffer(bounds[1], np.int64)
    return Packets(np.frombuffer(data, np.uint8), offsets, lengths, first_number, next_number)

from collections.abc import Callable
from typing import Literal, Self, TypeAlias, TypedDict, final, type_check_only

import numpy as np
from typing_extensions import Buffer

from seriatim._core.replica import Replica
from seriatim._core.waiter import Waiter

__all__ = ["Books", "Market", "Reader", "find_packets"]

_Bounds: TypeAlias = tuple[bytearray, bytearray]
"""The memory of two int64 arrays: the offsets and the lengths of packets."""
_Channels: TypeAlias = tuple[str, str | None, str | None]
"""The channels of a line: those of the feed, of the requests and of the responses."""
_Take: TypeAlias = Callable[[bytearray, bytearray, bytearray, int], None]
"""Applies packets in a reader's place. It gets the data, the bounds, and the source."""

@type_check_only
class _State(TypedDict):
    next_number: int
    seq: int
    time_ns: int
    gap: tuple[int, int] | None
    is_current: bool
    is_exact: bool
    is_consistent: bool
    listed: int
    orders: int
    counts: list[tuple[str, int]]

@type_check_only
class _Day(TypedDict):
    open: int | None
    high: int | None
    low: int | None
    last: int | None
    volume: int
    trades: int
    phase: int
    indication: tuple[int, int, int] | None

@final
class Reader:
    """A receiver's feed reader over Aeron. `seriatim.marketdata.Receiver` documents the properties."""

    def __new__(cls, books: Books, aeron_dir: str, gap_max: int | None) -> Self: ...
    def connect(self, channels: list[_Channels], waiter: Waiter) -> None:
        """Block until the first lines are open. `waiter` becomes the descriptor. Raises ConfigError."""
    def set_channels(self, channels: list[_Channels]) -> None: ...
    def poll(
        self, take: _Take | None, announces: bool
    ) -> list[tuple[Literal["skipped", "driver lost", "driver found"], str, str]] | None:
        """Apply the received packets. If it `announces`, the descriptor is unreadable until the next packet. Return the
        notices, if any, with the channel and the reason of a skipped publisher. Raises FeedChanged.
        """
    def arm(self) -> None:
        """After a poll that announces: make the descriptor readable when the next is due."""
    def wait(self, timeout_s: float) -> None:
        """After a poll that announces: block until the next is due, or a signal arrives."""
    def poll_history(self) -> bytearray | None: ...
    def end_history(self) -> None: ...
    def close(self) -> None: ...
    def lines(self) -> list[tuple[int, int, bool, int]]:
        """For each open line: its index, its publisher's next number, whether it is evicted, and the number of request
        streams that it has had.
        """
    @property
    def requests_sent(self) -> int: ...
    @property
    def live_publishers(self) -> int: ...
    @property
    def is_silent(self) -> bool: ...
    @property
    def lag_s(self) -> float: ...
    @property
    def is_current(self) -> bool: ...
    def explain(self, channels: str) -> str:
        """Return the reason why the books are not current."""

@final
class Books:
    """The native part of `seriatim.marketdata.Books`, which documents the methods that they share."""

    def __new__(cls) -> Self: ...
    def take(self, packets: tuple[np.ndarray, np.ndarray, np.ndarray], source: int) -> None:
        """Apply `packets`: data, int64 offsets and int64 lengths. Raises ValueError unless all lie within the data."""
    def measure(self, packets: tuple[np.ndarray, np.ndarray, np.ndarray]) -> int:
        """Like `take`, but discard the updates and return the nanoseconds taken."""
    def updates(self) -> bytearray: ...
    def gaps(self, count_max: int) -> list[tuple[int, int]]: ...
    def skip_gap(self) -> None: ...
    def enable_arbitration(self) -> None:
        """Expect packets from several publishers, any of which may lag or carry another feed."""

    def enable_stepping(self) -> None: ...
    def step(self) -> bool: ...
    def state(self) -> _State: ...
    @property
    def is_all_current(self) -> bool: ...
    def is_current(self, instrument: int) -> bool: ...
    @property
    def feed(self) -> int | None:
        """The id of the feed being followed; None before the first packet."""
    @property
    def received(self) -> tuple[int, int]:
        """The numbers of packets from this feed and from others."""
    @property
    def ended_request(self) -> tuple[int, int]:
        """The correlation id and the reason of the last request that has ended; zeros if none has."""
    def find(self, symbol: str) -> int | None: ...
    def current(self, instrument: int) -> int | None: ...
    def instruments(self) -> list[int]: ...
    def levels(self, instrument: int, side: int, depth: int) -> bytearray: ...
    def orders(self, instrument: int, side: int) -> bytearray: ...
    def statistics(self, instrument: int) -> _Day | None: ...
    def terms(self, instrument: int) -> tuple[str, tuple[int, int], tuple[int, int]] | None:
        """The symbol, and the mantissa and exponent of the tick size and of the lot size."""

@final
class Market:
    """The native part of `seriatim.marketdata.MarketReplica`."""

    def __new__(cls, feed: int) -> Self: ...
    @staticmethod
    def from_replica(replica: Replica, feed: int) -> Market: ...
    def begin_feed_per_generation(self) -> None: ...
    def begin_feed(self, time_ns: int) -> None: ...
    def history(self) -> bytes: ...
    @staticmethod
    def load(snapshot: Buffer, cluster_id: bytes, feed: int) -> tuple[Market, Replica]: ...
    def save(self, replica: Replica, cluster_id: bytes) -> bytes: ...
    def apply(self, replica: Replica, blocks: Buffer) -> tuple[bytearray, _Bounds]: ...
    def heartbeat(self) -> tuple[bytearray, _Bounds]: ...
    def snapshot(self, index: int) -> tuple[bytearray, _Bounds]: ...
    @property
    def next_number(self) -> int: ...
    @property
    def listed(self) -> int: ...
    def index_of(self, instrument: int) -> int | None: ...

def find_packets(data: np.ndarray, from_number: int, to_number: int) -> _Bounds:
    """Locate, among consecutive packets, those with messages from `from_number` up to but excluding `to_number`."""

from typing import Self, TypeAlias, TypedDict, final, type_check_only

import numpy as np
from typing_extensions import Buffer

from seriatim._core.replica import Replica

__all__ = ["Books", "LineReader", "Market", "close_on_loss", "find_packets", "poll_current"]

_Bounds: TypeAlias = tuple[bytearray, bytearray]
"""The memory of two int64 arrays: the offsets and the lengths of packets."""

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
class LineReader:
    """The pollers of a receiver's line, by address, and the position of its publisher. The pollers must outlive it."""

    def __new__(cls, messages: int) -> Self: ...
    def set_messages(self, poller: int) -> None: ...
    def set_responses(self, poller: int | None) -> None: ...
    def set_snapshots(self, poller: int | None) -> None: ...
    def add_session(self, session_id: int) -> bool:
        """Let `poll_current` apply this Aeron session's packets. Return True if the session is new."""
    def note(self, packets: tuple[np.ndarray, np.ndarray, np.ndarray], books: Books, now: float) -> None:
        """Take the position and the lag from packets that the caller has applied to `books` itself."""
    def note_empty(self) -> None:
        """Record that the caller has found no more packets."""
    @property
    def next_number(self) -> int: ...
    @property
    def received_at(self) -> float: ...

def close_on_loss(gate_address: int) -> None:
    """Make a subscription close itself when it has lost its last image. That needs neither a poll nor the GIL."""

def poll_current(books: Books, lines: list[LineReader], now: float) -> tuple[int, int] | None:
    """Apply the lines' public messages, drop their snapshots, and return `books.received`. Return None if the books are
    not current afterwards, or a stream has anything else, which is left for the caller to poll.
    """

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
    def require_proof(self) -> None:
        """Count the last message as missing, so that a new publisher must repeat it before more is applied."""

    def enable_arbitration(self) -> None:
        """Expect packets from several publishers, any of which may lag or carry another feed."""

    def enable_stepping(self) -> None: ...
    def step(self) -> bool: ...
    def set_drain_budget(self, packets: int | None) -> None: ...
    def drain(self) -> bool:
        """Apply buffered packets within the budget. Return True if that is used up."""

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
    def lag_s(self) -> float:
        """The lag of the position, by the packets that lines have noted; infinite if it is unknown."""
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

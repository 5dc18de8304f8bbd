"""Order books built natively from public packets: a receiver's state, without the network."""

from collections.abc import Callable
from dataclasses import dataclass
from decimal import Decimal

import numpy as np

from seriatim._aliases import with_member_aliases
from seriatim._core import marketdata as core
from seriatim.engine import LEVEL, Instrument
from seriatim.marketdata.rows import RESTING, UPDATE
from seriatim.schemas import MarketRequestEnd, Side, TradingPhase


@dataclass(frozen=True, slots=True)
class Indication:
    """The indicative result of an auction."""

    price: int
    volume: int
    surplus: int
    """The quantity left unmatched at that price: positive to buy, negative to sell."""


@dataclass(frozen=True, slots=True)
class Statistics:
    """Statistics of one instrument's day so far: prices in ticks, volume in lots."""

    open: int | None
    high: int | None
    low: int | None
    last: int | None
    """The last traded price, possibly of an earlier day."""
    volume: int
    trades: int
    phase: TradingPhase
    indication: Indication | None


@dataclass(frozen=True, slots=True)
class Gap:
    """A range of missing message numbers."""

    from_number: int
    count: int


@dataclass(frozen=True, slots=True)
class ReceiverState:
    """A receiver's position in the feed, and the state of its books."""

    next_number: int
    """The number of the next expected message; 0 before anything has been received."""
    seq: int
    """The seq of the command whose message was applied last."""
    time_ns: int
    gap: Gap | None
    """The gap that must be filled before more can be applied."""
    is_current: bool
    """True if every book matches the venue's and nothing is missing."""
    is_exact: bool
    """True if every book matches the venue's as of just before `next_number`, even if later messages are missing."""
    is_consistent: bool
    """True if the last message was the last of its command, so the books are at a command boundary."""
    listed: int
    """The number of instruments known."""
    orders: int
    """The number of visible orders in all books."""
    counts: dict[str, int]
    """Counters: applied, gaps, skipped, snapshots, malformed, foreign (packets of another feed or history), wrong
    (messages that were inconsistent with the book), and late (packets that another publisher had already delivered).
    """


@with_member_aliases
class Books:
    """Order books built from the public packets passed to `take`. Not thread-safe."""

    def __init__(self) -> None:
        self._native = core.Books()

    def native(self) -> core.Books:
        """Return the native books, for other native code that reads them."""
        return self._native

    def take(self, data: np.ndarray, offsets: np.ndarray, lengths: np.ndarray, source: int = 0) -> None:
        """Apply the packets and snapshot fragments that are in `data` (uint8) at `offsets`. `source` distinguishes the
        streams that carry snapshots.

        Raises ValueError, and applies nothing, unless all packets lie within `data`; TypeError unless `offsets` and
        `lengths` are integers.
        """
        self._native.take((data, _int64(offsets), _int64(lengths)), source)

    def take_one(self, packet: bytes, source: int = 0) -> None:
        """Apply one packet."""
        self.take(np.frombuffer(packet, np.uint8), np.zeros(1, np.int64), np.array([len(packet)]), source)

    def updates(self) -> np.ndarray:
        """Return the messages applied since the last call, as a new UPDATE array."""
        return np.frombuffer(self._native.updates(), UPDATE)

    def gaps(self, most: int) -> list[Gap]:
        """Return the earliest gaps, up to a count of `most`."""
        return [Gap(*gap) for gap in self._native.gaps(most)]

    def skip_gap(self) -> None:
        """Give up on the missing messages. Every instrument then waits for a snapshot."""
        self._native.skip_gap()

    def enable_stepping(self) -> None:
        """Enable stepping: packets buffered after a gap are applied only by `step`, so that each state can be
        inspected.
        """
        self._native.enable_stepping()

    def step(self) -> bool:
        """Apply the next buffered packet, if nothing is missing before it."""
        return self._native.step()

    @property
    def feed_state(self) -> ReceiverState:
        """The position in the feed, and the state of the books."""
        state = self._native.state()
        gap = state["gap"]
        return ReceiverState(**{**state, "gap": None if gap is None else Gap(*gap), "counts": dict(state["counts"])})

    @property
    def is_all_current(self) -> bool:
        """True if every book matches the venue's and nothing is missing."""
        return self._native.is_all_current

    @property
    def received_counts(self) -> tuple[int, int]:
        """The numbers of messages received from this feed and from other feeds."""
        return self._native.received

    def ended(self, correlation_id: int) -> MarketRequestEnd | None:
        """Return the reason why a request ended, or None. Only the most recently ended request is remembered."""
        ended_id, reason = self._native.ended_request
        has_ended = correlation_id and ended_id == correlation_id and reason in list(MarketRequestEnd)
        return MarketRequestEnd(reason) if has_ended else None

    @property
    def instruments(self) -> list[int]:
        """The ids of the instruments in listing order, including retired ones."""
        return self._native.instruments()

    def levels(self, instrument: int, side: Side, depth: int = 10) -> np.ndarray:
        """Return up to `depth` levels of one side as a LEVEL array (seriatim.engine), best first."""
        return np.frombuffer(self._native.levels(instrument, side, depth), LEVEL)

    def orders(self, instrument: int, side: Side) -> np.ndarray:
        """Return all orders of one side as a RESTING array, in priority order."""
        return np.frombuffer(self._native.orders(instrument, side), RESTING)

    def is_current(self, instrument: int) -> bool:
        """Return True if this instrument's book matches the venue's."""
        return self._native.is_current(instrument)

    def statistics(self, instrument: int) -> Statistics | None:
        """Return an instrument's statistics for the day, or None if it is not listed."""
        day = self._native.statistics(instrument)
        if day is None:
            return None
        indication = None if day["indication"] is None else Indication(*day["indication"])
        return Statistics(**{**day, "phase": TradingPhase(day["phase"]), "indication": indication})

    def find(self, symbol: str) -> int | None:
        """Return the current instrument id of a symbol, or None. Amending an instrument changes its id."""
        return self._native.find(symbol)

    def current(self, instrument: int) -> int | None:
        """Return the id that an instrument has after its amendments and renames, or None if it was never listed."""
        return self._native.current(instrument)

    def terms(self, instrument: int) -> Instrument | None:
        """Return an instrument's symbol, tick size and lot size, or None if it is not listed."""
        terms = self._native.terms(instrument)
        if terms is None:
            return None
        symbol, *sizes = terms
        tick, lot = (Decimal(mantissa).scaleb(exponent) for mantissa, exponent in sizes)
        return Instrument(instrument, symbol, tick, lot)


def observer_of(books: Books) -> Callable[[bytearray, bytearray, bytearray, int], None] | None:
    """Return the function through which a native reader passes packets to `books`, if they override `take`."""
    if getattr(books.take, "__func__", None) is Books.take:
        return None
    return lambda data, offsets, lengths, source: books.take(
        np.frombuffer(data, np.uint8), np.frombuffer(offsets, np.int64), np.frombuffer(lengths, np.int64), source
    )


def _int64(integers: np.ndarray) -> np.ndarray:
    return np.asarray(integers).astype(np.int64, "C", "same_kind", copy=False)

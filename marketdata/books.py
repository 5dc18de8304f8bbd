"""Order books built natively from public packets: a receiver's state, without the network."""

from dataclasses import dataclass
from decimal import Decimal
from typing import Any

import numpy as np

from seriatim._native import ffi, lib
from seriatim.engine import LEVEL, NO_PRICE, Instrument
from seriatim.marketdata.rows import RESTING, UPDATE
from seriatim.schemas import MarketRequestEnd, Side, TradingPhase

_COUNTS = ("applied", "gaps", "skipped", "snapshots", "malformed", "foreign", "wrong")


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
    """Counters: applied, gaps, skipped, snapshots, malformed, foreign (packets of another feed), and wrong (messages
    that were inconsistent with the book).
    """


class Books:
    """Order books built from the public packets passed to `take`. Not thread-safe."""

    def __init__(self) -> None:
        self._native = ffi.gc(lib.seriatim_receiver_new(), lib.seriatim_receiver_free)
        self._state = ffi.new("seriatim_receiver_state_t *")

    def native(self) -> Any:
        """Return the native receiver, for other native code that reads its books. It is reference-counted, so it may
        outlive this object.
        """
        return self._native

    def take(self, data: np.ndarray, offsets: np.ndarray, lengths: np.ndarray, source: int = 0) -> None:
        """Apply the packets and snapshot fragments that are in `data` (uint8) at `offsets` (int64). `source`
        distinguishes the streams that carry snapshots.
        """
        lib.seriatim_receiver_take(
            self._native,
            source,
            ffi.from_buffer("uint8_t[]", data),
            ffi.from_buffer("int64_t[]", offsets),
            ffi.from_buffer("int64_t[]", lengths),
            len(offsets),
        )

    def take_one(self, packet: bytes, source: int = 0) -> None:
        """Apply one packet."""
        self.take(np.frombuffer(packet, np.uint8), np.zeros(1, np.int64), np.array([len(packet)]), source)

    def updates(self) -> np.ndarray:
        """Return the messages applied since the last call, as a new UPDATE array."""
        updates = np.zeros(self._read().waiting, UPDATE)
        lib.seriatim_receiver_updates(self._native, ffi.from_buffer("seriatim_update_t[]", updates), len(updates))
        return updates

    def gaps(self, most: int) -> list[Gap]:
        """Return the first `most` gaps."""
        buffer = ffi.new("seriatim_gap_t[]", most)
        count = lib.seriatim_receiver_gaps(self._native, buffer, most)
        return [Gap(gap.from_number, gap.count) for gap in buffer[0:count]]

    def skip_gap(self) -> None:
        """Give up on the missing messages. Every instrument then waits for a snapshot."""
        lib.seriatim_receiver_skip_gap(self._native)

    def go_in_steps(self) -> None:
        """Enable stepping: packets buffered after a gap are applied only by `step`, so that each state can be
        inspected.
        """
        lib.seriatim_receiver_go_in_steps(self._native)

    def step(self) -> bool:
        """Apply the next buffered packet, if nothing is missing before it."""
        return bool(lib.seriatim_receiver_step(self._native))

    @property
    def standing(self) -> ReceiverState:
        """The position in the feed, and the state of the books."""
        state = self._read()
        return ReceiverState(
            state.next_number,
            state.seq,
            state.time_ns,
            Gap(state.gap_from, state.gap_count) if state.gap_count else None,
            bool(state.is_current),
            bool(state.is_exact),
            bool(state.is_consistent),
            state.listed,
            state.orders,
            {name: getattr(state, name) for name in _COUNTS},
        )

    @property
    def is_all_current(self) -> bool:
        """True if every book matches the venue's and nothing is missing."""
        return bool(self._read().is_current)

    @property
    def heard(self) -> tuple[int, int]:
        """The numbers of messages received from this feed and from other feeds."""
        state = self._read()
        return state.heard, state.foreign

    def ended(self, correlation_id: int) -> MarketRequestEnd | None:
        """Return the reason why a request ended, or None unless it is the last request whose end was received."""
        state = self._read()
        has_ended = correlation_id and state.ended == correlation_id and state.ended_reason in list(MarketRequestEnd)
        return MarketRequestEnd(state.ended_reason) if has_ended else None

    def _read(self) -> Any:
        lib.seriatim_receiver_state(self._native, self._state)
        return self._state

    @property
    def instruments(self) -> list[int]:
        """The ids of the listed instruments, in listing order."""
        buffer = np.zeros(lib.seriatim_receiver_instruments(self._native, ffi.NULL, 0), np.uint32)
        lib.seriatim_receiver_instruments(self._native, ffi.from_buffer("uint32_t[]", buffer), len(buffer))
        return buffer.tolist()

    def levels(self, instrument: int, side: Side, depth: int = 10) -> np.ndarray:
        """Return up to `depth` levels of one side as a LEVEL array (seriatim.engine), best first."""
        levels = np.zeros(depth, LEVEL)
        pointer = ffi.from_buffer("seriatim_level_t[]", levels)
        return levels[: lib.seriatim_receiver_levels(self._native, instrument, side, pointer, depth)]

    def orders(self, instrument: int, side: Side) -> np.ndarray:
        """Return all orders of one side as a RESTING array, in priority order."""
        count = lib.seriatim_receiver_orders(self._native, instrument, side, ffi.NULL, 0)
        orders = np.zeros(count, RESTING)
        pointer = ffi.from_buffer("seriatim_resting_t[]", orders)
        lib.seriatim_receiver_orders(self._native, instrument, side, pointer, count)
        return orders

    def is_current(self, instrument: int) -> bool:
        """Return True if this instrument's book matches the venue's."""
        entry = self._listing(instrument)
        return entry is not None and bool(entry[0].is_current)

    def statistics(self, instrument: int) -> Statistics | None:
        """Return an instrument's statistics for the day, or None if it is not listed."""
        entry = self._listing(instrument)
        if entry is None:
            return None
        listing = entry[0]
        indication = None
        if listing.indicative_price != NO_PRICE:
            surplus = listing.indicative_surplus
            indication = Indication(listing.indicative_price, listing.indicative_volume, surplus)
        return Statistics(
            open=_price(listing.open),
            high=_price(listing.high),
            low=_price(listing.low),
            last=_price(listing.last),
            volume=listing.volume,
            trades=listing.trades,
            phase=TradingPhase(listing.phase),
            indication=indication,
        )

    def terms(self, instrument: int) -> Instrument | None:
        """Return an instrument's symbol, tick size and lot size, or None if it is not listed."""
        entry = self._listing(instrument)
        if entry is None:
            return None
        terms = entry[1]
        tick = Decimal(terms.tick_mantissa).scaleb(terms.tick_exponent)
        lot = Decimal(terms.lot_mantissa).scaleb(terms.lot_exponent)
        return Instrument(instrument, bytes(terms.symbol).rstrip(b"\0").decode(errors="replace"), tick, lot)

    def _listing(self, instrument: int) -> Any:
        listing, terms = ffi.new("seriatim_listing_t *"), ffi.new("seriatim_instrument_t *")
        if not lib.seriatim_receiver_listing(self._native, instrument, listing, terms):
            return None
        return listing, terms


def _price(value: int) -> int | None:
    return None if value == NO_PRICE else value

"""One instrument's trades and book in equal intervals of time: the data of `seriatim journal plot`."""

import math
from dataclasses import dataclass, replace
from decimal import Decimal
from fractions import Fraction
from typing import TYPE_CHECKING

import numpy as np
import pyarrow as pa
from numpy.typing import NDArray

from seriatim._core.book_history import DepthSampler
from seriatim.dataset._valid_trades import valid_trades
from seriatim.dataset.coverage import Coverage, Extent, coverage_of
from seriatim.dataset.identity import current_ids, holders_of, instruments_at
from seriatim.dataset.times import SECOND_NS
from seriatim.engine import Instrument, Side
from seriatim.engine.instrument_table import InstrumentTable
from seriatim.errors import ConfigError

if TYPE_CHECKING:
    from seriatim.dataset.journal import Journal

INTERVALS_MAX = 750
"""Maximum number of intervals in a plot: about two pixels each."""
LEVELS_MAX = 1000
"""Levels of each side in a sample of the book. This bounds the samples at 36 MB."""
WIDTHS_NS = (
    *(digit * 10**power for power in range(3, 9) for digit in (1, 2, 5)),
    *(seconds * SECOND_NS for seconds in (1, 2, 5, 10, 15, 30, 60, 120, 300, 600, 900, 1800)),
    *(hours * 3600 * SECOND_NS for hours in (1, 2, 6, 12, 24, 7 * 24, 30 * 24, 365 * 24)),
)
DEPTH_ROW = np.dtype([("sample", "<u4"), ("side", "<u4"), ("price", "<i8"), ("quantity", "<i8"), ("instrument", "<u8")])
"""A `DepthRow` of `dataset/src/depth_samples.rs`."""


@dataclass(frozen=True, slots=True)
class MarketSeries:
    """Arrays with a value for each interval. Prices are in currency, and NaN where there is none."""

    instrument: Instrument
    """The latest id and symbol, with a tick size and a lot size that divide those of every sample."""
    start_ns: int
    width_ns: int
    trades: int
    """The number of trades. Like the prices and the volume, it omits busted ones, even if the bust came later."""
    last: NDArray[np.float64]
    high: NDArray[np.float64]
    low: NDArray[np.float64]
    volume: NDArray[np.float64]
    reported_volume: NDArray[np.float64]
    """The part of `volume` that was matched elsewhere."""
    depth: NDArray[np.void]
    """The book at the end of each interval, as `DEPTH_ROW`s in ticks and lots."""
    coverage: Coverage
    """The part of the exchange's book that `depth` has."""

    @property
    def edges_ns(self) -> NDArray[np.int64]:
        """The start of each interval, and the end of the last."""
        return self.start_ns + self.width_ns * np.arange(len(self.volume) + 1, dtype=np.int64)

    def best_ticks(self, side: Side) -> NDArray[np.float64]:
        """The best price of a side at the end of each interval, in ticks."""
        levels, best = self.depth[self.depth["side"] == side], np.full(len(self.volume), np.nan)
        samples, first_rows = np.unique(levels["sample"], return_index=True)
        best[samples] = levels["price"][first_rows]
        return best


def market_series(
    journal: "Journal", symbol: str | None = None, span_ns: tuple[int, int] | None = None, *, is_raw: bool = False
) -> MarketSeries:
    """The series of an instrument, by default the one whose quote changed most often, from its first change to its
    last, across amendments. Raises ConfigError if no quote changed, and InstrumentLookupError for an unknown symbol.

    `span_ns` replaces the times of the first and the last change. Of an import, the depth has only what its file
    vouches for, unless `is_raw`.
    """
    instruments = instruments_at(journal.source, journal.last_seq)
    current = current_ids(instruments)
    activity = _activity(journal, current)
    if not activity and symbol is None:
        raise ConfigError(
            f"no book changed in {journal.source.folder} from seq {journal.first_seq} to {journal.last_seq}"
        )
    named = activity.keys() if symbol is None else holders_of(instruments, symbol) or {instruments[symbol].id}
    if not (active := [each for each in activity if each in named]):
        raise ConfigError(f"the book of {symbol} did not change from seq {journal.first_seq} to {journal.last_seq}")
    instrument = instruments[max(active, key=activity.__getitem__)]
    ids = [each for each in current if current[each] == instrument.id]
    first_ns, last_ns = span_ns or activity[instrument.id][1:]
    width_ns = next(width for width in WIDTHS_NS if last_ns // width - first_ns // width < INTERVALS_MAX)
    start_ns = first_ns - first_ns % width_ns
    ends_ns = range(start_ns + width_ns - 1, last_ns + width_ns, width_ns)
    coverage = Coverage() if is_raw else coverage_of(journal.source)
    depth = _sample_depth(journal, min(ids), ends_ns, coverage)
    instrument = _to_common_sizes(depth, instrument, instruments)
    bars = (np.full(len(ends_ns), initial) for initial in (np.nan, np.nan, np.nan, 0.0, 0.0))
    series = MarketSeries(instrument, start_ns, width_ns, 0, *bars, depth=depth, coverage=coverage)
    return replace(series, trades=_add_trades(journal, series, ids))


def _sample_depth(journal: "Journal", instrument: int, ends_ns: range, coverage: Coverage) -> NDArray[np.void]:
    """The covered levels at each time. The proof of an order may come after the range."""
    needs_proof, levels = coverage.extent == Extent.CHANGES, coverage.levels or LEVELS_MAX
    sampler = DepthSampler(instrument, LEVELS_MAX if needs_proof else levels, ends_ns, journal.last_seq, needs_proof)
    with (journal.source.to_end() if needs_proof else journal.source).replay() as (replica, runs):
        for run in runs:
            if sampler.apply(replica.release(), run.data):
                break
        depth = np.frombuffer(sampler.finish(replica.release()), DEPTH_ROW)
    sides = depth["sample"].astype(np.int64) * len(Side) + depth["side"]
    return depth[np.arange(len(depth)) - np.searchsorted(sides, sides) < levels]


def _to_common_sizes(depth: NDArray[np.void], latest: Instrument, instruments: InstrumentTable) -> Instrument:
    """Convert all samples to one tick size and one lot size, and return `latest` with those sizes."""
    sampled = [instruments[each] for each in np.unique(depth["instrument"]).tolist()] or [latest]
    for column, name in (("price", "tick_size"), ("quantity", "lot_size")):
        sizes: dict[int, Decimal] = {terms.id: getattr(terms, name) for terms in sampled}
        exponent = min(int(size.as_tuple().exponent) for size in sizes.values())
        units = {each: int(Fraction(size) / Fraction(10) ** exponent) for each, size in sizes.items()}
        common = math.gcd(*units.values())
        for each, size in units.items():
            rows = depth["instrument"] == each
            if int(depth[column][rows].max(initial=0)) * (size // common) >= 2**63:
                problem = f"the {name.replace('_', ' ')}s of {latest.symbol} are too far apart for one plot"
                raise ConfigError(f"{problem}; draw each part, with --until and --since")
            depth[column][rows] *= size // common
        latest = replace(latest, **{name: Decimal(f"{common}E{exponent}")})
    return latest


def _activity(journal: "Journal", current: dict[int, int]) -> dict[int, tuple[int, int, int]]:
    """Map each current id to the count, first time and last time of its quote changes from its first order on, and of
    its reported trades.
    """
    activity: dict[int, tuple[int, int, int]] = {}

    def add(instrument: int, times_ns: NDArray[np.int64]) -> None:
        count, first_ns, last_ns = activity.get(instrument, (0, int(times_ns[0]), 0))
        activity[instrument] = count + len(times_ns), min(first_ns, int(times_ns[0])), max(last_ns, int(times_ns[-1]))

    for batch in journal.quotes.select("time", "instrument", "bid_orders", "ask_orders").batches():
        ids, times_ns = batch["instrument"].to_numpy(), batch["time"].cast(pa.int64()).to_numpy()
        orders = batch["bid_orders"].fill_null(0).to_numpy() + batch["ask_orders"].fill_null(0).to_numpy()
        for each in np.unique(ids).tolist():  # ascending, which is the order of an instrument's ids
            instrument, rows = current[each], np.flatnonzero(ids == each)
            if instrument not in activity:
                rows = rows[np.logical_or.accumulate(orders[rows] > 0)]
            if len(rows):
                add(instrument, times_ns[rows])
    for batch in journal.trades.select("time", "instrument", "reported").batches():
        reported = batch.drop_null()
        ids, times_ns = reported["instrument"].to_numpy(), reported["time"].cast(pa.int64()).to_numpy()
        for each in np.unique(ids).tolist():
            add(current[each], times_ns[ids == each])
    return activity


def _add_trades(journal: "Journal", series: MarketSeries, ids: list[int]) -> int:
    """Fill in the prices and volumes, and return the number of trades."""
    count, decimals = 0, max(field.type.scale for field in journal.trades.select("price", "quantity").schema)
    for batch in valid_trades(journal.source.to_end(), journal.last_seq, decimals):
        prices, quantities = (batch[name].cast(pa.float64()).to_numpy() for name in ("price", "quantity"))
        is_wanted = np.isin(batch["instrument"].to_numpy(), ids)
        offsets_ns = batch["time"].cast(pa.int64()).to_numpy()[is_wanted] - series.start_ns
        intervals, prices = np.clip(offsets_ns // series.width_ns, 0, len(series.volume) - 1), prices[is_wanted]
        np.fmax.at(series.high, intervals, prices)
        np.fmin.at(series.low, intervals, prices)
        np.add.at(series.volume, intervals, quantities[is_wanted])
        is_reported = batch["reported"].is_valid().to_numpy(zero_copy_only=False)
        np.add.at(series.reported_volume, intervals, (quantities * is_reported)[is_wanted])
        is_last = np.diff(intervals, append=-1) != 0
        series.last[intervals[is_last]] = prices[is_last]
        count += len(intervals)
    return count

"""One instrument's trades and book in equal intervals of time: the data of `seriatim journal plot`."""

from dataclasses import dataclass, replace
from typing import TYPE_CHECKING

import numpy as np
import pyarrow as pa
from numpy.typing import NDArray

from seriatim._core.book_history import DepthSampler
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
DEPTH_ROW = np.dtype([("sample", "<u4"), ("side", "<u4"), ("price", "<i8"), ("quantity", "<i8")])
"""A `DepthRow` of `dataset/src/depth_samples.rs`."""


@dataclass(frozen=True, slots=True)
class MarketSeries:
    """Arrays with a value for each interval. Prices are in currency, and NaN where there is none."""

    instrument: Instrument
    start_ns: int
    width_ns: int
    trades: int
    """The number of trades. Like the prices and the volume, it includes those that were busted later."""
    last: NDArray[np.float64]
    high: NDArray[np.float64]
    low: NDArray[np.float64]
    volume: NDArray[np.float64]
    depth: NDArray[np.void]
    """The book at the end of each interval, as `DEPTH_ROW`s in ticks and lots."""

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


def market_series(journal: "Journal", symbol: str | None = None) -> MarketSeries:
    """The series of an instrument, by default the one whose quote changed most often, from its first change to its
    last. Raises ConfigError if no quote changed, and InstrumentLookupError for an unknown symbol.
    """
    activity = _activity(journal)
    if not activity and symbol is None:
        raise ConfigError(
            f"no book changed in {journal.source.folder} from seq {journal.first_seq} to {journal.last_seq}"
        )
    with journal.source.replica_at(journal.last_seq) as replica:
        instruments = InstrumentTable.from_listings(replica.listings())
    active = list(activity) if symbol is None else [it.id for it in instruments.history(symbol) if it.id in activity]
    instrument = instruments[max(active, key=activity.__getitem__) if active else str(symbol)]
    if instrument.id not in activity:
        raise ConfigError(f"the book of {symbol} did not change from seq {journal.first_seq} to {journal.last_seq}")
    _, first_ns, last_ns = activity[instrument.id]
    width_ns = next(width for width in WIDTHS_NS if last_ns // width - first_ns // width < INTERVALS_MAX)
    start_ns = first_ns - first_ns % width_ns
    ends_ns = range(start_ns + width_ns - 1, last_ns + width_ns, width_ns)
    sampler = DepthSampler(instrument.id, LEVELS_MAX, ends_ns)
    with journal.source.replay() as (replica, runs):
        for run in runs:
            sampler.apply(replica.release(), run.data)
        depth = np.frombuffer(sampler.finish(replica.release()), DEPTH_ROW)
    bars = (np.full(len(ends_ns), initial) for initial in (np.nan, np.nan, np.nan, 0.0))
    series = MarketSeries(instrument, start_ns, width_ns, 0, *bars, depth=depth)
    return replace(series, trades=_add_trades(journal, series))


def _activity(journal: "Journal") -> dict[int, tuple[int, int, int]]:
    """Map each instrument to the count, first time and last time of its quote changes, from its first order on."""
    activity: dict[int, tuple[int, int, int]] = {}
    for batch in journal.quotes.select("time", "instrument", "bid_orders", "ask_orders").batches():
        ids, times_ns = batch["instrument"].to_numpy(), batch["time"].cast(pa.int64()).to_numpy()
        orders = batch["bid_orders"].fill_null(0).to_numpy() + batch["ask_orders"].fill_null(0).to_numpy()
        for instrument in np.unique(ids).tolist():
            rows = np.flatnonzero(ids == instrument)
            if instrument not in activity:
                rows = rows[np.logical_or.accumulate(orders[rows] > 0)]
            if len(rows):
                count, first_ns, _ = activity.get(instrument, (0, int(times_ns[rows[0]]), 0))
                activity[instrument] = count + len(rows), first_ns, int(times_ns[rows[-1]])
    return activity


def _add_trades(journal: "Journal", series: MarketSeries) -> int:
    """Fill in the prices and volumes, and return the number of trades."""
    count = 0
    for batch in journal.trades.select("time", "instrument", "price", "quantity").batches():
        prices, quantities = (batch[name].cast(pa.float64()).to_numpy() for name in ("price", "quantity"))
        is_wanted = (batch["instrument"].to_numpy() == series.instrument.id) & (quantities > 0)
        offsets_ns = batch["time"].cast(pa.int64()).to_numpy()[is_wanted] - series.start_ns
        intervals, prices = np.clip(offsets_ns // series.width_ns, 0, len(series.volume) - 1), prices[is_wanted]
        np.fmax.at(series.high, intervals, prices)
        np.fmin.at(series.low, intervals, prices)
        np.add.at(series.volume, intervals, quantities[is_wanted])
        is_last = np.diff(intervals, append=-1) != 0
        series.last[intervals[is_last]] = prices[is_last]
        count += len(intervals)
    return count

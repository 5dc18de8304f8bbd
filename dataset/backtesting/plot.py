"""Draws a backtest: prices with fills, position and profit."""

from datetime import tzinfo
from decimal import Decimal
from pathlib import Path

import numpy as np
import pyarrow as pa
from matplotlib import dates
from matplotlib.figure import Figure
from numpy.typing import NDArray

from seriatim.dataset.backtesting.summary import ProgramActivity
from seriatim.dataset.chart import ASK, BID, GREY, INK, label_panels
from seriatim.dataset.journal import Journal
from seriatim.dataset.market_series import MarketSeries, market_series
from seriatim.dataset.tables import DECIMALS_MAX
from seriatim.dataset.times import format_time
from seriatim.engine import Side
from seriatim.errors import ConfigError

LARGE_MARKERS_MAX = 200
"""With more fills, markers are small, and a web page has them as one image."""


def check_path(path: Path) -> None:
    """Raise ConfigError unless a plot can be saved under this name."""
    if path.suffix.lower() not in (".png", ".html", ".htm"):
        raise ConfigError(f"the plot's file must end in .png or .html, but is {path}")
    if not path.parent.is_dir():
        raise ConfigError(f"there is no directory {path.parent} for the plot")


def draw(activity: ProgramActivity, recorded: Journal, fee_rate: Decimal, symbol: str | None, zone: tzinfo) -> Figure:
    """Three panels over one time axis. The position changes at each fill; prices and profit are sampled."""
    span_ns = activity.journal.source.start_ns, activity.journal.source.end.time_ns
    series = market_series(Journal(recorded.source, DECIMALS_MAX), symbol or activity.busiest_symbol(), span_ns)
    fills = activity.fills_of(series.instrument.id)
    times_ns = fills["time"].cast(pa.int64()).to_numpy()
    prices, quantities = (fills[name].cast(pa.float64()).to_numpy() for name in ("price", "quantity"))
    bought = np.where(fills["side"].to_numpy() == "buy", quantities, -quantities)
    changes = bought, -bought * prices, abs(bought * prices) * float(fee_rate)
    held, cash, fees = (np.append(0, np.cumsum(each)) for each in changes)
    edges, times = (dates.date2num(each.astype("datetime64[ns]")) for each in (series.edges_ns, times_ns))
    marks = _mark_prices(series)

    figure = Figure(figsize=(14, 10), layout="constrained")
    panels = price, position, profit = figure.subplots(3, sharex=True, height_ratios=(2, 1, 1))
    title = f"Backtest of {series.instrument.symbol} from {format_time(series.start_ns, zone)}"
    figure.suptitle(f"{title}, {len(fills):,} fill{'s' * (len(fills) != 1)}", parse_math=False, fontsize=15)
    price.plot(edges[1:], marks, color=GREY, linewidth=0.9, label="recorded price")
    is_dense = len(fills) > LARGE_MARKERS_MAX
    for rows, marker, color, label in (bought > 0, "^", BID, "buy"), (bought < 0, "v", ASK, "sell"):
        size = 3 if is_dense else 7
        price.plot(times[rows], prices[rows], marker, color=color, markersize=size, label=label, rasterized=is_dense)
    position.step([edges[0], *times, edges[-1]], [*held, held[-1]], where="post", color=INK, linewidth=0.9)
    filled = np.searchsorted(times_ns, series.edges_ns[1:])
    gross = cash[filled] + np.where(held[filled] == 0, 0, held[filled] * marks)
    if fee_rate:
        profit.plot(edges[1:], gross, color=GREY, linewidth=0.9, label="before fees")
    profit.plot(edges[1:], gross - fees[filled], color=INK, linewidth=1.2, label=f"at a fee rate of {fee_rate:f}")
    for panel in price, profit:
        panel.legend(loc="lower right", bbox_to_anchor=(1, 1), ncols=3, frameon=False, borderaxespad=0)
    label_panels(panels, ("Price", "Position", "Profit"), edges, zone)
    return figure


def _mark_prices(series: MarketSeries) -> NDArray[np.float64]:
    """The mark price at the end of each interval, by the rule of the summary."""
    bids, asks = (series.best_ticks(side) * float(series.instrument.tick_size) for side in (Side.BUY, Side.SELL))
    last_traded = np.maximum.accumulate(np.where(np.isnan(series.last), 0, np.arange(len(series.last))))
    return np.where(bids <= asks, (bids + asks) / 2, series.last[last_traded])

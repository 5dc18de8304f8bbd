"""Draws a backtest: prices with fills, position and profit."""

import math
from datetime import tzinfo
from decimal import Decimal
from pathlib import Path

import numpy as np
import pyarrow as pa
from matplotlib import dates
from matplotlib.figure import Figure
from numpy.typing import NDArray

from seriatim.dataset.backtesting.costs import Holding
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


def draw(activity: ProgramActivity, recorded: Journal, symbol: str | None, zone: tzinfo) -> Figure:
    """Three panels over one time axis. The position changes at each fill; prices and profit are sampled."""
    span_ns = activity.journal.source.start_ns, activity.journal.source.end.time_ns
    symbol = symbol or activity.busiest_symbol()
    series = market_series(Journal(recorded.source, DECIMALS_MAX), symbol, span_ns, is_raw=True)  # the summary's marks
    fills = activity.fills_of(series.instrument.id)
    times_ns = fills["time"].cast(pa.int64()).to_numpy()
    prices, is_buy = fills["price"].cast(pa.float64()).to_numpy(), fills["side"].to_numpy() == "buy"
    holdings = activity.holdings(series.instrument.id)
    held = [float(holding.position) for holding in holdings]
    edges, times = (dates.date2num(each.astype("datetime64[ns]")) for each in (series.edges_ns, times_ns))
    marks = _mark_prices(series)

    figure = Figure(figsize=(14, 10), layout="constrained")
    panels = price, position, profit = figure.subplots(3, sharex=True, height_ratios=(2, 1, 1))
    title = f"Backtest of {series.instrument.symbol} from {format_time(series.start_ns, zone)}"
    figure.suptitle(f"{title}, {len(fills):,} fill{'s' * (len(fills) != 1)}", parse_math=False, fontsize=15)
    price.plot(edges[1:], marks, color=GREY, linewidth=0.9, label="recorded price")
    is_dense = len(fills) > LARGE_MARKERS_MAX
    for rows, marker, color, label in (is_buy, "^", BID, "buy"), (~is_buy, "v", ASK, "sell"):
        size = 3 if is_dense else 7
        price.plot(times[rows], prices[rows], marker, color=color, markersize=size, label=label, rasterized=is_dense)
    position.step([edges[0], *times, edges[-1]], [*held, held[-1]], where="post", color=INK, linewidth=0.9)
    sampled = [holdings[count] for count in np.searchsorted(times_ns, series.edges_ns[1:])]
    net = np.array(list(map(_profit, sampled, marks.tolist())))
    if any(holding.fees for holding in holdings):
        gross = net + [float(holding.fees) for holding in sampled]
        profit.plot(edges[1:], gross, color=GREY, linewidth=0.9, label="before fees")
    profit.plot(edges[1:], net, color=INK, linewidth=1.2, label="after fees")
    for panel in price, profit:
        panel.legend(loc="lower right", bbox_to_anchor=(1, 1), ncols=3, frameon=False, borderaxespad=0)
    label_panels(panels, ("Price", "Position", "Profit"), edges, zone)
    return figure


def _profit(holding: Holding, mark: float) -> float:
    profit = holding.profit(None if math.isnan(mark) else Decimal(mark))
    return math.nan if profit is None else float(profit)


def _mark_prices(series: MarketSeries) -> NDArray[np.float64]:
    """The mark price at the end of each interval, by the rule of the summary."""
    bids, asks = (series.best_ticks(side) * float(series.instrument.tick_size) for side in (Side.BUY, Side.SELL))
    last_traded = np.maximum.accumulate(np.where(np.isnan(series.last), 0, np.arange(len(series.last))))
    return np.where(bids <= asks, (bids + asks) / 2, series.last[last_traded])

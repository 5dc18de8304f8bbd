"""Draws an instrument's price, depth, spread and volume, with Matplotlib."""

import html
import io
import math
from collections.abc import Sequence
from datetime import tzinfo

import numpy as np
from matplotlib import dates, ticker
from matplotlib.axes import Axes
from matplotlib.colors import LogNorm
from matplotlib.figure import Figure
from numpy.typing import NDArray

from seriatim.dataset.market_series import MarketSeries
from seriatim.dataset.times import SECOND_NS, format_time
from seriatim.engine import Side

BID, ASK, INK, GREY = "#1f6fb2", "#d1495b", "#1b1b1b", "#8a8f98"
PRICE_ROWS_MAX = 240
"""Rows of the heat map. A row holds a whole number of ticks."""
MARGIN_STEPS = 10
"""Minimum number of price levels that the heat map shows beyond the best prices, if the book is that deep."""
UNITS = (("d", 86_400 * SECOND_NS), ("h", 3600 * SECOND_NS), ("min", 60 * SECOND_NS), ("s", SECOND_NS))
UNITS += (("ms", 10**6), ("µs", 10**3))
PAGE = """<!doctype html>
<html lang="en">
<meta charset="utf-8">
<meta name="viewport" content="width=device-width, initial-scale=1">
<title>{title}</title>
<style>body {{ margin: 1rem auto; max-width: 90rem; }} svg {{ width: 100%; height: auto; }}</style>
<div role="img" aria-label="{title}: {panels}">{svg}</div>
</html>
"""


def render(figure: Figure, *, as_html: bool) -> bytes:
    """The chart as a PNG image, or as a web page that needs no other file."""
    output = io.BytesIO()
    if not as_html:
        figure.savefig(output, format="png", dpi=120)
        return output.getvalue()
    figure.savefig(output, format="svg", metadata={"Date": None})
    svg = output.getvalue().decode()
    panels = html.escape(", ".join(panel.get_ylabel() for panel in figure.axes))
    return PAGE.format(title=html.escape(figure.get_suptitle()), panels=panels, svg=svg[svg.index("<svg") :]).encode()


def title(series: MarketSeries, zone: tzinfo) -> str:
    """The symbol, the start and the number of trades."""
    trades = f"{series.trades:,} trade{'s' * (series.trades != 1)}"
    return f"{series.instrument.symbol} from {format_time(series.start_ns, zone)}, {trades}"


def draw(series: MarketSeries, zone: tzinfo) -> Figure:
    """Four panels over one time axis."""
    figure = Figure(figsize=(14, 10), layout="constrained")
    panels = price, depth, spread, volume = figure.subplots(4, sharex=True, height_ratios=(3, 4, 1.3, 1.3))
    figure.suptitle(title(series, zone), parse_math=False, fontsize=15)
    edges = dates.date2num(series.edges_ns.astype("datetime64[ns]"))
    tick, bids, asks = float(series.instrument.tick_size), series.best_ticks(Side.BUY), series.best_ticks(Side.SELL)
    _draw_prices(price, series, edges, bids * tick, asks * tick)
    _draw_depth(depth, series, edges, bids, asks)
    spread.stairs((asks - bids) * tick, edges, baseline=None, color=INK, linewidth=0.8)
    spread.set_ylim(bottom=np.nanmin((asks - bids) * tick, initial=0))
    volume.stairs(series.volume, edges, fill=True, color=GREY, label="matched")
    if series.reported_volume.any():
        volume.stairs(series.reported_volume, edges, fill=True, color=INK, label="reported")
        volume.legend(loc="lower right", bbox_to_anchor=(1, 1), ncols=2, frameon=False, borderaxespad=0)
    volume.set_ylim(bottom=0)
    unit, unit_ns = next(unit for unit in UNITS if series.width_ns % unit[1] == 0)
    labels = "Price", "Depth by price", "Spread", f"Volume per {series.width_ns // unit_ns} {unit}"
    label_panels(panels, labels, edges, zone)
    depth.grid(visible=False)
    return figure


def label_panels(panels: Sequence[Axes], labels: Sequence[str], edges: NDArray[np.float64], zone: tzinfo) -> None:
    """Give stacked panels their labels, grids and shared time axis."""
    for panel, label in zip(panels, labels, strict=True):
        panel.set_ylabel(label)
        panel.ticklabel_format(axis="y", style="plain", useOffset=False)
        panel.grid(color="#e6e8eb")
        panel.set_axisbelow(True)
        panel.spines[["top", "right"]].set_visible(False)
    locator = dates.AutoDateLocator(tz=zone)
    panels[-1].xaxis.set(major_locator=locator, major_formatter=dates.ConciseDateFormatter(locator, tz=zone))
    panels[-1].set(xlim=(edges[0], edges[-1]), xlabel=f"Time, {zone}")
    panels[-1].figure.align_ylabels()


def _draw_prices(
    panel: Axes, series: MarketSeries, edges: NDArray[np.float64], bids: NDArray[np.float64], asks: NDArray[np.float64]
) -> None:
    middles = (edges[:-1] + edges[1:]) / 2
    panel.stairs(asks, edges, baseline=None, color=ASK, linewidth=0.9, label="best ask")
    panel.stairs(bids, edges, baseline=None, color=BID, linewidth=0.9, label="best bid")
    panel.vlines(middles, series.low, series.high, color=GREY, linewidth=1, label="range of trades")
    panel.plot(middles, series.last, ".", color=INK, markersize=3 if series.trades > 100 else 7, label="last trade")
    panel.legend(loc="lower right", bbox_to_anchor=(1, 1), ncols=4, frameon=False, borderaxespad=0)


def _draw_depth(
    panel: Axes, series: MarketSeries, edges: NDArray[np.float64], bids: NDArray[np.float64], asks: NDArray[np.float64]
) -> None:
    tick, lot = float(series.instrument.tick_size), float(series.instrument.lot_size)
    prices = np.concatenate((bids, asks, series.last / tick))
    panel.set_title(series.coverage.caveat, loc="left", fontsize=10)
    if not len(series.depth):
        panel.text(0.5, 0.5, "No interval ends with a known order in the book", ha="center", transform=panel.transAxes)
        return
    ticks = series.depth["price"]
    step = int(np.gcd.reduce(ticks - ticks[0])) or 1  # prices may all be multiples of several ticks
    low, high = np.nanpercentile(prices, (1, 99))  # a book that is nearly empty has stray best prices
    margin = max((high - low) / 4, MARGIN_STEPS * step)
    low, high = max(int(low - margin), ticks.min() - step), min(int(high + margin), ticks.max() + step) + 1
    low -= (low - ticks[0]) % step
    row_ticks = step * max(math.ceil((high - low) / step / PRICE_ROWS_MAX), 1)
    grid = np.zeros((max(math.ceil((high - low) / row_ticks), 1), len(edges) - 1))
    levels = series.depth[(ticks >= low) & (ticks < high)]
    np.add.at(grid, ((levels["price"] - low) // row_ticks, levels["sample"]), levels["quantity"] * lot)
    lightest, darkest = np.percentile(grid[grid > 0], (2, 99.5)) if grid.any() else (lot, lot)
    extent = edges[0], edges[-1], (low - step / 2) * tick, (low + len(grid) * row_ticks - step / 2) * tick
    scale = LogNorm(min(lightest, darkest / 10), darkest)
    image = panel.imshow(grid, "YlGnBu", scale, aspect="auto", interpolation="nearest", origin="lower", extent=extent)
    panel.stairs((bids + asks) / 2 * tick, edges, baseline=None, color=ASK, linewidth=0.9, label="mid price")
    panel.set_ylim(extent[2:])
    panel.legend(loc="lower right", bbox_to_anchor=(1, 1), frameon=False, borderaxespad=0)
    label = "Displayed quantity" + f" per {(row_ticks * series.instrument.tick_size).normalize():f}" * (
        row_ticks > step
    )
    plain = ticker.FuncFormatter(lambda value, _: np.format_float_positional(value, 3, fractional=False, trim="-"))
    bar = panel.figure.colorbar(image, ax=panel, label=label, pad=0.01, format=plain)
    bar.ax.yaxis.set_minor_formatter(ticker.NullFormatter())

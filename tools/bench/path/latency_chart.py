"""Draws latency by percentile and by load, with Matplotlib."""

import io
from collections.abc import Mapping, Sequence

import numpy as np
from matplotlib import rc_context, ticker
from matplotlib.axes import Axes
from matplotlib.figure import Figure

from seriatim.tools.bench.path.open_loop import RateResult

COLOURS = "#0072b2", "#d55e00"
"""The line colour of each system."""
STYLES = "-", "--", ":", "-."
PERCENTILES = 50, 99, 99.9
AXIS_PERCENTILES = np.array([50, 90, 99, 99.9, 99.99])
POINTS = 60


def render(systems: Mapping[str, Sequence[RateResult]], title: str, image_format: str) -> bytes:
    """The chart as `png` or `svg`."""
    output = io.BytesIO()
    with rc_context({"svg.fonttype": "none"}):
        draw(systems, title).savefig(output, format=image_format)
    return output.getvalue()


def draw(systems: Mapping[str, Sequence[RateResult]], title: str) -> Figure:
    """Draw both panels, for one or two systems."""
    figure = Figure(figsize=(11, 5.5), layout="constrained")
    figure.suptitle(title)
    by_percentile, by_load = figure.subplots(1, 2, sharey=True)
    by_percentile.set(xscale="log", yscale="log", xlabel="percentile", ylabel="latency, ms")
    by_load.set(xscale="log", xlabel="offered load, messages/s (× marks a load that was not sustained)")
    for (name, results), colour in zip(systems.items(), COLOURS, strict=False):
        _draw_by_percentile(by_percentile, name, results, colour)
        _draw_by_load(by_load, name, results, colour)
    for axes in (by_percentile, by_load):
        axes.minorticks_off()
        axes.yaxis.set_major_locator(ticker.LogLocator(subs=(1, 3)))
        axes.yaxis.set_major_formatter("{x:,g}")
        axes.grid(color="#e5e5e5")
        axes.legend(loc="upper center", bbox_to_anchor=(0.5, -0.13), ncols=len(systems), frameon=False)
    return figure


def _draw_by_percentile(axes: Axes, name: str, results: Sequence[RateResult], colour: str) -> None:
    """Draw a curve per rate. At x = N, one message in N is slower, so x cannot exceed the number of samples."""
    ticks = 100 / (100 - AXIS_PERCENTILES)
    axes.set_xticks(ticks, [f"{percentile:g}" for percentile in AXIS_PERCENTILES])
    for index, result in enumerate(results):
        one_in = np.geomspace(1, min(len(result.latencies_ns), ticks[-1]), POINTS)
        latencies_ms = np.quantile(result.latencies_ns, 1 - 1 / one_in) / 1e6
        repeat, style = divmod(index, len(STYLES))
        label = f"{name}, {result.rate:,}/s"
        axes.plot(one_in, latencies_ms, STYLES[style], color=colour, linewidth=1.5 * (1 + repeat), label=label)


def _draw_by_load(axes: Axes, name: str, results: Sequence[RateResult], colour: str) -> None:
    rates, is_sustained = np.array([each.rate for each in results]), np.array([each.is_sustained for each in results])
    axes.set_xticks(rates, [f"{rate:,}" for rate in rates])
    for percentile, style in zip(PERCENTILES, STYLES, strict=False):
        latencies_ms = np.array([np.percentile(each.latencies_ns, percentile) / 1e6 for each in results])
        axes.plot(rates, latencies_ms, style, color=colour, label=f"{name}, p{percentile}")
        for marker, chosen in (("o", is_sustained), ("x", ~is_sustained)):
            axes.scatter(rates[chosen], latencies_ms[chosen], marker=marker, color=colour)

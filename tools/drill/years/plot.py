"""Plots the daily measurements as SVG: a panel per measure, a line per log, process or protocol."""

from collections.abc import Iterator, Sequence

from seriatim.tools.drill.years.incidents import RESTORES
from seriatim.tools.drill.years.measurements import Day

TITLES = {"disk_mib": "Disk, MiB", "venue_memory_mib": "Memory, MiB", "logon_ms": "Slowest logon and first order, ms"}
COLOURS = "#0072b2", "#e69f00", "#009e73", "#d55e00", "#cc79a7", "#56b4e9", "#000000", "#999999", "#882255"
WIDTH, PANEL_HEIGHT = 800, 220
LEFT, RIGHT, TOP, BOTTOM = 60, 690, 35, 190
"""The edges of the plot area within a panel."""


def plot(days: Sequence[Day]) -> str:
    """Return the SVG document. Dashed lines mark the restores."""
    panels = (
        f'<g transform="translate(0 {index * PANEL_HEIGHT})">\n' + "\n".join(_panel(days, measure)) + "\n</g>"
        for index, measure in enumerate(TITLES)
    )
    size = f'width="{WIDTH}" height="{len(TITLES) * PANEL_HEIGHT}"'
    head = f'<svg xmlns="http://www.w3.org/2000/svg" {size} font-family="sans-serif" font-size="12">'
    return "\n".join([head, f'<rect {size} fill="white"/>', *panels, "</svg>\n"])


def _panel(days: Sequence[Day], measure: str) -> Iterator[str]:
    values: list[dict[str, float]] = [getattr(day, measure) for day in days]
    highest = max((value for day in values for value in day.values()), default=0) or 1
    xs = [LEFT + (RIGHT - LEFT) * index / max(len(days) - 1, 1) for index in range(len(days))]
    yield f'<text x="{LEFT}" y="{TOP - 12}" font-weight="bold">{TITLES[measure]}</text>'
    yield f'<path d="M{LEFT} {TOP}V{BOTTOM}H{RIGHT}" fill="none" stroke="black"/>'
    for y, text in ((TOP, f"{highest:,.0f}"), ((TOP + BOTTOM) / 2, f"{highest / 2:,.0f}"), (BOTTOM, "0")):
        yield f'<text x="{LEFT - 6}" y="{y + 4:.0f}" text-anchor="end">{text}</text>'
    for x, text in ((LEFT, "day 1"), ((LEFT + RIGHT) / 2, "dashed: restores"), (RIGHT, f"day {len(days)}")):
        yield f'<text x="{x:.0f}" y="{BOTTOM + 16}" text-anchor="middle">{text}</text>'
    restores = "".join(f"M{x:.0f} {TOP}V{BOTTOM}" for x, day in zip(xs, days, strict=True) if day.incident in RESTORES)
    yield f'<path d="{restores}" stroke="#ccc" stroke-dasharray="3"/>'
    for index, name in enumerate(dict.fromkeys(name for day in values for name in day)):
        colour = COLOURS[index % len(COLOURS)]
        points = (
            (x, BOTTOM - (BOTTOM - TOP) * day[name] / highest) for x, day in zip(xs, values, strict=True) if name in day
        )
        text = " ".join(f"{x:.0f},{y:.0f}" for x, y in points)
        yield f'<polyline points="{text}" fill="none" stroke="{colour}" stroke-width="1.5"/>'
        yield f'<text x="{RIGHT + 12}" y="{TOP + 10 + 16 * index}" fill="{colour}">{name}</text>'

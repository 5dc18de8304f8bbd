"""Plots a drill's timeline as SVG: the faults, the clients' latency, and each member's terms as the leader."""

from collections.abc import Iterator
from math import ceil, floor, log10

import numpy as np

from seriatim.tools.drill.failover.faults import NETWORK_FAULTS, Outage
from seriatim.tools.drill.failover.settings import Fault
from seriatim.tools.drill.failover.timeline import Term, Timeline

WIDTH = 880
LEFT, RIGHT_MARGIN = 72, 16
MARKS_Y, TOP, BOTTOM = 42, 54, 254
"""The row of the faults' marks, and the edges of the latency panel."""
LANES_TOP, LANE_HEIGHT = 284, 18
COLUMN_WIDTH = 2
"""Pixels per point of the latency curves."""
TICK_WIDTH_MIN, CHARACTER_WIDTH = 70, 7
HIGHEST, MEDIAN, LEADER, UNEXPLAINED, GRID = "#9ecae1", "#08519c", "#525252", "#cb181d", "#e5e5e5"
CROSS, DOWN, UP = "m-4-4 8 8m0-8-8 8", "m-4-4h8l-4 8z", "m-4 4h8l-4-8z"
SQUARE, DIAMOND, BARS, SLASH = "m-3-3h6v6h-6z", "m0-4 4 4-4 4-4-4z", "m-2-4v8m4-8v8", "m-3 4 6-8"
MARKS = {
    Fault.LEADER_KILL: ("#d55e00", DOWN),
    Fault.FOLLOWER_KILL: ("#e69f00", UP),
    Fault.MAJORITY_KILL: ("#882255", CROSS),
    Fault.MACHINE_LOSS: ("#000000", SQUARE),
    Fault.TRANSFER: ("#009e73", DIAMOND),
    Fault.PAUSE: ("#777777", BARS),
    Fault.PARTITION: ("#cc79a7", SLASH),
    Fault.CLIENT_PARTITION: ("#0072b2", SLASH),
    Fault.LARGE_PACKET_LOSS: ("#0072b2", BARS),
    Fault.TCP_RESET: ("#0072b2", CROSS),
    Fault.WRONG_CLOCK: ("#6a3d9a", DIAMOND),
    Fault.DAMAGED_RECORD: ("#6a3d9a", UP),
    Fault.DAMAGED_BLOCKS: ("#6a3d9a", SQUARE),
}
"""The colour and the path of each kind of fault."""


def fault_name(fault: Fault) -> str:
    """The kind of fault, in words."""
    return fault.replace("_", " ")


def plot(timeline: Timeline, nodes: int, width: int = WIDTH) -> str:
    """Return the SVG document."""
    return _Plot(timeline, nodes, width).svg()


class _Plot:
    def __init__(self, timeline: Timeline, nodes: int, width: int) -> None:
        self._timeline, self._nodes, self._width, self._right = timeline, nodes, width, width - RIGHT_MARGIN
        self._pixels_per_ns = (self._right - LEFT) / (timeline.end_ns - timeline.start_ns)
        due_ns, latencies_ns = timeline.latencies()
        columns = ((due_ns - timeline.start_ns) * self._pixels_per_ns // COLUMN_WIDTH).astype(np.int64)
        order = np.lexsort((latencies_ns, columns))
        used, firsts, counts = np.unique(columns[order], return_index=True, return_counts=True)
        sorted_ms = latencies_ns[order] / 1e6
        self._xs = LEFT + COLUMN_WIDTH * used + COLUMN_WIDTH // 2
        self._medians_ms, self._highest_ms = sorted_ms[firsts + counts // 2], sorted_ms[firsts + counts - 1]
        self._decades = range(floor(log10(self._medians_ms.min())), ceil(log10(self._highest_ms.max()) + 1e-9) + 1)

    def svg(self) -> str:
        height = LANES_TOP + self._nodes * LANE_HEIGHT + 24
        size = f'width="{self._width}" height="{height}"'
        head = (
            f'<svg xmlns="http://www.w3.org/2000/svg" {size} viewBox="0 0 {self._width} {height}" role="img" '
            'aria-label="Latency over time, with faults and leaders" font-family="sans-serif" font-size="12">'
        )
        parts = *self._legend(), *self._axes(), *self._curves(), *self._faults(), *self._terms()
        return "\n".join([head, f'<rect {size} fill="white"/>', *parts, "</svg>\n"])

    def _x(self, time_ns: int) -> float:
        return round(max(LEFT + (time_ns - self._timeline.start_ns) * self._pixels_per_ns, LEFT), 1)

    def _y(self, latency_ms: float) -> int:
        return round(BOTTOM - (BOTTOM - TOP) * (log10(latency_ms) - self._decades[0]) / (len(self._decades) - 1))

    def _legend(self) -> Iterator[str]:
        present = {outage.fault for outage in self._timeline.outages}
        entries = [("highest", HIGHEST, "m-4-4h8v8h-8z"), ("median", MEDIAN, "m-5 0h10")]
        entries += [(fault_name(fault), *MARKS[fault]) for fault in Fault if fault in present]
        yield _text(LEFT - 8, 14, "latency", "end")
        x, y = LEFT + 6, 10
        for name, colour, path in entries:
            if x + CHARACTER_WIDTH * len(name) > WIDTH:
                x, y = LEFT + 6, y + 16
            yield _mark(x, y, colour, path)
            yield _text(x + 9, y + 4, name)
            x += 28 + round(5.6 * len(name))

    def _axes(self) -> Iterator[str]:
        for decade in self._decades:
            y = self._y(10.0**decade)
            yield f'<path d="M{LEFT} {y}H{self._right}" stroke="{GRID}"/>'
            yield _text(LEFT - 8, y + 4, f"{10.0**decade:g} ms" if decade < 3 else f"{10 ** (decade - 3)} s", "end")
        steps_s = (factor * 10**power for power in range(9) for factor in (1, 2, 5))
        step_ns = next(step * 10**9 for step in steps_s if step * 1e9 * self._pixels_per_ns >= TICK_WIDTH_MIN)
        for time_ns in range(self._timeline.start_ns, self._timeline.end_ns, step_ns):
            x = self._x(time_ns)
            yield f'<path d="M{x} {BOTTOM}v4" stroke="{LEADER}"/>'
            yield _text(x, BOTTOM + 17, f"{(time_ns - self._timeline.start_ns) // 10**9} s", "middle")

    def _curves(self) -> Iterator[str]:
        def points(latencies_ms: np.ndarray) -> str:
            return " ".join(f"{x},{self._y(latency_ms)}" for x, latency_ms in zip(self._xs, latencies_ms, strict=True))

        outline = f"{self._xs[0]},{BOTTOM} {points(self._highest_ms)} {self._xs[-1]},{BOTTOM}"
        yield f'<polygon points="{outline}" fill="{HIGHEST}" stroke="{HIGHEST}" stroke-linejoin="round"/>'
        yield f'<polyline points="{points(self._medians_ms)}" fill="none" stroke="{MEDIAN}" stroke-linejoin="round"/>'

    def _faults(self) -> Iterator[str]:
        for outage in self._timeline.outages:
            x, (colour, path) = self._x(outage.start_ns), MARKS[outage.fault]
            line = f'<path d="M{x} {MARKS_Y}V{BOTTOM}" stroke="{colour}" opacity="0.25"/>'
            yield f'<g class="fault"><title>{self._describe(outage)}</title>{line}{_mark(x, MARKS_Y, colour, path)}</g>'

    def _describe(self, outage: Outage) -> str:
        wait_ms = self._timeline.longest_wait_ms(outage)
        return f"{fault_name(outage.fault)}, member {outage.member}: highest latency {wait_ms:,.0f} ms"

    def _terms(self) -> Iterator[str]:
        for member_id in range(1, self._nodes + 1):
            yield _text(LEFT - 8, LANES_TOP + member_id * LANE_HEIGHT - 7, f"member {member_id}", "end")
        terms = self._timeline.terms
        for term, end_ns in zip(terms, [*map(_predecessor_end_ns, terms[1:]), self._timeline.end_ns], strict=True):
            if term.leader is None:
                continue
            x, y = self._x(term.start_ns), LANES_TOP + (term.leader - 1) * LANE_HEIGHT
            width = max(round(self._x(end_ns) - x, 1), 1)
            colour = LEADER if term.cause or term is terms[0] else UNEXPLAINED
            box = f'x="{x}" y="{y}" width="{width}" height="{LANE_HEIGHT - 4}" fill="{colour}"'
            yield f'<rect class="term" {box}><title>term {term.number}: member {term.leader} leads</title></rect>'
            if width > CHARACTER_WIDTH * len(str(term.number)) + 4:
                yield f'<text x="{x + 2:.1f}" y="{y + 11}" fill="white" font-size="11">{term.number}</text>'
        note = "Each bar is a leader, with its term."
        if any(term.cause is None for term in terms[1:]):
            note += " Red marks an election that no fault explains."
        yield _text(LEFT, LANES_TOP + self._nodes * LANE_HEIGHT + 13, note)


def _predecessor_end_ns(term: Term) -> int:
    """The time at which the leader before this term stopped leading, as far as is known."""
    is_abrupt = term.cause and term.cause.fault not in (Fault.TRANSFER, *NETWORK_FAULTS)
    return term.cause.start_ns if term.cause and is_abrupt else term.start_ns


def _mark(x: float, y: float, colour: str, path: str) -> str:
    return f'<path d="M{x} {y}{path}" fill="{colour}" stroke="{colour}" stroke-width="1.5"/>'


def _text(x: float, y: float, text: str, anchor: str = "start") -> str:
    return f'<text x="{x}" y="{y}" text-anchor="{anchor}">{text}</text>'

"""The demo's statistics: two panels on a terminal, or a line per second in a pipe."""

from collections.abc import Sequence
from typing import NamedTuple

from rich.columns import Columns
from rich.console import RenderableType
from rich.panel import Panel
from rich.table import Table

from seriatim.tools.demo.book import TopOfBook
from seriatim.tools.demo.stats import Interval
from seriatim.tools.demo.traders import SYMBOLS

BAR_WIDTH = 12
PLAIN_HEADER = (
    f"{'s left':>7}{'orders':>12}{'orders/s':>11}{'executions':>12}{'p50, µs':>11}{'p99, µs':>11}{'max, µs':>11}"
)
COUNT_LABELS = {
    "sent": "orders sent",
    "answered": "orders acked",
    "cancelled": "orders cancelled",
    "executions": "executions",
}
ROLE_STYLES = {"leader": "bold green", "down": "bold red", "starting": "yellow"}


class NodeStatus(NamedTuple):
    """A node's name, its role, and the last seq that it has executed (0 if unknown)."""

    name: str
    role: str
    seq: int


def plain_line(interval: Interval, left_s: float) -> str:
    """A line in the columns of PLAIN_HEADER."""
    totals = interval.totals
    counts = f"{left_s:>7,.0f}{totals['sent']:>12,}{interval.rates['sent']:>11,.0f}{totals['executions']:>12,}"
    return counts + "".join(f"{_microseconds(value):>11}" for value in interval.latency_us.values())


def render(interval: Interval, nodes: Sequence[NodeStatus], book: TopOfBook, left_s: float) -> RenderableType:
    """Statistics on the left and the book on the right, within 80 columns and 24 lines."""
    title = f"{left_s:.0f} s left" if left_s > 0 else "ending"
    return Columns([Panel(statistics(interval, nodes), title=title), Panel(depth(book), title=f"book of {SYMBOLS[0]}")])


def statistics(interval: Interval, nodes: Sequence[NodeStatus]) -> Table:
    """Totals, the last second's rates and latencies, and the nodes."""
    table = Table.grid(padding=(0, 1))
    table.add_column(min_width=16)
    table.add_column(justify="right", min_width=11)
    table.add_column(justify="right", min_width=11)
    for name, label in COUNT_LABELS.items():
        table.add_row(label, f"{interval.totals[name]:,}", f"{interval.rates[name]:,.0f} /s")
    table.add_row()
    for name, latency_us in interval.latency_us.items():
        table.add_row(f"latency {name}", _microseconds(latency_us), "µs")
    table.add_row()
    table.add_row("", "role", "last seq", style="dim")
    for node in nodes:
        table.add_row(node.name, node.role, f"{node.seq:,}" if node.seq else "-", style=ROLE_STYLES.get(node.role))
    return table


def _microseconds(latency_us: float) -> str:
    return f"{latency_us:,.0f}" if latency_us else "-"


def depth(book: TopOfBook) -> Table:
    """Price levels with a bar for the quantity; sells above buys."""
    table = Table.grid(padding=(0, 1))
    table.add_column(justify="right", min_width=7)
    table.add_column(justify="right", min_width=7)
    table.add_column(min_width=BAR_WIDTH)
    quantities = [*book.bids["quantity"].tolist(), *book.asks["quantity"].tolist(), 1]
    quantity_max = max(quantities)
    for levels, colour in ((book.asks[::-1], "red"), (book.bids, "green")):
        for level in levels:
            bar = "█" * max(1, round(BAR_WIDTH * int(level["quantity"]) / quantity_max))
            price = f"{int(level['price']) / 100:,.2f}"
            table.add_row(f"[{colour}]{price}[/]", f"{int(level['quantity']):,}", f"[{colour}]{bar}[/]")
        if colour == "red":
            table.add_row("─" * 7, "─" * 7, "─" * BAR_WIDTH)
    return table

"""`seriatim top`: show a venue's live rates, latencies and lag."""

import json
from contextlib import ExitStack
from typing import Any

import click
from rich.console import Group
from rich.live import Live
from rich.markup import escape
from rich.table import Table

from seriatim.metrics._activity import PERCENTILES, Activity
from seriatim.tools.options.param_types import Number
from seriatim.tools.options.shared import driver_option, option
from seriatim.tools.output.labels import LEAF_LABELS
from seriatim.tools.output.tables import console, plain_table
from seriatim.venue.runtime.signals import stop_signals

STAGES = {
    "all": "order, from stamp to response",
    "gather": "  waiting for the previous commit",
    "commit": "  committing to disk",
    "wake": "  waking the node",
    "fix all": "FIX order, until its report is sent",
    "fix venue": "  round trip to the node",
}
"""Labels of the latency stages. Other stages are shown by name."""
NODE_STATES = {"runs": "running", "takes no orders": "not accepting orders", "none": "not running"}
REJECTS_SHOWN = HOLDERS_SHOWN = 3
MIB = 1 << 20


@click.command("top")
@driver_option("Media driver directory; the driver may start later or restart")
@option("--interval", type=Number(0.1, 3_600), default=1.0, metavar="SECONDS", help="Refresh interval.")
@option("--once", is_flag=True, help="Sample one interval, print it and exit.")
@option("--json", "as_json", is_flag=True, help="Print one JSON line per interval.")
def command(*, aeron_dir: str, interval: float, once: bool, as_json: bool) -> None:
    """Show live rates, latencies, process lag and retention of the local venue, until Ctrl-C.

    \b
    Examples:
      seriatim top
      seriatim top --once --json
    """
    activity = Activity(aeron_dir)
    activity.sample()
    is_live = not (once or as_json) and console.is_terminal
    with stop_signals() as stopped, ExitStack() as stack:
        live = stack.enter_context(Live(console=console, auto_refresh=False, screen=True)) if is_live else None
        while not stopped.wait(interval):
            sample = activity.sample()
            if as_json:
                click.echo(json.dumps(sample))
            elif live is not None:
                live.update(view(sample), refresh=True)
            else:
                console.print(view(sample))
            if once:
                return


def view(sample: dict[str, Any]) -> Group:
    """Render one sample of `Activity` in 80 columns."""
    tables = [rates(sample)]
    if sample["latency_us"]:
        tables.append(latencies(sample["latency_us"]))
    if sample["positions"]:
        tables.append(positions(sample["positions"]))
    if sample["retention"]:
        tables.append(retention(sample["retention"]))
    return Group(*tables)


def rates(sample: dict[str, Any]) -> Table:
    """Table of rates and current gauges."""
    title = f"node: {NODE_STATES[sample['node']]}"
    if member := sample["member"]:
        title = f"member {member['id']}: {member['role']}, term {member['term']:,}"
    table = plain_table(title, "per second", "now", "")
    gauges = [(name.replace("_", " "), f"{value:,}") for name, value in sample["state"].items()]
    for row, (name, rate) in enumerate(sample["per_second"].items()):
        label, value = gauges[row] if row < len(gauges) else ("", "")
        table.add_row(name.replace("_", " "), f"{rate:,.0f}", label, value)
    for reason, rate in sorted(sample["rejects_per_second"].items(), key=lambda item: -item[1])[:REJECTS_SHOWN]:
        table.add_row(f"  {reason}", f"{rate:,.0f}")
    return table


def latencies(stages: dict[str, dict[str, float | None]]) -> Table:
    """Table of latency percentiles per stage, in the sequence in which an order passes them."""
    table = plain_table("µs", *(LEAF_LABELS.get(name, name) for name in PERCENTILES))
    for stage in [*STAGES, *sorted(stages.keys() - STAGES.keys())]:
        if stage in stages:
            values = ("-" if value is None else f"{value:,.0f}" for value in stages[stage].values())
            table.add_row(STAGES.get(stage, stage), *values)
    return table


def positions(seqs: dict[str, int]) -> Table:
    """Table of each process's log position and its lag behind the leading one."""
    table = plain_table("log position", "seq", "lag")
    for name, seq in seqs.items():
        table.add_row(name, f"{seq:,}", f"{max(seqs.values()) - seq:,}")
    return table


def retention(logs: dict[str, dict[str, Any]]) -> Table:
    """Table of each log's retained size, and of the largest holds on its truncation."""
    table = plain_table("retention", "MiB")
    for name, usage in logs.items():
        table.add_row(name, f"{usage['kept_bytes'] / MIB:,.1f}")
        for holder, size in sorted(usage["held_bytes"].items(), key=lambda item: -item[1])[:HOLDERS_SHOWN]:
            table.add_row(escape(f"  held back by {holder}"), f"{size / MIB:,.1f}")
    return table

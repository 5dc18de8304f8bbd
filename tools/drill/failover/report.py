"""The drill's report: one HTML page without scripts or other files."""

from collections.abc import Iterable, Iterator, Mapping, Sequence
from html import escape
from typing import Any

from seriatim.tools.drill.failover.plot import WIDTH, fault_name, plot
from seriatim.tools.drill.failover.timeline import Timeline
from seriatim.tools.output.labels import field_rows, human

DETAIL_PIXELS_PER_S = 20
DETAIL_WIDTH_MAX = 30_000
COUNTS = {
    "acknowledged": "commands acknowledged",
    "lost": "lost",
    "repeated": "repeated",
    "elections": "elections",
    "unexplained_elections": "elections without a fault",
}
TIMES = {
    "failover_ms": "From killing the leader to the next response",
    "machine_loss_ms": "From the silent loss of the leader's machine to the next response",
    "transfer_ms": "Highest latency during a planned transfer",
    "steady_latency_ms": "Latency between faults",
}
STYLE = f"""
body {{ font: 15px/1.5 system-ui, sans-serif; color: #1a1a1a; background: white; max-width: {WIDTH}px;
       margin: 2em auto; padding: 0 1em }}
h1 {{ margin-bottom: 0 }} h2, summary {{ font-size: 1.15em; font-weight: bold; margin: 1.5em 0 .5em }}
summary {{ cursor: pointer }} .passed {{ color: #007a58 }} .failed {{ color: #cb181d }}
dl {{ display: flex; flex-wrap: wrap; gap: .5em 3em }} dl div {{ display: flex; flex-direction: column-reverse }}
dd {{ margin: 0; font-size: 1.8em; font-weight: bold }} dt {{ color: #555 }}
.scrolls {{ overflow-x: auto }}
table {{ border-collapse: collapse; width: 100%; font-variant-numeric: tabular-nums }}
th, td {{ padding: .2em .6em; border-bottom: 1px solid #e5e5e5; text-align: right; white-space: pre-line }}
th:first-child, td:first-child {{ text-align: left; padding-left: 0 }}
"""


def report(result: Mapping[str, Any], timeline: Timeline) -> str:
    """Return the page for the drill's printed `result`."""
    outcome = "passed" if result["passed"] else "failed"
    counts = (f"<div><dt>{label}</dt><dd>{human(result[name])}</dd></div>" for name, label in COUNTS.items())
    times = ((label, *result[name].values()) for name, label in TIMES.items() if name in result)
    fields = ((label, f"{value} {unit}".rstrip()) for label, value, unit in field_rows(result))
    fault_columns = "Fault", "Time, s", "Member", "Highest latency, ms", "New terms", "New leader"
    parts = (
        '<!doctype html>\n<html lang="en">\n<meta charset="utf-8">',
        '<meta name="viewport" content="width=device-width, initial-scale=1">',
        f"<title>Failover drill: {outcome}</title>\n<style>{STYLE}</style>",
        f'<h1>Failover drill: <span class="{outcome}">{outcome}</span></h1>',
        f"<p>{_summary(result)}</p>\n<dl>{''.join(counts)}</dl>",
        *_plots(timeline, result["nodes"]),
        _table(("Milliseconds", "p50", "p99", "Maximum"), times),
        f"<h2>Faults</h2>{_table(fault_columns, _fault_rows(timeline))}",
        f"<details{'' if result['passed'] else ' open'}><summary>All results</summary>",
        f"{_table(('Result', 'Value'), fields)}</details>\n</html>\n",
    )
    return "\n".join(parts)


def _summary(result: Mapping[str, Any]) -> str:
    text = (
        f"{result['nodes']} members and {result['sessions']:,} sessions at {result['commands_per_second']:,} commands "
        f"per second, through {sum(result['faults'].values()):,} faults in {result['seconds']:,.0f} s. "
        f"The election timeout was {result['election_timeout_ms']:,} ms, and the seed {result['seed']}."
    )
    if result["delay_ms"] or result["loss_percent"]:
        text += f" The network delayed packets by {result['delay_ms']:g} ms and lost {result['loss_percent']:g} %."
    if not result["partitioned"]:
        text += " Without network namespaces there were no partitions, and a lost machine was only frozen."
    return text


def _plots(timeline: Timeline, nodes: int) -> Iterator[str]:
    yield f'<div class="scrolls">{plot(timeline, nodes)}</div>'
    width = min((timeline.end_ns - timeline.start_ns) * DETAIL_PIXELS_PER_S // 10**9, DETAIL_WIDTH_MAX)
    if width > 2 * WIDTH:
        yield f'<p>Zoomed in; scroll sideways.</p><div class="scrolls">{plot(timeline, nodes, width)}</div>'


def _fault_rows(timeline: Timeline) -> Iterator[tuple[object, ...]]:
    for outage in timeline.outages:
        terms = [term for term in timeline.terms if term.cause == outage]
        yield (
            fault_name(outage.fault),
            f"{(outage.start_ns - timeline.start_ns) / 1e9:.1f}",
            f"{outage.member}, {'the leader' if outage.hit_leader else 'a follower'}",
            round(timeline.longest_wait_ms(outage)),
            ", ".join(str(term.number) for term in terms) or None,
            terms[-1].leader if terms else None,
        )


def _table(columns: Sequence[str], rows: Iterable[Sequence[object]]) -> str:
    def row(tag: str, cells: Sequence[object]) -> str:
        return "<tr>" + "".join(f"<{tag}>{escape(human(cell))}</{tag}>" for cell in cells) + "</tr>"

    return "\n".join(["<table>", row("th", columns), *(row("td", cells) for cells in rows), "</table>"])

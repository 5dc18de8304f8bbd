"""`seriatim drill failover`: kills, pauses and partitions the members of a cluster under load, then checks the result.

The members, their recorders, the clients and the clients' media driver are child processes. The clients use UDP.
"""

from pathlib import Path
from typing import Any

import click

from seriatim.cluster.admin.init import ELECTION_TIMEOUT_MS
from seriatim.cluster.config import CLUSTER_SIZES, TIMEOUT_MS
from seriatim.tools.drill.failover.attached import check_attachable
from seriatim.tools.drill.failover.linearizability import build_checker, check_linearizability
from seriatim.tools.drill.failover.plot import plot
from seriatim.tools.drill.failover.report import report
from seriatim.tools.drill.failover.run import run_faults
from seriatim.tools.drill.failover.settings import FailoverSettings, Fault
from seriatim.tools.drill.failover.verdict import check_record
from seriatim.tools.drill.options import drill, drill_folder
from seriatim.tools.options.param_types import Integer, NonEmptyPath, Number
from seriatim.tools.options.shared import option
from seriatim.tools.output import progress

ELECTION_TIMEOUT_MS_MAX = 10_000
"""The drill waits a minute for a leader, and an election may take several timeouts."""


def _fault_list(_context: click.Context, _option: click.Parameter, text: str | None) -> tuple[Fault, ...]:
    names = [] if text is None else text.replace("-", "_").split(",")
    if unknown := [name for name in names if name not in list(Fault)]:
        raise click.BadParameter(f"{unknown[0]!r} is not one of {', '.join(Fault)}.")
    return tuple(map(Fault, dict.fromkeys(names)))


def _check_settings(settings: FailoverSettings) -> None:
    if settings.sessions is not None and settings.sessions < settings.clients:
        raise click.UsageError(f"each of the {settings.clients} clients needs a session; lower --clients")
    timeout_ms = settings.election_timeout_ms or ELECTION_TIMEOUT_MS
    if 2 * settings.delay_ms >= timeout_ms:
        raise click.UsageError(
            f"a round trip of {2 * settings.delay_ms:g} ms outlasts the election timeout of {timeout_ms} ms; "
            "lower --delay-ms, or raise --election-timeout-ms"
        )
    check_attachable(settings)


def _check_outputs(files: list[Path]) -> None:
    """Fail before the run if a file cannot be written, without leaving empty files behind."""
    if len({file.resolve() for file in files}) < len(files):
        raise click.UsageError("--report and --plot need different files")
    for file in files:
        is_new = not file.exists()
        file.open("a").close()
        if is_new:
            file.resolve().unlink()


@click.command("failover", short_help="Kill, pause and partition a cluster's members under load.")
@option("--nodes", type=click.Choice(CLUSTER_SIZES), default=3, help="Number of members.")
@option("--kills", type=Integer(1), default=10, help="Number of kills. With --faults: number of faults of each kind.")
@option("--faults", metavar="KIND,…", callback=_fault_list, help=f"Inject only these: {', '.join(Fault)}.")
@option("--clients", type=Integer(1, 64), default=4, help="Number of client processes.")
@option("--sessions", type=Integer(1, 10_000), show_default="one per client", help="Total number of sessions.")
@option("--rate", type=Integer(100, 100_000), default=1_000, help="Commands per second per client.")
@option(
    "--election-timeout-ms",
    type=Integer(TIMEOUT_MS.minimum, ELECTION_TIMEOUT_MS_MAX),
    show_default="as for a new cluster",
    help="The cluster's election timeout.",
)
@option("--delay-ms", type=Number(0, 1_000), default=0.0, help="One-way delay between any two machines.")
@option("--loss-percent", type=Number(0, 20), default=0.0, help="Share of the packets between machines that are lost.")
@option("--attach", is_flag=True, help="Add gateways, with QuickFIX and HTTP clients and a receiver.")
@option("--postgres", metavar="ADDRESS", help="Add a sink into this new PostgreSQL database, over a Unix socket.")
@option("--linearizability", is_flag=True, help="Check the clients' history with porcupine. Needs Go.")
@option("--report", "report_file", type=NonEmptyPath(dir_okay=False), help="Write a report to this HTML file.")
@option("--plot", "plot_file", type=NonEmptyPath(dir_okay=False), help="Write the report's plot to this SVG file.")
@drill
def command(
    *, linearizability: bool, report_file: Path | None, plot_file: Path | None, **options: Any
) -> dict[str, Any]:
    """Kill, pause and partition the members of a cluster on this machine under load.

    Three of four kills hit the leader; the rest hit followers or a majority. For every ten kills there is also one
    loss of the leader's machine, one leadership transfer, one pause of a member, and one partition: full, partial or
    one-way. Each fault takes about two seconds.

    For every fifty kills, the leader once loses its clients, its large packets and its TCP connections. All members
    also crash three times, and return with a wrong clock, a damaged write-ahead record, or different damaged blocks.

    Network faults, delay and loss need permission to create network namespaces: run as root, or under `unshare -Ur`.
    The host's network is not changed. `partitioned` reports whether partitions were possible.

    Afterwards, every acknowledged command must be in each member's journal exactly once, with the same seq and order
    ID, the members' hashes must agree, and every client and store must have each of its executions once.

    `failover_ms` and `machine_loss_ms` run from the fault until a session has the response to a command that was due
    after it. `transfer_ms` is the highest latency during a transfer.

    \b
    Examples:
      seriatim drill failover --nodes 3 --kills 200 --json
      seriatim drill failover --faults leader_kill,transfer --sessions 1000
      seriatim drill failover --linearizability --report drill.html
      seriatim drill failover --attach --postgres postgresql:///drill
      seriatim drill failover --delay-ms 20 --loss-percent 1
      unshare -Ur seriatim drill failover --nodes 5 --seed 7
    """
    settings = FailoverSettings(**options)
    _check_settings(settings)
    _check_outputs([file for file in (report_file, plot_file) if file])
    with drill_folder() as folder:
        checker = build_checker(folder) if linearizability else None
        with progress("injecting faults", 1) as advance:
            record = run_faults(settings, folder, advance)
        verdict, timeline = check_record(record)
        if checker:
            verdict["porcupine"] = check_linearizability(checker, record.traders, record.outages[0].start_ns)
            verdict["passed"] = verdict.pop("passed") and verdict["porcupine"]["passed"]
    result = {**settings.summary(), **verdict}
    if report_file:
        report_file.write_text(report(result, timeline), encoding="utf-8")
    if plot_file:
        plot_file.write_text(plot(timeline, settings.nodes), encoding="utf-8")
    return result

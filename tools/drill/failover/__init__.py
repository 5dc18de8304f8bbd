"""`seriatim drill failover`: kills, pauses and partitions the members of a cluster under load, then checks the result.

Members, a recorder beside each, the clients and their media driver are child processes. The clients use UDP.
"""

from typing import Any

import click

from seriatim.cluster.config import CLUSTER_SIZES, TIMEOUT_MS
from seriatim.tools.drill.failover.run import run_faults
from seriatim.tools.drill.failover.settings import FailoverSettings, Fault
from seriatim.tools.drill.failover.verdict import check_record
from seriatim.tools.drill.options import drill, drill_folder
from seriatim.tools.options.param_types import Integer
from seriatim.tools.options.shared import option
from seriatim.tools.output import progress


def _fault_list(_context: click.Context, _option: click.Parameter, text: str | None) -> tuple[Fault, ...]:
    names = [] if text is None else text.replace("-", "_").split(",")
    if unknown := [name for name in names if name not in list(Fault)]:
        raise click.BadParameter(f"{unknown[0]!r} is not one of {', '.join(Fault)}.")
    return tuple(map(Fault, dict.fromkeys(names)))


@click.command("failover", short_help="Kill, pause and partition a cluster's members under load.")
@option("--nodes", type=click.Choice(CLUSTER_SIZES), default=3, help="Number of members.")
@option("--kills", type=Integer(1), default=10, help="Number of kills; with --faults, of each kind of fault.")
@option("--faults", metavar="KIND,…", callback=_fault_list, help=f"Inject only these: {', '.join(Fault)}.")
@option("--clients", type=Integer(1, 64), default=4, help="Number of client processes.")
@option("--sessions", type=Integer(1, 10_000), show_default="one per client", help="Sessions of all clients together.")
@option("--rate", type=Integer(100, 100_000), default=1_000, help="Commands per second per client.")
@option(
    "--election-timeout-ms",
    type=Integer(TIMEOUT_MS.minimum, TIMEOUT_MS.maximum),
    show_default="that of a new cluster",
    help="The cluster's election timeout.",
)
@drill
def command(**options: Any) -> dict[str, Any]:
    """Kill, pause and partition the members of a cluster on this machine under load.

    Three of four kills hit the leader, and the others followers or a majority. For every ten kills, the leader's whole
    machine falls silent, the leader hands over, a member is paused, and one is partitioned from its peers: fully,
    partly or one way. Each fault takes about two seconds.

    Partitions need the right to make network namespaces, which root has and `unshare -Ur` grants. They leave the
    machine's own network alone. `partitioned` reports whether they were possible.

    Afterwards, every acknowledged command must be in each member's journal exactly once, with the same seq and order
    ID, and the members' hashes must agree. `failover_ms` and `machine_loss_ms` run from the fault until a session has
    the response to a command that was due after it. `transfer_ms` is the highest latency during a transfer.

    \b
    Examples:
      seriatim drill failover --nodes 3 --kills 200 --json
      seriatim drill failover --faults leader_kill,transfer --sessions 1000
      unshare -Ur seriatim drill failover --nodes 5 --seed 7
    """
    settings = FailoverSettings(**options)
    if settings.sessions is not None and settings.sessions < settings.clients:
        raise click.UsageError(f"each of the {settings.clients} clients needs a session; lower --clients")
    with drill_folder() as folder, progress("injecting faults", 1) as advance:
        verdict, _ = check_record(run_faults(settings, folder, advance))
    return {
        "nodes": settings.nodes,
        "clients": settings.clients,
        "sessions": settings.sessions or settings.clients,
        "seed": settings.seed,
        **verdict,
    }

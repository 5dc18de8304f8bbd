"""`seriatim drill power`: runs the power cuts of `power`, then the failed flushes of `flushes`."""

from typing import Any

import click

from seriatim.tools.drill.cluster_power import cut_power, trace_cluster
from seriatim.tools.drill.flushes import flush_drill
from seriatim.tools.drill.mutant import MUTANTS
from seriatim.tools.drill.options import drill, drill_folder
from seriatim.tools.drill.power import power_drill
from seriatim.tools.options.param_types import Integer
from seriatim.tools.options.shared import nodes_option, option
from seriatim.tools.output import progress

IMAGES, CLUSTER_CUTS, FLUSH_CASES = 300, 20, 12


@click.command("power", short_help="Simulate power cuts and failed flushes.")
@nodes_option("With 3 or 5: cut the power of all members of a cluster at once.")
@option(
    "--images",
    type=Integer(0),
    show_default=f"{IMAGES}; with --nodes {CLUSTER_CUTS}",
    help="Approximate number of disk images to recover.",
)
@option("--flushes", type=Integer(0), show_default=str(FLUSH_CASES), help="Number of runs with one failed flush each.")
@option("--every-flush", is_flag=True, help="Instead of --flushes: fail every flush in all three ways.")
@option(
    "--mutant",
    type=click.Choice(MUTANTS),
    help="Inject a bug to prove that the drill detects it. nosync: LMDB does not sync. nosearch: recovery misses an "
    "unreferenced last block. reuse: the write-ahead log is reused before a sync. nowriteback: the page cache is "
    "trusted after a failed flush.",
)
@drill
def command(
    *, nodes: int, images: int | None, flushes: int | None, every_flush: bool, mutant: str | None, seed: int
) -> dict[str, Any]:
    """Simulate power cuts and failed flushes, and check the recovery.

    The drill traces a node's writes and syncs while a client trades and the node is killed, stopped and restarted. For
    random points in the trace it builds the disk images that a power cut could leave: all synced data, plus none, all
    or any subset of the rest, with the last write possibly torn between sectors.

    It then fails one flush per run, during journal creation, recovery, trading, shutdown, a snapshot or a truncation.
    The flush returns EIO or ENOSPC, or its process is killed before it sees the error. The data stays in the page
    cache, and no later flush writes it. The node restarts and trades, and then the power is cut.

    Every command acknowledged before a cut must be recovered from every image, in order and once. The drill checks
    several images per second; each failed flush takes a few seconds.

    With --nodes, each cut gives every member an image, and the cluster is started on them, which takes a few seconds.
    No flushes are failed.

    \b
    Examples:
      seriatim drill power --json
      seriatim drill power --nodes 3
      seriatim drill power --images 2000
      seriatim drill power --images 0 --every-flush
      seriatim drill power --mutant nosync       must fail
    """
    if nodes > 1:
        if images == 0 or flushes or every_flush or mutant:
            raise click.UsageError("--nodes cannot be combined with --images 0, --flushes, --every-flush or --mutant")
        cuts = images or CLUSTER_CUTS
        with drill_folder() as folder, progress("cutting power", cuts) as advance:
            return cut_power(trace_cluster(nodes, seed, folder), cuts, seed, advance)
    images = IMAGES if images is None else images
    if every_flush and flushes is not None:
        raise click.UsageError("give --flushes or --every-flush, not both")
    cases = FLUSH_CASES if flushes is None and not every_flush else flushes
    if not images and cases == 0:
        raise click.UsageError("with --images 0 and --flushes 0 there is nothing to check")
    verdict: dict[str, Any] = {"mutant": mutant, "seed": seed, "passed": True}
    if images:
        with drill_folder() as folder, progress("cutting power", images) as advance:
            verdict = power_drill(images, seed, folder, mutant, advance)
    if cases != 0:
        with drill_folder() as folder, progress("failing flushes", cases) as advance:
            verdict["failed_flushes"] = flush_result = flush_drill(cases, seed, folder, mutant, advance)
        verdict["passed"] = verdict.pop("passed") and flush_result["passed"]
    return verdict

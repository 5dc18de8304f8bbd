"""`seriatim bench`: benchmarks. Each is a module with a `command`, and measures its baselines in the same run."""

from pathlib import Path

import click

from seriatim._build import PROFILE
from seriatim.tools.bench import (
    aeron,
    backtest,
    bus,
    campaign,
    catch_up,
    engine,
    fix,
    headline,
    journal,
    link,
    marketdata,
    neighbours,
    path,
    query,
    recovery,
    snapshot,
    subscribers,
    venue,
)
from seriatim.tools.bench.options import PREFIX, core_option, folder_option
from seriatim.tools.options.param_types import Number
from seriatim.tools.options.shared import json_option, option
from seriatim.venue.runtime.scratch import scratch_folder


@click.group("bench", invoke_without_command=True)
@option("--seconds", type=Number(0.5), default=3, help="Duration of each headline measurement, in seconds.")
@core_option
@option(
    "--peers",
    "with_peers",
    is_flag=True,
    help="Also measure third-party systems from PyPI and Maven Central. Needs a C++ compiler, a JDK and Maven.",
)
@folder_option
@json_option
@click.pass_context
def command(
    context: click.Context, *, seconds: float, core: int | None, with_peers: bool, folder: Path, as_json: bool
) -> None:
    """Measure throughput and latency on this machine.

    Without a subcommand, runs the headline benchmarks in about two minutes. Results are printed with baselines from
    the same run, such as the disk's write latency. Use a quiet machine, and compare results only within one run.

    --core pins our node in the IPC benchmarks. Peers are never pinned.

    \b
    Examples:
      seriatim bench
      seriatim bench --peers
      seriatim bench venue --nodes 3
      seriatim bench path --durability relaxed
      seriatim bench bus --peer
      seriatim bench engine --json
      seriatim bench journal commit .
    """
    if context.invoked_subcommand is None:
        with scratch_folder(PREFIX, folder) as scratch:
            headline.show(headline.measure(seconds, scratch, core, with_peers), as_json)
    elif core is not None or with_peers:
        raise click.UsageError(f"options of {context.invoked_subcommand} must come after its name")


@command.result_callback()
def warn_of_profile(_result: object, **_options: object) -> None:
    """Say below the figures that they are not those of a wheel."""
    if PROFILE != "release":
        click.echo(f"These figures are from a slower build, with the profile `{PROFILE}`.", err=True)
        click.echo("To compare or publish figures, run `make setup PROFILE=release` first.", err=True)


for benchmark in (
    aeron,
    backtest,
    bus,
    campaign,
    catch_up,
    engine,
    fix,
    journal,
    link,
    marketdata,
    neighbours,
    path,
    query,
    recovery,
    snapshot,
    subscribers,
    venue,
):
    command.add_command(benchmark.command)

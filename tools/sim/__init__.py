"""`seriatim sim`: deterministic simulation with a virtual clock, network and disk, and seeded faults."""

import json
import sys
import time
from collections.abc import Iterator
from dataclasses import replace

import click
from rich.table import Table

from seriatim.simulator import CLUSTER_FAULTS, FAULTS, ClusterSimulation, RunResult, Simulation, run, shrink
from seriatim.simulator.fix._simulation import FIX_STEPS, FixSimulation, faults_with_fix, run_fix
from seriatim.simulator.simulation import CLIENTS, CLIENTS_MAX, CLUSTER_STEPS, STEPS, add
from seriatim.tools.options.param_types import Integer
from seriatim.tools.options.shared import json_option, option
from seriatim.tools.output import emit, progress
from seriatim.tools.output.tables import console, stderr_console
from seriatim.tools.sim.mutants import run_mutants

RELAXED_EVERY = 4
"""Every fourth seed runs with `relaxed` durability, unless --durability is given."""

FAULTS_HELP = """
\b
Faults:
  crash        the node crashes, possibly in the middle of a commit
  restart      the node stops cleanly and restarts
  cut          a connection breaks and loses its messages in flight
  ghost        a client reconnects with old messages still in flight
  corrupt      a bit of a command flips in transit
  twice        a message is delivered twice
  deaf         a client stops reading for a while (slow consumer)
  rival        another client logs on to a client's session
  slow-disk    commits are slow for a while
  full-disk    the disk is full for a while
  bit-rot      a bit of the journal flips while the node is down
  clock-back   the clock is set back before a restart
  operator     admin commands: phases, halts, limits, kills and busts
  old-streams  client streams survive a crash and reach the next node

\b
A cluster has these instead of clock-back and old-streams:
  loss          messages between members are lost
  delay         they are delayed
  duplicate     they arrive again later
  reorder       they overtake each other
  garbage       a member receives a malformed or foreign message
  partition     the cluster splits in two
  one-way       a member can only send, or only receive
  partial       members reach each other only through a third
  pause         a member is suspended for a while
  power-cut     all members crash at once
  torn-write    a crash keeps only some sectors of a write
  stalled-disk  one disk, or every disk, completes nothing for a while
  rollback      a follower restarts from an old copy of its disk
  clock-skew    a member's wall clock is wrong by up to 50 s
  diverge       a member's state differs from the others'
  wipe          a member restarts with an empty journal
  transfer      an operator moves the leadership
  reconfigure   an operator removes a member, or adds one
  upgrade       members of two logic versions run, and are upgraded
  recover       a new cluster continues from one member's disk
  small-mtu     a member's large messages are lost
  client-cut    a member receives from its peers, but not from clients
  wrong-clock   all members crash, and one clock is 30 days off
  last-record   all members crash, and a bit flips in one's newest record
  segment-rot   blocks in every member's segments are damaged

\b
--fix has the default faults of a SimulatedVenue, and:
  fix-kill  a FIX gateway is killed, and restarts
  fix-cut   its TCP connections break and lose their bytes in flight
"""


@click.command("sim", epilog=FAULTS_HELP)
@option("--seed", type=Integer(0), default=0, help="First seed.")
@option("--seeds", type=Integer(1), default=1, help="Number of consecutive seeds.")
@option(
    "--nodes",
    type=click.Choice([1, 3, 5]),
    help="Number of nodes; more than one form a cluster. [default: 1; with --mutants, a single node and a cluster]",
)
@option(
    "--steps",
    type=Integer(0),
    help=f"Steps per seed before faults stop. [default: {STEPS}; {CLUSTER_STEPS} in a cluster; {FIX_STEPS} with --fix]",
)
@option("--clients", type=Integer(0, CLIENTS_MAX), default=CLIENTS, help="Simulated clients.")
@option("--real-clients", is_flag=True, help="Use the production client, with its readers and a fallback route.")
@option("--fix", is_flag=True, help="Let the clients trade over FIX, and check that each report arrives once.")
@option("--faults", default="all", help="Faults to inject: all, none, or a comma-separated list of those below.")
@option(
    "--durability",
    type=click.Choice(["fsync", "relaxed"]),
    help="Use one mode only, on a single node. [default: every fourth seed is relaxed]",
)
@option("--shrink", "shrinks", is_flag=True, help="Reduce each failure to a minimal reproduction.")
@option(
    "--mutants", is_flag=True, help="Inject known bugs and check that each is detected. Needs the sources and cargo."
)
@json_option
def command(
    *,
    seed: int,
    seeds: int,
    nodes: int | None,
    steps: int | None,
    clients: int,
    real_clients: bool,
    fix: bool,
    faults: str,
    durability: str | None,
    shrinks: bool,
    mutants: bool,
    as_json: bool,
) -> None:
    """Run deterministic fault simulations.

    The production cores run in one thread on a virtual clock, network and disk. The seed decides which packets are
    lost, delayed, duplicated or corrupted, and when nodes crash and disks fill up or corrupt data.

    After every step the simulator checks that no acknowledged command is lost or executed twice, that replicas agree,
    and that the log has no gap. At the end it checks that all clients catch up. In a cluster it also checks that each
    term has one leader, that only blocks on a majority of the disks are executed, and that all intact members converge.
    Every fifth seed trades with scarce funds, and checks balances, holds, fees and transfers.

    A seed gives the same run on every machine. The exit code is 1 if an invariant is violated.

    \b
    Examples:
      seriatim sim --seeds 1000
      seriatim sim --nodes 3 --seeds 1000
      seriatim sim --real-clients --steps 20000 --seeds 100
      seriatim sim --fix --nodes 3 --seeds 20
      seriatim sim --seed 42 --faults crash,cut --shrink
      seriatim sim --mutants --seeds 4000
    """
    if fix and (mutants or real_clients or durability):
        raise click.UsageError("--fix cannot be combined with --mutants, --real-clients or --durability")
    if mutants and real_clients:
        raise click.UsageError("--mutants chooses the clients for each mutant; leave out --real-clients")
    if mutants:
        report_mutants(seeds if seeds > 1 else 600, steps, nodes, as_json)
        return
    if fix:
        nodes, durability = nodes or 1, "fsync"
        first = FixSimulation(seed, clients=clients, faults=faults_of(faults, faults_with_fix(nodes)), nodes=nodes)
    elif nodes in (None, 1):
        first = Simulation(seed, clients=clients, faults=faults_of(faults))
    elif durability is None:
        first = ClusterSimulation(seed, clients=clients, faults=faults_of(faults, CLUSTER_FAULTS), nodes=nodes)
    else:
        raise click.UsageError("--durability is for a single node; a cluster's is always quorum")
    first = replace(first, steps=first.steps if steps is None else steps, real_clients=real_clients)
    replace(first, seed=seed + seeds - 1)  # validate the last seed before the first one runs
    report_seeds(first, seeds, durability, shrinks=shrinks, as_json=as_json)


def report_seeds(first: Simulation, seeds: int, durability: str | None, *, shrinks: bool, as_json: bool) -> None:
    """Run each seed and print the totals and the failures."""
    result, failures = run_seeds(simulations(first, seeds, durability), seeds)
    failed = [failure(simulation, outcome, shrinks) for simulation, outcome in failures]
    emit({**result, "failed": failed} if as_json else result, as_json, "seriatim sim")
    for report in failed if not as_json else []:
        stderr_console.print(
            f"[bold red]seed {report['seed']}:[/] {report['what']}\n  {report['repeat']}",
            highlight=False,
            soft_wrap=True,
        )
    if failed:
        sys.exit(1)


def run_seeds(runs: Iterator[Simulation], seeds: int) -> tuple[dict[str, object], list[tuple[Simulation, RunResult]]]:
    """Run the simulations. Returns their totals, and those that failed."""
    start_s = time.monotonic()
    failures: list[tuple[Simulation, RunResult]] = []
    exercised: dict[str, int] = {}
    steps = trace = 0
    with progress("simulating", seeds) as advance_to:
        for done, simulation in enumerate(runs, 1):
            outcome = run_fix(simulation) if isinstance(simulation, FixSimulation) else run(simulation)
            add(exercised, [outcome])
            steps += outcome.steps
            # One hash over the trace hashes of all runs, in the manner of FNV.
            trace = (trace * 0x100000001B3 ^ outcome.trace) & (1 << 64) - 1
            if outcome.violation:
                failures.append((simulation, outcome))
            advance_to(done)
    return {
        "seeds": seeds,
        "steps": steps,
        "failures": len(failures),
        "exercised": exercised,
        "seeds_per_minute": round(60 * seeds / (time.monotonic() - start_s)),
        "trace": f"{trace:016x}",
    }, failures


def faults_of(text: str, known: tuple[str, ...] = FAULTS) -> tuple[str, ...]:
    """Parse `--faults`. Raises UsageError for a name that is not in `known`."""
    names = tuple(name.strip() for name in text.split(","))
    if names in (("all",), ("none",)):
        return known if names == ("all",) else ()
    if unknown := [name for name in names if name not in known]:
        choices = ", ".join(known)
        raise click.UsageError(f"--faults takes all, none or comma-separated names, not {unknown[0]!r}: {choices}")
    return names


def simulations(first: Simulation, seeds: int, durability: str | None) -> Iterator[Simulation]:
    """Yield one simulation per seed."""
    for seed in range(first.seed, first.seed + seeds):
        relaxed = first.durability == "fsync" and seed % RELAXED_EVERY == RELAXED_EVERY - 1
        yield replace(first, seed=seed, durability=durability or ("relaxed" if relaxed else first.durability))


def failure(simulation: Simulation, outcome: RunResult, shrinks: bool) -> dict[str, object]:
    """Describe a failure, with the command that reproduces it."""
    shrunk = None
    if shrinks:
        shrunk = shrink(simulation, run_fix) if isinstance(simulation, FixSimulation) else shrink(simulation)
    if shrunk is not None:
        simulation, outcome = shrunk
    return {
        "seed": simulation.seed,
        "what": outcome.violation,
        "step": outcome.steps,
        "repeat": simulation.command,
        "shrunk": shrunk is not None,
    }


def report_mutants(seeds: int, steps: int | None, nodes: int | None, as_json: bool) -> None:
    """Run each mutant and print how many seeds it took to detect it."""
    results = run_mutants(seeds, steps, nodes)
    if as_json:
        print(json.dumps({"mutants": results, "missed": sum(row["seeds"] is None for row in results)}))
    else:
        table = Table("mutant", "nodes", "seeds", "violation")
        for row in results:
            table.add_row(row["name"], str(row["nodes"]), str(row["seeds"] or "not found"), row["what"])
        console.print(table)
    if any(row["seeds"] is None for row in results):
        sys.exit(1)

"""`seriatim drill failover`: kills, pauses and partitions the members of a cluster under load, then checks the result.

Members, a recorder beside each, the clients and their media driver are child processes. The clients use UDP. Their
events are checked against the shortest journal, and all journals against each other.
"""

import random
import time
from collections import defaultdict
from collections.abc import Callable, Mapping, Sequence
from contextlib import ExitStack
from dataclasses import dataclass
from pathlib import Path
from typing import Any, NamedTuple

import click
import numpy as np

from seriatim.cluster.config import CLUSTER_SIZES
from seriatim.cluster.init import init_cluster
from seriatim.errors import ConfigError, NodeFailed
from seriatim.tools.drill.cluster_faults import Fault, FaultInjector, plan_faults
from seriatim.tools.drill.journal_checker import check_events, read_history
from seriatim.tools.drill.network import CLIENTS, Network
from seriatim.tools.drill.options import drill, drill_folder
from seriatim.tools.drill.traders import Traders
from seriatim.tools.journal.replicas import compare_replicas
from seriatim.tools.options.param_types import Integer
from seriatim.tools.options.shared import option
from seriatim.tools.output import progress
from seriatim.tools.supervisor.cluster import SupervisedCluster
from seriatim.tools.supervisor.driver import supervised_driver
from seriatim.tools.supervisor.process import SupervisedProcess, start_together
from seriatim.tools.synthetic import definition

SEGMENT_MIB = 2
SNAPSHOT_EVERY = 20_000
STEADY_S_MAX = 0.3
"""Longest time between a recovery and the next fault."""
OVERLAP_SHARE = 0.5
"""Fraction of faults, other than kills of the leader, that do not wait until restarted members have caught up."""


@dataclass(frozen=True, slots=True)
class FailoverOptions:
    """Parameters of the drill."""

    nodes: int
    kills: int
    seed: int
    clients: int = 4
    rate: int = 1_000
    """Commands per second per client."""


class Outage(NamedTuple):
    """A fault, from its start until every client was served again, on the monotonic clock."""

    fault: Fault
    start_ns: int
    end_ns: int


@dataclass(frozen=True, slots=True)
class FailoverRecord:
    """The input of the drill's checker. Journals and final states are by member id."""

    journals: Mapping[int, Path]
    final_states: Mapping[int, Mapping[str, Any]]
    received: Sequence[np.ndarray]
    """Each client's events, as a RECEIVED_EVENT array."""
    outages: Sequence[Outage]
    term: int
    """The last Raft term, which is the number of elections."""
    network_problem: str | None
    """The reason why partitions were impossible; None if they were possible."""


def run_faults(
    options: FailoverOptions, folder: Path, on_progress: Callable[[float], None] = lambda _: None
) -> FailoverRecord:
    """Run the drill in the empty directory `folder`. Raises NodeFailed or NoAnswer if the cluster stops working."""
    with ExitStack() as stack:
        try:
            network, network_problem = Network(stack, range(1, options.nodes + 1)), None
        except ConfigError as error:
            network, network_problem = None, str(error)
        cluster, recorders = _start_cluster(stack, options.nodes, folder, network)
        launcher = network.launcher(CLIENTS) if network else ()
        connection = cluster.connection(stack.enter_context(supervised_driver(launcher=launcher)))
        traders = Traders(stack, folder, lambda: f"the members' logs:\n{cluster.log_tails()}")
        for index in range(options.clients):
            flow = {"seed": options.seed + index, "rate": options.rate, "sends_noise": index == 0}
            traders.add(launcher=launcher, connection=connection, **flow)
        outages = _inject_faults(options, cluster, network, traders, on_progress)
        received = traders.finish()
        cluster.await_caught_up()
        term = max(member.counters().get("term", 0) for member in cluster.members)
        for recorder in recorders:
            recorder.stop()  # raises if it has found that its member diverged
        final_states = cluster.stop()
    journals = {member.id: member.journal for member in cluster.members}
    if len(final_states) < len(journals):
        raise NodeFailed(f"a member has exited by itself\n{cluster.log_tails()}")
    return FailoverRecord(journals, final_states, received, outages, term, network_problem)


def _start_cluster(
    stack: ExitStack, nodes: int, folder: Path, network: Network | None
) -> tuple[SupervisedCluster, list[SupervisedProcess]]:
    """Start the members and their recorders, and list an instrument."""
    hosts = [network.address(member_id) for member_id in range(1, nodes + 1)] if network else []
    file = init_cluster(folder / "cluster", nodes, hosts=hosts, segment_bytes=SEGMENT_MIB << 20, with_recorders=True)
    listen_options = ["--listen-beyond-loopback"] if network else []
    cluster = SupervisedCluster(file, ["--segment-mib", str(SEGMENT_MIB), *listen_options])
    recorders = cluster.recorders("--segment-mib", "4", "--snapshot-every", str(SNAPSHOT_EVERY), *listen_options)
    if network:
        for member in cluster.members:
            member.command[:0] = recorders[member.id].command[:0] = network.launcher(member.id)
    stack.enter_context(cluster)
    for recorder in recorders.values():
        stack.callback(recorder.close)
    start_together(recorders.values())
    cluster.administer(definition(1, "OAK"))
    return cluster, list(recorders.values())


def _inject_faults(
    options: FailoverOptions,
    cluster: SupervisedCluster,
    network: Network | None,
    traders: Traders,
    on_progress: Callable[[float], None],
) -> list[Outage]:
    rng, outages = random.Random(options.seed), []
    injector = FaultInjector(cluster, network, rng, traders.await_responses)
    faults = plan_faults(options.kills, rng, can_partition=network is not None)
    for fault in faults:
        if rng.random() >= OVERLAP_SHARE or fault is Fault.LEADER_KILL:
            cluster.await_caught_up()
        traders.await_responses()
        time.sleep(rng.uniform(0, STEADY_S_MAX))
        start_ns = time.monotonic_ns()
        injector.inject(fault)
        outages.append(Outage(fault, start_ns, time.monotonic_ns()))
        cluster.check_running()
        cluster.start()
        on_progress(len(outages) / len(faults))
    return outages


def check_record(record: FailoverRecord) -> dict[str, Any]:
    """The drill's verdict."""
    replicas = compare_replicas(record.journals, record.final_states)
    events = check_events(read_history(record.journals[replicas.shortest]), np.concatenate(record.received))
    gaps_ms: dict[Fault, list[float]] = defaultdict(list)
    for outage in record.outages:
        gaps_ms[outage.fault] += [longest_gap_ms(received["time_ns"], outage) for received in record.received]
    p50, p99, longest = np.percentile(gaps_ms.pop(Fault.LEADER_KILL), (50, 99, 100))
    return {
        "faults": {fault.value: sum(outage.fault is fault for outage in record.outages) for fault in Fault},
        "elections": record.term,
        "partitioned": record.network_problem is None,
        "not_partitioned_because": record.network_problem,
        "acknowledged": events.acknowledged,
        "lost": events.lost,
        "differing": events.differing,
        "repeated": events.repeated,
        "hashes_agree": replicas.agree,
        "failover_ms": {"p50": round(p50), "p99": round(p99), "max": round(longest)},
        "longest_gap_ms": {fault.value: round(max(gaps_ms[fault])) for fault in Fault if fault in gaps_ms},
        "answered_again": events.answered_again,
        "passed": replicas.agree and not (events.lost or events.differing or events.repeated),
    }


def longest_gap_ms(times_ns: np.ndarray, outage: Outage) -> float:
    """The longest interval between two successive events of one client that overlaps an outage."""
    first, last = np.searchsorted(times_ns, (outage.start_ns, outage.end_ns))
    return float(np.diff(times_ns[first - 1 : last]).max()) / 1e6


@click.command("failover", short_help="Kill, pause and partition a cluster's members under load.")
@option("--nodes", type=click.Choice(CLUSTER_SIZES), default=3, help="Number of members.")
@option("--kills", type=Integer(1), default=10, help="Number of kills.")
@option("--clients", type=Integer(1, 64), default=4, help="Number of client processes.")
@option("--rate", type=Integer(100, 100_000), default=1_000, help="Commands per second per client.")
@drill
def command(*, nodes: int, kills: int, clients: int, rate: int, seed: int) -> dict[str, Any]:
    """Kill, pause and partition the members of a cluster on this machine under load.

    Three of four kills hit the leader, and the others followers or a majority. For every four kills, a member is paused
    and one is partitioned from its peers: fully, partly or one way. Each fault takes a few seconds.

    Partitions need the right to make network namespaces, which root has and `unshare -Ur` grants. They leave the
    machine's own network alone. `partitioned` reports whether they were possible.

    Afterwards, every acknowledged command must be in each member's journal exactly once, with the same seq and order
    ID, and the members' hashes must agree. `failover_ms` is the time for which a client gets no response when the
    leader is killed.

    \b
    Examples:
      seriatim drill failover --nodes 3 --kills 50 --json
      unshare -Ur seriatim drill failover --nodes 5 --seed 7
    """
    with drill_folder() as folder, progress("injecting faults", 1) as advance:
        verdict = check_record(run_faults(FailoverOptions(nodes, kills, seed, clients, rate), folder, advance))
    return {"nodes": nodes, "kills": kills, "clients": clients, "seed": seed, **verdict}

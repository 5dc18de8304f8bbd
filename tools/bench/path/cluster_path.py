"""`seriatim bench path --nodes`: the order path through a cluster on this machine, and then through a single node.

Both runs use an IPC client, so the difference is the cost of replication. The members share this machine's cores
and disk, unlike in a real cluster.
"""

from collections.abc import Iterator
from contextlib import contextmanager
from pathlib import Path

from seriatim.client import Client
from seriatim.cluster.admin.init import init_cluster
from seriatim.config import ClientConfig
from seriatim.errors import NodeFailed, SeriatimError
from seriatim.tools.bench.load import wait_prepared
from seriatim.tools.bench.path.contenders import TIMEOUT_S, OwnVenue, PathSettings, measure_closed_loop
from seriatim.tools.bench.path.open_loop import PathResult, measure_rates, rate_fields
from seriatim.tools.output import progress
from seriatim.venue.supervisor.cluster import SupervisedCluster, SupervisedMember
from seriatim.venue.supervisor.node import SupervisedNode


def measure_cluster(settings: PathSettings, folder: Path) -> PathResult:
    """Run the benchmark with its journals in `folder`. Raises NodeFailed if the leader changes."""
    is_hot = settings.idle_mode == "hot"
    with progress("measuring", 2) as advance_to:
        file = init_cluster(folder / "cluster", settings.nodes)
        with (
            SupervisedCluster(file, ("--low-latency",) if is_hot else ()) as cluster,
            stable_leader(cluster) as (_, config),
            Client(config) as client,
        ):
            own = OwnVenue(client, settings)
            replicated = measure_closed_loop(own, settings).own_fields()
            # A follower that was left far behind would flatter the result.
            replicated["followers_caught_up_s"] = round(cluster.await_caught_up(), 2)
            rates = measure_rates(own, settings)
        advance_to(1)
        with SupervisedNode(folder / "journal", low_latency=is_hot) as node:
            wait_prepared(node.journal)
            with Client(node.client_config(timeout_s=TIMEOUT_S)) as client:
                own = OwnVenue(client, settings)
                single, single_rates = measure_closed_loop(own, settings).own_fields(), measure_rates(own, settings)
    fields = {
        **settings.summary(),
        **replicated,
        **rate_fields(rates),
        "one_node": {"durability": "fsync", **single, **rate_fields(single_rates)},
        "throughput_over_one_node": round(replicated["orders_per_second"] / single["orders_per_second"], 2),
        "rtt_over_one_node": round(replicated["rtt_us"]["p50"] / single["rtt_us"]["p50"], 2),
    }
    return PathResult(fields, {"Seriatim": rates, "Seriatim, one node": single_rates})


@contextmanager
def stable_leader(cluster: SupervisedCluster) -> Iterator[tuple[SupervisedMember, ClientConfig]]:
    """Yield the leader and the settings of its IPC client. Raises NodeFailed if the body fails after an election."""
    for member in cluster.members:
        wait_prepared(member.journal)
    leader = cluster.leader()
    try:
        yield leader, ClientConfig(aeron_dir=leader.aeron_dir, key=cluster.key, timeout_s=TIMEOUT_S, reconnect_s=0)
    except SeriatimError as error:
        if leader.is_running and not any("stepped down" in line for line in list(leader.log)):
            raise
        raise NodeFailed(
            f"member {leader.id} stopped leading during the measurement; repeat it on a quiet machine\n"
            f"{leader.log_tail()}"
        ) from error

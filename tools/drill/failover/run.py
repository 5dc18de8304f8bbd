"""Runs the cluster, the clients and the faults of `drill failover`, and returns what happened."""

import random
import time
from collections.abc import Callable, Mapping, Sequence
from contextlib import ExitStack
from dataclasses import dataclass
from pathlib import Path
from typing import Any

from seriatim.errors import NoAnswer, NodeFailed
from seriatim.tools.drill.event_record import TraderRecord
from seriatim.tools.drill.failover.attached import AttachedReaders
from seriatim.tools.drill.failover.faults import HALF_BROKEN_FAULTS, FaultInjector, Outage, plan_faults
from seriatim.tools.drill.failover.settings import FailoverSettings, Fault
from seriatim.tools.drill.failover.site import Site
from seriatim.tools.drill.traders import Traders
from seriatim.tools.network.namespaces import CLIENTS
from seriatim.tools.synthetic import definition

BASELINE_S = 2.0
"""Time before the first fault."""
STEADY_S_MAX = 0.3
"""Longest time between a recovery and the next fault."""
TIMED_FAULTS = Fault.LEADER_KILL, Fault.MACHINE_LOSS, Fault.TRANSFER
"""Faults whose duration is measured. They are injected only after restarted members have caught up."""
OVERLAP_SHARE = 0.5
"""Fraction of the untimed faults that are injected without waiting for members to catch up."""


@dataclass(frozen=True, slots=True, kw_only=True)
class FailoverRecord:
    """The input of the drill's checkers. Journals and final states are by member id; times are monotonic."""

    journals: Mapping[int, Path]
    final_states: Mapping[int, Mapping[str, Any]]
    traders: Sequence[TraderRecord]
    outages: Sequence[Outage]
    leaders: Mapping[int, int]
    """The leader's id by term."""
    start_ns: int
    """The time by which every client had been served."""
    end_ns: int
    """The time at which the clients stopped."""
    stopped_ns: int
    """The time at which the members had stopped."""
    wall_offset_ns: int
    """The wall clock minus the monotonic clock."""
    election_timeout_ns: int
    network_problem: str | None
    """The reason why partitions were impossible; None if they were possible."""
    impairment_counts: Mapping[str, float]
    readers: Mapping[str, Mapping[str, int]]
    """The tally of the executions of each attached reader."""


def run_faults(
    settings: FailoverSettings, folder: Path, on_progress: Callable[[float], None] = lambda _: None
) -> FailoverRecord:
    """Run the drill in the empty directory `folder`. Raises NodeFailed or NoAnswer if the cluster stops working."""
    with ExitStack() as stack:
        site, rng = Site(stack, folder, settings), random.Random(settings.seed)
        cluster, faults = site.cluster, plan_faults(settings, rng, site.network_problem, site.unsupported_faults())
        site.repair()
        cluster.administer(definition(1, "OAK"))
        aeron_dir = site.venue.aeron_dir
        attached = AttachedReaders(stack, folder, settings, site)
        traders = Traders(stack, folder, lambda: f"the members' logs:\n{cluster.log_tails()}")
        for index in range(settings.clients):
            flow = {"seed": settings.seed + index, "rate": settings.rate, "sessions": settings.sessions_of(index)}
            connection = cluster.connection(aeron_dir)
            traders.add(launcher=site.launcher(CLIENTS), connection=connection, sends_noise=index == 0, **flow)

        def await_responses() -> None:
            traders.await_responses()
            try:
                attached.await_responses()
            except NodeFailed as error:
                raise NodeFailed(f"{error}; the members' logs:\n{cluster.log_tails()}") from None

        await_responses()
        start_ns = time.monotonic_ns()
        time.sleep(BASELINE_S)
        outages = _inject_faults(faults, site, rng, traders, await_responses, on_progress=on_progress)
        cluster.await_caught_up()
        end_ns, records = time.monotonic_ns(), traders.finish()
        readers = attached.finish()
        impairment_counts = site.network.packet_counts() if site.network else {}
        cluster.await_caught_up()
        site.repair()
        for recorder in site.recorders:
            recorder.stop()  # raises if it has found that its member diverged
        final_states = cluster.stop()
    if len(final_states) < len(cluster.members):
        raise NodeFailed(f"a member exited unexpectedly\n{cluster.log_tails()}")
    return FailoverRecord(
        journals={member.id: member.journal for member in cluster.members},
        final_states=final_states,
        traders=records,
        outages=outages,
        leaders=site.leaders,
        start_ns=start_ns,
        end_ns=end_ns,
        stopped_ns=time.monotonic_ns(),
        wall_offset_ns=time.time_ns() - time.monotonic_ns(),
        election_timeout_ns=cluster.config.election_timeout_ns,
        network_problem=site.network_problem,
        impairment_counts=impairment_counts,
        readers=readers,
    )


def _inject_faults(
    faults: list[Fault],
    site: Site,
    rng: random.Random,
    traders: Traders,
    await_responses: Callable[[], None],
    *,
    on_progress: Callable[[float], None],
) -> list[Outage]:
    injector, outages = FaultInjector(site, rng, traders, await_responses), []
    for fault in faults:
        if rng.random() >= OVERLAP_SHARE or fault in (*TIMED_FAULTS, *HALF_BROKEN_FAULTS):
            site.cluster.await_caught_up()
        await_responses()
        time.sleep(rng.uniform(0, STEADY_S_MAX))
        try:
            outages.append(injector.inject(fault))
            site.repair()
        except (NodeFailed, NoAnswer) as error:
            raise type(error)(f"after the fault {fault}: {error}") from error
        on_progress(len(outages) / len(faults))
    return outages

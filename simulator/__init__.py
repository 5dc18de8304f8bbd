"""Deterministic simulation of a venue: the production cores in one thread, with a virtual clock and seeded faults.

run(Simulation(seed=7))                        # one seed: its statistics, and any violated invariant
run(ClusterSimulation(seed=7, nodes=5))        # the same on a cluster
with SimulatedVenue(seed=7) as venue:          # a venue for testing a gateway or a strategy
    client = venue.client()
    events = client.call(NewOrder(...))
    venue.crash()
    venue.check()
"""

from seriatim._aliases import add_aliases
from seriatim.simulator.client import SimulatedClient
from seriatim.simulator.failover import FailoverVenue
from seriatim.simulator.receiver import SimulatedReceiver
from seriatim.simulator.services._service import SimulatedService
from seriatim.simulator.simulation import (
    CLUSTER_COUNTS,
    CLUSTER_FAULTS,
    COUNTS,
    FAULTS,
    ClusterSimulation,
    RunResult,
    Simulation,
    run,
    shrink,
)
from seriatim.simulator.venue import InvariantViolation, SimulatedVenue

__all__ = [
    "CLUSTER_COUNTS",
    "CLUSTER_FAULTS",
    "COUNTS",
    "FAULTS",
    "ClusterSimulation",
    "FailoverVenue",
    "InvariantViolation",
    "RunResult",
    "SimulatedClient",
    "SimulatedReceiver",
    "SimulatedService",
    "SimulatedVenue",
    "Simulation",
    "run",
    "shrink",
]

add_aliases(globals())

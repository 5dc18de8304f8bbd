"""Complete simulation runs of one seed, and shrinking of failed runs."""

from collections.abc import Callable, Collection, Iterable
from dataclasses import asdict, dataclass, field, replace
from types import SimpleNamespace
from typing import ClassVar, SupportsIndex

from seriatim._core import simulator as core
from seriatim.errors import ConfigError, SeriatimError

STEPS = 5_000
CLUSTER_STEPS = 10_000
CLUSTER_SIZES = (3, 5)
CLIENTS = 3
CLIENTS_MAX = 100
"""With many hundreds of clients, most get no step before their logon times out, and the run never settles."""
STEPS_MAX = 10**9
SEEDS = 1 << 64
STEPS_PER_CALL = 5_000
"""Steps per native call: well under a second, so that signals are handled promptly."""

FAULTS = tuple(core.fault_names(1))
"""Names of the faults that can be injected into a single node."""

CLUSTER_FAULTS = tuple(core.fault_names(3))
"""Names of the faults that can be injected into a cluster."""

COUNTS = tuple(core.count_names(1, False))
"""Names of the statistics of a run."""

CLUSTER_COUNTS = tuple(core.count_names(3, False))
"""Names of the statistics of a cluster's run."""


def check_faults(faults: tuple[str, ...], known: tuple[str, ...] = FAULTS) -> None:
    """Raise ConfigError unless `faults` is a tuple of names from `known`."""
    if isinstance(faults, str) or not isinstance(faults, Collection):  # an iterator would be used up here
        raise ConfigError(f"faults is {faults!r}; it must be a tuple of names, such as ('crash', 'cut')")
    unknown = [name for name in faults if name not in known]
    if unknown:
        raise ConfigError(f"there is no fault {unknown[0]!r}; choose from {', '.join(known)}")


def _check_number(name: str, number: int, maximum: int) -> None:
    if not isinstance(number, SupportsIndex) or not 0 <= number.__index__() <= maximum:
        raise ConfigError(f"{name} of a simulation must be a whole number from 0 to {maximum}, not {number!r}")


@dataclass(frozen=True, slots=True)
class Simulation:
    """Parameters of a run. The same values give the same run on every machine."""

    seed: int
    """0 to 2**64 - 1."""
    steps: int = STEPS
    """Number of steps with faults. Each advances time and runs one actor; afterwards the venue must settle."""
    clients: int = CLIENTS
    """Number of clients that generate their own commands."""
    faults: tuple[str, ...] = field(default=FAULTS)
    """The `FAULTS` that may be injected."""
    durability: str = "fsync"
    """`fsync` or `relaxed`."""
    real_clients: bool = field(default=False, kw_only=True)
    """True if those clients run the production code. The fault `cut` then also hits recorders and network paths."""

    _faults: ClassVar[tuple[str, ...]] = FAULTS
    _durabilities: ClassVar[tuple[str, ...]] = ("fsync", "relaxed")
    """The default comes first."""

    def __post_init__(self) -> None:
        check_faults(self.faults, self._faults)
        if self.durability not in self._durabilities:
            raise ConfigError(f"durability must be {' or '.join(self._durabilities)}, not {self.durability!r}")
        _check_number("seed", self.seed, SEEDS - 1)
        _check_number("steps", self.steps, STEPS_MAX)
        _check_number("clients", self.clients, CLIENTS_MAX)
        if not isinstance(self.real_clients, bool):
            raise ConfigError(f"real_clients of a simulation must be True or False, not {self.real_clients!r}")

    def _nodes(self) -> int:
        return 1

    def native(self) -> object:
        """Return the parameters as the native simulator takes them."""
        return SimpleNamespace(**asdict(self) | {"faults": tuple(self.faults), "nodes": self._nodes()})

    @property
    def command(self) -> str:
        """The command line that reproduces this run."""
        parts = [f"seriatim sim --seed {self.seed} --steps {self.steps}", f"--clients {self.clients}"]
        if self.real_clients:
            parts.append("--real-clients")
        if self._nodes() > 1:
            parts.append(f"--nodes {self._nodes()}")
        if set(self.faults) != set(self._faults):
            parts.append(f"--faults {','.join(self.faults) or 'none'}")
        if self.durability != self._durabilities[0]:
            parts.append(f"--durability {self.durability}")
        return " ".join(parts)


@dataclass(frozen=True, slots=True)
class ClusterSimulation(Simulation):
    """Parameters of a run on a cluster. Its seed also chooses the timeouts, the disks' size and the mix of faults."""

    steps: int = CLUSTER_STEPS
    faults: tuple[str, ...] = field(default=CLUSTER_FAULTS)
    """The `CLUSTER_FAULTS` that may be injected."""
    durability: str = "quorum"
    """Always `quorum`."""
    nodes: int = 3
    """Number of members: 3 or 5."""

    _faults = CLUSTER_FAULTS
    _durabilities = ("quorum",)

    def __post_init__(self) -> None:
        Simulation.__post_init__(self)
        if not isinstance(self.nodes, int) or self.nodes not in CLUSTER_SIZES:
            raise ConfigError(f"nodes of a simulated cluster must be 3 or 5, not {self.nodes!r}")

    def _nodes(self) -> int:
        return self.nodes


@dataclass(frozen=True, slots=True)
class RunResult:
    """Result of a run."""

    steps: int
    """Steps until the venue settled or an invariant was violated."""
    trace: int
    """Hash of every step."""
    exercised: dict[str, int]
    """The statistics of the run, by the names in `COUNTS` or `CLUSTER_COUNTS`; `real_clients` adds more names."""
    violation: str | None
    """The first violated invariant."""


def run(simulation: Simulation) -> RunResult:
    """Run a simulation. A panic in a core is reported as a violation too."""
    native = core.Run(simulation.native())
    try:
        while (outcome := native.advance(STEPS_PER_CALL)) is None:
            pass
    except SeriatimError as error:
        counts = core.count_names(simulation._nodes(), simulation.real_clients)
        return RunResult(0, 0, dict.fromkeys(counts, 0), f"panic: {error}")
    return read_outcome(*outcome)


def shrink(
    simulation: Simulation, outcome_of: Callable[[Simulation], RunResult] = run
) -> tuple[Simulation, RunResult] | None:
    """Reduce faults, clients and steps as long as the run still fails. Return None if it does not fail."""

    def run_if_failing(simulation: Simulation) -> tuple[Simulation, RunResult] | None:
        outcome = outcome_of(simulation)
        return (simulation, outcome) if outcome.violation is not None else None

    smallest = run_if_failing(simulation)
    if smallest is None:
        return None
    for fault in simulation.faults:
        remaining_faults = tuple(name for name in smallest[0].faults if name != fault)
        smallest = run_if_failing(replace(smallest[0], faults=remaining_faults)) or smallest
    while smallest[0].clients > 1 and (
        failing := run_if_failing(replace(smallest[0], clients=smallest[0].clients - 1))
    ):
        smallest = failing
    passing_steps = 0
    while passing_steps + 1 < smallest[0].steps:
        middle = passing_steps + (smallest[0].steps - passing_steps) // 2
        if failing := run_if_failing(replace(smallest[0], steps=middle)):
            smallest = failing
        else:
            passing_steps = middle
    return smallest


def read_outcome(steps: int, trace: int, counts: list[tuple[str, int]], violation: str | None) -> RunResult:
    """Convert a native result."""
    return RunResult(steps, trace, dict(counts), violation)


def add(totals: dict[str, int], outcomes: Iterable[RunResult]) -> dict[str, int]:
    """Add the statistics of `outcomes` to `totals`, and return it."""
    for outcome in outcomes:
        for name, count in outcome.exercised.items():
            totals[name] = totals.get(name, 0) + count
    return totals

"""Complete simulation runs, shrinking, and mutants."""

import json
import shutil

import pytest
from click.testing import CliRunner

from seriatim.simulator import CLUSTER_COUNTS, COUNTS, ClusterSimulation, RunResult, Simulation, run, shrink
from seriatim.tools.main import cli
from seriatim.tools.sim.mutants import ALL_MUTANTS, ROOT, run_mutants

FLOORS = {
    **dict.fromkeys(COUNTS, 20),
    "deficits": 5,
    "expired": 5,
    "expired_refused": 1,
    "mass_cancels_in_pieces": 2,
    "events_taken_back": 2,
}
"""The minimum of each coverage counter, summed over `SEEDS` runs."""
SEEDS = 120
SINGLE_NODE_ONLY = {"clocks_back", "orders_lost", "events_taken_back", "streams_outlived"}
READS = "batches_read", "messages_read", "responses_read", "requests_repeated", "replies_read", "replies_looked_up"
RARE_IN_A_CLUSTER = {"ended_waiting", "closed", "mass_cancels_in_pieces"}


@pytest.mark.parametrize("options", ["", "--nodes 3", "--real-clients", "--real-clients --nodes 3"])
def test_the_first_seeds_violate_no_invariant(options: str):
    result = CliRunner().invoke(cli, ["sim", "--seeds", "20", "--json", *options.split()])
    report = json.loads(result.stdout)
    assert (result.exit_code, report["failed"]) == (0, [])
    assert all(report["exercised"][name] for name in ("executed", "crashes", "cuts", "funds_audits"))
    assert "--real-clients" not in options or all(report["exercised"][name] for name in READS)


@pytest.mark.system
def test_no_seed_violates_an_invariant_and_everything_is_exercised():
    result = CliRunner().invoke(cli, ["sim", "--seeds", str(SEEDS), "--json"])
    report = json.loads(result.stdout)
    assert (result.exit_code, report["failed"]) == (0, [])
    assert {name: count for name, count in report["exercised"].items() if count < FLOORS[name]} == {}


def test_the_funded_seeds_exercise_every_check_of_funds():
    outcomes = [run(Simulation(seed)) for seed in range(2, 30, 5)]
    assert [outcome.violation for outcome in outcomes if outcome.violation] == []
    names = COUNTS[COUNTS.index("funds_audits") :]
    assert [name for name in names if not any(outcome.exercised[name] for outcome in outcomes)] == []


def test_no_seed_gives_another_run_the_second_time():
    first, second = (json.loads(CliRunner().invoke(cli, ["sim", "--seeds", "10", "--json"]).stdout) for _ in range(2))
    assert first["trace"] == second["trace"]


@pytest.mark.system
@pytest.mark.parametrize("nodes", [3, 5])
def test_no_seed_violates_an_invariant_of_a_cluster_and_everything_is_exercised(nodes: int):
    seeds = SEEDS if nodes == 3 else 4 * SEEDS  # with five members, only about one seed in 70 has a bust
    result = CliRunner().invoke(cli, ["sim", "--nodes", str(nodes), "--seeds", str(seeds), "--json"])
    report = json.loads(result.stdout)
    assert (result.exit_code, report["failed"]) == (0, [])
    assert tuple(report["exercised"]) == CLUSTER_COUNTS
    assert {name for name, count in report["exercised"].items() if count == 0} - RARE_IN_A_CLUSTER == SINGLE_NODE_ONLY


@pytest.mark.system
@pytest.mark.parametrize(
    ("options", "seeds", "changes"),
    [
        ("--steps 15000", 40, ("fallbacks", "returns_to_udp", "events_taken_back")),
        ("--nodes 3", 240, ("leaders_followed",)),
    ],
)
def test_the_production_client_delivers_every_event_across_changes_of_path_and_leader(
    options: str, seeds: int, changes: tuple
):
    result = CliRunner().invoke(cli, ["sim", "--real-clients", "--seeds", str(seeds), "--json", *options.split()])
    report = json.loads(result.stdout)
    assert (result.exit_code, report["failed"]) == (0, [])
    names = (*changes, "logons_moved", "events_caught_up", "events_missed", "recorder_outages", "client_restarts")
    names += (*READS, "streams_interrupted", "reads_timed_out")
    assert [name for name in names if report["exercised"][name] < 10] == []
    assert report["exercised"]["rewinds_found"] or "--nodes" in options


def test_the_printed_command_repeats_the_run_of_a_cluster():
    simulation = ClusterSimulation(
        seed=11, steps=3_000, clients=2, faults=("crash", "partition"), nodes=5, real_clients=True
    )
    report = json.loads(CliRunner().invoke(cli, [*simulation.command.split()[1:], "--json"]).stdout)
    outcome = run(simulation)
    assert (report["trace"], report["exercised"]) == (f"{outcome.trace:016x}", outcome.exercised)


def test_a_failing_run_of_a_cluster_is_shrunk_on_the_same_cluster():
    def outcome_of(simulation: Simulation) -> RunResult:
        return RunResult(0, 0, {}, "broken" if "pause" in simulation.faults and simulation.steps >= 9 else None)

    shrunk = shrink(ClusterSimulation(seed=1, nodes=5), outcome_of)
    assert shrunk is not None
    assert shrunk[0].command == "seriatim sim --seed 1 --steps 9 --clients 1 --nodes 5 --faults pause"


def test_without_faults_every_command_is_executed_once():
    outcome = run(Simulation(seed=1, faults=(), steps=2_000))
    assert outcome.violation is None
    exercised = outcome.exercised
    assert exercised["executed"] + exercised["keys_repeated"] == exercised["commands"] > 0
    assert sum(exercised[name] for name in ("crashes", "cuts", "refused", "repeats_answered")) == 0


def test_a_run_that_does_not_fail_cannot_be_shrunk():
    assert shrink(Simulation(seed=1, steps=500)) is None


def test_a_failing_run_is_shrunk_to_the_minimum():
    def outcome_of(simulation: Simulation) -> RunResult:
        fails = "cut" in simulation.faults and simulation.clients >= 2 and simulation.steps >= 37
        return RunResult(simulation.steps, 0, {}, "broken" if fails else None)

    original = Simulation(seed=1, clients=9, steps=5_000)
    assert shrink(original, outcome_of) == (
        Simulation(seed=1, clients=2, steps=37, faults=("cut",)),
        RunResult(37, 0, {}, "broken"),
    )
    assert shrink(Simulation(seed=1, clients=1), outcome_of) is None


def test_every_mutant_applies_to_its_source():
    edits = [edit for mutant in ALL_MUTANTS for edit in mutant.edits]
    assert [edit for edit in edits if (ROOT / edit.file).read_text().count(edit.original) != 1] == []


STOPPED_IN_PRODUCTION = {
    "acknowledge before the commit returns": "released before it was durable",
    "execute one command beyond what is released": "released before it was durable",
    "pay a withdrawal without its counter-entry": "do not sum to zero",
    "acknowledge a block before the flush": "acknowledged before it was durable",
    "vote before the flush": "sent before it was durable",
    "count the leader's own copy before the flush": "durable copies",
    "count a learner as a voter": "durable copies",
    "vote twice in a term": "was changed",
    "forget the vote in a restart": "was changed",
    "commit a block of an earlier term": "of an earlier term",
    "apply uncommitted blocks on a follower": "executed before it was committed",
}
"""Mutants that the cores' own invariants stop, with a part of the message."""


@pytest.mark.soak
@pytest.mark.timeout(2_400)
def test_every_mutant_is_detected():
    if shutil.which("cargo") is None:
        pytest.skip("cargo is not installed")
    results = run_mutants(seeds=4_000)  # the hardest mutant to detect needs about 2,800 seeds
    assert len(results) == len(ALL_MUTANTS)
    assert sum(row["nodes"] == 3 for row in results) >= 10
    assert [row["name"] for row in results if row["seeds"] is None] == []
    invariants = {row["name"]: row["invariant"] or "" for row in results}
    assert [name for name, text in STOPPED_IN_PRODUCTION.items() if text not in invariants[name]] == []

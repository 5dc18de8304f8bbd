"""Options and signal handling of `seriatim sim`."""

import json
import os
import signal
import subprocess
from typing import Any

import click
import pytest
from click.testing import CliRunner

from seriatim.simulator import CLUSTER_FAULTS, FAULTS
from seriatim.tools.main import cli
from seriatim.tools.sim import faults_of
from tests.command_line import SERIATIM, error_of, output_of, run_process
from tests.idling import Usage
from tests.waiting import TIMEOUT_S, wait_for


def sim(*arguments: object) -> dict[str, Any]:
    return json.loads(output_of("sim", "--json", *arguments))


@pytest.mark.parametrize(
    ("text", "names"),
    [
        ("all", FAULTS),
        ("none", ()),
        ("crash", ("crash",)),
        ("crash,cut", ("crash", "cut")),
        (" crash, cut ", ("crash", "cut")),
    ],
)
def test_a_fault_list_is_parsed(text: str, names: tuple[str, ...]):
    assert faults_of(text) == names


def test_the_help_explains_every_fault():
    tables = CliRunner().invoke(cli, ["sim", "--help"]).output.partition("Faults:\n")[2].split("\n\n")
    assert tuple(line.split()[0] for line in tables[0].splitlines()) == FAULTS
    assert [line.split()[0] for line in tables[1].splitlines()[1:]] == [n for n in CLUSTER_FAULTS if n not in FAULTS]


@pytest.mark.parametrize(
    ("arguments", "error"),
    [
        ("--nodes 4", "'4' is not one of"),
        ("--faults partition", "not 'partition'"),
        ("--nodes 3 --faults old-streams", "not 'old-streams'"),
        ("--nodes 3 --durability fsync", "--durability"),
    ],
)
def test_a_setting_that_does_not_fit_the_number_of_nodes_is_refused(arguments: str, error: str):
    refused = CliRunner().invoke(cli, ["sim", *arguments.split()])
    assert (refused.exit_code, error in refused.output) == (2, True), refused.output


@pytest.mark.parametrize("text", ["", "none,crash", "nonecrash", "all,crash", "crash,", "crash;cut", "ALL"])
def test_an_invalid_fault_list_is_refused(text: str):
    with pytest.raises(click.UsageError, match=r"--faults .*all, none"):
        faults_of(text)


@pytest.fixture(scope="module")
def short_run_ns() -> float:
    """The processor time of a one-step simulation, from the start of its process to the exit."""
    before = os.times()
    assert run_process("sim", "--steps", 1).returncode == 0
    after = os.times()
    return 1e9 * (after.children_user + after.children_system - before.children_user - before.children_system)


@pytest.mark.system
@pytest.mark.parametrize("number", [signal.SIGINT, signal.SIGTERM], ids=lambda number: number.name)
@pytest.mark.parametrize("extra", [[], ["--shrink", "--seeds", "2"]], ids=["run", "shrink"])
def test_a_signal_ends_a_long_simulation(number: signal.Signals, extra: list[str], short_run_ns: float):
    command = [*SERIATIM, "sim", "--steps", "100000000", *extra]
    with subprocess.Popen(command, stdout=subprocess.PIPE, stderr=subprocess.PIPE) as process:
        try:
            wait_for(lambda: Usage.by(process.pid).processor_ns > 2.5 * short_run_ns)  # longer than all imports
            process.send_signal(number)
            output, errors = process.communicate(timeout=TIMEOUT_S)
            assert (output, errors.strip()) == (b"", b"")
            assert process.returncode == 128 + number
        finally:
            process.kill()


@pytest.mark.system
def test_a_run_with_100_clients_passes_and_101_are_refused():
    assert sim("--clients", 100, "--steps", 2_000, "--seeds", 8)["failures"] == 0
    assert sim("--clients", 100, "--nodes", 3, "--seeds", 4)["failures"] == 0
    refused = CliRunner().invoke(cli, ["sim", "--clients", "101"])
    assert refused.exit_code == 2
    assert "0<=x<=100" in refused.output


def test_an_out_of_range_last_seed_is_refused_before_the_first_one_runs():
    last = 2**64 - 1
    assert sim("--seed", last, "--steps", 10, "--durability", "fsync")["failures"] == 0
    error = error_of("sim", "--seed", last, "--seeds", 2, "--steps", 10**9)
    assert "seed of a simulation" in error

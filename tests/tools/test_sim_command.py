"""Options and signal handling of `seriatim sim`."""

import json
import signal
import subprocess
import sys
from typing import Any

import click
import pytest
from click.testing import CliRunner
from processes import wait_for

from seriatim.errors import SeriatimError
from seriatim.simulator import FAULTS
from seriatim.tools.main import cli
from seriatim.tools.sim import faults_of
from tests.idling import Usage


def sim(*arguments: object) -> dict[str, Any]:
    result = CliRunner().invoke(cli, ["sim", "--json", *map(str, arguments)], catch_exceptions=False)
    assert result.exit_code == 0, result.output
    return json.loads(result.stdout)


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
def test_faults_are_named(text: str, names: tuple[str, ...]):
    assert faults_of(text) == names


def test_the_help_explains_every_fault():
    table = CliRunner().invoke(cli, ["sim", "--help"]).output.partition("Faults:\n")[2].partition("\n\n")[0]
    assert tuple(line.split()[0] for line in table.splitlines()) == FAULTS


@pytest.mark.parametrize("text", ["", "none,crash", "nonecrash", "all,crash", "crash,", "crash;cut", "ALL"])
def test_an_invalid_fault_list_is_refused(text: str):
    with pytest.raises(click.UsageError, match="--faults takes all, none or comma-separated names"):
        faults_of(text)


@pytest.mark.parametrize("number", [signal.SIGINT, signal.SIGTERM], ids=lambda number: number.name)
@pytest.mark.parametrize("extra", [[], ["--shrink", "--seeds", "2"]], ids=["run", "shrink"])
def test_a_signal_ends_a_long_simulation(number: signal.Signals, extra: list[str]):
    command = [sys.executable, "-m", "seriatim", "sim", "--steps", "100000000", *extra]
    with subprocess.Popen(command, stdout=subprocess.PIPE, stderr=subprocess.PIPE) as process:
        try:
            wait_for(lambda: Usage.by(process.pid).processor_ns > 3e9)  # longer than all imports
            process.send_signal(number)
            output, errors = process.communicate(timeout=10)
            assert (output, errors.strip()) == (b"", b"")
            assert process.returncode == 128 + number
        finally:
            process.kill()


def test_a_run_with_100_clients_passes_and_101_are_refused():
    assert sim("--clients", 100, "--steps", 2_000, "--seeds", 8)["failures"] == 0
    refused = CliRunner().invoke(cli, ["sim", "--clients", "101"])
    assert refused.exit_code == 2
    assert "0<=x<=100" in refused.output


def test_an_out_of_range_last_seed_is_refused_before_the_first_one_runs():
    last = 2**64 - 1
    assert sim("--seed", last, "--steps", 10, "--durability", "fsync")["failures"] == 0
    with pytest.raises(SeriatimError, match="seed of a simulation must be a whole number"):
        sim("--seed", last, "--seeds", 2, "--steps", 10**9)

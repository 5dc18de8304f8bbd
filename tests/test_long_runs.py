"""The long forms of the randomized tests, each from a new seed. A failure prints its seed."""

import os
import random
import subprocess
import sys
from pathlib import Path

import pytest

pytestmark = [pytest.mark.soak, pytest.mark.timeout(3_600)]

ROOT = Path(__file__).parents[1]
RUNS = {
    "funds": "tests.engine.soak --funded --steps 200000 --file build/funds-difference.txt",
    "engines": "tests.engine.soak --steps 200000 --file build/difference.txt",
    "simulated node": "seriatim sim --seeds 2000",
    "simulated cluster": "seriatim sim --nodes 3 --seeds 2000",
    "gateway model": "tests.gateways.model --seconds 180",
    "sinks": "tests.sinks.crashes --seconds 120",
}


@pytest.mark.parametrize("name", RUNS)
def test_a_long_run_finds_no_fault(name: str):
    if name == "sinks" and os.geteuid() != 0:
        pytest.skip("network namespaces need root")
    command = [sys.executable, "-m", *RUNS[name].split(), f"--seed={random.getrandbits(31)}"]
    subprocess.run(command, cwd=ROOT, check=True)


def test_the_gateway_model_detects_every_mutant():
    subprocess.run([sys.executable, "-m", "tests.gateways.model.hunt"], cwd=ROOT, check=True)

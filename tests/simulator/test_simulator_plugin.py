"""The pytest plugin's marker: valid arguments take effect, and invalid ones fail the test."""

import os
import re
import subprocess
import sys
from pathlib import Path

import pytest
from hypothesis import given, settings
from hypothesis import strategies as st

from seriatim.tools.testing._shrinking import shrink_faults

HEAD = "import pytest\nmark = pytest.mark.seriatim\n"
UNUSED_PLUGINS = "anyio", "cacheprovider", "hypothesispytest", "timeout", "xdist", "xdist.looponfail"
"""Plugins that are disabled, because loading them would take most of each run's time."""


def run_pytest(directory: Path, source: str, *arguments: str) -> str:
    (directory / "test_it.py").write_text(HEAD + source)
    command = [sys.executable, "-m", "pytest", "-v", *(f"-pno:{name}" for name in UNUSED_PLUGINS), *arguments]
    environment = {**os.environ, "PYTEST_ADDOPTS": ""}
    result = subprocess.run(
        command, cwd=directory, env=environment, capture_output=True, text=True, timeout=240, check=False
    )
    return f"{result.stdout}{result.stderr}exit code {result.returncode}"


INVALID_MARKERS = [
    ("simulated_venue", "5", "takes seeds, faults, clients, durability, nodes, timing by name, not 5 without a name"),
    ("simulated_venue", "bogus=1", "takes seeds, faults, clients, durability, nodes, timing by name, not 'bogus'"),
    ("simulated_venue", "seeds=0", "needs seeds to be an integer of at least 1, not 0"),
    ("simulated_venue", "seeds=-2", "needs seeds to be an integer of at least 1, not -2"),
    ("simulated_venue", "seeds='x'", "needs seeds to be an integer of at least 1, not 'x'"),
    ("simulated_venue", "faults='crash'", "faults is 'crash'; it must be a tuple of names"),
    ("simulated_venue", "faults=('nova',)", "there is no fault 'nova'"),
    ("simulated_venue", "clients=-1", "clients of a simulation must be a whole number"),
    ("node_process", "durabilty='relaxed'", "by name, not 'durabilty'"),
]
"""The fixture, the marker's arguments, and the expected message."""


@pytest.mark.system
def test_an_invalid_marker_fails(tmp_path: Path):
    """Each case has its own file, because some fail while the file is collected."""
    for index, (fixture, arguments, _) in enumerate(INVALID_MARKERS):
        source = f"@mark({arguments})\ndef test_{index}({fixture}):\n    pass\n"
        (tmp_path / f"test_{index}.py").write_text(HEAD + source)
    output = run_pytest(tmp_path, "", "--continue-on-collection-errors")
    assert f"{len(INVALID_MARKERS)} errors" in output
    assert "passed" not in output
    assert "skipped" not in output
    reports = re.split(r"^_+ ERROR ", output.partition("short test summary")[0], flags=re.MULTILINE)
    for index, (_, _, message) in enumerate(INVALID_MARKERS):
        (report,) = (report for report in reports[1:] if f"test_{index}" in report.partition("\n")[0])
        assert message in report
        assert f"test_{index}.py::test_{index}" in output


@pytest.mark.system
def test_a_method_marker_inherits_from_class_and_module_markers(tmp_path: Path):
    output = run_pytest(
        tmp_path,
        """
pytestmark = mark(durability="relaxed")

@mark(faults=("crash",), clients=3, seeds=2)
class TestIt:
    @mark(clients=1)
    def test_it(self, simulated_venue):
        simulation = simulated_venue.simulation
        assert (simulation.faults, simulation.clients, simulation.durability) == (("crash",), 1, "relaxed")
""",
    )
    assert "2 passed" in output


@pytest.mark.system
def test_a_venue_can_be_requested_while_a_test_runs(tmp_path: Path):
    source = """
@mark(clients=1)
def test_it(request):
    assert request.getfixturevalue("simulated_venue").simulation.clients == 1
"""
    assert "1 passed" in run_pytest(tmp_path, source)
    source += "    assert request.getfixturevalue('simulated_venue').seed == 77\n"
    assert "1 passed" in run_pytest(tmp_path, source, "--seriatim-seed", "77")
    output = run_pytest(tmp_path, source.replace("clients=1)", "clients=1, seeds=2)"))
    assert "a test with several seeds must take simulated_venue as an argument" in output
    assert "1 failed" in output


@pytest.mark.system
def test_the_plugin_imports_nothing_heavy_unless_a_fixture_is_used(tmp_path: Path):
    source = """
import sys

def test_it():
    assert "seriatim.tools.testing.plugin" in sys.modules
    assert not {"numpy", "seriatim._native", "seriatim.client"} & set(sys.modules)
"""
    assert "1 passed" in run_pytest(tmp_path, source)


@pytest.mark.system
def test_background_clients_trade_only_if_requested(tmp_path: Path):
    source = """
import pytest

@pytest.mark.parametrize("steps", [3_000])
def test_alone(simulated_venue, steps):
    simulated_venue.run(steps)
    assert simulated_venue.order.last_order_id == 0

@mark(clients=2)
def test_among_others(simulated_venue):
    for _ in range(100):  # the node may be down for long at first
        simulated_venue.run(1_000)
        if simulated_venue.order.last_order_id > 0:
            return
    raise AssertionError("nobody traded")
"""
    assert "2 passed" in run_pytest(tmp_path, source)


@pytest.mark.system
def test_a_failing_test_prints_its_seed(tmp_path: Path):
    source = "@mark(seeds=2)\ndef test_it(simulated_venue):\n    assert simulated_venue.seed < 0\n"
    output, seeded_output = run_pytest(tmp_path, source), run_pytest(tmp_path, source, "--seriatim-seed", "77")
    for expected in ("2 failed", "; repeat it with --seriatim-seed ", "exit code 1"):
        assert expected in output
    for expected in ("1 failed", "seed-77", "exit code 1"):
        assert expected in seeded_output


FRAGILE = """
from decimal import Decimal
from seriatim.engine import Instrument

@pytest.fixture
def runs():
    return []

@mark(faults=("crash", "slow-disk", "twice"))
def test_it(simulated_venue, runs):
    runs.append(1)
    if len(runs) > 1:
        pytest.exit("a fixture was reused")
    client = simulated_venue.client()
    simulated_venue.run(3_000)
    client.call(Instrument(1, "OAK", Decimal(1), Decimal(1)))
    assert simulated_venue.order.epoch == 1

def test_next():
    pass
"""


@pytest.mark.system
def test_a_search_for_fewer_faults_reports_that_it_ran_out_of_time(tmp_path: Path):
    assert "ran out of time" in run_pytest(tmp_path, FRAGILE, "--seriatim-seed", "7", "--seriatim-shrink", "0.001")


@pytest.mark.system
def test_a_failure_is_reported_with_a_timeline_and_shrunk_to_one_fault(tmp_path: Path):
    output = run_pytest(tmp_path, FRAGILE, "--seriatim-seed", "7", "--seriatim-shrink", "50")
    assert "1 failed, 1 passed" in output
    timeline, shrunk = output.split("seriatim timeline")[1].split("seriatim shrunk faults")
    assert re.search(r"(?s)fault \d+ +crash.*sends command 1: DefineInstrument.*'OAK'.*client 1 +receives", timeline)
    assert re.search(r"it fails with 1 of \d\d faults: \d+ \(crash\)", shrunk)
    options = re.search(r"repeat it with (.*)", shrunk)
    assert options is not None
    repeated = run_pytest(tmp_path, FRAGILE, *options[1].split(), "--seriatim-shrink", "0")
    assert "1 failed, 1 passed" in repeated
    assert "shrunk" not in repeated.replace(str(tmp_path), "")
    assert re.findall(r".* ms  .*", repeated) == re.findall(r".* ms  .*", shrunk)


@settings(deadline=None)
@given(st.sets(st.integers(1, 40)))
def test_shrinking_keeps_exactly_the_needed_faults(needed: set[int]):
    assert list(shrink_faults(range(1, 41), needed.issubset)) == sorted(needed)


ASYNC_TESTS = """
import asyncio
from seriatim import AsyncClient

@pytest.fixture
async def client():
    async with AsyncClient() as connected:
        yield connected

@mark(nodes=3, seeds=2, faults=())
class TestInAClass:
    @pytest.fixture
    async def ticker(self):
        self.task = asyncio.create_task(asyncio.sleep(60, "done"))

    async def test_passes(self, client, ticker, simulated_venue):
        simulated_venue.pause(simulated_venue.leader())
        with pytest.raises(TimeoutError):
            await asyncio.wait_for(client.publish("topic", b""), 0.25)
        assert await self.task == "done"

@mark(faults=("crash",))
async def test_fails(simulated_venue, client):
    await asyncio.sleep(30)
    assert client.epoch == 1
"""


@pytest.mark.system
def test_async_tests_and_fixtures_run_in_virtual_time_and_shrink(tmp_path: Path):
    warnings = "-Werror", "-Wignore::pytest.PytestAssertRewriteWarning"  # an editable install causes that one
    output = run_pytest(tmp_path, ASYNC_TESTS, *warnings, "--seriatim-shrink", "200")
    assert "1 failed, 2 passed in" in output, output
    assert re.search(r"it fails with 1 of \d+ faults", output)

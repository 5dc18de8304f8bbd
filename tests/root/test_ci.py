"""The scripts in `.ci`: reruns of failed tests, and the check of the wheel."""

import os
import shutil
import subprocess
import sys
from itertools import pairwise
from pathlib import Path

import pytest

ROOT = Path(__file__).parents[2]
PYTEST = (sys.executable, "-m", "pytest", "-q", "-p", "no:seriatim", "-p", "no:xdist")
FLAKY_TEST_SOURCE = """
from pathlib import Path

import pytest

@pytest.mark.parametrize("name", ["a b", "ü"])
def test_now_and_then(name):
    runs = Path(name)
    runs.write_text(runs.read_text() + "x" if runs.exists() else "x")
    assert len(runs.read_text()) not in {fails}

def test_that_passed():
    Path("passed").write_text("again" if Path("passed").exists() else "once")
"""


def fail_and_rerun(directory: Path, fails: set[int], listed: str) -> subprocess.CompletedProcess[str]:
    """Run tests that fail on the runs numbered in `fails`, then `.ci/again` with `listed` as the flaky test."""
    (directory / "test_some.py").write_text(FLAKY_TEST_SOURCE.replace("{fails}", str(fails)))
    (directory / "pytest.ini").write_text("[pytest]\n")
    (directory / "flaky.txt").write_text(f"# a cause\n{listed}\n")
    environment = {**os.environ, "PYTEST_ADDOPTS": "", "PYTEST_DISABLE_PLUGIN_AUTOLOAD": "1"}  # plugins load slowly
    options = {"cwd": directory, "capture_output": True, "text": True, "timeout": 140, "env": environment}
    assert subprocess.run(PYTEST, check=False, **options).returncode == (1 in fails)
    return subprocess.run((ROOT / ".ci/again", "flaky.txt", *PYTEST), check=False, **options)


@pytest.mark.parametrize(("fails", "passes"), [({1}, True), ({1, 4}, False)])
def test_a_listed_test_is_rerun_three_times_and_must_pass_each_time(tmp_path: Path, fails: set[int], passes: bool):
    rerun = fail_and_rerun(tmp_path, fails, "test_some.py::test_now_and_then")
    assert (rerun.returncode == 0) == passes, rerun.stdout + rerun.stderr
    assert [(tmp_path / name).read_text() for name in ("a b", "ü", "passed")] == ["xxxx", "xxxx", "once"]


def test_an_unlisted_test_is_not_rerun(tmp_path: Path):
    rerun = fail_and_rerun(tmp_path, {1}, "test_some.py::test_that_passed")
    assert rerun.returncode == 1
    assert "does not list them:\ntest_some.py::test_now_and_then[a b]" in rerun.stderr
    assert (tmp_path / "a b").read_text() == "x"


def test_a_run_that_failed_without_a_failed_test_stays_failed(tmp_path: Path):
    rerun = fail_and_rerun(tmp_path, {0}, "")
    assert rerun.returncode == 1
    assert "No test has failed" in rerun.stderr


def test_each_flaky_test_exists_and_is_listed_under_a_suspected_cause():
    lines = (ROOT / ".ci/flaky.txt").read_text().splitlines()
    for previous_line, line in pairwise(lines):
        if line and not line.startswith("#"):
            path, name = line.split("::")
            assert f"def {name}(" in (ROOT / path).read_text()
            assert previous_line, f"{line} has no suspected cause"


def test_the_wheel_check_names_a_python_that_it_cannot_install(tmp_path: Path):
    for tool in ("bash", "dirname", "mktemp", "rm"):
        (tmp_path / tool).symlink_to(shutil.which(tool) or tool)
    environment = {"PATH": str(tmp_path), "SERIATIM_PYTHONS": "3.99"}
    result = subprocess.run(
        ROOT / ".ci/wheel", env=environment, capture_output=True, text=True, timeout=60, check=False
    )
    assert result.returncode == 1
    assert "Python 3.99 is missing: put python3.99 on PATH, or micromamba" in result.stderr

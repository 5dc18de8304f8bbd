"""The systemd units are valid and grant minimal privileges."""

import re
import shutil
import subprocess
from pathlib import Path

import pytest

from tests.root.page_reader import pages, parse
from tests.waiting import TIMEOUT_S

UNITS = Path(__file__).parents[2] / "deploy/systemd"
NAMES = sorted(path.name.replace("@.", "@postgres.") for path in UNITS.glob("*.service"))
needs_systemd = pytest.mark.skipif(shutil.which("systemd-analyze") is None, reason="systemd is not installed")
EXPOSURE_MAX = "20"
"""Highest allowed exposure score, on systemd's scale of 0 to 100. Most services of a distribution score above 90."""


@pytest.fixture(scope="module")
def root(tmp_path_factory: pytest.TempPathFactory) -> Path:
    """A root directory with the units and stubs of their commands."""
    folder, system = tmp_path_factory.mktemp("root"), Path("usr/lib/systemd/system")
    shutil.copytree(Path("/") / system, folder / system, symlinks=True)
    shutil.copytree(UNITS, folder / "etc/systemd/system")
    command = folder / "usr/local/bin/seriatim"
    command.parent.mkdir(parents=True)
    command.write_text("#!/bin/sh\n")
    command.chmod(0o755)
    shutil.copy(command, command.with_name("sh"))
    return folder


def analyze(*arguments: object) -> str:
    result = subprocess.run(
        ["systemd-analyze", *map(str, arguments)], capture_output=True, text=True, check=False, timeout=TIMEOUT_S
    )
    assert result.returncode == 0, result.stdout + result.stderr
    return result.stderr


@needs_systemd
def test_systemd_verifies_the_units_without_warnings(root: Path):
    assert analyze("verify", "--man=no", f"--root={root}", "seriatim.target", *NAMES) == ""


@needs_systemd
@pytest.mark.parametrize("name", NAMES)
def test_a_unit_has_a_low_exposure_score(root: Path, name: str):
    analyze("security", "--offline=yes", f"--threshold={EXPOSURE_MAX}", f"--root={root}", name)


@pytest.mark.parametrize("name", NAMES)
def test_a_unit_runs_a_valid_command(name: str):
    text = (UNITS / name.replace("@postgres.", "@.")).read_text().replace("%i", "postgres")
    (line,) = re.findall(r"^ExecStart=seriatim (.*)$", text, re.MULTILINE)
    parse([word for word in line.split() if not word.startswith("$")])


def test_with_the_cluster_s_options_the_units_run_the_commands_of_the_manual():
    """Other tests run the manual's commands. With systemd, `journal` links to the member's or standby's journal."""
    lines = (UNITS.parent / "cluster/options").read_text().splitlines()
    options = dict(line.split("=", 1) for line in lines if not line.startswith("#"))

    def commands(*units: str) -> list[str]:
        texts = "".join((UNITS / f"seriatim-{unit}.service").read_text() for unit in units)
        expanded = re.sub(r"\$(\w+)", lambda variable: options.get(variable[1], ""), texts)
        return [" ".join(line.split()) for line in re.findall(r"^ExecStart=(.*)$", expanded, re.MULTILINE)]

    manual = re.sub(r"\S+/journal", "journal", pages()["reference/separate-processes"].read_text())
    for units in (("driver", "member", "recorder", "marketdata"), ("standby", "recorder")):
        assert "\n".join(commands(*units)) in manual

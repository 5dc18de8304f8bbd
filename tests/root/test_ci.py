"""The tiers of the tests, the list of allowed skips, and the check of the wheel."""

import os
import re
import shutil
import subprocess
import sys
from pathlib import Path
from zipfile import ZipFile

ROOT = Path(__file__).parents[2]
PYTEST = sys.executable, "-m", "pytest", "-v", "-p", "tests.tiers", "-p", "no:cacheprovider"
SOURCES = {
    "test_mixed.py": """
import subprocess, pytest

def start():
    subprocess.run(["true", "--with-parent"])

@pytest.fixture(scope="module")
def shared():
    start()

def test_plain(): pass
def test_shared(shared): pass
def test_own_processes(): start()
def test_listed_skip(): pytest.skip("no wings")
def test_other_skip(): pytest.skip("no wheels")

@pytest.mark.system
def test_system(): start()

@pytest.mark.soak
def test_soak(): pass
""",
    "test_real.py": """
import subprocess, pytest
pytestmark = pytest.mark.system

def test_of_the_module(): pass

@pytest.mark.smoke
def test_smoke(): subprocess.run(["true", "--with-parent"])
""",
    "test_absent.py": "import pytest; pytest.importorskip('absent')",
}


def outcomes(directory: Path, *options: str) -> list[tuple[str, str]]:
    """Run `SOURCES` and return the name and outcome of each test, and of each module that is not collected."""
    for name, source in {**SOURCES, "pytest.ini": "[pytest]", "skips.txt": "# a comment\n\nno wings"}.items():
        (directory / name).write_text(source)
    variables = {"PYTEST_ADDOPTS": "", "PYTEST_DISABLE_PLUGIN_AUTOLOAD": "1", "PYTHONPATH": str(ROOT)}
    command = *PYTEST, "--continue-on-collection-errors", *options
    result = subprocess.run(command, cwd=directory, env=os.environ | variables, capture_output=True, check=False)
    pattern = r"test_(\w+)(?:\.py| (PASSED|FAILED|SKIPPED))"
    lines = re.findall(r"^(?:\S+::|ERROR )" + pattern, result.stdout.decode(), re.MULTILINE)
    return sorted((name, outcome or "ERROR") for name, outcome in lines)


def test_the_quick_tier_refuses_unmarked_processes_and_unlisted_skips(tmp_path: Path):
    assert dict(outcomes(tmp_path, "--tier=quick", "--allowed-skips=skips.txt")) == {
        **dict.fromkeys(("plain", "shared", "smoke"), "PASSED"),
        **dict.fromkeys(("own_processes", "other_skip"), "FAILED"),
        "listed_skip": "SKIPPED",
        "absent": "ERROR",
    }


def test_the_other_tiers_hold_the_other_tests(tmp_path: Path):
    assert outcomes(tmp_path, "--tier=system") == [("of_the_module", "PASSED"), ("system", "PASSED")]
    first, *repeats = outcomes(tmp_path, "--tier=soak", "--minutes=0")
    assert (first, repeats) == (("soak", "PASSED"), [])


def test_the_wheel_check_names_a_python_that_it_cannot_install(tmp_path: Path):
    for tool in ("bash", "dirname", "mktemp", "rm"):
        (tmp_path / tool).symlink_to(shutil.which(tool) or tool)
    environment = {"PATH": str(tmp_path), "SERIATIM_PYTHONS": "3.99"}
    result = subprocess.run(
        ROOT / ".ci/wheel", env=environment, capture_output=True, text=True, timeout=60, check=False
    )
    assert result.returncode == 1
    assert "Python 3.99 is missing: put python3.99 on PATH, or micromamba" in result.stderr


def wheel_faults(folder: Path, glibc: str, licences: dict[str, str]) -> str:
    """Check a wheel whose second library has code of the crate `mio`, and needs a symbol of this version of glibc."""
    (folder / "versions").write_text(f"GLIBC_{glibc} {{ global: recent; }};")
    user = 'char *file = "/registry/src/index/mio-1.2.6/src/poll.rs"; void recent(void); void f(void) { recent(); }'
    for source, options in (
        ("void recent(void) {}", ("-o", "libfirst.so", "-Wl,--version-script=versions")),
        (user, ("-o", "second.so", "-L.", "-lfirst")),
    ):
        subprocess.run(["cc", "-shared", "-fPIC", "-xc", "-", *options], input=source.encode(), cwd=folder, check=True)
    with ZipFile(folder / "a.whl", "w") as wheel:
        for name in ("libfirst.so", "second.so"):
            wheel.write(folder / name, name)
        for name, text in licences.items():
            wheel.writestr(f"a-1.dist-info/licenses/{name}", text)
    command = sys.executable, ROOT / ".ci/wheel_contents.py", folder / "a.whl"
    result = subprocess.run(command, capture_output=True, text=True, check=False)
    assert bool(result.returncode) == bool(result.stderr)
    return result.stderr


def test_the_wheel_check_refuses_a_new_glibc_and_missing_licences(tmp_path: Path):
    notices = "\n======== Aeron 1.54.0\n======== mio v1.2.6"
    licences = {"LICENSE": "ours", "RUST-STANDARD-LIBRARY.html": "Rust's", "THIRD-PARTY-NOTICES": notices}
    assert not wheel_faults(tmp_path, "2.34", licences)
    assert "second.so needs glibc 2.35 for recent" in wheel_faults(tmp_path, "2.35", licences)
    faults = wheel_faults(tmp_path, "2.4", {"LICENSE": "ours", "THIRD-PARTY-NOTICES": notices.replace("1.2.6", "1.0")})
    assert ["RUST-STANDARD-LIBRARY.html" in faults, "mio v1.2.6" in faults, "glibc" in faults] == [True, True, False]

"""`seriatim --version` identifies the release, its build and its formats."""

import re
import subprocess
import sys
import tomllib
from pathlib import Path

import pytest

from seriatim import _build
from seriatim.tools import version
from tests.command_line import output_of

ROOT = Path(__file__).parents[2]
RELEASE = tomllib.loads((ROOT / "pyproject.toml").read_text())["project"]["version"]
EXTRAS = "databento_dbn", "duckdb", "grpc", "matplotlib", "psycopg", "pyarrow", "redis"


def details() -> dict[str, str]:
    return dict(line.split(": ") for line in output_of("--version").splitlines()[1:])


def run_python(code: str) -> list[str]:
    return subprocess.run([sys.executable, "-c", code], capture_output=True, text=True, check=True).stdout.splitlines()


@pytest.mark.system
def test_the_first_line_has_only_the_release_and_no_extra_is_needed():
    without_extras = f"import sys; sys.modules.update(dict.fromkeys({EXTRAS}))"
    lines = run_python(f"{without_extras}\nfrom seriatim.tools.main import cli\ncli(['--version'], 'seriatim')")
    assert lines[0] == f"seriatim, version {RELEASE}"
    assert f"profile: {_build.PROFILE}" in lines


def test_other_commands_do_not_import_the_formats():
    assert version.__name__ not in run_python("import sys, seriatim.tools.main; print(*sys.modules, sep='\\n')")


def test_the_changelog_begins_with_this_release():
    assert re.findall(r"^## (\d.*)", (ROOT / "CHANGELOG.md").read_text(), re.MULTILINE)[0] == RELEASE


def test_the_upgrade_page_lists_the_formats_of_this_release():
    page = (ROOT / "docs/operations/upgrading.md").read_text()
    table = page[page.index("| Format |") :].partition("\n\n")[0]
    header, _, *rows = ([cell.strip() for cell in line.strip("|").split("|")] for line in table.splitlines())
    listed = {row[0]: row[header.index(RELEASE)] for row in rows}
    formats = {name: value for name, value in details().items() if name not in ("commit", "profile")}
    assert formats == listed


@pytest.mark.parametrize(("built", "shown"), [("0123abc", "0123abc"), ("", "unknown")])
def test_a_wheel_reports_the_commit_of_its_build(
    built: str, shown: str, tmp_path: Path, monkeypatch: pytest.MonkeyPatch
):
    monkeypatch.setattr(version, "SOURCE_ROOT", tmp_path)
    monkeypatch.setattr(_build, "COMMIT", built)
    assert details()["commit"] == shown


@pytest.mark.system
def test_a_checkout_reports_its_own_commit_unless_git_is_missing(tmp_path: Path, monkeypatch: pytest.MonkeyPatch):
    git = ["git", "-C", tmp_path, "-c", "user.name=Test", "-c", "user.email=test@example.com"]
    subprocess.run([*git, "init", "--quiet"], check=True)
    subprocess.run([*git, "commit", "--quiet", "--allow-empty", "--no-gpg-sign", "--message", "Begin"], check=True)
    monkeypatch.setattr(version, "SOURCE_ROOT", tmp_path)
    monkeypatch.setattr(_build, "COMMIT", "stale")
    assert details()["commit"] == subprocess.check_output([*git, "rev-parse", "HEAD"], text=True)[:7]
    monkeypatch.setenv("PATH", str(tmp_path))
    assert details()["commit"] == "stale"

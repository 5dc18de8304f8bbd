"""The typed trader runs and passes pyright and mypy, and both checkers catch typical mistakes injected into it."""

import json
import re
import subprocess
import sys
import tomllib
from pathlib import Path

import pytest

from seriatim import ClientConfig, Node, NodeConfig
from tests.examples import typed_trader
from tests.tidy.repository import ROOT, text, tracked
from tests.waiting import TIMEOUT_S

MISTAKES = {
    "a float as a price": ("price=ticks", "price=100.25"),
    "side and quantity swapped": ("Side.SELL, oak.to_lots(30)", "oak.to_lots(30), Side.SELL"),
    "a list of commands": ("seller.call(ask)", "seller.call([ask])"),
    "a bare id as a command": ("administer(seller, oak)", "administer(seller, oak.id)"),
    "submit's number taken for events": ("print(events[", "print(buyer.submit(bid)["),
    "a misspelt column": ('fills["quantity"]', 'fills["qty"]'),
    "a row used as an object": ('row["quantity"]', "row.quantity"),
    "a field of another event": ("event.reason.name", "event.price"),
    "a float for conversion": ('to_ticks("100.25")', "to_ticks(100.25)"),
}
"""Maps each mistake to the correct text and its replacement. Each must be on a different line of the trader."""


def test_it_trades_in_decimal_prices(tmp_path: Path, aeron_dir: str, capsys: pytest.CaptureFixture[str]):
    with Node(NodeConfig(journal=tmp_path / "journal", aeron_dir=aeron_dir, own_driver=False, segment_bytes=2 << 20)):
        typed_trader.trade(ClientConfig(aeron_dir=aeron_dir, timeout_s=TIMEOUT_S))
    printed = capsys.readouterr().out.splitlines()
    expected = ["accepted 2", "trade 1 at 100.25", "[1] 2", "[(2005, 0)]", "cancelled 10"]
    assert [line for line in printed if line in expected] == expected


@pytest.fixture(scope="module")
def project(tmp_path_factory: pytest.TempPathFactory) -> Path:
    """A folder with `correct.py`, `mistaken.py` and the package. Type checkers do not follow an editable install."""
    folder = tmp_path_factory.mktemp("typing")
    packages = tomllib.loads(text("pyproject.toml"))["tool"]["scikit-build"]["wheel"]["packages"]
    for package, source in packages.items():
        for path in (path for path in tracked() if path.startswith(f"{source}/") and path.endswith((".py", ".pyi"))):
            link = folder / package / path.removeprefix(f"{source}/")
            link.parent.mkdir(parents=True, exist_ok=True)
            link.symlink_to(ROOT / path)
    program = Path(typed_trader.__file__).read_text()
    (folder / "correct.py").write_text(program)
    for name, (correct, mistaken) in MISTAKES.items():
        assert program.count(correct) == 1, name
        program = re.sub(f"{re.escape(correct)}(.*)", rf"{mistaken}\1  # {name}", program)
    (folder / "mistaken.py").write_text(program)
    return folder


def check(project: Path, *command: str) -> str:
    arguments = [sys.executable, "-m", *command, "correct.py", "mistaken.py"]
    result = subprocess.run(arguments, cwd=project, capture_output=True, text=True, check=False)
    assert result.returncode == 1, result.stdout + result.stderr
    return result.stdout


def pyright(project: Path) -> list[tuple[str, int, str]]:
    """The file, line and text of each error."""
    report = json.loads(check(project, "pyright", "--outputjson", "--pythonpath", sys.executable))
    errors = [error for error in report["generalDiagnostics"] if error["severity"] == "error"]
    return [(error["file"], error["range"]["start"]["line"] + 1, error["message"]) for error in errors]


def mypy(project: Path) -> list[tuple[str, int, str]]:
    """The file, line and text of each error. `silent` is how mypy treats an installed package."""
    report = check(project, "mypy", "--strict", "--follow-imports=silent", "--cache-dir=/dev/null", "--output=json")
    errors = [error for error in map(json.loads, report.splitlines()) if error["severity"] == "error"]
    return [(error["file"], error["line"], error["message"]) for error in errors]


@pytest.mark.system
@pytest.mark.slow
@pytest.mark.parametrize("checker", [pyright, mypy])
def test_a_type_checker_finds_every_mistake_and_nothing_else(project: Path, checker):
    found = set()
    for file, line, message in checker(project):
        _, _, mistake = (project / file).read_text().splitlines()[line - 1].partition("  # ")
        found.add(mistake or f"{file}:{line}: {message}")
    assert found == set(MISTAKES)

"""The docstring examples run, and the manual's lists of engine files and limits are accurate."""

import doctest
import re
from pathlib import Path

from seriatim import engine as package
from seriatim.engine import engine as module
from seriatim.schemas import RejectReason


def test_the_engines_docstring_example_runs():
    names = {name: getattr(package, name) for name in package.__all__}
    results = doctest.testmod(module, extraglobs=names)
    assert results.attempted > 0
    assert results.failed == 0


ROOT = Path(__file__).parents[2]
MATCHING_PAGE = (ROOT / "docs/concepts/matching.md").read_text()
LIMITS_PAGE = (ROOT / "docs/reference/engine-limits.md").read_text()
SOURCE_TREE_PAGE = (ROOT / "docs/internals/source-tree.md").read_text()
CONTRIBUTING_PAGE = (ROOT / "docs/internals/contributing.md").read_text()
EXTENDING_PAGE = (ROOT / "docs/internals/extending.md").read_text()
PAGES = MATCHING_PAGE + LIMITS_PAGE + SOURCE_TREE_PAGE + CONTRIBUTING_PAGE + EXTENDING_PAGE
MENTIONED_FILES = sorted(set(re.findall(r"`([\w/]+\.(?:rs|pyi?|java))`", PAGES)))


def test_every_file_that_the_manual_names_exists():
    assert len(MENTIONED_FILES) > 40
    for name in MENTIONED_FILES:
        paths = [ROOT / name, ROOT / "engine/src" / name, ROOT / "engine/reference" / name]
        assert any(path.is_file() for path in paths), name


def test_the_manual_lists_every_limit_with_its_value():
    source = (ROOT / "engine/src/limits.rs").read_text()
    limits: dict[str, int] = {}
    for name, value in re.findall(r"^pub const (\w+): \w+ = (.*);$", source, re.MULTILINE):
        limits[name] = int(eval(value.replace("/", "//"), {}, limits))
    table = LIMITS_PAGE[LIMITS_PAGE.index("## Limits\n") : LIMITS_PAGE.index("## Tables")]
    rows = re.findall(r"^\| `(\w+)` \| ([\d,]+) \| .+ \| .+ \|$", table, re.MULTILINE)
    assert {name: int(value.replace(",", "")) for name, value in rows} == limits
    reasons = set(re.findall(r"`((?:Invalid|Unknown|TooMany)\w+|\w+Full)`", table))
    assert reasons <= {"".join(map(str.capitalize, reason.name.split("_"))) for reason in RejectReason}


def test_the_source_tree_page_lists_every_module_of_the_native_engine():
    modules = {path.name for path in (ROOT / "engine/src").glob("*.rs")} - {"lib.rs"}
    missing = {name for name in modules if name not in SOURCE_TREE_PAGE}
    assert missing == set()

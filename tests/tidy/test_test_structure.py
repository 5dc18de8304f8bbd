"""Tests share code through helper modules, and get their venues from the builders of `tests/venue`."""

import ast
import re
from collections.abc import Iterator
from pathlib import PurePath

import pytest
from repository import statements, syntax_tree, text, written

ASSEMBLERS_MAX = 10
PARTS = {
    "node": {"Node", "NodeProcess", "SupervisedNode", "add_node", "small_node", "node_without_ticks"}
    | {"ClusterProcesses", "SupervisedCluster", "SupervisedMember", "add_cluster", "new_cluster"},
    "recorder": {"Recorder", "RecorderProcess", "RecorderThread", "WatchedRecorder", "add_recorders", "recorders"},
    "marketdata": {
        "CompanionPublisher",
        "Publisher",
        "PublisherProcess",
        "add_publisher",
        "add_publishers",
        "publishers",
    },
    "gateway": {"GatewayProcess", "add_gateway"},
}
"""For the subcommand of each part of a venue, the other calls that create one."""
WHOLE_VENUE = "up"
LAUNCHERS = {"Popen", "SupervisedProcess"}
BUILDERS = {"DrillVenue", "SupervisedVenue", "ThreadedVenue", "Up", "Venue"}
UNSEEN = [
    "tests/cluster/gateway_venue.py: Site",
    "tests/cluster/hosts.py: Hosts",
    "tests/cluster/test_rolling_upgrade.py: MixedCluster",
    "tests/root/growing_venue.py: Machine",
]
"""The classes that assemble a venue through other classes or the manual's text, which the search does not follow."""


def modules_of_tests() -> list[str]:
    return [name for name in written(".py") if name.startswith("tests/")]


def imported_test_modules(source: str, tree: ast.Module) -> set[str]:
    """The test modules that a file imports, or names in the program or command line of a child process."""
    names = re.findall(r"\btests(?:\.\w+)*\.test_\w+", source)
    for node in statements(tree):
        if isinstance(node, ast.Import | ast.ImportFrom):
            names += [getattr(node, "module", None) or "", *(alias.name for alias in node.names)]
    return {module for name in names if (module := name.rpartition(".")[2]).startswith("test_")}


def parts_created(definition: ast.AST) -> set[str]:
    """The parts that a class or function creates: by a call, or by launching their subcommand."""
    nodes = list(ast.walk(definition))
    callees = (node.func for node in nodes if isinstance(node, ast.Call))
    calls = {getattr(callee, "id", None) or getattr(callee, "attr", None) for callee in callees}
    parts = {part for part, creators in PARTS.items() if creators & calls}
    if calls & LAUNCHERS:
        lines = [node.args for node in nodes if isinstance(node, ast.Call)]
        lines += [node.elts for node in nodes if isinstance(node, ast.List | ast.Tuple)]
        words = {word.value for line in lines for word in line if isinstance(word, ast.Constant)}
        parts |= set(PARTS) if WHOLE_VENUE in words else words & set(PARTS)
    return parts


def assemblers(tree: ast.Module) -> Iterator[str]:
    """The classes, fixtures and functions that create a node or cluster and another part, and the builders' subclasses
    that create or replace a part themselves. A test's own body may start one part beside a node, because that start is
    what many tests examine.
    """
    for definition in tree.body:
        if isinstance(definition, ast.ClassDef | ast.FunctionDef | ast.AsyncFunctionDef):
            parts = parts_created(definition)
            if BUILDERS & set(map(ast.unparse, getattr(definition, "bases", ()))):
                if parts or "self.processes |=" in ast.unparse(definition):
                    yield definition.name
            elif "node" in parts and len(parts) > 1 + definition.name.startswith("test_"):
                yield definition.name


@pytest.mark.parametrize(
    "source",
    [
        "from tests.bus.test_a import b",
        "from tests.bus import test_a",
        "def f():\n    import test_a",
        "run('-c', 'from tests.bus.test_a import *')",
    ],
)
def test_an_import_of_a_test_module_is_found(source: str):
    assert imported_test_modules(source, ast.parse(source)) == {"test_a"}


@pytest.mark.parametrize(
    ("source", "is_found"),
    [
        ("class A:\n    def a(self): self.add_node()\n    def b(self): self.add_recorders()", True),
        ("def fixture(): yield new_cluster(), GatewayProcess()", True),
        ("def helper(): subprocess.Popen([*SERIATIM, 'up'])", True),
        ("def helper(): return [SupervisedProcess((name,)) for name in ('node', 'recorder')]", True),
        ("def test_a(): Node(), Recorder(), Publisher()", True),
        ("class A(Venue):\n    def a(self): self.add_gateway('fix')", True),
        ("class A(Venue):\n    def __init__(self): super().__init__(fix=())", False),
        ("def test_a(): Node(), Recorder()", False),
        ("def fixture(): Venue(recorder=()).add_gateway('fix')", False),
    ],
)
def test_an_assembler_is_found_by_what_it_creates(source: str, is_found: bool):
    assert any(assemblers(ast.parse(source))) == is_found


def test_no_test_module_is_imported_by_another_module():
    """A test module may run its own functions in a child process."""
    imports = {name: imported_test_modules(text(name), syntax_tree(name)) for name in modules_of_tests()}
    del imports["tests/tidy/test_test_structure.py"]
    found = {name: others for name, modules in imports.items() if (others := modules - {PurePath(name).stem})}
    assert not found, "move what they share into a helper module, and a fixture into conftest.py"


def test_few_classes_and_functions_assemble_a_venue():
    found = [f"{name}: {each}" for name in modules_of_tests() for each in assemblers(syntax_tree(name))]
    for entry in UNSEEN:
        name, _, unseen = entry.partition(": ")
        assert unseen in [getattr(each, "name", None) for each in syntax_tree(name).body], f"remove {entry} from UNSEEN"
    found += UNSEEN
    assert len(found) <= ASSEMBLERS_MAX, "use a builder of tests/venue:\n" + "\n".join(found)

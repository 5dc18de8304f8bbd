"""Each part imports only the parts that `MAY_IMPORT` lists for it."""

import ast
from collections.abc import Iterator

import pytest
from repository import statements, text, written

BASE = {"_aliases", "_build", "_common", "_core", "_native"}
"""Every part may import these."""
CLIENT = {"_transport", "aeron", "auth", "client", "config", "engine", "errors", "schemas"}
SERVER = CLIENT | {"journal", "metrics", "sequencer"}
MAY_IMPORT = {
    "_aliases": set(),
    "_common": {"errors"},
    "_core": set(),
    "errors": set(),
    "schemas": set(),
    "aeron": set(),
    "engine": {"schemas"},
    "journal": {"engine", "schemas"},
    "auth": {"aeron", "errors", "schemas"},
    "config": {"auth", "errors"},
    "metrics": {"aeron", "config"},
    "_transport": {"aeron", "auth", "config", "errors", "schemas"},
    "_reload": {"_transport", "auth", "config", "errors"},
    "client": CLIENT,
    "sequencer": SERVER,
    "cluster": SERVER | {"_reload", "recorder"},
    "recorder": SERVER,
    "marketdata": SERVER | {"cluster", "recorder"},
    "services": SERVER | {"recorder"},
    "simulator": SERVER | {"cluster", "gateways", "marketdata", "recorder", "services"},
    "dataset": SERVER | {"marketdata", "recorder", "simulator"},
    "sinks": SERVER | {"dataset", "recorder"},
    "gateways": CLIENT | {"_reload", "cluster", "marketdata", "metrics", "sequencer"},
    "venue": SERVER | {"_reload", "cluster", "gateways"},
    "tools": SERVER
    | {
        "_reload",
        "cluster",
        "dataset",
        "gateways",
        "marketdata",
        "recorder",
        "services",
        "simulator",
        "sinks",
        "venue",
    },
    "__init__": SERVER | {"dataset", "recorder", "services"},
    "__main__": {"tools", "venue"},
}
"""By subpackage or module of `seriatim`: the others that it may import."""
PRODUCT = [path for path in written(".py") if not path.startswith(("tests/", "native/", "docs/", "examples/"))]


def part(path: str) -> str:
    """The subpackage or module of `seriatim` that a file is installed as."""
    return path.removeprefix("src/seriatim/").split("/", maxsplit=1)[0].removesuffix(".py")


def imported(path: str) -> Iterator[str]:
    """Every module that a file imports, including inside functions, by absolute name."""
    for node in statements(ast.parse(text(path))):
        if isinstance(node, ast.Import):
            yield from (alias.name for alias in node.names)
        elif isinstance(node, ast.ImportFrom):
            module = "." * node.level + (node.module or "")
            yield from [f"{module}.{alias.name}" for alias in node.names] if module == "seriatim" else [module]


IMPORTS = [(path, name) for path in written(".py") for name in imported(path)]
PRODUCT_IMPORTS = [(path, name) for path, name in IMPORTS if path in PRODUCT]


def test_each_subpackage_imports_only_its_allowed_dependencies():
    def is_allowed(path: str, name: str) -> bool:
        if part(path) in ("sequencer", "recorder") and name.startswith("seriatim.cluster.settings."):
            return True  # they enforce the settings that a cluster has left in a journal
        return name.split(".")[1] in {part(path), *BASE, *MAY_IMPORT[part(path)]}

    internal_imports = [(path, name) for path, name in PRODUCT_IMPORTS if name.startswith("seriatim.")]
    assert len(internal_imports) > 1000
    assert [pair for pair in internal_imports if not is_allowed(*pair)] == []


def test_the_operators_commands_import_no_benchmark_drill_or_test_support():
    operators = tuple(f"tools/{name}" for name in ("commands/", "options/", "output/", "forking.py", "groups.py"))
    used = {
        name.split(".")[2]
        for path, name in PRODUCT_IMPORTS
        if path.startswith(operators) and name.startswith("seriatim.tools.")
    }
    assert used == {"commands", "forking", "groups", "main", "options", "output"}


def test_parts_are_imported_by_their_full_name():
    """A bare `engine` resolves by accident in a checkout, and a relative import hides the dependency."""
    folders = {path.split("/")[0] for path in PRODUCT}
    assert [(path, name) for path, name in IMPORTS if name.split(".")[0] in folders] == []
    assert [(path, name) for path, name in PRODUCT_IMPORTS if name.startswith(".")] == []


def test_the_product_does_not_import_the_reference_engine():
    users = {path for path, name in PRODUCT_IMPORTS if name.startswith("seriatim.engine.reference")}
    assert [path for path in users if not path.startswith("engine/reference/")] == []


def test_imports_inside_functions_are_found(monkeypatch: pytest.MonkeyPatch):
    monkeypatch.setattr(
        "test_imports.text",
        lambda _: "def f():\n    from seriatim import tools\n    import seriatim.journal.format.block",
    )
    assert set(imported("x")) == {"seriatim.tools", "seriatim.journal.format.block"}

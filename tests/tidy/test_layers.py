"""No two files of a Rust core import each other, and no engine file imports from a higher layer."""

import re
from graphlib import TopologicalSorter

import pytest
from repository import text, written

LAYERS = ("invariant", "limits", "logic", "protocol", "position", "collections", "venue", "book", "engine", "rules")
"""The layers of `engine/src` as module names, lowest first. Unlisted modules form the top layer."""
CORES = ("engine", "sequencer", "recorder", "marketdata", "gateways", "gateways/fix", "gateways/http", "simulator")
MACRO = "message"
"""A macro that is imported like a module. Its imports are ignored."""


def modules(core: str) -> dict[str, str]:
    """The files of a core by their paths within it, such as `book/orders`."""
    source = f"{core}/src/"
    files = {name.removeprefix(source).removesuffix(".rs"): name for name in written(".rs") if name.startswith(source)}
    return {module: name for module, name in files.items() if module != "lib"}


ENGINE = modules("engine")


def layer(path: str) -> int:
    """The layer of a path such as `book/orders`, counted from the bottom."""
    part = path.split("/", maxsplit=1)[0]
    return LAYERS.index(part) if part in LAYERS else len(LAYERS)


def imports(module: str, name: str) -> set[str]:
    """The paths that a file imports from its own crate. Tests, re-exports and a parent's use of its children do not
    count.
    """
    code = text(name).split("#[cfg(test)]\nmod tests")[0]
    code = re.sub(r"//.*|pub(?:\(\w+\))? use [^;]+;", "", code)
    found = set()
    for root, names in re.findall(r"(?<!\$)\b(crate|super)::(\w[\w:]*|\{[^;]*\})", code):
        folder = module.rpartition("/")[0] + "/" if root == "super" else ""
        found |= {folder + path.replace("::", "/").strip("/") for path in re.findall(r"\w[\w:]*", names)}
    return {path.strip("/") for path in found} - {MACRO}


def file_of(path: str, files: dict[str, str]) -> str | None:
    """Return the module in `files` that contains the item at `path`, or None."""
    while path and path not in files:
        path = path.rpartition("/")[0]
    return path or None


def test_no_engine_file_imports_from_a_higher_layer():
    found = [(module, path) for module, name in ENGINE.items() for path in imports(module, name)]
    assert [(module, path) for module, path in found if layer(path) > layer(module)] == []
    assert [(module, path) for module, path in found if not file_of(path, ENGINE)] == [], (
        "import it from its own module"
    )


@pytest.mark.parametrize("core", CORES)
def test_no_files_of_a_core_import_each_other(core: str):
    files = modules(core)
    graph = {
        module: {file_of(path, files) for path in imports(module, name)} - {module, None}
        for module, name in files.items()
    }
    assert len(list(TopologicalSorter(graph).static_order())) == len(files) > 1


def test_an_upward_import_is_detected(monkeypatch: pytest.MonkeyPatch):
    monkeypatch.setattr("test_layers.text", lambda _: "use crate::engine::Engine;\nuse super::books::Books;\n")
    assert imports("book/orders", "") == {"engine/Engine", "book/books/Books"}
    assert layer("engine/Engine") > layer("book/orders")

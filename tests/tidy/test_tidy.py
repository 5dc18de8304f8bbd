"""Lints for the conventions that ruff, rustfmt and clippy do not check."""

import ast
import importlib
import re
from collections.abc import Iterator
from pathlib import Path

import click
from repository import LOCKS, ROOT, statements, syntax_tree, text, tracked, written

from seriatim.schemas import TEMPLATES, generate
from seriatim.tools.main import COMMANDS, cli, module_of

LINE_WIDTH = 120
FUNCTION_LINES_MAX = 70
LONG_FUNCTIONS = {
    "engine/src/protocol/event_row.rs::set_from_event": "one arm for each kind of event, side by side",
}
"""Functions that may exceed `FUNCTION_LINES_MAX`, each with the reason."""

CARGO_INDEX = re.compile(r'^source = "registry\+\S+"$', re.MULTILINE)
"""Matches the lock file line that names a crate's registry."""
REGISTRY_SETTINGS = re.compile(
    r"--(extra-)?index-url|\breplace-with\b|<repositor(y|ies)>|\b(npm|yarn)_config_registry\b", re.IGNORECASE
)
"""Matches settings that select a package registry. That choice belongs to whoever builds the project."""
WITHOUT_SUBJECT = "Of ", "See the module"
"""Openings that leave a comment meaningless in an editor's tooltip."""
MACHINE_PATHS = re.compile(r"/(?<![\w.}$-]/)(home|root|Users|work|opt|mnt|srv)/\w")
THIS_FILE = "tests/tidy/test_tidy.py"


def texts() -> list[str]:
    """All tracked text files, except the fuzzer's corpus and this file, which contains the patterns."""
    names = [name for name in tracked() if name != THIS_FILE and "/corpus/" not in name]
    return [name for name in names if b"\0" not in (ROOT / name).read_bytes()]


def functions(path: str) -> list[tuple[str, int]]:
    """Return the name and line count of each function in a Python file, excluding decorators."""
    nodes = [node for node in statements(syntax_tree(path)) if isinstance(node, ast.FunctionDef | ast.AsyncFunctionDef)]
    return [(node.name, (node.end_lineno or node.lineno) - node.lineno + 1) for node in nodes]


def rust_functions(path: str) -> list[tuple[str, int]]:
    """Return the name and line count of each function in a Rust file, from `fn` to its closing brace."""
    lengths = []
    lines = text(path).splitlines()
    for index, line in enumerate(lines):
        if start := re.match(r"(\s*)(?:pub(?:\([a-z]+\))? )?(?:const )?(?:unsafe )?(?:extern \"C\" )?fn (\w+)", line):
            ends = (end for end in range(index, len(lines)) if lines[end].rstrip() == start[1] + "}")
            lengths.append((start[2], 1 if line.rstrip().endswith((";", "}")) else next(ends, index) - index + 1))
    return lengths


def test_no_function_is_longer_than_70_lines():
    lengths = [(f"{path}::{name}", length) for path in written(".py") for name, length in functions(path)]
    lengths += [(f"{path}::{name}", length) for path in written(".rs") for name, length in rust_functions(path)]
    assert len(lengths) > 1000
    assert {name for name, length in lengths if length > FUNCTION_LINES_MAX} == set(LONG_FUNCTIONS)


def test_generated_python_is_fresh():
    assert generate.stale(generate.python_from_ir(generate.IR.read_bytes())) == []


def test_generated_rust_has_the_ids_and_lengths_of_the_schema():
    """Checks only what needs no Java; tests/schemas runs sbe-tool and compares every byte."""
    wanted = {(message.__name__.lower(), template, message.BLOCK_LENGTH) for template, message in TEMPLATES.items()}
    assert {
        found for path in (ROOT / "schemas/rust/src").glob("*_codec.rs") if (found := rust_template(path))
    } == wanted


def rust_template(path: Path) -> tuple[str, int, int] | None:
    """Name in lower case, template id and block length of a codec; None for a composite."""
    source = path.read_text()
    template = re.search(r"pub const SBE_TEMPLATE_ID: u16 = (\d+);", source)
    length = re.search(r"pub const SBE_BLOCK_LENGTH: u16 = (\d+);", source)
    if template is None or length is None:
        return None
    return path.stem.removesuffix("_codec").replace("_", ""), int(template[1]), int(length[1])


def test_every_python_module_has_a_docstring():
    modules = [path for path in written(".py") if text(path) or not path.startswith("tests/")]
    assert [path for path in modules if not ast.get_docstring(syntax_tree(path))] == []


def test_no_tool_ignores_a_response():
    """A reject during set-up must stop the tool: `administer` raises it, whereas `call` only returns it."""
    unread = re.compile(r"^\s*\w[\w.]*\.(call|define_instrument)\(", re.MULTILINE)
    assert unread.search("        client.call(terms)")
    assert not [path for path in written(".py") if path.startswith("tools/") and unread.search(text(path))]


def test_no_file_names_a_machine_path_or_a_package_registry():
    patterns = MACHINE_PATHS, REGISTRY_SETTINGS
    assert [(path, found[0]) for path in texts() for pattern in patterns if (found := pattern.search(text(path)))] == []


def test_lock_files_hold_no_download_addresses():
    for path in LOCKS:
        assert "://" not in CARGO_INDEX.sub("", text(path)), path
        assert len(set(CARGO_INDEX.findall(text(path)))) <= 1, path


def test_every_command_has_help_with_examples():
    commands = [importlib.import_module(module_of(name)).command for name in COMMANDS]
    for leaf in (leaf for command in commands for leaf in leaves(command)):
        assert leaf.help, leaf.name
        assert re.search(r"Examples?:", leaf.help), f"{leaf.name} shows no example"
        options = [option for option in leaf.params if isinstance(option, click.Option)]
        assert all(option.help for option in options), f"an option of {leaf.name} has no help"
        assert any("--json" in option.opts for option in options), f"{leaf.name} has no --json"


def test_every_command_is_listed_once_in_the_help_of_its_group():
    groups = [cli, *(importlib.import_module(module_of(name)).command for name in COMMANDS)]
    for group in (group for group in groups if isinstance(group, click.Group)):
        listed = group.list_commands(click.Context(group))
        assert len(listed) == len(set(listed)), group.name
        assert set(group.commands) <= set(listed), group.name


def leaves(command: click.Command) -> list[click.Command]:
    """The command, or the commands of a group."""
    if isinstance(command, click.Group):
        context = click.Context(command)
        return [leaf for name in command.list_commands(context) for leaf in leaves(command.get_command(context, name))]
    return [command]


def docstrings(tree: ast.AST) -> Iterator[str]:
    """The docstring of each class, function, field and constant of a module."""
    for node in statements(tree):
        if isinstance(node, ast.ClassDef | ast.FunctionDef | ast.AsyncFunctionDef):
            yield ast.get_docstring(node) or ""
        if isinstance(node, ast.Expr) and isinstance(node.value, ast.Constant) and isinstance(node.value.value, str):
            yield node.value.value


def test_a_docstring_names_its_subject():
    paths = [path for path in written(".py") if not path.startswith("tests/")]
    found = [(path, docstring) for path in paths for docstring in docstrings(syntax_tree(path))]
    assert [(path, docstring) for path, docstring in found if docstring.startswith(WITHOUT_SUBJECT)] == []


def test_a_rust_doc_comment_names_its_subject():
    first_line = re.compile(r"^(?!\s*///).*\n\s*/// (.*)", re.MULTILINE)
    found = [(path, line) for path in written(".rs") if "/src/" in path for line in first_line.findall(text(path))]
    assert [(path, line) for path, line in found if line.startswith(WITHOUT_SUBJECT)] == []


def test_comments_fit_the_line_width():
    """rustfmt does not wrap comments, and ruff checks only Python."""
    lines = [(path, line) for path in written(".rs", ".c", ".h") for line in text(path).splitlines()]
    comments = [(path, line) for path, line in lines if line.lstrip().startswith(("//", "/*", "* "))]
    assert [(path, line) for path, line in comments if len(line) > LINE_WIDTH] == []

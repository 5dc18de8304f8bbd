"""Tests bound their waits with the shared timeout, not with numbers of their own."""

import ast
from collections.abc import Iterator

import pytest
from repository import syntax_tree, written

SHORTEST_BOUND_S = 10
"""A shorter timeout is under test, or is meant to expire."""
LONG_JOB_S = 200
"""A longer one is the budget of a long job, such as a build or a drill."""
KEYWORDS = {"timeout", "timeout_s", "open_timeout", "patience_s", "bound_s"}
METHODS = {"communicate", "join", "receive", "result", "settimeout", "wait", "wait_ready", "wait_until_current"}
"""The methods whose only positional argument, if it is a number, is a timeout."""
CONSTANTS = {"BOUND_S", "TIMEOUT_S"}
EXEMPT = (
    "tests/root/test_ci.py",
    "tests/tools/bench/",
    "tests/tools/drill/",
    "tests/tools/test_up.py",
    "tests/tools/test_venue_file.py",
    "tests/waiting.py",
)
"""The shared timeout itself, and the tests of whole runs, which have their own bounds."""


def timeouts_of(node: ast.AST) -> Iterator[ast.expr]:
    """The expressions that a node uses as a timeout."""
    match node:
        case ast.keyword(arg=name, value=value) if name in KEYWORDS:
            yield value
        case ast.Call(func=ast.Attribute(attr=name), args=[value]) if name in METHODS:
            yield value
        case ast.BinOp(left=ast.Call(func=ast.Attribute(attr="monotonic")), op=ast.Add(), right=value):
            yield value
        case ast.Assign(targets=[ast.Name(id=name)], value=value) if name in CONSTANTS:
            yield value


def literal_bounds(tree: ast.AST) -> list[int]:
    """The lines that bound a wait with a number."""
    timeouts = (timeout for node in ast.walk(tree) for timeout in timeouts_of(node))
    numbers = (each for each in timeouts if isinstance(each, ast.Constant) and isinstance(each.value, int | float))
    return [number.lineno for number in numbers if SHORTEST_BOUND_S <= number.value < LONG_JOB_S]


@pytest.mark.parametrize("line", ["run(timeout=30)", "child.wait(20)", "time.monotonic() + 10", "BOUND_S = 60.0"])
def test_a_literal_bound_is_found(line: str):
    assert literal_bounds(ast.parse(line)) == [1]


def test_waits_are_bounded_by_the_shared_timeout():
    files = [name for name in written(".py") if name.startswith("tests/") and not name.startswith(EXEMPT)]
    found = [f"{name}:{line}" for name in files for line in literal_bounds(syntax_tree(name))]
    assert not found, "use TIMEOUT_S of tests/waiting.py"

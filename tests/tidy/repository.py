"""The tracked files of the repository, by kind."""

import ast
import gc
import subprocess
from collections.abc import Iterator
from functools import cache
from pathlib import Path

from tests.waiting import TIMEOUT_S

ROOT = Path(__file__).parents[2]
GENERATED = ("schemas/messages.py", "schemas/reason_texts.py", "schemas/rust/src/")
LOCKS = ("Cargo.lock", "gateways/fix/fuzz/Cargo.lock", "native/aeron-source/Cargo.lock", "constraints.txt")


@cache
def tracked() -> tuple[str, ...]:
    """Every file under version control, and those that are new and not ignored."""
    command = ["git", "ls-files", "--cached", "--others", "--exclude-standard"]
    listed = subprocess.run(command, cwd=ROOT, capture_output=True, text=True, check=True, timeout=TIMEOUT_S).stdout
    return tuple(sorted(name for name in listed.splitlines() if (ROOT / name).is_file()))


def written(*endings: str) -> list[str]:
    """Tracked files with one of these endings that are not generated."""
    return [name for name in tracked() if name.endswith(endings) and not name.startswith(GENERATED)]


@cache
def text(name: str) -> str:
    """A file's text."""
    return (ROOT / name).read_text(encoding="utf-8")


@cache
def syntax_tree(name: str) -> ast.Module:
    """A Python file's syntax tree."""
    tree = ast.parse(text(name))
    gc.freeze()  # the cached trees would add a second to each full collection of this process
    return tree


def statements(node: ast.AST) -> Iterator[ast.AST]:
    """Like `ast.walk`, but without expressions, which are most of a tree."""
    yield node
    for block in ("body", "orelse", "finalbody", "handlers", "cases"):
        for child in getattr(node, block, ()):
            yield from statements(child)

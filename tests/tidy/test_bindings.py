"""`native/` holds bindings: code that converts values, handles Python's objects, or exports the C ABI."""

import re

import pytest
from repository import text, written

SOURCES = [path for path in written(".rs") if path.startswith("native/src/")]
DUTY_CYCLE = {
    "a thread": r"\bthread::(?!park\b)",
    "a wait for another thread": r"\bCondvar\b|\bmpsc\b",
    "an event loop": r"\bmio::",
    "a system call": r"\blibc::(?!E[A-Z]+\b)",
}
"""The means without which a duty cycle cannot be written. Error numbers are values, and `callback.rs` parks a daemon
thread at the interpreter's exit.
"""
BINDING = re.compile(r"\bpyo3\b|\bextern \"C\"|\bimpl Plain for\b")
"""Matches the use of PyO3, a function for C, or the layout of a row for NumPy."""
WITHOUT_BINDING = {
    "native/src/lib.rs": "the list of modules, and the extension's allocator",
    "native/src/aeron/mod.rs": "the list of modules",
    "native/src/aeron/resource.rs": "the kinds of handles in seriatim/aeron.h",
}


def code(path: str) -> str:
    """A source without its comments."""
    return re.sub(r"//.*", "", text(path))


def means_of_a_duty_cycle(path: str) -> list[str]:
    return [name for name, pattern in DUTY_CYCLE.items() if re.search(pattern, code(path))]


def test_the_bindings_run_no_duty_cycle():
    assert len(SOURCES) > 50
    assert {path: found for path in SOURCES if (found := means_of_a_duty_cycle(path))} == {}


@pytest.mark.parametrize(
    "path", ["recorder/io/src/follower/agent.rs", "recorder/io/src/forked/child.rs", "gateways/http/io/src/agent.rs"]
)
def test_a_duty_cycle_is_detected(path: str):
    assert means_of_a_duty_cycle(path)


def test_every_file_of_the_bindings_faces_python_or_c():
    assert {path for path in SOURCES if not BINDING.search(code(path))} == set(WITHOUT_BINDING)


def test_only_the_bindings_depend_on_python():
    manifests = [path for path in written("/Cargo.toml") if re.search(r"^pyo3\b", text(path), re.MULTILINE)]
    assert manifests == ["native/Cargo.toml"]

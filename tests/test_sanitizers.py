"""Our C and our unsafe Rust give the sanitizers nothing to report; see sanitizers.py."""

import pytest

from tests import sanitizers

pytestmark = [pytest.mark.soak, pytest.mark.timeout(3_600)]

MISUSE = """
import subprocess, sys
subprocess.run([sys.executable, "-c", '''
from seriatim._native import ffi, lib
memory = ffi.new("char[]", 1 << 16)
address = int(ffi.cast("uintptr_t", memory))
{}
'''])
"""
"""A program that succeeds, although its child passes an invalid pointer to native code."""
IN_C = "lib.seriatim_driver_context_set_touch_large_terms(ffi.cast('void *', address), True)"
IN_RUST = "lib.seriatim_inbox_pending(ffi.cast('void *', address))"


@pytest.fixture(scope="module", autouse=True)
def _build() -> None:
    sanitizers.build()


@pytest.mark.parametrize(
    ("statements", "error", "function"),
    [
        (f"del memory; {IN_C}", "heap-use-after-free", "set_touch_large_terms"),
        (f"address += 1; {IN_C}", "misaligned address", "set_touch_large_terms"),
        (f"del memory; {IN_RUST}", "heap-use-after-free", "seriatim_inbox_pending"),
        (f"address += 1; {IN_RUST}", "ABRT", "seriatim_inbox_pending"),
    ],
    ids=["address in C", "undefined in C", "address in Rust", "assertion in Rust"],
)
def test_a_fault_in_a_child_process_is_reported(statements: str, error: str, function: str):
    code, [report] = sanitizers.run("-c", MISUSE.format(statements))
    assert code == 0
    assert error in report
    assert function in report


@pytest.mark.parametrize("subject", sanitizers.TESTS)
def test_the_sanitizers_find_no_fault(subject: str):
    assert sanitizers.run_tests("-q", *sanitizers.TESTS[subject])

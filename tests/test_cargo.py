"""Runs the Rust tests from pytest."""

import subprocess

import pytest

from tests import cargo

pytestmark = pytest.mark.timeout(1_800)  # a plain `pytest` may have to compile them

SHORT_CASES = 48
"""Cases of each property in the quick tier. Most have 256 otherwise."""
LONG_TESTS = (
    "resent_messages_equal_the_originals_from_any_replay_position",
    "the_invariants_hold_for_mutations_of_the_corpus",
    "wallets_are_limited",
)


def assert_tests_pass(packages: str, *options: str) -> None:
    command = cargo.command("test", "--quiet", "--no-fail-fast", "--tests", packages=packages)  # no doc tests exist
    result = subprocess.run([*command, "--", *options], cwd=cargo.ROOT, capture_output=True, text=True, check=False)
    assert result.returncode == 0, result.stdout + result.stderr


@pytest.mark.parametrize("packages", cargo.PACKAGE_SETS)
def test_the_tests_of_the_rust_crates_pass(packages: str, monkeypatch: pytest.MonkeyPatch):
    monkeypatch.setenv("PROPTEST_CASES", str(SHORT_CASES))
    assert_tests_pass(packages, *(f"--skip={name}" for name in LONG_TESTS))


@pytest.mark.system
def test_the_tests_of_the_rust_crates_pass_at_full_length():
    assert_tests_pass("workspace")

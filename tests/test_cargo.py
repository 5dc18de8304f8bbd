"""Runs the Rust tests from pytest."""

import subprocess

import pytest

from tests import cargo


@pytest.mark.timeout(1_800)  # a plain `pytest` may have to compile them
@pytest.mark.parametrize("packages", cargo.PACKAGE_SETS)
def test_the_tests_of_the_rust_crates_pass(packages: str):
    command = cargo.command("test", "--quiet", "--no-fail-fast", "--tests", packages=packages)  # no doc tests exist
    result = subprocess.run(command, cwd=cargo.ROOT, capture_output=True, text=True, check=False)
    assert result.returncode == 0, result.stdout + result.stderr

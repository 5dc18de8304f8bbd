"""Runs the Rust tests from pytest, unoptimized: link-time optimization would cost more time than it saves."""

import os
import shutil
import subprocess
from pathlib import Path

import pytest

ROOT = Path(__file__).parents[1]
TIMEOUT_S = 3_600


@pytest.mark.timeout(TIMEOUT_S)
def test_the_tests_of_the_rust_crates_pass():
    if shutil.which("cargo") is None:
        pytest.skip("cargo is not installed")
    command = ["cargo", "test", "--locked", "--quiet", "--workspace", "--tests"]  # there are no doc tests
    environment = {**os.environ, "CARGO_INCREMENTAL": "0"}  # incremental compilation slows a first build
    result = subprocess.run(
        command, cwd=ROOT, env=environment, capture_output=True, text=True, timeout=TIMEOUT_S, check=False
    )
    assert result.returncode == 0, result.stdout + result.stderr

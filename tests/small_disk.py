"""Runs a program on a file system that is small enough to fill."""

import os
import subprocess
import sys
from pathlib import Path

import pytest

ROOT = Path(__file__).resolve().parents[1]


def on_a_small_disk(directory: Path, *arguments: str, size_mib: int = 16) -> subprocess.CompletedProcess[str]:
    """Run Python with a private file system mounted at `directory`. May skip the test."""
    if os.geteuid() != 0:
        pytest.skip("mounting needs root")
    mount = f'mount -t tmpfs -o size={size_mib}m tmpfs "$1" && shift && exec "$@"'
    command = ["unshare", "-m", "sh", "-c", mount, "sh", str(directory), sys.executable, *arguments]
    environment = {**os.environ, "PYTHONPATH": str(ROOT)}
    result = subprocess.run(command, capture_output=True, text=True, check=False, env=environment)
    if "unshare failed" in result.stderr or "mount:" in result.stderr:
        pytest.skip(f"mounting is not permitted here: {result.stderr.strip()}")
    return result

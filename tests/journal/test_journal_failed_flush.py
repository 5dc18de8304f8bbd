"""After a failed flush the page cache holds data that the disk does not have."""

import os
import subprocess
import sys
from pathlib import Path

import pytest

pytestmark = pytest.mark.system

CASES = Path(__file__).with_name("failing_ext4.py")
UNAVAILABLE = 77
"""The exit status of `failing_ext4.py` if it cannot set up its file system."""


@pytest.mark.parametrize("case", ["checkpoint", "no_space", "unflushed_wal", "event_log"])
def test_acknowledged_blocks_survive_a_failed_flush_and_a_reboot(tmp_path: Path, case: str):
    command = ["unshare", "-m", sys.executable, str(CASES), str(tmp_path), case]
    environment = os.environ | {"PYTHONPATH": str(CASES.parents[2])}
    result = subprocess.run(command, env=environment, capture_output=True, text=True, check=False)
    if "unshare failed" in result.stderr or result.returncode == UNAVAILABLE:
        pytest.skip("needs root, loop devices, and a temporary directory that supports immutable files")
    assert result.returncode == 0, result.stderr

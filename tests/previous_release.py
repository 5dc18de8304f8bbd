"""The earlier release that SERIATIM_PREVIOUS_PYTHON names."""

import os
import subprocess
from collections.abc import Iterator
from contextlib import contextmanager
from functools import cache
from unittest.mock import patch

import pytest

from tests.waiting import TIMEOUT_S

PREVIOUS = os.environ.get("SERIATIM_PREVIOUS_PYTHON", "")
COMMAND = PREVIOUS, "-I", "-m", "seriatim"

needs_previous = pytest.mark.skipif(not PREVIOUS, reason="SERIATIM_PREVIOUS_PYTHON is not set")


def previous_output(*arguments: object) -> str:
    """The standard output of one of its commands, which must succeed."""
    command = [*COMMAND, *map(str, arguments)]
    completed = subprocess.run(command, capture_output=True, text=True, timeout=TIMEOUT_S, check=False)
    assert completed.returncode == 0, completed.stdout + completed.stderr
    return completed.stdout


@cache
def previous_version() -> tuple[int, ...]:
    """Its major and minor version. All releases before 0.4.0 report (0, 1)."""
    return tuple(map(int, previous_output("--version").splitlines()[0].split()[-1].split(".")[:2]))


@contextmanager
def previous_hosts() -> Iterator[None]:
    """In this context, that release creates, joins and starts hosts, and runs their commands."""
    with patch("tests.venue.up.SERIATIM", COMMAND), patch("tests.cluster.hosts.output_of", previous_output):
        yield

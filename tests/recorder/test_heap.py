"""A process that takes snapshots gives their memory back."""

import subprocess
import sys

from tests.waiting import TIMEOUT_S

PROGRAM = """
import re
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path

import click

from seriatim._common.heap import trim_heap
from seriatim.tools.options.service import service


def anonymous_mib():
    return int(re.search(r"RssAnon:\\s*(\\d+)", Path("/proc/self/status").read_text())[1]) >> 10


@click.command()
@service(trims_heap=True)
def command(parent_exited):
    before = anonymous_mib()
    with ThreadPoolExecutor(1) as executor:
        for mib in 24, 20:  # the first block is mapped, and raises glibc's thresholds
            executor.submit(lambda: len(b"x" * (mib << 20))).result()
    trim_heap()
    print(anonymous_mib() - before)


command()
"""


def test_what_another_thread_has_freed_is_returned_to_the_system():
    result = subprocess.run([sys.executable, "-c", PROGRAM], capture_output=True, check=True, timeout=TIMEOUT_S)
    assert int(result.stdout) < 5

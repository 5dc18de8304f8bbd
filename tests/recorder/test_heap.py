"""A process that takes snapshots gives their memory back."""

import subprocess
import sys

from tests.waiting import TIMEOUT_S

PROGRAM = """
import os
from concurrent.futures import ThreadPoolExecutor

import click

from seriatim._common.heap import trim_heap
from seriatim.tools.drill.years.measurements import memory_mib
from seriatim.tools.options.service import service


@click.command()
@service(trims_heap=True)
def command(parent_exited):
    before = memory_mib(os.getpid())
    with ThreadPoolExecutor(1) as executor:
        for mib in 24, 20:  # the first block is mapped, and raises glibc's thresholds
            executor.submit(lambda: len(b"x" * (mib << 20))).result()
    trim_heap()
    print(memory_mib(os.getpid()) - before)


command()
"""


def test_what_another_thread_has_freed_is_returned_to_the_system():
    result = subprocess.run([sys.executable, "-c", PROGRAM], capture_output=True, check=True, timeout=TIMEOUT_S)
    assert float(result.stdout) < 5

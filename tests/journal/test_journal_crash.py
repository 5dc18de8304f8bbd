"""SIGKILL and Ctrl-C at any moment. These tests do not cover power cuts: the page cache outlives the process."""

import contextlib
import random
import signal
import subprocess
import sys
from pathlib import Path

import pytest

from seriatim.journal import verify
from tests.journal.journal_chain import indices, open_writer

pytestmark = pytest.mark.system

WRITER = """
import signal
import sys
from pathlib import Path
signal.signal(signal.SIGINT, signal.default_int_handler)  # ignored if the tests run in the background
sys.path.insert(0, sys.argv[2])
from journal_chain import chain, open_writer
with open_writer(Path(sys.argv[1]), segment_bytes=256 << 10, spares=2) as writer:
    writer.pack_blocks()
    while True:
        for block in chain(1, writer.position, messages=1 + writer.position.index % 50, noise=True):
            writer.append(block.index, block.data)
            sys.stdout.buffer.write(block.index.to_bytes(8, "little"))
            sys.stdout.buffer.flush()
"""

STARTS = 8


def run_until_killed(folder: Path, after_blocks: int, signal_number: signal.Signals) -> int:
    """Start a writer, signal it after `after_blocks` acknowledgements, and return the last index acknowledged."""
    command = [sys.executable, "-c", WRITER, str(folder), str(Path(__file__).parent)]
    with subprocess.Popen(command, stdout=subprocess.PIPE, stderr=subprocess.DEVNULL) as writer:
        assert writer.stdout is not None
        acknowledged = [writer.stdout.read(8) for _ in range(after_blocks)]
        writer.send_signal(signal_number)
        try:
            rest = writer.stdout.read()
        finally:
            writer.kill()
    output = b"".join(acknowledged) + rest[: len(rest) // 8 * 8]
    return int.from_bytes(output[-8:], "little")


@pytest.mark.parametrize("stop_signal", [signal.SIGKILL, signal.SIGINT])
def test_acknowledged_blocks_survive_a_killed_writer(folder: Path, stop_signal: signal.Signals):
    rng, last = random.Random(5), 0
    for _ in range(STARTS):
        acknowledged = run_until_killed(folder, rng.randrange(1, 300), stop_signal)
        last = indices(folder)[-1]
        # The killed process may have committed one more block than it reported.
        assert last in (acknowledged, acknowledged + 1)
    report = verify(folder)
    assert report.is_intact, report.problems
    with open_writer(folder) as writer:
        assert writer.recovery.unclean == (stop_signal is signal.SIGKILL)
        assert last <= writer.position.index <= acknowledged + 1


def test_a_writer_killed_while_it_starts_leaves_a_journal_that_opens(folder: Path):
    command = [sys.executable, "-c", WRITER, str(folder), str(Path(__file__).parent)]
    rng = random.Random(7)
    for _ in range(6):
        with subprocess.Popen(command, stdout=subprocess.DEVNULL, stderr=subprocess.DEVNULL) as writer:
            # The kill may hit any point of startup; the result must be valid in every case.
            with contextlib.suppress(subprocess.TimeoutExpired):
                writer.wait(rng.uniform(0.1, 0.5))
            writer.kill()
    with open_writer(folder) as writer:
        end = writer.position.index
    assert indices(folder) == list(range(1, end + 1))

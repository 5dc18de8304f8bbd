"""Journal features that a drill has exercised. A drill that fills no segment has not tested segment rollover."""

import time
from pathlib import Path

from seriatim.errors import NoAnswer
from seriatim.journal.format.block import block_bytes
from seriatim.journal.format.layout import scan
from seriatim.journal.storage.bounds import journal_start
from seriatim.journal.storage.segment import Segment
from seriatim.venue.supervisor.process import SupervisedProcess

TRUNCATION_TIMEOUT_S = 90.0


def packed_blocks(journal: Path) -> int:
    """Number of blocks that are stored packed."""
    count = 0
    for first_index in scan(journal).segments:
        with Segment(journal, first_index) as segment, segment.environment.reading(buffers=True) as transaction:
            count += sum(len(value) < block_bytes(value) for _, value in transaction.cursor())
    return count


def filled_segments(journal: Path) -> int:
    """Number of rollovers in a running node: segments that begin in the same epoch as their predecessor."""
    epochs: list[int] = []
    for first_index in scan(journal).segments:
        with Segment(journal, first_index) as segment:
            if (first := segment.first()) is not None:
                epochs += first.frame_table().epoch[:1].tolist()
    return len(epochs) - len(set(epochs))


def await_truncated(journal: Path, recorder: SupervisedProcess) -> None:
    """Wait until the node has removed a journal segment. Raises NoAnswer on timeout."""
    deadline = time.monotonic() + TRUNCATION_TIMEOUT_S
    while journal_start(journal) == 1:
        if time.monotonic() > deadline:
            raise NoAnswer(f"nothing was truncated within {TRUNCATION_TIMEOUT_S} s: {recorder.log[-1]}")
        time.sleep(0.05)

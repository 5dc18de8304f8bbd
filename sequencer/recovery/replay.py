"""Replays the log into a replica. Used by a starting node, `journal state` and the verification of a run."""

import time
from collections.abc import Callable, Iterable, Iterator
from dataclasses import dataclass

from seriatim.journal import JournalReader
from seriatim.sequencer.replica import Replica

PROGRESS_INTERVAL_S = 0.2


@dataclass(frozen=True, slots=True)
class ReplayStatistics:
    """Statistics of a replay."""

    blocks: int
    bytes: int
    messages: int
    elapsed_s: float

    @property
    def messages_per_second(self) -> float:
        """Throughput, including reading and checking the blocks."""
        return self.messages / self.elapsed_s if self.elapsed_s else 0.0


def remaining_blocks(reader: JournalReader, last_index: int | None = None) -> Iterator[memoryview]:
    """The reader's remaining blocks, several at a time."""
    while (run := reader.run(last_index)) is not None:
        yield run.data


def replay(
    blocks: Iterable[memoryview], replica: Replica, on_progress: Callable[[int, int], None] | None = None
) -> ReplayStatistics:
    """Apply blocks to a replica in order; each item is one block or several concatenated. Calls `on_progress(index,
    seq)` a few times a second.

    Raises BadBlockError or PoisonMessage.
    """
    start = last_progress = time.monotonic()
    start_index = replica.state.index
    total_bytes = messages = 0
    for data in blocks:
        messages += replica.apply(data)
        total_bytes += len(data)
        if on_progress and time.monotonic() - last_progress > PROGRESS_INTERVAL_S:
            last_progress = time.monotonic()
            state = replica.state
            on_progress(state.index, state.seq)
    return ReplayStatistics(replica.state.index - start_index, total_bytes, messages, time.monotonic() - start)

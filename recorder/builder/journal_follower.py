"""Keeps a replica at the end of the committed log.

A native thread executes the blocks that the node hands over in its ring. Blocks that the ring cannot supply are read
from the journal, on the caller's thread: at a start, after the node has lapped this reader, or if there is no ring.
"""

import math
import time
from collections.abc import Callable
from concurrent.futures import Future, ThreadPoolExecutor
from contextlib import AbstractContextManager

from seriatim._core.follower import Agent
from seriatim.journal import JournalReader
from seriatim.sequencer.replica import Replica

CYCLE_S = 0.02
"""Maximum time per duty cycle spent reading the journal."""
RING_RETRY_S = 0.05
"""Time for which the ring is not asked again for a block that it could not supply."""


class JournalFollower:
    """Executes blocks for the outputs of `agent`. `wake` ends the wait of the thread that calls `do_work`."""

    def __init__(self, reader: JournalReader, replica: Replica, wake: Callable[[], None]) -> None:
        self._reader, self.replica, self.wake = reader, replica, wake
        self.agent = Agent(replica.release())
        self.is_caught_up = False
        self._following: Future[None] | None = None
        self._attempted_index, self._joined_at = -1, 0.0

    @property
    def is_on_ring(self) -> bool:
        """True while the native thread executes the blocks."""
        return self._following is not None

    @property
    def on_ring_since(self) -> float:
        """The monotonic time since which one writer's ring has supplied the blocks; infinite while none does."""
        return self._joined_at if self.is_on_ring else math.inf

    @property
    def index(self) -> int:
        """The index of the last block that was executed."""
        return self.replica.release().state().index

    def paused(self) -> AbstractContextManager[None]:
        """Keep the replica and the outputs at one position. This delays market data, so be brief."""
        return self.agent

    def do_work(self, *, uses_ring: bool) -> bool:
        """Read the journal unless the native thread is running, and start that thread once there is no more to read.
        Return True if blocks were read. Raises the errors of the reader and of `Replica.apply`.
        """
        if self._following is not None and not self._following.done():
            self.replica._update_skips(self.replica)  # raises if one has come too late
            return False
        self.leave_ring()
        worked = self.read_journal()
        if uses_ring and self.is_caught_up:
            self._join_ring()
        return worked

    def read_journal(self, last_index: int | None = None) -> bool:
        """Execute the journal's next blocks, up to `last_index`. Return True if there were any."""
        reader, worked = self._reader, False
        if reader.next_index != (next_index := self.index + 1):
            reader.seek(next_index)
        deadline, is_at_end = time.monotonic() + CYCLE_S, False
        while not (is_at_end or self.agent.is_full() or time.monotonic() > deadline):
            if (run := reader.run(last_index)) is not None:
                self.replica._update_skips(self.replica)
                self.agent.execute(run.data)
                worked = True
            is_at_end = run is None or reader.has_read_all
        self.is_caught_up = is_at_end
        return worked

    def release_journal(self) -> None:
        """Close the segment that was read last, so that a truncation frees its space."""
        self._reader._reset()

    def _join_ring(self) -> None:
        index, now = self.index, time.monotonic()
        is_repeat = index == self._attempted_index and now < self._joined_at + RING_RETRY_S
        if is_repeat or not self.agent.open_ring(self._reader.folder):
            return
        self._attempted_index, self._joined_at = index, now
        self.replica._update_skips(self.replica)  # after the ring is open: a writer replaces it when it adds a skip
        self.release_journal()
        executor = ThreadPoolExecutor(1, "follower")
        self._following = executor.submit(self.agent.follow)
        self._following.add_done_callback(lambda _: self.wake())
        executor.shutdown(wait=False)

    def leave_ring(self) -> None:
        """Stop the native thread, and raise its error if it has failed."""
        self.agent.interrupt()
        following, self._following = self._following, None
        if following is not None:
            following.result()

"""The asynchronous iterator that `follow_async` returns."""

from collections import deque
from collections.abc import AsyncIterator, Callable
from typing import Self

from seriatim._common.worker import AsyncCloseable, Worker
from seriatim.recorder.event_log import SequencedEvent
from seriatim.recorder.follow.commands import SequencedCommand
from seriatim.recorder.follow.follower import Follower
from seriatim.recorder.follow.sources import Batch

STEP_S = 0.05
"""The longest that the worker waits for a batch before it checks for `close`."""


class AsyncFollower(AsyncCloseable):
    """The result of `follow_async`: an asynchronous iterator over batches that ends at `close`, and an asynchronous
    context manager.

    A thread opens and reads the source, so the event loop never blocks. A wait that is cancelled or times out loses
    nothing: the next one returns its batch.
    """

    def __init__(self, open_follower: Callable[[], Follower]) -> None:
        self._open_follower = open_follower
        self._follower: Follower | None = None
        self._worker = Worker("follower", self._step, self._close)
        self._objects: deque[SequencedCommand | SequencedEvent] = deque()
        self.next_seq = 0
        """The seq after the last batch that was returned; 0 until the follower is open."""

    def _step(self) -> tuple[Batch | None, int]:
        if self._follower is None:
            self._follower = self._open_follower()
            return None, self._follower.next_seq
        return self._follower.wait(STEP_S), self._follower.next_seq

    def _close(self) -> None:
        if self._follower is not None:
            self._follower.close()

    async def _enter(self) -> None:
        if not self.next_seq and (result := await self._worker.run()) is not None:
            _, self.next_seq = result  # the first step returns no batch

    def __aiter__(self) -> Self:
        return self

    async def __anext__(self) -> Batch:
        """Wait for the next batch. Raises the errors of `follow` and of its iteration, and UsedAfterFork."""
        while (result := await self._worker.run()) is not None:
            batch, self.next_seq = result
            if batch is not None:
                return batch
        raise StopAsyncIteration

    def objects(self) -> AsyncIterator[SequencedCommand | SequencedEvent]:
        """Iterate over the commands or events one by one, like `Follower.objects`. Each such iterator continues where
        the previous one stopped.
        """
        return _Objects(self, self._objects)


class _Objects:
    """Not a generator, because a cancellation would end that."""

    def __init__(self, batches: AsyncFollower, pending: deque[SequencedCommand | SequencedEvent]) -> None:
        self._batches, self._pending = batches, pending

    def __aiter__(self) -> Self:
        return self

    async def __anext__(self) -> SequencedCommand | SequencedEvent:
        while not self._pending:
            self._pending.extend((await anext(self._batches)).objects())
        return self._pending.popleft()

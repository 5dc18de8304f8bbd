"""The asynchronous iterator that `follow_async` returns."""

from collections import deque
from collections.abc import AsyncIterator, Awaitable, Callable
from typing import Self

from seriatim._common.worker import AsyncCloseable, create_worker
from seriatim.recorder.event_log import SequencedEvent
from seriatim.recorder.event_log.position import LogPosition
from seriatim.recorder.follow.commands import SequencedCommand
from seriatim.recorder.follow.follower import Follower, position_of
from seriatim.recorder.follow.sources import Batch


class AsyncFollower(AsyncCloseable):
    """The result of `follow_async`: an asynchronous iterator over batches that ends at `close`, and an asynchronous
    context manager.

    A thread opens and reads the source, so the event loop never blocks. A wait that is cancelled or times out loses
    nothing: the batch is returned by the next wait.
    """

    def __init__(self, open_follower: Callable[[], Follower]) -> None:
        self._open_follower = open_follower
        self._follower: Follower | None = None
        self._worker = create_worker("follower", self._step, self._close)
        self._objects: deque[SequencedCommand | SequencedEvent] = deque()
        self.next_seq = 0
        """The seq after the last batch that was returned; 0 until the follower is open."""
        self._batch_position: LogPosition | None = None
        self._item: SequencedCommand | SequencedEvent | None = None

    @property
    def position(self) -> LogPosition | None:
        """As `Follower.position`; None until the follower is open."""
        return position_of(self._item, self._batch_position)

    def _step(self) -> tuple[Batch | None, int, LogPosition | None]:
        if self._follower is None:
            self._follower = self._open_follower()
            return None, self._follower.next_seq, self._follower.position
        return self._follower.wait(self._worker.step_s), self._follower.next_seq, self._follower.position

    def _close(self) -> None:
        if self._follower is not None:
            self._follower.close()

    async def _enter(self) -> None:
        if not self.next_seq and (result := await self._worker.run()) is not None:
            _, self.next_seq, self._batch_position = result  # the first step returns no batch

    async def close(self) -> None:
        """Release all resources, and end any iteration. Idempotent, and completes even if it is cancelled."""
        self._worker.close()
        if self._worker.is_closed and self._follower is not None:  # not in a forked child
            self._follower.stop()
        await self._worker.wait_closed()

    def __aiter__(self) -> Self:
        return self

    async def __anext__(self) -> Batch:
        """Wait for the next batch. Raises the errors of `follow` and of its iteration, and UsedAfterFork."""
        while (result := await self._worker.run()) is not None:
            batch, self.next_seq, self._batch_position = result
            if batch is not None:
                self._item = None
                return batch
        raise StopAsyncIteration

    def objects(self) -> AsyncIterator[SequencedCommand | SequencedEvent]:
        """Iterate over the commands or events one by one, like `Follower.objects`. Each such iterator continues where
        the previous one stopped.
        """
        return _Objects(self._next_object)

    async def _next_object(self) -> SequencedCommand | SequencedEvent:
        while not self._objects:
            self._objects.extend((await anext(self)).objects())
        self._item = self._objects.popleft()
        return self._item


class _Objects:
    """The iterator that `objects` returns. Unlike an asynchronous generator, it survives a cancellation."""

    def __init__(self, next_object: Callable[[], Awaitable[SequencedCommand | SequencedEvent]]) -> None:
        self._next_object = next_object

    def __aiter__(self) -> Self:
        return self

    async def __anext__(self) -> SequencedCommand | SequencedEvent:
        return await self._next_object()

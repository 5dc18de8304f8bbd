"""The log of a host, for the followers and subscribers of a program in virtual time."""

from bisect import bisect_right
from collections.abc import Callable
from typing import Generic, NoReturn, Self, TypeVar

from seriatim._common.virtual import not_simulated
from seriatim.journal import Block
from seriatim.recorder.follow.commands import Commands
from seriatim.recorder.follow.sources import Batch
from seriatim.simulator._log import SimulatedLog
from seriatim.simulator._subscription import SimulatedReader
from seriatim.simulator.loop.scheduler import Scheduler

T = TypeVar("T")


class InlineWorker(Generic[T]):
    """A `Worker` without a thread. The first step opens, and each later one reads all of the log without waiting."""

    step_s, is_busy = 0.0, False

    def __init__(self, scheduler: Scheduler, step: Callable[[], T], close: Callable[[], None]) -> None:
        self._scheduler, self._step, self._close = scheduler, step, close
        self._read_blocks: int | None = None
        self.is_closed = False

    async def run(self) -> T | None:
        host = self._scheduler.host
        while not self.is_closed and self._read_blocks == host.block_count():
            await self._scheduler.log_grown(host.block_count())
        if self.is_closed:
            return None
        result = self._step()
        self._read_blocks = 0 if self._read_blocks is None else host.block_count()
        return result

    def close(self) -> None:
        if not self.is_closed:
            self.is_closed = True
            self._close()
            self._scheduler.wake_log_waiters()

    async def wait_closed(self) -> None:
        """Do nothing: `close` has completed."""


class HostSource:
    """A `FollowedSource` of commands or events, and its own `Wakeup`."""

    def __init__(self, scheduler: Scheduler, log: SimulatedLog, content: str, seq: int, index: int) -> None:
        self._scheduler, self._host, self._log = scheduler, scheduler.host, log
        self._events = SimulatedReader(log, seq, index) if content == "events" else None
        self._read_blocks = bisect_right(range(self._host.block_count()), seq, key=log.seq_after)
        self.next_seq, self.origin = seq, ("", 0)

    @property
    def end_seq(self) -> int:
        return self._log.last_seq

    def poll(self) -> Batch | None:
        batch = self._commands() if self._events is None else self._events.wait(0)
        if self._events is not None and self._events.read_position is not None:
            self.origin = "", self._events.read_position.epoch
        self._read_blocks, self.next_seq = self._host.block_count(), max(self.next_seq, self.end_seq + 1)
        return batch

    def _commands(self) -> Commands | None:
        if not (blocks := self._host.blocks(self._read_blocks)):
            return None
        commands = Commands.of(b"".join(blocks), Block(blocks[0]).first_seq, Block(blocks[-1]).next_seq)
        return commands.after(self.next_seq - 1)

    def open_wakeup(self) -> Self:
        return self

    def wait(self, timeout_s: float) -> None:
        self._scheduler.block(timeout_s, self._read_blocks)

    def fileno(self) -> NoReturn:
        raise not_simulated("wait for a follower's descriptor", "use follow_async")

    def close(self) -> None:
        """Do nothing: the host owns the log, and no other thread waits."""

    pause = wake = clear = arm = close

"""The callbacks, timers and descriptors of an event loop whose clock is a host's."""

import asyncio
from collections import deque
from collections.abc import Callable
from contextvars import Context
from heapq import heapify, heappop, heappush
from itertools import count
from typing import Any

from seriatim._common.virtual import not_simulated
from seriatim._core import simulator as core
from seriatim.errors import NoAnswer
from seriatim.simulator.loop.isolation import switched_to

LOG = core.Host.LOG
NEVER_NS = 2**63 - 1
UPTIME_NS = 100_000 * 10**9
"""The monotonic clock at the start. Programs take 0 for "long ago"."""
SPINS_MAX, SPIN_NS = 10_000, 1_000_000
"""Computing takes no time. But after this many turns without a wait, each takes up to `SPIN_NS`, so that a program
that polls makes progress.
"""
UNTIMED_S_MAX = 300
"""Time without any timer after which the program is taken to hang."""
READS_MAX = 1_000_000
"""A program that reads the same time this often is waiting for it to change."""
TIMERS_PURGED_MIN = 1_024


class Scheduler(asyncio.BaseEventLoop):
    """Time passes only when no callback is ready. Timers are exact to the nanosecond, and equal ones fire in order."""

    _ready: deque[asyncio.Handle]
    _stopping: bool

    def __init__(self, host: core.Host, on_alarm: Callable[[], None]) -> None:
        super().__init__()
        self.host, self.now_ns, self._on_alarm = host, host.now_ns, on_alarm
        self.boot_ns = host.now_ns() - UPTIME_NS
        """The time at which the monotonic clock was 0."""
        self._timers: list[tuple[int, int, asyncio.TimerHandle]] = []
        self._timer_numbers, self._purge_at = count(), TIMERS_PURGED_MIN
        self._readers: dict[int, asyncio.Handle] = {}
        self._log_waiters: list[asyncio.Future[None]] = []
        self._awaited_blocks: int | None = None
        self._log_waiters_due_ns = NEVER_NS
        self._spins, self._is_interrupted = 0, False
        self._hangs_at_ns: int | None = None
        self._failure: BaseException | None = None
        """Ends the run before the next turn."""
        self._read_ns = self._reads = 0

    def read_clock_ns(self) -> int:
        """Return the time to the program. Raises NotSimulated if it does nothing but ask."""
        now_ns = self.now_ns()
        self._read_ns, self._reads = now_ns, self._reads + 1 if now_ns == self._read_ns else 0
        if self._reads == READS_MAX:
            raise not_simulated("wait for the clock in a busy loop", "await asyncio.sleep() in that loop")
        return now_ns

    def time(self) -> float:
        return (self.read_clock_ns() - self.boot_ns) / 1e9

    def call_at_ns(
        self, time_ns: int, callback: Any, *args: Any, context: Context | None = None
    ) -> asyncio.TimerHandle:
        """Like `call_at`, in nanoseconds since the Unix epoch."""
        timer = asyncio.TimerHandle((time_ns - self.boot_ns) / 1e9, callback, args, self, context)
        if len(self._timers) >= self._purge_at:
            self._timers[:] = [entry for entry in self._timers if not entry[2].cancelled()]
            heapify(self._timers)
            self._purge_at = 2 * len(self._timers) + TIMERS_PURGED_MIN
        if time_ns < NEVER_NS:
            heappush(self._timers, (time_ns, next(self._timer_numbers), timer))
        return timer

    def call_at(self, when: float, callback: Any, *args: Any, context: Context | None = None) -> asyncio.TimerHandle:
        time_ns = _after(self.boot_ns, when)
        if when > self.time():  # anyio sets its timer again if rounding has made it early
            time_ns = max(time_ns, self.now_ns() + 1)
        return self.call_at_ns(time_ns, callback, *args, context=context)

    def call_later(
        self, delay: float, callback: Any, *args: Any, context: Context | None = None
    ) -> asyncio.TimerHandle:
        return self.call_at_ns(_after(self.now_ns(), delay), callback, *args, context=context)

    def add_reader(self, fd: Any, callback: Any, *args: Any) -> None:
        if not isinstance(fd, int) or fd <= LOG:
            raise not_simulated("wait for a real descriptor", "create its clients and connections after it has started")
        self.remove_reader(fd)
        self._readers[fd] = asyncio.Handle(callback, args, self)

    def remove_reader(self, fd: Any) -> bool:
        if (handle := self._readers.pop(fd, None)) is not None:
            handle.cancel()
        return handle is not None

    def log_grown(self, blocks: int) -> asyncio.Future[None]:
        """Return a future that is done once the log has more than this many blocks, or perhaps earlier."""
        if self._awaited_blocks is None or blocks < self._awaited_blocks:
            self._awaited_blocks = blocks
        self._log_waiters.append(future := asyncio.Future[None](loop=self))
        return future

    def wake_log_waiters(self) -> None:
        """End the waits of `log_grown`."""
        for future in self._log_waiters:
            if not future.done():
                future.set_result(None)
        self._log_waiters.clear()
        self._awaited_blocks, self._log_waiters_due_ns = None, NEVER_NS

    def wake_log_waiters_after(self, delay_ns: int) -> None:
        """End those waits after this delay at the latest. Unlike a timer, this does not hide a program that hangs."""
        self._log_waiters_due_ns = min(self._log_waiters_due_ns, self.now_ns() + delay_ns)

    def block(self, seconds: float, blocks: int | None = None) -> None:
        """Let time pass without running a callback, at most until the log has more than `blocks`."""
        end_ns = _after(self.now_ns(), seconds)
        while self._poll(end_ns, blocks) < end_ns and (blocks is None or self.host.block_count() <= blocks):
            pass

    def on_alarm(self) -> None:
        """Run the host's own Python code, in real time."""
        with switched_to(None, None):
            self._on_alarm()

    def _poll(self, until_ns: int, blocks: int | None) -> int:
        """Let some time pass, schedule the callbacks of the ready descriptors, and return the time."""
        if self._is_interrupted:
            self._raise_if_interrupted()
        due_ns = self._log_waiters_due_ns
        descriptors, now_ns, is_alarm_due = self.host.poll(until_ns if until_ns < due_ns else due_ns, blocks)
        if now_ns >= due_ns:
            self.wake_log_waiters()
        for descriptor in descriptors:
            if descriptor == LOG:
                self.wake_log_waiters()
            elif descriptor in self._readers:
                self._ready.append(self._readers[descriptor])
        if is_alarm_due:
            self.on_alarm()
        return now_ns

    def _raise_if_interrupted(self) -> None:
        was_interrupted, self._is_interrupted = self._is_interrupted, False
        if was_interrupted:
            raise KeyboardInterrupt

    def _run_once(self) -> None:
        if self._failure is not None:
            raise self._failure
        ready, timers = self._ready, self._timers
        while timers and timers[0][2].cancelled():
            heappop(timers)
        if timers:
            until_ns, self._hangs_at_ns = timers[0][0], None
        else:
            until_ns = self._untimed_limit_ns()
        if ready or self._stopping or until_ns <= self.now_ns():
            self._spins += 1
            until_ns = self._spin_end_ns(until_ns) if self._spins > SPINS_MAX else 0
        else:
            self._spins = 0
        self._turn(until_ns)

    def _spin_end_ns(self, timer_ns: int) -> int:
        """A timer that is already due does not hold the clock back: the program may poll with `call_later(0)`."""
        now_ns = self.now_ns()
        return timer_ns if now_ns < timer_ns < now_ns + SPIN_NS else now_ns + SPIN_NS

    def _turn(self, until_ns: int) -> None:
        ready, timers, now_ns = self._ready, self._timers, self._poll(until_ns, self._awaited_blocks)
        while timers and timers[0][0] <= now_ns:
            ready.append(heappop(timers)[2])
        for _ in range(len(ready)):
            if ready and not (handle := ready.popleft())._cancelled:  # a nested turn may have emptied the queue
                handle._run()

    def _untimed_limit_ns(self) -> int:
        """Return the time up to which the program may wait without a timer. Raises NoAnswer if that has passed."""
        if self._hangs_at_ns is None:
            self._hangs_at_ns = _after(self.now_ns(), UNTIMED_S_MAX)
        elif self.now_ns() >= self._hangs_at_ns:
            self._hangs_at_ns = None
            raise NoAnswer(
                f"the program has waited {UNTIMED_S_MAX} virtual seconds without a sleep or a timeout, and may never "
                "end; if that is intended, give it a limit with asyncio.timeout"
            )
        return self._hangs_at_ns

    def _write_to_self(self) -> None:
        """Do nothing: this loop never sleeps."""


def _after(start_ns: int, seconds: float) -> int:
    """Add a delay. A positive one always advances the time."""
    if seconds <= 0:
        return start_ns
    return NEVER_NS if seconds >= NEVER_NS else min(start_ns + max(round(seconds * 1e9), 1), NEVER_NS)

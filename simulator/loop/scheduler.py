"""The callbacks, timers and descriptors of an event loop whose clock is a host's. Its turns run in native code."""

import asyncio
from collections import deque
from collections.abc import Callable
from contextvars import Context
from functools import partial
from typing import Any

from seriatim._common.virtual import not_simulated
from seriatim._core import simulator as core
from seriatim.errors import NoAnswer
from seriatim.simulator.loop.isolation import switched_to

NEVER_NS, UNTIMED_S_MAX = core.Scheduler.NEVER_NS, core.Scheduler.UNTIMED_S_MAX
SPINS_MAX, SPIN_NS = core.Scheduler.SPINS_MAX, core.Scheduler.SPIN_NS
READS_MAX = 1_000_000
"""A program that reads the same time this often is waiting for it to change."""
ns_after = core.Scheduler.after


class Scheduler(core.Scheduler, asyncio.BaseEventLoop):
    """Time passes only when no callback is ready. Timers are exact to the nanosecond, and equal ones fire in order."""

    __slots__ = ("_closed", "_debug", "_failure", "_is_interrupted", "_readers", "_ready", "_stopping")
    _ready: deque[asyncio.Handle]

    def __init__(self, host: core.Host, on_alarm: Callable[[], None]) -> None:
        super().__init__()
        self.host, self.now_ns, self._on_alarm = host, host.now_ns, on_alarm
        self._create_plain_future = partial(asyncio.Future, loop=self)
        self._readers: dict[int, asyncio.Handle] = {}
        self._is_interrupted = False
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

    def call_at(self, when: float, callback: Any, *args: Any, context: Context | None = None) -> asyncio.TimerHandle:
        time_ns = ns_after(self.boot_ns, when)
        if when > self.time():  # anyio sets its timer again if rounding has made it early
            time_ns = max(time_ns, self.now_ns() + 1)
        return self.call_at_ns(time_ns, callback, *args, context=context)

    def add_reader(self, fd: Any, callback: Any, *args: Any) -> None:
        if not isinstance(fd, int) or fd <= core.Host.LOG:
            raise not_simulated("wait for a real descriptor", "create its clients and connections after it has started")
        self.remove_reader(fd)
        self._readers[fd] = asyncio.Handle(callback, args, self)

    def remove_reader(self, fd: Any) -> bool:
        if (handle := self._readers.pop(fd, None)) is not None:
            handle.cancel()
        return handle is not None

    def block(self, seconds: float, blocks: int | None = None) -> None:
        """Let time pass without running a callback, at most until the log has more than `blocks`."""
        end_ns = ns_after(self.now_ns(), seconds)
        while self._poll(end_ns, blocks) < end_ns and (blocks is None or self.host.block_count() <= blocks):
            pass

    def on_alarm(self) -> None:
        """Run the host's own Python code, in real time."""
        with switched_to(None, None):
            self._on_alarm()

    def _raise_if_interrupted(self) -> None:
        was_interrupted, self._is_interrupted = self._is_interrupted, False
        if was_interrupted:
            raise KeyboardInterrupt

    def _check_call(self: Any, callback: object) -> None:
        """Make the checks of asyncio's `call_soon`, on a loop that is closed or in debug mode."""
        self._check_closed()
        self._check_thread()
        self._check_callback(callback, "call_soon")

    def _report(self, handle: asyncio.Handle, error: BaseException) -> None:
        """Handle the exception of a callback."""
        message = f"Exception in callback {handle!r}"
        self.call_exception_handler({"message": message, "exception": error, "handle": handle})

    def _hang_error(self) -> NoAnswer:
        return NoAnswer(
            f"the program has waited {UNTIMED_S_MAX} virtual seconds without a sleep or a timeout, and may never "
            "end; if that is intended, give it a limit with asyncio.timeout"
        )

    def _write_to_self(self) -> None:
        """Do nothing: this loop never sleeps."""

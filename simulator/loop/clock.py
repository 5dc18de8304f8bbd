"""The built-ins that read a clock or sleep, as a program in virtual time sees them."""

import math
import time as real
from datetime import UTC, date, datetime, tzinfo
from typing import Any

from seriatim.simulator.loop.thread_scheduler import ThreadScheduler

CLOCK_TAI = 11
"""Linux's number, which some builds of Python lack."""


class VirtualClock:
    """The substitutes of `time` and `datetime`."""

    def __init__(self, scheduler: ThreadScheduler) -> None:
        self._scheduler = scheduler

    def time_ns(self, _: object = None) -> int:
        return self._scheduler.read_clock_ns()

    def time(self, _: object = None) -> float:
        return self.time_ns() / 10**9

    def monotonic_ns(self, _: object = None) -> int:
        return self.time_ns() - self._scheduler.boot_ns

    def monotonic(self, _: object) -> float:
        return self.monotonic_ns() / 1e9

    perf_counter, perf_counter_ns = monotonic, monotonic_ns

    def clock_gettime_ns(self, _: object, clock: int) -> int:
        if clock in (real.CLOCK_MONOTONIC, real.CLOCK_MONOTONIC_RAW, real.CLOCK_BOOTTIME):
            return self.monotonic_ns()
        return self.time_ns() if clock in (real.CLOCK_REALTIME, CLOCK_TAI) else real.clock_gettime_ns(clock)

    def clock_gettime(self, module: object, clock: int) -> float:
        return self.clock_gettime_ns(module, clock) / 10**9

    def sleep(self, _: object, seconds: float) -> None:
        """Block the program while the venue runs on."""
        if not 0 <= seconds < math.inf:
            real.sleep(seconds)  # raises
        self._scheduler.block(seconds)

    def gmtime(self, _: object, seconds: float | None = None) -> real.struct_time:
        return real.gmtime(self.time() if seconds is None else seconds)

    def localtime(self, _: object, seconds: float | None = None) -> real.struct_time:
        return real.localtime(self.time() if seconds is None else seconds)

    def ctime(self, _: object, seconds: float | None = None) -> str:
        return real.ctime(self.time() if seconds is None else seconds)

    def asctime(self, _: object, moment: Any = None) -> str:
        return real.asctime(real.localtime(self.time()) if moment is None else moment)

    def strftime(self, _: object, pattern: str, moment: Any = None) -> str:
        return real.strftime(pattern, real.localtime(self.time()) if moment is None else moment)

    def now(self, kind: type[datetime], tz: tzinfo | None = None) -> datetime:
        seconds, fraction_ns = divmod(self.time_ns(), 10**9)
        return kind.fromtimestamp(seconds, tz).replace(microsecond=fraction_ns // 1_000)

    def utcnow(self, kind: type[datetime]) -> datetime:
        return self.now(kind, UTC).replace(tzinfo=None)

    def today(self, kind: type[date]) -> date:
        return kind.fromtimestamp(self.time())

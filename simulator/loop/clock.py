"""The built-ins that read a clock, wait, draw entropy or use a socket, as a program in virtual time sees them."""

import _random
import _socket
import _thread
import math
import os
import sys
import time as real
from datetime import UTC, date, datetime, tzinfo
from random import Random
from threading import Condition
from typing import Any

from seriatim._common.virtual import not_simulated
from seriatim.simulator.loop.isolation import NETWORK, refuse_tcp
from seriatim.simulator.loop.locks import Locks
from seriatim.simulator.loop.randomness import entropy
from seriatim.simulator.loop.threads import ThreadScheduler

CLOCK_TAI = 11
"""Linux's number, which some builds of Python lack."""
LOCK_WAITERS = frozenset({"threading", "queue", "concurrent.futures._base"})
"""Modules that time a wait for a lock. Their clock also counts real waits, whose timeouts would never expire."""


class VirtualClock:
    """The argument of `set_clock`. Each method gets the built-in's module, class or instance first, and may call the
    built-in.
    """

    def __init__(self, scheduler: ThreadScheduler, random: Random) -> None:
        self._scheduler, self._random, self._locks = scheduler, random, Locks(scheduler)

    def time_ns(self, _: object = None) -> int:
        return self._scheduler.read_clock_ns()

    def time(self, _: object = None) -> float:
        return self.time_ns() / 10**9

    def monotonic_ns(self, _: object = None) -> int:
        return self.time_ns() - self._scheduler.boot_ns

    def monotonic(self, _: object) -> float:
        is_for_lock = sys._getframe(1).f_globals.get("__name__") in LOCK_WAITERS
        return (self.monotonic_ns() + (self._locks.expired_ns if is_for_lock else 0)) / 1e9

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

    def urandom(self, _: object, count: int) -> bytes:
        """Seed `uuid4`, the usual idempotency key. Other callers may be making secrets."""
        is_for_uuid = sys._getframe(1).f_globals.get("__name__") == "uuid"
        return self._random.randbytes(count) if is_for_uuid else os.urandom(count)

    def seed(self, generator: Any, seed: object = None) -> None:
        """Seed an unseeded `Random`, except the one from which `tempfile` draws its names."""
        if seed is None:
            frame = sys._getframe(1)
            while frame.f_back is not None and frame.f_globals.get("__name__") == "random":
                frame = frame.f_back
            seed = None if frame.f_globals.get("__name__") == "tempfile" else entropy()
        _random.Random.seed(generator, seed)

    def acquire(self, lock: Any, blocking: bool = True, timeout: float = -1) -> bool:
        is_mutex = sys._getframe(1).f_code is not Condition.wait.__code__
        return self._locks.acquire(lock, blocking, timeout, is_mutex=is_mutex)

    def reacquire(self, lock: Any, state: object) -> None:
        """Take an `RLock` back after the wait of its condition."""
        self._locks.acquire(lock, True, -1, is_mutex=True)
        lock.release()
        lock._acquire_restore(state)

    def get(self, items: Any, block: bool = True, timeout: float | None = None) -> Any:
        return self._locks.get(items, block, timeout)

    def wait_for_client(self, client: int, timeout_ns: int) -> None:
        self._scheduler.wait_for_client(client, timeout_ns)

    def send(self, connection: Any, *arguments: Any) -> int:
        refuse_tcp(connection.fileno())
        return _socket.socket.send(connection, *arguments)

    def sendall(self, connection: Any, *arguments: Any) -> None:
        refuse_tcp(connection.fileno())
        _socket.socket.sendall(connection, *arguments)

    def write_tls(self, session: Any, data: Any) -> int:
        if isinstance(session.owner, _socket.socket):
            refuse_tcp(session.owner.fileno())
        return session.write(data)

    def write(self, _: object, descriptor: int, data: Any) -> int:
        refuse_tcp(descriptor)
        return os.write(descriptor, data)

    def sendfile(self, _: object, out_fd: int, *arguments: Any, **options: Any) -> int:
        refuse_tcp(out_fd)
        return os.sendfile(out_fd, *arguments, **options)

    def recv(self, connection: Any, *arguments: Any) -> bytes:
        self._refuse_in_thread()
        return _socket.socket.recv(connection, *arguments)

    def recv_into(self, connection: Any, *arguments: Any, **options: Any) -> int:
        self._refuse_in_thread()
        return _socket.socket.recv_into(connection, *arguments, **options)

    def accept(self, listener: Any) -> Any:
        self._refuse_in_thread()
        return vars(_socket.socket)["_accept"](listener)

    def _refuse_in_thread(self) -> None:
        """A real wait would stop the tasks, from which the thread may expect its data."""
        if self._scheduler.calling_thread is not None:
            raise not_simulated(*NETWORK)

    def start_new_thread(self, _: object, *arguments: Any) -> int:
        """Raise the audit event, which early releases of Python 3.11 omit."""
        sys.audit("_thread.start_new_thread", *arguments)
        return _thread.start_new_thread(*arguments)

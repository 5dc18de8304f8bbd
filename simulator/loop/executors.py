"""The executors of `concurrent.futures`, as a program in virtual time sees them."""

import asyncio
import pickle
from collections import deque
from collections.abc import Callable
from concurrent.futures import Executor, Future, ProcessPoolExecutor, ThreadPoolExecutor, process, thread
from functools import cache, partial, wraps
from random import Random
from typing import Any
from weakref import WeakKeyDictionary

from seriatim._common.virtual import VIRTUAL
from seriatim.errors import NoAnswer
from seriatim.simulator.loop.isolation import refuse_method
from seriatim.simulator.loop.scheduler import NEVER_NS
from seriatim.simulator.loop.thread_scheduler import ThreadScheduler
from seriatim.simulator.loop.virtual_thread import VirtualThread

DEADLOCK = (
    "the program blocks its event loop to wait for a thread that can never continue; "
    "await asyncio.wrap_future or loop.run_in_executor instead"
)


class NumberedFuture(Future[Any]):
    """Hashes by a serial number, not by address. `wait` and `as_completed` iterate over sets of futures."""

    def __init__(self, number: int) -> None:
        super().__init__()
        self._number = number

    def __hash__(self) -> int:
        return self._number


class Pool:
    """The workers of one executor in one run. Those of a process pool are threads too, which exchange pickles."""

    def __init__(self, scheduler: ThreadScheduler, in_run: Callable[..., None], seeds: Random, executor: Any) -> None:
        self._scheduler, self._in_run, self._seeds = scheduler, in_run, seeds
        self._pickles = isinstance(executor, ProcessPoolExecutor)
        self._workers_max: int = executor._max_workers
        self._name: str = getattr(executor, "_thread_name_prefix", "ProcessPoolExecutor")
        self._initialize = _initializer_of(executor)
        self._jobs: deque[tuple[Future[Any], Callable[[], Any]]] = deque()
        self._idle: list[VirtualThread] = []
        self._workers, self._is_closed = 0, False
        self._broken: Exception | None = None

    def submit(self, function: Callable[[], Any]) -> Future[Any]:
        """Queue a call. If a worker is free, it runs at once, up to its first wait."""
        if self._broken is not None:
            raise self._broken
        future = NumberedFuture(next(self._scheduler.future_numbers))
        try:
            self._jobs.append((future, partial(_call_pickled, pickle.dumps(function)) if self._pickles else function))
        except Exception as error:
            future.set_exception(error)
            return future
        if self._idle:
            self._scheduler.resume(self._idle.pop())
        elif self._workers < self._workers_max:
            self._workers += 1
            name, seed = f"{self._name}_{self._workers - 1}", self._seeds.getrandbits(32) if self._pickles else None
            self._scheduler.start_thread(partial(self._in_run, self._work), name, seed)
        return future

    def close(self, *, cancels: bool) -> None:
        """Let the workers end when they have no more work."""
        self._is_closed = True
        while cancels and self._jobs:
            self._jobs.popleft()[0].cancel()
        while self._idle:
            self._scheduler.resume(self._idle.pop())

    def has_ended(self) -> bool:
        """True if it is closed, and no worker is left."""
        return self._is_closed and not self._workers

    def _work(self) -> None:
        worker = self._scheduler.calling_thread
        assert worker is not None
        try:
            self._initialize()
        except BaseException as error:
            self._break(error)
        try:
            while (self._jobs or not self._is_closed) and not worker.is_abandoned:
                if self._jobs:
                    _run(*self._jobs.popleft())
                else:
                    self._idle.append(worker)
                    worker.suspend()
        finally:
            self._workers -= 1

    def _break(self, cause: BaseException) -> None:
        kind = process.BrokenProcessPool if self._pickles else thread.BrokenThreadPool
        self._broken, self._is_closed = kind("the executor's initializer has failed"), True
        self._broken.__cause__ = cause
        while self._jobs:
            if (future := self._jobs.popleft()[0]).set_running_or_notify_cancel():
                future.set_exception(self._broken)


class Executors:
    """The pools of one loop. `in_run` calls its argument in virtual time."""

    def __init__(self, scheduler: ThreadScheduler, in_run: Callable[..., None], seeds: Random) -> None:
        _replace_methods()
        self._scheduler, self._in_run, self._seeds = scheduler, in_run, seeds
        self._by_executor: WeakKeyDictionary[Executor, Pool] = WeakKeyDictionary()
        self._pools: list[Pool] = []

    def pool_of(self, executor: Executor) -> Pool:
        """Return an executor's pool. A new one also ends the workers of executors that the program has dropped."""
        if (pool := self._by_executor.get(executor)) is None:
            for dropped in [it for it in self._pools if it not in self._by_executor.values()]:
                dropped.close(cancels=False)
            pool = self._by_executor[executor] = Pool(self._scheduler, self._in_run, self._seeds, executor)
            self._pools = [*(it for it in self._pools if not it.has_ended()), pool]
        return pool

    def shut_down(self, executor: Executor, *, waits: bool, cancels: bool) -> None:
        """Like `Executor.shutdown`."""
        if (pool := self._by_executor.get(executor)) is not None:
            pool.close(cancels=cancels)
            while waits and not pool.has_ended():
                if not self._scheduler.wait(pool.has_ended, NEVER_NS):
                    raise NoAnswer(DEADLOCK)

    def close(self) -> None:
        """Cancel the calls that have not begun, and forget the pools. The executors remain usable."""
        pools, self._pools = self._pools, []
        self._by_executor.clear()
        for pool in pools:
            pool.close(cancels=True)


def _run(future: Future[Any], function: Callable[[], Any]) -> None:
    if future.set_running_or_notify_cancel():
        try:
            result = function()
        except BaseException as error:
            future.set_exception(error)
        else:
            future.set_result(result)


def _call_pickled(call: bytes) -> Any:
    return pickle.loads(pickle.dumps(pickle.loads(call)()))


def _initializer_of(executor: Any) -> Callable[[], object]:
    if hasattr(executor, "_create_worker_context"):  # a thread pool since Python 3.14
        create_context = executor._create_worker_context
        return lambda: create_context().initialize()
    return (lambda: None) if executor._initializer is None else partial(executor._initializer, *executor._initargs)


def mute_cancellation(future: asyncio.Future[Any]) -> None:
    """Keep asyncio from logging the CancelledError that has ended a function which nobody awaits."""
    if isinstance(future._exception, asyncio.CancelledError):
        future.exception()


@cache
def _replace_methods() -> None:
    """An executor may be older than the run and have real workers, so the methods of its class are the only seam."""
    for kind, module, flag in (
        (ThreadPoolExecutor, thread, "_shutdown"),
        (ProcessPoolExecutor, process, "_shutdown_thread"),
    ):
        kind.submit, kind.shutdown = _virtual_submit(kind.submit, flag), _virtual_shutdown(kind.shutdown)
        advice = "call executor.submit, not a reference to that method which is older than the program"
        refuse_method(module._WorkItem, "__init__", "use a real worker", advice)


def _virtual_submit(real: Any, shutdown_flag: str) -> Any:
    @wraps(real)
    def submit(self: Executor, fn: Any, /, *args: Any, **kwargs: Any) -> Future[Any]:
        if VIRTUAL.venue is None:
            return real(self, fn, *args, **kwargs)
        if getattr(self, shutdown_flag):
            raise RuntimeError("cannot schedule new futures after shutdown")
        return VIRTUAL.venue.loop.executors.pool_of(self).submit(partial(fn, *args, **kwargs))

    return submit


def _virtual_shutdown(real: Any) -> Any:
    @wraps(real)
    def shutdown(self: Executor, wait: bool = True, *, cancel_futures: bool = False) -> None:
        real(self, wait and VIRTUAL.venue is None, cancel_futures=cancel_futures)
        if VIRTUAL.venue is not None:
            VIRTUAL.venue.loop.executors.shut_down(self, waits=wait, cancels=cancel_futures)

    return shutdown

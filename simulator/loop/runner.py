"""Runs a program in virtual time, as `asyncio.run` does in real time."""

import asyncio
import signal
import sys
import threading
from collections.abc import Awaitable, Callable, Coroutine, Generator
from concurrent.futures import ProcessPoolExecutor, ThreadPoolExecutor
from contextlib import contextmanager, suppress
from contextvars import copy_context
from random import Random
from typing import Any, NoReturn, TypeVar

from seriatim._common.virtual import not_simulated
from seriatim._core import simulator as core
from seriatim.errors import ConfigError, NoAnswer
from seriatim.simulator.loop.executors import Executors, mute_cancellation
from seriatim.simulator.loop.isolation import (
    EXECUTOR,
    NETWORK,
    PROCESS,
    refuse_anyio_workers,
    refuse_other_clocks,
    switched_to,
)
from seriatim.simulator.loop.randomness import seeded
from seriatim.simulator.loop.scheduler import NEVER_NS, SPINS_MAX
from seriatim.simulator.loop.substitutes import substitutes
from seriatim.simulator.loop.thread_scheduler import ThreadScheduler
from seriatim.simulator.loop.venue import Feed, VirtualVenue

T = TypeVar("T")
Connect = Callable[["VirtualLoop", Callable[[], Any], Any, Any], Awaitable[tuple[asyncio.Transport, Any]]]
"""Serves `create_connection`, given the loop, the protocol factory, the host name and the port."""
WORKERS_MAX = 32
"""The size of the default executor: asyncio's maximum, so that a run does not depend on the number of processors."""
THREADS_END_S = 60
"""Time that the functions in executors have to end after the program, and again after they were cancelled."""


def _refusal(what: str, advice: str) -> Any:
    def refuse(*_: object, **__: object) -> NoReturn:
        raise not_simulated(what, advice)

    return refuse


class VirtualLoop(ThreadScheduler):
    """The event loop of one host. `on_alarm` runs whenever the host's alarm is due. Without a `feed`, market data
    is lossless.
    """

    _default_executor: ThreadPoolExecutor | None

    def __init__(
        self,
        host: core.Host,
        seed: int,
        on_alarm: Callable[[], None],
        connect: Connect | None = None,
        feed: Feed | None = None,
    ) -> None:
        refuse_other_clocks()
        super().__init__(host, on_alarm)
        self._random, self._connect = Random(seed), connect
        self._venue, self._clock = VirtualVenue(self, self._random, feed), substitutes(self, self._random)
        self._context, self._thread = copy_context(), threading.get_ident()
        self._outer_context = copy_context()
        self.seeds = Random(f"generators {seed}")
        """The source of the seeds of the program's unseeded generators."""
        self.executors = Executors(self, self._call_in_run, self.seeds)
        self.has_refused = False
        """True once the program has been given a NotSimulated, which it may have caught."""

    def _call_in_run(self, work: Callable[[], None]) -> None:
        with switched_to(self._venue, self._clock):
            work()

    def run(self, program: Coroutine[Any, Any, T], *, waits: bool = True) -> T:
        """Run a coroutine, and then `finish` what it has left. Raises like `complete`."""
        try:
            result = self.complete(program)
        except BaseException:
            with suppress(Exception):  # most likely a consequence
                self.finish(waits=False)
            raise
        self.finish(waits=waits)
        return result

    def complete(self, program: Coroutine[Any, Any, T]) -> T:
        """Run a coroutine; other tasks continue in the next call. Raises the first error that nobody has retrieved,
        which is the likelier cause, or else the coroutine's.
        """
        if not asyncio.iscoroutine(program):
            raise ConfigError(f"the program is {program!r}; it must be a coroutine, such as main()")
        if self.is_running():
            program.close()
            raise ConfigError("this venue already runs a program; await the coroutine there")
        self._thread, self._hangs_at_ns, self._failure = threading.get_ident(), None, None
        self._inherit_context()
        refuse_anyio_workers()
        main = self.create_task(program, context=self._context)
        try:
            with (
                _outer_loop_suspended(),
                self._interrupt_deferred(),
                seeded(self._venue, self._random.getrandbits(32)),
                switched_to(self._venue, self._clock),
            ):
                return self.run_until_complete(main)
        except NoAnswer as error:
            for line in () if main.done() else self.describe_waits():
                error.add_note(line)
            raise
        finally:
            for error in self.take_errors()[:1]:
                error.add_note("This error ended a task that nobody awaited, or a callback.")
                raise error

    def _inherit_context(self) -> None:
        """Adopt the context variables that were set since the last run, as by a synchronous fixture."""
        before, self._outer_context = self._outer_context, copy_context()
        for variable, value in self._outer_context.items():
            if variable not in before or before[variable] is not value:
                self._context.run(variable.set, value)

    @contextmanager
    def _interrupt_deferred(self) -> Generator[None]:
        """Raise the first Ctrl-C between two callbacks, where it breaks no task. The second is raised at once."""
        default = signal.default_int_handler
        if threading.current_thread() is not threading.main_thread() or signal.getsignal(signal.SIGINT) is not default:
            yield
            return

        def defer(*_: object) -> None:
            self._is_interrupted = True
            signal.signal(signal.SIGINT, default)

        signal.signal(signal.SIGINT, defer)
        try:
            yield
        finally:
            signal.signal(signal.SIGINT, default)
            self._raise_if_interrupted()

    def finish(self, *, waits: bool = True) -> None:
        """Cancel all tasks and let them clean up, and close the clients that are still open. The functions in executors
        are cancelled too; if it `waits`, as `asyncio.run` does, only those that have not ended after `THREADS_END_S`.
        """
        if not self.is_running():
            self.complete(self._clean_up(waits))

    async def _clean_up(self, waits: bool) -> None:
        await self.cancel_tasks()
        if self.has_threads and waits:
            await self.join_threads(self.now_ns() + THREADS_END_S * 10**9)
        self.executors.close()
        self._default_executor = None
        if self.has_threads:
            self.cancel_threads()
            await self.join_threads(self.now_ns() + THREADS_END_S * 10**9)
            await self.cancel_tasks()  # those that the threads have started
        await self.shutdown_asyncgens()
        self._asyncgens_shutdown_called = False  # the loop may run another program
        self._venue.close_clients()
        if self.has_threads:
            raise NoAnswer("a function in an executor is still running after the program: let CancelledError end it")

    def run_other_tasks(self) -> None:
        """Run what is due now, from within a blocking call of the current task or of a thread."""
        if self.calling_thread is not None:
            self.block(0)
            return
        with _task_suspended(self):
            for _ in range(SPINS_MAX if self._spins <= SPINS_MAX else 1):
                self._turn(0)
                if self.has_threads:
                    self.run_threads()
                self._spins = self._spins + 1 if self._ready else 0
                if not self._spins:
                    return

    def close(self) -> None:
        for task in self._tasks:
            task._log_destroy_pending = False  # an error has explained why it did not end
        self.executors.close()
        super().close()
        self._venue.close()

    def __del__(self) -> None:
        """Do not warn: an open loop holds nothing but memory."""

    async def create_connection(self, protocol_factory: Any, host: Any = None, port: Any = None, **options: Any) -> Any:
        if self._connect is None or options.get("sock") is not None:
            raise not_simulated(f"connect to {host}:{port}", NETWORK[1])
        if options.get("ssl"):
            raise not_simulated("use TLS", "connect without `ssl`")
        return await self._connect(self, protocol_factory, host, port)

    def run_in_executor(self, executor: Any, func: Any, *args: Any) -> asyncio.Future[Any]:
        if executor is None:
            executor = self._default_executor = self._default_executor or ThreadPoolExecutor(WORKERS_MAX, "asyncio")
        if not isinstance(executor, ThreadPoolExecutor | ProcessPoolExecutor):
            raise not_simulated(f"use the executor {type(executor).__name__}", EXECUTOR)
        future = super().run_in_executor(executor, func, *args)
        future.add_done_callback(mute_cancellation)
        return future

    async def shutdown_default_executor(self, timeout: float | None = None) -> None:
        if self._default_executor is not None:
            self._default_executor.shutdown(wait=False)
            end_ns = NEVER_NS if timeout is None else self.now_ns() + round(timeout * 1e9)
            await self.join_threads(end_ns, self.executors.pool_of(self._default_executor).has_ended)

    def call_soon_threadsafe(self, callback: Any, *args: Any, context: Any = None) -> asyncio.Handle:
        if threading.get_ident() != self._thread and self.calling_thread is None:
            self.has_refused = True
            self._callback_errors.append(error := not_simulated("be called from a real thread", EXECUTOR))
            if sys._getframe(1).f_code is asyncio.run_coroutine_threadsafe.__code__:
                raise error  # or the thread would wait for ever
            return asyncio.Handle(callback, args, self, context)  # the run fails, but the thread must outlive it
        return super().call_soon_threadsafe(callback, *args, context=context)

    def add_signal_handler(self, sig: Any, callback: Any, *args: Any) -> None:
        """Do nothing: no signal arrives in virtual time."""

    def remove_signal_handler(self, sig: Any) -> bool:  # noqa: ARG002
        return True

    subprocess_exec = subprocess_shell = _refusal(*PROCESS)
    add_writer = connect_read_pipe = connect_write_pipe = _refusal("wait for a real descriptor", NETWORK[1])
    getaddrinfo = getnameinfo = create_server = create_datagram_endpoint = _refusal(*NETWORK)
    create_unix_connection = create_unix_server = connect_accepted_socket = _refusal(*NETWORK)
    sock_connect = sock_accept = sock_sendall = sock_sendto = sock_sendfile = _refusal(*NETWORK)
    sock_recv = sock_recv_into = sock_recvfrom = sock_recvfrom_into = _refusal(*NETWORK)


@contextmanager
def _task_suspended(loop: asyncio.AbstractEventLoop) -> Generator[None]:
    if (task := asyncio.current_task(loop)) is not None:
        asyncio._leave_task(loop, task)
    try:
        yield
    finally:
        if task is not None:
            asyncio._enter_task(loop, task)


@contextmanager
def _outer_loop_suspended() -> Generator[None]:
    """Let a program run inside a blocking call from another event loop, such as a notebook's."""
    if (outer := asyncio._get_running_loop()) is None:
        yield
        return
    with _task_suspended(outer):
        asyncio._set_running_loop(None)
        try:
            yield
        finally:
            asyncio._set_running_loop(outer)

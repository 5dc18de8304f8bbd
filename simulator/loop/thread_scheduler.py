"""Schedules the threads of a program's executors among its tasks."""

import asyncio
import threading
from collections.abc import Callable
from typing import NamedTuple

from seriatim._core import simulator as core
from seriatim.simulator.loop.scheduler import NEVER_NS, SPIN_NS, SPINS_MAX, ns_after
from seriatim.simulator.loop.tasks import TaskScheduler
from seriatim.simulator.loop.virtual_thread import VirtualThread


class Wait(NamedTuple):
    """What a suspended thread waits for."""

    is_over: Callable[[], bool]
    end_ns: int


class ThreadScheduler(TaskScheduler):
    """One thread runs at a time, until it waits. After each turn of the loop, those whose wait is over continue, in
    the order in which they began to wait. They also do so while a blocking call holds up the loop.
    """

    def __init__(self, host: core.Host, on_alarm: Callable[[], None]) -> None:
        super().__init__(host, on_alarm)
        self._threads: dict[int, VirtualThread] = {}
        self._running = 0
        """The number of calls of `resume` under way: a thread can start another."""
        self._waits: dict[VirtualThread, Wait] = {}
        self._armings: dict[int, object] = {}
        """By client: a token that is replaced whenever its descriptor is armed anew."""
        self._idle_waiters: list[tuple[Callable[[], bool], asyncio.Future[None]]] = []
        self.has_threads = False
        """True while a thread runs or waits. One that has no work does not count."""
        self.has_started_thread = False

    @property
    def calling_thread(self) -> VirtualThread | None:
        """None in the thread of the loop."""
        thread = self._threads.get(threading.get_ident())
        return None if thread is None or thread.has_ended else thread

    @property
    def has_real_threads(self) -> bool:
        """True if the process has threads that are no part of this run."""
        return threading.active_count() > 1 + len(self._threads)

    @property
    def has_foreign_threads(self) -> bool:
        """True if a real thread may end a wait of the program. A backtest's journal and progress bar never do."""
        return any(
            it.ident not in self._threads and it.name != "journal-prepare" and type(it).__module__ != "rich.live"
            for it in threading.enumerate()
            if it is not threading.current_thread()
        )

    def start_thread(self, work: Callable[[], None], name: str, process_seed: int | None) -> None:
        """Run `work` in a new thread, up to its first wait. With a seed, it stands in for a process."""
        thread = VirtualThread(work, name, process_seed)
        self.has_started_thread = True
        self._threads[thread.ident] = thread
        self.resume(thread)

    def resume(self, thread: VirtualThread) -> None:
        """Run a thread up to its next wait."""
        self._waits.pop(thread, None)
        self._running += 1
        self._set_has_threads(True)
        try:
            thread.resume()
        finally:
            self._running -= 1
            if thread.has_ended:
                del self._threads[thread.ident]
            self._set_has_threads(bool(self._running or self._waits))

    def _set_has_threads(self, has_threads: bool) -> None:
        if has_threads != self.has_threads:
            self.has_threads = has_threads
            self.host.set_has_threads(has_threads)
            if has_threads:  # a program without threads does not pay for them
                vars(self)["_run_once"] = self._run_once_with_threads
            else:
                del vars(self)["_run_once"]

    def _run_once_with_threads(self) -> None:
        type(self)._run_once(self)
        self.run_threads()

    def run_threads(self) -> None:
        """Resume the threads whose wait is over. They may end other waits, so another turn follows at once."""
        if self._resume_ready():
            self.call_soon(self._wake_idle_waiters)

    def _resume_ready(self) -> bool:
        has_resumed, now_ns = False, self.now_ns()
        for thread, wait in list(self._waits.items()):
            if not thread.is_abandoned and (thread.is_cancelled or now_ns >= wait.end_ns or wait.is_over()):
                self.resume(thread)
                has_resumed = True
        return has_resumed

    def wait(self, is_over: Callable[[], bool], end_ns: int) -> bool:
        """Block the calling thread until `is_over()` or `end_ns`, while the others run. Another thread may call
        `is_over`. Returns False if the loop's thread would wait for ever.
        """
        if (thread := self.calling_thread) is None:
            return self._run_threads_until(is_over, end_ns)
        if thread.is_abandoned:
            thread.suspend()
        timer = self.call_at_ns(end_ns, lambda: None)  # causes a turn of the loop
        self._waits[thread] = Wait(is_over, end_ns)
        try:
            thread.suspend()
        finally:
            timer.cancel()
        return True

    def _run_threads_until(self, is_over: Callable[[], bool], end_ns: int) -> bool:
        spins = 0
        while True:
            spins = spins + 1 if self._resume_ready() else 0
            if is_over() or (now_ns := self.now_ns()) >= end_ns:
                return True
            if spins:
                until_ns = now_ns + SPIN_NS if spins > SPINS_MAX else 0
            else:
                until_ns = min((wait.end_ns for wait in self._waits.values()), default=NEVER_NS)
            if until_ns == end_ns == NEVER_NS:
                return False
            self._poll(min(until_ns, end_ns), self._awaited_blocks)

    def block(self, seconds: float, blocks: int | None = None) -> None:
        if not self.has_threads:
            super().block(seconds, blocks)
            return
        end_ns = ns_after(self.now_ns(), seconds)
        while True:
            self.wait((lambda: False) if blocks is None else self.log_grown(blocks).done, min(end_ns, NEVER_NS - 1))
            if self.now_ns() >= end_ns or (blocks is not None and self.host.block_count() > blocks):
                return

    def wait_for_client(self, client: int, timeout_ns: int) -> None:
        """Block until a blocking call of this client may be over."""
        if not self.host.is_armed(client):
            self._armings[client] = object()
        arming = self._armings.setdefault(client, object())
        self.host.arm(client)
        self.wait(
            lambda: self._armings[client] is not arming or not self.host.is_armed(client),
            min(self.now_ns() + timeout_ns, NEVER_NS - 1),
        )

    async def join_threads(self, end_ns: int, is_done: Callable[[], bool] | None = None) -> None:
        """Wait until `is_done()`, by default until no thread would continue by itself, but at most until `end_ns`."""
        is_done = is_done or self._are_threads_stuck
        await asyncio.sleep(0)  # the waits that are over come first
        if not is_done():
            self._idle_waiters.append((is_done, future := self.create_future()))
            timer = self.call_at_ns(end_ns, future.cancel)
            try:
                await asyncio.wait([future])
            finally:
                timer.cancel()
                self._idle_waiters.remove((is_done, future))

    def _are_threads_stuck(self) -> bool:
        return all(wait.end_ns == NEVER_NS and not wait.is_over() for wait in self._waits.values())

    def _wake_idle_waiters(self) -> None:
        for is_done, future in self._idle_waiters:
            if not future.done() and is_done():
                future.set_result(None)

    def cancel_threads(self) -> None:
        """Raise CancelledError in each thread that waits."""
        for thread in list(self._waits):
            if not thread.is_abandoned:
                thread.is_cancelled = True
                self.resume(thread)

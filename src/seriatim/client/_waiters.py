"""Awaits the requests of a native link in an asyncio event loop."""

import asyncio
import threading
from collections import OrderedDict
from typing import Any, Literal, NamedTuple

from seriatim._core import client as core
from seriatim.errors import ConcurrentUse

IMMEDIATE_MAX = 16
"""Maximum number of consecutive requests that complete without yielding to the event loop, so that a busy task neither
starves others nor evades a timeout.
"""


class Lane(NamedTuple):
    """A kind of request. Those of one lane complete or time out in the order in which they began, so a check stops at
    the first that is not complete, however many wait.
    """

    goal: Literal[
        "logon", "send", "batch capacity", "response", "all responses", "outcome", "events", "readable", "delivery"
    ]
    timeout_s: float | None = None


SEND, RESPONSE = Lane("send"), Lane("response")


class Waiters:
    """The tasks that wait for one link. The link's descriptor wakes the loop, which then checks their requests."""

    def __init__(self, link: core.Link) -> None:
        self._link = link
        self._lanes: dict[Lane, OrderedDict[core.Request, None]] = {}
        self._futures: dict[core.Request, asyncio.Future[None]] = {}
        self._reads: dict[int, asyncio.Future[None]] = {}
        self._woken_reads = core.WokenReads()
        self._loop: asyncio.AbstractEventLoop | None = None
        self._loop_lock = threading.Lock()
        self._fd: int | None = None
        self._immediate_count = 0
        self._is_check_scheduled = False

    def bind_loop(self) -> asyncio.AbstractEventLoop:
        """Serve the running event loop, and return it. Raises ConcurrentUse while another uses the link."""
        loop = asyncio.get_running_loop()
        if loop is self._loop:
            return loop
        is_active = self._link.is_connected or self._fd is not None  # raises in a forked child
        with self._loop_lock:
            other = self._loop
            has_waits = self._lanes or self._reads
            if other is not None and not other.is_closed() and (has_waits or (is_active and other.is_running())):
                raise ConcurrentUse(
                    "this AsyncClient is in use by another event loop; pass the call to that loop with "
                    "asyncio.run_coroutine_threadsafe, or create a client for each loop"
                )
            self.unwatch()
            for requests in self._lanes.values():  # of tasks that a closed loop never resumes
                for request in requests:
                    request.cancel()
            self._loop, self._lanes, self._futures, self._reads, self._is_check_scheduled = loop, {}, {}, {}, False
        return loop

    async def wait(self, request: core.Request, lane: Lane) -> None:
        """Return when `request.finish()` will not block. If this raises, the request is cancelled.

        A request in `SEND` does not overtake an earlier one. It blocks later ones until its command has a number
        or this method returns; a caller that sends afterwards must do so before it yields.
        """
        loop = self.bind_loop()
        try:
            self._join(request, lane)
            is_complete = self._step(request)
            if is_complete and self._immediate_count < IMMEDIATE_MAX:
                self._immediate_count += 1
                return
            self._immediate_count = 0
            if is_complete:
                await asyncio.sleep(0)
            else:
                await self._suspend(request, loop)
            while not self._step(request):  # another task has taken the events meanwhile
                await self._suspend(request, loop)
        except BaseException:
            request.cancel()
            raise
        finally:
            self._leave(request, lane)
            self._leave(request, RESPONSE)
            self._check_soon(loop)

    async def wait_for_read(self, read: "core.Read[Any]") -> None:
        """Return when a read has an output or an error. The link names those, so the others cost nothing meanwhile."""
        loop = self.bind_loop()
        if read.is_ready:
            return
        self._reads[read.id] = future = loop.create_future()
        try:
            read.set_waker(self._woken_reads)
            self._watch(loop)
            self._wake_reads()
            await future
        finally:
            self._reads.pop(read.id, None)

    def completes_at_once(self, request: core.Request) -> bool:
        """A shortcut before `wait`, for a request that reserves no events. If it returns False, call `wait`."""
        loop = self.bind_loop()
        try:
            if self._immediate_count >= IMMEDIATE_MAX or SEND in self._lanes or not request.step():
                return False
        except BaseException:
            self._check_soon(loop)
            raise
        self._immediate_count += 1
        self._check_soon(loop)
        return True

    def _check_soon(self, loop: asyncio.AbstractEventLoop) -> None:
        """A request that has ended, or events that it had reserved, may have blocked another."""
        if self._futures and not self._is_check_scheduled and not loop.is_closed():
            self._is_check_scheduled = True
            loop.call_soon(self._check)

    def _join(self, request: core.Request, lane: Lane) -> None:
        self._lanes.setdefault(lane, OrderedDict())[request] = None

    def _leave(self, request: core.Request, lane: Lane) -> None:
        if (requests := self._lanes.get(lane)) is not None:
            requests.pop(request, None)
            if not requests:
                del self._lanes[lane]

    def _step(self, request: core.Request) -> bool:
        unsent = self._lanes.get(SEND, ())
        if request not in unsent:
            return request.step()
        if request is not next(iter(unsent)):
            return False
        is_complete = request.step()
        if request.number:
            self._leave(request, SEND)
            self._join(request, RESPONSE)
        return is_complete

    def _watch(self, loop: asyncio.AbstractEventLoop) -> None:
        if self._fd is None:
            self._fd = self._link.fileno()
            loop.add_reader(self._fd, self._check)
        self._arm()

    async def _suspend(self, request: core.Request, loop: asyncio.AbstractEventLoop) -> None:
        self._watch(loop)
        if self._step(request):
            return
        self._futures[request] = future = loop.create_future()
        try:
            await future
        finally:
            self._futures.pop(request, None)

    def _arm(self) -> None:
        self._link.arm([next(iter(requests)) for requests in self._lanes.values()])

    def _check(self) -> None:
        self._is_check_scheduled = False
        self._link.clear()
        self.wake_finished()
        if self._futures or self._reads:
            self._arm()
            self.wake_finished()

    def wake_finished(self) -> None:
        """Wake the tasks whose requests are complete."""
        for lane in [lane for lane in self._lanes if lane != SEND]:
            for request in self._lanes[lane]:
                # One reader may take all events, so the next is checked when it has.
                if not self._wake(request) or lane.goal == "events":
                    break
        while unsent := self._lanes.get(SEND):
            self._wake(request := next(iter(unsent)))
            if request in unsent:
                break
        self._wake_reads()

    def _wake_reads(self) -> None:
        for read in self._woken_reads.take():
            if (future := self._reads.pop(read, None)) is not None and not future.done():
                future.set_result(None)

    def _wake(self, request: core.Request) -> bool:
        """Wake a request's task if it is complete or has failed. Return False if the task still waits."""
        future = self._futures.get(request)
        if future is not None and not future.done():
            try:
                if not self._step(request):
                    return False
                future.set_result(None)
            except Exception as error:
                future.set_exception(error)
                self._leave(request, SEND)
            del self._futures[request]
        return True

    def wake_all(self) -> None:
        """Wake all tasks after the link was closed, before a new connection could serve them."""
        self._lanes.pop(SEND, None)
        for request in list(self._futures):
            self._wake(request)
        self._wake_reads()

    def unwatch(self) -> None:
        """Stop watching the descriptor, before it is closed."""
        if self._fd is not None and self._loop is not None and not self._loop.is_closed():
            self._loop.remove_reader(self._fd)
        self._fd = None

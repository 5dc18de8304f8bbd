"""Awaits the requests of a native link in an asyncio event loop."""

import asyncio
import threading
from typing import Any, NamedTuple

from seriatim._core import client as core
from seriatim.errors import ConcurrentUse


class Lane(NamedTuple):
    """A kind of request. Those of one lane complete or time out in the order in which they began."""

    goal: core.Goal
    timeout_s: float | None = None


SEND = Lane(core.Goal.SEND)


class Waiters:
    """The tasks that wait for one link. The link's descriptor wakes the loop, which then checks their requests."""

    def __init__(self, link: core.Link) -> None:
        self._link, self._lanes = link, link.lanes()
        self._loop_lock = threading.Lock()
        self._fd: int | None = None
        self.completes_at_once = self._lanes.completes_at_once
        """A shortcut before `wait`, for a request that reserves no events. If it returns False, call `wait`."""

    def bind_loop(self) -> asyncio.AbstractEventLoop:
        """Serve the running event loop, and return it. Raises ConcurrentUse while another uses the link."""
        loop = asyncio.get_running_loop()
        if loop is self._lanes.loop:
            return loop
        is_active = self._link.is_connected or self._fd is not None  # raises in a forked child
        with self._loop_lock:
            other, has_waits = self._lanes.loop, self._lanes.has_waits
            if other is not None and not other.is_closed() and (has_waits or (is_active and other.is_running())):
                raise ConcurrentUse(
                    "this AsyncClient is in use by another event loop; pass the call to that loop with "
                    "asyncio.run_coroutine_threadsafe, or create a client for each loop"
                )
            self.unwatch()
            self._lanes.bind(loop)
        return loop

    async def wait(self, request: core.Request, lane: Lane) -> None:
        """Return when `request.finish()` will not block. If this raises, the request is cancelled.

        A request in `SEND` does not overtake an earlier one. It blocks later ones until its command has a number
        or this method returns; a caller that sends afterwards must do so before it yields.
        """
        loop, lanes = self.bind_loop(), self._lanes
        try:
            lanes.join(request, lane)
            if lanes.may_continue(is_complete := lanes.step(request)):
                return
            if is_complete:
                await asyncio.sleep(0)
                is_complete = lanes.step(request)  # another task may have taken the events meanwhile
            while not is_complete:
                self._watch(loop)
                if not lanes.step(request):
                    lanes.suspend(request, future := asyncio.Future(loop=loop))
                    await future
                is_complete = lanes.step(request)
        except BaseException:
            request.cancel()
            raise
        finally:
            lanes.leave(request)

    async def wait_for_read(self, read: "core.Read[Any]") -> None:
        """Return when a read has an output or an error."""
        loop = self.bind_loop()
        if read.is_ready:
            return
        try:
            self._lanes.join_read(read, future := loop.create_future())
            self._watch(loop)
            self._lanes.wake_reads()
            await future
        finally:
            self._lanes.leave_read(read)

    def _watch(self, loop: asyncio.AbstractEventLoop) -> None:
        if self._fd is None:
            self._fd = self._link.fileno()
            loop.add_reader(self._fd, self._lanes.check)
        self._lanes.arm()

    def wake_all(self) -> None:
        """Wake all tasks after the link was closed, before a new connection could serve them."""
        self._lanes.wake_all()

    def unwatch(self) -> None:
        """Stop watching the descriptor, before it is closed."""
        if self._fd is not None and (loop := self._lanes.loop) is not None and not loop.is_closed():
            loop.remove_reader(self._fd)
        self._fd = None

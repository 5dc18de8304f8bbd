"""Awaits the requests of a native link in an asyncio event loop."""

import asyncio
from collections import OrderedDict

from seriatim._core import client as core

IMMEDIATE_MAX = 16
"""Maximum number of consecutive requests that complete without yielding to the event loop, so that a busy task neither
starves others nor evades a timeout.
"""


class Waiters:
    """The tasks that wait for one link. The link's descriptor wakes the loop, which then checks their requests."""

    def __init__(self, link: core.Link) -> None:
        self._link = link
        self._futures: dict[core.Request, asyncio.Future[None]] = {}
        self._reader: tuple[asyncio.AbstractEventLoop, int] | None = None
        self._unsent: OrderedDict[core.Request, None] = OrderedDict()
        """The requests that wait to send, in the order of the calls. Only the first advances."""
        self._immediate_count = 0
        self._scheduled_on: asyncio.AbstractEventLoop | None = None

    async def wait(self, request: core.Request, *, sends: bool = False) -> None:
        """Return when `request.finish()` will not block. If this raises, the request is cancelled.

        A request that `sends` does not overtake an earlier one. It blocks later ones until its command has a number
        or this method returns; a caller that sends afterwards must do so before it yields.
        """
        try:
            if sends:
                self._unsent[request] = None
            is_complete = self._step(request)
            if is_complete and self._immediate_count < IMMEDIATE_MAX:
                self._immediate_count += 1
                return
            self._immediate_count = 0
            if is_complete:
                await asyncio.sleep(0)
            else:
                await self._suspend(request)
            while not self._step(request):  # another task has taken the events meanwhile
                await self._suspend(request)
        except BaseException:
            request.cancel()
            raise
        finally:
            self._unsent.pop(request, None)
            if self._futures:  # this request, or events that it had reserved, may have blocked another
                self._schedule_check()

    def _step(self, request: core.Request) -> bool:
        if request not in self._unsent:
            return request.step()
        if request is not next(iter(self._unsent)):
            return False
        is_complete = request.step()
        if request.number:
            del self._unsent[request]
        return is_complete

    def _schedule_check(self) -> None:
        """Schedule one `_check` for all tasks that finish in this iteration of the event loop."""
        loop = asyncio.get_running_loop()
        if self._scheduled_on is not loop:
            self._scheduled_on = loop
            loop.call_soon(self._check)

    async def _suspend(self, request: core.Request) -> None:
        loop = asyncio.get_running_loop()
        if self._reader is None or self._reader[0] is not loop:
            self.unwatch()
            self._reader = loop, self._link.fileno()
            loop.add_reader(self._reader[1], self._check)
        self._link.arm(True)
        if self._step(request):
            return
        self._futures[request] = future = loop.create_future()
        try:
            await future
        finally:
            self._futures.pop(request, None)

    def _check(self) -> None:
        self._scheduled_on = None
        self._link.clear()
        was_active = self.wake_finished()
        if self._futures:
            self._link.arm(was_active)
            self.wake_finished()

    def wake_finished(self) -> bool:
        """Wake the tasks whose requests are complete, and return True if there were any."""
        count = len(self._futures)
        for request, future in list(self._futures.items()):
            try:
                if not future.done() and self._step(request):
                    future.set_result(None)
            except Exception as error:
                future.set_exception(error)
                self._unsent.pop(request, None)
            if future.done():
                del self._futures[request]
        return len(self._futures) < count

    def unwatch(self) -> None:
        """Stop watching the descriptor, before it is closed."""
        if self._reader is not None and not self._reader[0].is_closed():
            self._reader[0].remove_reader(self._reader[1])
        self._reader = None

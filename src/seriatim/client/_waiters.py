"""Awaits the requests of a native link in an asyncio event loop."""

import asyncio

from seriatim._core import client as core

IMMEDIATE_MAX = 16
"""Requests in a row that may end without yielding, so that a busy task neither starves others nor evades a timeout."""


class Waiters:
    """The tasks that wait for one link. The link's descriptor wakes the loop, which then checks their requests."""

    def __init__(self, link: core.Link) -> None:
        self._link = link
        self._futures: dict[core.Request, asyncio.Future[None]] = {}
        self._reader: tuple[asyncio.AbstractEventLoop, int] | None = None
        self._immediate = 0

    async def wait(self, request: core.Request) -> None:
        """Return when `request.finish()` will not block. If this raises, the request is cancelled."""
        try:
            if not request.step():
                self._immediate = 0
                await self._suspend(request)
            elif self._immediate < IMMEDIATE_MAX:
                self._immediate += 1
            else:
                self._immediate = 0
                await asyncio.sleep(0)
        except BaseException:
            request.cancel()
            raise
        finally:
            if self._futures:  # events that this request had reserved may have held up another
                asyncio.get_running_loop().call_soon(self._check)

    async def _suspend(self, request: core.Request) -> None:
        loop = asyncio.get_running_loop()
        if self._reader is None or self._reader[0] is not loop:
            self.unwatch()
            self._reader = loop, self._link.fileno()
            loop.add_reader(self._reader[1], self._check)
        self._link.arm(True)
        if request.step():
            return
        self._futures[request] = future = loop.create_future()
        try:
            await future
        finally:
            self._futures.pop(request, None)

    def _check(self) -> None:
        self._link.clear()
        was_active = self.wake_finished()
        if self._futures:
            self._link.arm(was_active)
            self.wake_finished()

    def wake_finished(self) -> bool:
        """Wake the tasks whose requests are over, and return True if there were any."""
        count = len(self._futures)
        for request, future in list(self._futures.items()):
            try:
                if not future.done() and request.step():
                    future.set_result(None)
            except Exception as error:
                future.set_exception(error)
            if future.done():
                del self._futures[request]
        return len(self._futures) < count

    def unwatch(self) -> None:
        """Stop watching the descriptor, before it is closed."""
        if self._reader is not None and not self._reader[0].is_closed():
            self._reader[0].remove_reader(self._reader[1])
        self._reader = None

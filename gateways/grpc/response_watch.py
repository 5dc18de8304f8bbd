"""Wakes the calls for which the venue has responses."""

import asyncio

from seriatim._core.waiter import Waiter
from seriatim.aeron import AeronError
from seriatim.gateways.async_waiting import wait_for_event
from seriatim.gateways.grpc.connection import VenueConnection
from seriatim.gateways.grpc.routes import VenueRoutes

LEADER_CHECK_S = 0.01
"""Interval at which a cluster's leader is checked while a call waits. One check serves all calls."""


class ResponseWatch:
    """Watches the connections of the Aeron client that `waiter` is attached to. Create it in the event loop."""

    def __init__(self, routes: VenueRoutes) -> None:
        self._routes, self._leader = routes, routes.leader()
        self._waiting: dict[VenueConnection, asyncio.Event] = {}
        self.waiter = Waiter()
        asyncio.get_running_loop().add_reader(self.waiter.fileno(), self._on_readable)

    async def wait(self, connection: VenueConnection, woken: asyncio.Event, timeout_s: float) -> None:
        """Wait for responses, for a new leader, or until `woken` is set. Raises AeronError."""
        if connection.receive():
            return
        self._waiting[connection] = woken
        self._arm()
        try:
            await wait_for_event(woken, timeout_s)
        finally:
            del self._waiting[connection]

    def close(self) -> None:
        """Stop watching."""
        asyncio.get_running_loop().remove_reader(self.waiter.fileno())

    def _on_readable(self) -> None:
        self.waiter.clear()
        earlier, self._leader = self._leader, self._routes.leader()
        for connection, woken in self._waiting.items():
            try:
                if self._leader != earlier or connection.receive():
                    woken.set()
            except AeronError:
                woken.set()  # its call gets the same error
        self._arm()

    def _arm(self) -> None:
        self.waiter.arm(LEADER_CHECK_S if self._waiting and self._routes.venue.members else None)

"""Sends the requests of order entry WebSockets. The native core (`src/trading/batches.rs`) parses each message and
writes its response, so Python does per-order work only for orders with an idempotency key.
"""

import asyncio
import time
from collections import deque
from collections.abc import Callable

from seriatim.client import LinkSession
from seriatim.client._origin import KEY_LIFE_S, encode
from seriatim.gateways.http.errors import HttpError
from seriatim.gateways.http.key_probe import NO_OP, PROBE_LIFE_S
from seriatim.gateways.http.native_orders import OrderTracker, Result


class Batch:
    """The requests of one message."""

    def __init__(self, batch_id: int, order_count: int) -> None:
        self.id, self.order_count = batch_id, order_count
        self.response: asyncio.Future[bytes] = asyncio.get_running_loop().create_future()
        self.has_unsent = True
        self.is_blocked = False
        """True if the last attempt could send nothing."""
        self.attempted = asyncio.Event()
        """Set after the first attempt to send the batch, or when it is refused."""


class Batches:
    """A session's batches that have no response yet."""

    def __init__(self, session: LinkSession, orders: OrderTracker) -> None:
        self._session, self._orders = session, orders
        self._open: dict[int, Batch] = {}
        self._sends: deque[tuple[float, int]] = deque()
        """The time of each recent send, and the command number after it."""

    @property
    def is_empty(self) -> bool:
        """True if every batch has its response."""
        return not self._open

    def open(self, message: str, *, is_final: bool) -> Batch | None:
        """Parse a message. Unless `is_final`, return None if it names an instrument that may be new."""
        if (opened := self._orders.open_batch(message, self._session.logic_version, is_final)) is None:
            return None
        batch = Batch(*opened)
        self._open[batch.id] = batch
        self.deliver()
        return batch

    def send(self, batch: Batch) -> None:
        """Write as many of the unsent commands as the link takes. Raises SeriatimError."""
        commands, keys = self._orders.unsent(batch.id)
        for index, key in keys:  # decoded like the header, so that a retry may use either route
            command, life_s = (commands[index], KEY_LIFE_S) if commands[index] else (NO_OP, PROBE_LIFE_S)
            commands[index] = encode(command, key.decode("latin-1"), life_s, None)
        first, count = self._session.send_encoded(commands)
        self._orders.mark_sent(batch.id, first, count)
        self._sends.append((time.monotonic(), first + count))
        batch.has_unsent, batch.is_blocked = count < len(commands), count == 0
        batch.attempted.set()

    def finish(self, number: int, result: Result) -> None:
        """Respond to a retried order with the result of its original."""
        if isinstance(result, HttpError):
            self._orders.fail_command(number, result.fields())
        else:
            self._orders.finish_command(result._replace(number=number))
        self.deliver()

    def refuse(self, batch: Batch, error: HttpError, *, spares_cancels: bool = False) -> None:
        """Respond to the unsent requests with an error; with `spares_cancels`, to all but the cancels."""
        self._orders.refuse_unsent(batch.id, error.fields(), spares_cancels)
        batch.has_unsent = spares_cancels
        batch.attempted.set()
        self.deliver()

    def expire(self, cutoff: float, error_of: Callable[[int], HttpError]) -> None:
        """Fail the commands that were sent before `cutoff`, each with the error for its number."""
        end = 0
        while self._sends and self._sends[0][0] < cutoff:
            end = self._sends.popleft()[1]
        if end:
            for number in self._orders.in_flight(end):
                self._orders.fail_command(number, error_of(number).fields())
            self.deliver()

    def deliver(self) -> None:
        """Pass on the responses that are complete."""
        if self._open:
            for batch_id, text in self._orders.take_responses():
                if not (response := self._open.pop(batch_id).response).done():  # cancelled if its client has left
                    response.set_result(text)

"""A session's batches (`src/trading/batches.rs`), where they need Python: to wait, to time out, or to find the original
of a retry. The dispatcher writes their responses.
"""

import asyncio
from collections.abc import Callable

from seriatim._core.http_server import Dispatcher
from seriatim.gateways.http.errors import HttpError
from seriatim.gateways.http.native_orders import OrderTracker, Result


class Batch:
    """A WebSocket message with unsent requests, of which the rate limits have yet to count `order_count`."""

    def __init__(self, batch_id: int, order_count: int = 0) -> None:
        self.id, self.order_count = batch_id, order_count
        self.has_unsent = True
        self.is_blocked = False
        """True if the last attempt could send nothing."""
        self.attempted = asyncio.Event()
        """Set after the first attempt to send the batch, or when it is refused."""


class Batches:
    """A session's batches that have no response yet."""

    def __init__(self, dispatcher: Dispatcher, slot: int, orders: OrderTracker) -> None:
        self._dispatcher, self._slot, self._orders = dispatcher, slot, orders

    def open(self, client: int, message: str, logic_version: int, *, is_final: bool) -> Batch | None:
        """Parse a message. Unless `is_final`, return None if it names an instrument that may be new."""
        if (opened := self._orders.open_batch(client, message, logic_version, is_final)) is None:
            return None
        batch = Batch(*opened)
        self._dispatcher.expect(client, batch.id)
        self.deliver()
        return batch

    def send(self, batch: Batch) -> None:
        """Write as many of the unsent commands as the link takes. Raises SeriatimError."""
        sent, unsent = self._dispatcher.send_batch(self._slot, self._orders, batch.id)
        batch.has_unsent, batch.is_blocked = unsent > 0, sent == 0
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

    def expire(self, age_s: float, error_of: Callable[[int], HttpError]) -> None:
        """Fail the commands that have been in flight for `age_s`, each with the error for its number."""
        for number in self._orders.in_flight(age_s):
            self.finish(number, error_of(number))

    def deliver(self) -> None:
        """Pass on the responses that are complete."""
        self._dispatcher.deliver(self._orders)

"""A session's batches (`src/trading/batches.rs`), where they need Python: to wait for the link, and to time out. The
dispatcher writes the responses of a client's batches. Those of the application are returned to it.
"""

import asyncio
from collections.abc import Callable

from seriatim._core.http_orders import PreparedBatch
from seriatim._core.http_server import Dispatcher
from seriatim.gateways.http.errors import HttpError, venue_busy
from seriatim.gateways.http.native_orders import Completion, OrderTracker


class Batch:
    """A batch with unsent requests, of which the rate limits have yet to count `order_count`. Unless it `may_wait`,
    those that the link does not take at once are refused.
    """

    def __init__(self, batch_id: int, order_count: int = 0, *, may_wait: bool = True) -> None:
        self.id, self.order_count, self.may_wait = batch_id, order_count, may_wait
        self.has_unsent = True
        self.is_blocked = False
        """True if the last attempt could send nothing."""
        self.attempted = asyncio.Event()
        """Set after the first attempt to send the batch, or when it is refused."""


class Batches:
    """A session's batches that have no response yet."""

    def __init__(self, dispatcher: Dispatcher, slot: int, orders: OrderTracker) -> None:
        self._dispatcher, self._slot, self._orders = dispatcher, slot, orders
        self._completions: dict[int, asyncio.Future[Completion]] = {}

    def open_for_client(self, prepared: PreparedBatch, client: int) -> Batch:
        """Add the batch of a WebSocket message."""
        batch = Batch(self._orders.open_batch(prepared, client), prepared.order_count)
        self._dispatcher.expect(client, batch.id)
        self.deliver()
        return batch

    def open(self, prepared: PreparedBatch) -> tuple[Batch, asyncio.Future[Completion]]:
        """Add a batch of the application, and return it with a future for its end."""
        batch = Batch(self._orders.open_batch(prepared, None), may_wait=False)
        completion = self._completions[batch.id] = asyncio.get_running_loop().create_future()
        self.deliver()
        return batch, completion

    def send(self, batch: Batch) -> None:
        """Write as many of the unsent commands as the link takes. Raises SeriatimError."""
        sent, unsent = self._dispatcher.send_batch(self._slot, self._orders, batch.id)
        batch.has_unsent, batch.is_blocked = unsent > 0, sent == 0
        batch.attempted.set()
        if batch.has_unsent and not batch.may_wait:
            self.refuse(batch, venue_busy())

    def refuse(self, batch: Batch, error: HttpError, *, spares_cancels: bool = False) -> None:
        """Respond to the unsent requests with an error; with `spares_cancels`, to all but the cancels."""
        self._orders.refuse_unsent(batch.id, error.fields(), spares_cancels)
        batch.has_unsent = spares_cancels
        batch.attempted.set()
        self.deliver()

    def send_follow_ups(self) -> None:
        """Write the commands that results have called for. Raises SeriatimError."""
        self._dispatcher.send_follow_ups(self._slot, self._orders)
        self.deliver()

    def refuse_follow_ups(self, error: HttpError) -> None:
        """Fail those commands instead."""
        self._orders.refuse_follow_ups(error.fields())
        self.deliver()

    def expire(self, age_s: float, error_of: Callable[[int], HttpError]) -> None:
        """Fail the commands that have been in flight for `age_s`, each with the error for its number."""
        for number in self._orders.in_flight(age_s):
            self._orders.fail_command(number, error_of(number).fields())
            self.deliver()

    def deliver(self) -> None:
        """Pass on the responses that are complete."""
        self._dispatcher.deliver(self._orders)
        for batch_id, completion in self._orders.completions():
            if not (future := self._completions.pop(batch_id)).done():  # it may be cancelled
                future.set_result(completion)

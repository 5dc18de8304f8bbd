"""An owner's session in the event loop: sends commands, and matches results and events to them."""

import asyncio
import time
from collections.abc import Callable, Sequence
from functools import partial
from itertools import takewhile
from typing import Any

import numpy as np

from seriatim._common.limits import FIRST_GENERATION, IDS_PER_GENERATION
from seriatim._core.http_orders import PreparedBatch
from seriatim._core.http_server import Dispatcher
from seriatim.client import LinkSession
from seriatim.engine import EventKind
from seriatim.errors import NoAnswer
from seriatim.gateways.http.batches import Batch, Batches
from seriatim.gateways.http.cancel_on_disconnect import CancelOnDisconnect
from seriatim.gateways.http.errors import HttpError, history_changed, outcome_unknown, venue_busy, venue_unreachable
from seriatim.gateways.http.native_orders import (
    CommandResult,
    JsonResult,
    OrderCodec,
    OrderTracker,
    accepted,
    reject_reason,
)
from seriatim.schemas import RejectReason

COMMAND_TIMEOUT_S = 10.0
TIMED_OUT_MAX = 10_000

ResultCallback = Callable[[CommandResult | HttpError], None]


FOLLOW_UPS = object()
"""Stands for the commands that the results of a session's batches have called for."""


class PendingCommand:
    """A command, a batch, `FOLLOW_UPS`, or the number of an earlier command to query, with the callback for its result.
    That of a batch or of follow-ups is called only if they cannot be sent.
    """

    __slots__ = ("message", "on_result", "submitted_at", "trader")

    def __init__(self, trader: "TradingSession", message: Any, on_result: ResultCallback) -> None:
        self.trader, self.message, self.on_result = trader, message, on_result
        self.submitted_at = time.monotonic()

    def add_callback(self, on_result: ResultCallback) -> None:
        """Pass the result to `on_result` too."""
        first = self.on_result

        def call_both(result: CommandResult | HttpError) -> None:
            first(result)
            on_result(result)

        self.on_result = call_both


class TradingSession:
    """A logged-on session, with its order state."""

    def __init__(
        self,
        session: LinkSession,
        connection: int,
        enqueue: Callable[[PendingCommand], None],
        codec: OrderCodec,
        dispatcher: Dispatcher,
    ) -> None:
        self.session, self._enqueue, self._dispatcher = session, enqueue, dispatcher
        self.slot = session._session.slot
        self.connection = connection
        """The link's connection on which the session first logged on."""
        self.credentials = frozenset[bytes]((b"",))
        """Those of the keys that may send commands. A cluster ends the logon when it revokes one of them."""
        self.orders = OrderTracker(codec)
        self.batches = Batches(dispatcher, self.slot, self.orders)
        self.cancel_on_disconnect = CancelOnDisconnect(session, self._execute)
        self.id, self.generation, self._next_in = session.session, session.generation, session.next_in
        self._outcome_base = 0 if self.generation == FIRST_GENERATION else self.generation * IDS_PER_GENERATION
        """Added to a command number for GET /outcomes, because a restore makes the venue use the same numbers again."""
        self._first_logon, self._first_number = session.epoch, session.next_number
        self.is_logged_off, self.logged_off = False, asyncio.Event()
        self._buffered: list[np.ndarray] | None = []
        """Events buffered while the history is replayed; None afterwards."""
        self._in_flight: dict[int, PendingCommand] = {}
        """Commands without a result, by command number, oldest first."""
        self._timed_out: dict[int, CommandResult | None] = {}
        """Results of commands that timed out; None until the result arrives."""
        self.has_sent = False
        """True if it has sent a command since it was last checked for being idle."""
        self._waiters: list[asyncio.Future[None]] = []
        """Futures that wait for the next event."""

    @property
    def has_pending(self) -> bool:
        """True if a command may still time out."""
        return bool(self._in_flight) or self.orders.has_batches

    @property
    def may_have_orders(self) -> bool:
        """True if the session has a live order, or a command without a result."""
        return self.has_pending or None in self._timed_out.values() or self.orders.has_live_orders

    @property
    def needs_logon(self) -> bool:
        """True if the end of the logon would lose a command's result, or trigger cancel-on-disconnect."""
        return self.has_pending or None in self._timed_out.values() or self.cancel_on_disconnect.is_active

    def finish_replay(self) -> None:
        """Apply the buffered events, once the history has been replayed."""
        buffered, self._buffered = self._buffered or [], None
        for events in buffered:
            self.on_events(events)
        if not self.is_logged_off:
            self._dispatcher.add_session(self.slot, self.orders)
        self.cancel_on_disconnect.resume(self._next_in, has_live_orders=self.orders.has_live_orders)

    def on_events(self, events: np.ndarray) -> bool:
        """Apply session events. Return False if events were missed."""
        if self._buffered is not None:
            self._buffered.append(events)
            return EventKind.EVENTS_MISSED not in events["kind"]
        return self.on_results(self.orders.apply_events(events))

    def on_results(self, results: Sequence[tuple[int, ...]] | None) -> bool:
        """Handle the results of events that have been applied. Return False if events were missed."""
        if results is None:
            return False
        for result in map(CommandResult._make, results):
            pending = self._in_flight.pop(result.number, None)
            if pending is not None:
                pending.on_result(result)
            elif result.number in self._timed_out:
                self._timed_out[result.number] = result
        self.batches.deliver()
        self.cancel_on_disconnect.confirm_logon()
        self._wake()
        if self.orders.has_follow_ups:
            self._enqueue(PendingCommand(self, FOLLOW_UPS, _on_error(self.batches.refuse_follow_ups)))
        return True

    def submit(self, message: Any) -> asyncio.Future[CommandResult | HttpError]:
        """Send a command without an idempotency key, and return a future for its result or HttpError."""
        future: asyncio.Future[CommandResult | HttpError] = asyncio.get_running_loop().create_future()

        def on_result(result: CommandResult | HttpError) -> None:
            if not future.done():  # it may be cancelled
                future.set_result(result)

        self._enqueue(PendingCommand(self, message, on_result))
        return future

    def submit_batch(self, batch: Batch) -> None:
        """Send as many of a batch's commands as the link takes, or refuse them if the venue is unreachable."""
        self._enqueue(PendingCommand(self, batch, _on_error(partial(self.batches.refuse, batch))))

    async def run_request(self, prepared: PreparedBatch) -> JsonResult:
        """Send the batch of an HTTP request, and return its response. Raises HttpError."""
        response = await self._run(prepared)
        assert isinstance(response, JsonResult)
        return response

    async def run_command(self, prepared: PreparedBatch) -> CommandResult:
        """Send a batch of one command, and return its result, even if it was rejected. Raises HttpError."""
        result = await self._run(prepared)
        assert isinstance(result, CommandResult)
        return result

    async def is_in_use(self, key: bytes, scope: str) -> bool:
        """Return True if the log has a command under this idempotency key. Raises HttpError."""
        return reject_reason(await self.run_command(PreparedBatch.probe(key, scope))) is RejectReason.KEY_REUSED

    async def _run(self, prepared: PreparedBatch) -> JsonResult | CommandResult:
        batch, future = self.batches.open(prepared)
        if not future.done():
            self.submit_batch(batch)
        if isinstance(completion := await future, HttpError):
            raise completion
        return completion

    async def _execute(self, command: object) -> CommandResult:
        return accepted(await self.submit(command))

    async def outcome(self, outcome_number: int, logon: int) -> CommandResult | None:
        """Look up a timed-out command's final result by the numbers in its 504 response; `logon` is 0 if unknown.
        None means that the command never reached the log. Raises HttpError.

        A gateway that takes the session over continues after the last command in the log, and so reuses the numbers of
        those that were lost.
        """
        if (number := outcome_number - self._outcome_base) <= 0:
            raise history_changed("Retry the request if it had an Idempotency-Key; otherwise check GET /orders")
        if 0 < logon < self._first_logon:
            if number >= self._first_number:
                return None
            if logon + 1 < self._first_logon:
                raise HttpError(
                    410,
                    "too_long_ago",
                    "the session has logged on several times since, so this number may be another request's. Retry "
                    "the request if it had an Idempotency-Key; otherwise check GET /orders",
                )
        result = self._timed_out.get(number) or await self.submit(number)
        if isinstance(result, HttpError):
            raise result
        return result

    def send(self, pending: PendingCommand) -> None:
        """Write a pending command to the link."""
        if isinstance(pending.message, Batch):
            self.batches.send(pending.message)
            return
        if pending.message is FOLLOW_UPS:
            self.batches.send_follow_ups()
            return
        if isinstance(pending.message, int):
            if (earlier := self._in_flight.get(pending.message)) is not None:
                earlier.add_callback(pending.on_result)
            elif self.session.query(pending.message):
                self._in_flight[pending.message] = pending
            else:
                pending.on_result(HttpError(404, "unknown_command", "you have not sent a command with this number"))
            return
        try:
            number = self.session.submit(pending.message)
        except NoAnswer:
            pending.on_result(venue_busy())
            return
        self._in_flight[number] = pending

    def expire_pending(self) -> None:
        """Fail the commands that have timed out."""
        cutoff = time.monotonic() - COMMAND_TIMEOUT_S
        timed_out = list(takewhile(lambda item: item[1].submitted_at < cutoff, self._in_flight.items()))
        for number, pending in timed_out:
            pending.on_result(self._time_out(number))
            del self._in_flight[number]
        self.batches.expire(COMMAND_TIMEOUT_S, self._time_out)

    def _time_out(self, number: int) -> HttpError:
        self._timed_out[number] = None
        if len(self._timed_out) > TIMED_OUT_MAX:
            del self._timed_out[next(iter(self._timed_out))]
        return outcome_unknown(self._outcome_base + number, self.session.epoch)

    def on_logged_off(self) -> None:
        """Mark the session as logged off, and fail its pending commands."""
        self.is_logged_off = True
        self._dispatcher.remove_session(self.slot)
        for number, pending in self._in_flight.items():
            pending.on_result(outcome_unknown(self._outcome_base + number, self.session.epoch))
        self._in_flight.clear()
        self.batches.refuse_follow_ups(venue_unreachable())
        self.batches.expire(0.0, self._time_out)
        self.cancel_on_disconnect.stop()
        self.logged_off.set()
        self._wake()

    async def wait_for_event(self, after: int) -> bool:
        """Wait for an event after number `after`. Return False if the session is logged off."""
        while not self.is_logged_off and self.orders.last_event <= after:
            await self.next_events()
        return not self.is_logged_off

    def next_events(self) -> asyncio.Future[None]:
        """Return a future that is done when events or results arrive, or the session is logged off."""
        self._dispatcher.watch(self.slot)
        self._waiters.append(asyncio.get_running_loop().create_future())
        return self._waiters[-1]

    def _wake(self) -> None:
        waiters, self._waiters = self._waiters, []
        for waiter in waiters:
            if not waiter.done():
                waiter.set_result(None)


def _on_error(refuse: Callable[[HttpError], None]) -> ResultCallback:
    def on_result(error: CommandResult | HttpError) -> None:
        assert isinstance(error, HttpError)
        refuse(error)

    return on_result

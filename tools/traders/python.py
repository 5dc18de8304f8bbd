"""A trader on the Python client. A fill's mark is its event number."""

from collections.abc import Callable, Sequence
from contextlib import ExitStack, suppress
from typing import Any

import numpy as np

from seriatim.client import Client, Link
from seriatim.config import ClientConfig
from seriatim.engine import CancelOrder, EventKind, NewOrder, Side, event_values
from seriatim.errors import NodeFailed, SeriatimError, VenueRestored
from seriatim.tools.traders.base import INSTRUMENT, Fill, Order, Trader, signed_lots

WaitForEvents = Callable[[float], Sequence[Client]]
"""Waits up to the given number of seconds for events, and returns the sessions that have some."""


class PythonTrader(Trader):
    """Stays connected through an outage, and sends on its `sessions` in turn. If it `is_named`, its only session
    continues after a logoff from the stored `last_event`.
    """

    protocol = "python"

    def __init__(
        self, config: Callable[[], ClientConfig], account: int = 0, *, sessions: int = 1, is_named: bool = False
    ) -> None:
        super().__init__(account)
        self._config, self._session_count, self._is_named = config, sessions, is_named
        self._stack = ExitStack()
        self.sessions: Sequence[Client] = ()
        self.wait_for_events: WaitForEvents = lambda _: ()
        self._cancels: dict[int, tuple[Client, CancelOrder]] = {}

    def log_on(self) -> None:
        if not self.sessions:
            options = {"name": self.name, "last_event": self._last_mark} if self._is_named else {}
            opened = open_sessions(self._stack, self._config(), self._session_count, **options)
            self.sessions, self.wait_for_events = opened

    def catch_up(self) -> None:
        try:
            super().catch_up()
        except VenueRestored as error:
            with suppress(SeriatimError):  # the restore may have left an order unacknowledged
                self.log_off()
            self._on_restore(error.last_event)
            super().catch_up()

    def log_off(self) -> None:
        self.sessions = ()
        self._stack.close()

    def send(self, orders: Sequence[Order]) -> None:
        for order in orders:
            cl_ord_id = self._next_id()
            self.sessions[cl_ord_id % len(self.sessions)].submit(new_order(cl_ord_id, order, self.account))

    def receive(self, timeout_s: float) -> None:
        for session in self.wait_for_events(timeout_s):
            self._process(session, session.poll())

    def await_responses(self) -> None:
        for session in self.sessions:
            self._process(session, session.wait_all())

    def live_orders(self) -> dict[int, int]:
        self._cancels, remaining = {}, {}
        for session in self.sessions:
            columns = session.orders().orders[["order_id", "cl_ord_id", "quantity", "filled"]]
            for order_id, cl_ord_id, quantity, filled in columns.tolist():
                self._cancels[order_id], remaining[order_id] = (session, CancelOrder(cl_ord_id)), quantity - filled
        return remaining

    def cancel(self, order_id: int) -> None:
        session, command = self._cancels[order_id]
        session.submit(command)
        self.await_responses()

    def _process(self, session: Client, events: np.ndarray) -> None:
        for event in event_values(events):
            if event.kind == EventKind.EVENTS_MISSED:
                self._on_gap()
                self._last_mark += event.quantity
            elif event.kind != EventKind.OUTCOME:
                self._last_mark += 1
            if event.kind == EventKind.REJECTED:
                raise NodeFailed(f"{self.name}: a command was rejected with reason {event.reason}")
            if event.kind == EventKind.ACCEPTED:
                self.on_accepted(event.order_id, event.quantity)
            elif event.kind == EventKind.CANCELLED:
                self.cancel_count += 1
            elif event.kind in (EventKind.FILLED, EventKind.TRADE_BUSTED):
                is_bust = event.kind == EventKind.TRADE_BUSTED
                lots = signed_lots(event.quantity, is_buy=event.side == Side.BUY, is_bust=is_bust)
                self.fills.append(Fill(self._last_mark, lots))
        self._last_mark = session.last_event.number


def open_sessions(
    stack: ExitStack, config: ClientConfig, count: int, **options: Any
) -> tuple[Sequence[Client], WaitForEvents]:
    """Log on one session as a `Client` with these `options`, or several on a `Link`."""
    if count > 1:
        link = stack.enter_context(Link(config))
        return link.sessions(count), link.ready
    client = stack.enter_context(Client(config, **options))
    return [client], lambda timeout_s: [client] if client.wait(timeout_s) else []


def new_order(cl_ord_id: int, order: Order, account: int) -> NewOrder:
    """The command that enters an order."""
    side, quantity, price, time_in_force = order
    return NewOrder(cl_ord_id, INSTRUMENT, side, quantity, price, time_in_force=time_in_force, account=account)

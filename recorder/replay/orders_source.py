"""Responds to a query for a session's live orders: the orders come from the recorder's engine, their average prices
from the event log.
"""

import time
from collections.abc import Callable
from functools import partial

import numpy as np

from seriatim.engine import EventKind
from seriatim.engine.order_state import ORDER_STATE, apply_events
from seriatim.journal import HistoryTruncated
from seriatim.recorder.event_log import EventLog
from seriatim.recorder.replay.response import in_pieces
from seriatim.recorder.replay.session_source import SessionResponse
from seriatim.schemas import OrdersRequest, SessionOrders
from seriatim.sequencer.replica import Replica

TIME_SLICE_S = 0.01
"""Maximum time per duty cycle spent reading the log, during which other clients wait."""


class OrdersSource(SessionResponse):
    """A session's live orders, as soon as the replica has caught up with the client's last event. The fills of partly
    filled orders are searched backwards from there. If the log no longer has them all, the average price is NaN.
    """

    def __init__(
        self, log: EventLog, replica: Replica, request: OrdersRequest, is_allowed: Callable[[], bool | None]
    ) -> None:
        super().__init__(request.session, is_allowed)
        self._log, self._replica = log, replica
        self._client_event, self._epoch = request.last_event, request.epoch
        self._orders: np.ndarray | None = None
        self._is_sent = False

    @property
    def is_complete(self) -> bool:
        return self._is_sent

    def _read(self, rows_max: int) -> list[bytes]:
        if self._is_sent or (self._orders is None and not self._capture_orders()) or not self._search_fills():
            return []
        self._is_sent = True
        return self._pieces(rows_max)

    def _capture_orders(self) -> bool:
        """Capture the current orders. Return False if the client has seen later events than the replica."""
        orders, last_event = self._replica.orders(self._session)
        state = self._replica.state
        if last_event < self._client_event and not 0 < self._epoch < state.epoch:  # unless a crash has rolled them back
            return False
        self._orders, self._last_event, self._seq = orders, last_event, state.seq
        self._states = np.zeros(len(orders), ORDER_STATE)
        self._states["order_id"] = orders["order_id"]  # the oldest first, so sorted
        self._states["leaves"] = orders["quantity"] - orders["filled"]
        self._search_event = last_event
        return True

    def _search_fills(self) -> bool:
        """Search for fills for up to `TIME_SLICE_S`. Return True when the search is finished."""
        deadline = time.monotonic() + TIME_SLICE_S
        self.has_more = False
        while self._search_event and self._lacks_fills().any():
            if time.monotonic() > deadline:
                self.has_more = True
                return False
            try:
                batch = self._log.told(self._session, self._search_event)
            except HistoryTruncated:
                break
            if batch is None:
                if self._log.next_seq <= self._seq:
                    return False  # the record is about to be committed
                break
            rows = batch.between(batch.first_event, self._search_event).rows
            # Only sums of trades are needed, and they do not depend on the order of the events.
            apply_events(self._states, rows[np.isin(rows["kind"], (EventKind.FILLED, EventKind.TRADE_BUSTED))])
            self._search_event = batch.first_event - 1
        return True

    def _lacks_fills(self) -> np.ndarray:
        """Mask of the orders with fills still to be found. The engine's filled quantity includes busted trades."""
        assert self._orders is not None, "the orders are captured before their fills are searched"
        return self._states["filled"] + self._states["busted"] != self._orders["filled"]

    def _pieces(self, rows_max: int) -> list[bytes]:
        orders, states = self._orders, self._states
        assert orders is not None, "the orders are captured before their fills are searched"
        value = states["value_high"] * 2.0**64 + states["value_low"]
        np.divide(value, states["filled"], out=orders["average_price"], where=states["filled"] > 0)
        orders["average_price"][self._lacks_fills()] = np.nan
        return in_pieces(orders, rows_max, partial(SessionOrders, last_event=self._last_event, session=self._session))

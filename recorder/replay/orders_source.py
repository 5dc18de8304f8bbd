"""Responds to a query for a session's live orders: the orders come from the recorder's engine, their average prices
from its ledger.
"""

from collections.abc import Callable
from functools import partial

import numpy as np

from seriatim.engine import LIVE_ORDER
from seriatim.recorder.replay.context import RecorderContext
from seriatim.recorder.replay.response import chunk_messages
from seriatim.recorder.replay.session_source import SessionResponse
from seriatim.recorder.replay.waits import Wait, for_seq
from seriatim.schemas import OrdersRequest, SessionOrders


class OrdersSource(SessionResponse):
    """A session's live orders, as soon as the replica has caught up with the client's last event and `seq`."""

    def __init__(
        self, context: RecorderContext, request: OrdersRequest, is_allowed: Callable[[], bool | None], seq: int
    ) -> None:
        super().__init__(request.session, is_allowed)
        self._replica = context.replica
        self._client_event, self._epoch = request.last_event, request.epoch
        self._seq = seq
        self._is_sent = False

    @property
    def is_complete(self) -> bool:
        return self._is_sent

    def _read(self, rows_max: int) -> list[bytes]:
        if self._is_sent:
            return []
        if (wait := self._pending()) is not None:
            return self._suspend(wait)
        self._is_sent = True
        ledger = self._replica.ledger
        assert ledger is not None, "a recorder rebuilds a missing ledger before it serves"
        rows, last_event = ledger.orders_of(self._replica.release(), self._session)
        orders = np.frombuffer(rows, LIVE_ORDER)
        return chunk_messages(orders, rows_max, partial(SessionOrders, last_event=last_event, session=self._session))

    def _pending(self) -> Wait | None:
        """The wait for `seq`, and for the events that the client has seen, unless a crash has rolled them back."""
        state, epoch = self._replica.state, self._epoch
        if state.seq < self._seq:
            return for_seq(self._seq)
        if 0 < epoch < state.epoch or self._replica.last_event(self._session) >= self._client_event:
            return None
        return Wait((self._session, self._client_event), lambda progress: 0 < epoch < progress.epoch)

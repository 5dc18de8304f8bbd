"""A Python client with a named session. A fill's mark is its event number."""

from collections.abc import Callable
from contextlib import suppress

from seriatim.client import Client
from seriatim.config import ClientConfig
from seriatim.engine import CancelOrder, EventKind, NewOrder, Side, event_values
from seriatim.errors import NodeFailed, SeriatimError, VenueRestored
from seriatim.tools.drill.years.checker import YearsChecker
from seriatim.tools.drill.years.traders.base import BARRIER, INSTRUMENT, Fill, Order, Trader, signed_lots


class PythonTrader(Trader):
    """A Python client that stays connected through an outage, and stores its `last_event` when it logs off."""

    protocol = "python"

    def __init__(self, account: int, checker: YearsChecker, config: Callable[[], ClientConfig]) -> None:
        super().__init__(account, checker)
        self._config = config
        self._client: Client | None = None
        self._cl_ord_ids: dict[int, int] = {}

    def log_on(self) -> None:
        try:
            self._connect()
        except VenueRestored as error:
            self.log_off()
            self._on_restore(error.last_event)
            self._connect()

    def _connect(self) -> None:
        if self._client is None:
            client = Client(self._config(), name=self.name, last_event=self._last_mark)
            client.connect()
            self._client = client
        self.trade([BARRIER])

    def log_off(self) -> None:
        if self._client is not None:
            with suppress(SeriatimError):  # a restore may have left the `BARRIER` order unacknowledged
                self._client.close()
            self._client = None

    def trade(self, orders: list[Order]) -> None:
        assert self._client is not None
        for order in orders:
            self._client.submit(new_order(self._next_id(), order, self.account))
        self._await_responses(self._client)

    def live_orders(self) -> dict[int, int]:
        assert self._client is not None
        orders = self._client.orders().orders
        self._cl_ord_ids = dict(orders[["order_id", "cl_ord_id"]].tolist())
        return dict(zip(orders["order_id"].tolist(), (orders["quantity"] - orders["filled"]).tolist(), strict=True))

    def cancel(self, order_id: int) -> None:
        assert self._client is not None
        self._client.submit(CancelOrder(self._cl_ord_ids[order_id]))
        self._await_responses(self._client)

    def _await_responses(self, client: Client) -> None:
        for event in event_values(client.wait_all()):
            if event.kind == EventKind.REJECTED:
                raise NodeFailed(f"{self.name}: a command was rejected with reason {event.reason}")
            if event.kind == EventKind.EVENTS_MISSED:
                self._on_gap()
                self._last_mark += event.quantity
            elif event.kind != EventKind.OUTCOME:
                self._last_mark += 1
            if event.kind in (EventKind.FILLED, EventKind.TRADE_BUSTED):
                is_bust = event.kind == EventKind.TRADE_BUSTED
                lots = signed_lots(event.quantity, is_buy=event.side == Side.BUY, is_bust=is_bust)
                self.fills.append(Fill(self._last_mark, lots))
        self._last_mark = client.last_event.number


def new_order(cl_ord_id: int, order: Order, account: int) -> NewOrder:
    """The command that enters an order."""
    side, quantity, price, time_in_force = order
    return NewOrder(cl_ord_id, INSTRUMENT, side, quantity, price, time_in_force=time_in_force, account=account)

"""Order state derived from events, using the same native code as the gateways: `engine/src/order_state.rs`."""

from collections.abc import Iterable
from typing import NamedTuple

import numpy as np

from seriatim._core.engine import apply_to_order_states
from seriatim.engine.commands import NO_PRICE
from seriatim.engine.events import EventKind

ORDER_STATE = np.dtype(
    [
        ("order_id", "<u8"),
        ("cl_ord_id", "<u8"),
        *((name, "<i8") for name in ("price", "stop_price", "quantity", "leaves", "filled", "busted")),
        ("value_low", "<u8"),
        ("value_high", "<i8"),
        ("cancel_reason", "u1"),
    ],
    align=True,
)
"""The layout of `OrderStateRow` in `native/src/python/engine/order_state.rs`."""

_ACCEPTS = EventKind.ACCEPTED, EventKind.ACCEPTED_EXTENDED
_TRADES = EventKind.FILLED, EventKind.TRADE_BUSTED
_CHANGES = *_TRADES, EventKind.CANCELLED, EventKind.REDUCED, EventKind.REPLACED


class OrderState(NamedTuple):
    """The part of an order that events change. Prices are in ticks, quantities in lots."""

    order_id: int
    cl_ord_id: int
    price: int | None
    stop_price: int | None
    quantity: int
    """`filled` plus `leaves` while the order is live; afterwards its last value."""
    leaves: int
    filled: int
    """Excludes busted trades."""
    value: int = 0
    """The value of `filled`, in ticks × lots."""
    cancel_reason: int | None = None


def accepts(events: np.ndarray) -> np.ndarray:
    """Return the events that accept a new order."""
    return events[np.isin(events["kind"], _ACCEPTS)]


def earlier_orders(events: np.ndarray) -> list[int]:
    """Return the ids of the pre-existing orders that `events` change."""
    changed = events["order_id"][np.isin(events["kind"], _CHANGES)]
    makers = events["contra_order_id"][np.isin(events["kind"], _TRADES)]
    ids = np.concatenate((changed, makers))  # 0 for a reported trade
    return np.setdiff1d(ids[ids != 0], accepts(events)["order_id"]).tolist()


def states_after(events: np.ndarray, earlier: Iterable[OrderState]) -> dict[int, OrderState]:
    """Apply `events` to the `earlier` orders and to newly accepted orders. Return the states by order id."""
    accepted = accepts(events)["order_id"]
    new = np.zeros(len(accepted), ORDER_STATE)
    new["order_id"] = accepted
    rows = np.concatenate((np.array(list(map(_row_of, earlier)), ORDER_STATE), new), dtype=ORDER_STATE)
    rows = rows[np.argsort(rows["order_id"])]
    apply_events(rows, events)
    return {state.order_id: state for state in order_states(rows)}


def order_states(rows: np.ndarray) -> list[OrderState]:
    """Convert `ORDER_STATE` rows."""
    return list(map(_state_of, rows.tolist()))


def apply_events(rows: np.ndarray, events: np.ndarray) -> None:
    """Apply `EVENT` rows to `ORDER_STATE` rows, which are sorted by order id. Other orders are skipped."""
    apply_to_order_states(rows, np.ascontiguousarray(events))


def _row_of(state: OrderState) -> tuple[int, ...]:
    order_id, cl_ord_id, price, stop_price, quantity, leaves, filled, value, reason = state
    prices = (NO_PRICE if ticks is None else ticks for ticks in (price, stop_price))
    high, low = divmod(value, 1 << 64)
    return order_id, cl_ord_id, *prices, quantity, leaves, filled, 0, low, high, reason or 0


def _state_of(row: tuple[int, ...]) -> OrderState:
    order_id, cl_ord_id, price, stop_price, quantity, leaves, filled, _, low, high, reason = row
    price, stop_price = (None if ticks == NO_PRICE else ticks for ticks in (price, stop_price))
    return OrderState(
        order_id, cl_ord_id, price, stop_price, quantity, leaves, filled, high << 64 | low, reason or None
    )

"""Derives events from rows that state an order's status and totals, as execution reports do."""

from collections import OrderedDict
from dataclasses import dataclass
from decimal import Decimal
from typing import NamedTuple

from seriatim.dataset.importing.csv_words import Meaning
from seriatim.dataset.importing.rows import ABSENT, ADDS, Action, Finding, OrderKey

Event = tuple[int, Decimal | None]
"""An `Action` and its quantity."""
Outcome = list[Event] | Finding
"""A row's events, or the reason why it has none."""
NAME_THE_FILL = (
    "name the column of this fill's quantity with --column last_quantity=NAME, that of all fills so far with "
    "--column filled=NAME, or that of the open quantity with --column remaining=NAME"
)
UNCERTAIN_FILL = f"may not be the quantity that was filled: {NAME_THE_FILL}"
FILLED_ORDERS_MAX = 1 << 16
"""The number of filled orders whose final status is recognised when it is repeated."""


class Quantities(NamedTuple):
    """The quantities in a row."""

    quantity: Decimal | None
    last_quantity: Decimal | None
    filled: Decimal | None
    remaining: Decimal | None


@dataclass(slots=True)
class _Order:
    price: int
    open: Decimal
    filled: Decimal
    states_total: bool = False
    """True if a fill's row has shown that the quantity column includes the fills."""


class OrderStates:
    """The orders that a file has entered and not ended."""

    def __init__(self) -> None:
        self._orders: dict[OrderKey, _Order] = {}
        self._filled: OrderedDict[OrderKey, None] = OrderedDict()
        self._time_ns = 0
        self._ended_early: dict[OrderKey, Decimal | None] = {}
        """The quantities of the unknown orders that have ended at `_time_ns`. Sorting by time may shuffle such rows."""

    def events(self, time_ns: int, key: OrderKey, meaning: Meaning, price: int, row: Quantities) -> Outcome:
        """The outcome of the next row. Raises ValueError if the quantity of a fill is uncertain."""
        action, order = meaning.action, self._orders.get(key)
        if action == Action.CLEAR:
            self._orders = {other: each for other, each in self._orders.items() if other[0] != key[0]}
            return [(action, None)]
        if order is None and self._follows_its_end(time_ns, key, meaning, row):
            return Finding.AFTER_ITS_END
        if action in ADDS and (order is None or not meaning.is_state):
            return self._add(key, meaning, price, row)
        if action == Action.REJECT and (order is None or order.filled or row.quantity not in (None, order.open)):
            return Finding.REJECTED_BY_EXCHANGE
        if order is None:
            return self._change_unknown(key, meaning, price, row)
        events = _change(order, meaning, price, row)
        if order.open <= 0:
            del self._orders[key]
            if order.filled:
                self._note_filled(key)
        return events or Finding.NO_CHANGE

    def _change_unknown(self, key: OrderKey, meaning: Meaning, price: int, row: Quantities) -> Outcome:
        if meaning.action == Action.EXECUTE:
            return self._fill_unknown(key, meaning, price, row)
        if meaning.action == Action.MODIFY and (size := row.remaining or row.quantity):
            self._orders[key] = _Order(price, size, row.filled or Decimal(0))
        return [(meaning.action, row.quantity if row.remaining is None else row.remaining)]

    def _fill_unknown(self, key: OrderKey, meaning: Meaning, price: int, row: Quantities) -> Outcome:
        """The execution of an order that is older than the file, or has ended. Its earlier fills are unknown."""
        if key in self._filled and (meaning.is_state or ("filled" in meaning.terms and not row.last_quantity)):
            return Finding.NO_CHANGE
        filled = row.filled
        if filled is None and meaning.is_state and row.quantity and row.remaining is not None:
            filled = row.quantity - row.remaining
        if filled and row.quantity and filled < row.quantity:
            self._orders[key] = _Order(price, row.quantity - filled, filled, states_total=True)
            if row.last_quantity == 0:
                return [(Action.MODIFY, row.quantity - filled)]
        elif "filled" in meaning.terms:
            self._note_filled(key)
        is_total = meaning.is_state and "partially_filled" in meaning.terms
        quantity = min(filled, row.quantity or filled) if filled else Decimal(0) if is_total else row.quantity
        return [(Action.EXECUTE, row.last_quantity or quantity)]

    def _note_filled(self, key: OrderKey) -> None:
        self._filled[key] = None
        if len(self._filled) > FILLED_ORDERS_MAX:
            self._filled.popitem(last=False)

    def _follows_its_end(self, time_ns: int, key: OrderKey, meaning: Meaning, row: Quantities) -> bool:
        """Note the row of an unknown order. True if it enters an order whose final status came first."""
        if time_ns != self._time_ns:
            self._time_ns, self._ended_early = time_ns, {}
        if meaning.action == Action.DELETE or "filled" in meaning.terms:
            self._ended_early[key] = row.quantity
        return meaning.action in ADDS and key in self._ended_early and self._ended_early[key] in (None, row.quantity)

    def _add(self, key: OrderKey, meaning: Meaning, price: int, row: Quantities) -> list[Event]:
        filled = row.filled or Decimal(0)
        if filled and not meaning.is_state:
            raise ValueError("is filled in a new order, at an unknown time: add --column filled= to enter all of it")
        quantity = (row.remaining or Decimal(0)) if row.quantity is None else row.quantity - filled
        self._orders[key] = _Order(price, quantity, filled)
        return [(meaning.action, quantity)]


def _change(order: _Order, meaning: Meaning, price: int, row: Quantities) -> list[Event]:
    """Apply a row to its order, and return its events."""
    action, events = meaning.action, list[Event]()
    if fill := _fill(order, meaning, row):
        order.states_total = row.quantity == order.open + order.filled
        order.open, order.filled = order.open - fill, order.filled + fill
        events.append((Action.EXECUTE, fill))
    if action == Action.REDUCE and row.quantity and row.quantity < order.open and not fill:
        order.open -= row.quantity
        return [(action, row.quantity)]
    if action in (Action.REDUCE, Action.DELETE, Action.REJECT) or "delete" in meaning.terms:
        rest, order.open = order.open, Decimal(0)
        if fill:
            return [*events, (Action.DELETE_REST, None)]
        return [(Action.REJECT if action == Action.REJECT else Action.DELETE, rest if row.quantity else row.remaining)]
    if fill:
        return events + _change_with_fill(order, meaning, price, row)
    quantity = row.remaining
    if quantity is None and row.quantity is not None:
        quantity = row.quantity - order.filled * order.states_total
    quantity = order.open if quantity is None else max(quantity, Decimal(0))
    if (price, quantity) == (order.price, order.open):
        return []
    order.price, order.open = price, quantity
    return [(Action.MODIFY, quantity)]


def _change_with_fill(order: _Order, meaning: Meaning, price: int, row: Quantities) -> list[Event]:
    """The event for what a row states beyond its fill: an amendment, or an open quantity that is lower still."""
    before, rest = order.open, order.open if row.remaining is None else row.remaining
    if "modify" in meaning.terms and rest > 0 and (rest != before or price not in (ABSENT, order.price)):
        order.price, order.open = order.price if price == ABSENT else price, rest
        return [(Action.MODIFY, rest)]
    if rest < before:
        order.open = rest
        return [(Action.REDUCE, before - rest) if rest else (Action.DELETE_REST, None)]
    return []


def _fill(order: _Order, meaning: Meaning, row: Quantities) -> Decimal | None:
    """The quantity that an order has traded since its previous row."""
    since = None if row.filled is None else row.filled - order.filled
    if meaning.action != Action.EXECUTE:
        return since if since and since > 0 else None
    if row.last_quantity and not (meaning.is_state and since == 0):
        return row.last_quantity
    if since is not None:
        if since < 0 or (since < order.open and "filled" in meaning.terms) or not (since or meaning.is_state):
            raise ValueError(f"is not the total of the order's fills: {NAME_THE_FILL}")
        return since
    return _fill_without_totals(order, meaning, row)


def _fill_without_totals(order: _Order, meaning: Meaning, row: Quantities) -> Decimal | None:
    if row.last_quantity == 0 and "filled" not in meaning.terms:
        return None
    if row.remaining is not None:
        before = row.quantity - order.filled if order.states_total and row.quantity else order.open  # it may be amended
        return max(before - row.remaining, Decimal(0))
    if "filled" in meaning.terms:
        return min(row.quantity or order.open, order.open)
    is_partial = "partially_filled" in meaning.terms
    if not row.quantity or (is_partial and ("execute" not in meaning.terms or row.quantity >= order.open)):
        raise ValueError(UNCERTAIN_FILL)
    return row.quantity

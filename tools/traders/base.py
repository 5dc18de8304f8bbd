"""The interface and the bookkeeping that the traders of all protocols share."""

import random
from abc import ABC, abstractmethod
from collections import Counter
from collections.abc import Callable, Hashable, Sequence
from typing import NamedTuple

from seriatim.engine import Side, TimeInForce
from seriatim.tools.synthetic import MID_TICKS

SYMBOL, INSTRUMENT = "OAK", 1
TICKS_PER_UNIT = 100
TIMEOUT_S = 60.0
RETRY_S = 0.02


class Order(NamedTuple):
    """The terms of a limit order, in lots and ticks."""

    side: Side
    quantity: int
    price: int = MID_TICKS
    time_in_force: TimeInForce = TimeInForce.GOOD_TILL_CANCEL

    @property
    def price_text(self) -> str:
        return f"{self.price / TICKS_PER_UNIT:.2f}"


def order_near_mid(rng: random.Random, passive_ticks_max: int, time_in_force: TimeInForce) -> Order:
    """An order of up to 100 lots, priced from 3 ticks through the mid price to `passive_ticks_max` behind it."""
    side, distance = rng.choice((Side.BUY, Side.SELL)), rng.randint(-3, passive_ticks_max)
    return Order(side, rng.randint(1, 100), MID_TICKS + (distance if side == Side.SELL else -distance), time_in_force)


BARRIER = Order(Side.BUY, 1, MID_TICKS - 100, TimeInForce.IMMEDIATE_OR_CANCEL)
"""An order that never trades. Its response proves that the trader has received all earlier events."""


class Fill(NamedTuple):
    """A change of a trader's position."""

    mark: int
    """The fill's time or event number, depending on the protocol. A restore undoes the fills after some mark."""
    lots: int
    is_correction: bool = False
    """True for the sum of fills that the venue reported as unavailable."""


def _ignore(*_: object) -> None:
    pass


class Trader(ABC):
    """Sends orders for an account and tracks its position. Its methods raise a SeriatimError if a request fails."""

    protocol: str

    def __init__(self, account: int) -> None:
        self.account, self.name = account, f"{self.protocol}-{account}"
        self.fills: list[Fill] = []
        self.cancel_count = 0
        """Number of orders that were reported as cancelled. HTTP has no such reports."""
        self.notices: Counter[str] = Counter()
        """Number of times that the venue has reported a `restore` or a `gap`."""
        self.has_gap = False
        """True if fills may be missing, until `correct_position`."""
        self.on_accepted: Callable[[int, int], None] = _ignore
        """Receives the id and the quantity of each accepted order."""
        self.on_id: Callable[[str, Hashable, Hashable], None] = _ignore
        """Receives each id that the venue has issued for an execution: its kind, the id, and what it identifies."""
        self.on_notice: Callable[[str], None] = _ignore
        self._last_mark = 0
        """The mark of the last event received."""
        self._request_count = 0

    @abstractmethod
    def log_on(self) -> None:
        """Continue the session, on a new connection if the previous one may be gone."""

    @abstractmethod
    def log_off(self) -> None:
        """End the connection, if there is one."""

    @abstractmethod
    def send(self, orders: Sequence[Order]) -> None:
        """Send the orders. Only HTTP waits for their responses."""

    @abstractmethod
    def receive(self, timeout_s: float) -> None:
        """Process events, and wait up to `timeout_s` if there are none."""

    @abstractmethod
    def await_responses(self) -> None:
        """Process events through the response to the last request."""

    @abstractmethod
    def live_orders(self) -> dict[int, int]:
        """Query the remaining quantities by order id."""

    @abstractmethod
    def cancel(self, order_id: int) -> None:
        """Cancel an order that the last query returned, and wait for the response."""

    def trade(self, orders: Sequence[Order]) -> None:
        """Send the orders, and wait until each is accepted."""
        self.send(orders)
        self.await_responses()

    def catch_up(self) -> None:
        """Log on, and process all events that were missed."""
        self.log_on()
        self.trade([BARRIER])

    @property
    def position(self) -> int:
        """The sum of the fills, in lots."""
        return sum(fill.lots for fill in self.fills)

    def correct_position(self, lots: int) -> None:
        """Close a gap with the true position, as a statement from the operator would."""
        self.fills.append(Fill(self._last_mark, lots - self.position, is_correction=True))
        self.has_gap = False

    def _note(self, kind: str) -> None:
        self.notices[kind] += 1
        self.on_notice(kind)

    def _on_gap(self) -> None:
        self._note("gap")
        self.has_gap = True

    def _on_restore(self, last_mark: int) -> None:
        """Undo the fills after `last_mark`. If a correction is among them, the backup may end inside its gap."""
        self._note("restore")
        self.has_gap |= any(fill.is_correction and fill.mark > last_mark for fill in self.fills)
        self.fills = [fill for fill in self.fills if fill.mark <= last_mark]
        self._last_mark = min(self._last_mark, last_mark)

    def _next_id(self) -> int:
        self._request_count += 1
        return self._request_count


def signed_lots(quantity: int, *, is_buy: bool, is_bust: bool) -> int:
    """The change of position from a fill or a bust."""
    return quantity if is_buy != is_bust else -quantity

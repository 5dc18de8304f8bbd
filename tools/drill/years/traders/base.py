"""The interface and the bookkeeping that the clients of all protocols share."""

from abc import ABC, abstractmethod
from collections import Counter
from typing import NamedTuple

from seriatim.engine import Side, TimeInForce
from seriatim.tools.drill.years.checker import Holdings, YearsChecker
from seriatim.tools.synthetic import MID_TICKS

SYMBOL, INSTRUMENT = "OAK", 1
TIMEOUT_S = 60.0
RETRY_S = 0.05


class Order(NamedTuple):
    """The terms of a limit order, in lots and ticks."""

    side: Side
    quantity: int
    price: int
    time_in_force: TimeInForce

    @property
    def price_text(self) -> str:
        return f"{self.price / 100:.2f}"


BARRIER = Order(Side.BUY, 1, MID_TICKS - 100, TimeInForce.IMMEDIATE_OR_CANCEL)
"""An order that never trades. Its response proves that the client has received all earlier events."""


class Fill(NamedTuple):
    """A change of a client's position."""

    mark: int
    """The fill's time or event number, depending on the protocol. A restore undoes the fills after some mark."""
    lots: int
    is_correction: bool = False
    """True for the sum of fills that the venue reported as unavailable."""


class Trader(ABC):
    """A client with an account number of its own. Its methods raise a SeriatimError if a request fails."""

    protocol: str

    def __init__(self, account: int, checker: YearsChecker) -> None:
        self.account, self.name, self._checker = account, f"{self.protocol}-{account}", checker
        self.fills: list[Fill] = []
        self.notices: Counter[str] = Counter()
        """Number of times that the venue has reported a `restore` or a `gap`."""
        self.expected_notices: set[str] = set()
        """The kinds of notice that are allowed until the next check. Any other is a violation."""
        self._last_mark = 0
        """The mark of the last event received."""
        self._has_gap = False
        self._orders_sent = 0

    @abstractmethod
    def log_on(self) -> None:
        """Continue the session, on a new connection if the previous one may be gone."""

    @abstractmethod
    def log_off(self) -> None:
        """End the connection, if there is one."""

    @abstractmethod
    def trade(self, orders: list[Order]) -> None:
        """Send the orders, and wait until each is accepted."""

    @abstractmethod
    def live_orders(self) -> dict[int, int]:
        """Query the remaining quantities by order id."""

    @abstractmethod
    def cancel(self, order_id: int) -> None:
        """Cancel an order that the last query returned."""

    def check(self, expected: Holdings) -> None:
        """Compare position and live orders with the journal's. After a reported gap the position is corrected instead,
        as a statement from the operator would.
        """
        assert expected.positions is not None
        position = sum(fill.lots for fill in self.fills)
        if self._has_gap:
            self.fills.append(Fill(self._last_mark, expected.positions[self.account] - position, is_correction=True))
            position, self._has_gap = expected.positions[self.account], False
        found = Holdings(live_orders=self.live_orders(), positions={self.account: position})
        self._checker.check_holdings("clients", self.name, found, expected)
        self.expected_notices.clear()

    def _on_notice(self, kind: str) -> None:
        self.notices[kind] += 1
        if kind not in self.expected_notices:
            self._checker.add_violation("clients", f"{self.name}: notified of a {kind} without a cause")

    def _on_gap(self) -> None:
        self._on_notice("gap")
        self._has_gap = True

    def _on_restore(self, last_mark: int) -> None:
        """Undo the fills after `last_mark`. If a correction is among them, the backup may end inside its gap."""
        self._on_notice("restore")
        self._has_gap |= any(fill.is_correction and fill.mark > last_mark for fill in self.fills)
        self.fills = [fill for fill in self.fills if fill.mark <= last_mark]
        self._last_mark = min(self._last_mark, last_mark)

    def _next_id(self) -> int:
        self._orders_sent += 1
        return self._orders_sent


def signed_lots(quantity: int, *, is_buy: bool, is_bust: bool) -> int:
    """The change of position from a fill or a bust."""
    return quantity if is_buy != is_bust else -quantity

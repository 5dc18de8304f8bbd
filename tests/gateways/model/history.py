"""The record of a run. A failure prints the lines about the orders involved."""

from collections import Counter
from collections.abc import Collection

RETRY_S = 0.02
LINES_SHOWN = 24


class Mismatch(AssertionError):
    """The venue did something that the model does not allow. `orders` select the lines of history to show."""

    def __init__(self, text: str, orders: Collection[object] = ()) -> None:
        super().__init__(text)
        self.orders = orders


class Stalled(Exception):
    """The HTTP gateway timed out waiting for the node (504), so the outcome of a request is unknown."""


class History:
    """Every request, response and restart; and how often each kind of outcome was checked."""

    def __init__(self) -> None:
        self.step = 0
        self.checked: Counter[str] = Counter()
        self._lines: list[tuple[str, Collection[object] | None, bool]] = []

    def add(self, text: str, orders: Collection[object]) -> None:
        """Record a request or a response about these orders."""
        self._lines.append((f"{self.step:6} {text}", orders, False))

    def add_context(self, text: str, orders: Collection[object] | None = None) -> None:
        """Record an event that concerns all orders of one trader, or of all traders."""
        self._lines.append((f"{self.step:6} {text}", orders, True))

    def of(self, orders: Collection[object]) -> list[str]:
        """Return the last lines about these orders, with their context lines. If `orders` is empty, all lines match."""
        selected, lines = set(orders) - {None}, []
        for text, line_orders, is_context in self._lines:
            is_relevant = line_orders is None or not selected.isdisjoint(line_orders)
            if not selected or (is_relevant and (lines or not is_context)):
                lines.append(text)
        return lines[-LINES_SHOWN:]

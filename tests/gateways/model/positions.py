"""Positions and profit, recomputed from the fills in exact fractions (docs/reference/http.md)."""

from collections import defaultdict
from collections.abc import Iterable
from dataclasses import dataclass
from fractions import Fraction
from typing import Any

from tests.gateways.model.book import Book, Execution, is_rounded

Name = tuple[str, bool]
"""An instrument's latest symbol, and whether it is delisted. Delisted instruments may share one."""
FIELDS = "quantity", "average_price", "cost", "realized_profit"


@dataclass
class Position:
    """A position by the average cost method."""

    quantity: int = 0
    average_price: Fraction = Fraction(0)
    realized_profit: Fraction = Fraction(0)

    @property
    def cost(self) -> Fraction:
        """The open quantity at its average price."""
        return self.quantity * self.average_price

    def trade_one(self, sign: int, price: Fraction) -> None:
        """Buy (1) or sell (-1) one unit."""
        if self.quantity * sign < 0:
            self.realized_profit += (self.average_price - price) * sign
        else:
            self.average_price += (price - self.average_price) / (abs(self.quantity) + 1)
        self.quantity += sign
        if not self.quantity:
            self.average_price = Fraction(0)

    def matches(self, row: dict[str, Any]) -> bool:
        """Return True if a row of `GET /positions` has these values."""
        return all(is_rounded(row.get(name, "0"), getattr(self, name)) for name in FIELDS)

    def __repr__(self) -> str:
        return " ".join(f"{name}={float(getattr(self, name)):.8f}" for name in FIELDS)


def positions_of(executions: Iterable[Execution], book: Book) -> list[tuple[Name, Position]]:
    """Return the position in each instrument."""
    positions: dict[int, Position] = defaultdict(Position)
    for order, trade, _ in executions:
        for _ in range(0 if trade.is_busted else trade.quantity):
            positions[order.listing.identity].trade_one(1 if order.terms.side == "buy" else -1, Fraction(trade.price))
    names = {key: (each.symbol, each not in book.listed.values()) for key, each in book.latest.items()}
    return [(names[identity], position) for identity, position in positions.items()]


def agree(rows: list[dict[str, Any]], positions: list[tuple[Name, Position]]) -> bool:
    """Return True if the rows are these positions, in any order. One without quantity and profit is optional."""
    rows = rows.copy()
    for name, position in positions:
        named = (row for row in rows if (row["instrument"], row.get("delisted", False)) == name)
        if row := next(filter(position.matches, named), None):
            rows.remove(row)
        elif position != Position():
            return False
    return all(map(Position().matches, rows))

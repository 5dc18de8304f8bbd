"""Positions in currency and units, from the same native code as the recorder's: `engine/src/position.rs`."""

from collections.abc import Iterable
from decimal import ROUND_HALF_EVEN, Context, Decimal
from typing import NamedTuple

import numpy as np

from seriatim._core import engine as native
from seriatim.schemas import Side

WIDE = Context(prec=200, rounding=ROUND_HALF_EVEN)
"""A context with enough digits for a 128-bit cost in the largest and the smallest ticks and lots."""


class Position(NamedTuple):
    """A position and its cost, by the average cost method."""

    tick_size: Decimal
    lot_size: Decimal
    basis: tuple[int, int, int] = (0, 0, 0)
    """The lots, scaled cost and net payment of a native `CostBasis`, in these sizes."""

    def after(self, side: Side, lots: int, ticks: int) -> "Position":
        """Return the position after a trade."""
        return Position(self.tick_size, self.lot_size, native.add_trade(self.basis, side, lots, ticks))

    @property
    def quantity(self) -> Decimal:
        """The quantity held; negative if short."""
        return WIDE.multiply(self.basis[0], self.lot_size)

    @property
    def cost(self) -> Decimal:
        """The value of `quantity` at the average price."""
        return WIDE.divide(self._value(self.basis[1]), native.COST_SCALE)

    @property
    def average_price(self) -> Decimal | None:
        """The average price of `quantity`; None if that is 0."""
        return WIDE.divide(self.cost, self.quantity) if self.quantity else None

    @property
    def realized_profit(self) -> Decimal:
        """The profit on the quantity that has been closed, before fees."""
        return WIDE.subtract(self.cost, self._value(self.basis[2]))

    def profit(self, mark: Decimal) -> Decimal:
        """Return the realized and unrealized profit before fees, with the position valued at `mark`. It is exact."""
        return WIDE.subtract(WIDE.multiply(self.quantity, mark), self._value(self.basis[2]))

    def _value(self, count: int) -> Decimal:
        return WIDE.multiply(WIDE.multiply(count, self.tick_size), self.lot_size)


def net_quantity(held: Iterable[tuple[Decimal, int]]) -> Decimal:
    """Return the quantity held over an instrument's amendments, given the lot size and the net lots of each id."""
    total = Decimal(0)
    for lot_size, lots in held:
        total = WIDE.fma(lot_size, lots, total)
    return total


def trade_sides(events: np.ndarray) -> tuple[np.ndarray, np.ndarray]:
    """Return the taker's and then the maker's own `EVENT` row of each fill and bust, and the lots that each row adds to
    its session's position. Reported trades change no position, and are left out.
    """
    sides, lots = native.trade_sides(np.ascontiguousarray(events))
    return np.frombuffer(sides, events.dtype), np.frombuffer(lots, np.int64)

"""Positions with their average price and realized profit, from the cost basis that the native core keeps."""

from dataclasses import dataclass
from decimal import Decimal, localcontext

from seriatim._core.http_orders import COST_SCALE

Size = tuple[int, int]
"""The mantissa and the exponent of a tick or lot size."""
NativePosition = tuple[int, bytes, Size, Size, int, tuple[int, int] | None]
"""The position under one instrument id: latest id, latest symbol, tick size, lot size, lots and cost basis."""
PRECISION = 160
"""Enough digits for a 128-bit cost in the largest and the smallest ticks and lots."""
AVERAGE_DIGITS = 6
"""Decimal places beyond those of the tick size, as in an order's average price."""


@dataclass
class _Position:
    """A position, summed over an instrument's ids. Each amendment adds an id, perhaps with new tick and lot sizes."""

    symbol: str
    tick: Decimal
    quantity: Decimal = Decimal(0)
    cost: Decimal = Decimal(0)
    paid: Decimal = Decimal(0)
    has_cost: bool = True

    def add(self, quantity: Decimal, cost: Decimal, paid: Decimal) -> None:
        """Merge in the position under a later instrument id, as if it were one trade at its average price."""
        total = self.quantity + quantity
        if self.quantity * quantity >= 0:
            self.cost += cost
        elif total * quantity > 0:
            self.cost = cost * total / quantity
        else:
            self.cost = self.cost * total / self.quantity
        self.quantity, self.paid = total, self.paid + paid

    def fields(self) -> dict[str, str]:
        fields = {"instrument": self.symbol, "quantity": f"{self.quantity:f}"}
        if self.has_cost:
            if self.quantity:
                fields["average_price"] = _text(self.cost / self.quantity, self.tick, self.tick)
            value = self.tick * self.quantity
            fields["cost"] = _text(self.cost, self.tick, value)
            fields["realized_profit"] = _text(self.cost - self.paid, self.tick, value)
        return fields


def positions_of(rows: list[NativePosition]) -> list[dict[str, str]]:
    """Return a `schema.Position` for each instrument."""
    positions: dict[int, _Position] = {}
    with localcontext(prec=PRECISION):
        for current, symbol, tick_size, lot_size, lots, basis in rows:
            tick, lot = (Decimal(mantissa).scaleb(exponent) for mantissa, exponent in (tick_size, lot_size))
            position = positions.setdefault(current, _Position(symbol.partition(b"\0")[0].decode("latin-1"), tick))
            position.tick, position.has_cost = tick, position.has_cost and basis is not None
            cost, paid = basis or (0, 0)
            position.add(lots * lot, cost * tick * lot / COST_SCALE, paid * tick * lot)
        return [position.fields() for position in positions.values()]


def _text(value: Decimal, tick: Decimal, unit: Decimal) -> str:
    """Write a value with at least the tick's decimal places, and at most `AVERAGE_DIGITS` more than `unit` has."""
    value = value.quantize(unit.scaleb(-AVERAGE_DIGITS))
    short = value.quantize(tick)
    return f"{short if short == value else value.normalize():zf}"

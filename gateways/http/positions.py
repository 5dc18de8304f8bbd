"""Writes positions with their average price, realized profit and fees, as `GET /positions` returns them."""

from decimal import Decimal, localcontext

from seriatim.engine.position import WIDE, Position, net_quantity

Sizes = list[tuple[int, int]]
"""The mantissas and exponents of a tick size and a lot size."""
LotsHeld = list[tuple[Sizes, int]]
"""The net lots under each traded id of an instrument, oldest first."""
Holding = tuple[Sizes, list[int]]
"""The units of a cost basis, and its lots, cost and net payment."""
NativePosition = tuple[bytes, bool, LotsHeld, Holding | None, str | None]
"""An instrument's latest symbol, whether it is delisted, the position in it, and its fees."""
AVERAGE_DIGITS = 6
"""Decimal places beyond those of the tick size, as in an order's average price."""


def positions_of(rows: list[NativePosition]) -> list[dict[str, str | bool]]:
    """Return a `schema.Position` for each instrument. Delisted ones come first, so that a client that stores them by
    symbol keeps the listed one.
    """
    with localcontext(WIDE):
        return [
            {
                "instrument": symbol.partition(b"\0")[0].decode("latin-1"),
                **_amounts(lots_held, holding),
                **({"fees": fees} if fees else {}),
                **({"delisted": True} if is_delisted else {}),
            }
            for symbol, is_delisted, lots_held, holding, fees in sorted(rows, key=lambda row: not row[1])
        ]


def _amounts(lots_held: LotsHeld, holding: Holding | None) -> dict[str, str]:
    quantity = net_quantity((_decimals(sizes)[1], lots) for sizes, lots in lots_held)
    fields = {"quantity": f"{quantity:f}"}
    if holding is None:
        return fields
    (tick, lot), (lots, scaled_cost, paid) = _decimals(holding[0]), holding[1]
    position, latest_tick = Position(tick, lot, (lots, scaled_cost, paid)), _decimals(lots_held[-1][0])[0]
    if position.quantity != quantity:  # a checkpoint of version 1 has no costs
        return fields
    if (average := position.average_price) is not None:
        fields["average_price"] = _text(average, latest_tick, tick)
    fields["cost"] = _text(position.cost, latest_tick, tick * quantity)
    fields["realized_profit"] = _text(position.realized_profit, latest_tick, tick * quantity)
    return fields


def _decimals(sizes: Sizes) -> list[Decimal]:
    return [Decimal(mantissa).scaleb(exponent) for mantissa, exponent in sizes]


def _text(value: Decimal, tick: Decimal, unit: Decimal) -> str:
    """Write a value with at least the tick's decimal places, and at most `AVERAGE_DIGITS` more than `unit` has."""
    value = value.quantize(unit.scaleb(-AVERAGE_DIGITS))
    short = value.quantize(tick)
    return f"{short if short == value else value.normalize():zf}"

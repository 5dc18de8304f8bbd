"""Chooses a lot size within the engine's limits, and rounds the quantities that are finer."""

from decimal import Decimal

import numpy as np

from seriatim.dataset.importing.rows import ABSENT, ADDS, Action, Finding, OrderKey

AMOUNT_MAX = 10**12
"""The engine's highest price in ticks and quantity in lots."""
DECIMALS_MAX = 18
QUANTITY_MAX = 10**18
"""A larger quantity is a placeholder, such as 2^63 - 1. It is left out, and does not coarsen the lot size."""
UNITS_MAX = 2**62
"""The number of ticks or lots that stands for any larger one."""
ENTRIES = {*ADDS, Action.MODIFY}
DEDUCTIONS = {Action.REDUCE, Action.EXECUTE}
WITHOUT_ORDER = {Action.HIDDEN_TRADE, Action.CLEAR}


def finest_lot_size(decimals: int, largest: Decimal) -> Decimal:
    """The smallest power of ten, with at most these decimals, in which the `largest` quantity fits the engine."""
    exponent = -min(decimals, DECIMALS_MAX)
    while largest.scaleb(-exponent) > AMOUNT_MAX:
        exponent += 1
    return Decimal(10) ** exponent


class Rounding:
    """Rounds each order's open quantity instead of its changes, so that fills which add up to it leave nothing."""

    def __init__(self) -> None:
        self._open: dict[OrderKey, tuple[Decimal, int]] = {}
        """The exact and the rounded open lots of each order that the file has not ended."""

    def apply(self, rows: np.ndarray, exact: list[Decimal | None]) -> np.ndarray:
        """The rows with their `exact` lots rounded. Those that round to nothing are left out."""
        events = []
        fields = (rows[name].tolist() for name in ("instrument", "order", "action"))
        for index, (instrument, order, action, value) in enumerate(zip(*fields, exact, strict=True)):
            was_open = (key := (instrument, order)) in self._open
            lots = self._round(key, action, value) if action else ABSENT
            if not action or (value and not lots):
                events.append((index, 0, lots, int(rows["finding"][index]) or Finding.BELOW_LOT_SIZE))
            else:
                events.append(
                    (index, action, lots, Finding.ROUNDED_QUANTITY * (lots not in (ABSENT, UNITS_MAX, value)))
                )
            if was_open and key not in self._open and action in DEDUCTIONS:
                events.append((index, Action.DELETE_REST, ABSENT, 0))  # the engine's own fills may have left a few lots
        indices, *columns = np.array(events, np.int64).reshape(-1, 4).T
        rows = rows[indices]
        rows["action"], rows["quantity"], rows["finding"] = columns
        return rows

    def _round(self, key: OrderKey, action: int, exact: Decimal | None) -> int:
        lots = ABSENT if exact is None else min(max(round(exact), int(exact > 0)), UNITS_MAX)
        if action in WITHOUT_ORDER or (exact is None and action in ENTRIES):
            return lots
        before = self._open.pop(key, None)
        if exact and action in ENTRIES:
            self._open[key] = exact, lots
        elif exact and before and action in DEDUCTIONS and exact <= before[0]:
            rest = before[0] - exact
            if rest:
                self._open[key] = rest, round(rest)
            return before[1] - round(rest)
        return lots

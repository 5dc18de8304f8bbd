"""Infers a tick size from prices, and converts prices to ticks."""

import math
from decimal import Decimal

import numpy as np

from seriatim.dataset.importing.rows import ABSENT, OFFSETS_PER_TICK

PRICES_MIN = 4
COINCIDENCE = 10**6
"""A step is taken as the tick if as many prices on a finer grid would fit it less than once in this many files."""
PRICES_KEPT = COINCIDENCE.bit_length()
ROUND_STEPS = 10**40
"""A multiple of every plausible tick, such as 0.25, 5 or 1/32, but not 0.03."""
TICKS_MAX = 10**16
"""The number of ticks that stands for any larger one."""


class PriceGrid:
    """The prices of an instrument, as integers with `decimals` implied decimals."""

    def __init__(self, decimals: int) -> None:
        self._decimals = decimals
        self._order_step = self._trade_step = 0
        self._prices: set[int] = set()

    def add_order(self, price: int) -> None:
        """Note a price that lies on a tick."""
        self._order_step = math.gcd(self._order_step, price)
        if price and len(self._prices) < PRICES_KEPT:
            self._prices.add(price)

    def add_trade(self, price: int) -> None:
        """Note a price that may lie between ticks, such as a midpoint."""
        self._trade_step = math.gcd(self._trade_step, price)

    @property
    def step(self) -> Decimal:
        """The largest size of which every order's price is a multiple, or 0."""
        return self._as_size(self._order_step)

    def tick_size(self, defined: int = 0) -> Decimal:
        """The `defined` tick if the orders fit it, else their step if enough prices show it, else its last decimal."""
        cent = 10**self._decimals // 100
        step = math.gcd(self._order_step or self._trade_step or cent, ROUND_STEPS)
        if defined and self._order_step % defined == 0:
            step = defined
        elif len(self._prices) < PRICES_MIN:
            step = min(self._last_place(step), max(self._last_place(self._trade_step), cent))
        elif (step // self._last_place(step)) ** len(self._prices) < COINCIDENCE:
            step = self._last_place(step)
        return self._as_size(math.gcd(step, self._trade_step * OFFSETS_PER_TICK))

    def coarser_step(self, tick_size: Decimal) -> Decimal | None:
        """A plausible tick above `tick_size` that several prices, and all orders, fit."""
        step = self._as_size(math.gcd(self._order_step, ROUND_STEPS))
        return step if len(self._prices) > 1 and step > tick_size else None

    def rounds_trades(self, tick_size: Decimal) -> bool:
        """True if a trade's price cannot be stored exactly."""
        return bool(self._trade_step * OFFSETS_PER_TICK % int(tick_size.scaleb(self._decimals)))

    def _last_place(self, step: int) -> int:
        return max(10**power for power in range(self._decimals + 1) if step % 10**power == 0)

    def _as_size(self, step: int) -> Decimal:
        whole, fraction = divmod(step, 10**self._decimals)
        return Decimal(step).scaleb(-self._decimals).normalize() if fraction else Decimal(whole)


def in_offsets(price: Decimal, tick_size: Decimal) -> Decimal | int:
    """A price in hundredths of a tick. One that is out of the engine's range stays so, but fits 64 bits."""
    return max(-1, min(price / tick_size, TICKS_MAX)) * OFFSETS_PER_TICK


def set_prices(rows: np.ndarray, prices: np.ndarray, tick: np.ndarray | int) -> None:
    """Give rows the nearest tick to each price, with ties to even, and the offset from it."""
    is_absent = prices == ABSENT
    ticks, rest = np.divmod(np.where(is_absent, 0, prices), tick)
    rounds_up = (2 * rest + ticks % 2 > tick) | ((2 * rest == tick) & (ticks == 0))
    rows["price_offset"] = np.rint((rest / tick - rounds_up) * OFFSETS_PER_TICK)
    rows["price"] = np.where(is_absent, ABSENT, ticks + rounds_up)

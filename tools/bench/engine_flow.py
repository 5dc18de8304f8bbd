"""The order flow on which matching engines are compared, from its published description.

Seed 20260101. Every 100 operations the mid moves by −1, 0 or 1 tick. Of the operations, 25 % cancel a random live
order, 70 % are limit orders, from 50 ticks passive to 30 ticks through the mid, and 5 % are
immediate-or-cancel orders 60 ticks through it. Quantities are 1 to 100. One million operations give exactly 489,793
trades and leave 3,805 orders in the book.
"""

import random
from collections import defaultdict, deque
from collections.abc import Callable

import numpy as np
from numpy.typing import NDArray

from seriatim.engine import COMMAND, CommandKind, OrdType, Side, TimeInForce
from seriatim.tools.synthetic import definition

SEED = 20_260_101
MID_TICKS = 10_000
PASSIVE_TICKS, THROUGH_TICKS, IMMEDIATE_TICKS = 50, 30, 60
SESSION, INSTRUMENT = 1, 1
OPERATIONS, TRADES, RESTING = 1_000_000, 489_793, 3_805
TERMS = definition(INSTRUMENT, "SYNTHETIC", tick_exponent=-2)
"""The instrument's definition for a node."""

# Plain integers: with enum members the flow takes twice as long to generate.
BUY, SELL, LIMIT = int(Side.BUY), int(Side.SELL), int(OrdType.LIMIT)
NEW_ORDER, CANCEL_ORDER = int(CommandKind.NEW_ORDER), int(CommandKind.CANCEL_ORDER)
GOOD_TILL_CANCEL, IMMEDIATE_OR_CANCEL = int(TimeInForce.GOOD_TILL_CANCEL), int(TimeInForce.IMMEDIATE_OR_CANCEL)

Progress = Callable[[int], None]


class MinimalBook:
    """Tracks the live orders in `drawable`. Cancels pick from that list by index, so its ordering shapes the flow."""

    def __init__(self) -> None:
        self.drawable: list[int] = []
        self._index: dict[int, int] = {}
        self._leaves: dict[int, int] = {}
        self._queues: dict[int, defaultdict[int, deque[int]]] = {side: defaultdict(deque) for side in (BUY, SELL)}
        # Bounds on each side's prices. `_best` is moved to the actual best price lazily.
        self._best = {BUY: MID_TICKS, SELL: MID_TICKS}
        self._worst = {BUY: MID_TICKS, SELL: MID_TICKS}

    def remove(self, order: int) -> None:
        """Remove an order. The last entry of `drawable` moves into its slot."""
        index, last = self._index.pop(order), self.drawable.pop()
        if last != order:
            self.drawable[index] = last
            self._index[last] = index
        del self._leaves[order]

    def enter(self, order: int, side: int, price: int, quantity: int, *, may_rest: bool) -> None:
        """Match an order, and rest its remainder if `may_rest`."""
        leaves = self._match(SELL if side == BUY else BUY, price, quantity)
        if not leaves or not may_rest:
            return
        self._leaves[order] = leaves
        self._index[order] = len(self.drawable)
        self.drawable.append(order)
        self._queues[side][price].append(order)
        better, worse = (max, min) if side == BUY else (min, max)
        self._best[side] = better(self._best[side], price)
        self._worst[side] = worse(self._worst[side], price)

    def _match(self, resting: int, limit: int, quantity: int) -> int:
        """Match against the orders of side `resting`, and return the quantity that is left."""
        step = -1 if resting == BUY else 1
        queues, price = self._queues[resting], self._best[resting]
        while quantity and (limit - price) * step >= 0 and (self._worst[resting] - price) * step >= 0:
            queue = queues.get(price)
            while queue and quantity:
                maker = queue[0]
                leaves = self._leaves.get(maker, 0)
                traded = min(leaves, quantity)
                quantity -= traded
                if traded == leaves:
                    queue.popleft()
                    if leaves:
                        self.remove(maker)
                else:
                    self._leaves[maker] = leaves - traded
            if not queue:
                price += step
        self._best[resting] = price
        return quantity


def generate(operations: int, progress: Progress) -> NDArray[np.void]:
    """The flow as `COMMAND` rows for `SESSION` and `INSTRUMENT`. `progress` receives the number generated so far."""
    rng, live = random.Random(SEED), MinimalBook()
    rows: list[tuple[int, ...]] = []
    mid, order = MID_TICKS, 0
    for operation in range(operations):
        if operation % 100 == 0:
            mid += rng.choice((-1, 0, 1))
            progress(operation)
        draw = rng.random()
        if draw < 0.25 and live.drawable:
            cancelled = live.drawable[int(rng.random() * len(live.drawable))]
            live.remove(cancelled)
            rows.append((CANCEL_ORDER, 0, 0, 0, 0, 0, SESSION, 0, cancelled, 0, 0))
            continue
        side = (BUY, SELL)[int(rng.random() * 2)]
        quantity = 1 + int(rng.random() * 100)
        is_good_till_cancel = draw < 0.95
        aggression_ticks = IMMEDIATE_TICKS
        if is_good_till_cancel:
            aggression_ticks = int(rng.random() * (PASSIVE_TICKS + 1 + THROUGH_TICKS)) - PASSIVE_TICKS
        price = mid + aggression_ticks if side == BUY else mid - aggression_ticks
        order += 1
        live.enter(order, side, price, quantity, may_rest=is_good_till_cancel)
        time_in_force = GOOD_TILL_CANCEL if is_good_till_cancel else IMMEDIATE_OR_CANCEL
        terms = side, LIMIT, time_in_force, INSTRUMENT, 0, SESSION
        rows.append((NEW_ORDER, *terms, order, 0, price, quantity))
    progress(operations)
    return np.array(rows, COMMAND)

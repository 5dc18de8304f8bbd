"""A LOBSTER message file as a feed."""

from collections.abc import Generator

import numpy as np

from seriatim.dataset.importing.feed import STOCK_TICK, Feed
from seriatim.dataset.importing.lobster_file import HALT, read_messages
from seriatim.dataset.importing.rows import BUY, MARKET_ROW, SELL, Action, Crossing
from seriatim.dataset.times import SECOND_NS

ACTIONS = np.array(
    [0, Action.ADD, Action.REDUCE, Action.DELETE, Action.EXECUTE, Action.HIDDEN_TRADE, Action.CROSS_TRADE, Action.HALT]
)
"""The action for each LOBSTER message type."""
RESUME_PRICE = 1
"""The price of a halt message when trading resumes. It is -1 at the halt, and 0 when only quoting resumes."""


class LobsterFeed(Feed):
    """A LOBSTER feed: one day's changes to the best levels of one stock's book."""

    name = "lobster"
    crossing = Crossing.REMOVE_STALE
    supported = ("date", "zone")

    def batches(self) -> Generator[np.ndarray]:
        instrument = self.add_instrument(self.default_symbol(), STOCK_TICK)
        for numbers, lines in read_messages(self.path, self.on_open):
            rows = np.zeros(len(numbers), MARKET_ROW)
            # Only the fields of types 1 to 4 are validated.
            time, kind, order, size, price, direction = np.nan_to_num(numbers).clip(-1, 2**62).T
            rows["message"], rows["instrument"] = lines, instrument
            rows["time_ns"] = np.rint(time * SECOND_NS).astype(np.int64) + self.new_york_midnight_ns()
            rows["order"], rows["quantity"], rows["price"] = order.clip(0), size.clip(0), price
            rows["side"] = np.where(direction > 0, BUY, SELL)
            rows["action"] = np.where(
                (kind == HALT) & (price == RESUME_PRICE), Action.RESUME, ACTIONS[kind.astype(int)]
            )
            self.messages += len(rows)
            yield rows

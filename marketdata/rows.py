"""The numpy dtypes of a receiver's output, matching marketdata/src/update.rs."""

from enum import IntEnum

import numpy as np

UPDATE = np.dtype(
    [
        ("number", "<u8"),
        ("seq", "<u8"),
        ("time_ns", "<i8"),
        ("order_id", "<u8"),
        ("trade_id", "<u8"),
        ("price", "<i8"),
        ("quantity", "<i8"),
        ("left", "<i8"),
        ("index", "<u4"),
        ("instrument", "<u4"),
        ("orders", "<u4"),
        ("kind", "u1"),
        ("side", "u1"),
        ("flags", "u1"),
        ("state", "u1"),
    ]
)
"""An applied public message, 80 bytes. `kind` is an UpdateKind; `price` is NO_PRICE if there is none; `quantity` is
the traded or displayed quantity; `left` is the displayed remainder of an order that has traded, or the auction
imbalance in an INDICATIVE; `state` is a phase, or whether an order has kept its time priority.
"""

RESTING = np.dtype([("order_id", "<u8"), ("price", "<i8"), ("shown", "<i8")])
"""The public view of one resting order, 24 bytes."""


class UpdateKind(IntEnum):
    """The kind of an update: the template id of its message."""

    SNAPSHOT = 81
    """A snapshot has replaced the instrument's book. Discard any earlier state of it."""
    INSTRUMENT_LISTED = 90
    ORDER_ADDED = 91
    ORDER_EXECUTED = 92
    ORDER_REDUCED = 93
    ORDER_REPLACED = 94
    ORDER_REFRESHED = 95
    ORDER_DELETED = 96
    LEVEL_CHANGED = 97
    TRADED = 98
    TRADE_BROKEN = 99
    MARKET_PHASE = 100
    AUCTION_RESULT = 101
    INDICATIVE = 102
    STATISTICS = 103

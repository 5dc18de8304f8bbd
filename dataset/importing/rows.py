"""The rows that pass between the readers, the native importer and the report. See `dataset/src/import/row.rs`."""

from enum import IntEnum, StrEnum, auto

import numpy as np

ABSENT = -(2**63)
"""Sentinel for a missing price or quantity."""
OFFSETS_PER_TICK = 100
"""A reported trade's price is exact to this fraction of a tick."""
BUY, SELL = 1, 2
MESSAGES_PER_FILE = 1 << 44
"""A row's `message` is its number in its file, plus this for each earlier file of the import."""
OrderKey = tuple[int, int]
"""An instrument id and an order id."""

MARKET_ROW = np.dtype(
    [
        ("message", "<u8"),
        ("time_ns", "<i8"),
        ("order", "<u8"),
        ("new_order", "<u8"),
        ("price", "<i8"),
        ("quantity", "<i8"),
        ("instrument", "<u4"),
        ("action", "u1"),
        ("side", "u1"),
        ("finding", "u1"),
        ("time_in_force", "u1"),
        ("price_offset", "<i8"),
        ("match_number", "<u8"),
    ]
)


class Crossing(StrEnum):
    """The meaning of an order that crosses the book. See `dataset/src/import/importer.rs`."""

    MATCH = auto()
    SUSPEND = auto()
    REMOVE_STALE = auto()


class Action(IntEnum):
    """The effect of a message."""

    ADD = 1
    ADD_UNTRADED = auto()
    REDUCE = auto()
    DELETE = auto()
    MODIFY = auto()
    REPLACE = auto()
    EXECUTE = auto()
    FILL = auto()
    TRADE = auto()
    HIDDEN_TRADE = auto()
    CROSS_TRADE = auto()
    CROSS_EXECUTION = auto()
    BROKEN_TRADE = auto()
    CLEAR = auto()
    HALT = auto()
    RESUME = auto()
    LIST = auto()
    REJECT = auto()
    DELETE_REST = auto()
    EXPIRE = auto()
    PRE_OPEN = auto()
    OPEN = auto()
    CLOSE = auto()
    NIGHT = auto()


ADDS = Action.ADD, Action.ADD_UNTRADED


class Finding(IntEnum):
    """How a message was imported. The values up to `EXECUTION_OF_UNKNOWN_ORDER` classify executions."""

    REPRODUCED = 1
    OTHER_ORDER_FIRST = auto()
    OTHER_PRICE = auto()
    ABOVE_OPEN_QUANTITY = auto()
    BETTER_PRICE_OPEN = auto()
    WHILE_NOT_MATCHING = auto()
    EXECUTION_OF_UNKNOWN_ORDER = auto()
    CROSSED_BOOK = auto()
    STALE_ORDER = auto()
    REUSED_ID = auto()
    UNKNOWN_ORDER = auto()
    HIDDEN_TRADE = auto()
    CROSS_TRADE = auto()
    BROKEN_TRADE = auto()
    OUT_OF_RANGE = auto()
    CANCELLED_ON_ENTRY = auto()
    REJECTED = auto()
    AUCTION_EXECUTION = auto()
    RESTORED_ORDER = auto()
    UNCONFIRMED_TRADE = auto()
    ROUNDED_QUANTITY = auto()
    TRADE_NOT_REPRODUCED = auto()
    TRADE_NOT_IN_FILE = auto()
    ESTIMATED_PRICE = auto()
    UNSEEN_ORDER = auto()
    BUSTED = auto()
    NO_CHANGE = auto()
    OTHER_FILL = auto()
    # Only the readers have the following.
    PRICE_LEVELS = 128
    REJECTED_BY_EXCHANGE = auto()
    AFTER_ITS_END = auto()
    CONDITIONAL_ORDERS = auto()
    BELOW_LOT_SIZE = auto()


DIFFERENCES = {
    Finding.OTHER_ORDER_FIRST: "executions of an order that is not first in our queue",
    Finding.OTHER_PRICE: "executions at a price other than the order's",
    Finding.ABOVE_OPEN_QUANTITY: "executions of more than the order shows",
    Finding.BETTER_PRICE_OPEN: "executions while our book has a better price",
    Finding.WHILE_NOT_MATCHING: "executions in a crossed, halted or closed book",
    Finding.CROSSED_BOOK: "orders that crossed the book without a trade",
    Finding.STALE_ORDER: "orders that left the book without a message",
    Finding.RESTORED_ORDER: "orders that were entered because a change names them",
    Finding.UNCONFIRMED_TRADE: "orders that traded on entry without an execution in the file",
    Finding.ROUNDED_QUANTITY: "quantities rounded to the lot size",
    Finding.REUSED_ID: "new orders with the id of a live one",
    Finding.TRADE_NOT_REPRODUCED: "trades taken from the file of trades",
    Finding.TRADE_NOT_IN_FILE: "matches prevented, because the file of trades lacks them",
    Finding.ESTIMATED_PRICE: "trades without a price, which got the last one",
    Finding.UNSEEN_ORDER: "orders entered from the order book file",
    Finding.OTHER_FILL: "changes read as reports of fills, with another price or quantity than the order has",
}
REPORTED = {
    Finding.EXECUTION_OF_UNKNOWN_ORDER: "executions of orders that are not in the book",
    Finding.HIDDEN_TRADE: "trades without a visible order",
    Finding.CROSS_TRADE: "auction trades",
}
"""The messages that are left out of the book, and journaled as reported trades."""
LEFT_OUT = {
    **REPORTED,
    Finding.UNKNOWN_ORDER: "changes to orders that are not in the book",
    Finding.BROKEN_TRADE: "busts of trades that are unknown or too old",
    Finding.OUT_OF_RANGE: "prices or quantities outside 1 to 10^12 ticks or lots",
    Finding.CANCELLED_ON_ENTRY: "crossing orders that were removed at once, untraded",
    Finding.REJECTED: "orders that the engine rejected",
    Finding.NO_CHANGE: "pending requests, and messages that change nothing",
    Finding.PRICE_LEVELS: "price levels, which are not orders",
    Finding.REJECTED_BY_EXCHANGE: "requests that the exchange rejected",
    Finding.AFTER_ITS_END: "new orders that follow their own final status",
    Finding.CONDITIONAL_ORDERS: "rows of stop, pegged and auction-only orders",
    Finding.BELOW_LOT_SIZE: "fills and cancels that round to no lot",
}

"""Sets of enum values that the matching rules refer to."""

from enum import IntEnum
from functools import lru_cache

from seriatim.schemas import OrdType, TimeInForce, TradingPhase

ORD_TYPES, TIMES_IN_FORCE = set(OrdType), set(TimeInForce)
STOP_TYPES = {OrdType.STOP, OrdType.STOP_LIMIT}
PRICED_TYPES = {OrdType.LIMIT, OrdType.STOP_LIMIT}
AUCTION_ONLY = {
    TimeInForce.AT_THE_OPENING: {TradingPhase.PRE_OPEN, TradingPhase.OPENING_AUCTION},
    TimeInForce.AT_THE_CLOSE: {TradingPhase.CLOSING_AUCTION},
}
"""The auction-only times in force, each with the phases that accept it."""
RESTING_TIMES_IN_FORCE = {TimeInForce.DAY, TimeInForce.GOOD_TILL_CANCEL, TimeInForce.GOOD_TILL_DATE, *AUCTION_ONLY}
AUCTIONS = {TradingPhase.OPENING_AUCTION, TradingPhase.CLOSING_AUCTION}
"""The phases that end with an uncross."""
CALL_PHASES = {TradingPhase.PRE_OPEN, *AUCTIONS}
"""The phases in which orders are entered and nothing trades."""

OLD_ORD_TYPES = {OrdType.MARKET, OrdType.LIMIT}
OLD_TIMES_IN_FORCE = {TimeInForce.GOOD_TILL_CANCEL, TimeInForce.IMMEDIATE_OR_CANCEL, TimeInForce.FILL_OR_KILL}
"""The order types and times in force of logic versions 1 and 2."""


@lru_cache(maxsize=256)
def is_member(value: int, enum: type[IntEnum]) -> bool:
    """Return True if the value is a member of the enum."""
    return value in set(enum)

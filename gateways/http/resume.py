"""Resume points: the `cursor` or the number (`after`) with which a client continues its executions or its stream."""

import re

from starlette.requests import HTTPConnection

from seriatim.gateways.http.errors import HttpError, history_changed
from seriatim.gateways.http.native_orders import NUMBER_MAX
from seriatim.gateways.http.trading_session import TradingSession
from seriatim.gateways.http.venue_link import Owner, VenueLink

CURSOR = re.compile(r"([0-9]{1,16})-([0-9]{1,19})")
"""An event's number and time, as `src/trading/account.rs` writes them."""
TIME_MAX_NS = 2**63 - 1

Point = tuple[int, int | None]
"""An event's number, and its time if the client has sent a cursor."""


def parse_point(after: int, cursor: str) -> Point:
    """Return the resume point of a request; the session's start if it has neither parameter. Raises HttpError."""
    if not cursor:
        return min(max(after, 0), NUMBER_MAX), None
    if after or not (parts := CURSOR.fullmatch(cursor)):
        raise HttpError(422, "invalid_request", "pass a `cursor` exactly as you received it, without `after`")
    return int(parts[1]), min(int(parts[2]), TIME_MAX_NS)


async def trader_at(venue: VenueLink, owner: Owner, point: Point, request: HTTPConnection) -> TradingSession:
    """Return the owner's session. Raises HttpError, for example if the resume point was lost in a restore."""
    trader = await venue.trader(owner, request)
    if trader.orders.is_on_history(point) is False:
        await venue.catch_up()  # the client may have the point from a gateway that took the session over
        trader = await venue.trader(owner, request)
        if trader.orders.is_on_history(point) is False:
            raise history_changed("Read your orders, executions and positions again, without `after` and `cursor`")
    return trader

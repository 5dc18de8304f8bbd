"""Resume points: the `cursor` or the number (`after`) with which a client continues its executions or its stream."""

import asyncio
import re

from seriatim.gateways.http.errors import HttpError, history_changed
from seriatim.gateways.http.key_directory import Owner
from seriatim.gateways.http.native_orders import NUMBER_MAX
from seriatim.gateways.http.session_loader import SessionView
from seriatim.gateways.http.session_reader import SessionReader
from seriatim.gateways.http.venue_link import VenueLink

CURSOR = re.compile(r"([0-9]{1,16})-([0-9]{1,19})")
"""An event's number and time, as `src/trading/account.rs` writes them."""
TIME_MAX_NS = 2**63 - 1
RECORDER_DELAY_S = 0.5
"""Time allowed for a recorder to reach an event that a client has from another gateway."""

Point = tuple[int, int | None]
"""An event's number, and its time if the client has sent a cursor."""


def parse_point(after: int, cursor: str) -> Point:
    """Return the resume point of a request; the session's start if it has neither parameter. Raises HttpError."""
    if not cursor:
        return min(max(after, 0), NUMBER_MAX), None
    if after or not (parts := CURSOR.fullmatch(cursor)):
        raise HttpError(422, "invalid_request", "pass a `cursor` exactly as you received it, without `after`")
    return int(parts[1]), min(int(parts[2]), TIME_MAX_NS)


async def session_at(venue: VenueLink, reader: SessionReader, owner: Owner, point: Point) -> SessionView:
    """Return the owner's session. Raises HttpError, for example if the resume point was lost in a restore."""
    view = await reader.read(owner)
    if view.orders.is_on_history(point) is False:
        await venue.catch_up()  # the client may have the point from a gateway that took the session over
        if venue.logged_on(owner) is None:
            await asyncio.sleep(RECORDER_DELAY_S)
        view = await reader.read(owner)
        if view.orders.is_on_history(point) is False:
            raise history_changed("Read your orders, executions and positions again, without `after` and `cursor`")
    return view

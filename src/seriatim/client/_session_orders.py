"""Queries a recorder for a session's live orders."""

from seriatim._common.virtual import require_real_time
from seriatim._transport.recorder_connection import LinkSource
from seriatim._transport.recorder_query import UNSIGNED, Form, RecorderQuery, Response
from seriatim.client._session import LastEvent, SessionOrders
from seriatim.config import ClientConfig
from seriatim.engine import LIVE_ORDER
from seriatim.schemas import OrdersRequest


def live_orders(config: ClientConfig, session: int, known: LastEvent, pool: LinkSource | None = None) -> SessionOrders:
    """Return a session's live orders as of the event `known` or later.

    Raises NoRecorder, NoAnswer or FollowRefused.
    """
    require_real_time("query a real recorder", "create its clients after it has started")
    return read_orders(orders_query(config, session, known, pool).result())


def orders_query(config: ClientConfig, session: int, known: LastEvent, pool: LinkSource | None) -> RecorderQuery:
    """Return the query of `live_orders`."""
    request = OrdersRequest(last_event=known.number, session=session, epoch=known.epoch, user=config.user, **UNSIGNED)
    what = f"the live orders of session {session} after its event {known.number}"
    return RecorderQuery(config, what, [Form(request)], pool)


def read_orders(response: Response) -> SessionOrders:
    """Decode its response."""
    return SessionOrders(response.rows("the live orders", LIVE_ORDER), LastEvent(response.header.last_event))

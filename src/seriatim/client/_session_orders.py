"""Queries a recorder for a session's live orders."""

from seriatim._common.virtual import require_real_time
from seriatim._transport.recorder_query import query_rows
from seriatim.client._session import LastEvent, SessionOrders
from seriatim.config import ClientConfig
from seriatim.engine import LIVE_ORDER
from seriatim.schemas import OrdersRequest


def live_orders(config: ClientConfig, session: int, known: LastEvent) -> SessionOrders:
    """Return a session's live orders as of the event `known` or later.

    Raises NoRecorder, NoAnswer or FollowRefused.
    """
    require_real_time("query a real recorder", "create its clients after it has started")

    def request(correlation_id: int, proof: bytes) -> OrdersRequest:
        return OrdersRequest(
            correlation_id=correlation_id,
            last_event=known.number,
            session=session,
            epoch=known.epoch,
            proof=proof,
            user=config.user,
        )

    what = f"the live orders of session {session} after its event {known.number}"
    header, orders = query_rows(config, what, request, LIVE_ORDER)
    return SessionOrders(orders, LastEvent(header.last_event))

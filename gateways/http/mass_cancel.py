"""DELETE /orders. A retry under an Idempotency-Key gets the first count, and spares the orders placed since."""

import asyncio

from seriatim.engine import CancelOrder, MassCancel
from seriatim.gateways.http.errors import HttpError
from seriatim.gateways.http.idempotency import cancel, scoped
from seriatim.gateways.http.key_probe import NO_OP, is_in_use, no_op_failure
from seriatim.gateways.http.native_orders import NUMBER_MAX, accepted, reject_reason
from seriatim.gateways.http.schema import ORDERS_MAX
from seriatim.gateways.http.trading_session import TradingSession
from seriatim.gateways.http.venue_link import VenueLink
from seriatim.schemas import RejectReason


async def cancel_all(venue: VenueLink, trader: TradingSession, symbol: str | None, key: str | None) -> int:
    """Cancel all orders, or those in one instrument, and return their number. Raises HttpError."""
    instrument = None if symbol is None else await _instrument_id(venue, trader, symbol, key)
    return accepted(await cancel(trader, MassCancel(instrument=instrument), _key_for(key, instrument))).cancelled


async def cancel_named(
    venue: VenueLink, trader: TradingSession, client_order_id: str, symbol: str | None, key: str | None
) -> int:
    """Cancel the orders with this client order id, and return their number. Raises HttpError."""
    key, seq = scoped(key, f"DELETE named {(client_order_id, symbol)!a}"), NUMBER_MAX
    if symbol is not None and not venue.instruments.has(symbol) and not await _is_retry(trader, key):
        await venue.instruments.find(symbol)
    if key is not None or trader.orders.is_unacknowledged(client_order_id):
        # This no-op follows the orders in flight, and its seq selects the same orders for every retry.
        if isinstance(marker := await cancel(trader, NO_OP + b"cancel", key), HttpError):
            raise no_op_failure(marker)
        seq = marker.seq
    ids, count = trader.orders.named(client_order_id, symbol, seq), 0
    for start in range(0, len(ids), ORDERS_MAX):
        sent = (cancel(trader, CancelOrder(each), scoped(key, str(each))) for each in ids[start : start + ORDERS_MAX])
        for result in await asyncio.gather(*sent):
            if reject_reason(result) is not RejectReason.UNKNOWN_ORDER:
                accepted(result)
                count += 1
    return count


async def _instrument_id(venue: VenueLink, trader: TradingSession, symbol: str, key: str | None) -> int:
    """Return the id that the symbol had when the key was first used."""
    retired = venue.codec.find_all(symbol)[int(venue.instruments.has(symbol)) :]
    if key is not None and retired:
        used = await asyncio.gather(*(_is_retry(trader, _key_for(key, each)) for each in retired))
        if any(used):
            return retired[used.index(True)]
    return await venue.instruments.find(symbol)


async def _is_retry(trader: TradingSession, key: str | None) -> bool:
    return key is not None and await is_in_use(trader.submit, key)


def _key_for(key: str | None, instrument: int | None) -> str | None:
    return scoped(key, f"DELETE all {instrument}")

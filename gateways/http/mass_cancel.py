"""DELETE /orders. A retry under an Idempotency-Key gets the first count, and spares the orders placed since.

Each command has the request's key with a scope of its own. The log stores those, so the scopes must never change.
"""

import asyncio

from seriatim._core.http_orders import PreparedBatch
from seriatim.client._commands import body_of
from seriatim.engine import CancelOrder, MassCancel
from seriatim.gateways.http.native_orders import NUMBER_MAX, CommandResult, accepted, reject_reason
from seriatim.gateways.http.schema import ORDERS_MAX
from seriatim.gateways.http.trading_session import TradingSession
from seriatim.gateways.http.venue_link import VenueLink
from seriatim.schemas import RejectReason


async def cancel_all(venue: VenueLink, trader: TradingSession, symbol: str | None, key: bytes | None) -> int:
    """Cancel all orders, or those in one instrument, and return their number. Raises HttpError."""
    instrument = None if symbol is None else await _instrument_id(venue, trader, symbol, key)
    return accepted(await _cancel(trader, MassCancel(instrument=instrument), key, _scope_of(instrument))).cancelled


async def cancel_named(
    venue: VenueLink, trader: TradingSession, client_order_id: str, symbol: str | None, key: bytes | None
) -> int:
    """Cancel the orders with this client order id, and return their number. Raises HttpError."""
    scope, seq = f"DELETE named {(client_order_id, symbol)!a}", NUMBER_MAX
    if symbol is not None and not venue.instruments.has(symbol) and not await _is_retry(trader, key, scope):
        await venue.instruments.find(symbol)
    if key is not None or trader.orders.is_unacknowledged(client_order_id):
        # This no-op follows the orders in flight, and its seq selects the same orders for every retry.
        seq = (await trader.run_command(PreparedBatch.cancel_marker(key, scope))).seq
    ids, count = trader.orders.named(client_order_id, symbol, seq), 0
    for start in range(0, len(ids), ORDERS_MAX):
        sent = (_cancel(trader, CancelOrder(each), key, f"{scope}\0{each}") for each in ids[start : start + ORDERS_MAX])
        for result in await asyncio.gather(*sent, return_exceptions=True):
            if isinstance(result, BaseException):
                raise result
            if reject_reason(result) is not RejectReason.UNKNOWN_ORDER:
                accepted(result)
                count += 1
    return count


async def _instrument_id(venue: VenueLink, trader: TradingSession, symbol: str, key: bytes | None) -> int:
    """Return the id that the symbol had when the key was first used."""
    retired = venue.codec.find_all(symbol)[int(venue.instruments.has(symbol)) :]
    if key is not None and retired:
        used = await asyncio.gather(*(_is_retry(trader, key, _scope_of(each)) for each in retired))
        if any(used):
            return retired[used.index(True)]
    return await venue.instruments.find(symbol)


async def _cancel(
    trader: TradingSession, command: CancelOrder | MassCancel, key: bytes | None, scope: str
) -> CommandResult:
    return await trader.run_command(PreparedBatch.cancel(body_of(command), key, scope))


async def _is_retry(trader: TradingSession, key: bytes | None, scope: str) -> bool:
    return key is not None and await trader.is_in_use(key, scope)


def _scope_of(instrument: int | None) -> str:
    return f"DELETE all {instrument}"

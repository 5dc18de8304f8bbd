"""Requests with an Idempotency-Key. The log stores a key with the checksum of its command: a retry gets the original
outcome, and a different command is rejected as `KEY_REUSED`.

A single order is sent under the key itself. For a list, the key goes to a no-op command that carries the list's digest,
so a different list is refused before any of its orders is sent; each order then has a key of its own.

Gateways that predate client order ids encoded the same request without one (the old encoding), and sent the first order
of a list under the key itself. Their keys outlive an upgrade by a day, so a rejected key is retried in that encoding.
"""

import asyncio
import functools

from seriatim.gateways.http.errors import HttpError, rejected, venue_busy
from seriatim.gateways.http.native_orders import CommandResult, Prepared, Result, accepted, reject_reason
from seriatim.gateways.http.trading_session import ResultCallback, TradingSession, future_result
from seriatim.schemas import Boolean, RejectReason, SetNumbers

KEY_LENGTH_MAX = 255
SCHEMA_VERSION_OF_KEYS = 5
"""The schema version in the header of commands that have a key, as in `engine/src/logic.rs`."""
_NO_OP_COMMAND = SetNumbers(next_in=None, restarts=Boolean.FALSE).encode()
NO_OP = _NO_OP_COMMAND[:6] + SCHEMA_VERSION_OF_KEYS.to_bytes(2, "little") + _NO_OP_COMMAND[8:]
"""A no-op command. Its header has `SCHEMA_VERSION_OF_KEYS`, which keeps its checksum stable across upgrades."""
PROBE_LIFE_S = 1e-9
"""Lifetime of a key that is only probed, so that it expires at once."""


def key_of(header: bytes | None) -> str | None:
    """Validate and decode the Idempotency-Key header, if there is one. Raises HttpError."""
    if header is None:
        return None
    if not 0 < len(header) <= KEY_LENGTH_MAX:
        raise HttpError(422, "invalid_request", f"an Idempotency-Key must have 1 to {KEY_LENGTH_MAX} characters")
    return header.decode("latin-1")


def place(trader: TradingSession, command: bytes, key: str | None, on_result: ResultCallback) -> None:
    """Send a new order, and call `on_result` with its result."""
    if key is None:
        trader.submit_with_callback(command, None, on_result)
        return

    def retry_in_old_encoding(result: Result) -> None:
        if _is_reused(result):
            trader.submit_with_callback(trader.orders.without_client_order_id(command, key), key, on_result)
        else:
            on_result(result)

    trader.submit_with_callback(command, key, retry_in_old_encoding)


async def place_all(trader: TradingSession, orders: list[Prepared], digest: bytes, key: str | None) -> list[Result]:
    """Send the orders of a request and return a result for each. Raises HttpError if none was sent."""
    if key is None:
        return await _place_each(trader, orders, [None] * len(orders))
    if len(orders) == 1:  # a list of one order is the same request as that order alone
        results = await _place_each(trader, orders, [key])
        if _is_reused(results[0]):
            raise rejected(RejectReason.KEY_REUSED)
        return results
    reservation = await trader.submit(NO_OP + b"list=" + digest, key)
    if isinstance(reservation, HttpError):
        raise venue_busy() if reservation.status == 504 else reservation
    if _is_reused(reservation):
        return await _retry_old_list(trader, orders, key)
    if reject_reason(reservation) is not None:
        return [reservation] * len(orders)
    return await _place_each(trader, orders, [_key_in_list(key, index) for index in range(len(orders))])


async def change(
    trader: TradingSession, command: object, key: str | None, request: str, *, is_cancel: bool
) -> CommandResult:
    """Send a cancel or a replace. The key is scoped to this `request`, because clients reuse an order's key for later
    requests about it. Raises HttpError.
    """
    result = await trader.submit(command, None if key is None else f"{key}\0{request}")
    if is_cancel and reject_reason(result) is RejectReason.TOO_MANY_KEYS:  # no limit may keep a client from cancelling
        result = await trader.submit(command)
    return accepted(result)


async def _place_each(trader: TradingSession, orders: list[Prepared], keys: list[str] | list[None]) -> list[Result]:
    pending = [
        order if isinstance(order, HttpError) else future_result(functools.partial(place, trader, order, key))
        for order, key in zip(orders, keys, strict=True)
    ]
    return [result if isinstance(result, HttpError) else await result for result in pending]


async def _retry_old_list(trader: TradingSession, orders: list[Prepared], key: str) -> list[Result]:
    """Return the original results of a list that was sent in the old encoding. Orders are sent only under keys that are
    already in use, so nothing new is executed. Raises HttpError if the key belongs to another request.
    """
    first, *others = orders
    if isinstance(first, HttpError):
        raise rejected(RejectReason.KEY_REUSED)
    results = [await _retry_old_order(trader, first, key)]
    keys = [_key_in_list(key, index) for index in range(1, len(orders) + 1)]  # one more, to notice a longer list
    probes = await asyncio.gather(*(trader.submit(NO_OP, probe_key, PROBE_LIFE_S) for probe_key in keys))
    if any(isinstance(probe, HttpError) for probe in probes):
        raise venue_busy()
    if [_is_reused(probe) for probe in probes] != [*(isinstance(order, bytes) for order in others), False]:
        raise rejected(RejectReason.KEY_REUSED)
    retries = map(functools.partial(_retry_old_order, trader), others, keys)
    return results + await asyncio.gather(*retries)


async def _retry_old_order(trader: TradingSession, order: Prepared, key: str) -> Result:
    if isinstance(order, HttpError):
        return order
    result = await trader.submit(trader.orders.without_client_order_id(order, key), key)
    if isinstance(result, HttpError):
        raise result
    if _is_reused(result):
        raise rejected(RejectReason.KEY_REUSED)
    return result


def _key_in_list(key: str, index: int) -> str:
    """Derive the key of one order. A header cannot contain NUL, so this collides with no request's key."""
    return f"{key}\0{index}"


def _is_reused(result: Result) -> bool:
    reason = reject_reason(result)  # test for None first: the enum is slow to look up
    return reason is not None and reason is RejectReason.KEY_REUSED

"""Requests with an Idempotency-Key. The log stores a key with the checksum of its command: a retry gets the original
outcome, and a different command is rejected as `KEY_REUSED`.

A single order is sent under the key itself. For a list, the key goes to a no-op command that carries the list's digest,
so a different list is refused before any of its orders is sent; each order then has a key of its own,
which also stores its refusal. A single order that the gateway refuses leaves its key free for the corrected order.

Gateways that predate client order ids encoded the same request without one (the old encoding), and sent the first order
of a list under the key itself. Their keys outlive an upgrade by a day, so a rejected key is retried in that encoding.
"""

import asyncio
from collections.abc import Callable

from seriatim.gateways.http.errors import HttpError, rejected
from seriatim.gateways.http.key_probe import (
    NO_OP,
    command_of,
    is_in_use,
    is_reused,
    no_op_failure,
    original_result,
    result_of,
)
from seriatim.gateways.http.native_orders import Prepared, Result, reject_reason
from seriatim.gateways.http.trading_session import TradingSession
from seriatim.schemas import RejectReason

KEY_LENGTH_MAX = 255


def key_of(header: bytes | None) -> str | None:
    """Validate and decode the Idempotency-Key header, if there is one. Raises HttpError."""
    if header is None:
        return None
    if not 0 < len(header) <= KEY_LENGTH_MAX:
        raise HttpError(422, "invalid_request", f"an Idempotency-Key must have 1 to {KEY_LENGTH_MAX} characters")
    return header.decode("latin-1")


def was_valid(trader: TradingSession, body: bytes, key: str | None) -> bool:
    """Return True if a single order may be the retry of one that was sent."""
    return key is not None and any(isinstance(each, bytes) for each in trader.orders.variants(body, key)[0])


async def place_all(
    trader: TradingSession, body: bytes, orders: list[Prepared], digest: bytes, key: str | None
) -> list[Result]:
    """Send the orders of a request and return a result for each. Raises HttpError if none was sent."""
    if key is None:
        pending = [order if isinstance(order, HttpError) else trader.submit(order) for order in orders]
        return [result if isinstance(result, HttpError) else await result for result in pending]
    if len(orders) == 1:  # a list of one order is the same request as that order alone
        if isinstance(first := orders[0], HttpError) and not (
            was_valid(trader, body, key) and await is_in_use(trader.submit, key)
        ):
            return [first]
        return _unless_reused(await _place_each(trader, body, orders, key, [key]))
    reservation = await trader.submit(NO_OP + b"list=" + digest, key)
    if isinstance(reservation, HttpError):
        raise no_op_failure(reservation)
    if is_reused(reservation):
        return await _retry_old_list(trader, trader.orders.variants(body, key), key)
    if reject_reason(reservation) is not None:
        return [reservation] * len(orders)
    return await _place_each(trader, body, orders, key, [_key_in_list(key, index) for index in range(len(orders))])


def scoped(key: str | None, request: str) -> str | None:
    """Scope the key of a change or a cancel to its request. Clients reuse an order's key for requests about it."""
    return None if key is None else f"{key}\0{request}"


async def replace(
    trader: TradingSession, command: bytes, key: str | None, variants: Callable[[], list[bytes]]
) -> Result:
    """Send a replace. `variants` returns the commands that the same request has meant before."""
    result = await trader.submit(command, key)
    for variant in variants() if is_reused(result) else ():
        if not is_reused(result := await trader.submit(variant, key)):
            break
    return result


async def cancel(trader: TradingSession, command: object, key: str | None) -> Result:
    """Send a cancel."""
    result = await trader.submit(command, key)
    if reject_reason(result) is RejectReason.TOO_MANY_KEYS:  # no limit may keep a client from cancelling
        result = await trader.submit(command)
    return result


async def _place_each(
    trader: TradingSession, body: bytes, orders: list[Prepared], key: str, order_keys: list[str]
) -> list[Result]:
    pending = list(map(trader.submit, map(command_of, orders), order_keys))
    results = [result_of(order, await result) for order, result in zip(orders, pending, strict=True)]
    if reused := [index for index, result in enumerate(results) if is_reused(result)]:
        variants = trader.orders.variants(body, key)
        searches = (original_result(trader.submit, variants[index], order_keys[index]) for index in reused)
        for index, result in zip(reused, await asyncio.gather(*searches), strict=True):
            results[index] = result
    return results


async def _retry_old_list(trader: TradingSession, orders: list[list[Prepared]], key: str) -> list[Result]:
    """Return the original results of a list that was sent in the old encoding, given the variants of its orders. They
    are sent only under keys that are already in use, so nothing new is executed. Raises HttpError if the key belongs to
    another request.
    """
    keys = [key, *(_key_in_list(key, index) for index in range(1, len(orders)))]
    first = await _retry_old_order(trader, orders[0], key)
    if await is_in_use(trader.submit, _key_in_list(key, len(orders))):  # the original is longer
        raise rejected(RejectReason.KEY_REUSED)
    others = (_retry_old_order(trader, *order) for order in zip(orders[1:], keys[1:], strict=True))
    return [first, *await asyncio.gather(*others)]


async def _retry_old_order(trader: TradingSession, variants: list[Prepared], key: str) -> Result:
    if await is_in_use(trader.submit, key):
        for command in (each for each in variants if isinstance(each, bytes)):
            result = await trader.submit(trader.orders.without_client_order_id(command, key), key)
            if isinstance(result, HttpError):
                raise result
            if not is_reused(result):
                return result
    # The last variant, an unknown symbol, would let any order pass for a refused one.
    elif refusals := [each for each in variants[:-1] or variants if isinstance(each, HttpError)]:
        return refusals[0]
    raise rejected(RejectReason.KEY_REUSED)


def _unless_reused(results: list[Result]) -> list[Result]:
    if isinstance(error := results[0], HttpError) and error.code == "key_reused":
        raise error
    return results


def _key_in_list(key: str, index: int) -> str:
    """Derive the key of one order. A header cannot contain NUL, so this collides with no request's key."""
    return f"{key}\0{index}"

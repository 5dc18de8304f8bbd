"""Searches for the command that the log has under an idempotency key.

The log compares bytes, but the bytes of a request depend on its time: on the id, tick size and lot size behind its
symbol, and on the gateway's release. So a request whose key is in use is sent again in each of its variants. The one
that matches gets the original outcome, and the others get `KEY_REUSED`.
"""

import asyncio
import hashlib
from collections.abc import Callable

from seriatim._core.http_orders import no_op
from seriatim.gateways.http.errors import HttpError, rejected, venue_busy
from seriatim.gateways.http.native_orders import OrderTracker, Prepared, Result, reject_reason
from seriatim.schemas import RejectReason

NO_OP = no_op()
"""A command without effect, whose checksum is stable across upgrades."""
PROBE_LIFE_S = 1e-9
"""Lifetime of a key that is only probed, so that it expires at once."""

Submit = Callable[[bytes, str, float | None], asyncio.Future[Result]]
"""Sends a command with a key and its lifetime; None for the venue's."""


def is_reused(result: Result) -> bool:
    """Return True if the command's key is in use for other bytes."""
    reason = reject_reason(result)  # test for None first: the enum is slow to look up
    return reason is not None and reason is RejectReason.KEY_REUSED


async def is_in_use(submit: Submit, key: str) -> bool:
    """Return True if the log has a command under this key. Raises HttpError."""
    if isinstance(result := await submit(NO_OP, key, PROBE_LIFE_S), HttpError):
        raise no_op_failure(result)
    return is_reused(result)


def no_op_failure(error: HttpError) -> HttpError:
    """Return the response to a request whose no-op has failed. Its outcome does not matter."""
    return venue_busy() if error.status == 504 else error


def command_of(order: Prepared) -> bytes:
    """Return an order's command, or the no-op that stands for its refusal in the log."""
    if isinstance(order, bytes):
        return order
    return NO_OP + b"refused=" + hashlib.sha256(order.message.encode()).hexdigest()[:16].encode()


def result_of(order: Prepared, result: Result) -> Result:
    """Return an order's result, given that of `command_of(order)`."""
    if isinstance(order, bytes) or is_reused(result):
        return result
    return no_op_failure(result) if isinstance(result, HttpError) else order


async def original_result(submit: Submit, variants: list[Prepared], key: str) -> Result:
    """Return the result of the variant that was sent under this key, or the error `key_reused` if none was."""
    old = [OrderTracker.without_client_order_id(each, key) for each in variants if isinstance(each, bytes)]
    for variant in variants + old:
        if not is_reused(result := await submit(command_of(variant), key, None)):
            return result_of(variant, result)
    return rejected(RejectReason.KEY_REUSED)

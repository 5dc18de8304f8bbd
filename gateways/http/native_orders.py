"""Bindings to the native order core (`src/trading`), which parses requests, tracks session events and writes
responses.
"""

from collections.abc import Iterator
from typing import NamedTuple

import numpy as np
from starlette.requests import Request

from seriatim._core import http_orders as native
from seriatim.engine import EventKind
from seriatim.engine.terms import LISTING_WITH_MINIMUMS, with_layout
from seriatim.gateways.http.errors import HttpError, rejected
from seriatim.schemas import OutcomeKind, RejectReason

NUMBER_MAX = 2**64 - 1
"""The largest event number or order id."""


class CommandResult(NamedTuple):
    """The result of a command, taken from its first event."""

    number: int
    """The command number."""
    order_id: int
    cancelled: int
    """Number of orders cancelled, for a mass cancel."""
    kind: int
    outcome: int
    reason: int
    seq: int
    """For a retry, the seq of the original command."""


Result = CommandResult | HttpError


class JsonResult(NamedTuple):
    """The response to an HTTP request."""

    status: int
    body: bytes


Completion = JsonResult | Result
"""The end of a batch."""


def reject_reason(result: Result) -> RejectReason | None:
    """Return the venue's reject reason, or None if it has not rejected the command."""
    if isinstance(result, HttpError) or not result.reason:  # the common case skips the enums, which are slow to look up
        return None
    kind = result.kind
    if kind == EventKind.REJECTED or (kind == EventKind.OUTCOME and result.outcome == OutcomeKind.REJECTED):
        return RejectReason(result.reason)
    return None


def accepted(result: Result) -> CommandResult:
    """Return the result of an accepted command. Raises HttpError for any other."""
    if isinstance(result, HttpError):
        raise result
    if (reason := reject_reason(result)) is not None:
        raise rejected(reason)
    return result


class OrderCodec(native.OrderCodec):
    """The event loop's native parser and encoder."""

    def __init__(self) -> None:
        self.set_rejects({reason: rejected(reason).fields() for reason in RejectReason})

    def add(self, rows: np.ndarray) -> None:
        """Merge a recorder's rows, in any layout, into the instrument table."""
        self.update(with_layout(rows, LISTING_WITH_MINIMUMS))


class OrderTracker(native.OrderTracker):
    """An owner's orders, executions and positions."""

    def completions(self) -> Iterator[tuple[int, Completion]]:
        """Take the application's batches that have ended, each with its id."""
        for batch_id, response, problem, result in self.take_completed():
            if response is not None:
                yield batch_id, JsonResult(*response)
            elif problem is not None:
                yield batch_id, HttpError(*problem, retry_after_s=1.0 if problem[0] == 503 else 0.0)
            elif result is not None:
                yield batch_id, CommandResult(*result)


def idempotency_key(request: Request) -> bytes | None:
    """Return the Idempotency-Key header, if there is one. Raises HttpError."""
    key, problem = native.header_key([value for name, value in request.scope["headers"] if name == b"idempotency-key"])
    if problem is not None:
        raise HttpError(*problem)
    return key

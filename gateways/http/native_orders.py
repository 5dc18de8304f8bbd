"""Bindings to the native order core (`src/trading`), which parses requests, tracks session events and writes
responses.
"""

from typing import NamedTuple

import numpy as np

from seriatim._core import http_orders as native
from seriatim.engine import EventKind
from seriatim.engine.terms import LISTING_WITH_MINIMUMS, with_layout
from seriatim.gateways.http.errors import HttpError, rejected
from seriatim.schemas import OutcomeKind, RejectReason

NUMBER_MAX = 2**64 - 1
"""The largest event number or order id."""

Prepared = bytes | HttpError
"""An order's encoded command, or the error that keeps it from being sent."""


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

    def new_orders(self, body: bytes, key: bytes | None) -> tuple[bytes, list[Prepared]]:
        """Parse the body of POST /orders. Return the digest of a list (empty for a single order) and each order. An
        invalid body yields one HttpError and no digest.
        """
        digest, orders = self.parse_orders(body, key)
        return digest, list(map(_prepared, orders))

    def variants(self, body: bytes, key: str) -> list[list[Prepared]]:
        """For each order, return all that `new_orders` may have made of it at any time in the history of its symbol."""
        return [list(map(_prepared, order)) for order in self.parse_variants(body, key.encode("latin-1"))]

    def change(self, order_id: int, body: bytes | None, logic_version: int) -> bytes | None:
        """Encode the replace that the body of a PATCH requests, or the cancel if there is no body. Return None if the
        codec does not know the order's instrument yet. Raises HttpError.
        """
        if (parsed := self.parse_change(order_id, body, logic_version)) is None:
            return None
        if isinstance(command := _prepared(parsed), HttpError):
            raise command
        return command


def _prepared(parsed: bytes | tuple[int, str, str] | int) -> Prepared:
    if isinstance(parsed, bytes):
        return parsed
    return HttpError(*parsed) if isinstance(parsed, tuple) else rejected(RejectReason(parsed))

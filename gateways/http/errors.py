"""Error responses: a stable code for programs and a message for people."""

from seriatim._core import http_orders as native
from seriatim.engine.reasons import reject_text
from seriatim.errors import SeriatimError
from seriatim.schemas import RejectReason


class HttpError(SeriatimError):
    """An error response, with an HTTP `status`, a stable `code` and a `message`."""

    def __init__(self, status: int, code: str, message: str, *, retry_after_s: float = 0.0) -> None:
        super().__init__(message)
        self.status, self.code, self.message, self.retry_after_s = status, code, message, retry_after_s

    def problem(self) -> dict[str, str]:
        """Return the response body, a `schema.Problem`."""
        return {"error": self.code, "message": self.message}

    def fields(self) -> tuple[int, str, str]:
        """Return the error as a tuple for the native core."""
        return self.status, self.code, self.message


def rejected(reason: RejectReason) -> HttpError:
    """Return the error for a command that the venue has rejected."""
    if reason is RejectReason.UNKNOWN_ORDER:  # the venue's own text refers to sessions and their client order ids
        return HttpError(
            404, "unknown_order", "you have no live order with this id; GET /orders lists your live orders"
        )
    if reason is RejectReason.INSUFFICIENT_FUNDS:  # the venue's own text also covers transfers
        message = "insufficient funds in this account: a sell needs its quantity, a buy its value and the highest fee"
        return HttpError(409, "insufficient_funds", message)
    return HttpError(422 if reason is RejectReason.KEY_REUSED else 409, reason.name.lower(), reject_text(reason))


def key_revoked() -> HttpError:
    """Return the error for a key that was valid until recently."""
    return HttpError(*native.key_revoked())


def venue_unreachable() -> HttpError:
    """Return the error for a request while no node is reachable."""
    return HttpError(503, "venue_away", "the venue cannot be reached; nothing was done, try again", retry_after_s=1.0)


def client_hung_up() -> HttpError:
    """Return the error for a request that is not begun, because its client seems to have left."""
    message = "nothing was done, because the client has closed its side; keep it open until the response"
    return HttpError(503, "venue_away", message, retry_after_s=1.0)


def recorder_too_old() -> HttpError:
    """Return the error for a read that a recorder of an earlier release cannot serve."""
    message = "the venue's recorder is too old for this request; try again when the operator has upgraded it"
    return HttpError(503, "venue_away", message, retry_after_s=1.0)


def symbol_unverified() -> HttpError:
    """Return the error for an unknown symbol that may have been listed since a recorder last responded."""
    return HttpError(*native.symbol_unverified(), retry_after_s=1.0)


def venue_busy() -> HttpError:
    """Return the error for a request while the venue is overloaded."""
    return HttpError(*native.venue_busy(), retry_after_s=1.0)


def history_changed(advice: str) -> HttpError:
    """Return the error for a sequence number or cursor from another log, such as one lost in a restore."""
    return HttpError(
        409,
        "history_changed",
        f"this position was lost in a restore from a backup, or belongs to another venue or key. {advice}",
    )


def outcome_unknown(number: int, logon: int) -> HttpError:
    """Return the error for a command that got no response in time. `logon` is the session's epoch."""
    return HttpError(
        504,
        "outcome_unknown",
        "the venue did not respond in time, so the request may or may not have been executed. "
        f"Call GET /outcomes/{number}?logon={logon} to find out, or retry if the request had an Idempotency-Key",
    )

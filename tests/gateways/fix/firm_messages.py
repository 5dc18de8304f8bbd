"""Builds and matches the messages of a `Firm`."""

from datetime import UTC, datetime
from typing import Any

from seriatim.gateways.fix.message import Message

BUY, SELL = 1, 2


def order(cl_ord_id: str, side: int, quantity: int = 10, price: str = "50.25", **extra: Any) -> dict[int, object]:
    """A limit order for OAK, in any version of FIX. A keyword such as `_41` adds the field with that tag."""
    fields = {11: cl_ord_id, 21: 1, 55: "OAK", 54: side, 38: quantity, 40: 2, 44: price, 60: datetime.now(UTC)}
    return fields | {int(tag[1:]): value for tag, value in extra.items()}


def is_report(cl_ord_id: str, status: str) -> Any:
    """Return a predicate for an execution report with this ClOrdID (11) and OrdStatus (39)."""
    return lambda message: (message.kind, message.get(11), message.get(39)) == ("8", cl_ord_id, status)


def original_fields(report: Message) -> list[tuple[int, str]]:
    """Return the fields of a message as originally sent."""
    changed = {9: "", 10: "", 43: "", 122: "", 52: report.get(122) or report[52]}
    return [(tag, changed.get(tag, value)) for tag, value in report.fields if changed.get(tag, value)]

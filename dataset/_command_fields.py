"""A command's fields for people and for JSON. An `Amount`, which is three integers on the wire, becomes a decimal."""

from decimal import Decimal
from typing import Any

from seriatim.schemas.schema import Message


def command_fields(message: Message) -> dict[str, Any]:
    """Like `as_json`, with an amount as a string in whole assets."""
    fields = message.as_json()
    if (amount := fields.get("amount")) is not None:
        fields["amount"] = _text(**amount)
    return fields


def command_text(message: Message | bytes) -> str:
    """Like `repr`, with an amount in whole assets."""
    if (amount := getattr(message, "amount", None)) is None:
        return repr(message)
    return repr(message).replace(repr(amount), _text(**amount.as_json()))


def _text(low: int, high: int, exponent: int) -> str:
    # Not `from_units`: the journal tools must start without importing the engine.
    return format(Decimal(f"{high << 64 | low}E{exponent}"), "f")

"""Formats events as text: `Filled own={order_id=7 …} price=10050 …`."""

from dataclasses import fields, is_dataclass
from decimal import Decimal
from enum import Enum
from typing import Any

from seriatim.engine.events import Event


def event_text(event: Event) -> str:
    """Return one line with the event's class name and all fields that are not None."""
    return f"{type(event).__name__} {_fields_text(event)}"


def _fields_text(record: Any) -> str:
    values = {field.name: getattr(record, field.name) for field in fields(record)}
    return " ".join(f"{name}={_value_text(value)}" for name, value in values.items() if value is not None)


def _value_text(value: Any) -> str:
    if is_dataclass(value):
        return "{" + _fields_text(value) + "}"
    if isinstance(value, Decimal):
        return f"{value:f}"
    return value.name if isinstance(value, Enum) else str(value)

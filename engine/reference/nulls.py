"""SBE null values of command fields. Snapshots use the same one for an optional i64."""

from dataclasses import replace

from seriatim.engine.commands import (
    ALL_INSTRUMENTS,
    NO_PRICE,
    CancelOrder,
    Command,
    CommandKind,
    ConfigureSession,
    MassCancel,
    NewOrder,
    ReplaceOrder,
    SetHalt,
    SetInstrumentRules,
    SetLimits,
    SetPhase,
)
from seriatim.engine.funds_commands import SetFees

_INT64_FIELDS = "price", "stop_price", "display_quantity", "minimum_quantity", "expire_time_ns", "band_low", "band_high"
_INT64_FIELDS += "collar", "reference_price", "order_quantity_max", "order_value_max", "position_max", "grace_ns"
_INT64_FIELDS += "order_quantity_min", "order_value_min"
INT64_NULLS: dict[str, int] = dict.fromkeys(_INT64_FIELDS, NO_PRICE)
UINT32_NULLS: dict[str, int] = dict.fromkeys(
    ("instrument", "account", "messages_max", "open_orders_max"), ALL_INSTRUMENTS
)
REPLACE_NULLS: dict[str, int] = dict.fromkeys(("quantity", "account", "self_trade_group"), NO_PRICE)
REPLACE_NULLS |= dict.fromkeys(("ord_type", "time_in_force", "post_only", "self_trade_prevention"), 255)
NULLS: dict[type, dict[str, int]] = {
    NewOrder: INT64_NULLS,
    CancelOrder: UINT32_NULLS,
    ReplaceOrder: INT64_NULLS | UINT32_NULLS | REPLACE_NULLS,
    SetInstrumentRules: INT64_NULLS,
    SetLimits: INT64_NULLS | UINT32_NULLS,
    MassCancel: UINT32_NULLS,
    ConfigureSession: INT64_NULLS,
    SetPhase: UINT32_NULLS,
    SetHalt: UINT32_NULLS,
    SetFees: UINT32_NULLS,
}
"""The null value of each field that has one, by command."""


def encode_optional(value: int | None) -> int:
    """Encode an optional i64."""
    return NO_PRICE if value is None else value


def decode_optional(value: int) -> int | None:
    """Decode an optional i64."""
    return None if value == NO_PRICE else value


def without_nulls(command: Command, template: int) -> Command:
    """Return the command with None in place of each null value of this template."""
    nulls = {} if template == CommandKind.REPLACE_ORDER else NULLS.get(type(command), {})
    changed = {name: None for name, null in nulls.items() if getattr(command, name, None) == null}
    return replace(command, **changed) if changed else command

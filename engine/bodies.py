"""Encodes commands as SBE messages. Values outside the schema's enums are encoded too, for the engine to reject."""

from dataclasses import fields
from functools import lru_cache
from typing import Any

import numpy as np

from seriatim import schemas as sbe
from seriatim.engine.accounts import NameAccount, hashed_number, parse_account
from seriatim.engine.amounts import amount_parts, to_millionths
from seriatim.engine.calendar_commands import AssignCalendar, SetCalendar
from seriatim.engine.commands import (
    AmendInstrument,
    CancelOrder,
    Command,
    FundedInstrument,
    Instrument,
    NewOrder,
    ReplaceOrder,
    SetInstrumentRules,
    SetUserStatus,
)
from seriatim.engine.customers import CustomerCommand, RevokeKey
from seriatim.engine.errors import FieldOutOfRangeError
from seriatim.engine.funds_commands import Asset, SetFees, TransferCommand
from seriatim.engine.sizes import size_parts
from seriatim.engine.values import (
    U8,
    U32,
    U64,
    checked_int,
    flag,
    key_hash_bytes,
    name_bytes,
    owner_name,
    symbol_bytes,
)
from seriatim.schemas.arrays import frames

_WIRE_NAMES = {
    "quantity": "order_qty",
    "stop_price": "stop_px",
    "display_quantity": "display_qty",
    "minimum_quantity": "min_qty",
    "expire_time_ns": "expire_time",
    "time_ns": "time",
    "interval_ns": "interval",
    "grace_ns": "grace",
    "order_quantity_max": "max_order_qty",
    "order_value_max": "max_order_value",
    "order_quantity_min": "min_order_qty",
    "order_value_min": "min_order_value",
    "position_max": "max_position",
    "rate_interval_ns": "rate_interval",
    "messages_max": "max_messages",
    "open_orders_max": "max_open_orders",
    "post_only": "instructions",
    "name": "asset",
    "base": "base_asset",
    "quote": "quote_asset",
}
"""Schema field names, by command attribute, where the two differ."""
_WIRE_NAMES_BY_MESSAGE: dict[type[sbe.Message], dict[str, str]] = {
    sbe.ReduceOrder: {"quantity": "reduce_qty"},
    sbe.ReportTrade: {"price": "last_px", "quantity": "last_qty"},
    sbe.ReportExecution: {},
    sbe.SetLastPrice: {"price": "last_px", "uncross_quantity": "uncross_qty"},
}
"""Replaces `_WIRE_NAMES` for these messages."""

_FLAGS = {"post_only", "on", "engaged", "restarts"}
assert sbe.ExecInst.POST_ONLY == 1, "the only instruction, so a bool can represent the set"

_EXTENSION_VERSION = (8).to_bytes(2, "little")
"""The schema version in an extension's header. It is fixed, because the checksum of a keyed command covers it."""

_FundsCommand = Asset | NameAccount | FundedInstrument | SetFees | TransferCommand | CustomerCommand


def message_of(command: Command) -> type[sbe.Message]:
    """Return the schema message class that carries the command. Raises `TypeError` if it is not a command."""
    if not isinstance(command, Command):
        type_name = command.__name__ if isinstance(command, type) else type(command).__name__
        raise TypeError(f"expected a command from seriatim.engine, such as NewOrder(...), not {type_name}")
    match command:
        case NewOrder() | CancelOrder() | ReplaceOrder() | SetInstrumentRules() if not command.is_plain:
            return getattr(sbe, f"{type(command).__name__}Extended")
        case Instrument():
            return sbe.DefineInstrument
        case FundedInstrument():
            return sbe.DefineFundedInstrument
        case Asset():
            return sbe.DefineAsset
        case _:
            return getattr(sbe, type(command).__name__)


def template_of(command: Command) -> int:
    """Return the SBE template id of the command."""
    return message_of(command).TEMPLATE_ID


def command_body(command: Command) -> bytes:
    """Return the SBE encoding of a command, with header. Raises `FieldOutOfRangeError` if a value is out of range."""
    message = message_of(command)
    frame = frames(message, 1)
    if isinstance(command, Instrument | AmendInstrument | _FundsCommand):
        values = _funds_fields(command) if isinstance(command, _FundsCommand) else _instrument_fields(command)
        for name, value in values.items():
            frame[name] = value
        return frame.tobytes() + _name_extensions(command)
    if isinstance(command, SetUserStatus):
        frame["user"] = owner_name("user", command.user)
    if isinstance(command, SetCalendar | AssignCalendar):
        frame["calendar"] = name_bytes("calendar", command.calendar, frame["calendar"].itemsize)
    if isinstance(command, SetCalendar):
        frame["zone"] = name_bytes("zone", command.zone, frame["zone"].itemsize)
    integer_fields, wire_names = _integer_fields(message), _WIRE_NAMES_BY_MESSAGE.get(message, _WIRE_NAMES)
    for field in fields(command):
        name, value = field.name, getattr(command, field.name)
        wire_name = wire_names.get(name, name)
        if isinstance(command, ReplaceOrder) and name == "cl_ord_id" and value is None:
            value = 0  # 0 means that the order keeps its client order id
        # A plain order's message has no fields for the extended attributes, which all have their defaults.
        if wire_name in integer_fields:
            limits, has_null = integer_fields[wire_name]
            if value is not None or not has_null:
                frame[wire_name] = flag(name, value) if name in _FLAGS else checked_int(name, value, limits)
    return frame.tobytes()


def _name_extensions(command: Command) -> bytes:
    """Encode the extension of each account that a transfer gives by name."""
    extensions = b""
    for field, message in (("account", sbe.AccountName), ("to_account", sbe.ToAccountName)):
        text = getattr(command, field, 0)
        if isinstance(text, str) and isinstance(name := parse_account(field, text), bytes):
            encoded = message(name_digest=name).encode()
            extensions += encoded[:6] + _EXTENSION_VERSION + encoded[8:]
    return extensions


@lru_cache(maxsize=64)
def _integer_fields(message: type[sbe.Message]) -> dict[str, tuple[tuple[int, int], bool]]:
    """Return the range of each integer field of the message and whether it is nullable, by name."""
    integer_fields = {}
    for field in message._fields:
        dtype = field.wire.dtype()
        if dtype.kind in "iu" and not dtype.shape:
            limits = np.iinfo(dtype)
            integer_fields[field.name] = (int(limits.min), int(limits.max)), field.null is not None
    return integer_fields


def _instrument_fields(terms: Instrument | AmendInstrument) -> dict[str, Any]:
    if isinstance(terms, AmendInstrument):
        new = _instrument_fields(terms.successor)
        return {**new, "successor": new["instrument"], "instrument": checked_int("instrument", terms.instrument, U32)}
    sizes = {name: size_parts(name, getattr(terms, name)) for name in ("tick_size", "lot_size")}
    return {"instrument": checked_int("id", terms.id, U32), "symbol": symbol_bytes(terms.symbol), **sizes}


def _funds_fields(command: _FundsCommand) -> dict[str, Any]:
    values = {field.name: getattr(command, field.name) for field in fields(command)}
    encoded: dict[str, Any] = {}
    match command:
        case FundedInstrument():
            if not isinstance(command.terms, Instrument):
                raise FieldOutOfRangeError("terms", command.terms, "an Instrument")
            encoded = _instrument_fields(values.pop("terms"))
        case RevokeKey(key_hash=None):
            del values["key_hash"]
        case NameAccount():
            if not isinstance(digest := parse_account("name", values.pop("name")), bytes):
                raise FieldOutOfRangeError("name", command.name, "a name, and not an account's number")
            encoded = {"name_digest": np.frombuffer(digest, np.uint8)}
        case SetFees():
            values = {name: value for name, value in values.items() if value is not None}
            encoded = {"has_owner": command.owner is not None}
    return encoded | {_WIRE_NAMES.get(name, name): _funds_field(name, value) for name, value in values.items()}


def _funds_field(name: str, value: Any) -> Any:  # noqa: PLR0911  one arm for each type of field
    if name in ("account", "to_account") and isinstance(value, str):
        value = hashed_number(parse_account(name, value))
    match name:
        case "name" | "asset" | "base" | "quote" | "source":
            return name_bytes(name, value, 16)
        case "owner" | "to_owner" | "customer" | "alias":
            return owner_name(name, value)
        case "maker_fee" | "taker_fee" | "fee_cap":
            return to_millionths(name, value)
        case "amount":
            mantissa, exponent = amount_parts(name, value)
            return mantissa % 2**64, mantissa >> 64, exponent
        case "key_hash" | "secret":
            return np.frombuffer(value if name == "secret" else key_hash_bytes(value), np.uint8)
        case "paid" | "read_only" | "listed":
            return flag(name, value)
        case _:
            limits = {"decimals": U8, "action": U8, "number": U64, "withdrawal": U64, "gateway": U64}.get(name, U32)
            return checked_int("customer action" if name == "action" else name, value, limits)

"""Decodes SBE bytes to commands, independently of the generated codecs."""

import struct
from collections.abc import Callable
from decimal import Decimal
from typing import Any

from seriatim.engine.accounts import NameAccount
from seriatim.engine.calendar_commands import AssignCalendar, DraftCalendarOffset, DraftCalendarPhase, SetCalendar
from seriatim.engine.commands import (
    AmendInstrument,
    BustTrade,
    CancelOrder,
    ClearSchedule,
    Command,
    ConfigureSession,
    DelistInstrument,
    FundedInstrument,
    MassCancel,
    NewOrder,
    ReduceOrder,
    ReplaceOrder,
    ReportAggressor,
    ReportExecution,
    ReportTrade,
    SchedulePhase,
    SetHalt,
    SetInstrumentRules,
    SetKillSwitch,
    SetLastPrice,
    SetLimits,
    SetPhase,
    SetPosition,
    SetUserStatus,
)
from seriatim.engine.customers import IssueKey, ListClient, RevokeKey, SetCustomerStatus
from seriatim.engine.funds_commands import Asset, Deposit, SetFees, SettleWithdrawal, Transfer, Withdraw
from seriatim.engine.reference.nulls import decode_optional, without_nulls
from seriatim.engine.state.rejection import check
from seriatim.engine.state.timetable import name_of
from seriatim.engine.state.validation import instrument
from seriatim.schemas import RejectReason

SCHEMA_ID = 5301
NEW_ORDER = 10
MASS_CANCEL = 14
EXTENDED = 15
CONFIGURE_SESSION = 16
DEFINE_INSTRUMENT = 60
REPLACE_EXTENDED = 111
# `struct` layouts by template id, from logic versions 1, 3, 4 and 7 to 9 on. `BUILDERS` shows each id's command.
LAYOUTS_FROM_V1 = {
    NEW_ORDER: "<QqqIIBBB",
    11: "<Q",
    12: "<Qq",
    13: "<QQqq",
    MASS_CANCEL: "<IB",
    DEFINE_INSTRUMENT: "<I16sqbqb",
}
LAYOUTS_FROM_V3 = LAYOUTS_FROM_V1 | {
    EXTENDED: "<QqqqqqqIIIBBBBB",
    CONFIGURE_SESSION: "<B",
    61: "<Iqqqqqq",
    62: "<IB",
    63: "<IqqB",
    64: "<I",
    65: "<Q",
    66: "<BIqqqqIIB",
    67: "<BIIq",
    68: "<BIB",
}
LAYOUTS_FROM_V4 = LAYOUTS_FROM_V3 | {69: "<IB"}
LAYOUTS_FROM_V7 = LAYOUTS_FROM_V4 | {
    110: "<QQIB",
    REPLACE_EXTENDED: "<QQQqqqqqqqIBBBBB",
    112: "<16sIB",
    117: "<II16sqbqb",
    118: "<I",
}
LAYOUTS_FROM_V7 |= {130: "<Ii", 131: "<IBIB", 132: "<16s48sI", 133: "<I16s"}
LAYOUTS_FROM_V8 = LAYOUTS_FROM_V7 | {141: "<qqIBBb", 142: "<Qq"}
LAYOUTS_FROM_V8 |= {
    160: "<16sB",
    161: "<I16sqbqb16s16siii",
    162: "<Iii16sB",
    163: "<16sQ16s16sIQqb",
    164: "<16sQ16s16sIQqb",
    165: "<16sQQB",
    166: "<16sQ16s16s16sIIQqb",
}
LAYOUTS_FROM_V9 = LAYOUTS_FROM_V8 | {143: "<qqI", 144: "<QqqIBB"}
LAYOUTS_FROM_V9 |= {170: "<16sB", 171: "<16s32sIIB", 172: "<16s32s", 173: "<16s16s16sQB"}
LAYOUTS_FROM_V9 |= {180: "<Iqqqqqqqq", 188: "<16s32s"}


def rules(instrument_id: int, *values: int) -> SetInstrumentRules:
    """Build a `SetInstrumentRules` from its message fields."""
    names = "band_low", "band_high", "collar", "reference_price", "order_quantity_max", "order_value_max"
    names += "order_quantity_min", "order_value_min"  # only in the extended message
    return SetInstrumentRules(instrument=instrument_id, **dict(zip(names, values, strict=False)))


def new_order(*fields: Any) -> NewOrder:
    """Build a plain order from its message fields."""
    cl_ord_id, price, quantity, instrument_id, account, side, ord_type, time_in_force = fields
    return NewOrder(cl_ord_id, instrument_id, side, quantity, decode_optional(price), ord_type, time_in_force, account)


def new_order_extended(*fields: Any) -> NewOrder:
    """Build an extended order. Unknown instruction bits are kept in `post_only`, so that the order is rejected."""
    cl_ord_id, price, stop, quantity, display, minimum, expire = fields[:7]
    price, stop, display, minimum, expire = map(decode_optional, (price, stop, display, minimum, expire))
    instrument_id, account, group, side, ord_type, time_in_force, instructions, prevention = fields[7:]
    return NewOrder(
        cl_ord_id,
        instrument_id,
        side,
        quantity,
        price,
        ord_type,
        time_in_force,
        account,
        stop_price=stop,
        display_quantity=display,
        minimum_quantity=minimum,
        expire_time_ns=expire,
        self_trade_group=group,
        post_only=instructions,
        self_trade_prevention=prevention,
    )


def cancel_extended(order_id: int, orig_cl_ord_id: int, instrument_id: int, side: Any) -> CancelOrder:
    """Build a cancel that identifies its order by either id."""
    return CancelOrder(orig_cl_ord_id, order_id=order_id, instrument=instrument_id, side=side)


def replace_extended(order_id: int, orig_cl_ord_id: int, cl_ord_id: int, *values: Any) -> ReplaceOrder:
    """Build a replace that identifies its order by either id and has expected terms."""
    names = "price", "stop_price", "quantity", "display_quantity", "expire_time_ns", "account", "self_trade_group"
    names += "instrument", "side", "ord_type", "time_in_force", "post_only", "self_trade_prevention"
    return ReplaceOrder(cl_ord_id or None, orig_cl_ord_id, order_id=order_id, **dict(zip(names, values, strict=True)))


def funded_instrument(*fields: Any) -> FundedInstrument:
    """Build a `FundedInstrument` from its message fields."""
    base, quote, *rates = fields[6:]
    return FundedInstrument(instrument(*fields[:6]), name_of(base), name_of(quote), *(f"{rate}E-6" for rate in rates))


def set_fees(instrument_id: int, maker: int, taker: int, owner: bytes, has_owner: int) -> SetFees:
    """Build a `SetFees` from its message fields."""
    maker_fee, taker_fee = (None if rate == -(2**31) else f"{rate}E-6" for rate in (maker, taker))
    return SetFees(maker_fee, taker_fee, instrument_id, name_of(owner) if boolean(has_owner) else None)


def transfer_arguments(source: bytes, number: int, *fields: Any) -> list[Any]:
    """Convert the fields of a deposit, withdrawal or transfer to its command's arguments."""
    *wallets, low, high, exponent = fields
    names = [name_of(field) for field in wallets if isinstance(field, bytes)]
    return [name_of(source), number, *names, Decimal(f"{high * 2**64 + low}E{exponent}"), *wallets[len(names) :]]


def issue_key(customer: bytes, key_hash: bytes, requests: int, orders: int, read_only: int) -> IssueKey:
    """Build an `IssueKey` from its message fields."""
    rates = {"requests_per_second": requests, "orders_per_second": orders}
    return IssueKey(name_of(customer), key_hash.hex(), read_only=boolean(read_only), **rates)


def boolean(value: int) -> bool:
    """Convert a flag, or reject the command."""
    check(value in (0, 1), RejectReason.MALFORMED)
    return bool(value)


BUILDERS: dict[int, Callable[..., Command]] = {
    NEW_ORDER: new_order,
    11: CancelOrder,
    12: ReduceOrder,
    13: ReplaceOrder,
    MASS_CANCEL: MassCancel,
    EXTENDED: new_order_extended,
    CONFIGURE_SESSION: ConfigureSession,
    DEFINE_INSTRUMENT: instrument,
    61: rules,
    180: rules,
    62: lambda instrument_id, phase: SetPhase(phase, instrument_id),
    63: lambda instrument_id, time_ns, interval_ns, phase: SchedulePhase(instrument_id, phase, time_ns, interval_ns),
    64: ClearSchedule,
    65: BustTrade,
    66: SetLimits,
    67: SetPosition,
    188: lambda owner, digest: NameAccount(name_of(owner), digest.hex()),
    68: SetKillSwitch,
    69: SetHalt,
    110: cancel_extended,
    REPLACE_EXTENDED: replace_extended,
    112: lambda user, session, action: SetUserStatus(action, user.rstrip(b"\0").decode("latin-1"), session),
    170: lambda customer, action: SetCustomerStatus(action, name_of(customer)),
    171: issue_key,
    172: lambda customer, key_hash: RevokeKey(name_of(customer), key_hash.hex() if any(key_hash) else None),
    173: lambda alias, owner, secret, by, on: ListClient(name_of(alias), name_of(owner), secret, by, boolean(on)),
    130: DraftCalendarOffset,
    131: DraftCalendarPhase,
    132: lambda calendar, zone, entries: SetCalendar(name_of(calendar), name_of(zone), entries),
    133: lambda instrument_id, calendar: AssignCalendar(instrument_id, name_of(calendar)),
    117: lambda instrument_id, *terms: AmendInstrument(instrument_id, instrument(*terms)),
    118: DelistInstrument,
    141: lambda price, lots, book, side, kind, offset: ReportTrade(book, price, lots, kind, side, offset),
    142: ReportExecution,
    143: lambda price, lots, book: SetLastPrice(book, price, lots),
    144: lambda order, price, lots, book, side, prevention: ReportAggressor(order, book, side, lots, price, prevention),
    160: lambda name, decimals: Asset(name_of(name), decimals),
    161: funded_instrument,
    162: set_fees,
    163: lambda *fields: Deposit(*transfer_arguments(*fields)),
    164: lambda *fields: Withdraw(*transfer_arguments(*fields)),
    165: lambda source, number, withdrawal, paid: SettleWithdrawal(name_of(source), number, withdrawal, boolean(paid)),
    166: lambda *fields: Transfer(*transfer_arguments(*fields)),
}
"""By template id: builds the command from the message's fields, in wire order."""


def layouts(logic_version: int) -> dict[int, str]:
    """Return the layouts of the commands of this logic version, by template id."""
    if logic_version < 3:
        return LAYOUTS_FROM_V1
    if logic_version < 4:
        return LAYOUTS_FROM_V3
    if logic_version < 7:
        return LAYOUTS_FROM_V4
    return {7: LAYOUTS_FROM_V7, 8: LAYOUTS_FROM_V8}.get(logic_version, LAYOUTS_FROM_V9)


def decode(body: bytes, logic_version: int = 4) -> Command:
    """Decode an SBE message to a command. Raises `Rejection` if it is not one."""
    check(len(body) >= 8, RejectReason.MALFORMED)
    block_length, template, schema, _version = struct.unpack_from("<HHHH", body)
    check(schema == SCHEMA_ID, RejectReason.MALFORMED)
    known = layouts(logic_version)
    check(template in known, RejectReason.UNKNOWN_COMMAND)
    layout = known[template]
    check(struct.calcsize(layout) <= block_length <= len(body) - 8, RejectReason.MALFORMED)
    if template == MASS_CANCEL and block_length >= 9:
        layout = "<IBI"  # with the optional account
    if template == CONFIGURE_SESSION and block_length >= 9:
        layout = "<Bq"  # with the optional grace period
    command = BUILDERS[template](*struct.unpack_from(layout, body, 8))
    return command if isinstance(command, NewOrder) else without_nulls(command, template)

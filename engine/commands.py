"""Engine commands: one class per command, and the `COMMAND` dtype for batches of plain orders.

Prices are in ticks, quantities in lots. Any value that fits its field can be sent; the engine responds to an invalid
one with a `Rejected` event. Command kinds and enum values are those of the SBE schema, which uses FIX values where they
exist.
"""

import struct
from dataclasses import KW_ONLY, dataclass, fields
from decimal import Decimal
from enum import IntEnum
from operator import attrgetter
from typing import SupportsIndex

import numpy as np
from numpy.typing import NDArray

from seriatim._common.fast_init import fast_init
from seriatim._common.pickles import loads_older_pickles
from seriatim.engine.accounts import NameAccount
from seriatim.engine.amounts import DecimalLike, exact_decimal
from seriatim.engine.calendar_commands import CalendarCommand
from seriatim.engine.customers import CustomerCommand
from seriatim.engine.decimals import amount_of, count_of
from seriatim.engine.funds_commands import Asset, SetFees, TransferCommand, set_fields
from seriatim.engine.values import I64, U8, U32, U64, checked_int
from seriatim.schemas import (
    CancelOn,
    OptionalSide,
    OrdType,
    RiskScope,
    SelfTradePrevention,
    Side,
    TimeInForce,
    TradeKind,
    TradingPhase,
    UserAction,
)

NO_PRICE = -(2**63)
"""Price of a row whose order has no price."""
ALL_INSTRUMENTS = 2**32 - 1
"""Instrument of a mass cancel row that applies to all instruments."""


class CommandKind(IntEnum):
    """Template ids of the commands that fit a row."""

    NEW_ORDER = 10
    CANCEL_ORDER = 11
    REDUCE_ORDER = 12
    REPLACE_ORDER = 13
    MASS_CANCEL = 14


COMMAND = np.dtype(
    [
        ("kind", "u1"),
        ("side", "u1"),
        ("ord_type", "u1"),
        ("time_in_force", "u1"),
        ("instrument", "<u4"),
        ("account", "<u4"),
        ("session", "<u4"),
        ("cl_ord_id", "<u8"),
        ("orig_cl_ord_id", "<u8"),
        ("price", "<i8"),
        ("quantity", "<i8"),
    ]
)
"""Command row, 48 bytes. `kind` determines which fields apply; see the command classes. `price` is `NO_PRICE` for a
market order. A row holds only plain orders, cancels and replaces, and mass cancels for all accounts.
"""

_ROW = struct.Struct("<4B3I2Q2q")
_LIMITS = {"|u1": U8, "<u4": U32, "<u8": U64, "<i8": I64}
_FIELD_LIMITS = {name: _LIMITS[COMMAND[name].str] for name in COMMAND.names or ()}
_EMPTY = dict.fromkeys(_FIELD_LIMITS, 0)
_NEVER = CancelOn(0)
_NEW_ORDER, _NO_PREVENTION, _ANY_SIDE = (
    int(CommandKind.NEW_ORDER),
    int(SelfTradePrevention.NONE),
    int(OptionalSide.BOTH),
)


@fast_init
@dataclass(frozen=True, slots=True)
class NewOrder:
    """FIX NewOrderSingle (D). A limit order has a price and a market order has none. The unfilled remainder of a
    market, IOC or FOK order is cancelled.

    `stop_price` is the trigger of a stop order, `display_quantity` the peak of an iceberg, and `minimum_quantity` must
    trade on entry. A GTD order expires when the log's time reaches `expire_time_ns`. A `post_only` order is rejected if
    it would trade on entry. Self-trade prevention applies within `self_trade_group` if that is not 0, otherwise within
    `account` if that is not 0, otherwise within the session.
    """

    cl_ord_id: int
    instrument: int
    side: Side
    quantity: int
    price: int | None = None
    ord_type: OrdType = OrdType.LIMIT
    time_in_force: TimeInForce = TimeInForce.GOOD_TILL_CANCEL
    account: int = 0
    stop_price: int | None = None
    display_quantity: int | None = None
    minimum_quantity: int | None = None
    expire_time_ns: int | None = None
    self_trade_group: int = 0
    post_only: bool = False
    self_trade_prevention: SelfTradePrevention = SelfTradePrevention.NONE

    @property
    def is_plain(self) -> bool:
        """True if every attribute after `account` has its default, so that the short message or a row can carry it."""
        # Compare explicitly: invalid falsy values such as "" must reach the extended encoder, which refuses them.
        return (
            self.stop_price is None
            and self.display_quantity is None
            and self.minimum_quantity is None
            and self.expire_time_ns is None
            and self.self_trade_group == 0
            and self.post_only == False  # noqa: E712  also matches numpy's False
            and self.self_trade_prevention == _NO_PREVENTION
        )


@loads_older_pickles
@fast_init
@dataclass(frozen=True, slots=True)
class CancelOrder:
    """FIX OrderCancelRequest (F): cancels one of the session's live orders.

    The order is identified by `order_id`, the engine's id, or by `orig_cl_ord_id`, the client's. The command is
    rejected unless the order matches every field that is given.
    """

    orig_cl_ord_id: int = 0
    _: KW_ONLY
    order_id: int = 0
    instrument: int | None = None
    side: OptionalSide | Side = OptionalSide.BOTH

    @property
    def is_plain(self) -> bool:
        """True if the command needs no extended message, and so fits a `COMMAND` row."""
        return self.order_id == 0 and self.instrument is None and self.side == _ANY_SIDE


@fast_init
@dataclass(frozen=True, slots=True)
class ReduceOrder:
    """Reduces a live order by `quantity` lots, keeping its priority. Reducing by the whole remainder or more cancels
    it.
    """

    orig_cl_ord_id: int
    quantity: int


@loads_older_pickles
@fast_init
@dataclass(frozen=True, slots=True)
class ReplaceOrder:
    """FIX OrderCancelReplaceRequest (G): sets a new price and total quantity, including the filled quantity. Priority
    is kept only if the price is unchanged and the quantity does not increase.

    The order is identified as in `CancelOrder`. Without `cl_ord_id` it keeps its id. In that case, or with any
    keyword-only field, `price` and `quantity` may be omitted too. The new price of a `Stop` order is its stop price,
    given as either `price` or `stop_price`. A replace changes nothing else: every other field that is given must match
    the order, where 0 stands for an absent attribute.
    """

    cl_ord_id: int | None = None
    orig_cl_ord_id: int = 0
    price: int | None = None
    quantity: int | None = None
    _: KW_ONLY
    order_id: int = 0
    instrument: int | None = None
    side: OptionalSide | Side = OptionalSide.BOTH
    ord_type: OrdType | None = None
    time_in_force: TimeInForce | None = None
    account: int | None = None
    stop_price: int | None = None
    display_quantity: int | None = None
    expire_time_ns: int | None = None
    self_trade_group: int | None = None
    post_only: bool | None = None
    self_trade_prevention: SelfTradePrevention | None = None

    @property
    def is_plain(self) -> bool:
        """True if the command needs no extended message, and so fits a `COMMAND` row."""
        return self.cl_ord_id is not None and _keyword_fields(self) == _KEYWORD_DEFAULTS


_keyword_fields = attrgetter(*(field.name for field in fields(ReplaceOrder) if field.kw_only))
_KEYWORD_DEFAULTS = _keyword_fields(ReplaceOrder())


@dataclass(frozen=True, slots=True)
class MassCancel:
    """FIX OrderMassCancelRequest (q): cancels the session's own orders, oldest first. An `instrument` or `account` of
    None means all.
    """

    instrument: int | None = None
    side: OptionalSide | Side = OptionalSide.BOTH
    account: int | None = None


@loads_older_pickles
@dataclass(frozen=True, slots=True)
class ConfigureSession:
    """Configures cancel-on-disconnect and cancel-on-logoff for the sending session. With `grace_ns`, orders survive a
    lost connection for that long, and are not cancelled if a client logs on to the session in time.
    `CancelOn.KEEP_GOOD_TILL` exempts GoodTillCancel and GoodTillDate orders.
    """

    cancel_on: CancelOn = _NEVER
    grace_ns: int | None = None


@dataclass(frozen=True, slots=True)
class DropCopy:
    """Subscribes to or unsubscribes from copies of another session's events. The sequencer handles this command; a
    standalone engine rejects it.
    """

    session: int
    on: bool = True


@dataclass(frozen=True, slots=True)
class SetNumbers:
    """Sets the sequence numbers that the venue stores for a gateway. `next_in` is the number that the gateway expects
    next from its client; None leaves it unchanged. With `restarts`, the response is the first event of a new outbound
    sequence, and `Client.counts_from` holds its event number from the next logon on. The sequencer handles this
    command; a standalone engine rejects it.
    """

    next_in: int | None = None
    restarts: bool = False


@dataclass(frozen=True, slots=True)
class Instrument:
    """Defines an instrument. `symbol` has 1 to 16 graphic ASCII characters; the sizes are the values of one tick and
    one lot.

    Repeating a definition with equal terms is accepted, and 0.010 equals 0.01. Different terms for the same id are
    rejected, as is a symbol that another instrument has.
    """

    id: int
    symbol: str
    tick_size: Decimal
    lot_size: Decimal

    def to_ticks(self, price: Decimal | str | int) -> int:
        """Convert a price to ticks. Raises `FieldOutOfRangeError` for a float or if rounding is needed."""
        return count_of("price", price, "tick_size", self.tick_size)

    def to_lots(self, quantity: Decimal | str | int) -> int:
        """Convert a quantity to lots. Raises `FieldOutOfRangeError` for a float or if rounding is needed."""
        return count_of("quantity", quantity, "lot_size", self.lot_size)

    def to_price(self, ticks: SupportsIndex) -> Decimal:
        """Convert ticks to the exact price. Raises `FieldOutOfRangeError` for `NO_PRICE` or a non-integer."""
        return amount_of("ticks", ticks, "tick_size", self.tick_size)

    def to_quantity(self, lots: SupportsIndex) -> Decimal:
        """Convert lots to the exact quantity. Raises `FieldOutOfRangeError` for a non-integer."""
        return amount_of("lots", lots, "lot_size", self.lot_size)


@dataclass(frozen=True, slots=True, init=False)
class FundedInstrument:
    """Defines an instrument whose orders need funds, and whose trades exchange the asset `base` for `quote`. It can
    also fund an existing instrument, or change its cap, while that has no live orders.

    The rates are as in `SetFees`. `fee_cap` is the highest rate that anyone can be charged, which every buy order
    holds; by default it is the higher of the two rates.
    """

    terms: Instrument
    base: str
    quote: str
    maker_fee: Decimal
    taker_fee: Decimal
    fee_cap: Decimal

    def __init__(  # noqa: PLR0917  one for each field
        self,
        terms: Instrument,
        base: str,
        quote: str,
        maker_fee: DecimalLike = 0,
        taker_fee: DecimalLike = 0,
        fee_cap: DecimalLike | None = None,
    ) -> None:
        maker, taker = exact_decimal("maker_fee", maker_fee), exact_decimal("taker_fee", taker_fee)
        cap = max(Decimal(0), maker, taker) if fee_cap is None else exact_decimal("fee_cap", fee_cap)
        set_fields(self, terms, base, quote, maker, taker, cap)


@dataclass(frozen=True, slots=True)
class AmendInstrument:
    """Changes an instrument's symbol, tick size or lot size. It continues as `successor`, whose id must be unused and
    higher, with its phase, schedule, rules and positions. The old id is retired: its orders are cancelled, and new ones
    rejected.
    """

    instrument: int
    successor: Instrument


@dataclass(frozen=True, slots=True)
class DelistInstrument:
    """Closes an instrument permanently, cancels its orders and frees its symbol. Trades and positions stay."""

    instrument: int


@loads_older_pickles
@dataclass(frozen=True, slots=True, kw_only=True)
class SetInstrumentRules:
    """Replaces all rules of an instrument; None disables a rule. Prices are in ticks, quantities in lots and values
    in ticks × lots. The minimums need logic version 9.
    """

    instrument: int
    band_low: int | None = None
    band_high: int | None = None
    collar: int | None = None
    reference_price: int | None = None
    order_quantity_max: int | None = None
    order_value_max: int | None = None
    order_quantity_min: int | None = None
    order_value_min: int | None = None

    @property
    def is_plain(self) -> bool:
        """True if it has no minimum, so that every release accepts it."""
        return self.order_quantity_min is None and self.order_value_min is None


@dataclass(frozen=True, slots=True)
class SetPhase:
    """Sets the trading phase of an instrument, or of all instruments if `instrument` is None."""

    phase: TradingPhase
    instrument: int | None = None


@dataclass(frozen=True, slots=True)
class SetHalt:
    """Halts an instrument in any phase, or lifts the halt so that the phase last set or scheduled resumes. An
    `instrument` of None means all.
    """

    instrument: int | None = None
    on: bool = True


@dataclass(frozen=True, slots=True)
class SchedulePhase:
    """Schedules a phase change at `time_ns` of the log's time, repeated every `interval_ns` unless that is 0."""

    instrument: int
    phase: TradingPhase
    time_ns: int
    interval_ns: int = 0


@dataclass(frozen=True, slots=True)
class ClearSchedule:
    """Removes all scheduled phase changes of the instrument."""

    instrument: int


@dataclass(frozen=True, slots=True)
class BustTrade:
    """Voids a trade. Books and orders are unchanged."""

    trade_id: int


@dataclass(frozen=True, slots=True)
class ReportTrade:
    """Records a trade that was matched elsewhere. It adds volume, and changes no order or position.

    `price` is the nearest tick, and `price_offset` the rest in hundredths of a tick, from -50 to 50.
    """

    instrument: int
    price: int
    quantity: int
    kind: TradeKind = TradeKind.OTHER
    aggressor: Side | OptionalSide = OptionalSide.BOTH
    price_offset: int = 0


@dataclass(frozen=True, slots=True)
class ReportExecution:
    """A `ReduceOrder` with the reason `EXECUTED`, for an order that took part in a reported trade."""

    orig_cl_ord_id: int
    quantity: int


@dataclass(frozen=True, slots=True)
class SetLastPrice:
    """Sets the last price of an instrument that follows another market, and triggers its stops.

    A price of 0 keeps the last price. With any other, up to `uncross_quantity` lots of a crossed book first trade at
    that price, as in an auction.
    """

    instrument: int
    price: int
    uncross_quantity: int = 0


@dataclass(frozen=True, slots=True)
class ReportAggressor:
    """An immediate-or-cancel limit order that repeats a part of another market's aggressor. The stops that its trades
    reach wait for a `SetLastPrice`, or for the next trade.
    """

    cl_ord_id: int
    instrument: int
    side: Side
    quantity: int
    price: int
    self_trade_prevention: SelfTradePrevention = SelfTradePrevention.NONE


@dataclass(frozen=True, slots=True)
class SetLimits:
    """Replaces all limits of a session or an account; None disables a limit. A rate limit needs both `rate_interval_ns`
    and `messages_max`.
    """

    scope: RiskScope
    id: int
    order_quantity_max: int | None = None
    order_value_max: int | None = None
    position_max: int | None = None
    rate_interval_ns: int = 0
    messages_max: int | None = None
    open_orders_max: int | None = None
    cancel_on: CancelOn = _NEVER


@dataclass(frozen=True, slots=True)
class SetPosition:
    """Sets the position of a session or an account in an instrument: lots bought minus lots sold."""

    scope: RiskScope
    id: int
    instrument: int
    position: int


@dataclass(frozen=True, slots=True)
class SetKillSwitch:
    """Engages or releases a kill switch. Engaging it cancels all orders of the session or account, and new orders are
    rejected until it is released.
    """

    scope: RiskScope
    id: int
    engaged: bool = True


@dataclass(frozen=True, slots=True)
class SetUserStatus:
    """Disables, enables, kills or releases a user in all of its sessions; `action` is a `UserAction`. `user` is any
    owner, spelled as in `Deposit`. Instead, `session` selects the tenant of that session, which must have one.

    The `id` of the `Administered` response is the number of sessions that the user has opened.
    """

    action: UserAction
    user: str = ""
    session: int = 0


Command = (
    NewOrder
    | CancelOrder
    | ReduceOrder
    | ReplaceOrder
    | MassCancel
    | ConfigureSession
    | DropCopy
    | SetNumbers
    | Instrument
    | AmendInstrument
    | DelistInstrument
    | SetInstrumentRules
    | SetPhase
    | SetHalt
    | SchedulePhase
    | ClearSchedule
    | CalendarCommand
    | BustTrade
    | ReportTrade
    | ReportExecution
    | SetLastPrice
    | ReportAggressor
    | SetLimits
    | SetPosition
    | NameAccount
    | SetKillSwitch
    | SetUserStatus
    | CustomerCommand
    | Asset
    | FundedInstrument
    | SetFees
    | TransferCommand
)


def fits_row(command: Command) -> bool:
    """Return True if a `COMMAND` row can represent the command."""
    match command:
        case NewOrder() | CancelOrder() | ReplaceOrder():
            return command.is_plain
        case MassCancel():
            return command.account is None
        case _:
            return isinstance(command, ReduceOrder)


def _fields(command: Command) -> dict[str, int | None]:
    match command:
        case NewOrder() if command.is_plain:
            return {
                "kind": CommandKind.NEW_ORDER,
                "side": command.side,
                "ord_type": command.ord_type,
                "time_in_force": command.time_in_force,
                "instrument": command.instrument,
                "account": command.account,
                "cl_ord_id": command.cl_ord_id,
                "price": NO_PRICE if command.price is None else command.price,
                "quantity": command.quantity,
            }
        case CancelOrder() if command.is_plain:
            return {"kind": CommandKind.CANCEL_ORDER, "orig_cl_ord_id": command.orig_cl_ord_id}
        case ReduceOrder(orig_cl_ord_id, quantity):
            return {"kind": CommandKind.REDUCE_ORDER, "orig_cl_ord_id": orig_cl_ord_id, "quantity": quantity}
        case ReplaceOrder() if command.is_plain:
            return {
                "kind": CommandKind.REPLACE_ORDER,
                "cl_ord_id": command.cl_ord_id,
                "orig_cl_ord_id": command.orig_cl_ord_id,
                "price": command.price,
                "quantity": command.quantity,
            }
        case MassCancel(instrument, side, None):
            instrument_id = ALL_INSTRUMENTS if instrument is None else instrument
            return {"kind": CommandKind.MASS_CANCEL, "instrument": instrument_id, "side": side}
        case _:
            raise TypeError(
                f"{command!r} does not fit a row; see seriatim.engine.fits_row, or encode it with command_body"
            )


def pack_plain(order: NewOrder, row: bytearray, session: int = 0) -> bool:
    """Fast path of `row_bytes`: write the order into `row`. Return False if the order is not plain or a value does not
    fit its field.
    """
    if not order.is_plain:
        return False
    price = NO_PRICE if order.price is None else order.price
    side, ord_type, time_in_force = order.side, order.ord_type, order.time_in_force
    instrument, account, cl_ord_id, quantity = order.instrument, order.account, order.cl_ord_id, order.quantity
    try:
        _ROW.pack_into(
            row,
            0,
            _NEW_ORDER,
            side,
            ord_type,
            time_in_force,
            instrument,
            account,
            session,
            cl_ord_id,
            0,
            price,
            quantity,
        )
    except struct.error:
        return False
    return True


def command_row(session: int, command: Command) -> NDArray[np.void]:
    """Return the command as a `COMMAND` array of one row. Raises the same errors as `row_bytes`."""
    return np.frombuffer(row_bytes(session, command), COMMAND)


def row_bytes(session: int, command: Command) -> bytearray:
    """Return the command as the bytes of a `COMMAND` row.

    Raises `TypeError` if the command does not fit a row (see `fits_row`), and `FieldOutOfRangeError` if a value does
    not fit its field.
    """
    row = bytearray(_ROW.size)
    if isinstance(command, NewOrder) and pack_plain(command, row, session):
        return row
    values = _EMPTY | _fields(command)
    values["session"] = session
    try:
        # struct accepts only integers in range, whereas numpy silently truncates 100.9 and wraps its own integers.
        _ROW.pack_into(row, 0, *values.values())
    except struct.error:
        numbers = [checked_int(name, value, _FIELD_LIMITS[name]) for name, value in values.items()]
        _ROW.pack_into(row, 0, *numbers)
    return row

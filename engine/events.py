"""Engine events, one class per kind. `event_rows` has the array form."""

from dataclasses import dataclass
from decimal import Decimal
from enum import IntEnum

from seriatim._common.fast_init import fast_init
from seriatim._common.pickles import loads_older_pickles
from seriatim.engine.commands import Instrument
from seriatim.engine.stamp import Stamped
from seriatim.schemas import (
    CancelReason,
    Liquidity,
    MassCancelResponse,
    OrdType,
    RejectReason,
    SelfTradePrevention,
    Side,
    TimeInForce,
    TradingPhase,
)


class EventKind(IntEnum):
    """The `kind` of an `EVENT` row: the template id of an engine event, or of one that only clients receive.

    The client-only kinds are `OUTCOME` (of a resent or queried command), `SESSION_CLOSED`, and `EVENTS_MISSED`
    (`quantity` session events cannot be recovered; 0 if the count is unknown).
    """

    OUTCOME = 25
    ACCEPTED = 40
    REJECTED = 41
    FILLED = 42
    REDUCED = 43
    CANCELLED = 44
    REPLACED = 45
    MASS_CANCELLED = 46
    SESSION_CLOSED = 48
    INSTRUMENT_DEFINED = 49
    ACCEPTED_EXTENDED = 50
    TRIGGERED = 51
    REFRESHED = 52
    PHASE_CHANGED = 53
    UNCROSSED = 54
    ADMINISTERED = 55
    TRADE_BUSTED = 56
    EVENTS_MISSED = 57


@dataclass(frozen=True, slots=True)
class Accepted(Stamped):
    """The order is live, or about to be filled. Order ids ascend from 1."""

    order_id: int
    cl_ord_id: int
    price: int | None
    quantity: int
    session: int
    instrument: int
    account: int
    side: Side
    ord_type: OrdType
    time_in_force: TimeInForce


@dataclass(frozen=True, slots=True)
class Rejected(Stamped):
    """A command was rejected and changed nothing. `cl_ord_id` is that of the order it referred to, or 0."""

    cl_ord_id: int
    session: int
    template_id: int
    reason: RejectReason


@fast_init
@dataclass(frozen=True, slots=True)
class Party:
    """A party to a trade; `leaves` is its remainder after the trade."""

    order_id: int
    cl_ord_id: int
    leaves: int
    session: int


@loads_older_pickles
@fast_init
@dataclass(frozen=True, slots=True)
class Filled(Stamped):
    """A trade at the resting order's price or the auction price. In an engine's own events `contra` is the maker, or
    the seller in an auction; in events delivered by the bus it is None. A reported trade has no parties: `contra` is
    None, and all fields of `own` are 0.
    """

    own: Party
    contra: Party | None
    price: int
    quantity: int
    instrument: int
    side: Side
    liquidity: Liquidity
    trade_id: int
    """The same for both parties. Trade ids ascend from 1."""
    fee: Decimal | None = None
    """The fee that `own` pays in the quote asset, negative for a rebate. None if the trade is not funded."""
    contra_fee: Decimal | None = None
    """The same for `contra`, if the event has one."""

    @property
    def order_id(self) -> int:
        """The order id of `own`."""
        return self.own.order_id

    @property
    def cl_ord_id(self) -> int:
        """The client order id of `own`."""
        return self.own.cl_ord_id

    @property
    def leaves(self) -> int:
        """The remainder of `own`."""
        return self.own.leaves

    @property
    def session(self) -> int:
        """The session of `own`."""
        return self.own.session


@dataclass(frozen=True, slots=True)
class Reduced(Stamped):
    """The order was reduced by `quantity` lots and kept its priority."""

    order_id: int
    cl_ord_id: int
    quantity: int
    leaves: int
    session: int
    instrument: int
    reason: CancelReason = CancelReason.REQUESTED


@dataclass(frozen=True, slots=True)
class Cancelled(Stamped):
    """The order was cancelled; `quantity` is the cancelled remainder."""

    order_id: int
    cl_ord_id: int
    quantity: int
    session: int
    instrument: int
    reason: CancelReason


@dataclass(frozen=True, slots=True)
class Replaced(Stamped):
    """The order was amended; `leaves` is its remainder before any trade at the new terms."""

    order_id: int
    cl_ord_id: int
    orig_cl_ord_id: int
    price: int
    quantity: int
    leaves: int
    session: int
    instrument: int
    priority_kept: bool


@dataclass(frozen=True, slots=True)
class MassCancelled(Stamped):
    """Response to a mass cancel, sent after `affected` cancels. If `response` is `ACCEPTED`, more cancels follow."""

    affected: int
    session: int
    response: MassCancelResponse = MassCancelResponse.COMPLETED


@dataclass(frozen=True, slots=True)
class InstrumentDefined(Stamped):
    """An instrument was defined, or already existed with the same terms."""

    instrument: Instrument
    session: int


@dataclass(frozen=True, slots=True)
class AcceptedExtended(Stamped):
    """An order with extended attributes was accepted."""

    order_id: int
    cl_ord_id: int
    price: int | None
    quantity: int
    session: int
    instrument: int
    account: int
    side: Side
    ord_type: OrdType
    time_in_force: TimeInForce
    stop_price: int | None = None
    display_quantity: int | None = None
    minimum_quantity: int | None = None
    expire_time_ns: int | None = None
    self_trade_group: int = 0
    post_only: bool = False
    self_trade_prevention: SelfTradePrevention = SelfTradePrevention.NONE


@dataclass(frozen=True, slots=True)
class Triggered(Stamped):
    """A stop order was triggered by a trade and executes next."""

    order_id: int
    cl_ord_id: int
    session: int
    instrument: int


@dataclass(frozen=True, slots=True)
class Refreshed(Stamped):
    """An iceberg displays its next slice, at the back of its queue."""

    order_id: int
    cl_ord_id: int
    shown: int
    leaves: int
    session: int
    instrument: int


@dataclass(frozen=True, slots=True)
class PhaseChanged(Stamped):
    """An instrument's trading phase was set; `session` is 0 for a scheduled change."""

    instrument: int
    phase: TradingPhase
    session: int


@dataclass(frozen=True, slots=True)
class Uncrossed(Stamped):
    """An auction has ended at one price; its fills follow."""

    instrument: int
    price: int
    volume: int
    session: int


@dataclass(frozen=True, slots=True)
class Administered(Stamped):
    """Acknowledges a command that changes a setting; `id` is its instrument, session or account."""

    template_id: int
    id: int
    session: int


@dataclass(frozen=True, slots=True)
class BustedParty:
    """A party to a voided trade."""

    order_id: int
    cl_ord_id: int
    session: int


@loads_older_pickles
@dataclass(frozen=True, slots=True)
class TradeBusted(Stamped):
    """A trade was voided; the orders are unchanged. `own` is the taker, or the buyer in an auction, and `side` is its
    side. `contra` is None in events delivered by the bus, and for a reported trade.
    """

    trade_id: int
    own: BustedParty
    contra: BustedParty | None
    price: int
    quantity: int
    instrument: int
    side: Side
    fee: Decimal | None = None
    """The `fee` of the fill, which is reversed."""
    contra_fee: Decimal | None = None
    """The same for `contra`, if the event has one."""


Event = (
    Accepted
    | Rejected
    | Filled
    | Reduced
    | Cancelled
    | Replaced
    | MassCancelled
    | InstrumentDefined
    | AcceptedExtended
    | Triggered
    | Refreshed
    | PhaseChanged
    | Uncrossed
    | Administered
    | TradeBusted
)

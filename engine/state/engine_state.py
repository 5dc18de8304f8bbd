"""The complete engine state: books, live orders, trades, risk entries, unfinished tasks and pending events."""

from collections import defaultdict
from dataclasses import dataclass, field

from seriatim.engine.commands import Instrument, SetInstrumentRules, SetLimits
from seriatim.engine.customers import Customer, CustomerStatus
from seriatim.engine.events import Event
from seriatim.engine.state.credentials import Credentials
from seriatim.engine.state.funds import FundsState, Settlement
from seriatim.engine.state.limits import TIME_MAX
from seriatim.engine.state.order import Order
from seriatim.engine.state.rejection import check
from seriatim.engine.state.task import Task
from seriatim.engine.state.timetable import Timetable
from seriatim.schemas import AssignedKind, RejectReason, RiskScope, Side, TradeKind, TradingPhase


@dataclass
class ScheduleEntry:
    """A scheduled phase change."""

    time_ns: int
    interval_ns: int
    phase: TradingPhase
    index: int
    """Order of creation, which breaks ties between equal times."""


@dataclass
class Book:
    """State of one instrument. Its orders are in `EngineState.live`."""

    terms: Instrument
    rules: SetInstrumentRules
    phase: TradingPhase = TradingPhase.CONTINUOUS
    """The effective phase."""
    under_halt: TradingPhase | None = None
    """During a halt, the underlying phase; otherwise None."""
    last: int | None = None
    """Price of the latest trade."""
    schedule: list[ScheduleEntry] = field(default_factory=list)
    earlier: tuple[Instrument, ...] = ()
    """The instrument's terms before its amendments, oldest first."""
    calendar: str = ""
    calendar_due_ns: int = 0
    """Time of the calendar's next phase change, if there is a calendar."""

    @property
    def reference(self) -> int | None:
        """The last price, or before the first trade the configured reference price."""
        return self.rules.reference_price if self.last is None else self.last


@dataclass
class Trade:
    """A retained trade. The first party is the taker, or the buyer in an auction."""

    trade_id: int
    instrument: int
    price: int
    quantity: int
    side: Side
    order_ids: tuple[int, int]
    cl_ord_ids: tuple[int, int]
    sessions: tuple[int, int]
    accounts: tuple[int, int]
    busted: bool = False
    kind: TradeKind = TradeKind.MATCHED
    price_offset: int = 0
    settlement: Settlement | None = None


@dataclass
class Assignment:
    """A range of accounts or self-trade groups that is reserved for one user."""

    kind: AssignedKind
    first: int
    last: int
    user: str


@dataclass(frozen=True)
class UserStatus:
    """The status of a user or tenant."""

    listed: bool = False
    removed: bool = False
    """True if it was removed from the user list."""
    disabled: bool = False
    killed: bool = False

    @property
    def is_disabled(self) -> bool:
        """True if logons and new orders are refused."""
        return self.disabled or self.removed

    @property
    def is_restricted(self) -> bool:
        """True if new orders are rejected, for any reason."""
        return self.is_disabled or self.killed


@dataclass
class RiskCounters:
    """The risk counters that cannot be derived from the live orders."""

    traded: dict[int, int] = field(default_factory=dict)
    """Lots bought minus sold since the position was set, by instrument."""
    window_start_ns: int | None = None
    messages: int = 0
    """Number of messages in the rate window."""


@dataclass
class RiskEntry:
    """Limits and positions of one session or one account."""

    order_quantity_max: int | None = None
    order_value_max: int | None = None
    position_max: int | None = None
    open_orders_max: int | None = None
    rate_interval_ns: int = 0
    messages_max: int | None = None
    cancel_on: int = 0
    """Cancel-on flags set by the operator."""
    own_cancel_on: int = 0
    """Cancel-on flags set by the session itself."""
    own_grace_ns: int | None = None
    """Grace period after a lost connection, set by the session itself."""
    grace_until_ns: int | None = None
    """End of the running grace period; None if none is running."""
    killed: bool = False
    positions: dict[int, int] = field(default_factory=dict)
    """Baseline positions by instrument, to which traded lots are added. The default is 0."""
    counters: dict[str, RiskCounters] = field(default_factory=lambda: defaultdict(RiskCounters))
    """Counters by user for an account, and under the empty name for a session."""

    def set_limits(self, limits: SetLimits) -> None:
        """Replace the limits and reset the rate windows."""
        self.order_quantity_max = limits.order_quantity_max
        self.order_value_max = limits.order_value_max
        self.position_max = limits.position_max
        self.open_orders_max = limits.open_orders_max
        self.rate_interval_ns = limits.rate_interval_ns
        self.messages_max = limits.messages_max
        self.cancel_on = limits.cancel_on
        for counters in self.counters.values():
            counters.window_start_ns = None

    def all_positions(self, user: str) -> dict[int, int]:
        """Return the user's positions, by instrument."""
        traded = self.counters[user].traded
        return {
            instrument: self.positions.get(instrument, 0) + traded.get(instrument, 0)
            for instrument in {**self.positions, **traded}
        }


@dataclass
class EngineState:
    """The engine's state, without matching logic."""

    logic_version: int
    orders_max: int
    now_ns: int = 0
    last_order_id: int = 0
    arrivals: int = 0
    """The last time priority that was assigned."""
    entries: int = 0
    """Number of schedule entries ever created."""
    last_trade_id: int = 0
    """The last trade id, assigned or skipped; `trades` needs to hold only the trades that can be busted."""
    skipped_trade_ids: list[range] = field(default_factory=list)
    books: dict[int, Book] = field(default_factory=dict)
    retired: dict[int, int | None] = field(default_factory=dict)
    """The retired instrument ids, each with its successor, or None if it was delisted."""
    live: dict[tuple[int, int], Order] = field(default_factory=dict)
    """Live orders by session and client order id."""
    trades: list[Trade] = field(default_factory=list)
    risks: dict[tuple[RiskScope, int], RiskEntry] = field(default_factory=dict)
    users: dict[int, str] = field(default_factory=dict)
    """The user or tenant of each session, except the operator's sessions."""
    tenants: dict[str, str] = field(default_factory=dict)
    """The user of each tenant."""
    statuses: dict[str, UserStatus] = field(default_factory=dict)
    """Statuses other than the default, by user or tenant."""
    customers: dict[str, Customer] = field(default_factory=dict)
    customer_revision: int = 0
    credentials: Credentials = field(default_factory=Credentials)
    account_names: dict[tuple[str, bytes], int] = field(default_factory=dict)
    """The number of each named account, by owner and digest of the name."""
    assigned: list[Assignment] = field(default_factory=list)
    calendars: dict[str, Timetable] = field(default_factory=dict)
    calendar_draft: dict[int, Timetable] = field(default_factory=dict)
    """The draft calendar, if any, keyed by the session that started it."""
    tasks: list[Task] = field(default_factory=list)
    """Unfinished tasks, oldest first."""
    started: list[Task] = field(default_factory=list)
    """The list that receives the tasks started by the current frame."""
    events: list[Event] = field(default_factory=list)
    funds: FundsState = field(default_factory=FundsState)

    def customer_status(self, name: str) -> CustomerStatus | None:
        """Return the status of a customer, or None for any other name."""
        return self.customers[name].status if name in self.customers else None

    def book(self, instrument: int | None) -> Book:
        """Return an instrument's book, or reject the command if it is not defined."""
        check(instrument in self.books, RejectReason.UNKNOWN_INSTRUMENT)
        assert instrument is not None, "None is never a key"
        return self.books[instrument]

    def listed_book(self, instrument: int) -> Book:
        """Return an instrument's book, or reject the command if its id is not defined or is retired."""
        check(self.retired.get(instrument) is None, RejectReason.INSTRUMENT_AMENDED)
        check(instrument not in self.retired, RejectReason.INSTRUMENT_DELISTED)
        return self.book(instrument)

    def listed(self) -> dict[int, str]:
        """Return the symbols of the instruments that are not retired, by id."""
        return {number: book.terms.symbol for number, book in self.books.items() if number not in self.retired}

    def user(self, session: int) -> str:
        """Return the session's user or tenant; "" for the operator."""
        return self.users.get(session, "")

    def includes(self, user: str, owner: str) -> bool:
        """Return True if `owner` is `user` or one of its tenants."""
        return user in (owner, self.tenants.get(owner))

    def quota_used(self, owner: str, sessions: list[int]) -> int:
        """Return the count against an owner's quota. A tenant is charged its own count plus its user's total."""
        charged_to = {owner, self.tenants.get(owner, "")} - {""}
        return sum(self.includes(user, self.user(session)) for user in charged_to for session in sessions)

    def emit(self, event: Event) -> None:
        self.events.append(event)

    def find(self, session: int, cl_ord_id: int) -> Order:
        """Return a live order, or reject the command if there is none."""
        check((session, cl_ord_id) in self.live, RejectReason.UNKNOWN_ORDER)
        return self.live[session, cl_ord_id]

    def next_arrival(self) -> int:
        """Return a time priority later than all earlier ones."""
        self.arrivals += 1
        return self.arrivals

    def enqueue(self, order: Order) -> None:
        """Make the order live, at the back of its queue."""
        order.arrival = self.next_arrival()
        order.show_slice()
        self.live[order.session, order.cl_ord_id] = order

    def remove(self, order: Order) -> None:
        """Remove the order from the live orders, if it is one of them."""
        self.live.pop((order.session, order.cl_ord_id), None)

    def is_expired(self, order: Order) -> bool:
        """Return True if the order has expired or, from logic version 5 on, its trading day or auction has ended."""
        if self.logic_version >= 5 and any(task.expires(order) for task in [*self.tasks, *self.started]):
            return True
        return (TIME_MAX + 1 if order.expire_ns is None else order.expire_ns) <= self.now_ns

    def resting(self, instrument: int) -> list[Order]:
        """Return the resting orders of an instrument, unsorted."""
        return [order for order in self.live.values() if order.instrument == instrument and not order.waiting]

    def stops(self, instrument: int) -> list[Order]:
        """Return the untriggered stops of an instrument, unsorted."""
        return [order for order in self.live.values() if order.instrument == instrument and order.waiting]

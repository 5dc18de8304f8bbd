"""The reference engine's public API: commands in, events out."""

from collections.abc import Callable
from decimal import Decimal
from typing import Self

from seriatim._aliases import with_member_aliases
from seriatim.engine.accounts import NameAccount
from seriatim.engine.bodies import command_body, template_of
from seriatim.engine.calendar_commands import CalendarCommand
from seriatim.engine.commands import (
    AmendInstrument,
    BustTrade,
    CancelOrder,
    ClearSchedule,
    Command,
    ConfigureSession,
    DelistInstrument,
    FundedInstrument,
    Instrument,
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
    command_row,
    fits_row,
)
from seriatim.engine.customers import CustomerCommand
from seriatim.engine.engine import LEVELS_MAX, LOGIC_VERSION, ORDERS_MAX
from seriatim.engine.errors import FieldOutOfRangeError
from seriatim.engine.events import Event, Rejected
from seriatim.engine.funds import Funds, read_funds
from seriatim.engine.funds_commands import Asset, SetFees, TransferCommand
from seriatim.engine.outcome import SEED, extend
from seriatim.engine.queue import QueuePosition
from seriatim.engine.reference import (
    account_names,
    administration,
    auction,
    calendars,
    cancelling,
    credentials,
    customers,
    funding,
    life_cycle,
    ownership,
    phases,
    queries,
    release,
    risk,
    risk_checks,
    timers,
    transfers,
    user_status,
)
from seriatim.engine.reference.addressing import resolve_order
from seriatim.engine.reference.decoding import EXTENDED, REPLACE_EXTENDED, decode, layouts
from seriatim.engine.reference.extensions import Extensions, decode_extensions, extended_order
from seriatim.engine.reference.nulls import without_nulls
from seriatim.engine.reference.order_entry import new_order
from seriatim.engine.reference.order_rules import check_reduction
from seriatim.engine.reference.replacing import replace
from seriatim.engine.reference.snapshot import funds, load, save
from seriatim.engine.state.credentials import NO_SECRET
from seriatim.engine.state.engine_state import EngineState
from seriatim.engine.state.limits import FRAME_STEPS_MAX, TRADES_RETAINED
from seriatim.engine.state.rejection import Rejection, check
from seriatim.engine.state.task import defer, run
from seriatim.engine.values import I64, U32, checked_int, tenant_name
from seriatim.schemas import AssignedKind, CancelReason, RejectReason, SessionEnd


@with_member_aliases
class ReferenceEngine:
    """Test oracle for `seriatim.engine.Engine`, with the same methods, in plain Python."""

    def __init__(self, *, orders_max: int = ORDERS_MAX, logic_version: int = LOGIC_VERSION) -> None:
        self.outcome_hash = SEED
        self._state = EngineState(logic_version, orders_max)

    @classmethod
    def load(cls, snapshot: bytes | memoryview) -> Self:
        engine = cls()
        engine._state, engine.outcome_hash = load(bytes(snapshot))
        return engine

    def snapshot(self) -> bytes:
        return save(self._state, self.outcome_hash)

    def funds(self) -> Funds:
        return read_funds(funds.write(self._state))

    def follow_logic(self, version: int) -> list[Event]:
        state = self._state
        has_minimums = not all(book.rules.is_plain for book in state.books.values())
        has_reported = any(trade.kind for trade in state.trades[-TRADES_RETAINED:])
        if (
            (version < 5 and state.users)
            or (version < 9 and (state.customers or state.credentials or state.account_names))
            or (version < 9 <= state.logic_version and (has_minimums or state.funds.is_used))
            or (version < 8 and (has_reported or state.funds.is_used))
            or (
                version < 7
                and (
                    state.tenants
                    or state.statuses
                    or state.calendars
                    or state.calendar_draft
                    or state.skipped_trade_ids
                    or state.retired
                )
            )
        ):
            raise FieldOutOfRangeError("logic_version", version, "a version that supports the features in use")
        ownership.begin_epoch(self._state, version)
        state.events = []
        administration.cancel_uncovered(state)
        return self._hash_events()

    def session_opened(self, session: int, user: str) -> None:
        ownership.open_session(self._state, session, user)

    def set_tenant(self, session: int, tenant: str, *, inherits: bool = False) -> bool:
        tenant_name(tenant)
        return ownership.set_tenant(self._state, session, tenant, inherits=inherits)

    def set_listed(self, user: str, *, listed: bool, secret: bytes = NO_SECRET) -> bool:
        if user and secret != NO_SECRET and self._state.logic_version >= 9:
            credentials.bind(self._state, user, secret)
        return user_status.set_listed(self._state, user, listed=listed)

    def clear_assignments(self) -> None:
        self._state.assigned = []

    def assign(self, user: str, kind: int, first: int, last: int) -> bool:
        return ownership.assign(self._state, user, AssignedKind(kind), first, last)

    def skip_ids(self, last: int) -> bool:
        if is_allowed := administration.skip_ids(self._state, last):
            credentials.mark_restored(self._state)
        return is_allowed

    @property
    def live_orders(self) -> int:
        return len(self._state.live)

    @property
    def last_order_id(self) -> int:
        return self._state.last_order_id

    @property
    def next_due(self) -> int | None:
        return queries.next_due(self._state)

    def define_instrument(
        self, instrument: int, symbol: str, *, tick_size: Decimal, lot_size: Decimal, session: int = 0
    ) -> list[Event]:
        return self.apply(session, Instrument(instrument, symbol, tick_size, lot_size))

    def instrument(self, instrument: int) -> Instrument | None:
        book = self._state.books.get(instrument)
        return None if book is None else book.terms

    def levels(self, instrument: int, side: int, depth: int = 10) -> list[tuple[int, int, int]]:
        """Return the price, quantity and order count of each level, best first."""
        checked_int("depth", depth, (0, LEVELS_MAX))
        return queries.levels(self._state, instrument, side, depth)

    def queue(self, instrument: int, side: int, price: int) -> list[tuple[int, int, int, int, int]]:
        """Return the `QUEUED` fields of each order at the price, in priority order."""
        orders = queries.resting_at(self._state, instrument, side, price)
        return [(order.order_id, order.cl_ord_id, order.shown, order.session, order.account) for order in orders]

    def queue_position(self, session: int, cl_ord_id: int) -> QueuePosition | None:
        return queries.queue_position(self._state, session, cl_ord_id)

    def orders(self, session: int) -> list[tuple[int, ...]]:
        """Return the `LIVE_ORDER` fields of each live order of a session, oldest first."""
        return queries.orders_of(self._state, session)

    def indicative(self, instrument: int) -> tuple[int, int, int] | None:
        """Return the price, volume and signed surplus of an uncross, or None if the book is not crossed."""
        return auction.indicative(self._state, instrument) if instrument in self._state.books else None

    def apply(self, session: int, command: Command, time_ns: int | None = None) -> list[Event]:
        # The command is encoded only to raise for a value that does not fit its field.
        checked_int("session", session, U32)
        if isinstance(command, CustomerCommand | TransferCommand | NameAccount | SetFees | SetUserStatus):
            return self.execute_bytes(session, command_body(command), time_ns)  # an engine sees only digests of names
        _ = command_row(session, command) if fits_row(command) else command_body(command)
        template = template_of(command)
        return self._execute(session, without_nulls(command, template), template, time_ns)

    def execute_bytes(self, session: int, body: bytes, time_ns: int | None = None) -> list[Event]:
        template = int.from_bytes(body[2:4], "little") if len(body) >= 8 else 0
        try:
            command = decode(body, self._state.logic_version)
        except Rejection as rejection:
            self.set_time(time_ns)
            return self._reject(0, session, template, rejection.reason)
        return self._execute(session, command, template, time_ns, body)

    def set_time(self, time_ns: int | None) -> None:
        if time_ns is not None:
            self._state.now_ns = max(self._state.now_ns, checked_int("time_ns", time_ns, I64))

    def tick(self, time_ns: int | None = None) -> list[Event]:
        return self._frame(time_ns, lambda: timers.tick(self._state))

    def session_closed(self, session: int, end: int, time_ns: int | None = None) -> list[Event]:
        return self._frame(time_ns, lambda: timers.session_closed(self._state, session, SessionEnd(end)))

    def skip(self, session: int, body: bytes) -> list[Event]:
        """Reject a command without decoding or executing it."""
        template = int.from_bytes(body[2:4], "little") if len(body) >= 4 else 0
        return self._reject(0, session, template, RejectReason.SKIPPED)

    def admit_message(self, session: int) -> RejectReason | None:
        """Return the reason why the session may not publish a message; None if it may."""
        try:
            if self._state.logic_version >= 9:
                user_status.check_may_order(self._state, session)
                risk_checks.check_message(self._state, session)
        except Rejection as rejection:
            return rejection.reason
        return None

    def bustable_parties(self) -> set[int]:
        return release.bustable_parties(self._state)

    def release_risk_entry(self, session: int) -> None:
        release.release_risk_entry(self._state, session)

    def release_owner(self, session: int) -> None:
        release.release_owner(self._state, session)

    def emit(self, event: Event) -> list[Event]:
        """Emit and hash the event of a command that the sequencer handles itself."""
        self._state.events = [event]
        return self._hash_events()

    def _execute(
        self, session: int, command: Command, template: int, time_ns: int | None, body: bytes = b""
    ) -> list[Event]:
        state = self._state
        self.set_time(time_ns)
        known = template in layouts(state.logic_version)
        try:
            check(known, RejectReason.UNKNOWN_COMMAND)
            extensions = decode_extensions(body) if state.logic_version >= 9 else {}
            if template in user_status.ADMINISTRATION:
                user_status.check_enabled(state, session)
            with account_names.unless_rejected(state):
                extended = extended_order(state, session, command, extensions)
                return self._run_frame(lambda: _dispatch(state, session, extended, template, extensions))
        except Rejection as rejection:
            return self._reject(_referenced_cl_ord_id(command) if known else 0, session, template, rejection.reason)

    def _frame(self, time_ns: int | None, action: Callable[[], None]) -> list[Event]:
        """Process a frame that is not a command. These have no effect before logic version 3."""
        self.set_time(time_ns)
        return self._run_frame(action if self._state.logic_version >= 3 else lambda: None)

    def _run_frame(self, action: Callable[[], None]) -> list[Event]:
        """Run `action`, then the tasks that it starts, up to the frame's step limit."""
        state = self._state
        state.events = []
        state.started = frame_tasks = []
        action()
        if state.started is frame_tasks:
            run(state, frame_tasks, FRAME_STEPS_MAX if state.logic_version >= 3 else len(state.live) + 1)
            for task in frame_tasks:
                task.pause(state)
            defer(state, frame_tasks)
        return self._hash_events()

    def _reject(self, cl_ord_id: int, session: int, template: int, reason: RejectReason) -> list[Event]:
        self._state.events = [Rejected(cl_ord_id, session, template, reason)]
        return self._hash_events()

    def _hash_events(self) -> list[Event]:
        for event in self._state.events:
            self.outcome_hash = extend(self.outcome_hash, event)
        return self._state.events


def _dispatch(state: EngineState, session: int, command: Command, template: int, extensions: Extensions) -> None:  # noqa: C901, PLR0912, PLR0915  one arm for each command
    match command:
        case NewOrder():
            new_order(state, session, command, extended=template == EXTENDED)
        case CancelOrder():
            cancelling.cancel(state, resolve_order(state, session, command), CancelReason.REQUESTED)
        case ReduceOrder(orig_cl_ord_id, quantity):
            check_reduction(state, order := state.find(session, orig_cl_ord_id), quantity)
            cancelling.reduce(state, order, quantity, CancelReason.REQUESTED)
        case ReportExecution(orig_cl_ord_id, quantity):
            cancelling.reduce(state, state.find(session, orig_cl_ord_id), quantity, CancelReason.EXECUTED)
        case ReportTrade():
            administration.report(state, session, command)
        case ReportAggressor():
            administration.report_aggressor(state, session, command)
        case SetLastPrice():
            administration.set_last_price(state, session, command)
        case ReplaceOrder():
            replace(state, resolve_order(state, session, command), command, extended=template == REPLACE_EXTENDED)
        case MassCancel():
            cancelling.mass_cancel(state, session, command)
        case Instrument():
            administration.define(state, session, command)
        case AmendInstrument():
            life_cycle.amend(state, session, command)
        case DelistInstrument():
            life_cycle.delist(state, session, command)
        case ConfigureSession():
            risk.configure_session(state, session, command)
        case SetInstrumentRules():
            administration.set_rules(state, session, command, template)
        case SetPhase():
            phases.set_phase(state, session, command)
        case SetHalt():
            phases.set_halt(state, session, command)
        case SchedulePhase():
            phases.schedule_phase(state, session, command)
        case ClearSchedule():
            phases.clear_schedule(state, session, command)
        case _ if isinstance(command, CalendarCommand):
            calendars.execute(state, session, command)
        case BustTrade():
            administration.bust(state, command)
        case SetLimits():
            risk.set_limits(state, session, command)
        case SetPosition():
            risk.set_position(state, session, command)
        case NameAccount():
            account_names.name_account(state, session, command)
        case SetKillSwitch():
            risk.set_kill_switch(state, session, command)
        case SetUserStatus():
            user_status.set_user_status(state, session, command)
        case _ if isinstance(command, CustomerCommand):
            customers.execute(state, session, command, template)
        case Asset():
            funding.define_asset(state, session, command)
        case FundedInstrument():
            funding.define_funded(state, session, command)
        case SetFees():
            funding.set_fees(state, session, command)
        case _ if isinstance(command, TransferCommand):
            transfers.execute(state, session, command, template, extensions)
        case _:
            raise Rejection(RejectReason.UNKNOWN_COMMAND)


def _referenced_cl_ord_id(command: Command) -> int:
    """Return the client order id that a command refers to, or 0."""
    match command:
        case NewOrder() | ReportAggressor():
            return command.cl_ord_id
        case CancelOrder() | ReduceOrder() | ReplaceOrder() | ReportExecution():
            return command.orig_cl_ord_id
        case _:
            return 0

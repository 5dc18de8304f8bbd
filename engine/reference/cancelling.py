"""Cancels and reductions of single orders, and the tasks that cancel many."""

from dataclasses import dataclass

from seriatim.engine.commands import ALL_INSTRUMENTS, MassCancel
from seriatim.engine.events import Cancelled, MassCancelled, Reduced
from seriatim.engine.state.engine_state import EngineState
from seriatim.engine.state.enum_sets import is_member
from seriatim.engine.state.limits import QUANTITY_MAX
from seriatim.engine.state.order import Order
from seriatim.engine.state.rejection import check
from seriatim.engine.state.task import Task, start_task
from seriatim.schemas import CancelReason, MassCancelResponse, OptionalSide, RejectReason, RiskScope, TimeInForce


def cancel(state: EngineState, order: Order, reason: CancelReason) -> None:
    """Cancel a live or incoming order."""
    state.remove(order)
    ids = order.order_id, order.cl_ord_id
    state.emit(Cancelled(*ids, order.leaves, order.session, order.instrument, reason))
    order.leaves = 0


def cancel_expired(state: EngineState, order: Order) -> None:
    """Cancel an order that has expired or whose trading day or auction has ended."""
    reasons = {TimeInForce.GOOD_TILL_DATE: CancelReason.EXPIRED, TimeInForce.DAY: CancelReason.DAY_ENDED}
    cancel(state, order, reasons.get(order.time_in_force, CancelReason.AUCTION_ENDED))


def reduce_by(state: EngineState, order: Order, quantity: int, reason: CancelReason) -> None:
    """Reduce an order, keeping its priority. Reducing by the whole remainder or more cancels it."""
    if quantity >= order.leaves:
        cancel(state, order, reason)
        return
    order.reduce(quantity)
    ids = order.order_id, order.cl_ord_id
    state.emit(Reduced(*ids, quantity, order.leaves, order.session, order.instrument, reason))


def reduce(state: EngineState, order: Order, quantity: int, reason: CancelReason) -> None:
    """Execute a `ReduceOrder` or a `ReportExecution`."""
    check(1 <= quantity <= QUANTITY_MAX, RejectReason.INVALID_QUANTITY)
    reduce_by(state, order, quantity, reason)


def mass_cancel(state: EngineState, session: int, command: MassCancel) -> None:
    """Cancel the session's own orders that match the command."""
    all_instruments = command.instrument in (None, ALL_INSTRUMENTS)
    check(all_instruments or command.instrument in state.books, RejectReason.UNKNOWN_INSTRUMENT)
    check(is_member(command.side, OptionalSide), RejectReason.INVALID_SIDE)
    instrument = None if all_instruments else command.instrument
    account = command.account if state.logic_version >= 3 else None
    start_task(state, MassCancelTask(session, state.last_order_id, instrument, command.side, account))


class OrderScan(Task):
    """A task that visits live orders, one per step."""

    cursor: tuple[int, int] = (-1, -1)
    """Sort key of the last order visited."""

    def covers(self, order: Order) -> bool:
        """Return True if the task must visit the order."""
        raise NotImplementedError

    def sort_key(self, order: Order) -> tuple[int, int]:
        """Orders are visited in ascending order of this key."""
        return 0, order.order_id

    def find(self, state: EngineState) -> Order | None:
        later = [order for order in state.live.values() if self.covers(order) and self.sort_key(order) > self.cursor]
        return min(later, key=self.sort_key, default=None)

    def step(self, state: EngineState, subject: Order) -> None:
        self.cursor = self.sort_key(subject)
        self.visit(state, subject)

    def visit(self, state: EngineState, order: Order) -> None:
        """Process one order."""
        raise NotImplementedError


@dataclass(eq=False)
class MassCancelTask(OrderScan):
    """A mass cancel: visits the session's orders that predate the command, and cancels those that match."""

    session: int
    last_order_id: int
    instrument: int | None
    side: int
    account: int | None
    affected: int = 0

    def covers(self, order: Order) -> bool:
        return order.session == self.session and order.order_id <= self.last_order_id

    def visit(self, state: EngineState, order: Order) -> None:
        selected = (
            self.instrument in (None, order.instrument)
            and self.side in (OptionalSide.BOTH, order.side)
            and self.account in (None, order.account)
        )
        if selected:
            cancel(state, order, CancelReason.REQUESTED)
            self.affected += 1

    def pause(self, state: EngineState) -> None:
        state.emit(MassCancelled(self.affected, self.session, MassCancelResponse.ACCEPTED))

    def finish(self, state: EngineState) -> None:
        state.emit(MassCancelled(self.affected, self.session, MassCancelResponse.COMPLETED))


@dataclass(eq=False)
class SessionCancelTask(OrderScan):
    """Cancels all orders that a session had when it was killed or ended."""

    session: int
    last_order_id: int
    reason: CancelReason

    def covers(self, order: Order) -> bool:
        return order.session == self.session and order.order_id <= self.last_order_id

    def visit(self, state: EngineState, order: Order) -> None:
        cancel(state, order, self.reason)


class IntradayCancelTask(SessionCancelTask):
    """Like `SessionCancelTask`, but keeps GoodTillCancel and GoodTillDate orders."""

    def visit(self, state: EngineState, order: Order) -> None:
        if order.time_in_force not in (TimeInForce.GOOD_TILL_CANCEL, TimeInForce.GOOD_TILL_DATE):
            cancel(state, order, self.reason)


@dataclass(eq=False)
class AccountCancelTask(OrderScan):
    """Cancels all orders of a killed account. Visits every order that existed at the start, session by session."""

    account: int
    last_order_id: int

    def covers(self, order: Order) -> bool:
        return order.order_id <= self.last_order_id

    def sort_key(self, order: Order) -> tuple[int, int]:
        return order.session, order.order_id

    def visit(self, state: EngineState, order: Order) -> None:
        if order.account == self.account:
            cancel(state, order, CancelReason.KILL_SWITCH)


@dataclass(eq=False)
class EndPeriodTask(OrderScan):
    """Cancels an instrument's Day or auction-only orders, including untriggered stops, at the end of their period."""

    instrument: int
    last_order_id: int
    time_in_force: TimeInForce = TimeInForce.DAY

    def covers(self, order: Order) -> bool:
        in_scope = order.instrument == self.instrument and order.order_id <= self.last_order_id
        return in_scope and order.time_in_force == self.time_in_force

    def expires(self, order: Order) -> bool:
        return self.covers(order)

    def visit(self, state: EngineState, order: Order) -> None:
        cancel_expired(state, order)


def kill(state: EngineState, scope: RiskScope, number: int) -> None:
    """Start cancelling all orders of a session or an account."""
    if scope == RiskScope.SESSION:
        start_task(state, SessionCancelTask(number, state.last_order_id, CancelReason.KILL_SWITCH))
    else:
        start_task(state, AccountCancelTask(number, state.last_order_id))

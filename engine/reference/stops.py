"""Stop orders, which are triggered when the last price reaches their stop price."""

from dataclasses import dataclass

from seriatim.engine.events import Triggered
from seriatim.engine.reference.cancelling import cancel, cancel_expired
from seriatim.engine.reference.matching import collar, execute, tradable_quantity, within
from seriatim.engine.reference.risk_checks import exceeds_value_limit, has_funds
from seriatim.engine.state.engine_state import EngineState
from seriatim.engine.state.order import Order
from seriatim.engine.state.task import Task, start_task
from seriatim.schemas import CancelReason, Side, TimeInForce, TradingPhase


def reached(state: EngineState, order: Order) -> bool:
    """Return True if the last price is at or beyond the order's stop price."""
    last = state.books[order.instrument].last
    if last is None or order.stop_price is None:
        return False
    return last >= order.stop_price if order.side == Side.BUY else last <= order.stop_price


def trigger_priority(order: Order) -> tuple[int, int, int]:
    """Sort key: buys before sells; buys by lowest stop price, sells by highest; then by arrival."""
    stop_price = order.stop_price or 0
    return order.side, stop_price if order.side == Side.BUY else -stop_price, order.arrival


def trigger(state: EngineState, order: Order) -> bool:
    """Turn a stop into a market or limit order, unless it has expired. Return True if it traded."""
    if state.is_expired(order):
        cancel_expired(state, order)
        return False
    state.remove(order)
    order.waiting = False
    state.emit(Triggered(order.order_id, order.cl_ord_id, order.session, order.instrument))
    if order.price is not None and not within(order.side, order.price, collar(state, order.instrument, order.side)):
        cancel(state, order, CancelReason.COLLAR)
        return False
    if order.price is None and exceeds_value_limit(state, order):
        cancel(state, order, CancelReason.VALUE_ABOVE_MAXIMUM)
        return False
    if (
        order.price is None
        and order.side == Side.BUY
        and not has_funds(state, order)
        and not _is_unfillable(state, order)
    ):
        cancel(state, order, CancelReason.INSUFFICIENT_FUNDS)
        return False
    return execute(state, order)


def _is_unfillable(state: EngineState, order: Order) -> bool:
    """Return True for a fill-or-kill market order that cannot be filled, whatever its funds."""
    limit = collar(state, order.instrument, order.side)
    return order.time_in_force == TimeInForce.FILL_OR_KILL and tradable_quantity(state, order, limit) < order.leaves


@dataclass(eq=False)
class TriggerTask(Task):
    """Triggers one stop whose price was already reached when it was entered or amended."""

    order: Order

    def find(self, state: EngineState) -> Order | None:  # noqa: ARG002  signature of the base class
        return self.order if self.order.waiting else None

    def step(self, state: EngineState, subject: Order) -> None:
        if trigger(state, subject):
            start_task(state, StopCascadeTask(subject.instrument))


@dataclass(eq=False)
class StopCascadeTask(Task):
    """Triggers the stops of a book, one at a time, until none is reached."""

    instrument: int

    def find(self, state: EngineState) -> Order | None:
        if state.books[self.instrument].phase != TradingPhase.CONTINUOUS:
            return None
        return min((o for o in state.stops(self.instrument) if reached(state, o)), key=trigger_priority, default=None)

    def step(self, state: EngineState, subject: Order) -> None:
        trigger(state, subject)


def trigger_if_reached(state: EngineState, order: Order) -> None:
    """Trigger a new or amended stop if its stop price is already reached."""
    continuous = state.books[order.instrument].phase == TradingPhase.CONTINUOUS
    if continuous and reached(state, order):
        start_task(state, TriggerTask(order))

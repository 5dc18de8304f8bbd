"""Amending and delisting instruments."""

import math
from dataclasses import dataclass, replace
from fractions import Fraction

from seriatim.engine.commands import AmendInstrument, DelistInstrument, Instrument, SetInstrumentRules
from seriatim.engine.events import Administered, InstrumentDefined, PhaseChanged
from seriatim.engine.reference.cancelling import cancel
from seriatim.engine.reference.funding import check_funding, pass_on_funding
from seriatim.engine.reference.phases import InstrumentTask
from seriatim.engine.reference.stops import trigger_priority
from seriatim.engine.state.conversion import convert_maximum, ratios
from seriatim.engine.state.engine_state import Book, EngineState
from seriatim.engine.state.limits import PRICE_MAX, QUANTITY_MAX, VALUE_MAX
from seriatim.engine.state.order import Order
from seriatim.engine.state.rejection import check
from seriatim.engine.state.task import Task, start_task
from seriatim.engine.state.validation import is_valid_amendment, is_valid_instrument, is_valid_rules
from seriatim.schemas import CancelReason, RejectReason, Side, TradingPhase


@dataclass(eq=False)
class ClearBookTask(Task):
    """Cancels the orders of a retired id: bids, offers and then stops, each in priority order."""

    instrument: int

    def find(self, state: EngineState) -> Order | None:
        def priority(order: Order) -> tuple[int, int, int]:
            return order.side, (order.price or 0) * (-1 if order.side == Side.BUY else 1), order.arrival

        first = min(state.resting(self.instrument), key=priority, default=None)
        return first or min(state.stops(self.instrument), key=trigger_priority, default=None)

    def step(self, state: EngineState, subject: Order) -> None:
        is_delisted = (self.instrument, None) in state.retired.items()
        cancel(state, subject, CancelReason.INSTRUMENT_DELISTED if is_delisted else CancelReason.INSTRUMENT_AMENDED)


def delist(state: EngineState, session: int, command: DelistInstrument) -> None:
    """Retire an instrument's id without a successor."""
    book = state.listed_book(command.instrument)
    state.emit(Administered(118, command.instrument, session))  # template id of DelistInstrument
    _retire(state, session, book, None)


def amend(state: EngineState, session: int, command: AmendInstrument) -> None:
    """Move an instrument to a new book with the amended terms, and retire the old book."""
    book, terms = state.listed_book(command.instrument), command.successor
    check(is_valid_instrument(terms), RejectReason.INVALID_INSTRUMENT)
    check(terms.id not in state.books, RejectReason.INSTRUMENT_EXISTS)
    other_symbols = [symbol for number, symbol in state.listed().items() if number != command.instrument]
    check(terms.symbol not in other_symbols, RejectReason.DUPLICATE_SYMBOL)
    earlier = *book.earlier, book.terms
    check(is_valid_amendment(*earlier, terms), RejectReason.INVALID_AMENDMENT)
    rules = _convert_rules(book, terms)
    check(is_valid_rules(rules), RejectReason.INVALID_RULES)
    if command.instrument in state.funds.instruments:
        check_funding(state, terms, state.funds.instruments[command.instrument])
    last = _nearest_price(book.last, ratios(book.terms, terms)[0])
    state.books[terms.id] = replace(book, terms=terms, rules=rules, last=last, earlier=earlier)
    state.emit(Administered(117, command.instrument, session))  # template id of AmendInstrument
    _retire(state, session, book, terms.id)
    _announce(state, session, state.books[terms.id])


def _retire(state: EngineState, session: int, book: Book, successor: int | None) -> None:
    number = book.terms.id
    state.retired[number] = successor
    pass_on_funding(state, number, successor)
    book.phase, book.under_halt, book.schedule = TradingPhase.CLOSED, None, []
    book.calendar = ""
    for task in state.tasks:
        if isinstance(task, InstrumentTask) and (number <= task.cursor or number in task.superseded):
            task.superseded.discard(number)
            if successor is not None and successor > task.cursor:
                task.superseded.add(successor)
    _announce(state, session, book)
    start_task(state, ClearBookTask(number))


def _announce(state: EngineState, session: int, book: Book) -> None:
    state.emit(InstrumentDefined(book.terms, session))
    state.emit(PhaseChanged(book.terms.id, book.phase, session))


def _convert_rules(book: Book, terms: Instrument) -> SetInstrumentRules:
    rules, (ticks, lots) = book.rules, ratios(book.terms, terms)
    return SetInstrumentRules(
        instrument=terms.id,
        band_low=_convert_minimum(rules.band_low, ticks),
        band_high=convert_maximum(rules.band_high, ticks, PRICE_MAX),
        collar=convert_maximum(rules.collar, ticks, PRICE_MAX),
        reference_price=_nearest_price(rules.reference_price, ticks),
        order_quantity_max=convert_maximum(rules.order_quantity_max, lots, QUANTITY_MAX),
        order_value_max=convert_maximum(rules.order_value_max, ticks * lots, VALUE_MAX),
        order_quantity_min=_convert_minimum(rules.order_quantity_min, lots),
        order_value_min=_convert_minimum(rules.order_value_min, ticks * lots),
    )


def _convert_minimum(minimum: int | None, ratio: Fraction) -> int | None:
    return None if minimum is None else min(math.ceil(minimum * ratio), VALUE_MAX)


def _nearest_price(price: int | None, ratio: Fraction) -> int | None:
    return None if price is None else min(max(math.floor(price * ratio + Fraction(1, 2)), 1), PRICE_MAX)

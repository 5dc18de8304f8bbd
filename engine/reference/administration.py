"""Operator commands on instruments and trades."""

from seriatim.engine.commands import (
    BustTrade,
    Instrument,
    NewOrder,
    ReportAggressor,
    ReportTrade,
    SetInstrumentRules,
    SetLastPrice,
)
from seriatim.engine.events import Administered, BustedParty, Filled, InstrumentDefined, Party, TradeBusted
from seriatim.engine.reference import wallets
from seriatim.engine.reference.auction import uncross_at
from seriatim.engine.reference.cancelling import cancel
from seriatim.engine.reference.extensions import count_bust
from seriatim.engine.reference.order_entry import new_order
from seriatim.engine.reference.risk import update_positions
from seriatim.engine.reference.stops import StopCascadeTask
from seriatim.engine.state.engine_state import Book, EngineState, Trade
from seriatim.engine.state.enum_sets import is_member
from seriatim.engine.state.limits import (
    ASSIGNED_ID_MAX,
    PRICE_MAX,
    PRICE_OFFSET_MAX,
    QUANTITY_MAX,
    TRADES_RETAINED,
)
from seriatim.engine.state.rejection import check
from seriatim.engine.state.task import start_task
from seriatim.engine.state.validation import is_valid_instrument, is_valid_rules, sizes_of
from seriatim.schemas import CancelReason, Liquidity, OptionalSide, RejectReason, Side, TimeInForce, TradeKind


def define(state: EngineState, session: int, terms: Instrument) -> None:
    """Define an instrument, or confirm an existing definition with the same terms."""
    check_definition(state, terms)
    book = state.books.setdefault(terms.id, Book(terms, SetInstrumentRules(instrument=terms.id)))
    state.emit(InstrumentDefined(book.terms, session))


def check_definition(state: EngineState, terms: Instrument) -> None:
    """Reject terms that are invalid, or conflict with an existing instrument."""
    check(is_valid_instrument(terms), RejectReason.INVALID_INSTRUMENT)
    if terms.id not in state.books:
        check(state.logic_version < 7 or terms.symbol not in state.listed().values(), RejectReason.DUPLICATE_SYMBOL)
        return
    book = state.listed_book(terms.id)
    sizes_equal = (book.terms.tick_size, book.terms.lot_size) == (terms.tick_size, terms.lot_size)
    sizes_match = sizes_of(book.terms) == sizes_of(terms) or (sizes_equal and state.logic_version >= 5)
    check(sizes_match and book.terms.symbol == terms.symbol, RejectReason.INSTRUMENT_EXISTS)


def set_rules(state: EngineState, session: int, rules: SetInstrumentRules, template: int) -> None:
    """Replace all rules of an instrument."""
    book = state.listed_book(rules.instrument)
    check(is_valid_rules(rules), RejectReason.INVALID_RULES)
    book.rules = rules
    state.emit(Administered(template, rules.instrument, session))


def skip_ids(state: EngineState, last: int) -> bool:
    """Advance order and trade ids past `last`. Trade ids are skipped in whole multiples of `TRADES_RETAINED`."""
    if state.logic_version < 7 or not max(state.last_order_id, state.last_trade_id) < last <= ASSIGNED_ID_MAX // 2:
        return False
    count = -((state.last_trade_id - last) // TRADES_RETAINED) * TRADES_RETAINED
    state.skipped_trade_ids.append(range(state.last_trade_id + 1, state.last_trade_id + 1 + count))
    state.last_order_id, state.last_trade_id = last, state.last_trade_id + count
    for source in state.funds.sources.values():
        source.restored_after = source.last_number
    return True


def report(state: EngineState, session: int, command: ReportTrade) -> None:
    """Record a trade without parties."""
    instrument, price, quantity, offset = command.instrument, command.price, command.quantity, command.price_offset
    state.listed_book(instrument)
    check(is_member(command.aggressor, OptionalSide), RejectReason.INVALID_SIDE)
    check(is_member(command.kind, TradeKind) and command.kind != TradeKind.MATCHED, RejectReason.MALFORMED)
    check(1 <= price <= PRICE_MAX and abs(offset) <= PRICE_OFFSET_MAX, RejectReason.INVALID_PRICE)
    check(1 <= quantity <= QUANTITY_MAX, RejectReason.INVALID_QUANTITY)
    state.last_trade_id += 1
    side, liquidity = (
        (Side(command.aggressor), Liquidity.REMOVED) if command.aggressor else (Side.BUY, Liquidity.AUCTION)
    )
    terms, parties = (instrument, price, quantity, side), ((0, 0), (0, 0), (0, 0), (0, 0))
    state.trades.append(Trade(state.last_trade_id, *terms, *parties, kind=command.kind, price_offset=offset))
    state.emit(Administered(141, instrument, session))  # template id of ReportTrade
    state.emit(Filled(Party(0, 0, 0, 0), None, price, quantity, instrument, side, liquidity, state.last_trade_id))


def set_last_price(state: EngineState, session: int, command: SetLastPrice) -> None:
    """Trade the orders that cross at the price, make it the last price, and trigger the stops that it reaches."""
    book = state.listed_book(command.instrument)
    check(bool(command.uncross_quantity) <= command.price <= PRICE_MAX, RejectReason.INVALID_PRICE)
    check(0 <= command.uncross_quantity <= QUANTITY_MAX, RejectReason.INVALID_QUANTITY)
    state.emit(Administered(143, command.instrument, session))  # template id of SetLastPrice
    if command.uncross_quantity:
        uncross_at(state, command.instrument, session, command.price, command.uncross_quantity)
    book.last = command.price or book.last
    start_task(state, StopCascadeTask(command.instrument))


def report_aggressor(state: EngineState, session: int, command: ReportAggressor) -> None:
    """Match an immediate-or-cancel order, and leave the stops waiting."""
    order = NewOrder(
        command.cl_ord_id,
        command.instrument,
        command.side,
        command.quantity,
        command.price,
        time_in_force=TimeInForce.IMMEDIATE_OR_CANCEL,
        self_trade_prevention=command.self_trade_prevention,
    )
    new_order(state, session, order, extended=True)
    state.started[:] = [task for task in state.started if not isinstance(task, StopCascadeTask)]


def bust(state: EngineState, command: BustTrade) -> None:
    """Void a trade: reverse its effect on positions and wallets, and cancel the orders that are then uncovered."""
    matches = [
        trade for trade in state.trades[-TRADES_RETAINED:] if trade.trade_id == command.trade_id and not trade.busted
    ]
    check(len(matches) == 1, RejectReason.UNKNOWN_TRADE)
    trade = matches[0]
    wallets.reverse(state, trade)
    trade.busted = True
    if state.logic_version >= 9:
        count_bust(state, trade)
    own, contra = map(BustedParty, trade.order_ids, trade.cl_ord_ids, trade.sessions)
    if trade.kind == TradeKind.MATCHED:
        update_positions(state, trade, -trade.quantity)
    else:
        contra = None
    terms = trade.price, trade.quantity, trade.instrument, trade.side
    state.emit(TradeBusted(trade.trade_id, own, contra, *terms, *wallets.fees_of(state, trade)))
    cancel_uncovered(state)


def cancel_uncovered(state: EngineState) -> None:
    """From logic version 9 on, cancel the orders that their wallets cannot pay for."""
    for order in wallets.uncovered_orders(state) if state.logic_version >= 9 else ():
        cancel(state, order, CancelReason.INSUFFICIENT_FUNDS)

"""Random steps on funded instruments: those of `life_cycle_steps`, plus transfers, fees, busts and restores.

Deposits cover only a few orders, so that the funds check decides often.
"""

import random
import struct
from collections.abc import Callable, Iterator
from dataclasses import fields, replace
from decimal import Decimal
from functools import cache
from typing import Any

from seriatim.engine import (
    Administered,
    AmendInstrument,
    Asset,
    BustTrade,
    Cancelled,
    CancelOrder,
    Command,
    DelistInstrument,
    Deposit,
    Event,
    Filled,
    FundedInstrument,
    Instrument,
    Liquidity,
    NewOrder,
    ReduceOrder,
    Rejected,
    RejectReason,
    ReplaceOrder,
    ReportExecution,
    RiskScope,
    SetFees,
    SetHalt,
    SetInstrumentRules,
    SetKillSwitch,
    SetLimits,
    SetPhase,
    SettleWithdrawal,
    SetUserStatus,
    TimeInForce,
    TradeBusted,
    TradingPhase,
    Transfer,
    UserAction,
    Withdraw,
    command_body,
)
from seriatim.engine.amounts import from_units
from seriatim.engine.funds_commands import TransferCommand
from seriatim.engine.reference.auction import indicative
from seriatim.engine.reference.order_entry import as_order
from seriatim.engine.reference.wallets import available, hold, wallets_of
from seriatim.engine.state.engine_state import EngineState
from seriatim.engine.state.funds import Source, Wallet
from tests.engine.life_cycle_steps import life_cycle_steps
from tests.engine.random_steps import (
    SECOND,
    Chooser,
    Epoch,
    Opened,
    Restore,
    SeededChooser,
    Step,
    market_order,
    mostly,
    plain_order,
    rich_order,
    stop_order,
)

ASSETS = "USD", "BTC", "ETH"
SESSIONS = 7, 8, 9
ACCOUNTS = 0, 5, 6
OTHER_OWNERS = ["", "desk", "other", "t one", "t two", "venue fees", "venue fees", "venue external", "t ", "a b"]
EXTREME_AMOUNTS = ["0", "-1", "1E-18", "1E-19", "1E+14", "1E+18", "1E+127", "1E-128", 2**127 - 1, -(2**127)]
EXTREME_RATES = ["0.100001", "-0.100001", "-0.000001", "2147.483647", "-2147.483647"]


class FundedSteps:
    """An endless source of steps, which reads the reference engine's state to aim at existing orders and wallets."""

    def __init__(self, c: Chooser, admin_ratio: int, state: Callable[[], EngineState]) -> None:
        self._c, self._state = c, state
        self._other_steps = life_cycle_steps(c, admin_ratio, state)
        self._sent: list[TransferCommand] = []
        self._decimals = c.among([(2, 0, 0), (2, 8, 18), (6, 8, 0), (8, 2, 2), (18, 18, 18), (18, 8, 0)])
        self._scale = c.among([1, 1, 1, 100, 10**12 if 18 in self._decimals else 10**16])
        """Multiplies lot sizes and amounts. At the highest, a maximum supply is 100 lots."""

    def __iter__(self) -> Iterator[Step]:
        c = self._c
        for _ in range(c.among([0, 0, 0, 30])):
            yield Step(self._funds_command(), 1) if c.number(0, 9) == 9 else next(self._other_steps)
        yield from self._open_markets()
        while True:
            kind = c.number(0, 499)
            if kind < 240:
                yield from self._trading()
            elif kind < 410:
                yield self._adapted(next(self._other_steps))
            elif kind < 494:
                yield Step(self._funds_command(), c.among([1, 1, 1, 7]))
            elif kind < 499:
                body = bytearray(command_body(self._funds_command()))
                body[c.number(0, len(body) - 1)] = c.among([0, 2, 32, c.number(0, 255)])
                yield Step(bytes(body[: len(body) - c.among([0, 0, 0, 1])]), 1)
            else:
                yield Step(Restore(max(self._state().last_order_id, self._state().last_trade_id) + 1))
            if self._sent and c.number(0, 49) == 49:
                yield Step(self._retry(), c.among([1, 8]))

    def _open_markets(self) -> Iterator[Step]:
        for session in SESSIONS:
            yield Step(Opened(self._c.among(["desk", "other", ""])), session)
        yield from (Step(asset, 1) for asset in map(Asset, ASSETS, self._decimals))
        for number in self._state().listed():
            terms = self._state().books[number].terms
            if self._scale == 1:
                yield Step(self._funded(terms), 1)
            if number not in self._state().funds.instruments:
                yield Step(DelistInstrument(number), 1)
        for _ in range(12):
            yield Step(self._deposit(), 1)

    def _trading(self) -> Iterator[Step]:
        """Yield an order with an unused id. Sometimes, first remove an obstacle or deposit about what it needs."""
        c, state = self._c, self._state()
        session, instrument = c.among(SESSIONS), c.among(sorted(state.listed())[-2:] or [1])
        order = NewOrder(1_000 + state.last_order_id, instrument, *_order_terms(c.number(1, 20_000)))
        if c.number(0, 3) == 3 and (remedies := list(_remedies(state, session, order))):
            yield Step(c.among(remedies), 1)
        elif c.number(0, 2) == 2 and instrument in state.funds.instruments:
            yield from self._top_up(session, order)
        is_gtd = order.time_in_force == TimeInForce.GOOD_TILL_DATE
        yield Step(order, session, due_in_ns=c.among([5, 20 * SECOND]) if is_gtd else None)

    def _top_up(self, session: int, request: NewOrder) -> Iterator[Step]:
        """Yield a deposit after which the order's hold is just available, or one unit short."""
        state = self._state()
        if request.side not in (1, 2) or not (0 < request.quantity < 20 and 0 < (request.price or 0) < 200):
            return
        plain = NewOrder(1, request.instrument, request.side, request.quantity, request.price, account=request.account)
        order = replace(as_order(session, plain), owner=state.user(session))
        owner, account, asset = wallet = wallets_of(state, order)[0]
        if (missing := hold(state, order) - available(state, wallet) - self._c.among([0, 0, 1])) > 0:
            amount = from_units(missing, state.funds.assets[asset])
            yield Step(Deposit(*self._next_number(), owner, asset, amount, account), 1)

    def _adapted(self, step: Step) -> Step:
        """Fund and scale most new instruments, and aim most changes at a live order."""
        c, action, live = self._c, step.action, self._state().live
        match action:
            case Instrument() if c.number(0, 19):
                return Step(self._funded(self._scaled(action)), step.session)
            case NewOrder() if step.times > 1 and c.number(0, 9):
                return replace(step, times=1)  # the reference takes quadratic time
            case AmendInstrument():
                return replace(step, action=replace(action, successor=self._scaled(action.successor)))
            case CancelOrder() | ReduceOrder() | ReplaceOrder() | ReportExecution() if live and c.number(0, 3):
                order = c.among(list(live.values()))
                ids = {"orig_cl_ord_id": order.cl_ord_id}
                ids |= {name: getattr(order, name) for name in ("order_id", "cl_ord_id") if getattr(action, name, 0)}
                return replace(step, session=order.session, action=replace(action, **ids))
        return step

    def _scaled(self, terms: Instrument) -> Instrument:
        return replace(terms, lot_size=(terms.lot_size * self._scale).normalize())

    def _funded(self, terms: Instrument) -> FundedInstrument:
        c, old = self._c, self._state().funds.instruments.get(terms.id)
        pairs = [("BTC", "USD"), ("BTC", "USD"), ("ETH", "USD"), ("ETH", "BTC")]
        pair = mostly(c, [old[:2]] if old else pairs, [*pairs, ("USD", "USD"), ("XAU", "USD")])
        return FundedInstrument(terms, *pair, *self._rates(), mostly(c, [None, "0.1", "0.05"], EXTREME_RATES))

    def _rates(self) -> tuple[str, str]:
        maker = mostly(self._c, ["0", "0.001", "0.033333", "-0.0125", "-0.1"], EXTREME_RATES)
        return maker, mostly(self._c, ["0", "0.002", "0.017001", "0.05", "0.05", "0.1"], EXTREME_RATES)

    def _funds_command(self) -> Command:
        c, state, kind = self._c, self._state(), self._c.number(0, 39)
        if kind < 29:
            self._sent.append(self._deposit() if kind < 13 else self._debit())
            return self._sent[-1]
        if kind < 33:
            return BustTrade(c.among(state.trades[-30:]).trade_id if state.trades else 1)
        instrument = mostly(c, sorted(state.listed())[-2:] or [1], list(state.books))
        if kind < 37:
            rates = mostly(c, [self._rates()] * 4 + [(None, None)], [(None, 0), (0, None)])
            owner = self._wallet().owner if c.number(0, 2) else None
            return SetFees(*rates, mostly(c, [instrument, instrument, None], [77, 2**32 - 1]), owner)
        if kind < 39 or not state.funds.assets:
            return self._funded(state.books[instrument].terms)
        return Asset(mostly(c, ASSETS, ["", "XAU"]), c.among([*self._decimals, 19]))

    def _wallet(self) -> Wallet:
        c = self._c
        owner = self._state().user(c.among(SESSIONS)) if c.number(0, 9) else c.among(OTHER_OWNERS)
        return Wallet(owner, c.among([0, *ACCOUNTS]), mostly(c, [*ASSETS, "USD", "BTC"], ["XAU", ""]))

    def _next_number(self, source: str | None = None) -> tuple[str, int]:
        source = source or mostly(self._c, ["bank", "chain"], ["", "late"])
        last = self._state().funds.sources.get(source, Source()).last_number
        return source, mostly(self._c, [last + 1], [0, last, last + 2, last + 2, 2**64 - 1])

    def _amount(self) -> Decimal:
        usual = Decimal(self._c.among(["3", "8", "8.4", "13", "20", "40"])) * self._scale
        return Decimal(mostly(self._c, [usual], EXTREME_AMOUNTS))

    def _deposit(self) -> Deposit:
        owner, account, asset = self._wallet()
        return Deposit(*self._next_number(), owner, asset, self._amount(), account)

    def _debit(self) -> TransferCommand:
        """Draw a settlement, or a withdrawal or transfer that is often within one unit of the available amount."""
        c, funds, kind = self._c, self._state().funds, self._c.number(0, 2)
        if kind == 0 and funds.withdrawals:
            source, withdrawal = c.among([*list(funds.withdrawals) * 4, ("chain", 2)])
            return SettleWithdrawal(*self._next_number(source), withdrawal, c.among([True, False]))
        owner, account, asset = wallet = self._wallet()
        amount = self._amount()
        if wallet in funds.totals and c.number(0, 1):
            amount = from_units(available(self._state(), wallet) + c.among([0, 0, 1, -1]), funds.assets[asset])
        if kind < 2:
            return Withdraw(*self._next_number(), owner, asset, amount, account)
        payee = self._wallet()
        return Transfer(*self._next_number(), owner, payee.owner, asset, amount, account, payee.account)

    def _retry(self) -> Command | bytes:
        """Repeat a transfer: unchanged, with another encoding of its amount, or with one field changed."""
        command, kind = self._c.among(self._sent), self._c.number(0, 2)
        if kind == 0:
            changes = {"owner": "x", "to_owner": "x", "asset": "X", "amount": 7, "account": 1, "to_account": 1}
            changes |= {"withdrawal": 0, "paid": True}
            name = self._c.among([name for name in changes if hasattr(command, name)])
            return replace(command, **{name: changes[name]})
        if kind == 1 and not isinstance(command, SettleWithdrawal) and 1 <= command.amount < 10**18:
            return with_trailing_zero(command)
        return command


@cache
def _order_terms(seed: int) -> tuple[Any, ...]:
    """Draw an order's fields after its id and instrument."""
    c = SeededChooser(random.Random(seed))
    order = c.among([plain_order, plain_order, plain_order, rich_order, market_order, stop_order])(c)
    return tuple(getattr(order, field.name) for field in fields(order)[2:])


def _remedies(state: EngineState, session: int, order: NewOrder) -> Iterator[Command | Epoch]:
    """Yield actions that undo restrictions, which would otherwise pile up until no order reaches the funds check."""
    book = state.books[order.instrument]
    if book.under_halt is not None:
        yield SetHalt(on=False)
    elif book.phase in (TradingPhase.CLOSED, TradingPhase.HALT):
        yield from (SetPhase(TradingPhase.CONTINUOUS), SetPhase(TradingPhase.OPENING_AUCTION))
    elif book.phase != TradingPhase.CONTINUOUS and indicative(state, order.instrument):
        yield SetPhase(TradingPhase.CONTINUOUS, order.instrument)
    if book.rules != (no_rules := SetInstrumentRules(instrument=order.instrument)) and order.quantity == 1:
        yield no_rules
    for key in (RiskScope.SESSION, session), (RiskScope.ACCOUNT, order.account):
        if (risk := state.risks.get(key)) and (risk.killed or risk.position_max or risk.open_orders_max == 0):
            yield SetKillSwitch(*key, engaged=False) if risk.killed else SetLimits(*key)
    for user, status in state.statuses.items():
        if status.is_restricted:
            yield SetUserStatus(UserAction.ENABLE, *(("", session) if user in state.tenants else (user, 0)))
    if state.assigned:
        yield Epoch()


def with_trailing_zero(command: Deposit | Withdraw | Transfer) -> bytes:
    """Encode a positive amount with one more decimal, as in 1.50 for 1.5."""
    body = command_body(command)
    low, high, exponent = struct.unpack("<Qqb", body[-17:])
    high, low = divmod((high * 2**64 + low) * 10, 2**64)
    return body[:-17] + struct.pack("<Qqb", low, high, exponent - 1)


def coverage_of(step: Step, events: list[Event], state: EngineState) -> Iterator[str]:
    """Name what an executed step has done with funds."""
    action = type(step.action).__name__
    if isinstance(step.action, NewOrder):
        action = {1: "market", 2: "limit", 3: "stop", 4: "stop-limit"}.get(step.action.ord_type, "") + " order"
    if isinstance(step.action, Restore) and state.funds.sources:
        yield "restore"
    if isinstance(step.action, BustTrade) and len(events) > 1:
        yield "cancel after a bust"
    for event in events:
        match event:
            case Rejected() if event.reason >= RejectReason.INSUFFICIENT_FUNDS and action != "bytes":
                yield f"{action} rejected: {event.reason.name}"
            case Administered(template_id=117) if event.id in state.funds.instruments:
                yield "amendment"
            case Administered() if 160 <= event.template_id <= 166:
                yield f"{action} {'repeated' if event.id and event.template_id >= 163 else 'executed'}"
            case Filled(contra_fee=Decimal()):
                yield from _fill_coverage(event, state)
            case _ if getattr(event, "instrument", None) in state.funds.instruments:
                yield _event_coverage(event)


def _fill_coverage(fill: Filled, state: EngineState) -> Iterator[str]:
    yield "fill in an auction" if fill.liquidity == Liquidity.AUCTION else "fill"
    if fill.contra_fee < 0:
        yield "rebate of the whole fee" if fill.contra_fee.copy_negate() == fill.fee else "rebate"
    trade = next(trade for trade in reversed(state.trades) if trade.trade_id == fill.trade_id)
    if trade.settlement.owners != tuple(map(state.user, trade.sessions)):
        yield "fill after a change of owner"


def _event_coverage(event: Event) -> str:
    if isinstance(event, Cancelled):
        return f"cancelled: {event.reason.name}"
    if isinstance(event, TradeBusted):
        return "bust without a settlement" if event.fee is None else "bust"
    return "reported trade" if isinstance(event, Filled) else type(event).__name__

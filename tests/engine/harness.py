"""Test harness around an engine: terse methods send commands and return the events as short strings.

Orders are identified by client order id, which the tests keep unique across sessions.
"""

from decimal import Decimal
from typing import Any, assert_never

from seriatim.engine import (
    Accepted,
    AcceptedExtended,
    Administered,
    Cancelled,
    CancelOrder,
    Command,
    Event,
    Filled,
    Instrument,
    InstrumentDefined,
    Liquidity,
    MassCancel,
    MassCancelled,
    MassCancelResponse,
    NewOrder,
    OrdType,
    PhaseChanged,
    Reduced,
    ReduceOrder,
    Refreshed,
    Rejected,
    Replaced,
    ReplaceOrder,
    SetInstrumentRules,
    SetPhase,
    Side,
    TimeInForce,
    TradeBusted,
    TradingPhase,
    Triggered,
    Uncrossed,
)
from seriatim.schemas import CancelReason, SessionEnd

ME, OTHER, OPERATOR = 7, 8, 1
SECOND = 1_000_000_000
DAY = TimeInForce.DAY
GTC = TimeInForce.GOOD_TILL_CANCEL
GTD = TimeInForce.GOOD_TILL_DATE
IOC = TimeInForce.IMMEDIATE_OR_CANCEL
FOK = TimeInForce.FILL_OR_KILL


class EngineHarness:
    """Drives one engine. Each command method returns summaries of its events."""

    def __init__(self, engine: Any) -> None:
        self.engine = engine

    def do(self, command: Command, session: int = OPERATOR, at: int | None = None) -> list[str]:
        """Execute any command, at time `at` if given."""
        return list(map(summarize, self.engine.apply(session, command, at)))

    def define(self, instrument: int) -> list[str]:
        return self.do(
            Instrument(instrument, "OAK" if instrument == 1 else f"OAK{instrument}", Decimal("0.01"), Decimal(1))
        )

    def buy(
        self, cl_ord_id: int, quantity: int, price: int | None = None, session: int = ME, **options: Any
    ) -> list[str]:
        """Enter a buy: limit or stop limit with a price, market or stop without. `at` sets the time."""
        return self._order(Side.BUY, cl_ord_id, quantity, price, session, options)

    def sell(
        self, cl_ord_id: int, quantity: int, price: int | None = None, session: int = OTHER, **options: Any
    ) -> list[str]:
        """Enter a sell; see `buy`."""
        return self._order(Side.SELL, cl_ord_id, quantity, price, session, options)

    def _order(self, *terms: Any) -> list[str]:
        side, cl_ord_id, quantity, price, session, options = terms
        at, instrument = options.pop("at", None), options.pop("instrument", 1)
        types = (OrdType.MARKET, OrdType.LIMIT) if "stop_price" not in options else (OrdType.STOP, OrdType.STOP_LIMIT)
        ord_type = types[0] if price is None else types[1]
        return self.do(NewOrder(cl_ord_id, instrument, side, quantity, price, ord_type, **options), session, at)

    def cancel(self, cl_ord_id: int, session: int = ME) -> list[str]:
        return self.do(CancelOrder(cl_ord_id), session)

    def reduce(self, cl_ord_id: int, quantity: int, session: int = ME) -> list[str]:
        return self.do(ReduceOrder(cl_ord_id, quantity), session)

    def replace(self, cl_ord_id: int, quantity: int, price: int, session: int = ME, at: int | None = None) -> list[str]:
        """Replace an order, keeping its client order id."""
        return self.do(ReplaceOrder(cl_ord_id, cl_ord_id, price, quantity), session, at)

    def mass_cancel(self, session: int = ME, **filters: Any) -> list[str]:
        return self.do(MassCancel(**filters), session)

    def phase(self, phase: TradingPhase, instrument: int | None = 1, at: int | None = None) -> list[str]:
        return self.do(SetPhase(phase, instrument), at=at)

    def rules(self, **rules: int) -> list[str]:
        """Set the rules of instrument 1."""
        return self.do(SetInstrumentRules(instrument=1, **rules))

    def tick(self, at: int) -> list[str]:
        return list(map(summarize, self.engine.tick(at)))

    def close(self, session: int, end: SessionEnd) -> list[str]:
        """End the session's logon."""
        return list(map(summarize, self.engine.session_closed(session, end)))

    def book(self, side: Side, instrument: int = 1) -> list[tuple[int, int]]:
        """Return the price and displayed quantity of each level, best first."""
        return [(int(level[0]), int(level[1])) for level in self.engine.levels(instrument, side, 100)]

    def queue(self, side: Side, price: int) -> list[tuple[int, int]]:
        """Return the client order id and displayed quantity of each order at a price, in priority order."""
        return [(int(row[1]), int(row[2])) for row in self.engine.queue(1, side, price)]

    def trade(self, price: int, quantity: int = 1, at: int | None = None) -> None:
        """Set the last price by a trade between two unrelated sessions."""
        self.do(NewOrder(900, 1, Side.SELL, quantity, price), 98, at)
        self.do(NewOrder(901, 1, Side.BUY, quantity, price), 99)


def summarize(event: Event) -> str:  # noqa: C901, PLR0911, PLR0912  one arm per event kind
    """Summarise an event. The differential tests cover the fields that this omits."""
    match event:
        case Accepted() | AcceptedExtended():
            return f"{event.cl_ord_id} accepted"
        case Rejected():
            return f"rejected: {event.reason.name}"
        case Filled(contra=None):
            return f"trade {event.trade_id} reported: {event.quantity} @ {event.price}"
        case Filled(own, contra):
            assert contra is not None
            verb = "buys" if event.side == Side.BUY else "sells"
            auction = ", auction" if event.liquidity == Liquidity.AUCTION else ""
            return f"{own.cl_ord_id} {verb} {event.quantity} @ {event.price} with {contra.cl_ord_id}{auction}"
        case Reduced():
            reason = "" if event.reason == CancelReason.REQUESTED else f": {event.reason.name}"
            return f"{event.cl_ord_id} reduced by {event.quantity} to {event.leaves}{reason}"
        case Cancelled():
            return f"{event.cl_ord_id} cancelled {event.quantity}: {event.reason.name}"
        case Replaced():
            priority = "priority kept" if event.priority_kept else "priority lost"
            return f"{event.orig_cl_ord_id} replaced, {event.leaves} @ {event.price}, {priority}"
        case MassCancelled():
            suffix = ", more to come" if event.response == MassCancelResponse.ACCEPTED else ""
            return f"mass cancelled {event.affected}{suffix}"
        case InstrumentDefined():
            return f"instrument {event.instrument.id} defined"
        case Triggered():
            return f"{event.cl_ord_id} triggered"
        case Refreshed():
            return f"{event.cl_ord_id} shows {event.shown} of {event.leaves}"
        case PhaseChanged():
            return f"instrument {event.instrument}: {event.phase.name}"
        case Uncrossed():
            return f"uncrossed {event.volume} @ {event.price}"
        case Administered():
            return f"done: {event.template_id} for {event.id}"
        case TradeBusted(contra=None):
            return f"reported trade {event.trade_id} busted"
        case TradeBusted(trade_id, own, contra):
            assert contra is not None
            return f"trade {trade_id} of {own.cl_ord_id} and {contra.cl_ord_id} busted"
    assert_never(event)

"""The messages that a FIX client may expect, from the order state matrices of FIX and from
docs/reference/fix-messages.md.

A session's requests take effect in the order in which they were sent, whether or not the client waits for responses.
Labels such as F.1.a refer to the order state matrices.
"""

from collections import deque
from dataclasses import dataclass, field
from datetime import UTC, datetime
from decimal import Decimal
from fractions import Fraction

from seriatim.gateways.fix.message import Message
from tests.gateways.model.book import Book, Execution, Order, Terms, is_rounded

NEW, CANCEL, REPLACE, STATUS, MASS_CANCEL = "D", "F", "G", "H", "q"
SIDES = {"buy": "1", "sell": "2"}
TIMES_IN_FORCE = {"day": "0", "gtc": "1", "opg": "2", "ioc": "3", "cls": "7"}
ACCOUNTS = {1: "1", 2: "002", 3: "FUND 3", 4: "fund 3"}
NO_ECHO = dict.fromkeys((22, 47, 48, 109, 447, 448, 452, 453, 526, 528), "")
TRADE_ID_TAGS = {"FIX.4.4": 527, "FIX.5.0SP2": 880}
EXEC_TYPES = {"new": "0", "cancelled": "4", "replaced": "5", "rejected": "8", "fill": "F", "status": "I"}
EXEC_TYPES |= {"bust": "H"} | dict.fromkeys(("auction ended", "instrument retired"), EXEC_TYPES["cancelled"])

Value = str | set[str] | Decimal | Fraction | int | Order
"""The value that a field must have: a text, one of several, a number, a rounded one, or the OrderID of an order."""
Pattern = dict[int, Value]


@dataclass(frozen=True)
class Request:
    """A client's message. A status request names its order in `orig_cl_ord_id`, like a cancel. A mass cancel
    selects the symbol and the side of its `terms`.
    """

    kind: str
    terms: Terms
    cl_ord_id: str = ""
    orig_cl_ord_id: str = ""
    order_id: int = 0
    poss_resend: bool = False
    copy_of: Order | None = None
    """The order that this same message created or changed earlier. None if a PossResend order merely reuses an id."""
    time: datetime = field(default_factory=lambda: datetime.now(UTC))
    """TransactTime (60)."""
    echo: dict[int, str] = field(default_factory=dict)
    """The fields that execution reports must echo."""


@dataclass(eq=False)
class Expected:
    """An expected message, which must match one of the patterns. None in `orders` stands for an unknown order."""

    outcome: str
    patterns: list[Pattern]
    orders: list[Order | None]

    def matches(self, message: Message) -> bool:
        """Return True if the message matches one of the patterns."""
        return any(
            all(field_matches(message, *field_pattern) for field_pattern in pattern.items())
            for pattern in self.patterns
        )

    def __str__(self) -> str:
        texts = ("|".join(f"{tag}={text_of(value)}" for tag, value in pattern.items()) for pattern in self.patterns)
        return f"({self.outcome}) {' or '.join(dict.fromkeys(texts))}"


def text_of(wanted: Value) -> str:
    """Format a pattern's value for a failure report."""
    if isinstance(wanted, Order):
        return str(wanted.order_id or "new")
    return "/".join(sorted(wanted)) if isinstance(wanted, set) else str(wanted)


def field_matches(message: Message, tag: int, wanted: Value) -> bool:
    """Return True if a message matches one field of a pattern."""
    value = message.get(tag)
    match wanted:
        case Order():
            return value == str(wanted.order_id) if wanted.order_id else value.isdigit()
        case set():
            return value in wanted
        case str():
            return value == wanted
        case Fraction():
            return is_rounded(value, wanted)
    return value != "" and Decimal(value) == wanted


def fingerprint(cl_ord_id: str, terms: Terms) -> tuple[object, ...]:
    """Return a request's fingerprint. Requests with different fingerprints are never duplicates across a reset."""
    return cl_ord_id, terms.instrument, terms.side, terms.price, terms.quantity


def any_live(orders: list[Order | None]) -> bool:
    """Return True if any of the orders is live."""
    return any(order and order.is_live for order in orders)


class FixModel:
    """The model of a session, or of one `firm` behind a hub. `send` executes a request on the model's book and appends
    the responses to `expected`, which the firms of a session share.
    """

    def __init__(self, version: str, firm: str, book: Book, expected: deque[Expected]) -> None:
        self.orders: list[Order] = []
        self.firm, self._expected = firm, expected
        self._is_42, self._book = version == "FIX.4.2", book
        self._trade_id_tag = TRADE_ID_TAGS.get(version)
        self._live: list[Order] = []
        self._orders_by_id: dict[str, list[Order | None]] = {}
        """The orders that each ClOrdID has referred to since the last reset, oldest first."""
        self._received: set[str] = set()
        """The ClOrdIDs of the new orders that have reached the venue since the last reset."""
        self._before_reset: set[Order] = set()
        self._sent: set[tuple[object, ...]] = set()
        """The `fingerprint` of every request so far."""

    def reset(self) -> None:
        """Start a new FIX session. Live orders keep their current and former ClOrdIDs; all other ids are forgotten."""
        self._live = [order for order in self._live if order.is_live]
        self._before_reset = {order for order in self.orders if not order.is_live}
        self._orders_by_id = {
            cl_ord_id: [order if order and order.is_live else None for order in referents]
            for cl_ord_id, referents in self._orders_by_id.items()
            if any_live(referents)
        }
        self._orders_by_id |= {order.cl_ord_id: [order] for order in self._live}
        self._received.clear()

    def live_order(self, cl_ord_id: str) -> Order | None:
        """The live order that has this ClOrdID."""
        return next((order for order in self._live if order.is_live and order.cl_ord_id == cl_ord_id), None)

    def may_resend(self, cl_ord_id: str, terms: Terms) -> bool:
        """Return True if the model can predict the effect of PossResend on this order.

        The effect is unpredictable if the id has been used, but not by a new order that reached the venue, or if the
        order's fingerprint matches a request from before a reset, where the outcome depends on the clock.
        """
        is_unused = cl_ord_id not in self._orders_by_id and fingerprint(cl_ord_id, terms) not in self._sent
        return cl_ord_id in self._received or is_unused

    def candidate_orders(self, cl_ord_id: str, order_id: int = 0) -> list[Order | None]:
        """The orders that a response to a request with these ids may describe, the most likely last."""
        if order_id:
            order = next((order for order in reversed(self.orders) if order.order_id == order_id), None)
            others = [
                other for other in self.candidate_orders(cl_ord_id) if other and other.is_live and other is not order
            ]
            return [*others, *([None] if order in self._before_reset else []), order]
        referents = self._orders_by_id.get(cl_ord_id, [None])
        latest = self.live_order(cl_ord_id) or referents[-1]
        if latest and latest.is_live:
            return [latest]
        return referents.copy() if latest and latest.cl_ord_id == cl_ord_id else [None, *referents]

    def fixed_terms(self, terms: Terms) -> dict[int, str]:
        """Return Account (1), OrdType (40) and TimeInForce (59) in the session's version."""
        fields = {1: ACCOUNTS[terms.account], 40: "2", 59: TIMES_IN_FORCE[terms.time_in_force]}
        return fields | {40: "B", 59: "0"} if self._is_42 and terms.time_in_force == "cls" else fields

    def send(self, request: Request) -> None:
        """Execute a request."""
        self._sent.add(fingerprint(request.cl_ord_id, request.terms))
        if request.kind == NEW:
            self._new(request)
        elif request.kind == MASS_CANCEL:
            self._mass_cancel(request)
        elif request.copy_of:
            self._status("resent change", [request.copy_of])
        elif request.kind == STATUS:
            self._status(
                "status", self.candidate_orders("" if request.order_id else request.orig_cl_ord_id, request.order_id)
            )
        else:
            self._change(request)

    def _new(self, request: Request) -> None:
        cl_ord_id, existing = request.cl_ord_id, self.live_order(request.cl_ord_id)
        refusal = self._book.refusal(request.terms)
        if request.copy_of:
            self._status("resent order", [request.copy_of])
        elif request.poss_resend and cl_ord_id in self._received:  # F.1.b
            self._status("resent order", [existing] if existing else self._orders_by_id[cl_ord_id].copy())
        elif existing:  # F.1.a: the reject has the status of the live order
            pattern: Pattern = {35: "8", 150: "8", 11: cl_ord_id, 37: existing, 39: self._ord_status(existing)}
            self._expect("duplicate order", [pattern], [existing])
        elif refusal:
            self._orders_by_id.setdefault(cl_ord_id, []).append(None)
            if refusal in ("would_trade", "wrong_phase") and not any_live(self._orders_by_id[cl_ord_id]):
                self._received.add(cl_ord_id)
            pattern = {35: "8", 150: "8", 39: "8", 11: cl_ord_id, 1: ACCOUNTS[request.terms.account], **request.echo}
            self._expect("refused order", [pattern], [None])
        else:
            order = Order(request.terms, self._book.listed[request.terms.instrument], self._on_execution, cl_ord_id)
            order.echo, order.on_venue_cancel = request.echo, self._report
            self.orders.append(order)
            self._live.append(order)
            self._orders_by_id.setdefault(cl_ord_id, []).append(order)
            self._received.add(cl_ord_id)
            self._book.add(order)
            self._report("new", order)
            self._book.match(order)
            if order.is_live and order.terms.time_in_force == "ioc":  # I.1.b
                self._book.remove(order)
                self._report("cancelled", order)

    def _change(self, request: Request) -> None:
        candidates = self.candidate_orders(request.orig_cl_ord_id, request.order_id)
        order, referents = candidates[-1], self._orders_by_id.setdefault(request.cl_ord_id, [])
        if order is None or not self._is_valid(request, order):  # B.1.c, B.1.f, C.1.c, D.2.c
            response_to = "1" if request.kind == CANCEL else "2"
            reject: Pattern = {35: "9", 11: request.cl_ord_id, 434: response_to, 526: request.echo.get(526, "")}
            states = [
                {37: candidate, 39: self._ord_status(candidate)} if candidate else {37: "NONE", 39: "8"}
                for candidate in candidates
            ]
            self._expect("cancel reject", [reject | state for state in states], candidates)
            if not self.live_order(request.cl_ord_id):
                referents += candidates  # a pipelined request names the order by this id
        elif request.kind == CANCEL:
            self._book.remove(order)
            self._report("cancelled", order, {11: request.cl_ord_id, 41: order.cl_ord_id, **request.echo})
            referents.append(order)
        else:
            previous, order.cl_ord_id = order.cl_ord_id, request.cl_ord_id
            order.echo = order.echo | {54: SIDES[order.terms.side]} | request.echo
            self._book.amend(order, request.terms)
            self._report("replaced", order, {41: previous})
            self._book.match(order)
            referents.append(order)

    def _mass_cancel(self, request: Request) -> None:
        selected = [] if request.poss_resend else self._book.queue(request.terms.instrument, request.terms.side)
        for order in self._live:
            if order in selected:
                self._book.remove(order)
                self._report("cancelled", order)
        outcome = "resent mass cancel" if request.poss_resend else "mass cancel"
        self._expect(outcome, [{35: "r", 11: request.cl_ord_id, 531: "1"}], [])

    def _is_valid(self, request: Request, order: Order) -> bool:
        terms = request.terms
        if not order.is_live or request.orig_cl_ord_id not in ("", order.cl_ord_id):
            return False
        if request.kind == CANCEL:
            return (terms.instrument, terms.side) == (order.terms.instrument, order.terms.side)
        is_duplicate = self.live_order(request.cl_ord_id) not in (None, order)
        return not (is_duplicate or terms.differs_from(order.terms) or self._book.refusal(terms, order.filled))

    def _status(self, outcome: str, candidates: list[Order | None]) -> None:
        kind: Pattern = {35: "8", 20: "3"} if self._is_42 else {35: "8", 150: "I"}
        states = [self._state(order) if order else {37: "NONE", 39: "8"} for order in candidates]
        self._expect(outcome, [kind | state for state in states], candidates)

    def _on_execution(self, execution: Execution) -> None:
        (order, trade, is_bust), tag = execution, self._trade_id_tag
        if is_bust:
            by_version: Pattern = {tag: trade.id} if tag else {150: {"1", "2"}, 20: "1"}
            self._report("bust", order, {32: 0, **by_version})
        else:
            by_version = {tag: trade.id} if tag else {150: self._ord_status(order)}
            self._report("fill", order, {31: trade.price, 32: trade.quantity, **by_version})

    def _expect(self, outcome: str, patterns: list[Pattern], orders: list[Order | None]) -> None:
        self._expected.append(Expected(outcome, [pattern | {128: self.firm} for pattern in patterns], orders))

    def _report(self, outcome: str, order: Order, fields: Pattern | None = None) -> None:
        pattern = {35: "8", 150: EXEC_TYPES[outcome], 11: order.cl_ord_id, **self._state(order), **(fields or {})}
        self._expect(outcome, [pattern], [order])

    def _state(self, order: Order) -> Pattern:
        terms = order.terms
        fixed = {55: terms.instrument, 54: SIDES[terms.side], **self.fixed_terms(terms), **NO_ECHO, **order.echo}
        amounts = {44: terms.price, 38: terms.quantity, 14: order.filled, 151: order.leaves, 6: order.average_price}
        return {37: order, 39: self._ord_status(order), **fixed, **amounts}

    def _ord_status(self, order: Order) -> str | set[str]:
        if not order.is_live:
            return "2" if order.status == "filled" else "4"
        if order.filled:
            return "1"
        return {"0", "5"} if self._is_42 else "0"  # FIX 4.2 has the status "replaced"

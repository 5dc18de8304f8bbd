"""The random requests of a FIX session, or of one firm behind a hub."""

from collections import deque
from collections.abc import Iterator
from dataclasses import replace

from tests.gateways.model.book import Book, Order
from tests.gateways.model.choices import Choices
from tests.gateways.model.fix_model import CANCEL, MASS_CANCEL, NEW, REPLACE, SIDES, STATUS, Expected, FixModel, Request

IDS_REUSED = 20
"""A reused ClOrdID is drawn from this many most recent ones."""
MIFID_ROLE = "122"
"""A PartyRole (452) that the stock dictionaries lack."""


class Firm:
    """A source of requests, with its model. Every firm numbers its ClOrdIDs from 1, so they collide behind a hub."""

    def __init__(self, version: str, name: str, book: Book, choices: Choices, expected: deque[Expected]) -> None:
        self._version, self._book, self._choices = version, book, choices
        self.model = FixModel(version, name, book, expected)
        self._ids: list[str] = []
        self._reused: set[str] = set()
        self._resendable: list[Request] = []
        """The accepted orders, as they would be sent again."""
        self._mass_cancels = 0

    def chain(self) -> Iterator[Request]:
        """Yield requests, mostly about one order. Execute each on the model before taking the next."""
        orders, choices = self.model.orders, self._choices
        order, last_id = None, ""
        for _ in range(choices.chain_length()):
            if orders and (order is None or choices.random() < 0.25):
                order = choices.order(orders)
                last_id = order.cl_ord_id
            count = len(orders)
            request = (
                self._new_order() if order is None or choices.random() < 0.35 else self._request_about(order, last_id)
            )
            yield (request := self._with_echo(request))
            if len(orders) > count:
                order, last_id = orders[-1], request.cl_ord_id
                self._resendable.append(replace(request, poss_resend=True, copy_of=order))
                yield from self._late_cancels(order)
            elif order and request.kind == REPLACE:  # a sender chains its ids as if every replace succeeded
                last_id = request.cl_ord_id if choices.uses("stale-ids") else order.cl_ord_id
        if order and order.is_live and choices.uses("poss-resend", 0.1):
            yield from self._resent_change(order)
        if self._version != "FIX.4.2" and not self.model.firm and choices.uses("mass-cancels", 0.06):
            yield from self._mass_cancel()

    def enlargement(self, order: Order, keeps_id: bool = False) -> Request:
        """Return a valid replace that raises a live order's quantity, and so cannot trade."""
        terms = replace(order.terms, quantity=order.terms.quantity + 2)
        return Request(REPLACE, terms, order.cl_ord_id if keeps_id else self._id(0), order.cl_ord_id)

    def fields(self, request: Request) -> dict[int, object]:
        """Return the fields of a request's FIX message."""
        terms = request.terms
        ids = {11: request.cl_ord_id, 11 if request.kind == STATUS else 41: request.orig_cl_ord_id}
        fields = {**ids, 37: request.order_id, 55: terms.instrument, 54: SIDES[terms.side], 97: request.poss_resend}
        fields |= {18: "6"} if request.kind in (NEW, REPLACE) and terms.post_only else {}
        fields |= {115: self.model.firm, 530: int(request.kind == MASS_CANCEL)}
        fields = {tag: value for tag, value in fields.items() if value}
        if request.kind in (NEW, REPLACE):
            fields |= {38: terms.quantity, 44: terms.price, 21: 1, **self.model.fixed_terms(terms)}
        fields |= request.echo | ({55: "[N/A]"} if 48 in request.echo else {})
        if request.kind != STATUS:
            fields[60] = request.time
        return fields

    def _resent_change(self, order: Order) -> Iterator[Request]:
        """Replace an order twice, perhaps under its own ClOrdID, and resend the first request, which must not act."""
        keeps_id, requests = self._choices.uses("reused-ids", 0.5), []
        self._reused |= {order.cl_ord_id} if keeps_id else set()
        for _ in range(2):
            requests.append(self.enlargement(order, keeps_id))
            yield requests[-1]
        yield replace(requests[0], poss_resend=True, copy_of=order)

    def _mass_cancel(self) -> Iterator[Request]:
        """Cancel one side of a book. Then perhaps enter an order there, which a resend of the request must spare."""
        self._mass_cancels += 1
        yield (request := Request(MASS_CANCEL, self._choices.new_terms(), f"mass{self._mass_cancels}"))
        if self._choices.uses("poss-resend", 0.7):
            yield Request(NEW, request.terms, self._id(0))
            yield replace(request, poss_resend=True)

    def _new_order(self) -> Request:
        choices, terms = self._choices, self._choices.new_terms()
        copies = [request for request in self._resendable[-IDS_REUSED:] if request.cl_ord_id not in self._reused]
        if copies and choices.uses("poss-resend", 0.08):
            return choices.choice(copies)
        if choices.uses("auctions", 0.6 if self._book.auction else 0.02):
            terms = replace(terms, time_in_force=choices.choice(("opg", "cls", self._book.auction or "cls")))
        if choices.uses("refusals", 0.1):
            terms = (
                replace(terms, instrument=choices.unknown_symbol())
                if choices.random() < 0.1
                else choices.invalid(terms)
            )
        poss_resend = choices.uses("poss-resend", 0.2)
        cl_ord_id = self._id(0.8 if poss_resend else 0.35)
        return Request(NEW, terms, cl_ord_id, poss_resend=poss_resend and self.model.may_resend(cl_ord_id, terms))

    def _with_echo(self, request: Request) -> Request:
        choices, is_42 = self._choices, self._version == "FIX.4.2"
        if request.copy_of or request.kind == STATUS or not choices.uses("echo", 0.6):
            return request
        name, capacity = f"n{choices.randrange(1_000)}", choices.choice("AP")
        parts = [] if is_42 else [{526: name}]
        if request.kind != CANCEL:
            parties = {453: "1", 448: name, 447: "D", 452: choices.choice(("3", MIFID_ROLE))}
            parts += [{47: capacity}, {109: name}] if is_42 else [{528: capacity}, parties]
            parts += [{48: request.terms.instrument, 22: "8"}]
            parts += [{54: choices.choice("56")}] if request.terms.side == "sell" else []
        chosen = [part for part in parts if choices.random() < 0.5]
        return replace(request, echo={tag: value for part in chosen for tag, value in part.items()})

    def _request_about(self, order: Order, last_id: str) -> Request:
        choices = self._choices
        kind, order_id = choices.choice((REPLACE, REPLACE, REPLACE, CANCEL, CANCEL, STATUS)), 0
        if choices.uses("stale-ids", 0.1):
            last_id = choices.choice(self._ids[-IDS_REUSED:])
        if order.order_id and choices.uses("order-ids", 0.4):
            is_optional = self._version == "FIX.5.0SP2" or (kind == STATUS and self._version == "FIX.4.4")
            order_id, last_id = order.order_id, "" if is_optional and choices.random() < 0.7 else last_id
            if kind != STATUS and choices.random() < (0.5 if self.model.firm else 0.1):  # perhaps another trader's
                order_id = (
                    choices.choice([*self._book.queue(order.terms.instrument, order.terms.side), order]).order_id
                    or order_id
                )
        target = self.model.candidate_orders(last_id, order_id)[-1] or order
        if kind == STATUS:
            return Request(kind, target.terms, "", last_id, order_id)
        terms = choices.amended(target.terms, target.listing)
        if choices.uses("other-terms", 0.15):
            terms = choices.other(terms)
        elif choices.uses("refusals", 0.1):
            terms = choices.invalid(terms)
        return Request(kind, terms, self._id(0.15 if kind == REPLACE else 0), last_id, order_id)

    def _late_cancels(self, order: Order) -> list[Request]:
        """Return a cancel by OrderID for the previous order with this ClOrdID. This case rarely arises by chance."""
        predecessors = [
            earlier for earlier in self.model.orders if earlier.cl_ord_id == order.cl_ord_id and earlier.order_id
        ]
        if not (predecessors and self._choices.has("order-ids")):
            return []
        old, orig_cl_ord_id = predecessors[-1], "" if self._version == "FIX.5.0SP2" else order.cl_ord_id
        return [Request(CANCEL, old.terms, f"late{old.order_id}", orig_cl_ord_id, old.order_id)]

    def _id(self, reuse_probability: float) -> str:
        if self._ids and self._choices.uses("reused-ids", reuse_probability):
            self._reused.add(cl_ord_id := self._choices.choice(self._ids[-IDS_REUSED:]))
            return cl_ord_id
        self._ids.append(f"c{len(self._ids) + 1}")
        return self._ids[-1]

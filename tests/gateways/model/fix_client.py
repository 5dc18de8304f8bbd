"""A FIX client that sends random chains of requests and checks every message against its model."""

import socket
import time
from collections.abc import Callable, Sequence
from concurrent.futures import ThreadPoolExecutor
from contextlib import suppress
from dataclasses import replace

from seriatim.errors import Disconnected, NoAnswer
from seriatim.gateways.fix.client import FixClient
from seriatim.gateways.fix.message import Message
from tests.gateways.model.book import Book, Order
from tests.gateways.model.choices import Choices
from tests.gateways.model.fix_model import CANCEL, NEW, REPLACE, SIDES, STATUS, Expected, FixModel, Request
from tests.gateways.model.history import RETRY_S, History, Mismatch
from tests.waiting import TIMEOUT_S

IDS_REUSED = 20
"""A reused ClOrdID is drawn from this many most recent ones."""
ENVELOPE = {8, 9, 10, 34, 43, 49, 52, 56, 97, 122}
NOT_SHOWN = (ENVELOPE - {43, 97}) | {6, 17, 21, 60}


class PipeliningClient(FixClient):
    """A client that can send several messages in one TCP segment, so that the gateway reads all before it responds."""

    def cork(self, is_corked: bool) -> None:
        """Hold back outbound data, or flush it."""
        assert self._socket is not None
        self._socket.setsockopt(socket.IPPROTO_TCP, socket.TCP_CORK, is_corked)

    def disconnect(self) -> None:
        """Close the connection without a logout, discarding unread data."""
        self._close()


class ModelFixClient:
    """A trader with one session. Logs on when it has something to send, and after each disconnect."""

    def __init__(self, version: str, port: int, book: Book, choices: Choices, history: History) -> None:
        self._version, self._port, self._choices, self._history = version, port, choices, history
        self._book, self._model = book, FixModel(version, book)
        self._client = self._new_client(reset=True)
        self._is_logged_on, self._is_reset = False, False
        self._status = ""
        self._ids: list[str] = []
        self._reused: set[str] = set()
        self._resendable: list[Request] = []
        """The accepted orders, as they would be sent again."""
        self._seen: set[tuple[tuple[int, str], ...]] = set()
        self.reports: dict[str, Message] = {}
        """The execution reports other than responses to status requests, by ExecID (17)."""

    def trade(self, interrupt: Callable[[], None] = lambda: None) -> None:
        """Send a chain of requests, mostly about one order, and call `interrupt` before reading any response."""
        self._ensure_logged_on()
        orders, choices = self._model.orders, self._choices
        chain, order, last_id = [], None, ""
        for _ in range(choices.chain_length()):
            if orders and (order is None or choices.random() < 0.25):
                order = choices.order(orders)
                last_id = order.cl_ord_id
            count = len(orders)
            request = (
                self._new_order() if order is None or choices.random() < 0.35 else self._request_about(order, last_id)
            )
            request = self._with_echo(request)
            chain.append(self._execute(request))
            if len(orders) > count:
                order, last_id = orders[-1], request.cl_ord_id
                self._resendable.append(replace(request, poss_resend=True, copy_of=order))
                chain += map(self._execute, self._late_cancels(order))
            elif order and request.kind == REPLACE:  # a sender chains its ids as if every replace succeeded
                last_id = request.cl_ord_id if choices.uses("stale-ids") else order.cl_ord_id
        self._send(chain)
        interrupt()
        self._read()

    def await_status(self, previous: str, current: str) -> None:
        """Request TradSesStatus (340) until it is `current`. It comes from a recorder, which may lag."""
        self._ensure_logged_on()
        self._status, deadline = "", time.monotonic() + TIMEOUT_S
        while self._status != current:
            allowed = {previous, current} if time.monotonic() < deadline else current
            self._model.expected.append(Expected("session status", [{35: "h", 335: "s", 340: allowed}], []))
            self._send([("g", {335: "s", 263: 0})])
            self._read()

    def drop_connection(self) -> None:
        """Disconnect without a logout, and log on again."""
        self._history.add_context(f"{self._version} drops its connection", self._model.orders)
        self._log_on()

    def leave(self) -> None:
        """Log out or disconnect, and choose whether the next logon resets the sequence numbers."""
        if self._is_logged_on and self._choices.uses("absences", 0.4):
            self._history.add_context(f"{self._version} disconnects", self._model.orders)
            self._client.disconnect()
            self._is_logged_on = False
        else:
            self._log_out([])
        if self._choices.uses("resets", 0.7):
            self._client, self._is_reset = self._new_client(reset=True), True
        if not self._choices.uses("absences"):
            self._ensure_logged_on()
            self._read()

    def call_operator(self, fix_session: Callable[..., str]) -> None:
        """Have the operator disconnect the session while requests are in flight, and then set its sequence numbers."""
        name = f"{self._version.replace('FIX.5.0SP2', 'FIXT.1.1')}:DESK->SERIATIM"
        self._history.add_context(f"the operator disconnects and renumbers {self._version}", self._model.orders)

        def disconnect() -> None:
            with ThreadPoolExecutor(1) as pool:
                closed = pool.submit(fix_session, "disconnect", name)
                with suppress(Disconnected):
                    while True:
                        self._check(self._client.receive(TIMEOUT_S))
                closed.result()
            self._log_on()

        self.trade()  # reconnects if the gateway has restarted
        self.trade(disconnect)
        self._client.disconnect()
        self._client, self._is_logged_on, self._is_reset = self._new_client(reset=False), False, True
        if self._choices.random() < 0.3:
            fix_session("reset", name)
        else:
            self._client.next_out, self._client.next_in = self._choices.sample(range(1, 200), 2)
            fix_session("set", name, "--next-in", self._client.next_out, "--next-out", self._client.next_in)
        self._history.checked["FIX operator"] += 1
        self.trade()

    def end_day(self) -> None:
        """Log out. The next logon has MsgSeqNum (34) 1 and no ResetSeqNumFlag (141)."""
        if self._is_logged_on:
            self._log_out([])
        self._client, self._is_reset = self._new_client(reset=False), True

    def finish(self) -> None:
        """Check the status of every live order, and log out."""
        self._log_out([order for order in self._model.orders if order.is_live])

    def _new_order(self) -> Request:
        choices, terms = self._choices, self._choices.new_terms()
        copies = [request for request in self._resendable[-IDS_REUSED:] if request.cl_ord_id not in self._reused]
        if copies and choices.uses("poss-resend", 0.08):
            return choices.choice(copies)
        if choices.uses("auctions", 0.6 if self._book.auction else 0.02):
            terms = replace(terms, time_in_force=choices.choice(("opg", "cls", self._book.auction or "cls")))
        if choices.uses("refusals", 0.1):
            terms = replace(terms, instrument="FIR") if choices.random() < 0.1 else choices.invalid(terms)
        poss_resend = choices.uses("poss-resend", 0.2)
        cl_ord_id = self._id(0.8 if poss_resend else 0.35)
        return Request(NEW, terms, cl_ord_id, poss_resend=poss_resend and self._model.may_resend(cl_ord_id, terms))

    def _with_echo(self, request: Request) -> Request:
        choices, is_42 = self._choices, self._version == "FIX.4.2"
        if request.copy_of or request.kind == STATUS or not choices.uses("echo", 0.6):
            return request
        name, capacity = f"n{choices.randrange(1_000)}", choices.choice("AP")
        parts = [] if is_42 else [{526: name}]
        if request.kind != CANCEL:
            parties = {453: "1", 448: name, 447: "D", 452: "3"}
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
            if kind != STATUS and choices.random() < 0.1:  # perhaps another trader's
                order_id = choices.choice([*self._book.queue("OAK", order.terms.side), order]).order_id or order_id
        terms = (self._model.candidate_orders(last_id, order_id)[-1] or order).terms
        if kind == STATUS:
            return Request(kind, terms, "", last_id, order_id)
        terms = choices.amended(terms)
        if choices.uses("other-terms", 0.15):
            terms = choices.other(terms)
        elif choices.uses("refusals", 0.1):
            terms = choices.invalid(terms)
        return Request(kind, terms, self._id(0.15 if kind == REPLACE else 0), last_id, order_id)

    def _late_cancels(self, order: Order) -> list[Request]:
        """Return a cancel by OrderID for the previous order with this ClOrdID. This case rarely arises by chance."""
        predecessors = [
            earlier for earlier in self._model.orders if earlier.cl_ord_id == order.cl_ord_id and earlier.order_id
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

    def _execute(self, request: Request) -> tuple[str, dict[int, object]]:
        """Execute a request on the model, and return its FIX message."""
        terms, count = request.terms, len(self._model.expected)
        self._model.send(request)
        ids = {11: request.cl_ord_id, 11 if request.kind == STATUS else 41: request.orig_cl_ord_id}
        fields = {**ids, 37: request.order_id, 55: terms.instrument, 54: SIDES[terms.side], 97: request.poss_resend}
        fields |= {18: "6"} if request.kind in (NEW, REPLACE) and terms.post_only else {}
        fields = {tag: value for tag, value in fields.items() if value}
        if request.kind in (NEW, REPLACE):
            fields |= {38: terms.quantity, 44: terms.price, 21: 1, **self._model.fixed_terms(terms)}
        fields |= request.echo | ({55: "[N/A]"} if 48 in request.echo else {})
        if request.kind != STATUS:
            fields[60] = request.time
        text = format_message(Message(((35, request.kind), *((tag, str(value)) for tag, value in fields.items()))))
        response = self._model.expected[count]
        self._history.add(f"{self._version} > {text}", [response, *response.orders])
        return request.kind, fields

    def _log_out(self, orders: Sequence[Order]) -> None:
        """Log out, after querying the status of these orders and of an unknown one so that nothing remains unread."""
        self._ensure_logged_on()
        requests = [Request(STATUS, order.terms, "", order.cl_ord_id) for order in orders]
        requests.append(Request(STATUS, self._choices.new_terms(), "", "unknown"))
        self._send([self._execute(request) for request in requests])
        self._read()
        for message in self._client.log_out(TIMEOUT_S):
            self._check(message)
        self._is_logged_on = False
        self._history.add_context(f"{self._version} logs out", self._model.orders)

    def _send(self, chain: Sequence[tuple[str, dict[int, object]]]) -> None:
        self._client.cork(True)
        for kind, fields in chain:
            try:
                self._client.send(kind, fields)
            except Disconnected:
                self._log_on()  # the message has a sequence number, so the gateway requests a resend
        self._client.cork(False)

    def _read(self) -> None:
        deadline = time.monotonic() + TIMEOUT_S
        while expected := self._model.expected:
            try:
                self._check(self._client.receive(deadline - time.monotonic()))
            except (Disconnected, NoAnswer) as error:
                if time.monotonic() >= deadline:
                    raise Mismatch(f"{error}; expected {expected[0]}", expected[0].orders) from None
                self._log_on()

    def _check(self, message: Message) -> None:
        expected, body = self._model.expected, tuple(field for field in message.fields if field[0] not in ENVELOPE)
        if message.get(97) == "Y" and body in self._seen:
            return  # a report that was not confirmed before a reset is resent
        self._seen.add(body)
        if message.kind == "8" and message[17] != "0":
            self.reports[message[17]] = message
        if len(expected) > 1 and expected[0].outcome == expected[1].outcome == "fill" and expected[1].matches(message):
            expected[0], expected[1] = expected[1], expected[0]  # either side of a self-trade may come first
        orders = self._model.candidate_orders("", message.unsigned(37)) + (
            [expected[0], *expected[0].orders] if expected else []
        )
        self._history.add(f"{self._version} < {format_message(message)}", orders)
        if not expected or not expected[0].matches(message):
            expectation = expected[0] if expected else "no message"
            raise Mismatch(f"{self._version} expected {expectation}\nand received {format_message(message)}", orders)
        self._status = message.get(340)
        matched = expected.popleft()
        self._history.checked[f"FIX {matched.outcome}"] += 1
        if matched.outcome == "new":
            matched.orders[0].order_id = message.unsigned(37)

    def _ensure_logged_on(self) -> None:
        if self._is_logged_on:
            return
        reset = " after a reset" if self._is_reset else ""
        self._history.add_context(f"{self._version} logs on{reset}", self._model.orders)
        if self._is_reset:
            self._model.reset()
            self._history.checked["FIX report from before a reset"] += len(self._model.expected)
        self._log_on()
        self._is_logged_on, self._is_reset = True, False

    def _new_client(self, reset: bool) -> PipeliningClient:
        settings = {"version": self._version, "heartbeat_s": 0, "timeout_s": TIMEOUT_S, "resend": True, "reset": reset}
        return PipeliningClient("127.0.0.1", self._port, sender="DESK", target="SERIATIM", **settings)

    def _log_on(self) -> None:
        """Log on, retrying until the venue has noticed that the previous connection or gateway is gone."""
        deadline = time.monotonic() + TIMEOUT_S
        while True:
            try:
                return self._client.log_on()
            except Disconnected as error:
                if time.monotonic() >= deadline:
                    raise Mismatch(f"{self._version} cannot log on: {error}") from None
                time.sleep(RETRY_S)


def format_message(message: Message) -> str:
    """Format a message for the history, without the fields in `NOT_SHOWN`."""
    return "|".join(f"{tag}={value}" for tag, value in message.fields if tag not in NOT_SHOWN)

"""A FIX client that sends random chains of requests and checks every message against its model."""

import socket
import time
from collections import deque
from collections.abc import Callable, Sequence
from concurrent.futures import ThreadPoolExecutor
from contextlib import suppress

from seriatim.errors import Disconnected, NoAnswer
from seriatim.gateways.fix.client import FixClient
from seriatim.gateways.fix.message import Message
from tests.gateways.model.book import Book, Order
from tests.gateways.model.choices import Choices
from tests.gateways.model.fix_firm import Firm
from tests.gateways.model.fix_model import STATUS, Expected, Request
from tests.gateways.model.history import RETRY_S, History, Mismatch
from tests.waiting import TIMEOUT_S

FIRMS = {"DESK": [""], "HUB": ["FIRM-A", "FIRM-B"]}
"""The values of OnBehalfOfCompID (115) that each sender uses."""
ENVELOPE = {8, 9, 10, 34, 43, 49, 52, 56, 97, 122}
NOT_SHOWN = (ENVELOPE - {43, 97}) | {17, 21, 60}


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

    def __init__(self, version: str, port: int, book: Book, choices: Choices, history: History, *, sender: str) -> None:
        self._version, self._port, self._choices, self._history = version, port, choices, history
        self.sender, self._name = sender, f"{sender} {version}"
        self._expected: deque[Expected] = deque()
        self._firms = [Firm(version, name, book, choices, self._expected) for name in FIRMS[sender]]
        self._client = self._new_client(reset=True)
        self._is_logged_on, self._is_reset = False, False
        self._status = ""
        self._recent: list[Message] = []
        """The messages since the last chain was sent, except those from before a reset."""
        self._seen: set[tuple[tuple[int, str], ...]] = set()
        self.reports: dict[str, Message] = {}
        """The execution reports other than responses to status requests, by ExecID (17)."""

    @property
    def has_live_orders(self) -> bool:
        """True if one of the session's orders is live."""
        return any(order.is_live for order in self._orders)

    @property
    def _orders(self) -> list[Order]:
        return [order for firm in self._firms for order in firm.model.orders]

    def trade(self, interrupt: Callable[[], None] = lambda: None) -> None:
        """Send a chain of requests for each firm, and call `interrupt` before reading any response."""
        self._ensure_logged_on()
        self._recent.clear()
        firms = self._choices.sample(self._firms, len(self._firms))
        self._send([self._execute(firm, request) for firm in firms for request in firm.chain()])
        interrupt()
        self._read()

    def enlarge(self, order: Order) -> None:
        """Raise an order's quantity, if it is this session's."""
        for firm in self._firms:
            if order in firm.model.orders:
                self._ensure_logged_on()
                self._send([self._execute(firm, firm.enlargement(order))])
                self._read()

    def catch_up(self) -> None:
        """Read the reports that others have caused, unless the session is logged out."""
        if self._is_logged_on:
            self._read()

    def check_revoked(self) -> None:
        """Check that the gateway closes the connection, and refuses a logon."""
        with suppress(Disconnected):
            with suppress(NoAnswer):
                self._check(self._client.receive(TIMEOUT_S))
            raise Mismatch(f"{self._name} is revoked, and still connected")
        self._is_logged_on = False
        with suppress(Disconnected):
            self._new_client(reset=True).log_on()
            raise Mismatch(f"{self._name} is revoked, and can log on")

    def reset_at_next_logon(self) -> None:
        """Send ResetSeqNumFlag (141) in the next logon. The session must be logged out."""
        self._client, self._is_reset = self._new_client(reset=True), True

    def await_status(self, previous: str, current: str) -> None:
        """Request TradSesStatus (340) until it is `current`. It comes from a recorder, which may lag."""
        self._ensure_logged_on()
        self._status, deadline = "", time.monotonic() + TIMEOUT_S
        while self._status != current:
            allowed = {previous, current} if time.monotonic() < deadline else current
            self._expected.append(Expected("session status", [{35: "h", 335: "s", 340: allowed}], []))
            self._send([("g", {335: "s", 263: 0})])
            self._read()

    def drop_connection(self) -> None:
        """Disconnect without a logout, and log on again."""
        self._history.add_context(f"{self._name} drops its connection", self._orders)
        self._log_on()

    def leave(self) -> None:
        """Log out or disconnect, and choose whether the next logon resets the sequence numbers."""
        if self._is_logged_on and self._choices.uses("absences", 0.4):
            self._history.add_context(f"{self._name} disconnects", self._orders)
            self._client.disconnect()
            self._is_logged_on = False
        else:
            self._log_out([])
        if self._choices.uses("resets", 0.7):
            self.reset_at_next_logon()
        if not self._choices.uses("absences"):
            self._ensure_logged_on()
            self._read()

    def call_operator(self, fix_session: Callable[..., str]) -> None:
        """Have the operator disconnect the session while requests are in flight, and then set its sequence numbers."""
        name = f"{self._version.replace('FIX.5.0SP2', 'FIXT.1.1')}:{self.sender}->SERIATIM"
        self._history.add_context(f"the operator disconnects and renumbers {self._name}", self._orders)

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
        self._lose_store(lambda next_in: fix_session("set", name, "--next-in", next_in))

    def _lose_store(self, set_next_in: Callable[[int], object]) -> None:
        """Have only the inbound sequence number set, and request the latest messages again."""
        self._log_out([])
        self._client = self._new_client(reset=False)
        self._client.next_out, self._client.next_in = self._choices.randint(2, 200), self._recent[0].number
        self._history.add_context(f"the operator sets the inbound sequence number of {self._name}", self._orders)
        set_next_in(self._client.next_out)
        self._expected.extend(Expected("resent report", [dict(body_of(each))], []) for each in self._recent)
        self.trade()

    def end_day(self) -> None:
        """Log out. The next logon has MsgSeqNum (34) 1 and no ResetSeqNumFlag (141)."""
        if self._is_logged_on:
            self._log_out([])
        self._client, self._is_reset = self._new_client(reset=False), True

    def check_live_orders(self) -> None:
        """Check the status of every live order, and log out."""
        self._log_out([order for order in self._orders if order.is_live])

    def _execute(self, firm: Firm, request: Request) -> tuple[str, dict[int, object]]:
        """Execute a request on the model, and return its FIX message."""
        fields, count = firm.fields(request), len(self._expected)
        firm.model.send(request)
        self._history.checked["FIX request behind a hub"] += 115 in fields
        text = format_message(Message(((35, request.kind), *((tag, str(value)) for tag, value in fields.items()))))
        response = self._expected[count]
        self._history.add(f"{self._name} > {text}", [response, *response.orders])
        return request.kind, fields

    def _log_out(self, orders: Sequence[Order]) -> None:
        """Log out, after querying the status of these orders and of an unknown one so that nothing remains unread."""
        self._ensure_logged_on()
        for firm in self._firms:
            requests = [Request(STATUS, each.terms, "", each.cl_ord_id) for each in firm.model.orders if each in orders]
            requests.append(Request(STATUS, self._choices.new_terms(), "", "unknown"))
            self._send([self._execute(firm, request) for request in requests])
        self._read()
        for message in self._client.log_out(TIMEOUT_S):
            self._check(message)
        self._is_logged_on = False
        self._history.add_context(f"{self._name} logs out", self._orders)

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
        while expected := self._expected:
            try:
                self._check(self._client.receive(deadline - time.monotonic()))
            except (Disconnected, NoAnswer) as error:
                if time.monotonic() >= deadline:
                    raise Mismatch(f"{error}; expected {expected[0]}", expected[0].orders) from None
                self._log_on()

    def _check(self, message: Message) -> None:
        expected, body = self._expected, body_of(message)
        if message.get(97) == "Y" and body in self._seen:
            return  # a report that was not confirmed before a reset is resent
        self._seen.add(body)
        if message.get(97) != "Y":
            self._recent.append(message)
        if message.kind == "8" and message[17] != "0":
            self.reports[message[17]] = message
        is_pair = len(expected) > 1 and expected[0].outcome == expected[1].outcome in ("fill", "bust")
        if is_pair and expected[1].matches(message):
            expected[0], expected[1] = expected[1], expected[0]  # either side of a self-trade may come first
        order_id = message.unsigned(37)
        orders = [order for order in self._orders if order_id and order.order_id == order_id]
        orders += [expected[0], *expected[0].orders] if expected else []
        self._history.add(f"{self._name} < {format_message(message)}", orders)
        if not expected or not expected[0].matches(message):
            expectation = expected[0] if expected else "no message"
            raise Mismatch(f"{self._name} expected {expectation}\nand received {format_message(message)}", orders)
        self._status = message.get(340)
        matched = expected.popleft()
        self._history.checked[f"FIX {matched.outcome}"] += 1
        if matched.outcome == "new":
            matched.orders[0].order_id = order_id

    def _ensure_logged_on(self) -> None:
        if self._is_logged_on:
            return
        reset = " after a reset" if self._is_reset else ""
        self._history.add_context(f"{self._name} logs on{reset}", self._orders)
        if self._is_reset:
            for firm in self._firms:
                firm.model.reset()
            self._history.checked["FIX report from before a reset"] += len(self._expected)
        self._log_on()
        self._is_logged_on, self._is_reset = True, False

    def _new_client(self, reset: bool) -> PipeliningClient:
        settings = {"version": self._version, "heartbeat_s": 0, "timeout_s": TIMEOUT_S, "resend": True, "reset": reset}
        return PipeliningClient("127.0.0.1", self._port, sender=self.sender, target="SERIATIM", **settings)

    def _log_on(self) -> None:
        """Log on, retrying until the venue has noticed that the previous connection or gateway is gone."""
        deadline = time.monotonic() + TIMEOUT_S
        while True:
            try:
                return self._client.log_on()
            except Disconnected as error:
                if time.monotonic() >= deadline:
                    raise Mismatch(f"{self._name} cannot log on: {error}") from None
                time.sleep(RETRY_S)


def body_of(message: Message) -> tuple[tuple[int, str], ...]:
    """Return the fields that a resend does not change."""
    return tuple(field for field in message.fields if field[0] not in ENVELOPE)


def format_message(message: Message) -> str:
    """Format a message for the history, without the fields in `NOT_SHOWN`."""
    return "|".join(f"{tag}={value}" for tag, value in message.fields if tag not in NOT_SHOWN)

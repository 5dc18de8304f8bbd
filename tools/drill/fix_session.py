"""A FIX client for the drill, which trades across reconnects and records every message that it receives.

Like a FIX engine, it stores what it has sent and answers a ResendRequest with PossDupFlag (43). It also resubmits some
orders that have no outcome under a new sequence number with PossResend (97), as a cautious application would.
"""

import random
import threading
import time
from contextlib import suppress
from datetime import UTC, datetime
from typing import Any

from seriatim.errors import Disconnected, NoAnswer
from seriatim.gateways.fix.client import FixClient
from seriatim.gateways.fix.message import Message
from seriatim.tools.drill.fix_checker import SessionMessage, fields_of, outcome_of
from seriatim.tools.synthetic import MID_TICKS
from seriatim.tools.traders.base import SYMBOL
from seriatim.tools.traders.fix import VENUE

VERSIONS = "FIX.4.4", "FIX.4.2", "FIX.5.0SP2"
HEARTBEATS_S = 30, 5, 2
"""Clients with short heartbeats time out while the node is down, and reconnect."""
CANCEL_SHARE, REPLACE_SHARE, IMMEDIATE_SHARE = 0.2, 0.1, 0.15
"""Fractions of the requests (cancels, replaces) and of the new orders (immediate)."""
DISCONNECT_SHARE = 0.002
"""Fraction of requests that are replaced by a disconnect and an immediate logon."""
RESUBMIT_SHARE = 0.5
"""Fraction of the orders without an outcome that are resubmitted after a logon."""
IN_FLIGHT_MAX = 400
ORDERS_KEPT = 50
"""Number of recent orders that are candidates for a cancel or replace."""
RETRY_S = 0.1
RECEIVE_TIMEOUT_S = 0.01


class RecordingSession(threading.Thread):
    """A FIX client in its own thread."""

    def __init__(self, index: int, port: int, seed: int, rate: int) -> None:
        super().__init__(name=f"DESK-{index}", daemon=True)
        self.requests: dict[str, str] = {}
        """MsgType (35) by ClOrdID (11)."""
        self.received: list[SessionMessage] = []
        self.logons = 0
        self.outcome_at = 0.0
        """Monotonic time of the last outcome."""
        self.wants_resend = False
        """Set this to make the client request a full resend while it keeps trading."""
        self._in_flight: dict[str, dict[int, object]] = {}
        self._orders: list[tuple[str, int]] = []
        self._random, self._rate = random.Random(seed), rate
        self._address, self._version = ("127.0.0.1", port), VERSIONS[index % len(VERSIONS)]
        self._finish_at = float("inf")
        self._client = self._new_client(self.received, reset=True, heartbeat_s=HEARTBEATS_S[index % len(HEARTBEATS_S)])

    def finish(self, timeout_s: float) -> None:
        """Stop sending new requests. The thread ends when all have an outcome, or after the timeout."""
        self._finish_at = time.monotonic() + timeout_s

    def request_full_resend(self, timeout_s: float) -> list[SessionMessage]:
        """Log on after the thread has ended, and return all messages resent from number 1. Raises NoAnswer."""
        messages: list[SessionMessage] = []
        client = self._new_client(messages, reset=False, next_out=self._client.next_out)
        deadline, reason = time.monotonic() + timeout_s, "no response"
        while time.monotonic() < deadline:
            messages.clear()
            client.next_in = 1
            try:
                client.log_on()
                last = messages[0].number
                while client.next_in <= last and time.monotonic() < deadline:
                    with suppress(NoAnswer):  # the last message may be a gap fill
                        client.receive(RECEIVE_TIMEOUT_S)
                if client.next_in > last:
                    client.log_out()
                    return messages
            except (Disconnected, NoAnswer) as error:
                reason = str(error)
                time.sleep(RETRY_S)
        raise NoAnswer(f"{self.name}: the new gateway did not resend everything within {timeout_s:g} s: {reason}")

    def run(self) -> None:
        """Trade until finished."""
        while not self._is_done():
            try:
                self._client.log_on()
                self.logons += 1
                self._resubmit()
                self._trade()
            except (Disconnected, NoAnswer):  # a logon times out if a process is slow to restart
                time.sleep(RETRY_S)
        self._client.log_out()

    def _new_client(self, messages: list[SessionMessage], **settings: Any) -> FixClient:
        def record_message(message: Message) -> None:
            if message.get(49) == VENUE:
                messages.append(SessionMessage.of(message))

        host, port = self._address
        options: dict[str, Any] = {"version": self._version, "resend": True, "watch": record_message, **settings}
        return FixClient(host, port, sender=self.name, target=VENUE, **options)

    def _is_done(self) -> bool:
        now = time.monotonic()
        return now >= self._finish_at or (self._finish_at < float("inf") and not self._in_flight)

    def _trade(self) -> None:
        next_request_at = time.monotonic()
        while not self._is_done():
            now = time.monotonic()
            if self.wants_resend:
                self.wants_resend = False
                self._client.send("2", {7: 1, 16: 0})
            if self._finish_at == float("inf") and now >= next_request_at and len(self._in_flight) < IN_FLIGHT_MAX:
                if self._random.random() < DISCONNECT_SHARE:
                    self._disconnect()
                    return
                self._request()
                next_request_at = max(next_request_at + 1 / self._rate, now - RECEIVE_TIMEOUT_S)
                continue
            with suppress(NoAnswer):
                self._on_message(self._client.receive(RECEIVE_TIMEOUT_S))

    def _disconnect(self) -> None:
        """Log out without waiting for messages in flight."""
        for message in self._client.log_out(0):
            self._on_message(message)

    def _on_message(self, message: Message) -> None:
        fields = fields_of(SessionMessage.of(message).content)
        if self._in_flight.pop(outcome_of(fields), None) is None:
            return
        self.outcome_at = time.monotonic()
        if fields["35"] == "8" and fields["150"] in ("0", "5"):
            self._orders = [*self._orders[-ORDERS_KEPT:], (fields["11"], int(fields["54"]))]

    def _request(self) -> None:
        """Send a new order, a cancel or a replace."""
        choice, side = self._random.random(), self._random.choice((1, 2))
        request = f"{self.name}/{len(self.requests) + 1}"
        fields: dict[int, object] = {11: request, 55: SYMBOL, 54: side, 60: datetime.now(UTC)}
        kind = "D"
        if self._orders and choice < CANCEL_SHARE + REPLACE_SHARE:
            kind = "F" if choice < CANCEL_SHARE else "G"
            fields[41], fields[54] = self._random.choice(self._orders)
        if kind != "F":
            distance = self._random.randint(-3, 12) * (1 if fields[54] == 2 else -1)
            price = f"{(MID_TICKS + distance) / 100:.2f}"
            fields |= {21: 1, 38: self._random.randint(1, 100), 40: 2, 44: price}
        if kind == "D":
            fields[59] = 3 if self._random.random() < IMMEDIATE_SHARE else 1
        next_out_before = self._client.next_out
        try:
            self._client.send(kind, fields)
        finally:
            if self._client.next_out > next_out_before:  # it has a sequence number, so it is resent if lost
                self.requests[request], self._in_flight[request] = kind, fields

    def _resubmit(self) -> None:
        for request, fields in list(self._in_flight.items()):
            if self.requests[request] == "D" and self._random.random() < RESUBMIT_SHARE:
                self._client.send("D", {**fields, 97: True})

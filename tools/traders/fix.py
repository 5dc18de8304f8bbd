"""A trader on the FIX gateway. A fill's mark is its TransactTime (60), as a number."""

import re
import time
from collections.abc import Sequence
from contextlib import suppress
from datetime import UTC, datetime
from typing import Any

from seriatim.engine import Side
from seriatim.errors import Disconnected, FixLogonRefused, NoAnswer, NodeFailed
from seriatim.gateways.fix.client import FixClient
from seriatim.gateways.fix.message import Message
from seriatim.tools.traders.base import RETRY_S, SYMBOL, TIMEOUT_S, Fill, Order, Trader, signed_lots

VENUE = "SERIATIM"
HEARTBEAT_S = 600
"""The heartbeat interval. It is long, because the client has no thread to send heartbeats while its caller waits."""
NEW, CANCELLED, TRADE, BUST, STATUS, REJECTED = "0", "4", "F", "H", "I", "8"
"""Values of ExecType (150)."""
RESTORED_LOGOUT = "The venue was restored"
RESTORED, UNAVAILABLE = "Venue restored", "Messages unavailable"
"""Values of Headline (148)."""


class FixTrader(Trader):
    """Resets its sequence numbers after a restore, and with `resets_daily` after each logout. `settings` are those of
    `FixClient`; the sender is by default the trader's name.
    """

    protocol = "fix"

    def __init__(self, port: int, account: int = 0, *, resets_daily: bool = False, **settings: Any) -> None:
        super().__init__(account)
        self._port, self._resets_daily = port, resets_daily
        defaults = {"sender": self.name, "target": VENUE, "heartbeat_s": HEARTBEAT_S, "timeout_s": TIMEOUT_S}
        self._settings: dict[str, Any] = defaults | settings
        self._awaited: tuple[str, str] | None = None
        """ExecType (150) and ClOrdID (11) of the response to the last request, until it arrives."""
        self._client = self._new_client()
        self._statuses: dict[int, Message] = {}
        self._exec_ids: dict[str, Fill] = {}
        """Each fill and bust by its ExecID (17)."""

    def log_on(self) -> None:
        deadline = time.monotonic() + TIMEOUT_S
        while not self._try_logon(deadline):
            time.sleep(RETRY_S)

    def _try_logon(self, deadline: float) -> bool:
        try:
            self._client.log_on()
        except Disconnected as error:
            if isinstance(error, FixLogonRefused) and error.text.startswith(RESTORED_LOGOUT):
                self._client = self._new_client()
            if time.monotonic() > deadline:
                raise
            return False
        return True

    def log_off(self) -> None:
        for message in self._client.log_out(TIMEOUT_S):
            self._on_message(message)
        if self._resets_daily:
            self._client = self._new_client()

    def send(self, orders: Sequence[Order]) -> None:
        for order in orders:
            self._send("D", {**({1: self.account} if self.account else {}), **order_fields(order)}, NEW)

    def receive(self, timeout_s: float) -> None:
        with suppress(NoAnswer):
            self._receive(timeout_s)

    def await_responses(self) -> None:
        while self._awaited:
            self._receive()

    def live_orders(self) -> dict[int, int]:
        self._client.send("AF", {584: self._next_id(), 585: 7})  # OrderMassStatusRequest for all orders
        reports = [self._receive()]
        while reports[-1].get(912) != "Y":  # LastRptRequested
            reports.append(self._receive())
        live = (report for report in reports if report.get(150) == STATUS and report.unsigned(151))
        self._statuses = {report.unsigned(37): report for report in live}
        return {order_id: report.unsigned(151) for order_id, report in self._statuses.items()}

    def cancel(self, order_id: int) -> None:
        status = self._statuses[order_id]
        self._send("F", {41: status[11], 54: status[54]}, CANCELLED)
        self.await_responses()

    def _new_client(self) -> FixClient:
        """A client that resets the sequence numbers at its first logon."""
        return FixClient("127.0.0.1", self._port, **self._settings)

    def _send(self, kind: str, fields: dict[int, object], awaited_exec_type: str) -> None:
        cl_ord_id = f"{self.name}/{self._next_id()}"
        self._client.send(kind, {11: cl_ord_id, 55: SYMBOL, 60: datetime.now(UTC), **fields})
        self._awaited = awaited_exec_type, cl_ord_id

    def _receive(self, timeout_s: float = TIMEOUT_S) -> Message:
        message = self._client.receive(timeout_s)
        self._on_message(message)
        return message

    def _on_message(self, message: Message) -> None:
        if message.get(148) == RESTORED:
            last_mark = _mark(message[42])  # OrigTime
            self._on_restore(last_mark)
            self._exec_ids = {exec_id: fill for exec_id, fill in self._exec_ids.items() if fill.mark <= last_mark}
        elif message.get(148) == UNAVAILABLE:
            self._on_gap()
        elif message.kind != "8" or message[150] == REJECTED:
            raise NodeFailed(f"{self.name}: a request was refused: {message}")
        elif message[150] != STATUS:
            self._on_execution(message)
            if message[150] == NEW:
                self.on_accepted(message.unsigned(37), message.unsigned(38))
            self.cancel_count += message[150] == CANCELLED
            if (message[150], message.get(11)) == self._awaited:
                self._awaited = None

    def _on_execution(self, report: Message) -> None:
        """Record a fill or a bust, unless its ExecID (17) is a duplicate."""
        mark = _mark(report[60])
        self._last_mark = max(self._last_mark, mark)
        self.on_id("ExecID", report[17], f"{report[150]} of order {report[37]} at {report[60]}")
        if report[150] not in (TRADE, BUST) or report[17] in self._exec_ids:
            return
        if report[150] == TRADE:
            lots = signed_lots(report.unsigned(32), is_buy=report.unsigned(54) == Side.BUY, is_bust=False)
        elif busted := self._exec_ids.get(report[19]):  # ExecRefID
            lots = -busted.lots
        else:  # the trade was in a reported gap
            lots, self.has_gap = 0, self.notices["gap"] > 0
        self.fills.append(Fill(mark, lots))
        self._exec_ids[report[17]] = self.fills[-1]


def order_fields(order: Order) -> dict[int, object]:
    """Side (54), OrderQty (38), OrdType (40), Price (44) and TimeInForce (59)."""
    return {54: int(order.side), 38: order.quantity, 40: 2, 44: order.price_text, 59: int(order.time_in_force)}


def _mark(timestamp: str) -> int:
    return int(re.sub(r"\D", "", timestamp))

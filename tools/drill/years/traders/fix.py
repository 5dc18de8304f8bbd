"""A FIX client. `Fill.mark` is the fill's TransactTime (60), as a number."""

import re
import time
from datetime import UTC, datetime
from typing import Any

from seriatim.engine import Side
from seriatim.errors import Disconnected, FixLogonRefused, NodeFailed
from seriatim.gateways.fix.client import FixClient
from seriatim.gateways.fix.message import Message
from seriatim.tools.drill.years.checker import YearsChecker
from seriatim.tools.drill.years.traders.base import (
    BARRIER,
    RETRY_S,
    SYMBOL,
    TIMEOUT_S,
    Fill,
    Order,
    Trader,
    signed_lots,
)

VENUE = "SERIATIM"
HEARTBEAT_S = 600
"""The heartbeat interval. It is long, because the client has no thread to send heartbeats while the drill waits."""
NEW, CANCELLED, TRADE, BUST, STATUS, REJECTED = "0", "4", "F", "H", "I", "8"
"""Values of ExecType (150)."""
RESTORED_LOGOUT = "The venue was restored"
RESTORED, UNAVAILABLE = "Venue restored", "Messages unavailable"
"""Values of Headline (148)."""


class FixTrader(Trader):
    """A FIX client. It resets its sequence numbers after a restore, and with `resets_daily` after each logout."""

    protocol = "fix"

    def __init__(self, account: int, checker: YearsChecker, port: int, *, resets_daily: bool) -> None:
        super().__init__(account, checker)
        self._port, self._resets_daily = port, resets_daily
        self._client = self._new_client()
        self._statuses: dict[int, Message] = {}
        self._exec_ids: dict[str, Fill] = {}
        """Each fill and bust by its ExecID (17)."""

    def log_on(self) -> None:
        deadline = time.monotonic() + TIMEOUT_S
        while not self._try_logon(deadline):
            time.sleep(RETRY_S)
        self.trade([BARRIER])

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

    def trade(self, orders: list[Order]) -> None:
        cl_ord_ids = [self._send("D", {1: self.account, **_fields(order)}) for order in orders]
        while not _is_report(self._receive(), NEW, cl_ord_ids[-1]):
            pass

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
        cl_ord_id = self._send("F", {41: status[11], 54: status[54]})
        while not _is_report(self._receive(), CANCELLED, cl_ord_id):
            pass

    def _new_client(self) -> FixClient:
        """A client that resets the sequence numbers at its first logon."""
        settings: dict[str, Any] = {"heartbeat_s": HEARTBEAT_S, "timeout_s": TIMEOUT_S}
        return FixClient("127.0.0.1", self._port, sender=self.name, target=VENUE, **settings)

    def _send(self, kind: str, fields: dict[int, object]) -> str:
        cl_ord_id = f"{self.name}/{self._next_id()}"
        self._client.send(kind, {11: cl_ord_id, 55: SYMBOL, 60: datetime.now(UTC), **fields})
        return cl_ord_id

    def _receive(self) -> Message:
        message = self._client.receive(TIMEOUT_S)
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

    def _on_execution(self, report: Message) -> None:
        """Record a fill or a bust, unless its ExecID (17) is a duplicate."""
        mark = _mark(report[60])
        self._last_mark = max(self._last_mark, mark)
        self._checker.check_id("ExecID", report[17], f"{report[150]} of order {report[37]} at {report[60]}")
        if report[150] not in (TRADE, BUST) or report[17] in self._exec_ids:
            return
        if report[150] == TRADE:
            lots = signed_lots(report.unsigned(32), is_buy=report.unsigned(54) == Side.BUY, is_bust=False)
        elif busted := self._exec_ids.get(report[19]):  # ExecRefID
            lots = -busted.lots
        else:  # the trade was in a reported gap
            lots, self._has_gap = 0, self.notices["gap"] > 0
        self.fills.append(Fill(mark, lots))
        self._exec_ids[report[17]] = self.fills[-1]


def _fields(order: Order) -> dict[int, object]:
    return {54: int(order.side), 38: order.quantity, 40: 2, 44: order.price_text, 59: int(order.time_in_force)}


def _is_report(message: Message, exec_type: str, cl_ord_id: str) -> bool:
    return (message.get(150), message.get(11)) == (exec_type, cl_ord_id)


def _mark(timestamp: str) -> int:
    return int(re.sub(r"\D", "", timestamp))

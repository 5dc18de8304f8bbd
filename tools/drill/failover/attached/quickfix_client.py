"""A stock QuickFIX initiator that knows every gateway. It sends orders steadily, whether or not it is logged on.

The application does nothing about a failover, and does not discard duplicates: the engine's session layer alone must
deliver every report once.
"""

import random
import threading
import time
from datetime import UTC, datetime
from importlib import import_module
from itertools import count
from pathlib import Path
from typing import Any

from seriatim.tools.drill.failover.attached.child import (
    ORDER_INTERVAL_S,
    SYMBOL,
    Line,
    LineWriter,
    random_order,
    run_child,
)
from seriatim.tools.traders.fix import order_fields

quickfix: Any = import_module("quickfix")

SETTINGS = """[SESSION]
ConnectionType=initiator
BeginString=FIX.4.4
SenderCompID=DRILL
TargetCompID=SERIATIM
NonStopSession=Y
StartTime=00:00:00
EndTime=00:00:00
HeartBtInt=2
UseDataDictionary=N
SocketNodelay=Y
FileStorePath={folder}
"""
DEFAULTS = "[DEFAULT]\nReconnectInterval=1\n"


class Initiator(quickfix.Application):
    """Records its logons and its execution reports."""

    def __init__(self, write_line: LineWriter, password: str) -> None:
        super().__init__()
        self._write_line, self._password = write_line, password
        self.has_logged_on = threading.Event()

    def onLogon(self, _session: Any) -> None:  # noqa: N802
        self._write_line(Line.CONNECTED)
        self.has_logged_on.set()

    def toAdmin(self, message: Any, _session: Any) -> None:  # noqa: N802
        if message.getHeader().getField(35) == "A":
            message.setField(554, self._password)  # Password (554), on a Logon

    def fromApp(self, message: Any, _session: Any) -> None:  # noqa: N802
        exec_type = message.getField(150) if message.isSetField(150) else None
        if exec_type == "0":  # new: record ClOrdID (11) and OrderID (37)
            self._write_line(Line.ACCEPTED, message.getField(11), time.monotonic_ns(), message.getField(37))
        elif exec_type == "F":  # trade: record OrderID (37), LastQty (32) and LeavesQty (151)
            self._write_line(Line.EXECUTION, *(message.getField(tag) for tag in (37, 32, 151)))
        elif exec_type != "4":  # cancels of immediate orders are expected
            self._write_line(Line.REFUSED, message.toString().replace("\x01", "|"))

    def ignore(self, *_: object) -> None:
        """Ignore all other callbacks."""

    onCreate = onLogout = fromAdmin = toApp = ignore  # noqa: N815


def main(
    write_line: LineWriter,
    stopped: threading.Event,
    *,
    gateways: list[tuple[str, int]],
    secret: str,
    account: int,
    seed: int,
    store: str,
) -> None:
    """Trade until `stopped`. QuickFIX's store goes in the directory `store`."""
    hosts = (
        f"SocketConnectHost{index or ''}={host}\nSocketConnectPort{index or ''}={port}\n"
        for index, (host, port) in enumerate(gateways)
    )
    file = Path(store, "quickfix.cfg")
    file.write_text(DEFAULTS + SETTINGS.format(folder=store) + "".join(hosts))
    settings, application = quickfix.SessionSettings(str(file)), Initiator(write_line, secret)
    factory = quickfix.FileStoreFactory(settings)
    initiator = quickfix.ThreadedSocketInitiator(application, factory, settings)
    initiator.start()
    application.has_logged_on.wait()
    rng, numbers, session = random.Random(seed), count(1), quickfix.SessionID("FIX.4.4", "DRILL", "SERIATIM")
    while not stopped.wait(ORDER_INTERVAL_S):
        number, order, message = next(numbers), random_order(rng), quickfix.Message()
        message.getHeader().setField(35, "D")
        fields = {1: account, 11: number, 55: SYMBOL, **order_fields(order)}
        for tag, value in {**fields, 60: f"{datetime.now(UTC):%Y%m%d-%H:%M:%S}"}.items():
            message.setField(tag, str(value))
        write_line(Line.SENT, number, time.monotonic_ns())
        quickfix.Session.sendToTarget(message, session)
    write_line(Line.STOPPED)
    threading.Event().wait()


if __name__ == "__main__":
    run_child(main)

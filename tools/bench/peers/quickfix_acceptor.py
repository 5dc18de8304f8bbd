"""A minimal QuickFIX acceptor that acknowledges every order with an ExecutionReport.

Usage: quickfix_acceptor.py PORT DIRECTORY (for QuickFIX's message store). Runs until it is killed.
"""

import signal
import sys
from importlib import import_module
from typing import Any

quickfix: Any = import_module("quickfix")  # installed only for the benchmark

SETTINGS = """[DEFAULT]
ConnectionType=acceptor
StartTime=00:00:00
EndTime=00:00:00
HeartBtInt=30
UseDataDictionary=N
ResetOnLogon=Y
SocketNodelay=Y
SocketAcceptPort={port}
FileStorePath={folder}
[SESSION]
BeginString=FIX.4.4
SenderCompID=SERIATIM
TargetCompID=BENCH
"""


class Acceptor(quickfix.Application):
    """Accepts every order."""

    def __init__(self) -> None:
        super().__init__()
        self.orders = 0

    def fromApp(self, order: Any, session: Any) -> None:  # noqa: N802
        self.orders += 1
        # ClOrdID, OrderQty, Price, Side, Symbol
        echoed_fields = {tag: order.getField(tag) for tag in (11, 38, 44, 54, 55)}
        report = quickfix.Message()
        report.getHeader().setField(35, "8")
        report_fields = {
            6: "0",  # AvgPx
            14: "0",  # CumQty
            17: str(self.orders),  # ExecID
            37: str(self.orders),  # OrderID
            39: "0",  # OrdStatus: new
            150: "0",  # ExecType: new
            151: echoed_fields[38],  # LeavesQty
        }
        for tag, value in {**echoed_fields, **report_fields}.items():
            report.setField(tag, value)
        quickfix.Session.sendToTarget(report, session)

    def ignore(self, *_: object) -> None:
        """Ignore all other callbacks."""

    onCreate = onLogon = onLogout = toAdmin = fromAdmin = toApp = ignore  # noqa: N815


def main(port: str, folder: str) -> None:
    path = f"{folder}/settings"
    with open(path, "w") as file:
        file.write(SETTINGS.format(port=port, folder=folder))
    settings = quickfix.SessionSettings(path)
    acceptor = quickfix.SocketAcceptor(Acceptor(), quickfix.FileStoreFactory(settings), settings)
    acceptor.start()
    print("ready", flush=True)
    signal.pause()


if __name__ == "__main__":
    main(*sys.argv[1:])

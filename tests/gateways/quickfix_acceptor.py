"""A mock venue on QuickFIX's acceptor, run as a subprocess. An order's symbol selects the behaviour.

OAK is accepted, FILL is filled in two parts, and BAD is rejected. LATER is filled after the client logs out. BYE ends
the session. FORGET rewinds the inbound sequence number, so that the acceptor requests this message and the previous one
again.
"""

import sys
from collections.abc import Iterable

import quickfix as fix


def header_field(message: fix.Message, tag: int) -> str:
    """Return a header field that must be present."""
    return message.getHeader().getField(tag)


class MockVenue(fix.Application):
    """Responds to orders."""

    def __init__(self) -> None:
        super().__init__()
        self.reports = 0
        self.deferred_orders: list[fix.Message] = []
        """The LATER orders that are not filled yet."""

    def onCreate(self, session: fix.SessionID) -> None:  # noqa: N802 - QuickFIX calls these
        """Nothing to prepare."""

    def onLogon(self, session: fix.SessionID) -> None:  # noqa: N802
        """Nothing to do."""

    def onLogout(self, session: fix.SessionID) -> None:  # noqa: N802
        """Enable logons again, and fill the LATER orders."""
        fix.Session.lookupSession(session).logon()
        while self.deferred_orders:
            self.report(self.deferred_orders.pop(), session, [("F", "2")])

    def toAdmin(self, message: fix.Message, session: fix.SessionID) -> None:  # noqa: N802
        """Send the message unchanged."""

    def toApp(self, message: fix.Message, session: fix.SessionID) -> None:  # noqa: N802
        """Send the message unchanged, even in a resend."""

    def fromAdmin(self, message: fix.Message, _: fix.SessionID) -> None:  # noqa: N802
        """Reject a logon with a wrong password."""
        passwords = [message.getField(tag) for tag in (96, 554) if message.isSetField(tag)]
        if header_field(message, 35) == "A" and passwords not in ([], ["secret"]):
            raise fix.RejectLogon("wrong password")

    def fromApp(self, message: fix.Message, session: fix.SessionID) -> None:  # noqa: N802
        """Handle an order."""
        symbol, is_poss_dup = message.getField(55), message.getHeader().isSetField(43)
        if symbol == "BYE":
            fix.Session.lookupSession(session).logout("the day is over")
        if symbol == "LATER":
            self.deferred_orders.append(fix.Message(message))
        if symbol == "FORGET" and not is_poss_dup:
            fix.Session.lookupSession(session).setNextTargetMsgSeqNum(int(header_field(message, 34)) - 2)
        reports = {"BAD": [("8", "8")], "FILL": [("0", "0"), ("F", "1"), ("F", "2")]}
        self.report(message, session, reports.get(symbol, [("0", "0")]))

    def report(self, order: fix.Message, session: fix.SessionID, states: Iterable[tuple[str, str]]) -> None:
        """Send an execution report for each pair of ExecType (150) and OrdStatus (39)."""
        for exec_type, status in states:
            self.reports += 1
            report = fix.Message()
            report.getHeader().setField(fix.MsgType("8"))
            fields = {11: order.getField(11), 17: str(self.reports), 37: "1", 39: status, 150: exec_type}
            if exec_type == "8":
                fields[58] = "no such instrument"
            for tag, value in fields.items():
                report.setField(fix.StringField(tag, value))
            fix.Session.sendToTarget(report, session)


def main(configuration: str) -> None:
    """Run until standard input is closed."""
    settings = fix.SessionSettings(configuration)
    is_encrypted = settings.get().has("ServerCertificateFile")
    acceptor_class = fix.SSLSocketAcceptor if is_encrypted else fix.SocketAcceptor
    venue, store, log = MockVenue(), fix.MemoryStoreFactory(), fix.FileLogFactory(settings)
    acceptor = acceptor_class(venue, store, settings, log)
    acceptor.start()
    print("listening", flush=True)
    sys.stdin.read()
    acceptor.stop(True)


if __name__ == "__main__":
    main(sys.argv[1])

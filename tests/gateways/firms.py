"""FIX initiators built on unmodified QuickFIX and QuickFIX/J, each with a file store."""

import os
import subprocess
import threading
from abc import ABC, abstractmethod
from collections.abc import Callable, Sequence
from pathlib import Path
from typing import Self

import quickfix as fix

from seriatim.gateways.fix.message import Fields, Message, pairs, pop_message
from tests import java_programs
from tests.bus.bus_help import wait_for
from tests.gateways.quickfix_help import VERSIONS, settings

BOUND_S = 30.0
SPECS = os.environ.get("SERIATIM_FIX_SPECS", "")
"""The directory of QuickFIX's dictionaries, which its wheel lacks. With them QuickFIX validates inbound messages."""
Groups = Sequence[tuple[int, Fields]]
"""Repeating group entries, each with the tag of its group's count field."""


class Firm(ABC):
    """A FIX initiator. Logs on when entered and after each disconnect, and logs out on exit.

    `inbound` and `outbound` hold all messages, including session-level ones, in the order of the engine's callbacks.
    """

    def __init__(self, folder: Path, port: int, sender: str, version: str = "FIX.4.4", **overrides: object) -> None:
        self.inbound: list[Message] = []
        self.outbound: list[Message] = []
        self.is_logged_on = False
        self.session_id = fix.SessionID(version, sender, "SERIATIM")
        store_dir = folder / f"{sender}-{version}"
        store_dir.mkdir(parents=True, exist_ok=True)
        default = {"ConnectionType": "initiator", "SocketConnectHost": "127.0.0.1", "SocketConnectPort": port}
        default |= {"FileStorePath": store_dir / "store", "FileLogPath": store_dir / "log", "ReconnectInterval": 1}
        default |= {"LogonTimeout": 5, "LogoutTimeout": 5, **self.dictionary(version), **overrides}
        session = {"BeginString": version, "SenderCompID": sender, "TargetCompID": "SERIATIM", **VERSIONS[version]}
        self.configuration = store_dir / "initiator.cfg"
        self.configuration.write_text(settings(default, [session]))

    @classmethod
    def prepared(cls, folder: Path) -> type[Self]:  # noqa: ARG003
        """Build the engine in an empty directory if necessary, and return the class. May skip the test."""
        return cls

    @abstractmethod
    def dictionary(self, version: str) -> dict[str, object]:
        """Return the settings that control the validation of inbound messages."""

    @abstractmethod
    def start(self, next_out: int = 0, next_in: int = 0) -> None:
        """Start connecting. Non-zero sequence numbers override the stored ones."""

    @abstractmethod
    def close(self) -> None:
        """Log out and stop the engine, keeping its files."""

    @abstractmethod
    def renumber(self, next_out: int = 0, next_in: int = 0) -> None:
        """Override the sequence numbers, as an operator would."""

    @abstractmethod
    def send(self, kind: str, fields: Fields, header: Fields = (), groups: Groups = ()) -> None:
        """Send an application message; the engine queues it until it is logged on."""

    def __enter__(self) -> Self:
        self.start()
        wait_for(lambda: self.is_logged_on, BOUND_S)
        return self

    def __exit__(self, *_: object) -> None:
        self.close()

    def wait(self, wanted: Callable[[Message], bool]) -> Message:
        """Wait for the first inbound message that satisfies `wanted`."""
        return wait_for(lambda: next(filter(wanted, list(self.inbound)), None), BOUND_S)

    def reports(self, cl_ord_id: str = "") -> list[Message]:
        """Return the execution reports received, optionally only those with this ClOrdID (11)."""
        return [message for message in list(self.inbound) if message.kind == "8" and cl_ord_id in ("", message.get(11))]

    def rejects(self) -> list[str]:
        """Return the session-level and business rejects of both sides."""
        return [str(message) for message in [*self.inbound, *self.outbound] if message.kind in ("3", "j")]


def parse(text: str) -> Message:
    """Parse a message from an engine's string form."""
    message = pop_message(bytearray(text, "utf-8", "surrogateescape"))
    assert message is not None, text
    return message


class QuickFix(Firm):
    """QuickFIX's C++ engine."""

    initiators = fix.SocketInitiator, fix.SSLSocketInitiator
    """The plain and the TLS initiator."""

    def dictionary(self, version: str) -> dict[str, object]:
        if not SPECS:
            return {}
        if version == "FIXT.1.1":
            files = {"TransportDataDictionary": f"{SPECS}/FIXT11.xml", "AppDataDictionary": f"{SPECS}/FIX50SP2.xml"}
            return {"UseDataDictionary": "Y", **files}
        return {"UseDataDictionary": "Y", "DataDictionary": f"{SPECS}/{version.replace('.', '')}.xml"}

    def start(self, next_out: int = 0, next_in: int = 0) -> None:
        read_settings = fix.SessionSettings(str(self.configuration))
        # QuickFIX does not keep these objects alive.
        self._parts = (
            RecordingApplication(self),
            fix.FileStoreFactory(read_settings),
            read_settings,
            fix.FileLogFactory(read_settings),
        )
        is_encrypted = read_settings.get().has("CertificationAuthoritiesFile")
        self._initiator = self.initiators[is_encrypted](*self._parts)
        self.renumber(next_out, next_in)
        self._initiator.start()

    def close(self) -> None:
        self._initiator.stop()
        del self._initiator  # before the next one is created: the destructor unregisters the session id

    def renumber(self, next_out: int = 0, next_in: int = 0) -> None:
        session = fix.Session.lookupSession(self.session_id)
        if next_out:
            session.setNextSenderMsgSeqNum(next_out)
        if next_in:
            session.setNextTargetMsgSeqNum(next_in)

    def send(self, kind: str, fields: Fields, header: Fields = (), groups: Groups = ()) -> None:
        message = fix.Message()
        for tag, value in pairs([(35, kind), *pairs(header)]):
            message.getHeader().setField(fix.StringField(tag, value))
        for tag, value in pairs(fields):
            message.setField(fix.StringField(tag, value))
        for count_tag, entry in groups:
            group = fix.Group(count_tag, pairs(entry)[0][0])
            for tag, value in pairs(entry):
                group.setField(fix.StringField(tag, value))
            message.addGroup(group)
        fix.Session.sendToTarget(message, self.session_id)


class QuickFixThreaded(QuickFix):
    """QuickFIX with a thread per session. The single-threaded initiator of 1.16 does not reconnect after it has closed
    the connection itself.
    """

    initiators = fix.ThreadedSocketInitiator, fix.ThreadedSSLSocketInitiator


class RecordingApplication(fix.Application):
    """Records QuickFIX's callbacks in a `Firm`."""

    def __init__(self, firm: Firm) -> None:
        super().__init__()
        self.firm = firm

    def onCreate(self, _: fix.SessionID) -> None:  # noqa: N802 - QuickFIX calls these
        """Nothing to prepare."""

    def onLogon(self, _: fix.SessionID) -> None:  # noqa: N802
        self.firm.is_logged_on = True

    def onLogout(self, _: fix.SessionID) -> None:  # noqa: N802
        self.firm.is_logged_on = False

    def toAdmin(self, message: fix.Message, _: fix.SessionID) -> None:  # noqa: N802
        self.firm.outbound.append(parse(message.toString()))

    def toApp(self, message: fix.Message, _: fix.SessionID) -> None:  # noqa: N802
        self.firm.outbound.append(parse(message.toString()))

    def fromAdmin(self, message: fix.Message, _: fix.SessionID) -> None:  # noqa: N802
        self.firm.inbound.append(parse(message.toString()))

    def fromApp(self, message: fix.Message, _: fix.SessionID) -> None:  # noqa: N802
        self.firm.inbound.append(parse(message.toString()))


class QuickFixJ(Firm):
    """QuickFIX/J in a subprocess, with its bundled dictionaries."""

    class_path = ""
    """The compiled `quickfixj/Firm.java` and its jars."""

    @classmethod
    def prepared(cls, folder: Path) -> type[Self]:
        cls.class_path = java_programs.class_path(Path(__file__).with_name("quickfixj"), folder)
        return cls

    def dictionary(self, version: str) -> dict[str, object]:  # noqa: ARG002
        return {"UseDataDictionary": "Y"}

    def start(self, next_out: int = 0, next_in: int = 0) -> None:
        command = ["java", "-XX:TieredStopAtLevel=1", "-Xmx128m", "-cp", self.class_path, "Firm"]
        command += [str(self.configuration), str(next_out), str(next_in)]
        with (self.configuration.parent / "errors").open("w") as errors:
            pipe = subprocess.PIPE
            self._process = subprocess.Popen(command, stdin=pipe, stdout=pipe, stderr=errors, encoding="utf-8")
        self._listener = threading.Thread(target=self._listen, args=(self._process,), daemon=True)
        self._listener.start()

    def _listen(self, process: subprocess.Popen[str]) -> None:
        assert process.stdout is not None
        for line in process.stdout:
            if line[0] in "<>":
                (self.inbound if line[0] == "<" else self.outbound).append(parse(line[1:-1]))
            else:
                self.is_logged_on = line == "on\n"

    def close(self) -> None:
        assert self._process.stdin is not None
        self._process.stdin.close()
        try:
            self._process.wait(BOUND_S)
        finally:
            self._process.kill()
            self._listener.join()

    def renumber(self, next_out: int = 0, next_in: int = 0) -> None:
        self._write_line(f"numbers {next_out} {next_in}")

    def send(self, kind: str, fields: Fields, header: Fields = (), groups: Groups = ()) -> None:
        parts = [(35, kind), *pairs(header)], pairs(fields), *([(tag, ""), *pairs(entry)] for tag, entry in groups)
        self._write_line("\t".join("\x01".join(f"{tag}={value}" for tag, value in part) for part in parts))

    def _write_line(self, line: str) -> None:
        assert self._process.stdin is not None
        self._process.stdin.write(f"{line}\n")
        self._process.stdin.flush()

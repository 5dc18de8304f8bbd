"""FIX initiators built on unmodified QuickFIX and QuickFIX/J, each with a file store, and on quickfixgo."""

import atexit
import json
import os
import re
import shutil
import socket
import subprocess
import threading
from abc import ABC, abstractmethod
from collections.abc import Callable, Iterable, Sequence
from functools import cache
from pathlib import Path
from typing import Self
from zipfile import ZipFile

import pytest
import quickfix as fix

from seriatim.gateways.fix.message import Fields, Message, pairs, pop_message
from tests import java_programs
from tests.gateways.quickfix_help import VERSIONS, settings
from tests.waiting import TIMEOUT_S, wait_for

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
        self._store = store_dir / "store"
        store_dir.mkdir(parents=True, exist_ok=True)
        default = {"ConnectionType": "initiator", "SocketConnectHost": "127.0.0.1", "SocketConnectPort": port}
        default |= {"FileStorePath": self._store, "FileLogPath": store_dir / "log", "ReconnectInterval": 1}
        default |= {"LogoutTimeout": 5, **self.dictionary(version), **overrides}
        session = {"BeginString": version, "SenderCompID": sender, "TargetCompID": "SERIATIM", **VERSIONS[version]}
        self.configuration = store_dir / "initiator.cfg"
        self.configuration.write_text(settings(default, [session]))

    @classmethod
    def prepared(cls) -> type[Self]:
        """Build and start the engine if necessary, and return the class. May skip the test."""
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
        wait_for(lambda: self.is_logged_on)
        return self

    def __exit__(self, *_: object) -> None:
        self.close()

    def wait(self, wanted: Callable[[Message], bool]) -> Message:
        """Wait for the first inbound message that satisfies `wanted`."""
        return wait_for(lambda: next(filter(wanted, list(self.inbound)), None))

    def reports(self, cl_ord_id: str = "") -> list[Message]:
        """Return the execution reports received, optionally only those with this ClOrdID (11)."""
        return [message for message in list(self.inbound) if message.kind == "8" and cl_ord_id in ("", message.get(11))]

    def stored_next_in(self) -> int:
        """Return the next inbound sequence number in the file store. It is incremented after a message's callback."""
        (file,) = *self._store.glob("*.seqnums"), *self._store.glob("*.targetseqnums")
        return int(re.findall(rb"\d+", file.read_bytes())[-1])

    def rejects(self) -> list[str]:
        """Return the session-level and business rejects of both sides."""
        return [str(message) for message in [*self.inbound, *self.outbound] if message.kind in ("3", "j")]


def parse(text: str) -> Message:
    """Parse a message from an engine's string form."""
    message = pop_message(bytearray(text, "utf-8", "surrogateescape"))
    assert message is not None, text
    return message


def dictionary_settings(folder: str, version: str) -> dict[str, object]:
    """Return the settings that validate inbound messages with the dictionaries in a directory."""
    if version == "FIXT.1.1":
        files = {"TransportDataDictionary": f"{folder}/FIXT11.xml", "AppDataDictionary": f"{folder}/FIX50SP2.xml"}
        return {"UseDataDictionary": "Y", **files}
    return {"UseDataDictionary": "Y", "DataDictionary": f"{folder}/{version.replace('.', '')}.xml"}


def record_callbacks(firm: Firm, lines: Iterable[str]) -> None:
    """Record the callbacks that an engine in another process prints."""
    for line in lines:
        if line[0] in "<>":
            (firm.inbound if line[0] == "<" else firm.outbound).append(parse(line[1:-1]))
        else:
            firm.is_logged_on = line == "on\n"


class QuickFix(Firm):
    """QuickFIX's C++ engine."""

    initiators = fix.SocketInitiator, fix.SSLSocketInitiator
    """The plain and the TLS initiator."""

    def dictionary(self, version: str) -> dict[str, object]:
        return dictionary_settings(SPECS, version) if SPECS else {}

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


def quickfixj_class_path() -> str:
    """Return the class path of the compiled `quickfixj/Firm.java` and its jars. May skip the test."""
    return java_programs.class_path(Path(__file__).with_name("quickfixj"))


def extract_dictionaries(folder: Path) -> None:
    """Write QuickFIX/J's bundled dictionaries to a directory. May skip the test."""
    with ZipFile(next(jar for jar in quickfixj_class_path().split(":") if "quickfixj-core" in jar)) as jar:
        jar.extractall(folder, ["FIX42.xml", "FIX44.xml", "FIX50SP2.xml", "FIXT11.xml"])


@cache
def quickfixj_port() -> int:
    """Start the JVM that runs all of this process's QuickFIX/J firms, and return its control port."""
    command = ["java", "-Xmx256m", "-cp", quickfixj_class_path(), "Firm"]
    jvm = subprocess.Popen(command, stdin=subprocess.PIPE, stdout=subprocess.PIPE)
    atexit.register(jvm.communicate, timeout=TIMEOUT_S)
    assert jvm.stdout is not None
    return int(jvm.stdout.readline())


class QuickFixJ(Firm):
    """QuickFIX/J in a shared JVM, with its bundled dictionaries."""

    @classmethod
    def prepared(cls) -> type[Self]:
        quickfixj_port()
        return cls

    def dictionary(self, version: str) -> dict[str, object]:  # noqa: ARG002
        return {"UseDataDictionary": "Y"}

    def start(self, next_out: int = 0, next_in: int = 0) -> None:
        self._control = socket.create_connection(("127.0.0.1", quickfixj_port()))
        self._control.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
        self._write_line(f"{self.configuration}\t{next_out}\t{next_in}")
        self._listener = threading.Thread(target=self._listen, daemon=True)
        self._listener.start()

    def _listen(self) -> None:
        with self._control.makefile(encoding="utf-8") as lines:
            record_callbacks(self, lines)

    def close(self) -> None:
        with self._control:
            self._control.shutdown(socket.SHUT_WR)
            self._listener.join(TIMEOUT_S)
        assert not self._listener.is_alive(), "the initiator has not stopped"

    def renumber(self, next_out: int = 0, next_in: int = 0) -> None:
        self._write_line(f"numbers {next_out} {next_in}")

    def send(self, kind: str, fields: Fields, header: Fields = (), groups: Groups = ()) -> None:
        parts = [(35, kind), *pairs(header)], pairs(fields), *([(tag, ""), *pairs(entry)] for tag, entry in groups)
        self._write_line("\t".join("\x01".join(f"{tag}={value}" for tag, value in part) for part in parts))

    def _write_line(self, line: str) -> None:
        self._control.sendall(f"{line}\n".encode())


@cache
def quickfixgo() -> tuple[Path, str]:
    """Build `quickfixgo/main.go`. Returns the program and the module's dictionaries. May skip the test."""
    if not shutil.which("go"):
        pytest.skip("Go is not installed")

    def go(*arguments: str) -> str:
        folder = Path(__file__).with_name("quickfixgo")
        return subprocess.check_output(["go", *arguments], cwd=folder, text=True).strip()

    program = Path(__file__).parents[2] / "build" / "quickfixgo-firm"
    go("build", "-buildvcs=false", "-o", str(program))
    return program, go("list", "-m", "-f", "{{.Dir}}/spec", "github.com/quickfixgo/quickfix")


class QuickFixGo(Firm):
    """quickfixgo with its stock dictionaries. It stores nothing, so each start begins at sequence number 1."""

    @classmethod
    def prepared(cls) -> type[Self]:
        quickfixgo()
        return cls

    def dictionary(self, version: str) -> dict[str, object]:
        return dictionary_settings(quickfixgo()[1], version)

    def start(self, next_out: int = 0, next_in: int = 0) -> None:
        self.renumber(next_out, next_in)
        command = [quickfixgo()[0], self.configuration]
        self._process = subprocess.Popen(command, stdin=subprocess.PIPE, stdout=subprocess.PIPE, text=True)
        self._listener = threading.Thread(target=record_callbacks, args=(self, self._process.stdout), daemon=True)
        self._listener.start()

    def close(self) -> None:
        with self._process as process:
            assert process.stdin is not None
            process.stdin.close()
            self._listener.join(TIMEOUT_S)
            process.kill()

    def renumber(self, next_out: int = 0, next_in: int = 0) -> None:
        assert next_out == next_in == 0, "this firm cannot set its sequence numbers"

    def send(self, kind: str, fields: Fields, header: Fields = (), groups: Groups = ()) -> None:
        def encoded(part: Fields) -> list[dict[str, object]]:
            return [{"Tag": tag, "Value": value} for tag, value in pairs(part)]

        entries = {count: [encoded(entry) for tag, entry in groups if tag == count] for count, _ in groups}
        request = {"Header": encoded([(35, kind), *pairs(header)]), "Body": encoded(fields), "Groups": entries}
        print(json.dumps(request), file=self._process.stdin, flush=True)

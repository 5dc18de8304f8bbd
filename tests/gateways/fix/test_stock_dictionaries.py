"""Every message type and entry type of the market data port is valid under the stock dictionaries.

`SERIATIM_FIX_SPECS` and `SERIATIM_FIX_GO_SPECS` name the `spec` directories of QuickFIX and of quickfixgo.
"""

import os
import socket
from collections.abc import Iterator
from datetime import UTC, datetime
from pathlib import Path
from typing import NamedTuple
from xml.etree import ElementTree

import pytest

fix = pytest.importorskip("quickfix")

from seriatim.client import administer  # noqa: E402
from seriatim.engine import BustTrade, NewOrder, SetHalt, SetPhase, Side  # noqa: E402
from seriatim.schemas import TradingPhase  # noqa: E402
from tests.gateways.firms import SPECS  # noqa: E402
from tests.gateways.fix.market_data import market  # noqa: E402
from tests.waiting import TIMEOUT_S  # noqa: E402

GO_SPECS = os.environ.get("SERIATIM_FIX_GO_SPECS", "")
DICTIONARY_NAMES = {"FIX.4.2": ("FIX42", "FIX42"), "FIX.4.4": ("FIX44", "FIX44"), "FIXT.1.1": ("FIXT11", "FIX50SP2")}
ENTRY_TYPES = {"FIX.4.2": "012478", "FIX.4.4": "012478AB", "FIXT.1.1": "012478ABQ"}
SESSION_TYPES = set("012345A")
Field = tuple[int, str]

pytestmark = [
    pytest.mark.system,
    pytest.mark.skipif(not (SPECS and GO_SPECS), reason="SERIATIM_FIX_SPECS or SERIATIM_FIX_GO_SPECS is not set"),
]


class Member(NamedTuple):
    tag: int
    is_required: bool
    group: list["Member"]


class Dictionary:
    """The checks of quickfixgo's validator: tags, required fields, enumerations, and the order within groups."""

    def __init__(self, folder: str, version: str) -> None:
        self.values: dict[int, set[str]] = {}
        self.blocks: dict[str, list[Member]] = {}
        for name in dict.fromkeys(DICTIONARY_NAMES[version]):
            root = ElementTree.parse(f"{folder}/{name}.xml").getroot()
            self._tags = {field.get("name"): int(field.attrib["number"]) for field in root.iterfind("fields/*")}
            self._components = {component.get("name"): component for component in root.iterfind("components/*")}
            for field in root.iterfind("fields/*"):
                self.values.setdefault(int(field.attrib["number"]), {value.attrib["enum"] for value in field})
            for block in (*root.iterfind("header"), *root.iterfind("trailer"), *root.iterfind("messages/*")):
                if (key := block.get("msgtype", block.tag)) in {"header", "trailer", *SESSION_TYPES, *"WXYfjy"}:
                    self.blocks.setdefault(key, list(self._members(block)))

    def _members(self, block: ElementTree.Element, is_required: bool = True) -> Iterator[Member]:
        for child in block:
            required = is_required and child.get("required") == "Y"
            if child.tag == "component":
                yield from self._members(self._components[child.get("name")], required)
            else:
                yield Member(self._tags[child.get("name")], required, list(self._members(child)))

    def check(self, fields: list[Field]) -> None:
        assert [(tag, value) for tag, value in fields if tag != 35 and value not in (self.values[tag] or {value})] == []
        blocks = (self.blocks[key] for key in ("header", dict(fields)[35], "trailer"))
        members = {member.tag: member for block in blocks for member in block}
        remaining = fields[::-1]
        while remaining:
            tag, value = remaining.pop()
            assert tag in members, f"{tag} is undefined, repeated or out of order in {fields}"
            group = members.pop(tag).group
            for _ in range(int(value) if group else 0):
                for index, member in enumerate(group):
                    if remaining[-1][0] == member.tag:
                        remaining.pop()
                    else:
                        is_optional = index > 0 and not member.is_required
                        assert is_optional, f"{member.tag} is missing in {fields}"
        assert [tag for tag, member in members.items() if member.is_required] == [], fields


class Subscriber:
    """A connection that records every message verbatim."""

    def __init__(self, port: int, version: str, name: str) -> None:
        self.socket = socket.create_connection(("127.0.0.1", port), timeout=TIMEOUT_S)
        self.version, self.name, self.number, self.buffer = version, name, 1, ""
        self.received: list[str] = []
        self.send("35=A|98=0|108=300|141=Y" + "|1137=9" * (version == "FIXT.1.1"))
        self.until("|35=A|")

    def send(self, text: str) -> None:
        kind, _, rest = text.partition("|")
        header = f"{kind}|34={self.number}|49={self.name}|52={datetime.now(UTC):%Y%m%d-%H:%M:%S}|56=SERIATIM"
        body = f"{header}|{rest}".rstrip("|") + "|"
        message = f"8={self.version}|9={len(body)}|{body}".replace("|", "\x01").encode()
        self.socket.sendall(message + b"10=%03d\x01" % (sum(message) % 256))
        self.number += 1

    def until(self, *parts: str) -> None:
        while not any(all(part in message for part in parts) for message in self.received):
            chunk = self.socket.recv(65_536)
            assert chunk, self.received
            self.buffer += chunk.decode().replace("\x01", "|")
            while 0 <= (end := self.buffer.find("|10=")) <= len(self.buffer) - 8:
                self.received.append(self.buffer[: end + 8])
                self.buffer = self.buffer[end + 8 :]

    def subscribe(self) -> None:
        kinds = ENTRY_TYPES[self.version]
        groups = f"267={len(kinds)}|{'|'.join(f'269={kind}' for kind in kinds)}|146=1|55=OAK"
        for update_type in "01":
            self.send(f"35=V|262=book{update_type}|263=1|264=0|265={update_type}|{groups}")
            self.until(f"|262=book{update_type}|")
        self.send("35=e|55=OAK|263=1|324=status")
        self.until("|324=status|")

    def request_other_message_types(self) -> None:
        """Trigger security lists, each kind of reject, and the session-level messages."""
        for request, response in [
            ("35=V|262=bad|263=0|264=0|266=N|267=1|269=0|146=1|55=OAK", "|281=7|"),
            ("35=V|262=none|263=2|264=0|267=1|269=0|146=1|55=OAK", "|262=none|"),
            ("35=e|55=ELM|263=0|324=unknown", "|324=unknown|"),
            ("35=H|11=a|54=1|55=OAK", "|35=j|"),
            ("35=e|55=OAK", "|35=3|"),
            *[("35=x|320=all|559=4", "|320=all|"), ("35=x|320=other|559=1", "|560=1|")] * (self.version != "FIX.4.2"),
            ("35=1|112=ping", "|35=0|"),
            ("35=2|7=1|16=0", "|35=4|"),
            ("35=5", "|35=5|"),
        ]:
            self.send(request)
            self.until(response)
        self.socket.close()


@pytest.fixture(scope="module")
def received(tmp_path_factory: pytest.TempPathFactory) -> dict[tuple[str, str], list[str]]:
    """All messages of a day with a trade, a bust, an auction and a halt, by client and version. Client `C` acts like
    QuickFIX for C++, and `GO` like quickfixgo.
    """
    with market(tmp_path_factory.mktemp("venue")) as venue, venue.deployment.operator() as operator:
        venue.await_listed("OAK")
        clients = {
            (name, version): Subscriber(venue.port, version, name)
            for name in ("C", "GO")
            for version in DICTIONARY_NAMES
        }
        clients["C", "FIXT.1.1"].send("35=3|45=1|371=779|372=W|373=1")  # QuickFIX's response to its first snapshot
        for client in clients.values():
            client.subscribe()
        for commands, parts in [
            ([NewOrder(1, 1, Side.BUY, 5, 5_000), NewOrder(2, 1, Side.SELL, 9, 5_010)], ("|35=X|", "|269=1|")),
            ([NewOrder(3, 1, Side.SELL, 2, 5_000)], ("|35=W|", "|273=")),
            ([BustTrade(1)], ("|279=2|269=2|",)),
            ([SetPhase(TradingPhase.OPENING_AUCTION), NewOrder(4, 1, Side.BUY, 4, 5_010)], ("|35=W|", "|271=4|346")),
            ([SetHalt()], ("|326=2|",)),
            ([SetHalt(on=False), SetPhase(TradingPhase.CLOSED)], ("|326=18|",)),
        ]:
            for command in commands:
                operator.call(command) if isinstance(command, NewOrder) else administer(operator, command)
            for client in clients.values():
                client.until(*parts)
        for client in clients.values():
            client.request_other_message_types()
    return {key: client.received for key, client in clients.items()}


def fields_of(message: str) -> list[Field]:
    return [(int(tag), value) for tag, _, value in (field.partition("=") for field in message.split("|")[:-1])]


@pytest.mark.parametrize("version", DICTIONARY_NAMES)
@pytest.mark.parametrize("name", ["C", "GO"])
def test_every_message_has_the_fields_and_order_of_the_dictionary(
    received: dict[tuple[str, str], list[str]], name: str, version: str
):
    messages = [fields_of(message) for message in received[name, version]]
    assert {dict(fields)[35] for fields in messages} >= set("A0345WXYfj" + "y" * (version != "FIX.4.2"))
    for kind in "WX":
        entries = {value for fields in messages if (35, kind) in fields for tag, value in fields if tag == 269}
        assert entries == set(ENTRY_TYPES[version])
    dictionary = Dictionary(SPECS if name == "C" else GO_SPECS, version)
    for fields in messages:
        dictionary.check(fields)


@pytest.mark.parametrize("version", DICTIONARY_NAMES)
def test_quickfix_accepts_every_message(received: dict[tuple[str, str], list[str]], version: str):
    session, application = (fix.DataDictionary(str(Path(SPECS, f"{name}.xml"))) for name in DICTIONARY_NAMES[version])
    for text in received["C", version]:
        body = session if dict(fields_of(text))[35] in SESSION_TYPES else application
        fix.DataDictionary.validate(fix.Message(text.replace("|", "\x01"), session, body, True), session, body)

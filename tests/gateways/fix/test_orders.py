"""Pipelined requests and unsupported fields through a real gateway. Also compares its field table with QuickFIX's."""

import re
import socket
from collections.abc import Iterator
from datetime import UTC, datetime
from pathlib import Path

import pytest

from seriatim.gateways.fix.message import SOH, encode, pop_message
from seriatim.gateways.fix.quickfix_dictionary import dictionary_text
from tests.gateways.deployment import TIME, Deployment, deployed, order
from tests.waiting import TIMEOUT_S

TABLE = Path(__file__).parents[3] / "gateways/fix/src/trading/field_rules/table.rs"
REQUESTS = {"D", "F", "G", "H", "q", "AF", "x", "e"}


def table_fields() -> dict[int, str]:
    """Return the name of each field in the table, by tag."""
    rows = " ".join(re.findall(r"=> \[(.*?)\];", TABLE.read_text().partition("\ntable! {")[2], re.DOTALL))
    return {int(tag): name for tag, name in re.findall(r"(\d+) (\w+)", rows)}


def test_the_client_can_send_soh_in_every_data_field():
    for length_tag in (tag for tag, name in table_fields().items() if name.endswith("Len")):
        fields = [(35, "D"), (34, "1"), (length_tag, "3"), (length_tag + 1, "a\x01b")]
        message = pop_message(bytearray(encode("FIXT.1.1", fields)))
        assert message[length_tag + 1] == "a\x01b"


def test_the_table_names_each_field_as_quickfix_does():
    quickfix = pytest.importorskip("quickfix")
    fields = table_fields()
    assert len(fields) > 500
    assert {tag: name for tag, name in fields.items() if getattr(quickfix, name)().getField() != tag} == {}


@pytest.mark.system
def test_the_table_has_every_field_that_the_full_dictionaries_allow_in_a_request(tmp_path: Path):
    pytest.importorskip("tests.gateways.firms").extract_dictionaries(tmp_path)
    for name, transport in [("FIX42.xml", None), ("FIX44.xml", None), ("FIX50SP2.xml", tmp_path / "FIXT11.xml")]:
        lines = [line.split() for line in dictionary_text(tmp_path / name, transport).splitlines()]
        blocks = [line[3:] for line in lines if line[0] == "message" and line[1] in REQUESTS]
        blocks += [line[1:] for line in lines if line[0] in ("header", "trailer")]
        tags = {int(tag) for block in blocks for tag in re.findall(r"\d+", " ".join(block))}
        assert len(tags) > 90
        assert tags - table_fields().keys() == set(), name


@pytest.fixture(params=[None, 6], ids=["current", "logic version 6"])
def deployment(request: pytest.FixtureRequest, tmp_path: Path) -> Iterator[Deployment]:
    with deployed(tmp_path, logic_version=request.param) as deployment:
        yield deployment


def encoded(number: int, text: str) -> bytes:
    """Encode a FIX 5.0 SP2 message from its type and fields, separated by spaces."""
    kind, fields = text.split(" ", 1)
    header = f"35={kind} 34={number} 49=DESK 52={datetime.now(UTC):%Y%m%d-%H:%M:%S} 56=SERIATIM"
    body = f"{header} {fields} ".replace(" ", SOH)
    message = f"8=FIXT.1.1{SOH}9={len(body)}{SOH}{body}".encode()
    return message + f"10={sum(message) % 256:03}{SOH}".encode()


@pytest.mark.smoke
def test_requests_in_one_write_act_on_the_orders_that_they_name(deployment: Deployment):
    buy = f"55=OAK 54=1 60={TIME} 38=10 40=2 44=50"
    exchanges = [
        ("A 98=0 108=30 1137=9", {35: "A"}),
        (f"D 11=X {buy} 1=7", {150: "0", 37: "1"}),
        (f"G 11=Y 41=X {buy.replace('54=1', '54=2')}", {35: "9", 37: "1", 39: "0", 41: "X"}),
        (f"G 11=Z 37=1 {buy}", {150: "5", 11: "Z", 41: "X"}),
        (f"D 11=X {buy} 1=8", {150: "0", 37: "2"}),
        ("AF 584=M 585=7 1=8", {150: "I", 37: "2", 911: "1"}),
        (f"D 11=W {buy} 65=WI", {150: "8", 58: "SymbolSfx (65) is not supported"}),
        (f"F 11=C 37=1 55=OAK 54=1 60={TIME}", {150: "4", 37: "1", 41: "Z"}),
        (f"q 11=M 530=7 60={TIME} 1=7", {35: "r", 533: "0"}),
    ]
    with socket.create_connection(("127.0.0.1", deployment.gateway.port), 30) as connection:
        connection.sendall(b"".join(encoded(number, text) for number, (text, _) in enumerate(exchanges, 1)))
        stream = bytearray()
        for text, expected in exchanges:
            while (response := pop_message(stream)) is None:
                received = connection.recv(65_536)
                assert received, f"disconnected before the response to {text}"
                stream += received
            assert {tag: response.get(tag) for tag in expected} == expected, text


@pytest.mark.system
def test_an_order_from_before_a_reset_is_not_matched_to_a_reused_id(tmp_path: Path):
    immediate = {**order("1", 1, 10, "50"), 59: 3}
    with deployed(tmp_path) as deployment:
        with deployment.client() as client:
            client.send("D", immediate)
            assert [client.receive(TIMEOUT_S)[39] for _ in range(2)] == ["0", "4"]
        with deployment.client() as client:
            client.send("H", {11: "1", 55: "OAK", 54: 1})
            assert client.receive(TIMEOUT_S)[37] == "NONE"
            client.send("D", {**immediate, 38: 20, 97: True, 60: datetime.now(UTC)})
            report = client.receive(TIMEOUT_S)
            assert (report[150], report[37]) == ("0", "2")

"""Custom fields in FIX 5.0 SP2, added to QuickFIX/J's dictionaries."""

from pathlib import Path

import pytest

pytest.importorskip("quickfix")

from seriatim.venue.supervisor.helpers import free_port
from tests.gateways.deployment import LongTimeoutClient, deployed, order
from tests.gateways.firms import QuickFixJ, extract_dictionaries

pytestmark = pytest.mark.system

CUSTOM_FIELD_XML = {
    '<message name="NewOrderSingle" msgtype="D" msgcat="app">': '<field name="DeskNote" required="N"/>',
    "<fields>": '<field number="5001" name="DeskNote" type="STRING"/>',
}
"""The XML to insert after each of these lines."""
CONFIG = """
[client.DESK]
dictionary = "FIX50SP2.xml"
transport-dictionary = "FIXT11.xml"
[client.PLAIN]
"""


def test_a_firm_can_use_custom_fields_in_5_0_sp2(tmp_path: Path):
    extract_dictionaries(tmp_path)
    text = (tmp_path / "FIX50SP2.xml").read_text()
    for line, added in CUSTOM_FIELD_XML.items():
        assert text.count(line) == 1
        text = text.replace(line, line + added)
    (tmp_path / "FIX50SP2.xml").write_text(text)
    (tmp_path / "fix.toml").write_text(CONFIG)
    market_port = free_port()
    with deployed(
        tmp_path, "--config", str(tmp_path / "fix.toml"), "--market-data", f"127.0.0.1:{market_port}"
    ) as deployment:
        with QuickFixJ(tmp_path, deployment.gateway.port, "DESK", "FIXT.1.1") as firm:
            firm.send("D", {**order("1", 1, 10, "50.25"), 5001: "ask Jane first"})
            assert firm.wait(lambda message: message.get(11) == "1")[39] == "0"
            assert firm.rejects() == []
        with deployment.client("PLAIN", version="FIX.5.0SP2") as client:
            client.send("D", {**order("1", 1, 10, "50.25"), 5001: "ask Jane first"})
            reject = client.receive()
            assert (reject[35], reject[371], reject[58]) == ("3", "5001", "Invalid tag number")
        # In FIX 4.4 the firm gets the default dictionary, on both ports.
        for port, expected in ((deployment.gateway.port, {320: "1"}), (market_port, {372: "x", 380: "0"})):
            with LongTimeoutClient("127.0.0.1", port, sender="DESK", target="SERIATIM", version="FIX.4.4") as client:
                client.send("x", {320: "1", 559: 4})
                response = client.receive()
                assert {tag: response.get(tag) for tag in expected} == expected, "this venue has no publisher"

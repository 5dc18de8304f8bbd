"""Unmodified QuickFIX engines trade through a real gateway, in scenarios that cause problems at other venues."""

from collections.abc import Callable
from concurrent.futures import ThreadPoolExecutor
from contextlib import closing
from datetime import UTC, datetime
from pathlib import Path

import pytest

from tests.gateways.deployment import Deployment, LongTimeoutClient
from tests.gateways.fix.firm_messages import BUY, SELL, is_report, order, original_fields

pytest.importorskip("quickfix")

from seriatim.gateways.fix.message import Message
from seriatim.venue.supervisor.services import GatewayProcess
from tests.gateways.deployment import log_on
from tests.gateways.firms import Firm, QuickFix
from tests.waiting import wait_for

pytestmark = pytest.mark.system

OpenFirm = Callable[..., Firm]


@pytest.fixture
def gateway(deployment: Deployment) -> GatewayProcess:
    return deployment.gateway


@pytest.fixture
def open_firm(engine: type[Firm], gateway: GatewayProcess, tmp_path: Path) -> OpenFirm:
    """A factory of firms, each with its store in a given directory."""

    def make(name: str, version: str = "FIX.4.4", folder: str = "files", **extra: object) -> Firm:
        return engine(tmp_path / folder, gateway.port, f"{name}-{engine.__name__}", version, LogonTimeout=30, **extra)

    return make


def cancel(cl_ord_id: str, original: str, side: int) -> dict[int, object]:
    """A cancel request for an OAK order."""
    return {11: cl_ord_id, 41: original, 55: "OAK", 54: side, 38: 10, 60: datetime.now(UTC)}


def test_firms_trade_replace_and_cancel(open_firm: OpenFirm):
    with open_firm("BUYER", "FIX.4.2") as buyer, open_firm("SELLER", "FIX.4.4") as seller:
        buyer.send("D", order("bid", BUY))
        buyer.wait(is_report("bid", "0"))
        seller.send("D", order("ask", SELL, 4))
        seller.wait(is_report("ask", "2"))
        buyer.wait(is_report("bid", "1"))
        buyer.send("G", order("bid 2", BUY, 12, _41="bid"))
        buyer.wait(lambda message: message.get(41) == "bid" and message.get(151) == "8")
        buyer.send("F", cancel("off", "bid 2", BUY))
        buyer.wait(is_report("off", "4"))
        seller.send("F", cancel("too late", "ask", SELL))
        seller.wait(lambda message: message.kind == "9" and message.get(11) == "too late")
        seller.send("D", {**order("unknown", SELL), 55: "ASH"})
        seller.wait(is_report("unknown", "8"))
        assert (buyer.rejects(), seller.rejects()) == ([], [])


def test_each_order_has_one_outcome_although_the_gateway_is_killed_midway(open_firm: OpenFirm, gateway: GatewayProcess):
    count = 300
    with open_firm("MAKER", "FIX.4.4") as maker, open_firm("TAKER", "FIX.4.2") as taker:
        for number in range(count):
            if number == count // 3:
                gateway.kill()
            if number == count // 2:
                gateway.start()
            maker.send("D", order(f"m{number}", SELL, 1, "70"))
            taker.send("D", order(f"t{number}", BUY, 1, "70"))
        wait_for(lambda: len(taker.reports()) >= 2 * count <= len(maker.reports()))
        for firm, letter in (maker, "m"), (taker, "t"):
            outcomes = [[report[39] for report in firm.reports(f"{letter}{number}")] for number in range(count)]
            assert outcomes == [["0", "2"]] * count
            assert len({report[17] for report in firm.reports()}) == 2 * count
            assert firm.rejects() == []


def test_desks_of_a_firm_trade_with_each_other(engine: type[Firm], open_firm: OpenFirm):
    if engine is QuickFix:
        pytest.skip("QuickFIX in C++ does not identify sessions by SubID")
    with (
        open_firm("HOUSE", folder="bonds", SenderSubID="BONDS", TargetLocationID="LONDON") as bonds,
        open_firm("HOUSE", folder="shares", SenderSubID="SHARES") as shares,
    ):
        bonds.send("D", order("1", BUY, price="60"))
        bonds.wait(is_report("1", "0"))
        shares.send("D", order("1", SELL, price="60"))
        for firm, desk in ((bonds, "BONDS"), (shares, "SHARES")):
            assert firm.wait(is_report("1", "2"))[57] == desk
            assert not firm.rejects()


def test_a_firm_that_lost_its_messages_gets_identical_reports_resent(open_firm: OpenFirm):
    with open_firm("FORGETFUL") as firm:
        for number in range(5):
            firm.send("D", order(str(number), BUY, price="1"))
        wait_for(lambda: len(firm.reports()) == 5)
        wait_for(lambda: firm.stored_next_in() > firm.reports()[-1].number)
        firm.renumber(next_in=2)
        firm.send("D", order("one more", BUY, price="1"))
        wait_for(lambda: len(firm.reports()) == 11)
        reports = firm.reports()
        assert [original_fields(report) for report in reports[5:10]] == [
            original_fields(report) for report in reports[:5]
        ]
        assert [report.is_poss_dup for report in reports[:10]] == [False] * 5 + [True] * 5


def test_both_sides_request_a_resend_at_the_same_time(open_firm: OpenFirm):
    firm = open_firm("BOTH")
    with firm:
        firm.send("D", order("first", BUY, price="1"))
        firm.wait(is_report("first", "0"))
        next_out = firm.outbound[-1].number + 1
    firm.start(next_out=next_out + 10, next_in=2)
    with closing(firm):
        wait_for(lambda: firm.is_logged_on)
        firm.send("D", order("second", BUY, price="1"))
        firm.wait(is_report("second", "0"))
        assert [report[39] for report in firm.reports("first")] == ["0", "0"]
        assert "2" in [message.kind for message in firm.inbound]
        assert "2" in [message.kind for message in firm.outbound]


def test_a_logon_with_a_low_sequence_number_gets_a_logout_with_the_expected_one(open_firm: OpenFirm):
    with open_firm("RESTORED", folder="old") as firm:
        firm.send("D", order("first", BUY, price="1"))
        firm.wait(is_report("first", "0"))
    restored = open_firm("RESTORED", folder="new")
    restored.start()
    with closing(restored):
        text = restored.wait(lambda message: message.kind == "5")[58]
        assert text == "MsgSeqNum too low, expecting 4 but received 1"
    restored.start(next_out=4)
    with closing(restored):
        restored.wait(is_report("first", "0"))
        wait_for(lambda: restored.is_logged_on)


def test_a_reset_keeps_the_orders(open_firm: OpenFirm):
    with open_firm("RESET") as firm:
        firm.send("D", order("first", BUY, price="1"))
        firm.wait(is_report("first", "0"))
    with open_firm("RESET", ResetOnLogon="Y") as firm:
        assert (firm.inbound[0][34], firm.inbound[0][141]) == ("1", "Y")
        firm.send("F", cancel("off", "first", BUY))
        firm.wait(is_report("off", "4"))
        assert firm.rejects() == []


def test_a_resend_request_after_a_reset_gets_no_earlier_messages(gateway: GatewayProcess):
    with LongTimeoutClient("127.0.0.1", gateway.port, sender="ANEW", target="SERIATIM") as first:
        first.send("D", order("first", BUY, price="1"))
        assert first.receive()[39] == "0"
    observed: list[Message] = []
    with LongTimeoutClient(
        "127.0.0.1", gateway.port, sender="ANEW", target="SERIATIM", watch=observed.append
    ) as reconnected:
        reconnected.send("2", {7: 1, 16: 0})
        reconnected.send("1", {112: "then"})
        reconnected.send("D", order("last", BUY, price="1"))
        assert reconnected.receive()[11] == "last"
        assert reconnected.log_out() == []
        assert "then" in [message.get(112) for message in observed if message.kind == "0"]
        gap_fills = [(message[34], message[36]) for message in observed if message.kind == "4"]
        assert gap_fills == [("1", "2")]


def test_an_order_resent_under_a_new_sequence_number_is_entered_once(open_firm: OpenFirm):
    with open_firm("TWICE") as firm:
        firm.send("D", order("one", BUY, price="1"))
        firm.send("D", order("one", BUY, price="1"), {97: "Y"})
        firm.send("D", order("two", BUY, price="1"), {97: "Y"})
        firm.wait(is_report("two", "0"))
        first, status_report = [message for message in firm.inbound if message.get(11) == "one"]
        assert (first[150], status_report[150], first[37]) == ("0", "I", status_report[37])


def test_reports_to_a_hub_carry_deliver_to_ids(open_firm: OpenFirm):
    with open_firm("HUB") as hub, open_firm("OTHER") as other:
        hub.send("D", order("resting", BUY, price="90"), {115: "FIRM", 116: "JANE"})
        hub.wait(is_report("resting", "0"))
        other.send("D", order("ask", SELL, price="90"))
        fill = hub.wait(is_report("resting", "2"))
        assert (fill[128], fill[129]) == ("FIRM", "JANE")
        assert hub.rejects() == []


def test_a_test_request_gets_a_heartbeat_during_a_resend(gateway: GatewayProcess):
    observed: list[Message] = []
    client = LongTimeoutClient("127.0.0.1", gateway.port, sender="TESTER", target="SERIATIM", watch=observed.append)
    with client:
        for number in range(500):
            client.send("D", order(str(number), BUY, price="1"))
        reports = [client.receive()[17] for _ in range(500)]
        client.next_in = 2
        client.send("2", {7: 2, 16: 0})
        client.send("1", {112: "there?"})
        client.send("D", order("last", BUY, price="1"))
        assert [client.receive()[17] for _ in range(500)] == reports
        assert client.receive()[11] == "last"
        assert "there?" in [message.get(112) for message in observed if message.kind == "0"]


def test_next_expected_msg_seq_num_triggers_a_resend_without_a_request(open_firm: OpenFirm):
    firm = open_firm("EXPECTS", SendNextExpectedMsgSeqNum="Y", EnableNextExpectedMsgSeqNum="Y")
    with firm:
        firm.send("D", order("first", BUY, price="1"))
        firm.wait(is_report("first", "0"))
    firm.start(next_in=2)
    with closing(firm):
        wait_for(lambda: len(firm.reports("first")) == 2)
        assert "2" not in [message.kind for message in firm.outbound]


def test_an_order_that_was_cancelled_is_not_entered_again(gateway: GatewayProcess):
    with LongTimeoutClient("127.0.0.1", gateway.port, sender="AGAIN", target="SERIATIM") as client:
        client.send("D", order("cancelled", BUY, price="1"))
        client.send("F", cancel("off", "cancelled", BUY))
        first, _ = client.receive(), client.receive()
        client.send("D", {**order("cancelled", BUY, price="1"), 97: "Y"})
        status_report = client.receive()
        assert (status_report[150], status_report[39], status_report[37]) == ("I", "4", first[37])


def test_an_order_that_was_replaced_is_not_entered_again(gateway: GatewayProcess):
    with LongTimeoutClient("127.0.0.1", gateway.port, sender="ANEW", target="SERIATIM") as client:
        client.send("D", order("older", BUY, price="1"))
        client.send("G", {**order("newer", BUY, 20, price="1"), 41: "older"})
        first, _ = client.receive(), client.receive()
        client.send("D", {**order("older", BUY, price="1"), 97: "Y"})
        status_report = client.receive()
        assert (status_report[150], status_report[11], status_report[37]) == ("I", "newer", first[37])


def test_a_client_that_retries_during_a_gateway_restart_logs_on(gateway: GatewayProcess):
    for attempt in range(3):
        client = LongTimeoutClient("127.0.0.1", gateway.port, sender=f"EAGER{attempt}", target="SERIATIM")
        client.log_on()
        gateway.kill()
        with ThreadPoolExecutor(1) as pool:
            started = pool.submit(gateway.start)
            log_on(client)
            started.result()
        client.log_out()

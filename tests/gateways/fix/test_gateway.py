"""A real gateway, node and recorder: FIX sessions and their reports survive the failure of each."""

from concurrent.futures import ThreadPoolExecutor

import pytest

from seriatim.errors import Disconnected, FixLogonRefused, NoAnswer
from seriatim.gateways.fix.client import FixClient
from seriatim.gateways.fix.status import CONNECTED
from tests.bus.bus_help import has_logged, suspended
from tests.gateways.deployment import TIME, Deployment, log_on, order
from tests.waiting import TIMEOUT_S, wait_for

BUY_FILL_FIELDS = ["bid-1", "F", "1", "50.25", "4", "4", "6", "50.25"]


def receive(client: FixClient, count: int) -> list[str]:
    """Receive messages and return the fields that a resend must preserve."""
    return [stable_fields(client.receive()) for _ in range(count)]


def stable_fields(message: object) -> str:
    tags = 34, 35, 11, 41, 17, 37, 39, 150, 14, 151, 6, 31, 32, 60
    return "|".join(f"{tag}={message.get(tag)}" for tag in tags if message.get(tag))


def test_both_sides_of_a_trade_get_execution_reports(deployment: Deployment):
    with deployment.client("BUYER") as buyer, deployment.client("SELLER", version="FIX.4.2") as seller:
        buyer.send("D", order("bid-1", 1, 10, "50.25"))
        assert (buyer.receive()[39], buyer.next_in) == ("0", 3)
        seller.send("D", {**order("ask-1", 2, 4, "50.25"), 21: 1})
        accepted, sell_fill, buy_fill = seller.receive(), seller.receive(), buyer.receive()
        assert (accepted[150], sell_fill[150], sell_fill[39]) == ("0", "2", "2")
        assert [buy_fill[tag] for tag in (11, 150, 39, 31, 32, 14, 151, 6)] == BUY_FILL_FIELDS
        buyer.send("G", {**order("bid-2", 1, 20, "50.3"), 41: "bid-1"})
        replaced = buyer.receive()
        assert [replaced[tag] for tag in (11, 41, 150, 38, 151)] == ["bid-2", "bid-1", "5", "20", "16"]
        buyer.send("F", {11: "off", 41: "bid-2", 55: "OAK", 54: 1, 60: TIME})
        assert buyer.receive()[39] == "4"


def test_a_newly_defined_instrument_is_tradable_immediately(deployment: Deployment):
    with deployment.client("EARLY") as client:
        deployment.define(2, "ELM")
        client.send("D", order("1", 1, 10, "1", "ELM"))
        assert client.receive()[39] == "0"
        client.send("D", order("2", 1, 10, "1", "ASH"))
        refused = client.receive()
        assert (refused[39], refused[103], refused[58]) == ("8", "1", "unknown Symbol (55)")


def test_sub_ids_and_location_ids_identify_separate_sessions(deployment: Deployment):
    desks = {50: "BONDS", 57: "X", 142: "LONDON"}, {50: "BONDS", 142: "PARIS/3"}, {}
    clients = [deployment.client("HOUSE", header=desk) for desk in desks]
    for number, client in enumerate(clients):
        client.log_on()
        for _ in range(number):
            client.send("D", order(str(number), 1, 1, "1"))
            client.receive()
    for number, (client, desk) in enumerate(zip(clients, desks, strict=True)):
        client.send("D", order("last", 1, 1, "1"))
        report = client.receive()
        mirrored_ids = {tag: report.get(other) for tag, other in ((50, 57), (57, 50), (142, 143)) if report.get(other)}
        assert (report.number, mirrored_ids) == (2 + number, desk)
        client.log_out()


def test_a_duplicate_logon_is_refused(deployment: Deployment):
    with deployment.client("TWICE") as first:
        with pytest.raises(Disconnected):
            deployment.client("TWICE").log_on()
        first.send("D", order("1", 1, 1, "1"))
        assert first.receive()[39] == "0"


@pytest.mark.parametrize(
    ("version", "why"),
    [
        ("FIX.4.0", "OLD speaks FIX.4.0; this gateway speaks FIX.4.2"),
        ("FIX.4.1", "OLD speaks FIX.4.1; this gateway speaks FIX.4.2"),
        ("FIX.4.3", "OLD speaks FIX.4.3; this gateway speaks FIX.4.2"),
        ("FIX.5.0", "DefaultApplVerID (1137) must be 9"),
        ("FIX.5.0SP1", "DefaultApplVerID (1137) must be 9"),
    ],
)
def test_an_unsupported_version_is_refused_with_a_reason(deployment: Deployment, version: str, why: str):
    with pytest.raises(FixLogonRefused) as refused:
        deployment.client("OLD", version=version).log_on()
    wait_for(lambda: any(why in line for line in [refused.value.text, *list(deployment.gateway.log)]))


def test_a_poss_dup_order_from_before_the_sequence_reset_is_rejected(deployment: Deployment):
    with deployment.client("LATE") as client:
        client.send("D", {**order("yesterday's", 1, 5, "1"), 43: "Y", 122: "20201223-10:00:00"})
        rejected = client.receive()
        assert (rejected[35], rejected[379]) == ("j", "yesterday's")
        assert "predates the sequence reset" in rejected[58]


def test_a_client_can_reconnect_immediately_after_disconnecting(deployment: Deployment):
    for _ in range(20):
        client = deployment.client("RESTLESS")
        client.log_on()
        client.send("D", order("1", 1, 1, "1"))
        client.log_out(timeout_s=0)


@pytest.mark.smoke
def test_a_restarted_gateway_resends_identical_reports(deployment: Deployment):
    client = deployment.client("FIRM")
    client.log_on()
    for number in range(20):
        client.send("D", order(f"order {number}", 1 + number % 2, 5, "7"))
    before = receive(client, 40)
    deployment.crash_gateway()
    reconnected = deployment.client("FIRM", reset=False, next_out=client.next_out, next_in=1)
    log_on(reconnected)
    assert receive(reconnected, 40) == before
    reconnected.send("D", order("one more", 1, 5, "7"))
    assert reconnected.receive()[11] == "one more"
    reconnected.log_out()


@pytest.mark.system
def test_a_client_stays_connected_while_its_resend_waits_for_the_recorder(deployment: Deployment):
    with deployment.client("WAITING", heartbeat_s=3) as client:
        for number in range(4_000):  # more than the gateway keeps in memory
            client.send("D", order(str(number), 1, 1, "1"))
        numbers = [client.receive().number for _ in range(4_000)]
        with suspended(deployment.recorder):
            client.next_in = numbers[1]
            client.send("2", {7: numbers[1], 16: 0})
            with pytest.raises(NoAnswer):
                client.receive(timeout_s=9)  # either side would give up after 2.4 silent intervals
        assert [client.receive()[11] for _ in range(3_999)] == [str(number) for number in range(1, 4_000)]


@pytest.mark.smoke
def test_clients_stay_connected_while_the_node_is_down(deployment: Deployment):
    with deployment.client("PATIENT") as client:
        client.send("D", order("before", 1, 5, "3"))
        assert client.receive()[11] == "before"
        deployment.node.kill()
        client.send("D", order("meanwhile", 1, 5, "3"))
        wait_for(lambda: deployment.status()["venue"] != CONNECTED)
        deployment.node.start()
        assert (client.receive(timeout_s=TIMEOUT_S)[11], client.next_in) == ("meanwhile", 4)
        client.send("2", {7: 1, 16: 0})
        client.next_in = 2
        assert [client.receive()[11] for _ in range(2)] == ["before", "meanwhile"]


@pytest.mark.system
def test_a_logon_during_a_node_outage_completes_afterwards_and_survives_the_next_one(deployment: Deployment):
    clients = [deployment.client(f"EARLY-{number}", timeout_s=TIMEOUT_S) for number in range(8)]
    deployment.gateway.log.clear()
    deployment.node.kill()
    wait_for(lambda: has_logged(deployment.gateway, "venue connection lost"))
    with ThreadPoolExecutor(len(clients)) as pool:
        logons = [pool.submit(client.log_on) for client in clients]
        deployment.node.start()
        for logon in logons:
            logon.result()
    deployment.node.kill()
    deployment.node.start()
    for client in clients:
        client.send("D", order("1", 1, 1, "1"))
        assert client.receive(timeout_s=TIMEOUT_S)[39] == "0"
        client.log_out()


def test_a_client_can_log_on_again_after_its_logon_timed_out(deployment: Deployment):
    deployment.venue.pause_node()
    try:
        with pytest.raises(NoAnswer):
            deployment.client("HASTY", timeout_s=0.5).log_on()
    finally:
        deployment.venue.resume_node()
    reconnected = deployment.client("HASTY")
    log_on(reconnected)
    reconnected.log_out()


def test_a_poss_resend_order_is_entered_once(deployment: Deployment):
    with deployment.client("CAREFUL") as client:
        client.send("D", order("once", 1, 5, "2"))
        client.send("D", {**order("once", 1, 5, "2"), 97: "Y"})
        first, second = client.receive(), client.receive()
        assert (first[150], second[150], second[37]) == ("0", "I", first[37])

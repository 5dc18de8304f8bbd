"""Unconfirmed execution reports are carried over a sequence reset, even across a gateway restart."""

import pytest

from seriatim.errors import Disconnected
from seriatim.gateways.fix.client import FixClient
from seriatim.gateways.fix.message import Message
from tests.bus.bus_help import popen
from tests.gateways.deployment import Deployment, log_on, order
from tests.waiting import TIMEOUT_S

pytestmark = pytest.mark.system


def carried_over_reports(client: FixClient) -> list[Message]:
    """Log on with a reset, and return the messages that precede the response to a first request."""
    log_on(client)
    client.send("H", {11: "none", 55: "OAK", 54: 1})
    messages = []
    while (message := client.receive(timeout_s=TIMEOUT_S)).get(11) != "none":
        messages.append(message)
    return messages


def test_a_fill_while_logged_out_is_delivered_once_after_a_reset(deployment: Deployment):
    with deployment.client("AWAY") as buyer:
        buyer.send("D", order("overnight", 1, 5, "50"))
        buyer.receive()
    with deployment.client("SELLER") as seller:
        seller.send("D", order("sell", 2, 5, "50"))
        seller.receive()
        sell_fill = seller.receive()
    popen(deployment.gateway).terminate()
    popen(deployment.gateway).wait(TIMEOUT_S)
    deployment.gateway.start()
    buyer = deployment.client("AWAY")
    (fill,) = carried_over_reports(buyer)
    assert [fill[tag] for tag in (34, 97, 11, 32, 17)] == ["2", "Y", "overnight", "5", sell_fill[17].replace("S", "B")]
    buyer.log_out()
    for name in ("AWAY", "SELLER"):
        client = deployment.client(name)
        assert carried_over_reports(client) == []
        client.log_out()


def test_unconfirmed_reports_are_resent_in_order_from_the_recorder(deployment: Deployment):
    ids = [str(number) for number in range(3_000)]  # exceeds both the gateway's in-memory reports and one batch
    client = deployment.client("CRASHES", heartbeat_s=600)  # so that no TestRequest confirms the reports
    client.log_on()
    for cl_ord_id in ids:
        client.send("D", order(cl_ord_id, 1, 1, "1"))
    exec_ids = [client.receive()[17] for _ in ids]
    client._close()
    client = deployment.client("CRASHES")
    resent = carried_over_reports(client)
    client.log_out()
    assert [(report[17], report[97]) for report in resent] == [(exec_id, "Y") for exec_id in exec_ids]


def test_the_logout_at_gateway_shutdown_confirms_the_reports(deployment: Deployment):
    client = deployment.client("ORDERLY")
    client.log_on()
    client.send("D", order("1", 1, 1, "1"))
    client.receive()
    popen(deployment.gateway).terminate()
    with pytest.raises(Disconnected, match=r"logged out.*shutting down"):
        client.receive()
    popen(deployment.gateway).wait(TIMEOUT_S)
    deployment.gateway.start()
    client = deployment.client("ORDERLY")
    assert carried_over_reports(client) == []
    client.log_out()

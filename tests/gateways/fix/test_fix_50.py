"""FIX 5.0 SP2 over FIXT 1.1 through a real gateway: orders, security list and security status."""

import pytest

from seriatim.client import administer
from seriatim.errors import Disconnected
from seriatim.schemas import SetPhase, TradingPhase
from tests.gateways.deployment import Deployment, order


def test_a_5_0_sp2_client_trades_and_queries_instruments(deployment: Deployment):
    with deployment.client(version="FIX.5.0SP2") as client:
        client.send("D", {**order("1", 1, 10, "50.25"), 1138: 2})
        report = client.receive()
        assert [report[tag] for tag in (8, 35, 39, 1138)] == ["FIXT.1.1", "8", "0", "2"]
        client.send("F", {11: "2", 37: report[37], 54: 1, 60: "20261224-10:00:00"})
        assert [client.receive()[tag] for tag in (150,)] == ["4"]
        client.send("x", {320: "ALL", 559: 4})
        security_list = client.receive()
        assert [security_list[tag] for tag in (35, 320, 393, 560, 893, 55, 969, 561)] == [
            "y", "ALL", "1", "0", "Y", "OAK", "0.01", "1",
        ]  # fmt: skip
        client.send("e", {324: "NOW", 263: 0, 55: "ASH"})
        assert client.receive()[326] == "20"
        for phase, status in (TradingPhase.PRE_OPEN, ("21", "1")), (TradingPhase.CONTINUOUS, ("17", "3")):
            with deployment.operator() as operator:
                administer(operator, SetPhase(instrument=1, phase=phase))
            client.send("e", {324: "NOW", 263: 0, 55: "OAK"})
            response = client.receive()
            assert (response[326], response[625]) == status
    with pytest.raises(Disconnected):
        deployment.client("OLD", version="FIXT.1.1").log_on()  # This client sends no DefaultApplVerID (1137).

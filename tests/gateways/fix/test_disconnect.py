"""Cancel on disconnect: a client's orders are cancelled after its grace period, whichever side caused the
disconnect.
"""

import time
from itertools import cycle
from pathlib import Path

import pytest

from seriatim.errors import FixLogonRefused
from seriatim.gateways.fix.client import FixClient
from tests.bus.bus_help import counters
from tests.gateways.deployment import deployed, log_on, order
from tests.waiting import TIMEOUT_S, wait_for

pytestmark = pytest.mark.system

CLIENTS = """
[client.HASTY]
cancel-on-disconnect = "1s"
[client.PATIENT]
cancel-on-disconnect = "10min"
[client.PLAIN]
"""


def status(client: FixClient) -> str:
    """Return the OrdStatus (39) of the client's first order."""
    client.send("H", {11: "1", 55: "OAK", 54: 1})
    while True:
        report = client.receive()
        if report.get(150) == "I" or report.get(103):
            return report[39]


def test_orders_are_cancelled_unless_the_client_reconnects_within_its_grace_period(tmp_path: Path):
    config = tmp_path / "fix.toml"
    config.write_text(CLIENTS)
    options = "--config", str(config)
    with deployed(tmp_path, *options) as deployment, deployment.another_gateway(*options) as second:

        def live_orders() -> int:
            return counters(deployment.aeron_dir)["live orders"]

        clients = {name: deployment.client(name) for name in ("HASTY", "PATIENT", "PLAIN")}
        for client in clients.values():
            client.log_on()
            client.send("D", order("1", 1, 5, "1"))
            assert client.receive()[39] == "0"
        wait_for(lambda: live_orders() == 3)
        deployment.gateway.kill()
        wait_for(lambda: live_orders() == 2)

        def resumed_client(name: str) -> FixClient:
            numbers = {"next_out": clients[name].next_out, "next_in": clients[name].next_in}
            return second.client(name, reset=False, **numbers)

        for name, state in (("PATIENT", "0"), ("PLAIN", "0"), ("HASTY", "4")):
            client = resumed_client(name)
            log_on(client)
            assert status(client) == state
            if name == "HASTY":
                client.send("D", order("2", 1, 5, "1"))
                assert client.receive()[39] == "0"
                wait_for(lambda: live_orders() == 3)
            client.log_out()
        wait_for(lambda: live_orders() == 2)


def test_only_an_accepted_logon_stops_the_grace_period(tmp_path: Path):
    config = tmp_path / "fix.toml"
    config.write_text('[client.LOST]\ncancel-on-disconnect = "10s"\n[client.BACK]\ncancel-on-disconnect = "10s"')
    options = "--config", str(config)
    with deployed(tmp_path, *options) as deployment, deployment.another_gateway(*options) as second:
        gateways = cycle([deployment, second])
        invalid = cycle([{"reset": False}, {"reset": False}, {"logon": {9999: "unknown"}}])

        def is_cancelled_after_a_refused_logon() -> bool:
            time.sleep(0.2)  # still dozens of logons per grace period
            with pytest.raises(FixLogonRefused):
                next(gateways).client("LOST", **next(invalid)).log_on()
            return counters(deployment.aeron_dir)["live orders"] < 2

        for count, name in enumerate(("BACK", "LOST"), 1):
            with deployment.client(name) as client:
                client.send("D", order("1", 1, 5, "1"))
                assert client.receive()[39] == "0"
                wait_for(lambda count=count: counters(deployment.aeron_dir)["live orders"] == count)
        with deployment.client("BACK") as reconnected:
            wait_for(is_cancelled_after_a_refused_logon)
            assert status(reconnected) == "0"
            deployment.node.kill()
            deployment.node.start()
            with deployment.client("LOST") as marker:  # outlasts any grace period started by the restart
                marker.send("D", order("2", 1, 5, "1"))
                while marker.receive(timeout_s=TIMEOUT_S)[11] != "2":
                    pass
                wait_for(lambda: counters(deployment.aeron_dir)["live orders"] == 2)
            wait_for(is_cancelled_after_a_refused_logon)
            assert status(reconnected) == "0"

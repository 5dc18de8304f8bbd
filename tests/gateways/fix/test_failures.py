"""Gateway shutdown, invalid logons, and failures of a disk, the node or the recorder."""

import resource
import socket
import time
from datetime import UTC, datetime, timedelta
from pathlib import Path

import pytest

from seriatim.engine import SetPhase
from seriatim.errors import Disconnected
from seriatim.gateways.fix.message import encode, format_value
from seriatim.schemas import TradingPhase
from seriatim.venue.supervisor.helpers import free_port
from seriatim.venue.supervisor.services import GatewayProcess
from tests.bus.bus_help import has_logged, popen, suspended
from tests.gateways.deployment import TIME, Deployment, LongTimeoutClient, deployed, order, request
from tests.waiting import TIMEOUT_S, wait_for

pytestmark = pytest.mark.system


def test_a_gateway_that_stops_logs_out_the_clients_of_both_ports(deployment: Deployment):
    market_port = free_port()
    with GatewayProcess(deployment.aeron_dir, "--market-data", f"127.0.0.1:{market_port}") as gateway:
        ports = gateway.port, market_port
        clients = [LongTimeoutClient("127.0.0.1", port, sender="STOPPED", target="SERIATIM") for port in ports]
        for client in clients:
            client.log_on()
        popen(gateway).terminate()
        assert popen(gateway).wait(TIMEOUT_S) == 0, "it must exit although no client responds"
        for client in clients:
            with pytest.raises(Disconnected, match=r"logged out.*shutting down"):
                client.receive()


@pytest.mark.parametrize(
    ("name", "version", "age_s", "fields", "reason"),
    [
        ("CLOCK", "FIX.4.4", 300, {}, "SendingTime (52) is"),
        ("FIELD", "FIX.4.2", 0, {553: "desk"}, "tag 553, in FIX.4.2"),
        ("NUMBER", "FIX.4.4", 0, {34: "0"}, "MsgSeqNum too low, expecting 1 but received 0"),
        ("CIPHER", "FIX.4.4", 0, {98: "1"}, "EncryptMethod (98) must be 0"),
    ],
)
def test_the_log_has_the_reason_for_a_refused_logon(
    deployment: Deployment, *, name: str, version: str, age_s: int, fields: dict[int, str], reason: str
):
    sending_time = format_value(datetime.now(UTC) - timedelta(seconds=age_s))
    logon = {35: "A", 34: "1", 49: name, 52: sending_time, 56: "SERIATIM", 98: "0", 108: "30", **fields}
    with socket.create_connection(("127.0.0.1", deployment.gateway.port), 30) as connection:
        connection.sendall(encode(version, logon.items()))
        connection.recv(1)
    wait_for(lambda: has_logged(deployment.gateway, "a logon was refused", name, reason))
    assert not has_logged(deployment.gateway, "client logged on", name)


def test_trading_continues_while_the_message_log_cannot_be_written(deployment: Deployment, tmp_path: Path):
    messages, config = tmp_path / "messages.log", tmp_path / "fix.toml"
    config.write_text('messages = "messages.log"')
    limit_bytes = 1 << 30  # larger than any other file that the gateway writes
    with messages.open("wb") as file:
        file.truncate(limit_bytes - 10)
    with GatewayProcess(deployment.aeron_dir, "--config", str(config)) as gateway:
        limits = resource.prlimit(popen(gateway).pid, resource.RLIMIT_FSIZE)
        resource.prlimit(popen(gateway).pid, resource.RLIMIT_FSIZE, (limit_bytes, limits[1]))
        with LongTimeoutClient("127.0.0.1", gateway.port, sender="LOGGED", target="SERIATIM") as client:
            wait_for(lambda: has_logged(gateway, "message log write failed"))
            client.send("D", order("during", 1, 1, "1"))
            assert client.receive()[39] == "0"
            resource.prlimit(popen(gateway).pid, resource.RLIMIT_FSIZE, limits)
            client.send("D", order("after", 1, 1, "1"))
            client.receive()
        popen(gateway).terminate()
        assert popen(gateway).wait(TIMEOUT_S) == 0
    with messages.open("rb") as file:
        file.seek(limit_bytes - 10)
        torn, gap, *lines = file.read().decode().splitlines()
    assert (len(torn), gap.endswith("messages are missing")) == (10, True)
    assert sum("|11=after|" in line for line in lines) == 2
    assert int(gap.split()[2]) + len(lines) == 8


def test_unknown_symbols_do_not_delay_a_session(deployment: Deployment):
    with deployment.client("TYPO") as client:
        started_at = time.monotonic()
        for number in range(20):
            client.send("D", order(str(number), 1, 1, "1", f"NONE{number}"))
            assert client.receive()[103] == "1"
        assert time.monotonic() - started_at < 10
        deployment.define(2, "NONE19")
        client.send("D", order("defined", 1, 1, "1", "NONE19"))
        assert client.receive()[39] == "0"


def test_a_cancel_after_unknown_symbols_does_not_wait_for_a_hung_recorder(deployment: Deployment):
    # Unlike the shared gateway, this one has the default timeout for instrument lookups.
    with deployment.another_gateway() as other, other.client("HURRIED") as client:
        client.send("D", order("live", 1, 1, "1"))
        client.receive()
        with suspended(deployment.recorder):
            started_at = time.monotonic()
            for number in range(20):
                client.send("D", order(str(number), 1, 1, "1", "NONE"))
                assert client.receive()[103] == "0"
            client.send("F", {11: "off", 41: "live", 55: "OAK", 54: 1, 60: TIME})
            assert (client.receive()[39], time.monotonic() - started_at < 10) == ("4", True)


def test_a_new_symbol_is_not_called_unknown_while_no_recorder_responds(deployment: Deployment):
    with deployment.another_gateway() as other, other.client("EARLY") as client:

        def respond(kind: str, fields: dict, *tags: int) -> tuple:
            client.send(kind, fields)
            response = client.receive()
            return tuple(response[tag] for tag in tags)

        with suspended(deployment.recorder):
            deployment.define(3, "FRESH")
            code, text = respond("D", order("early", 1, 1, "1", "FRESH"), 103, 58)
            assert (code, text.endswith("try again")) == ("0", True)
            assert respond("q", {11: "all", 530: 1, 55: "FRESH", 60: TIME}, 532, 58) == ("0", text)
            assert respond("x", {320: "new", 559: 0, 55: "FRESH"}, 560) == ("4",)
            assert respond("x", {320: "all", 559: 4}, 560) == ("4",)
            assert respond("e", {324: "new", 263: 0, 55: "FRESH"}, 380) == ("0",)
            assert respond("AF", {584: "new", 585: 1, 55: "FRESH"}, 380, 58) == ("0", text)
        wait_for(lambda: respond("D", order("early", 1, 1, "1", "FRESH"), 39) == ("0",))
        assert respond("D", order("typo", 1, 1, "1", "NONE"), 103) == ("1",)


def test_a_halted_instrument_is_not_called_open_while_no_recorder_responds(tmp_path: Path):
    with deployed(tmp_path) as deployment, deployment.another_gateway() as other, other.client("CURIOUS") as client:
        instrument, venue = {324: "oak", 263: 0, 55: "OAK"}, {335: "day", 263: 0}
        assert request(client, "e", instrument)[326] == "17"
        with suspended(deployment.recorder):
            deployment.venue.administer(SetPhase(TradingPhase.HALT, 1))
            for response in request(client, "e", instrument), request(client, "g", venue):
                assert (response.kind, response.get(58)) == ("j", "no recorder responds; try again")
            assert request(client, "g", {335: "updates", 263: 1})[340] == "2"
        assert client.receive()[340] == "1", "an update corrects the subscriber's status"
        assert request(client, "e", instrument)[326] == "2"
        assert request(client, "g", venue)[340] == "1"


def test_quickfix_stays_logged_on_while_the_node_is_down(deployment: Deployment, tmp_path: Path):
    firms = pytest.importorskip("tests.gateways.firms")
    with firms.QuickFix(tmp_path, deployment.gateway.port, "PATIENT", HeartBtInt=3) as firm:
        deployment.node.kill()
        try:
            firm.send("D", order("meanwhile", 1, 1, "1"))
            # Without a node the gateway cannot log heartbeats, so it sends SequenceResets as keep-alives.
            wait_for(lambda: sum(message.kind == "4" for message in list(firm.inbound)) >= 3)
        finally:
            deployment.node.start()
        assert firm.wait(lambda message: message.kind == "8")[39] == "0"
        assert ([message.kind for message in firm.outbound].count("A"), firm.rejects()) == (1, [])

"""The FIX client and `seriatim fix send`, with QuickFIX's acceptor on the other side."""

import json
import signal
import socket
import ssl
import subprocess
from collections.abc import Iterator
from contextlib import suppress
from pathlib import Path
from typing import Any
from unittest.mock import patch

import pytest
from click.testing import CliRunner

from seriatim.errors import Disconnected, FixLogonRefused, NoAnswer
from seriatim.gateways.fix.client import FixClient
from seriatim.gateways.fix.message import Message
from seriatim.tools.main import cli
from seriatim.venue.supervisor.helpers import free_port, freeze
from tests.gateways.deployment import LongTimeoutClient
from tests.gateways.quickfix_help import acceptor, compile_loopback_library
from tests.waiting import TIMEOUT_S, wait_for

pytest.importorskip("quickfix")
COMP_IDS = {"sender": "DESK", "target": "VENUE"}


@pytest.fixture(scope="module")
def library(tmp_path_factory: pytest.TempPathFactory) -> Path:
    return compile_loopback_library(tmp_path_factory.mktemp("library"))


@pytest.fixture
def port(tmp_path: Path, library: Path) -> Iterator[int]:
    """The port of a running QuickFIX acceptor."""
    with acceptor(tmp_path, library) as (port, _):
        yield port


def trade(client: FixClient, *symbols: str, count: int) -> list[tuple[str, str]]:
    """Send an order for each symbol, and return the result of `reports(client, count)`."""
    for symbol in symbols:
        client.send("D", {11: symbol, 55: symbol})
    return reports(client, count)


def reports(client: FixClient, count: int) -> list[tuple[str, str]]:
    """Return ClOrdID (11) and OrdStatus (39) of the next `count` reports, and of any that follow at once."""
    received = [client.receive() for _ in range(count)]
    with suppress(NoAnswer):
        while True:
            received.append(client.receive(0.2))
    return [(message[11], message[39]) for message in received]


@pytest.mark.parametrize("version", ["FIX.4.2", "FIX.4.4", "FIX.5.0SP2"])
def test_orders_get_reports_in_each_version(port: int, version: str):
    with LongTimeoutClient("localhost", port, version=version, **COMP_IDS) as client:
        assert trade(client, "FILL", "BAD", count=4) == [("FILL", "0"), ("FILL", "1"), ("FILL", "2"), ("BAD", "8")]


def test_missed_messages_arrive_once_and_in_order(port: int):
    with LongTimeoutClient("localhost", port, **COMP_IDS) as client:
        assert trade(client, "OAK", "LATER", "FILL", count=5)[:2] == [("OAK", "0"), ("LATER", "0")]
        rewound_seq_num = client.next_in - 3
    client.next_in = rewound_seq_num
    client.log_on()
    assert reports(client, 4) == [("FILL", "0"), ("FILL", "1"), ("FILL", "2"), ("LATER", "2")]
    assert trade(client, "OAK", count=1) == [("OAK", "0")]
    client.log_out()


@pytest.mark.parametrize(("resends", "resent"), [(False, []), (True, [("FORGET", "0")])])
def test_orders_from_an_earlier_logon_are_resent_only_with_the_resend_option(
    port: int, resends: bool, resent: list[tuple[str, str]]
):
    with LongTimeoutClient("localhost", port, resend=resends, **COMP_IDS) as client:
        assert trade(client, "OAK", "FORGET", count=2) == [("OAK", "0"), ("FORGET", "0")]
        client.log_out()
        client.log_on()
        assert trade(client, "FILL", count=len(resent) + 3)[: len(resent) + 1] == [*resent, ("FILL", "0")]


def test_messages_since_the_logon_are_always_resent(port: int):
    with LongTimeoutClient("localhost", port, **COMP_IDS) as client:
        assert trade(client, "OAK", "FORGET", count=2) == [("OAK", "0"), ("FORGET", "0")]
        assert trade(client, "BAD", count=3) == [("OAK", "0"), ("FORGET", "0"), ("BAD", "8")]


def test_a_refused_logon_reports_the_reason(port: int):
    with pytest.raises(FixLogonRefused, match=r"refused: .*wrong password") as refused:
        LongTimeoutClient("localhost", port, username="jane", password="x", **COMP_IDS).log_on()
    assert refused.value.text.endswith("wrong password")
    for version in ("FIX.4.2", "FIX.4.4"):
        with LongTimeoutClient("localhost", port, password="secret", version=version, **COMP_IDS):
            pass
    with pytest.raises(FixLogonRefused, match="without a reply"):
        LongTimeoutClient("localhost", port, sender="NOBODY", target="VENUE").log_on()
    with pytest.raises(FixLogonRefused, match=r"too low.*reset"):
        LongTimeoutClient("localhost", port, reset=False, **COMP_IDS).log_on()


def test_a_silent_or_closed_port_is_reported():
    with socket.create_server(("127.0.0.1", 0)) as silent:
        port = silent.getsockname()[1]
        with pytest.raises(NoAnswer, match="FIX port"):
            LongTimeoutClient("127.0.0.1", port, timeout_s=0.2, **COMP_IDS).log_on()
    with pytest.raises(Disconnected, match="gateway is running"):
        LongTimeoutClient("127.0.0.1", free_port(), **COMP_IDS).log_on()


def try_log_on(client: FixClient) -> bool:
    """Return True if the logon succeeds. The venue may still be closing the previous connection."""
    with suppress(FixLogonRefused):
        client.log_on()
        return True
    return False


def test_the_session_continues_after_a_logout_by_the_venue(port: int):
    with LongTimeoutClient("localhost", port, **COMP_IDS) as client:
        assert trade(client, "OAK", count=1) == [("OAK", "0")]
        client.send("D", {11: "BYE", 55: "BYE"})
        with pytest.raises(Disconnected, match="the day is over"):
            reports(client, 2)
        with pytest.raises(Disconnected, match="log on first"):
            client.send("D", {11: "OAK", 55: "OAK"})
        wait_for(lambda: try_log_on(client))
        assert trade(client, "FILL", count=3)[0] == ("FILL", "0")


@pytest.mark.system
def test_both_sides_send_heartbeats_and_the_client_detects_a_hung_venue(tmp_path: Path, library: Path):
    observed: list[Message] = []
    with acceptor(tmp_path, library) as (port, process):
        client = LongTimeoutClient("localhost", port, heartbeat_s=3, watch=observed.append, **COMP_IDS)
        client.log_on()
        with pytest.raises(NoAnswer):
            client.receive(9.0)
        assert {(message[49], message.kind) for message in observed[2:]} >= {("DESK", "0"), ("VENUE", "0")}
        client.send("1", {112: "hello"})
        assert trade(client, "OAK", count=1) == [("OAK", "0")]
        assert "hello" in [message.get(112) for message in observed if message[49] == "VENUE"]
        freeze(process)
        with pytest.raises(Disconnected, match="TestRequest"):
            client.receive(TIMEOUT_S)
        process.send_signal(signal.SIGCONT)


def test_a_killed_venue_is_detected_immediately(tmp_path: Path, library: Path):
    with acceptor(tmp_path, library) as (port, process), LongTimeoutClient("localhost", port, **COMP_IDS) as client:
        process.kill()
        with pytest.raises(Disconnected, match="Log on again"):
            client.receive()


@pytest.fixture(scope="module")
def certificate(tmp_path_factory: pytest.TempPathFactory) -> Path:
    """A certificate for localhost, with its key in the same file."""
    path = tmp_path_factory.mktemp("certificate") / "localhost.pem"
    names = ["-subj", "/CN=localhost", "-addext", "subjectAltName=DNS:localhost"]
    command = [
        "openssl",
        "req",
        "-x509",
        "-newkey",
        "rsa:2048",
        "-nodes",
        "-keyout",
        path,
        "-out",
        f"{path}.certificate",
    ]
    subprocess.run([*command, *names], check=True, capture_output=True, timeout=TIMEOUT_S)
    path.write_text(path.read_text() + Path(f"{path}.certificate").read_text())
    return path


def test_tls_connections_verify_the_server_certificate(tmp_path: Path, library: Path, certificate: Path):
    files = {"ServerCertificateFile": certificate, "ServerCertificateKeyFile": certificate}
    with acceptor(tmp_path, library, **files) as (port, _):
        context = ssl.create_default_context(cafile=certificate)
        with LongTimeoutClient("localhost", port, tls=context, **COMP_IDS) as client:
            assert trade(client, "OAK", count=1) == [("OAK", "0")]
        with pytest.raises(Disconnected, match="CERTIFICATE_VERIFY_FAILED"):
            LongTimeoutClient("localhost", port, tls=True, **COMP_IDS).log_on()
        with pytest.raises(FixLogonRefused, match="TLS mismatch"):
            LongTimeoutClient("localhost", port, **COMP_IDS).log_on()
        assert "39=0" in fix_send(port, "35=D", "55=OAK", "--ca", certificate)


def fix_send(port: int, *arguments: Any, code: int = 0) -> str:
    """Run `seriatim fix send` and return its output, followed by the error message if the exit code is 1."""
    command = ["fix", "send", f"localhost:{port}", "--sender", "DESK", "--target", "VENUE"]
    with patch("seriatim.tools.commands.fix.FixClient", LongTimeoutClient):
        result = CliRunner().invoke(cli, [*command, *map(str, arguments)], env={"COLUMNS": "300"})
    assert result.exit_code == code, (result.output, result.exception)
    return result.output + (str(result.exception) if code == 1 else "")


def test_the_command_sends_an_order_and_prints_each_report(port: int):
    reports = fix_send(port, "35=D", "55=FILL", "54=1").splitlines()
    assert ["39=0|" in reports[0], "39=1|" in reports[1], "39=2|" in reports[2]] == [True] * 3
    report = json.loads(fix_send(port, "35=D|55=OAK|11=one|", "--json", "--fix", "4.2"))
    assert (report["8"], report["11"], report["39"]) == ("FIX.4.2", "one", "0")


@pytest.mark.system
@pytest.mark.parametrize("version", ["4.2", "FIX.4.2"])
def test_the_command_adds_only_the_missing_required_fields(port: int, version: str):
    output = fix_send(port, "35=D", "55=OAK", "-v", "--fix", version, "--header", "50=JANE")
    order = next(line for line in output.splitlines() if line.startswith("> ") and "|35=D|" in line)
    assert " ".join(field.split("=")[0] for field in order.split("|")[2:-2]) == "35 49 56 34 52 50 11 60 21 55"
    pasted = next(line for line in fix_send(port, order[2:], "-v").splitlines() if "|35=D|" in line)
    assert pasted.partition("|11=")[2].rpartition("|10=")[0] == order.partition("|11=")[2].rpartition("|10=")[0]


def test_a_rejected_order_ends_the_command_with_its_reason(port: int):
    output = fix_send(port, "35=D", "55=BAD", code=1)
    assert "39=8|" in output
    assert output.endswith("the venue rejected the message: no such instrument")


def test_the_command_continues_from_the_sequence_numbers_in_a_file(port: int, tmp_path: Path):
    numbers = ("--numbers", tmp_path / "desk.json")
    assert "39=0|" in fix_send(port, "35=D", "55=LATER", "11=one", *numbers)
    assert "39=2|" in fix_send(port, *numbers)
    assert fix_send(port, *numbers) == ""
    numbers[1].write_text("[]")
    assert "delete it" in fix_send(port, *numbers, code=1)


def test_the_command_refuses_invalid_messages():
    for arguments, error in {
        ("55=OAK",): "a message needs a MsgType",
        ("35=D", "OAK"): "'OAK' is not a field",
        ("35=A",): "is a session-level message",
    }.items():
        assert error in fix_send(free_port(), *arguments, code=2)
    result = CliRunner().invoke(cli, ["fix", "send", "localhost", "--sender", "A", "--target", "B"])
    assert (result.exit_code, "localhost:9878" in result.output) == (2, True)

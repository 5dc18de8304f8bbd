"""QuickFIX's acceptance cases for FIX engines, run against a real gateway.

Each case is a script of client actions (i, I) and expectations (e, E). `SERIATIM_FIX_CASES` names their directory,
which has a subdirectory per version; in QuickFIX's repository it is `test/definitions/server`.
"""

import os
import re
import socket
from collections.abc import Iterator
from concurrent.futures import Future, ThreadPoolExecutor
from datetime import UTC, datetime, timedelta
from itertools import count
from pathlib import Path

import pytest

from seriatim.client import administer
from seriatim.gateways.fix.message import SOH, Message, pop_message
from seriatim.schemas import SetPhase, TradingPhase
from tests.gateways.deployment import deployed
from tests.waiting import TIMEOUT_S

pytestmark = pytest.mark.system

FOLDER = Path(os.environ.get("SERIATIM_FIX_CASES", Path(__file__).parents[4] / "shared/data/fix-acceptance"))
VERSIONS = "fix42", "fix44", "fix50sp2"
CASES = {f"{case.parent.name}/{case.stem}": case for name in VERSIONS for case in sorted((FOLDER / name).glob("*.def"))}

LINE = re.compile(r"([iIeE])(?:(\d+),)?(.*)")
CLIENT_COMP_ID = re.compile(r"\bTW\d\d(?:SP\d)?\b")
"""The client's CompID in the cases."""
TIME = re.compile(r"<TIME([+-]\d+)?>")
CHECKSUM = re.compile(r"(?<=\x01)10=[^\x01]*\x01$")
TIMESTAMP_TAGS = frozenset([52, 60, 122])
"""Timestamps, whose values are not compared. BodyLength (9) and CheckSum (10) are ignored altogether."""
HEADER_TAGS = frozenset([8, 34, 43, 49, 56, 52, 122])
SESSION_KINDS = frozenset("012345Aj")
"""Message types that are compared in full: the session messages, and BusinessMessageReject (j)."""

Pairs = list[tuple[int, str]]


class Case:
    """A running case. Each time its client reconnects it gets a new CompID, and so a session that starts at 1."""

    def __init__(self, port: int, comp_ids: Iterator[int]) -> None:
        self.port, self.comp_ids, self.comp_id = port, comp_ids, 0
        self.connections: dict[str, tuple[socket.socket, bytearray]] = {}
        self.poss_resends = self.extra_responses = 0

    def run(self, text: str) -> None:
        """Execute a script. Raises AssertionError at the first unmet expectation."""
        for line in text.splitlines():
            if step := LINE.fullmatch(line.rstrip()):
                action, client, payload = step.groups(default="")
                try:
                    self.step(action, client, payload)
                except (AssertionError, OSError) as error:
                    raise AssertionError(f"{printable(line)}\n{error}") from error

    def step(self, action: str, client: str, payload: str) -> None:
        """Execute one line."""
        if (action, payload) == ("i", "CONNECT"):
            if not self.connections:
                self.comp_id = next(self.comp_ids)
            self.connections[client] = socket.create_connection(("127.0.0.1", self.port), TIMEOUT_S), bytearray()
        elif payload == "DISCONNECT":
            received = None if action == "i" else self.receive(client)
            assert received is None, f"received:\n{received}"
            self.connections.pop(client)[0].close()
        elif action == "I":
            self.connections[client][0].sendall(encode_line(self.with_comp_id(payload)))
            self.poss_resends += f"{SOH}97=Y{SOH}" in payload
        else:
            self.expect(fields_of(self.with_comp_id(payload)), client)

    def with_comp_id(self, payload: str) -> str:
        """Substitute the client's current CompID, padded to the original's length because some lines have a BodyLength
        (9).
        """
        return CLIENT_COMP_ID.sub(lambda match: f"{self.comp_id:0{len(match[0])}}", payload)

    def receive(self, client: str) -> Message | None:
        """Return the next message, or None if the gateway disconnects."""
        connection, stream = self.connections[client]
        while (message := pop_message(stream)) is None:
            try:
                chunk = connection.recv(65_536)
            except ConnectionResetError:
                return None
            if not chunk:
                return None
            stream += chunk
        return message

    def expect(self, expected: Pairs, client: str) -> None:
        """Check the next message.

        The cases assume an application that echoes its input. A venue responds with a report or a reject instead, so
        only the header of an application message is compared.
        """
        received = self.receive(client)
        kind = dict(expected)[35]
        if received and received.kind not in SESSION_KINDS - {"j"} and kind in SESSION_KINDS - {"j"}:
            # The echo application ignores a resent order, but the gateway responds with the order's status.
            assert self.extra_responses < self.poss_resends, f"received:\n{received}"
            self.extra_responses += 1
            received = self.receive(client)
        assert received is not None, "the gateway disconnected"
        expected = [(tag, str(int(value) + self.extra_responses) if tag == 34 else value) for tag, value in expected]
        if kind == "j":  # BusinessMessageReject has no DefaultApplVerID (1137), not even in QuickFIX's FIX50SP2.xml
            expected = [(tag, value) for tag, value in expected if tag != 1137]
        only = None if kind in SESSION_KINDS else HEADER_TAGS
        assert comparable(expected, only) == comparable(received.fields, only), f"received:\n{received}"


def comparable(fields: Pairs | tuple[tuple[int, str], ...], only: frozenset[int] | None) -> Pairs:
    """Return the fields that must match, optionally limited to the tags in `only`."""
    compared = [(tag, value) for tag, value in fields if tag not in (9, 10) and (only is None or tag in only)]
    return [(tag, "" if tag in TIMESTAMP_TAGS else value) for tag, value in compared]


def fields_of(payload: str) -> Pairs:
    """Parse the fields of a script line."""
    return [(int(tag), value) for tag, _, value in (field.partition("=") for field in payload.split(SOH)[:-1])]


def encode_line(payload: str) -> bytes:
    """Encode a script line, filling in timestamps and any missing length and checksum."""

    def timestamp(shift: re.Match[str]) -> str:
        return (datetime.now(UTC) + timedelta(seconds=int(shift[1] or 0))).strftime("%Y%m%d-%H:%M:%S")

    payload = TIME.sub(timestamp, payload)
    if not payload.startswith("8="):
        return payload.encode()
    version, _, rest = payload.partition(SOH)
    checksum = CHECKSUM.search(rest)
    body = rest[: checksum.start()] if checksum else rest
    length = "" if body.startswith("9=") else f"9={len(body)}{SOH}"
    head = f"{version}{SOH}{length}{body}".encode()
    return head + (checksum[0] if checksum else f"10={sum(head) % 256:03}{SOH}").encode()


def printable(line: str) -> str:
    """Replace SOH with a vertical bar."""
    return line.replace(SOH, "|")


@pytest.fixture(scope="module")
def outcomes(request: pytest.FixtureRequest, tmp_path_factory: pytest.TempPathFactory) -> Iterator[dict[str, Future]]:
    """The results of the selected cases. They run concurrently because some wait for heartbeats."""
    selected = [item.callspec.params["case"] for item in request.session.items if item.path == request.path]
    folder = tmp_path_factory.mktemp("acceptance")
    client_tables = [f"[client.{number:0{width}}]" for width in (4, 7) for number in range(1_000)]
    (folder / "fix.toml").write_text("\n".join(["comp-id = 'ISLD'", *client_tables]))
    with (
        ThreadPoolExecutor(len(selected)) as pool,
        deployed(folder, "--config", str(folder / "fix.toml")) as deployment,
    ):
        for number, symbol in enumerate(["INTC", "CDG", "IVP", "MSFT"], 2):
            deployment.define(number, symbol)
        with deployment.operator() as operator:  # every order then gets exactly one response, a reject
            administer(operator, SetPhase(phase=TradingPhase.CLOSED))
        comp_ids = count()
        yield {
            case: pool.submit(Case(deployment.gateway.port, comp_ids).run, CASES[case].read_text("latin-1"))
            for case in selected
        }


@pytest.mark.skipif(not CASES, reason="SERIATIM_FIX_CASES does not name a directory of acceptance cases")
@pytest.mark.parametrize("case", CASES)
def test_the_gateway_passes_the_acceptance_case(case: str, outcomes: dict[str, Future]):
    outcomes[case].result()

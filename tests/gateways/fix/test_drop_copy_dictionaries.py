"""QuickFIX/J, with its stock dictionaries, accepts the copy of each kind of report, for each pair of FIX versions."""

import string
from collections.abc import Iterator
from contextlib import ExitStack
from datetime import UTC, datetime, timedelta
from pathlib import Path
from typing import Any

import pytest

from seriatim.client import Client, administer
from seriatim.engine import BustTrade, SetPhase
from seriatim.gateways.fix.client import FixClient
from seriatim.gateways.fix.message import Message
from seriatim.schemas import TradingPhase
from tests.gateways.deployment import BUY, SELL, TIME, deployed, order
from tests.waiting import wait_for

pytestmark = pytest.mark.system

SETTINGS = '[client]\nDESK = {}\nAUDIT = {drop-copy-of = ["DESK"], microseconds = true}'
CODES = string.digits + string.ascii_uppercase


def echoed_values(version: str) -> Iterator[dict[int, object]]:
    """Yield values of each enumerated field that reports return, both in and beyond the stock dictionaries."""
    for code in CODES:
        capacity = {47: code} if version == "FIX.4.2" else {528: code, 529: f"1 {code}", 582: CODES.index(code)}
        yield {48: "OAK", 22: code} | capacity
    if version != "FIX.4.2":
        party = {453: 1, 448: "T"}
        yield {529: "12"}
        yield from (party | {447: code, 452: 11} for code in CODES)
        yield from (party | {447: "D", 452: role} for role in (0, "011", 22, 23, 24, 38, 39, 85, 86, 122))
        yield from (party | {802: 1, 523: "S", 803: kind} for kind in (0, 26, 27, 33, 34, 4000))


def trade_a_day(desk: FixClient, version: str, operator: Client) -> list[Message]:
    """Cause each kind of execution report, and return them."""
    reports: list[Message] = []

    def send(cl_ord_id: str, side: Any, price: str, more: dict[int, Any] | None = None, kind: str = "D") -> None:
        desk.send(kind, order(cl_ord_id, side, 4, price) | {1: "FUND", 21: 1} | (more or {}))

    def status(cl_ord_id: str = "none") -> str:
        desk.send("H", {11: cl_ord_id, 55: "OAK", 54: BUY})
        while (report := desk.receive())[17] != "0":
            reports.append(report)
        return report[39]

    def set_phase(phase: TradingPhase) -> None:
        status()
        administer(operator, SetPhase(phase, 1))

    set_phase(TradingPhase.OPENING_AUCTION)
    send("opens", BUY, "10", {59: 2, 38: 5})
    send("short", 5, "10")
    set_phase(TradingPhase.CONTINUOUS)
    send("iceberg", 6, "11", {111: 1})
    send("stop", BUY, "11", {40: 4, 99: "11"})
    send("trigger", BUY, "11", {38: 1})
    send("replaced", BUY, "9", {41: "stop"}, "G")
    send("replaced", BUY, "9")
    send("replaced", BUY, "9.001")
    desk.send("F", {11: "cancelled", 41: "replaced", 55: "OAK", 54: BUY, 60: TIME})
    for invalid in ({38: 0}, {38: "0.5"}, {55: "ELM"}, {54: 9 if version == "FIX.4.2" else "G"}, {59: 5}, {40: "B"}):
        send("rejected", BUY, "9", invalid)
    for values in echoed_values(version):
        send("echo", BUY, "9", values | {59: 3})
        send("echo", BUY, "9.001", values)
    if version == "FIX.5.0SP2":
        send("reduced", BUY, "9", {2362: 1, 2964: 4})
        send("prevented", SELL, "9", {2362: 1, 2964: 4, 38: 1})
    send("day", BUY, "1")
    status()
    send("expires", BUY, "1", {59: 6, 126: datetime.now(UTC) + timedelta(seconds=1)})
    wait_for(lambda: status("expires") != "0")
    administer(operator, BustTrade(next(int(report[17][1:-1]) for report in reports if report[17][0] == "T")))
    set_phase(TradingPhase.CLOSING_AUCTION)
    send("closes", BUY, "1", {40: "B"})
    set_phase(TradingPhase.CLOSED)
    wait_for(lambda: status("day") == "3" and status("closes") != "0")
    return reports


@pytest.mark.parametrize("engine", ["QuickFixJ"], indirect=True)
def test_each_copy_passes_the_stock_dictionary_of_each_version(engine: Any, tmp_path: Path):
    (tmp_path / "fix.toml").write_text(SETTINGS)
    with deployed(tmp_path, "--config", str(tmp_path / "fix.toml")) as deployment, ExitStack() as stack:
        operator, port = stack.enter_context(deployment.operator()), deployment.gateway.port
        firms = [
            stack.enter_context(engine(tmp_path, port, "AUDIT", each)) for each in ("FIX.4.2", "FIX.4.4", "FIXT.1.1")
        ]
        originals: list[str] = []
        for version in ("FIX.4.2", "FIX.4.4", "FIX.5.0SP2"):
            with deployment.client(version=version, header={115: "FIRM", 116: "JANE"}) as desk:
                originals += [report[17] for report in trade_a_day(desk, version, operator)]
        for firm in firms:
            wait_for(lambda firm=firm: len(firm.reports()) + len(firm.rejects()) >= len(originals))
        assert [firm.rejects()[:3] for firm in firms] == [[]] * len(firms)
        for firm in firms:
            assert sorted(report[17] for report in firm.reports()) == sorted(originals)
        assert {report[150] for report in firms[2].reports()} == set("03458CDFHL")
        assert {report.get(452) for report in firms[2].reports()} == {"", "11", "22", "24", "38", "39", "85"}

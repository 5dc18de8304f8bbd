"""Unmodified QuickFIX engines, with their stock dictionaries, trade in a funded market."""

from collections.abc import Iterator
from contextlib import ExitStack
from itertools import count
from pathlib import Path

import pytest

pytest.importorskip("quickfix")

from seriatim.client import Client, administer
from seriatim.engine import BustTrade, tenant_owner
from seriatim.gateways.fix.message import Message
from tests.bus.funded_market import funded_market
from tests.gateways.deployment import Deployment, deployed
from tests.gateways.firms import Firm
from tests.gateways.fix.firm_messages import BUY, SELL, is_report, order, original_fields
from tests.waiting import wait_for

pytestmark = pytest.mark.system

VERSIONS = "FIX.4.2", "FIX.4.4", "FIXT.1.1"
SETTINGS = '[client]\nDESK = {}\nAUDIT = {drop-copy-of = ["DESK"]}'
COMMISSIONS = [("ask", "-0.010001"), ("bid", "0.250025"), ("ask", "0.010001"), ("bid", "-0.250025")]
"""Of one lot at 100.01, and of its bust."""
INSTRUMENTS = count(2)


@pytest.fixture
def venue(tmp_path: Path) -> Iterator[Deployment]:
    (tmp_path / "fix.toml").write_text(SETTINGS)
    with deployed(tmp_path, "--config", str(tmp_path / "fix.toml")) as deployment:
        yield deployment


def commissions(reports: list[Message]) -> list[tuple[str, str]]:
    assert all(report.get(13) == ("3" if report.get(12) else "") and not report.get(1) for report in reports)
    for report in reports:
        currency = "USD" if report.get(12) else ""
        assert (report.get(120), report.get(479)) == ((currency, "") if report.get(20) else ("", currency))
    return [(report[11], report[12]) for report in reports if report.get(12)]


def trade(desk: Firm, version: str, operator: Client) -> None:
    instrument = next(INSTRUMENTS)
    for command in funded_market(instrument, tenant_owner("FIX DESK->SERIATIM")):
        administer(operator, command)
    symbol = {55: f"F{instrument}"}
    stop = order("stop", BUY, 50, _40=3, _99="100.01")
    del stop[44]
    for fields in order("ask", SELL, 100, "100.01"), order("large", BUY, 500), stop, order("bid", BUY, 1, "100.01"):
        desk.send("D", fields | symbol)
    desk.send("G", order("more", SELL, 500, "100.01", _41="ask") | symbol)
    replace = desk.wait(lambda message: message.kind == "9")
    rejected, cancelled = desk.wait(is_report("large", "8")), desk.wait(is_report("stop", "4"))
    assert (rejected[103], replace[102], cancelled[378]) == ("3", "2", "4" if version == "FIX.4.2" else "8")
    assert all(each[58].startswith("insufficient funds") for each in (rejected, replace, cancelled))
    administer(operator, BustTrade(int(desk.wait(is_report("bid", "2"))[17][1:-1])))
    wait_for(lambda: len(commissions(desk.reports())) == len(COMMISSIONS))
    assert commissions(desk.reports()) == COMMISSIONS


def test_fees_are_reported_copied_and_resent_after_a_restart(engine: type[Firm], venue: Deployment, tmp_path: Path):
    with venue.operator() as operator, ExitStack() as stack:
        desks, audits = (
            [stack.enter_context(engine(tmp_path, venue.gateway.port, name, version)) for version in VERSIONS]
            for name in ("DESK", "AUDIT")
        )
        for desk, version in zip(desks, VERSIONS, strict=True):
            trade(desk, version, operator)
        wait_for(lambda: all(sorted(commissions(audit.reports())) == sorted(COMMISSIONS * 3) for audit in audits))
        originals = {firm: firm.reports() for firm in (*desks, *audits)}
        venue.gateway.kill()
        wait_for(lambda: not any(firm.is_logged_on for firm in originals))
        for firm in originals:
            firm.renumber(next_in=2)
        venue.gateway.start()
        wait_for(lambda: all(len(firm.reports()) >= 2 * len(reports) for firm, reports in originals.items()))
        for firm, reports in originals.items():
            assert [*map(original_fields, firm.reports())] == [*map(original_fields, reports)] * 2
            assert firm.rejects() == []

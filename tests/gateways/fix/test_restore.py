"""A venue is restored to an empty disk while its FIX gateway stays up."""

import shutil
from collections.abc import Iterator
from contextlib import ExitStack, suppress
from dataclasses import dataclass
from pathlib import Path
from typing import Any

import pytest

from seriatim.errors import Disconnected, FixLogonRefused
from seriatim.gateways.fix.client import FixClient
from seriatim.gateways.fix.message import Message
from seriatim.journal.maintenance.backup import backup
from seriatim.tools.commands.journal.restore import restore
from tests.gateways.deployment import SELL, TIME, Deployment, LongTimeoutClient, deployed, log_on, order, request
from tests.waiting import TIMEOUT_S, wait_for

pytestmark = pytest.mark.system

RESTORED = "The venue was restored from a backup"


@dataclass
class Restored:
    """The restored venue, and what its clients saw before."""

    deployment: Deployment
    desk: FixClient
    """A client that was connected during the restore."""
    reports: list[Message]
    """The desk's reports. The first two are confirmed, and the first four are in the backup."""
    late: FixClient
    """A client that first logged on after the backup."""
    folder: Path


def quickfix(deployment: Deployment, folder: Path, **settings: object) -> Any:
    firms = pytest.importorskip("tests.gateways.firms")
    return firms.QuickFix(folder, deployment.gateway.port, "ENGINE", LogonTimeout=60, **settings)


def drop(client: FixClient) -> None:
    """End the connection without confirming any report."""
    client.send("5", {58: "gives up"})
    with suppress(Disconnected):
        client.receive(TIMEOUT_S)


@pytest.fixture(scope="module")
def restored(tmp_path_factory: pytest.TempPathFactory) -> Iterator[Restored]:
    folder = tmp_path_factory.mktemp("restore")
    with deployed(folder) as deployment, ExitStack() as stack:
        desk, late = (
            deployment.client("DESK", timeout_s=TIMEOUT_S, resend=True),
            deployment.client("LATE", timeout_s=TIMEOUT_S),
        )
        stack.callback(desk.log_out)
        with desk:
            reports = [request(desk, "D", order("rests", SELL, 10, "50"))]
            deployment.buy("50")
            reports.append(desk.receive(TIMEOUT_S))
        log_on(desk)
        reports.append(request(desk, "D", order("unconfirmed", SELL, 1, "49")))
        deployment.buy("49")
        reports.append(desk.receive(TIMEOUT_S))
        hasty = deployment.client("HASTY", timeout_s=TIMEOUT_S)
        log_on(hasty)
        request(hasty, "D", order("unconfirmed", SELL, 1, "90"))
        drop(hasty)
        backup(deployment.node.journal, folder / "copy")
        deployment.define(2, "LOST")
        reports += [request(desk, "D", order(f"lost {number}", SELL, 1, "60", "LOST")) for number in range(30)]
        with late:
            request(late, "D", order("lost", SELL, 1, "60"))
        with suppress(pytest.skip.Exception), quickfix(deployment, folder) as firm:
            firm.send("D", order("lost", SELL, 1, "60"))
            wait_for(firm.reports)
        deployment.node.kill()
        deployment.recorder.kill()
        shutil.rmtree(folder / "log")
        restore(folder / "copy", deployment.node.journal)
        deployment.node.start()
        deployment.recorder.start()
        deployment.define(2, "NEW")
        with pytest.raises(Disconnected, match="closed the connection"):
            desk.receive(TIMEOUT_S)
        yield Restored(deployment, desk, reports, late, folder)


def test_a_firm_learns_which_reports_are_still_valid_and_continues_after_a_reset(restored: Restored):
    deployment, earlier = restored.deployment, restored.reports
    deployment.buy("50")
    for _ in range(2):
        with pytest.raises(FixLogonRefused, match=RESTORED):
            restored.desk.log_on()
    with deployment.client("DESK", timeout_s=TIMEOUT_S) as desk:
        news, *copies = (desk.receive(TIMEOUT_S) for _ in range(4))
        assert (news.kind, news[148]) == ("B", "Venue restored")
        assert [report for report in earlier if report[60] <= news[42]][:2] == earlier[:2]
        assert all(report[60] > news[42] for report in earlier[4:])
        assert [copy[17] for copy in copies[:2]] == [report[17] for report in earlier[2:4]]
        assert [copies[2][tag] for tag in (97, 11, 14, 6)] == ["Y", "rests", "2", "50"]
        live = request(desk, "AF", {584: "all", 585: 7})
        assert [live[tag] for tag in (911, 11, 151)] == ["1", "rests", "8"]
        assert request(desk, "D", order("symbol", SELL, 1, "60", "LOST"))[103] == "1"
        later = [request(desk, "D", order(f"new {number}", SELL, 1, "60", "NEW")) for number in range(3)]
        later.append(request(desk, "F", {11: "off", 41: "rests", 55: "OAK", 54: SELL, 60: TIME}))
        assert [(report[55], report[39]) for report in later] == [("NEW", "0")] * 3 + [("OAK", "4")]
        assert {report[17] for report in earlier}.isdisjoint(report[17] for report in [copies[2], *later])
        deployment.node.kill()  # opens another epoch
        deployment.node.start()
        later.append(request(desk, "D", order("last", SELL, 1, "60")))
    with deployment.another_gateway() as other:
        numbers = {"next_out": desk.next_out, "next_in": later[0].number}
        with other.client("DESK", timeout_s=TIMEOUT_S, reset=False, **numbers) as desk:
            assert [desk.receive(TIMEOUT_S)[17] for _ in later] == [report[17] for report in later]


def test_the_notice_precedes_the_reports_at_each_reset_until_it_is_confirmed(restored: Restored):
    for leave in (drop, drop, LongTimeoutClient.log_out):
        firm = restored.deployment.client("HASTY", timeout_s=TIMEOUT_S)
        log_on(firm)
        news, copy, status = firm.receive(TIMEOUT_S), firm.receive(TIMEOUT_S), request(firm, "AF", {584: "all", 585: 7})
        assert (news.get(148), copy.get(97), copy.get(11), status.get(911)) == (
            "Venue restored",
            "Y",
            "unconfirmed",
            "1",
        )
        leave(firm)
    firm = restored.deployment.client("HASTY", timeout_s=TIMEOUT_S)
    log_on(firm)
    assert request(firm, "AF", {584: "all", 585: 7}).get(911) == "1"
    firm.log_out()


def test_a_session_that_the_backup_lacks_needs_a_reset_unless_it_starts_at_1(restored: Restored):
    with pytest.raises(FixLogonRefused, match=RESTORED):
        restored.late.log_on()
    newcomer = restored.deployment.client("NEWCOMER", timeout_s=TIMEOUT_S, reset=False)
    with newcomer:
        assert newcomer.receive(TIMEOUT_S)[42].startswith("19700101")
    with newcomer:
        assert request(newcomer, "D", order("first", SELL, 1, "70"))[39] == "0"


def test_quickfix_shows_the_reason_and_does_not_send_its_lost_order_again(restored: Restored):
    firm = quickfix(restored.deployment, restored.folder)
    firm.start()
    try:
        assert firm.wait(lambda message: message.kind == "5")[58].startswith(RESTORED)
    finally:
        firm.close()
    with quickfix(restored.deployment, restored.folder, ResetOnLogon="Y") as firm:
        firm.wait(lambda message: message.get(148) == "Venue restored")
        firm.send("AF", {584: "all", 585: 7})
        assert (firm.wait(lambda message: message.kind == "8")[911], firm.rejects()) == ("0", [])

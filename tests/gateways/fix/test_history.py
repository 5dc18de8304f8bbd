"""FIX sessions on a venue whose history is long, truncated, or restored without its beginning."""

import shutil
import threading
from collections.abc import Iterator
from contextlib import contextmanager
from pathlib import Path
from typing import Any

import pytest

from seriatim.client.history import SessionHistory
from seriatim.config import ClientConfig
from seriatim.errors import FixLogonRefused
from seriatim.gateways.fix import FixConfig, FixGateway, session_queries
from seriatim.gateways.fix.client import FixClient
from seriatim.gateways.fix.message import Message
from seriatim.journal.maintenance.backup import backup
from seriatim.journal.storage.bounds import journal_start
from seriatim.metrics._activity import Activity
from seriatim.tools.commands.journal.restore import restore
from tests.bus.bus_help import run_command
from tests.gateways.deployment import BUY, SELL, TIME, Deployment, deployed, log_on, order, request
from tests.gateways.truncated_history import TRUNCATING, age_history, await_recorded
from tests.recorder.recorder_help import run_journal
from tests.waiting import TIMEOUT_S, wait_for

pytestmark = pytest.mark.system


@pytest.fixture(scope="module")
def deployment(tmp_path_factory: pytest.TempPathFactory) -> Iterator[Deployment]:
    """A venue whose recorder truncates its log as early as possible."""
    with deployed(tmp_path_factory.mktemp("history"), recorder=TRUNCATING) as deployment:
        yield deployment


def leave_with_order(deployment: Deployment, name: str, price: str) -> FixClient:
    """Return a client that has confirmed all reports and logged out, with an offer of 10 lots in the book."""
    firm = deployment.client(name, timeout_s=TIMEOUT_S)
    log_on(firm)
    firm.send("D", order("rests", SELL, 10, price))
    while firm.receive(TIMEOUT_S).kind != "8":  # a News comes first if the venue has been restored
        pass
    firm.log_out(TIMEOUT_S)
    return firm


def cancel(firm: FixClient) -> Message:
    return request(firm, "F", {11: "off", 41: "rests", 55: "OAK", 54: SELL, 60: TIME})


def test_unconfirmed_reports_are_kept_until_the_firm_has_them(deployment: Deployment):
    firm = leave_with_order(deployment, "ABSENT", "50")
    wait_for(age_history(deployment))
    deployment.buy("50")
    is_deleted = age_history(deployment)
    activity, holder = Activity(deployment.aeron_dir), "fix-FIX.4.4:ABSENT->SERIATIM"
    wait_for(lambda: holder in activity.sample()["retention"].get("event log", {}).get("held_bytes", ()))
    assert holder in run_command("top", "--once", "--interval", 0.1, "--aeron-dir", deployment.aeron_dir)
    assert not is_deleted()
    with deployment.another_gateway() as other:
        numbers = {"next_out": firm.next_out, "next_in": firm.next_in}
        with other.client("ABSENT", timeout_s=TIMEOUT_S, reset=False, **numbers) as firm:
            assert firm.receive(TIMEOUT_S).get(150) == "F"
            assert cancel(firm)[14] == "1"
            firm.log_out(TIMEOUT_S)
    wait_for(is_deleted)


def test_a_firm_that_stays_away_for_too_long_is_notified_that_its_reports_are_gone(deployment: Deployment):
    firm = leave_with_order(deployment, "GONE", "40")
    deployment.buy("40")
    deployment.recorder.command += ["--fix-hold-days", "0"]
    deployment.recorder.start()
    del deployment.recorder.command[-2:]
    wait_for(age_history(deployment))
    deployment.crash_gateway()
    log_on(firm)
    assert firm.receive(TIMEOUT_S)[148] == "Messages unavailable"
    cancelled = cancel(firm)
    assert [cancelled[tag] for tag in (39, 41, 14, 6)] == ["4", "rests", "1", "40"]
    firm.log_out(TIMEOUT_S)
    deployment.recorder.start()


def test_reports_are_kept_until_an_absent_drop_copy_has_them(tmp_path: Path):
    (config := tmp_path / "fix.toml").write_text('[client.DESK]\n[client.AUDIT]\ndrop-copy-of = ["DESK"]')
    with deployed(tmp_path, "--config", str(config), recorder=TRUNCATING) as deployment:
        with deployment.client("AUDIT", timeout_s=TIMEOUT_S) as audit:
            audit.log_out(TIMEOUT_S)
        leave_with_order(deployment, "DESK", "50")
        is_deleted, activity = age_history(deployment), Activity(deployment.aeron_dir)
        wait_for(lambda: "AUDIT->SERIATIM/source-" in str(activity.sample()["retention"]))
        assert not is_deleted()
        log_on(audit)
        assert audit.receive(TIMEOUT_S)[11] == "rests"
        audit.log_out(TIMEOUT_S)
        wait_for(is_deleted)


@contextmanager
def gateway_in_thread(aeron_dir: str) -> Iterator[int]:
    """Run a FIX gateway in this process, and yield its port."""
    stopped = threading.Event()
    with FixGateway(FixConfig(listen=("127.0.0.1:0",), venue=ClientConfig(aeron_dir=aeron_dir))) as gateway:
        thread = threading.Thread(target=gateway.run, args=(stopped.is_set,))
        thread.start()
        try:
            yield gateway.ports[0]
        finally:
            stopped.set()
            thread.join()


def test_a_logon_reads_none_of_a_long_history(deployment: Deployment, monkeypatch: pytest.MonkeyPatch):
    firm = leave_with_order(deployment, "BUSY", "70")
    log_on(firm)
    for batch in range(25):
        for number in range(100):
            firm.send("D", {**order(f"{batch}.{number}", BUY, 1, "1"), 59: 3})
        assert [firm.receive(TIMEOUT_S)[39] for _ in range(200)] == ["0", "4"] * 100
    firm.log_out(TIMEOUT_S)
    await_recorded(deployment)
    counts: list[int] = []

    def counting_history(config: ClientConfig, session: int, first: int, last: int, *more: Any, **options: Any):
        counts.append(last + 1 - first)
        return SessionHistory(config, session, first, last, *more, **options)

    monkeypatch.setattr(session_queries, "SessionHistory", counting_history)
    with gateway_in_thread(deployment.aeron_dir) as port:
        numbers = {"next_out": firm.next_out, "next_in": firm.next_in}
        firm = FixClient(
            "127.0.0.1", port, sender="BUSY", target="SERIATIM", timeout_s=TIMEOUT_S, reset=False, **numbers
        )
        log_on(firm)
        assert cancel(firm)[39] == "4"
        firm.log_out(TIMEOUT_S)
    assert sum(counts) < 10, "the logon replayed too many of the 5,000 earlier events"


def restore_on_empty_disk(deployment: Deployment, copy: Path) -> None:
    for process in (deployment.gateway, deployment.recorder, deployment.node):
        process.kill()
    shutil.rmtree(deployment.node.journal)
    shutil.rmtree(deployment.folder / "log")
    restore(copy, deployment.node.journal)
    for process in (deployment.node, deployment.recorder, deployment.gateway):
        process.start()


def test_orders_survive_a_truncation_and_two_restores_and_no_id_is_reused(deployment: Deployment, tmp_path: Path):
    journal, firm = deployment.node.journal, leave_with_order(deployment, "DESK", "30")
    deployment.buy("30")
    log_on(firm)
    reports = [firm.receive(TIMEOUT_S)]
    firm.log_out(TIMEOUT_S)
    seq = await_recorded(deployment)
    while journal_start(journal) <= seq:
        deployment.node.stop()
        run_journal("snapshot", journal)
        deployment.node.start()  # begins a segment
        await_recorded(deployment)
        run_journal("truncate", journal, "--keep", 0)
    backup(journal, tmp_path / "copy")
    for _ in range(2):
        restore_on_empty_disk(deployment, tmp_path / "copy")
        with pytest.raises(FixLogonRefused, match="restored from a backup"):
            firm.log_on()
        with deployment.client("DESK", timeout_s=TIMEOUT_S) as firm:
            news = firm.receive(TIMEOUT_S)
            assert news[148] == "Venue restored"
            assert [report for report in reports if report[60] <= news[42]] == reports[:1]
            reports.append(request(firm, "D", order("new", SELL, 1, "29")))
            deployment.buy("29")
            reports += [firm.receive(TIMEOUT_S), cancelled := cancel(firm)]
            assert [cancelled[tag] for tag in (39, 37, 14, 6)] == ["4", reports[0][37], "1", "30"]
    assert len({report[17] for report in reports}) == len(reports)
    assert len({report[37] for report in reports}) == 3

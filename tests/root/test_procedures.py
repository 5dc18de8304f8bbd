"""The operations manual's procedures for a single node run as printed, in the middle of a trading day.

They share the venue of `seriatim drill years`. After each, the FIX, HTTP and Python clients trade again, and their
positions, the three stores and the public book must equal the journal's. Stopping and starting the venue's processes
stands in for `seriatim up` and `systemctl`; test_page_examples.py runs the pages' examples under `seriatim up` itself.
"""

import os
import resource
from collections import Counter
from collections.abc import Iterator
from pathlib import Path
from unittest.mock import patch

import pytest
from manual_operator import POISON, Operator
from operations_manual import CHANGES_THE_MACHINE, SECTIONS, SINGLE_NODE, TESTED_ELSEWHERE, instructions, unfollowed
from page_reader import ROOT

from seriatim import Client, ClientConfig
from seriatim.auth.keys import read_key
from seriatim.engine import EventKind, NewOrder, Side
from seriatim.journal.format.layout import scan, segment_path
from seriatim.journal.storage.bounds import journal_start
from seriatim.tools.drill.years.oracle import OpenOrder
from seriatim.tools.drill.years.venue import DrillVenue
from seriatim.tools.traders.http import HttpTrader
from seriatim.venue.supervisor.driver import supervised_driver
from seriatim.venue.supervisor.process import STOP_TIMEOUT_S
from tests.bus.bus_help import popen
from tests.command_line import error_of, output_of
from tests.waiting import TIMEOUT_S

pytestmark = pytest.mark.system

OLD_LOGIC = ["--logic-version", "6"]
KEY = "--key-file", "my-venue/operator.key"


def upgrade(operator: Operator) -> None:
    """Upgrade from the previous release's logic version. The venue has no list of users and no account limits."""
    with operator.at_noon():
        operator.read("upgrading", "From logic version 6 to 7")
        operator.follow("5 steps")
        operator.read("upgrading", "Upgrading")
        operator.follow("3 steps")
        output_of("journal", "backup", "my-venue/journal", "before-upgrade")
        operator.follow("systemctl restart seriatim-host")
        operator.venue.stop()
        del operator.venue.node.command[-len(OLD_LOGIC) :]
        operator.venue.start()
        assert any("logic version raised" in line for line in operator.venue.node.log)


def inspect(operator: Operator) -> None:
    with operator.at_noon():
        operator.run_section("journal", "Inspect")
        operator.run_section("journal", "Seals")
        operator.run_section("snapshots", "Startup time")
        operator.run_section("snapshots", "Snapshot files")
        operator.run_section("administration", "Metrics")
        operator.run_section("retention", "Holds")


def set_retention(operator: Operator) -> None:
    with operator.at_noon():
        operator.run_section("separate-processes", "A single node")
        operator.run_section("retention", "Truncate once")


def administer(operator: Operator) -> None:
    """Run the page's admin commands, which affect the drill's clients (accounts 1 to 6), and then undo each."""
    history = operator.drill.oracle.history
    with operator.at_noon():
        operator.run_section("administration", "From Python")
        trade_id = next(trade for trade, lots in history.trades.items() if lots)
        for line in operator.read("administration", "Commands"):
            if line not in TESTED_ELSEWHERE:
                operator.type(line, replacing=("4711", trade_id))
        operator.read("administration", "Users")
        tenant_session = history.session_by_account[1]
        operator.type("seriatim admin user kill --of-session 7", replacing=("7", tenant_session))
        operator.read("administration", "Current settings")
        operator.type("seriatim admin show my-venue/journal")
        for undo in (
            *("instrument rules 1 --none", "instrument schedule 1 --clear", "halt 1 --resume"),
            *("instrument phase 1 continuous", "limits set session 7 --none", "session release 7"),
            *("account release 6", "account release 7", "user enable alice"),
            f"user release --of-session {tenant_session}",
        ):
            output_of("admin", *undo.split())
        for line in operator.read("running", "Start and stop"):
            if line.startswith("runuser"):
                operator.type(line, replacing=("runuser -u seriatim -- ", ""))


def back_up_and_restore(operator: Operator) -> None:
    with operator.at_noon():
        operator.run_section("journal", "Back up")
        backed_up = operator.drill.oracle.catch_up().copy()
    noticed = operator.restores_noticed()
    with operator.at_noon():
        operator.read("separate-processes", "Units")
        operator.follow("systemctl stop seriatim.target seriatim-driver")
        operator.venue.stop()
        restore, *_, show_end = operator.read("journal", "Restore")
        operator.type(show_end)
        with operator.drill.replacing_journal(backed_up):
            operator.type(restore, replacing=(" --halt", ""))  # the first node then opens the generation
        operator.drill.expect_notice("restore")
        operator.read("separate-processes", "Units")
        operator.follow("systemctl start seriatim.target")
        operator.venue.start(take_back=True)
    assert operator.restores_noticed() == [count + 1 for count in noticed]


def tune(operator: Operator) -> None:
    node = operator.venue.node
    with operator.at_noon():
        operator.read("running", "Tuning")
        operator.type("seriatim bench journal commit DIR", "--rounds 2", replacing=("DIR", "."))
        for option in (("--core", str(max(os.sched_getaffinity(0)))), ("--segment-mib", "16")):
            operator.restart(node, ["node", "my-venue/journal", "--external-driver", *option])
        resource.prlimit(popen(node).pid, resource.RLIMIT_FSIZE, (64 << 20, resource.RLIM_INFINITY))
        operator.read("storage", "Failures")
        operator.type("prlimit --fsize=unlimited --pid PID", replacing=("PID", popen(node).pid))
        assert resource.prlimit(popen(node).pid, resource.RLIMIT_FSIZE)[0] == resource.RLIM_INFINITY
        operator.read("storage", "Permissions")
        operator.type("install -d -m 2750 -g backup my-venue/journal", replacing=("backup", os.getgid()))
        operator.type("chmod -R g+rX my-venue/journal")
        operator.read("running", "Start and stop")
        operator.follow("systemctl restart seriatim-host")
        operator.read("separate-processes", "Units")
        operator.follow("systemctl restart seriatim-node")
        node.stop()
        node.start()


def salvage(operator: Operator) -> None:
    """The oldest segment is lost, after a restore has left a snapshot and several segments."""
    journal = operator.venue.journal
    with operator.at_noon():
        operator.venue.stop()
        output_of("journal", "snapshot", journal)
        with operator.drill.replacing_journal(operator.drill.oracle.catch_up()):
            segment_path(journal, scan(journal).segments[0]).unlink()
            assert "missing" in error_of("journal", "state", journal)
            operator.run_section("journal", "Salvage")
        operator.drill.expect_notice("restore")
        operator.venue.start()
    assert journal_start(journal) > 1


def require_keys(operator: Operator) -> None:
    """From here on, the clients, the gateways and the recorder need a key."""
    venue = operator.venue
    with operator.at_noon():
        for trader in operator.drill.traders:
            trader.log_off()
        assert all(gateway.terminate(STOP_TIMEOUT_S) for gateway in (venue.fix, venue.http))
        operator.run_section("separate-processes", "Keys and users")
        operator.read("security", "Allow access over UDP")
        operator.follow("3 steps")
        venue.node.stop()
        venue.node.command += ["--listed-users-only", "--listen-beyond-loopback"]
        venue.node.start()
        ingress = "aeron:udp?endpoint=127.0.0.1:9301"
        with supervised_driver() as other_machine:
            config = ClientConfig(
                aeron_dir=other_machine, ingress=ingress, user="desk", key_file="desk.key", timeout_s=TIMEOUT_S
            )
            with Client(config) as client:
                events = client.call(NewOrder(1, 1, Side.SELL, 1, 20_000, account=7))
            assert events[0]["kind"] == EventKind.ACCEPTED
        for action in ("disable", "kill"):
            output_of("admin", "user", action, "desk", *KEY)
        venue.node.key = read_key(Path(KEY[1]))
        for name in ("my-venue/fix.toml", "my-venue/http.toml"):
            with open(name, "a") as file:
                file.write('[venue]\nkey-file = "operator.key"\n')
        venue.fix.command += ["--config", "my-venue/fix.toml"]
        venue.start()


def skip_a_poison_command(operator: Operator) -> None:
    venue = operator.venue
    with operator.at_noon(), operator.drill.replacing_journal(operator.drill.oracle.catch_up()):
        seq = operator.send_poison(venue.node)
        operator.type(*operator.read("journal", "Poison commands"), replacing=("4711", seq))
        for name in ("recorder", "marketdata"):
            venue.processes[name].exit_reason()  # they crash on it too
        venue.processes["marketdata"].command += KEY
        venue.start()


PROCEDURES = (
    *(upgrade, inspect, set_retention, administer, back_up_and_restore),
    *(tune, salvage, require_keys, skip_a_poison_command),
)
"""The procedures in running order. Each starts from the state that the previous one left."""


@pytest.fixture(scope="module")
def operator(tmp_path_factory: pytest.TempPathFactory) -> Iterator[Operator]:
    folder = tmp_path_factory.mktemp("procedures")
    with Operator(folder) as operator:
        aeron_dir = operator.stack.enter_context(supervised_driver())  # ends while the ports are still locked
        (home := folder / "my-venue").mkdir()
        with patch.dict(os.environ, POISON):
            venue = DrillVenue(home / "journal", home / "log", aeron_dir, operator.stores, snapshot_every=30)
        venue.node.command += OLD_LOGIC
        operator.stack.enter_context(venue).start()
        operator.stack.enter_context(patch.dict(os.environ, AERON_DIR=aeron_dir))
        operator.open(venue)
        yield operator


@pytest.mark.slow
@pytest.mark.timeout(900)
def test_every_client_and_sink_continues_after_a_procedure(operator: Operator):
    for procedure in PROCEDURES:
        procedure(operator)
    assert unfollowed(operator.followed, SINGLE_NODE) == []


def test_a_new_instruction_is_found_in_any_form():
    section = (
        "Run `seriatim journal\nverify copy`, not `seriatim top`.\n\n1. Stop.\n2. Start.\n\n```bash\nsync  # all\n```\n"
    )
    with patch.dict(SECTIONS, {("new", "Repair"): section}, clear=True):
        found = unfollowed({(("journal", "Inspect"), "sync")}, SECTIONS)
    assert [instruction for _, instruction in found] == ["sync", "seriatim journal verify copy", "2 steps"]


def test_the_exempted_instructions_and_their_tests_exist():
    printed = {instruction for section in SECTIONS.values() for instruction in instructions(section)}
    assert {*TESTED_ELSEWHERE, *CHANGES_THE_MACHINE} <= printed
    for file, name in (test.split("::") for test in TESTED_ELSEWHERE.values()):
        assert f"def {name}(" in (ROOT / "tests" / file).read_text()


@pytest.mark.slow
@pytest.mark.timeout(600)
@pytest.mark.parametrize(("part", "clients", "stores"), [("positions", 8, 3), ("trades", 0, 3), ("orders", 6, 3)])
def test_the_drill_detects_a_client_or_store_that_differs_from_the_journal(
    operator: Operator, part: str, clients: int, stores: int
):
    """The oracle gets an extra lot per client. Parquet has no live orders; the public book has only live orders."""
    drill = operator.drill
    if not drill.days:
        upgrade(operator)
    history = drill.oracle.catch_up().copy()
    for trader in drill.traders:
        session = history.session_by_account[trader.account]
        if part == "orders":
            history.orders[-session] = OpenOrder(session, 1, 1, is_day=False)
        else:
            getattr(history, part)[session] += 1
    with patch.object(drill.oracle, "history", history), patch.object(drill.checker, "examples", []):
        before = drill.checker.violations.copy()
        for trader in drill.traders:
            trader.catch_up()
            drill.accounts.check(trader, history.of_client(trader.account))
            trader.log_off()
        drill.check_stores(timeout_s=0)
        assert drill.checker.violations - before == +Counter(clients=clients, stores=stores)
        assert not drill.result()["passed"]


@pytest.mark.slow
@pytest.mark.timeout(600)
def test_the_drill_detects_a_notice_without_a_cause(operator: Operator):
    """To the gateway, another key's cursor looks like a cursor that was lost in a restore."""
    drill = operator.drill
    if not drill.days:
        upgrade(operator)
    first, second = (trader for trader in drill.traders if isinstance(trader, HttpTrader))
    with patch.object(drill.checker, "examples", []) as examples, patch.object(second, "_cursor", first._cursor):
        drill.accounts.expected_notices[second].clear()
        second.catch_up()
    assert [example.partition(": ")[2] for example in examples] == ["http-4: notified of a restore without a cause"]

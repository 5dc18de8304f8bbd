"""`seriatim drill failover` as a command: with attached readers, its report, and its refusals."""

import json
from importlib.util import find_spec
from pathlib import Path
from xml.etree import ElementTree

import numpy as np
import pytest

from seriatim.tools.drill.failover.attached import tally_orders
from seriatim.tools.drill.failover.faults import Outage
from seriatim.tools.drill.failover.report import report
from seriatim.tools.drill.failover.settings import FailoverSettings, Fault
from seriatim.tools.drill.failover.timeline import Latencies, Term, Timeline
from seriatim.tools.output.labels import field_rows
from tests.command_line import run_main, run_process
from tests.gateways.browser import CHROMIUM, Browser
from tests.sinks.postgres_server import PostgresServer

S = 1_000_000_000


@pytest.mark.soak
@pytest.mark.timeout(600)
@pytest.mark.skipif(find_spec("quickfix") is None, reason="needs QuickFIX")
def test_every_reader_has_each_execution_once_after_a_kill_and_a_lost_machine(tmp_path: Path):
    faults = "--faults", "machine_loss,leader_kill", "--kills", 1, "--seed", 0, "--clients", 1, "--rate", 100
    files = "--report", "drill.html", "--plot", "drill.svg", "--json"
    with PostgresServer() as server:
        over_tcp = run_main("drill", "failover", "--postgres", server.address)
        readers = "--attach", "--postgres", server.socket_address
        completed = run_process("drill", "failover", *faults, *readers, *files, cwd=tmp_path, timeout=550)
        used_before = run_main("drill", "failover", *readers)
    assert completed.returncode == 0, completed.stdout + completed.stderr
    result = json.loads(completed.stdout)
    assert set(result["readers"]) == {"native", "recorders", "quickfix", "http", "receiver", "postgres"}
    for name, tally in result["readers"].items():
        assert tally["executions"] > tally["missing"] == tally["surplus"] == tally.get("orders_not_once", 0) == 0, name
    assert [label for label, *_ in field_rows(result) if "_" in label] == [], "fields without a label"
    assert f"{result['acknowledged']:,}" in (tmp_path / "drill.html").read_text()
    assert len(ElementTree.parse(tmp_path / "drill.svg").findall(".//*[@class='fault']")) == 2
    assert sorted(path.name for path in tmp_path.iterdir()) == ["drill.html", "drill.svg"]
    assert "Unix socket" in over_tcp.stderr
    assert "an empty database" in used_before.stderr


@pytest.mark.parametrize(
    ("accepted", "journal", "violations"),
    [([7, 9], [7, 9], False), ([7, 9], [7], True), ([7, 9], [7, 8, 9], True), ([7, 9], [9, 7], True)],
    ids=["equal", "lost", "executed twice", "reordered"],
)
def test_a_gateways_client_must_have_the_journals_orders(accepted: list[int], journal: list[int], violations: bool):
    acks = [(number, 2 * S, order_id) for number, order_id in enumerate(accepted, 1)]
    tally = tally_orders([(1, 0), (2, S)], acks, journal)
    assert (tally["orders"], tally["orders_not_once"] > 0, tally["longest_wait_ms"]) == (2, violations, 2_000)


@pytest.mark.system
@pytest.mark.skipif(CHROMIUM is None, reason="needs Chromium")
def test_the_report_shows_the_faults_the_terms_and_the_counts_in_a_browser(tmp_path: Path):
    due_ns = np.arange(0, 10 * S, S // 100)
    acknowledged_ns = np.where((due_ns >= 4 * S) & (due_ns < 5 * S), 5 * S, due_ns) + S // 1_000
    kill = Outage(Fault.LEADER_KILL, 1, True, 4 * S, 4 * S, 6 * S)
    terms = [Term(1, 1, -S, None), Term(2, 3, 5 * S, kill), Term(4, 2, 8 * S, None)]
    timeline = Timeline(0, 10 * S, [Latencies(np.ones_like(due_ns), due_ns, acknowledged_ns)], [kill], terms)
    counts = {"acknowledged": 1_000, "lost": 3, "repeated": 0, "elections": 2, "unexplained_elections": 1}
    result = FailoverSettings(seed=1, delay_ms=20.0).summary() | counts | {"faults": {"leader_kill": 1}}
    result |= {"seconds": 10.0, "election_timeout_ms": 500, "partitioned": False}
    page = tmp_path / "drill.html"
    page.write_text(report(result | {"not_partitioned_because": "<img src=x>", "passed": False}, timeline))
    with Browser(tmp_path / "profile") as browser:
        browser.open(page.as_uri())

        def texts(selector: str) -> list[str]:
            return browser.run(f"[...document.querySelectorAll('{selector}')].map(each => each.textContent)")

        assert texts("h1") == ["Failover drill: failed"]
        assert all(text in texts("p")[0] for text in ("was 500 ms", "by 20 ms and lost 0 %", "no partitions"))
        assert texts("dd") == ["1,000", "3", "0", "2", "1"]
        assert texts(".fault") == ["leader kill, member 1: highest latency 1,001 ms"]
        assert texts(".term") == ["term 1: member 1 leads", "term 2: member 3 leads", "term 4: member 2 leads"]
        assert "<img src=x>" in texts("td")
        peak = "[...document.querySelector('polyline').points].reduce((a, b) => (b.y < a.y ? b : a)).x"
        assert abs(browser.run(f"{peak} - document.querySelector('.fault path').getBBox().x")) <= 4
        assert (browser.run("performance.getEntriesByType('resource').length"), browser.problems) == (0, [])


@pytest.mark.parametrize(
    ("arguments", "message"),
    [
        (("--faults", "leader_kill,meteor"), "'meteor' is not one of leader_kill"),
        (("--sessions", "2"), "lower --clients"),
        (("--report", "missing/drill.html"), "missing/drill.html"),
        (("--report", "drill.html", "--plot", "missing/drill.svg"), "missing/drill.svg"),
        (("--report", "drill.html", "--plot", "./drill.html"), "different files"),
        (("--delay-ms", "250"), "outlasts the election timeout of 500 ms"),
        (("--election-timeout-ms", "60000"), "10000"),
    ],
)
def test_a_mistake_is_reported_before_the_drill_begins(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch, arguments: tuple[str, ...], message: str
):
    monkeypatch.chdir(tmp_path)
    refused = run_main("drill", "failover", *arguments)
    assert refused.returncode != 0
    assert message in refused.stderr
    assert "Traceback" not in refused.stderr
    assert not any(tmp_path.iterdir())

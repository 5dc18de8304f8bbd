"""A short run of `seriatim drill years`, and tests of its plan, its growth limit and its id check.

tests/root/test_procedures.py uses the drill's venue to show that the checks of clients and stores can fail.
"""

import json
import shutil
from collections.abc import Callable
from pathlib import Path
from xml.etree import ElementTree

import pytest

from seriatim import Client, ClientConfig, Node
from seriatim.engine import NewOrder, Side
from seriatim.tools.drill.years.checker import YearsChecker
from seriatim.tools.drill.years.incidents import DECK, RESTORES, Incident, draw_incidents
from seriatim.tools.drill.years.measurements import CHECKED_DAYS_MIN, MEASURES, Day, growing
from seriatim.tools.drill.years.oracle import History, JournalOracle
from seriatim.tools.output.labels import LABELS
from tests.bus.bus_help import instrument, small_config
from tests.command_line import run_process
from tests.sinks.postgres_server import PostgresServer
from tests.sinks.redis_server import RedisServer

SEED, INCIDENTS = 1125, ["node_restart", "backup", "restore", "backup", "lost_disk"]


@pytest.mark.soak
@pytest.mark.slow
@pytest.mark.timeout(900)
def test_clients_and_stores_equal_the_journal_after_a_restore_and_a_lost_disk(tmp_path: Path):
    with PostgresServer() as postgres, RedisServer() as redis:
        stores = "--postgres", postgres.address, "--redis", redis.address
        options = "--days", len(INCIDENTS), "--orders", 600, "--seed", SEED, "--plot", "years.svg", "--json"
        completed = run_process("drill", "years", *options, *stores, cwd=tmp_path, timeout=800)
    assert completed.returncode == 0, completed.stdout + completed.stderr
    result = json.loads(completed.stdout)
    assert [day["incident"] for day in result.pop("daily")] == INCIDENTS
    assert result["compared"]["stores"] == 4 * len(INCIDENTS)
    assert all(result["notices"][f"{protocol}_restore"] >= 2 for protocol in ("fix", "http", "python"))
    assert result["truncated_seqs"] > 0
    assert set(result) <= set(LABELS)
    lines = ElementTree.parse(tmp_path / "years.svg").findall(".//{*}polyline")
    logs, processes, protocols = 3, 8, 3
    series = [len(INCIDENTS)] * (logs + processes + protocols)
    assert [len(line.attrib["points"].split()) for line in lines] == series + [2] * 3
    assert [path.name for path in tmp_path.iterdir()] == ["years.svg"]


def test_every_plan_has_each_incident_and_a_backup_before_any_restore():
    for seed in range(200):
        incidents = draw_incidents(len(DECK), seed)
        assert set(incidents) == set(Incident)
        assert set(draw_incidents(len(DECK), seed, has_failures=False)) == {Incident.NONE, Incident.BACKUP}
        assert incidents.index(Incident.BACKUP) < min(map(incidents.index, RESTORES))


@pytest.mark.parametrize("measure", MEASURES)
def test_the_growth_of_one_small_part_is_detected_and_a_peak_is_not(measure: str):
    def run(size_on: Callable[[int], float]) -> list[Day]:
        flat = {name: {"large": 10_000.0} for name in MEASURES}
        sizes = ({"large": 10_000.0, "small": size_on(day)} for day in range(CHECKED_DAYS_MIN))
        return [Day("none", **flat | {measure: size}) for size in sizes]

    (found,) = growing(run(lambda day: 100.0 + 10 * day))
    assert found.startswith(f"{measure} of small")
    assert growing(run(lambda day: 1_000.0 if day == CHECKED_DAYS_MIN - 1 else 100.0)) == []


@pytest.mark.system
def test_ids_reissued_after_a_manual_journal_restore_are_detected(tmp_path: Path, aeron_dir: str):
    journal, copy, checker = tmp_path / "journal", tmp_path / "copy", YearsChecker()
    config = ClientConfig(aeron_dir=aeron_dir, timeout_s=60)
    with Node(small_config(journal, aeron_dir)), Client(config) as client:
        client.call(instrument())
    shutil.copytree(journal, copy)
    for account, folder in enumerate((journal, copy), 1):
        with JournalOracle(folder, History(), checker) as oracle:
            with Node(small_config(folder, aeron_dir)), Client(config) as client:
                for side in (Side.BUY, Side.SELL):
                    client.call(NewOrder(side, 1, side, 1, 100, account=account))
            oracle.catch_up()
        assert checker.as_dict()["passed"] == (folder == journal)
    assert {example.split()[2] for example in checker.examples} == {"session", "order", "trade"}

"""A cluster of the previous release is upgraded member by member, while both releases' clients trade over UDP."""

import json
import os
import subprocess
import sys
from contextlib import ExitStack
from pathlib import Path
from typing import Any

import numpy as np
import pytest

from seriatim._common.ports import free_ports
from seriatim.cluster.admin.operations import LeaderClient
from seriatim.cluster.settings.store import SettingsStore
from seriatim.engine import LOGIC_VERSION, EventKind
from seriatim.metrics.counters import node_counts
from seriatim.recorder.event_log import examine
from seriatim.tools.commands.journal.replicas import compare_replicas
from seriatim.tools.drill.failover.attached.child import Child, Line
from seriatim.tools.drill.failover.executions import read_trades, tally_traders
from seriatim.tools.drill.journal_checker import check_events, read_history
from seriatim.tools.drill.traders import Traders
from seriatim.venue.supervisor.cluster import SupervisedCluster
from seriatim.venue.supervisor.process import SupervisedProcess
from tests.cluster.users_files import admitted, give_own_files, list_users
from tests.command_line import run_main
from tests.recorder.recorder_help import logged, replayed_events
from tests.venue import Venue
from tests.waiting import TIMEOUT_S, wait_for

OLD, NEW = os.environ.get("SERIATIM_PREVIOUS_PYTHON", ""), sys.executable
pytestmark = [
    pytest.mark.system,
    pytest.mark.timeout(900),
    pytest.mark.skipif(not OLD, reason="SERIATIM_PREVIOUS_PYTHON is not set"),
]

OLD_LAUNCHER = "sh", "-c", 'shift; exec "$0" "$@"', OLD
"""A command prefix that replaces this Python."""
COMMANDS_PER_STEP = 1_000
DEFINE = """
import json, sys
from decimal import Decimal
from seriatim import Client, administer
from seriatim.cluster.clients import venue_config
from seriatim.engine import Instrument
with Client(venue_config(**json.loads(sys.argv[1]), timeout_s=60.0)) as client:
    administer(client, Instrument(1, "OAK", Decimal("0.01"), Decimal(1)))
"""
COUNT_EVENTS = """
import sys
from seriatim import EventLog
from seriatim.journal.errors import EventLogMismatch
try:
    with EventLog(sys.argv[1]) as log:
        print(sum(map(len, log.range(1, int(sys.argv[2])))))
except EventLogMismatch:
    print("refused")
"""


def run(python: str, *arguments: object) -> str:
    command = [python, *map(str, arguments)]
    completed = subprocess.run(command, capture_output=True, text=True, timeout=2 * TIMEOUT_S, check=False)
    assert completed.returncode == 0, completed.stdout + completed.stderr
    return completed.stdout


class MixedCluster:
    """Three machines, each with a member, a recorder and a publisher, all of the previous release at first."""

    def __init__(self, stack: ExitStack, folder: Path) -> None:
        ports = iter(map(str, free_ports(12, width=2)))
        kinds = "peer", "ingress", "recorder", "publisher"
        options = [f"--{kind}-ports={','.join(next(ports) for _ in range(3))}" for kind in kinds]
        run(OLD, "-m", "seriatim", "cluster", "init", folder / "cluster", "--nodes", 3, *options)
        self.cluster = SupervisedCluster(folder / "cluster" / "cluster.toml", ["--segment-mib", "2"])
        options = "--segment-mib", "1", "--snapshot-every", "5000"
        self.venue = venue = Venue(folder, cluster=self.cluster, recorder=options, publisher=options)
        stack.callback(venue.close)
        machines = zip(self.cluster.members, venue.recorders, venue.publishers, strict=True)
        self.machines = {machine[0].id: machine for machine in machines}
        give_own_files(self.cluster, "desk", "leaver")
        self._start(OLD, venue.driver, *self.cluster.members)
        self._start(OLD, *(service for machine in self.machines.values() for service in machine[1:]))

    def _start(self, python: str, *processes: SupervisedProcess) -> None:
        """The previous release reports its readiness only in its log."""
        for process in processes:
            process.command[0] = python
            process.log.clear()
            process.spawn()
        for process in processes:
            wait_for(lambda each=process: not each.is_running or any(' started"' in line for line in list(each.log)))
            assert process.is_running, process.exit_reason()

    def command(self, python: str, name: str, *options: object) -> dict[str, Any]:
        """Run a `seriatim cluster` command."""
        return json.loads(run(python, "-m", "seriatim", "cluster", name, self.cluster.file, *options, "--json"))

    def counter(self, member_id: int, name: str) -> int:
        return node_counts(self.machines[member_id][0].aeron_dir).get(name, 0)

    def await_commands(self, count: int = COMMANDS_PER_STEP) -> None:
        """Wait until every running member is this many commands beyond the present end of the log."""
        running = [member.id for member in self.cluster.members if member.is_running]
        seq = max(self.counter(member_id, "executed seq") for member_id in running) + count
        wait_for(lambda: all(self.counter(member_id, "executed seq") >= seq for member_id in running))

    def restart(self, member_id: int, python: str, *, crashes: bool = False) -> None:
        """Restart a machine's processes with a release. The others trade meanwhile, so it must catch up."""
        member, *services = self.machines[member_id]
        for process in member, *services:
            process.kill() if crashes else process.stop()
        self.await_commands()
        self._start(python, member)
        self._start(python, *services)

    def lead(self, member_id: int, python: str) -> None:
        """Make a member the leader, with the command of a release."""
        if not self.counter(member_id, "is leader"):
            self.command(python, "transfer", "--to", member_id, "--timeout", TIMEOUT_S)

    def read_with_old_release(self) -> None:
        """Until the new logic version, the event logs keep their format."""
        for member in self.cluster.members:
            rows = logged(member.event_log)
            assert int(run(OLD, "-c", COUNT_EVENTS, member.event_log, rows["seq"][-1])) == len(rows)

    def finish_upgrade(self) -> None:
        """Switch to this release's logic version, if it has a new one."""
        leader = LeaderClient(self.cluster.config, TIMEOUT_S)
        completed = run_main("cluster", "upgrade", self.cluster.file, "--timeout", TIMEOUT_S)
        assert completed.returncode == 0, completed.stderr
        assert leader.status()["logic_version"] == LOGIC_VERSION

    def let_users_drift(self) -> None:
        """Change the users on all machines but the first."""
        for member_id in 2, 3:
            list_users(member_id, "desk", "joiner")
        run(OLD, "-m", "seriatim", "admin", "reload", "--cluster", self.cluster.file)

    def check_users(self) -> None:
        for member in self.cluster.members:
            wait_for(lambda journal=member.journal: not SettingsStore(journal).load("member-files")["is_first"])
            assert admitted(self.cluster, member) == {"desk", "joiner"}


def upgrade_in_steps(mixed: MixedCluster, traders: Traders) -> None:
    """Both releases lead in each mix, with both as followers. The clients are served after every step."""
    steps = {
        "an old leader": lambda: mixed.lead(1, OLD),
        "its users file misses a change": mixed.let_users_drift,
        "one new follower": lambda: mixed.restart(3, NEW),
        "a new leader of old followers": lambda: mixed.lead(3, OLD),
        "that leader is rolled back": lambda: mixed.restart(3, OLD),
        "and upgraded again": lambda: mixed.restart(3, NEW),
        "the next to be upgraded leads": lambda: mixed.lead(2, NEW),
        "it crashes, and both releases elect": lambda: mixed.restart(2, NEW, crashes=True),
        "the last old member catches up from new ones": lambda: mixed.restart(1, OLD),
        "an old leader of new followers": lambda: mixed.lead(1, NEW),
        "it hands over, and is upgraded": lambda: mixed.restart(1, NEW),
        "it leads with its outdated users": lambda: mixed.lead(1, NEW),
        "an old program reads the new recorders' logs": mixed.read_with_old_release,
        "the new logic version": mixed.finish_upgrade,
        "each member leads with the right users": mixed.check_users,
    }
    for name, step in steps.items():
        print(name)
        step()
        mixed.await_commands()
        traders.await_responses()
        mixed.venue.check_running()


def test_a_rolling_upgrade_under_both_releases_clients_loses_nothing(tmp_path: Path, monkeypatch: pytest.MonkeyPatch):
    monkeypatch.chdir(tmp_path)
    assert run(OLD, "-m", "seriatim", "--version") != run(NEW, "-m", "seriatim", "--version")
    with ExitStack() as stack:
        mixed = MixedCluster(stack, tmp_path)
        cluster, aeron_dir = mixed.cluster, mixed.venue.aeron_dir
        connection, journal = cluster.connection(aeron_dir), cluster.members[0].journal
        run(OLD, "-c", DEFINE, json.dumps(connection))
        receiver = Child(stack, "receiver", tmp_path, OLD_LAUNCHER, cluster_file=str(cluster.file), aeron_dir=aeron_dir)
        receiver.wait_for(Line.CONNECTED)
        traders = Traders(stack, tmp_path, cluster.log_tails)
        for sessions in 1, 3:
            flow = {"seed": sessions, "rate": 300, "sessions": sessions, "sends_noise": sessions == 1}
            traders.add(launcher=OLD_LAUNCHER, connection=connection, **flow)
        traders.add(connection=connection, seed=4, rate=300, sessions=1, sends_noise=False)
        traders.await_responses()
        upgrade_in_steps(mixed, traders)
        records = traders.finish()
        mixed.await_commands(2)  # idle ticks
        events, executions = replayed_events(journal), read_trades(journal).executions
        trades = executions[: len(executions) // 2][["trade_id", "quantity"]].tolist()
        receiver.wait_for(Line.EXECUTION, len(trades))
        assert receiver.lines(Line.EXECUTION) == trades != []
        for member, *services in mixed.machines.values():
            wait_for(lambda log=member.event_log: len(logged(log)) >= len(events))
            for service in services:
                service.stop()
        final_states = cluster.stop()

    assert compare_replicas({member.id: member.journal for member in cluster.members}, final_states).agree
    result = check_events(read_history(journal), np.concatenate([record.responses for record in records]))
    print(result)
    assert (result.lost, result.differing, result.repeated) == (0, 0, 0)
    assert result.acknowledged == sum(len(record.sent) for record in records)
    assert not any((record.events["kind"] == EventKind.EVENTS_MISSED).any() for record in records)
    fills = tally_traders(records, executions)
    assert (fills["missing"], fills["surplus"]) == (0, 0)
    for member in cluster.members:
        assert np.array_equal(logged(member.event_log)[: len(events)], events)
        assert run(OLD, "-c", COUNT_EVENTS, member.event_log, 1) == "refused\n"
        for log in member.event_log, member.public_log:
            assert not examine(log)[-1].problem
            assert not list(log.glob("set-aside-*"))

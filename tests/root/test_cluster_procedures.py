"""The procedures of docs/operations/cluster.md and membership.md run as printed, while orders keep arriving.

A machine is a directory, a media driver and a loopback address. The clients, gateways and sinks of `seriatim drill
years` run on member 2's machine, and must agree with its journal after each procedure.
"""

import json
import os
import re
import shutil
from contextlib import suppress
from pathlib import Path
from typing import Any
from unittest.mock import patch

import pytest
from growing_venue import HOME, Machine, new_machine
from manual_operator import POISON, Operator
from operations_manual import CLUSTER, unfollowed

from seriatim.auth.keys import read_key
from seriatim.cluster.clients import venue_config
from seriatim.config import ClientConfig
from seriatim.errors import NodeFailed
from seriatim.journal.format.layout import scan, segment_path
from seriatim.journal.storage.claims import readers
from seriatim.tools.drill.years.venue import DrillVenue
from seriatim.tools.traders.base import TIMEOUT_S
from seriatim.venue.supervisor.process import start_together
from tests.bus.bus_help import has_logged
from tests.command_line import output_of, run_main, run_process
from tests.waiting import wait_for

pytestmark = pytest.mark.system

NETWORK = "10.0.0.", "127.0.31."
IDS = 1, 2, 3
KEY = "--key-file", "operator.key"
OLD_LOGIC = ["--logic-version", "6"]
HERE = " venue", " ."
"""The current directory is that of member 2's machine."""


def machine_of(operator: Operator, member: int, source: Path = Path("venue")) -> Machine:
    """A member's machine, with the four processes that the page prints for member 2."""
    machine = new_machine(operator, source, f"member-{member}", HOME if member == 2 else None)
    lines = map(operator.follow, operator.read("separate-processes", "Start")[:4])
    machine.add((line.replace("member-2", f"member-{member}") for line in lines), f"member-{member}/journal", POISON)
    return machine


class ClusterVenue(DrillVenue):
    """The drill's venue, with the cluster in place of its node and recorder."""

    def __init__(self, operator: Operator) -> None:
        self.machines = {member: machine_of(operator, member) for member in IDS}
        home = self.machines[2]
        with patch.dict(os.environ, POISON):
            super().__init__(home.journal, Path("log"), home.aeron_dir, operator.stores, snapshot_every=30)
        self.node.key = read_key(Path("operator.key"))
        self.processes |= {name: home.processes[name] for name in ("node", "recorder", "marketdata")}
        self.fix.command += [*KEY, "--cluster", "cluster.toml"]
        self.http_file = home.journal.with_name("http.toml")
        with self.http_file.open("a") as file:
            file.write('[venue]\nkey-file = "../operator.key"\ncluster = "../cluster.toml"\n')

    def client_config(self) -> ClientConfig:
        settings = {"aeron_dir": self.aeron_dir, "key": self.node.key, "timeout_s": TIMEOUT_S}
        return venue_config("cluster.toml", reconnect_s=2 * TIMEOUT_S, **settings)

    def start(self, *, take_back: bool = False) -> None:
        for stage in ("driver", "node", "recorder", "marketdata"):
            processes = (machine.processes[stage] for machine in self.machines.values())
            start_together(process for process in processes if not process.is_running)
        super().start(take_back=take_back)

    def log_tails(self) -> str:
        members = (f"member {member}:\n{machine.member.log_tail()}" for member, machine in self.machines.items())
        return "\n".join([super().log_tails(), *members])


def status() -> dict[str, Any]:
    return json.loads(run_main("cluster", "status", "cluster.toml", "--json").stdout)


def settled_status(venue: ClusterVenue) -> dict[str, Any]:
    """Wait until there is a leader, and every member is running and has reached the highest seq seen at the call."""
    seq = max(member.get("seq", 0) for member in status()["members"])

    def settled() -> dict[str, Any] | None:
        found = status()
        members = [member for member in found["members"] if member["id"] in venue.machines]
        is_settled = all(member.get("state") == "running" and member["seq"] >= seq for member in members)
        return found if found["leader"] and is_settled else None

    return wait_for(settled)


def create(operator: Operator) -> ClusterVenue:
    """Create and start the cluster, with longer timeouts so that a loaded machine causes no elections."""
    operator.lock_ports()
    (init,) = operator.read("separate-processes", "Create")
    output_of(*operator.follow(init).replace(*NETWORK).split()[1:])
    file = Path("venue/cluster.toml")
    text = re.sub(r"aeron-dir = .*\n", "", file.read_text())  # the page's remote hosts would have no aeron-dir
    file.write_text(text.replace("timeout-ms = 500", "timeout-ms = 3000").replace("-ms = 1000", "-ms = 20000"))
    venue = operator.stack.enter_context(ClusterVenue(operator))
    operator.stack.enter_context(patch.dict(os.environ, AERON_DIR=venue.aeron_dir))
    for machine in venue.machines.values():
        machine.member.command += OLD_LOGIC
    venue.start()
    operator.open(venue)
    return venue


def rolling_upgrade(operator: Operator, venue: ClusterVenue) -> None:
    """A member with `--logic-version` stands in for the previous release."""
    with operator.under_load():
        operator.type(operator.read("separate-processes", "Start")[-1], f"--timeout {TIMEOUT_S}")
        operator.type(*operator.read("cluster", "Watch"), f"--timeout {TIMEOUT_S}", HERE)
        output_of("journal", "backup", venue.journal, "before-upgrade")
        operator.read("cluster", "Stop and restart")
        operator.follow("3 steps")
        leader = settled_status(venue)["leader"]
        for member in sorted(IDS, key=lambda member: member == leader):
            machine = venue.machines[member]
            for process in (machine.processes["marketdata"], machine.processes["recorder"], machine.member):
                process.stop()
            del machine.member.command[-len(OLD_LOGIC) :]
            venue.start()
            assert settled_status(venue)["logic_version"] == 6
        for process in (venue.fix, venue.http, *venue.sinks.values()):
            assert process.terminate(TIMEOUT_S)
        venue.start()
        command, steps = operator.read("membership", "Upgrade")
        operator.type(command, f"--timeout {TIMEOUT_S}", HERE)
        operator.follow(steps)
        assert settled_status(venue)["logic_version"] == 9


def repair_a_segment(operator: Operator, venue: ClusterVenue) -> None:
    machine = venue.machines[1]
    with operator.under_load():
        machine.member.stop()
        segment_path(machine.journal, scan(machine.journal).segments[0]).rename("damaged-segment")
        machine.member.start()
        wait_for(lambda: has_logged(machine.member, "journal repaired"))
        venue.start()
        settled_status(venue)


def skip_a_poison_command(operator: Operator, venue: ClusterVenue) -> None:
    """A member stops once it learns that the command is committed, which may take another member's restart."""
    with operator.under_load(), operator.drill.replacing_journal(operator.drill.oracle.catch_up()):
        leader = venue.machines[settled_status(venue)["leader"]]
        seq = operator.send_poison(leader.member)
        skip, steps = operator.read("cluster", "A poison command")
        operator.follow(skip), operator.follow(steps)
        done = run_process(
            *skip.replace("4711 venue/journal", f"{seq} {leader.journal}").split()[1:], env=operator.environment
        )
        assert done.returncode == 0, done.stderr

        def is_skipped_everywhere() -> bool:
            for machine in (machine for machine in venue.machines.values() if not machine.member.is_running):
                with suppress(NodeFailed):  # it may have found no skip
                    machine.member.start()
            return all(member.get("seq", 0) >= seq for member in status()["members"])

        wait_for(is_skipped_everywhere)
        for machine in venue.machines.values():  # these may have crashed on the command, or be about to
            machine.processes["recorder"].kill(), machine.processes["marketdata"].kill()
        venue.start()
        settled_status(venue)


def lose_a_member(operator: Operator, venue: ClusterVenue) -> None:
    with operator.under_load():
        lose(venue, 3)
        settled_status(venue)
        (release,) = operator.read("cluster", "Back up and truncate")
        journals = [machine.journal for machine in venue.machines.values()]

        def claims() -> list[bool]:
            """Return whether each claim of member 3 is live. A live claim would reappear after its release."""
            return [claim.is_alive for journal in journals for claim in readers(journal) if claim.name == "member-3"]

        wait_for(lambda: claims() == [False, False])
        for journal in journals:
            operator.type(release, replacing=("venue/journal", journal))
        assert claims() == []


def replace_the_lost_member(operator: Operator, venue: ClusterVenue) -> None:
    with operator.under_load():
        shutil.copy("venue/ca.key", ".")
        change_members(operator, "replace")
        start_new_member(operator, venue, 4)
        operator.type(*operator.read("membership", "Transfer the leadership"), f"--timeout {TIMEOUT_S}", HERE)


def move_a_member(operator: Operator, venue: ClusterVenue) -> None:
    with operator.under_load():
        for command in operator.read("membership", "From another machine"):
            operator.type(command, replacing=NETWORK)
        change_members(operator, "add")
        start_new_member(operator, venue, 5)
        operator.type(*operator.read("membership", "Remove a member"), f"--timeout {TIMEOUT_S}", HERE)
        lose(venue, 1)
        assert settled_status(venue)["voters"] == [2, 4, 5]


def change_members(operator: Operator, command: str) -> None:
    (line,) = (line for line in operator.read("separate-processes", "Add or replace a member") if command in line)
    operator.type(line, f"--timeout {TIMEOUT_S}", NETWORK)


def start_new_member(operator: Operator, venue: ClusterVenue, member: int) -> None:
    venue.machines[member] = machine_of(operator, member, Path())
    venue.start()
    wait_for(lambda: member in status()["voters"])
    settled_status(venue)


def lose(venue: ClusterVenue, member: int) -> None:
    (machine := venue.machines.pop(member)).lose()
    shutil.rmtree(machine.folder)


@pytest.mark.slow
@pytest.mark.timeout(900)
def test_every_client_and_sink_continues_after_a_procedure_on_a_cluster(tmp_path: Path):
    with Operator(tmp_path) as operator:
        venue = create(operator)
        repairs = rolling_upgrade, repair_a_segment, skip_a_poison_command
        for procedure in (*repairs, lose_a_member, replace_the_lost_member, move_a_member):
            procedure(operator, venue)
    assert unfollowed(operator.followed, CLUSTER) == []

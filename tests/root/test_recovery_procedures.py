"""The procedures of docs/reference/separate-recovery.md run as printed, while orders keep arriving.

A machine is a directory, a media driver and a loopback address. The clients, gateways and sinks of `seriatim drill
years` run on the first machine, and must agree with the journal after each procedure.
"""

import json
import os
import re
import shlex
import shutil
from collections.abc import Iterable
from contextlib import chdir
from pathlib import Path
from typing import Any
from unittest.mock import patch

import pytest
from manual_operator import Operator, command_line
from operations_manual import SECTIONS, instructions, unfollowed

from seriatim.auth.keys import read_key
from seriatim.cluster.clients import venue_config
from seriatim.cluster.config import load_cluster
from seriatim.config import ClientConfig
from seriatim.journal.storage.bounds import journal_end
from seriatim.tools.drill.years.venue import DrillVenue
from seriatim.tools.traders.base import TIMEOUT_S
from seriatim.venue.supervisor.driver import fresh_aeron_dir, supervised_driver
from seriatim.venue.supervisor.process import SupervisedProcess, start_together
from tests.command_line import output_of, run_main
from tests.waiting import wait_for

pytestmark = pytest.mark.system

HOME, FILE = Path(), Path("cluster.toml")
SHARED_FILES = "cluster.toml", "ca.pem", "operator.key"
START = instructions(SECTIONS["separate-processes", "Start"])[:4]


def local(line: str, hosts: str = "") -> list[str]:
    """The arguments of a printed command, with loopback addresses, and optionally with other hosts."""
    line = re.sub(r"(?<=--hosts )\S+", hosts, line) if hosts else line
    return shlex.split(line.replace("10.0.0.", "127.0.33.").replace("10.1.0.", "127.0.34."))[1:]


class Machine:
    """A simulated host, which runs the manual's server commands in one directory and on one media driver."""

    def __init__(self, operator: Operator, folder: Path, aeron_dir: str | None = None) -> None:
        self.folder, self.aeron_dir, self._stack = folder, aeron_dir or fresh_aeron_dir(), operator.stack
        self.processes: dict[str, SupervisedProcess] = {}
        if aeron_dir is None:
            operator.stack.callback(shutil.rmtree, self.aeron_dir, ignore_errors=True)

    def add(self, lines: Iterable[str], journal: Path | str) -> None:
        for line in lines:
            words = local(re.sub(r"\S+/journal", str(journal), line))
            process = self.processes[words[0]] = SupervisedProcess(words)
            process.command = ["env", "-C", str(self.folder), *command_line(words, self.aeron_dir)]
            self._stack.callback(process.close)

    def lose(self) -> None:
        for process in reversed(self.processes.values()):
            process.kill()


def new_machine(operator: Operator, source: Path, directory: str) -> Machine:
    """Move a member's or standby's directory to a machine, with copies of the shared files."""
    (folder := Path(f"machine-of-{directory}")).mkdir()
    for name in SHARED_FILES:
        shutil.copy(source / name, folder)
    shutil.move(source / directory, folder)
    return Machine(operator, folder)


class GrowingVenue(DrillVenue):
    """The drill's venue, which begins as a single node without a key."""

    def __init__(self, operator: Operator, aeron_dir: str) -> None:
        super().__init__(Path("journal"), Path("log"), aeron_dir, operator.stores, snapshot_every=30)
        self._operator = operator
        self.others: list[Machine] = []
        self.standby: Machine | None = None

    def client_config(self) -> ClientConfig:
        if not FILE.exists():
            return super().client_config()
        settings = {"aeron_dir": self.aeron_dir, "key": self.node.key, "timeout_s": TIMEOUT_S}
        return venue_config(FILE, reconnect_s=2 * TIMEOUT_S, **settings)

    def run_first_member(self, machine: Machine, *, take_back: bool = False) -> None:
        """Move the learners to their machines. Start the first member, its recorder and publisher, and the rest."""
        first, *learners = load_cluster(machine.folder / FILE).members
        self.others = [new_machine(self._operator, machine.folder, f"member-{member.id}") for member in learners]
        for other, member in zip(self.others, learners, strict=True):
            other.add(START, f"member-{member.id}/journal")
        self.journal = first.journal
        machine.add(START[1:], self.journal)
        self.processes |= {name: machine.processes[name] for name in ("node", "recorder", "marketdata")}
        self.start(take_back=take_back)

    def log_tails(self) -> str:
        machines = filter(None, (*self.others, self.standby))
        processes = ((machine, *each) for machine in machines for each in machine.processes.items())
        tails = (f"{machine.folder} {name}:\n{process.log_tail()}" for machine, name, process in processes)
        return "\n".join([super().log_tails(), *tails])


def status(folder: Path) -> dict[str, Any]:
    return json.loads(run_main("cluster", "status", folder / FILE, "--json", "--timeout", TIMEOUT_S).stdout)


def start_learners(venue: GrowingVenue, folder: Path) -> None:
    """Start the learners, wait until they are voters, and then start their recorders and publishers."""
    members = load_cluster(folder / FILE).members
    for stage in ("driver", "node"):
        start_together(machine.processes[stage] for machine in venue.others)
    wait_for(lambda: status(folder)["voters"] == [member.id for member in members])
    start_together(machine.processes[name] for machine in venue.others for name in ("recorder", "marketdata"))


def stop_clients(operator: Operator) -> None:
    """Log off the drill's traders, because the cluster file is about to change."""
    for trader in operator.drill.traders:
        trader.log_off()


def grow(operator: Operator, venue: GrowingVenue) -> None:
    with operator.under_load():
        stop_clients(operator)
        venue.stop()
        operator.flow.abandon()
        init, show, steps = operator.read("separate-recovery", "Grow")
        operator.follow(steps), operator.follow(show)
        with operator.drill.replacing_journal(operator.drill.oracle.catch_up()):
            output_of(*local(operator.follow(init)))
            venue.node.key = read_key("operator.key")
        # Longer timeouts keep a loaded machine from causing elections.
        FILE.write_text(re.sub(r"(election-timeout-ms = )\d+", r"\g<1>3000", FILE.read_text()))
        FILE.write_text(re.sub(r"(stall-timeout-ms = )\d+", r"\g<1>20000", FILE.read_text()))
        venue.fix.command += ["--key-file", "operator.key", "--cluster", str(FILE)]
        with Path("http.toml").open("a") as file:
            file.write(f'[venue]\nkey-file = "operator.key"\ncluster = "{FILE}"\n')
        venue.run_first_member(Machine(operator, HOME, venue.aeron_dir))
        operator.flow.start(venue.client_config())
        start_learners(venue, HOME)
    assert "follower" in output_of(*local(show), "--timeout", TIMEOUT_S)
    assert operator.restores_noticed() == [0] * len(operator.drill.traders)


def add_a_standby(operator: Operator, venue: GrowingVenue) -> Machine:
    add, *start, steps = operator.read("separate-recovery", "Add a standby")
    operator.follow(steps)
    output_of(*local(operator.follow(add)))
    for member in venue.others:
        shutil.copy(FILE, member.folder)
    machine = venue.standby = new_machine(operator, HOME, "standby-101")
    machine.add([START[0], *map(operator.follow, start)], "standby-101/journal")
    start_together(machine.processes[name] for name in ("driver", "cluster"))
    await_standby(operator, venue, machine)
    machine.processes["recorder"].start()
    return machine


def await_standby(operator: Operator, venue: GrowingVenue, machine: Machine) -> None:
    seq = journal_end(venue.journal)
    wait_for(lambda: journal_end(machine.folder / "standby-101/journal") >= seq)
    (show,) = operator.read("disaster-recovery", "Watch a standby")
    with chdir(machine.folder):
        wait_for(lambda: "101 is copying" in run_main(*local(operator.follow(show))).stdout)


def recover(operator: Operator, venue: GrowingVenue, survivor: Machine, hosts: str = "") -> int:
    """Run the steps of "Recover", without the learners. Return the count of acknowledged orders reported lost."""
    operator.flow.abandon()
    dry_run, command, resume, steps = operator.read("separate-recovery", "Recover")
    operator.follow(steps)
    with chdir(survivor.folder):
        outputs = [output_of(*local(operator.follow(line), hosts)) for line in (dry_run, command)]
    (last_seq,) = {int(re.findall(r"after seq (\d+) is lost in a recovery", output)[0]) for output in outputs}
    lost = operator.flow.forget_after(last_seq)
    for path in survivor.folder.glob("*.replaced-1"):  # the drill would mistake them for replaced journals
        path.unlink()
    if survivor.folder != HOME:
        shutil.copy(survivor.folder / FILE, FILE)
    for kind in ("restore", "gap"):
        operator.drill.expect_notice(kind)
    venue.run_first_member(survivor, take_back=True)
    operator.type(resume, f"--timeout {TIMEOUT_S}")
    operator.flow.start(venue.client_config())
    return lost


def lose_the_majority(operator: Operator, venue: GrowingVenue) -> None:
    with operator.under_load():
        stop_clients(operator)
        seq = max(member.get("seq", 0) for member in status(HOME)["members"])
        wait_for(lambda: journal_end(venue.journal) >= seq)
        for machine in venue.others:
            machine.lose()
        venue.stop()
        with operator.drill.replacing_journal(operator.drill.oracle.catch_up()):
            recover(operator, venue, Machine(operator, HOME, venue.aeron_dir))
        start_learners(venue, HOME)


def lose_the_site(operator: Operator, venue: GrowingVenue) -> None:
    """The standby is cut off for a day first, so the clients have orders and trades that the recovery loses."""
    with operator.under_load():
        standby = add_a_standby(operator, venue)
        await_standby(operator, venue, standby)
        for name in ("recorder", "cluster"):
            standby.processes[name].stop()
        kept = operator.drill.oracle.catch_up().copy()
    with operator.under_load():
        stop_clients(operator)
        venue.kill()
        for machine in venue.others:
            machine.lose()
        for sink in venue.sinks.values():
            sink.command[sink.command.index(str(venue.log))] = str(standby.folder / "log")
        venue.log = standby.folder / "log"
        with operator.drill.replacing_journal(kept):
            assert recover(operator, venue, standby, "10.1.0.1,10.1.0.2,10.1.0.3") > 0
    assert all(operator.restores_noticed())


@pytest.mark.slow
@pytest.mark.timeout(900)
def test_every_client_and_sink_continues_when_a_node_grows_and_after_a_lost_majority_and_site(tmp_path: Path):
    with Operator(tmp_path) as operator:
        operator.lock_ports()
        aeron_dir = operator.stack.enter_context(supervised_driver())
        operator.stack.enter_context(patch.dict(os.environ, AERON_DIR=aeron_dir))
        venue = operator.stack.enter_context(GrowingVenue(operator, aeron_dir))
        venue.start()
        operator.open(venue)
        for procedure in (grow, lose_the_majority, lose_the_site):
            procedure(operator, venue)
    missed = unfollowed(operator.followed, of_cluster=True, pages=("separate-recovery",))
    assert {heading for (_, heading), _ in missed} == {"Undo a time jump"}  # test_clock_procedures.py follows it

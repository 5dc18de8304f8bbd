"""The drill's venue as it grows from a single node into a cluster of separate processes, one directory per machine."""

import json
import re
import shlex
import shutil
from collections.abc import Iterable
from pathlib import Path
from typing import Any

from manual_operator import Operator, command_line
from operations_manual import SECTIONS, instructions

from seriatim.auth.keys import read_key
from seriatim.cluster.clients import venue_config
from seriatim.cluster.config import load_cluster
from seriatim.config import ClientConfig
from seriatim.tools.drill.years.venue import DrillVenue
from seriatim.tools.traders.base import TIMEOUT_S
from seriatim.venue.supervisor.driver import fresh_aeron_dir
from seriatim.venue.supervisor.process import SupervisedProcess, start_together
from tests.command_line import output_of, run_main
from tests.waiting import wait_for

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

    def add(self, lines: Iterable[str], journal: Path | str, environment: dict[str, str] | None = None) -> None:
        self.journal = self.folder / journal
        for line in lines:
            words = local(re.sub(r"\S+/journal", str(journal), line))
            process = self.processes[words[0]] = SupervisedProcess(words, environment=environment)
            process.command = ["env", "-C", str(self.folder), *command_line(words, self.aeron_dir)]
            self._stack.callback(process.close)

    @property
    def member(self) -> SupervisedProcess:
        return self.processes["node"]

    def lose(self) -> None:
        for process in reversed(self.processes.values()):
            process.kill()


def new_machine(operator: Operator, source: Path, directory: str, folder: Path | None = None) -> Machine:
    """Move a member's or standby's directory to a machine, with copies of the shared files."""
    (folder := folder or Path(f"machine-of-{directory}")).mkdir(exist_ok=True)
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
        init, show, steps = operator.read("separate-processes", "Grow")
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

"""The growth and recovery of docs/reference/separate-processes.md run as printed, while orders keep arriving.

A machine is a directory, a media driver and a loopback address. The clients, gateways and sinks of `seriatim drill
years` run on the first machine, and must agree with the journal after each procedure.
"""

import os
import re
import shutil
from contextlib import chdir
from pathlib import Path
from unittest.mock import patch

import pytest
from growing_venue import (
    FILE,
    HOME,
    START,
    GrowingVenue,
    Machine,
    grow,
    local,
    new_machine,
    start_learners,
    status,
    stop_clients,
)
from manual_operator import Operator
from operations_manual import RECOVERY, unfollowed

from seriatim.journal.storage.bounds import journal_end
from seriatim.tools.traders.base import TIMEOUT_S
from seriatim.venue.supervisor.driver import supervised_driver
from seriatim.venue.supervisor.process import start_together
from tests.command_line import output_of, run_main
from tests.waiting import wait_for

pytestmark = pytest.mark.system


def add_a_standby(operator: Operator, venue: GrowingVenue) -> Machine:
    add, *start, steps = operator.read("separate-processes", "Add a standby")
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
        wait_for(lambda: "101 is copying" in run_main(*local(show.replace(" venue", " ."))).stdout)


def recover(operator: Operator, venue: GrowingVenue, survivor: Machine, hosts: str = "") -> int:
    """Run the steps of "Recover", without the learners. Return the count of acknowledged orders reported lost."""
    operator.flow.abandon()
    dry_run, command, resume, steps = operator.read("separate-processes", "Recover")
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
    assert unfollowed(operator.followed, RECOVERY) == []

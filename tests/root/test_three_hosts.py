"""The manual's steps to set up three hosts, replace one and restore their backup run as printed, with its output.

A host is a network namespace with a stateful firewall, a directory and a media driver. `SERIATIM_INSTALLED` names the
`seriatim` program of an installed wheel, to run in place of this tree's.
"""

import os
import re
import shutil
import subprocess
import time
from contextlib import ExitStack
from pathlib import Path

import pytest
from operations_manual import ROTATE_API_KEY, SECTIONS, commands_of, outputs_of
from page_reader import check_excerpt

from seriatim.tools.network.namespaces import Network
from seriatim.venue.supervisor.driver import fresh_aeron_dir
from tests.cluster.hosts import request, trade
from tests.command_line import SERIATIM
from tests.private_network import in_private_network
from tests.venue.up import kill_tree
from tests.waiting import wait_for

pytestmark = pytest.mark.system

TEXT = SECTIONS["cluster", "Three hosts"]
PROGRAM = [os.environ["SERIATIM_INSTALLED"]] if "SERIATIM_INSTALLED" in os.environ else SERIATIM
FIREWALL = """table inet host {{ chain input {{
    type filter hook input priority 0; policy drop;
    iif lo accept; ct state established,related accept; tcp dport {} accept; udp dport {{ {} }} accept;
}}; }}
"""


class Machine:
    def __init__(self, stack: ExitStack, network: Network, number: int, folder: Path) -> None:
        self.folder, self._stack, self._launcher = folder / str(number), stack, network.launcher(number)
        self.folder.mkdir()
        self._options = {"cwd": self.folder, "env": os.environ | {"AERON_DIR": (aeron_dir := fresh_aeron_dir())}}
        stack.callback(shutil.rmtree, aeron_dir, ignore_errors=True)
        network.ip(number, ["address flush dev eth0", f"address add 10.0.0.{number}/24 dev eth0"])
        tcp, *udp = re.findall(r"\b9\d{3}\b", TEXT)
        rules = FIREWALL.format(tcp, ", ".join(udp))
        subprocess.run([*self._launcher, "nft", "-f", "-"], input=rules, text=True, check=True)

    def run(self, line: str) -> str:
        program, *arguments = line.split()
        command = [*self._launcher, *(PROGRAM if program == "seriatim" else [program]), *arguments]
        return subprocess.run(command, stdout=subprocess.PIPE, text=True, check=True, **self._options).stdout

    def start(self, line: str) -> None:
        command = [*self._launcher, *PROGRAM, *line.split()[1:]]
        self._service = self._stack.enter_context(subprocess.Popen(command, **self._options))
        self._stack.callback(self.crash)

    def crash(self) -> None:
        if self._service.poll() is None:
            kill_tree(self._service.pid)


def await_followers(machine: Machine, status: str) -> str:
    """Return the status once it shows two followers."""
    return wait_for(lambda: time.sleep(1) or ((printed := machine.run(status)).count("follower") == 2 and printed))


def set_up(first: Machine, *others: Machine) -> None:
    """Each host takes two commands."""
    (create, first_up), (join, up), (status,) = commands_of("cluster", "Three hosts")
    created, joined, members = outputs_of("cluster", "Three hosts")
    check_excerpt(created, printed := first.run(create))
    first.start(first_up)
    outputs = ""
    for machine, token in zip(others, re.findall(join.replace("TOKEN", r"(\S+)"), printed), strict=True):
        outputs += machine.run(join.replace("TOKEN", token))
        machine.start(up)
    check_excerpt(joined, outputs)
    check_excerpt(members, await_followers(others[0], status))


def replace(lost: Machine, working: Machine, new: Machine) -> None:
    (status, token), (join, up) = commands_of("membership", "Replace a member")
    members, joined = outputs_of("membership", "Replace a member")
    lost.crash()
    check_excerpt(members, printed := working.run(status) + working.run(token))
    check_excerpt(joined, new.run(join.replace("TOKEN", printed.split()[-1])))
    new.start(up)
    await_followers(working, status)


def restore(source: Machine, target: Machine) -> None:
    _, lines, (up,) = commands_of("journal", "On a cluster")
    shutil.rmtree(target.folder / "venue")
    shutil.copytree(source.folder / "my-backup", target.folder / "my-backup")
    for line in lines:
        target.run(line)
    target.start(up)


@pytest.mark.timeout(600)
@in_private_network
def test_three_hosts_behind_firewalls_are_set_up_replaced_and_restored(tmp_path: Path):
    with ExitStack() as stack:
        network = Network(stack, (1, 2, 3, 4))
        first, second, third, fourth = (Machine(stack, network, number, tmp_path) for number in (1, 2, 3, 4))

        def trade_on(*numbers: int) -> None:
            for number in numbers:
                with network.inside(number):
                    trade(8080, key)
                    wait_for(lambda: request(9464, "/ready")[0] == 200)

        set_up(first, second, third)
        key = (first.folder / "venue/api.key").read_text().strip()
        trade_on(1, 2, 3)
        for line in commands_of("journal", "On a cluster")[0]:
            second.run(line)

        replace(third, second, fourth)
        network.ip(1, ["link set eth0 down"])
        first.crash()
        trade_on(2, 4)
        (admit,) = commands_of("cluster", "Admit clients")
        check_excerpt(*outputs_of("cluster", "Admit clients"), "".join(map(fourth.run, admit)))

        second.crash(), fourth.crash()
        restore(second, fourth)
        with network.inside(4):
            wait_for(lambda: request(9464, "/ready")[0] == 200)
        fourth.run("seriatim admin halt --all --resume")
        trade_on(4)
        fourth.run(ROTATE_API_KEY)
        key = (fourth.folder / "new-api.key").read_text().strip()
        trade_on(4)

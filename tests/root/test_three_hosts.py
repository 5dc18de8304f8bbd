"""The guide at the top of docs/operations/cluster.md runs as printed.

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
from operations_manual import GUIDE, SECTIONS

from seriatim.tools.network.namespaces import Network
from seriatim.venue.supervisor.driver import fresh_aeron_dir
from tests.cluster.hosts import kill_tree, request, trade
from tests.command_line import SERIATIM
from tests.private_network import in_private_network
from tests.waiting import wait_for

pytestmark = pytest.mark.system

TEXT = SECTIONS["cluster", "Three hosts"]
SCREEN_LINES = 25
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
        command = [*self._launcher, *PROGRAM, *line.split()[1:]]
        return subprocess.run(command, stdout=subprocess.PIPE, text=True, check=True, **self._options).stdout

    def start(self, line: str) -> None:
        command = [*self._launcher, *PROGRAM, *line.split()[1:]]
        self._service = self._stack.enter_context(subprocess.Popen(command, **self._options))
        self._stack.callback(self.crash)

    def crash(self) -> None:
        if self._service.poll() is None:
            kill_tree(self._service.pid)


@pytest.mark.timeout(400)
@in_private_network
def test_three_hosts_behind_firewalls_trade_after_two_commands_each(tmp_path: Path):
    assert len(TEXT.strip().splitlines()) <= SCREEN_LINES
    (create, first_up), (join, up), (status, add_user) = GUIDE
    with ExitStack() as stack:
        network = Network(stack, (1, 2, 3))
        first, *others = (Machine(stack, network, number, tmp_path) for number in (1, 2, 3))
        tokens = re.findall(join.replace("TOKEN", r"(\S+)"), first.run(create))
        first.start(first_up)
        for machine, token in zip(others, tokens, strict=True):
            machine.run(join.replace("TOKEN", token))
            machine.start(up)
        key = (first.folder / "venue/api.key").read_text().strip()
        for number in (1, 2, 3):
            with network.inside(number):
                trade(8080, key)
                wait_for(lambda: request(9464, "/ready")[0] == 200)
        wait_for(lambda: time.sleep(1) or others[0].run(status).count("follower") == 2)
        network.ip(1, ["link set eth0 down"])
        first.crash()
        for number in (2, 3):
            with network.inside(number):
                trade(8080, key)
        assert "The cluster has the change" in others[1].run(add_user)

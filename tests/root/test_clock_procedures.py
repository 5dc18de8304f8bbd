"""The procedures of docs/operations/clocks.md run as printed, on nodes whose clocks libfaketime puts 30 days ahead.

The clients, gateways and sinks of `seriatim drill years` trade before the jump, during it and after it is undone.
"""

import json
import os
import re
import shutil
import subprocess
import time
import tomllib
from collections.abc import Iterator
from contextlib import contextmanager
from pathlib import Path
from unittest.mock import patch

import pytest
from growing_venue import FILE, HOME, GrowingVenue, Machine, grow, local, start_learners, stop_clients
from manual_hosts import follow
from manual_operator import Operator
from operations_manual import CLOCKS, SECTIONS, instructions, unfollowed

from seriatim import Client
from seriatim.engine import NewOrder, Side, TimeInForce
from seriatim.errors import NodeFailed
from seriatim.journal.storage.bounds import journal_end
from seriatim.tools.drill.years.oracle import History
from seriatim.venue.supervisor.driver import supervised_driver
from seriatim.venue.supervisor.process import SupervisedProcess, start_together
from tests.bus.bus_help import has_logged
from tests.clock_that_steps import needs_libfaketime, shifted
from tests.cluster.hosts import Hosts, request, trade
from tests.command_line import output_of, run_process
from tests.waiting import TIMEOUT_S, wait_for

pytestmark = [pytest.mark.system, needs_libfaketime]

DAY_S = 86_400
ON_A_HOST = instructions(SECTIONS["clocks", "On a cluster"])


@contextmanager
def wrong_clocks(*nodes: SupervisedProcess) -> Iterator[None]:
    """Give nodes a wrong clock, each with a media driver of its own, because Aeron compares their wall clocks."""
    commands = [node.command for node in nodes]
    for number, node in enumerate(nodes):
        words = [word for word in node.command if word != "--external-driver"]
        node.command = [*shifted(words, 30 * DAY_S), "--aeron-dir", os.path.abspath(f"aeron-{number}")]
    yield
    for node, command in zip(nodes, commands, strict=True):
        node.command = command


def order_until_tomorrow(venue: GrowingVenue) -> int:
    """Enter an order that rests until tomorrow, and return its id."""
    expiry_ns = time.time_ns() + DAY_S * 10**9
    with Client(venue.client_config()) as client:
        events = client.call(
            NewOrder(1, 1, Side.BUY, 1, 1, time_in_force=TimeInForce.GOOD_TILL_DATE, expire_time_ns=expiry_ns)
        )
    assert events["time_ns"][0] < expiry_ns
    return int(events["order_id"][0])


def stop_all(operator: Operator, venue: GrowingVenue, *names: str) -> None:
    """Stop the first machine's venue, and these processes on the others."""
    stop_clients(operator)
    venue.stop()
    for machine in venue.others:
        for name in names:
            assert machine.processes[name].terminate(TIMEOUT_S)


def jump(operator: Operator, venue: GrowingVenue) -> tuple[History, int]:
    """Start all nodes once with a wrong clock. Return the history before that, and an order that has expired."""
    nodes = [machine.processes["node"] for machine in (venue, *venue.others)]
    with operator.at_noon():
        order_id = order_until_tomorrow(venue)
        wait_for(lambda: order_id in operator.drill.oracle.catch_up().orders)
        stop_all(operator, venue, "node")
        kept = operator.drill.oracle.catch_up().copy()
        with wrong_clocks(*nodes):
            start_together(nodes)
            wait_for(lambda: order_id not in operator.drill.oracle.catch_up().orders)
            for node in nodes:
                assert has_logged(node, "far ahead of the log")
                node.stop()
        start_together(nodes)
        assert has_logged(nodes[0], "restore --before")
        venue.start()
    return kept, order_id


def cut(operator: Operator, commands: list[str], order_id: int) -> None:
    """Find the jump, restore the journal up to it, and list the discarded commands."""
    info, *changes, dump = (operator.follow(line).replace("member-1/", "") for line in commands)  # the cluster grew
    days = re.findall(r"time jump at seq (\d+): (\S+) \S+ to (\S+)", output_of(*local(info)))
    seq = [seq for seq, before, after in days if before != after][-1]
    for line in changes:
        result = run_process(*local(line.replace("4711", seq)))
        assert result.returncode == 0, result.stderr
    assert re.search(rf"(?i)cancelled.*\b{order_id}\b", output_of(*local(dump.replace("4711", seq))))
    for kind in ("restore", "gap"):
        operator.drill.expect_notice(kind)


def limit_the_jump(operator: Operator, venue: GrowingVenue) -> None:
    (venue_file,) = operator.read("clocks", "Limit the jump")
    limit_s = tomllib.loads(venue_file)["node"]["max-time-jump"]
    with operator.at_noon():
        order_id = order_until_tomorrow(venue)
        stop_all(operator, venue)
        node = SupervisedProcess(["node", "journal", "--max-time-jump", str(limit_s)])
        with wrong_clocks(node), pytest.raises(NodeFailed, match="30 days"), node:
            pass
        venue.start()
    assert order_id in operator.drill.oracle.catch_up().orders


def undo_on_a_single_node(operator: Operator, venue: GrowingVenue, kept: History, order_id: int) -> None:
    *commands, steps = operator.read("clocks", "On a single node")
    operator.follow(steps)
    with operator.drill.replacing_journal(kept):
        cut(operator, commands, order_id)
    venue.start(take_back=True)


def undo_on_a_cluster(operator: Operator, venue: GrowingVenue, kept: History, order_id: int) -> None:
    make, move, *commands, steps = operator.read("separate-processes", "Undo a time jump")
    operator.follow(steps)
    edits = re.findall(r"(\w+-timeout-ms = )(\d+)", FILE.read_text())
    with operator.drill.replacing_journal(kept):
        for folder in (HOME, *(machine.folder for machine in venue.others)):
            for line in (make, move):
                subprocess.run(["bash", "-c", operator.follow(line)], cwd=folder, check=True, timeout=TIMEOUT_S)
        for path in ("ca.key", "journal", "journal-public", *(machine.folder for machine in venue.others)):
            shutil.move(path, "discarded")
        cut(operator, commands, order_id)
        output_of(*local(operator.read("separate-processes", "Grow")[0]))
    for setting, value in edits:
        FILE.write_text(re.sub(rf"{setting}\d+", setting + value, FILE.read_text()))
    venue.run_first_member(Machine(operator, HOME, venue.aeron_dir), take_back=True)
    start_learners(venue, HOME)


@pytest.mark.slow
@pytest.mark.timeout(900)
def test_expired_orders_return_and_every_client_and_sink_continues_when_a_jump_is_undone(tmp_path: Path):
    with Operator(tmp_path) as operator:
        operator.lock_ports()
        aeron_dir = operator.stack.enter_context(supervised_driver())
        operator.stack.enter_context(patch.dict(os.environ, AERON_DIR=aeron_dir))
        venue = operator.stack.enter_context(GrowingVenue(operator, aeron_dir))
        venue.start()
        operator.open(venue)
        for prepare, undo in ((limit_the_jump, undo_on_a_single_node), (grow, undo_on_a_cluster)):
            prepare(operator, venue)
            kept, order_id = jump(operator, venue)
            with operator.at_noon():
                stop_all(operator, venue, "marketdata", "recorder", "node", "driver")
                undo(operator, venue, kept, order_id)
                assert order_until_tomorrow(venue) > order_id
            assert order_id in operator.drill.oracle.catch_up().orders
            assert all(trader.notices.pop("restore") for trader in operator.drill.traders)
    assert unfollowed(operator.followed, CLOCKS, exempt=ON_A_HOST) == []


@pytest.mark.timeout(600)
def test_a_host_discards_the_commands_since_a_start_but_keeps_their_revocations(tmp_path: Path):
    with Hosts(tmp_path) as hosts:
        host = hosts.create()
        trade(host.ports["http"], hosts.api_key)
        host.stop()
        seq = journal_end(host.folder / "journal") + 1
        host.start()
        host.run("admin", "instrument", "define", 2, "ELM", "--tick-size=1", "--lot-size=1")
        host.run("admin", "api-key", "add", "later", tmp_path / "later.key")
        host.run("admin", "api-key", "remove", "admin")
        host.stop()

        make, move, restore, publish, create = ON_A_HOST
        subprocess.run(["bash", "-ec", f"{make}; {move}"], cwd=host.folder, check=True, timeout=TIMEOUT_S)
        follow(host, restore.replace("4711", str(seq)))
        assert run_process(*publish.split()[1:], cwd=host.folder).returncode == 0
        hosts.tokens = json.loads(follow(host, create, *host.port_options(), "--json"))["tokens"]
        host.start()
        port, key = hosts.join().ports["http"], (tmp_path / "later.key").read_text().strip()
        trade(port, key)
        assert request(port, "/orders", hosts.api_key)[0] == 401
        wait_for(lambda: "trade_id" in str(request(port, "/instruments/OAK/trades", key)[1]))
        assert "ELM" not in str(request(port, "/instruments", key)[1])

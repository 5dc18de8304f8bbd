"""Shared helpers for bus tests: instrument and order builders, node counters and journal readers."""

import shutil
import signal
import struct
import subprocess
import tempfile
import time
from collections.abc import Iterator
from contextlib import contextmanager
from pathlib import Path
from typing import Any, NamedTuple

import numpy as np
from click.testing import CliRunner

from seriatim._common.limits import DRIVER_SETTINGS
from seriatim.aeron import CncFile, MediaDriver
from seriatim.client import Client
from seriatim.config import NodeConfig
from seriatim.engine import COMMAND, CommandKind
from seriatim.journal import JournalReader
from seriatim.schemas import Decimal, DefineInstrument, NewOrder, OrdType, Side, TimeInForce
from seriatim.sequencer.node import COUNTER_TYPE_ID
from seriatim.sequencer.recovery.replay import replay
from seriatim.sequencer.replica import Replica, State
from seriatim.tools.main import cli
from seriatim.venue.supervisor.helpers import freeze
from seriatim.venue.supervisor.node import SupervisedNode
from seriatim.venue.supervisor.process import SupervisedProcess
from tests.waiting import TIMEOUT_S

SMALL_SEGMENTS = ("--segment-mib", "2")
NO_IDLE_TICKS = ("--tick-interval", "86400")
NO_IDLE_TICKS_NS = 86_400 * 10**9
"""A node's options, or its `tick_interval_ns`, for a test of exact seqs. Such a node does not expire sessions."""
MID_TICKS = 10_000
COMMAND_HEADER = struct.Struct("<8xQ8xI12x")
"""Unpacks the number and session of a `Command`. The generated decoder is too slow for large journals."""


def has_logged(process: SupervisedProcess, *texts: str) -> bool:
    """Return True if one of the process's recent log lines contains all the texts."""
    return any(all(text in line for text in texts) for line in list(process.log))


def popen(process: SupervisedProcess) -> subprocess.Popen[str]:
    """Return the child process of the latest start."""
    assert process.process is not None
    return process.process


@contextmanager
def suspended(process: SupervisedProcess) -> Iterator[None]:
    """Suspend a process with SIGSTOP."""
    freeze(popen(process))
    try:
        yield
    finally:
        popen(process).send_signal(signal.SIGCONT)


def run_command(*arguments: object) -> str:
    """Run a `seriatim` command in this process, and return its output. It must succeed."""
    result = CliRunner().invoke(cli, list(map(str, arguments)), catch_exceptions=False)
    assert result.exit_code == 0, result.output
    return result.stdout


def small_node(journal: Path, aeron_dir: str | None = None, *options: str, **settings: Any) -> SupervisedNode:
    """Return a node process with small segments, not yet started. Without `aeron_dir` it embeds a media driver."""
    return SupervisedNode(journal, aeron_dir=aeron_dir, options=(*SMALL_SEGMENTS, *options), **settings)


def small_config(journal: Path, aeron_dir: str, **settings: Any) -> NodeConfig:
    """Return the settings of an in-process node with small segments, on a running media driver."""
    return NodeConfig(journal=journal, aeron_dir=aeron_dir, own_driver=False, segment_bytes=2 << 20, **settings)


@contextmanager
def external_driver(**settings: Any) -> Iterator[str]:
    """Run an in-process media driver that outlives nodes, and yield its directory.

    Its client liveness timeout is 3.5 s instead of 5 s.
    """
    directory = tempfile.mkdtemp(prefix="seriatim-test-", dir="/dev/shm" if Path("/dev/shm").is_dir() else None)
    fast_timeouts = {**DRIVER_SETTINGS, "client_liveness_timeout_ns": 3_500_000_000}
    try:
        with MediaDriver(f"{directory}/driver", idle="backoff", **{**fast_timeouts, **settings}):
            yield f"{directory}/driver"
    finally:
        shutil.rmtree(directory, ignore_errors=True)


def instrument(number: int = 1, symbol: str | None = None) -> DefineInstrument:
    """Build a `DefineInstrument` command."""
    return DefineInstrument(
        instrument=number,
        symbol=symbol or ("OAK" if number == 1 else f"OAK{number}"),
        tick_size=Decimal(mantissa=1, exponent=-2),
        lot_size=Decimal(mantissa=1, exponent=0),
    )


def order(cl_ord_id: int, side: Side = Side.BUY, price: int = MID_TICKS, quantity: int = 10, **fields: Any) -> NewOrder:
    """Build a limit order for instrument 1."""
    defaults: dict[str, Any] = {
        "instrument": 1,
        "account": 0,
        "ord_type": OrdType.LIMIT,
        "time_in_force": TimeInForce.GOOD_TILL_CANCEL,
    }
    return NewOrder(cl_ord_id=cl_ord_id, side=side, price=price, order_qty=quantity, **{**defaults, **fields})


def flow(seed: int, count: int, first_id: int = 1, instruments: int = 1) -> np.ndarray:
    """Generate a COMMAND array that trades: limit orders around a mid price, and 20% cancels of earlier orders."""
    rng = np.random.default_rng(seed)
    commands = np.zeros(count, COMMAND)
    side = rng.integers(Side.BUY, Side.SELL, count, endpoint=True)
    offset = rng.integers(-3, 12, count)
    commands["kind"] = CommandKind.NEW_ORDER
    commands["cl_ord_id"] = np.arange(first_id, first_id + count)
    commands["instrument"] = rng.integers(1, instruments, count, endpoint=True)
    commands["side"] = side
    commands["price"] = MID_TICKS + np.where(side == Side.BUY, -offset, offset)
    commands["quantity"] = rng.integers(1, 100, count, endpoint=True)
    commands["ord_type"] = OrdType.LIMIT
    commands["time_in_force"] = TimeInForce.GOOD_TILL_CANCEL
    cancels = np.flatnonzero(rng.random(count) < 0.2)
    commands["kind"][cancels] = CommandKind.CANCEL_ORDER
    commands["orig_cl_ord_id"][cancels] = np.maximum(commands["cl_ord_id"][cancels] - 5, 1)
    return commands


def send_all(client: Client, commands: np.ndarray) -> np.ndarray:
    """Send all commands, wait for every response, and return the events received."""
    last = client.next_number + len(commands) - 1
    sent, batches, answered, deadline_s = 0, [], -1, 0.0
    while client.answered < last:
        taken = client.send(commands[sent : sent + 4_096])
        sent += taken
        if not taken:
            client.wait(0.001)
        batches.append(client.poll())
        if client.answered > answered:
            answered, deadline_s = client.answered, time.monotonic() + TIMEOUT_S
        assert time.monotonic() < deadline_s, f"command {client.answered + 1} of {last} has no response"
    return np.concatenate(batches)


def counters(aeron_dir: str, type_id: int = COUNTER_TYPE_ID) -> dict[str, int]:
    """Return a node's counters by label. A killed node's counters linger, so the newest counter of a label wins."""
    with CncFile(aeron_dir) as file:
        node_counters = file.counters.find(type_id)
    return {
        counter.label: counter.value for counter in sorted(node_counters, key=lambda counter: counter.registration_id)
    }


def replayed(journal: Path) -> State:
    """Return the replica state after replaying the journal without a snapshot."""
    with Replica() as replica, JournalReader(journal) as reader:
        replay((block.data for block in reader), replica)
        return replica.state


class StampedCommand(NamedTuple):
    """A session's command as stored in the journal."""

    seq: int
    session: int
    number: int
    body: bytes


def stamped(journal: Path) -> list[StampedCommand]:
    """Return the session commands in a journal, in log order."""
    commands = []
    with JournalReader(journal) as reader:
        for block in reader:
            for frame in block.frames():
                number, session = COMMAND_HEADER.unpack_from(frame.body)
                if session:
                    commands.append(
                        StampedCommand(frame.seq, session, number, bytes(frame.body[COMMAND_HEADER.size :]))
                    )
    return commands


def opened_epochs(journal: Path) -> list[int]:
    """Return the epochs in a journal, in log order."""
    with JournalReader(journal) as reader:
        frames = [frame for block in reader for frame in block.frames()]
    return list(dict.fromkeys(frame.epoch for frame in frames))


def numbers_by_session(commands: list[StampedCommand]) -> dict[int, list[int]]:
    """Return each session's command numbers, in log order."""
    numbers: dict[int, list[int]] = {}
    for command in commands:
        numbers.setdefault(command.session, []).append(command.number)
    return numbers

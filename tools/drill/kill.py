"""`seriatim drill kill`: kills a node repeatedly under load, then checks its clients' events against the journal.

Driver, clients, node and recorder are child processes. The recorder takes snapshots continuously, the node restarts
from them, and it keeps truncating its journal into an archive. Half of the clients use IPC and half lossy UDP. Most
kills come under full load, some while the node is starting or the clients are reconnecting.
"""

import os
import random
import signal
import subprocess
import sys
import time
from collections.abc import Callable, Sequence
from contextlib import ExitStack
from dataclasses import dataclass, field
from pathlib import Path
from socket import AF_INET, SOCK_DGRAM, socket
from typing import Any

import numpy as np

from seriatim.client import Client, administer
from seriatim.config import IPC
from seriatim.errors import NodeFailed
from seriatim.journal.format.layout import scan
from seriatim.journal.maintenance.backup import backup
from seriatim.journal.storage.bounds import journal_start
from seriatim.schemas import Decimal, DefineInstrument
from seriatim.tools.drill.coverage import filled_segments, packed_blocks
from seriatim.tools.drill.event_record import RECEIVED_EVENT, REPEATED_FLAG, read_received
from seriatim.tools.drill.journal_checker import JournalHistory, check_events, read_history
from seriatim.tools.drill.settings import DrillTraderSettings
from seriatim.tools.journal.state import journal_state
from seriatim.tools.supervisor.driver import supervised_driver
from seriatim.tools.supervisor.node import UDP_INGRESS, SupervisedNode
from seriatim.tools.supervisor.services import RecorderProcess, await_truncated

EARLY_KILLS = 0.2
"""Fraction of kills that do not wait until every client has had a response again."""
EARLY_S_MAX = 2.5
UNDER_LOAD_S_MAX = 0.3
RESPONSE_TIMEOUT_S = 60.0
FINISH_TIMEOUT_S = 120.0
POLL_S = 0.005
SEGMENT_MIB = 2


@dataclass(frozen=True, slots=True)
class KillDrillOptions:
    """Parameters of the drill."""

    times: int
    seed: int
    clients: int = 4
    rate: int = 1_000
    """Commands per second per client."""
    loss: float = 0.02
    """Fraction of incoming UDP packets that are dropped."""
    liveness_s: float = 2.0
    """Time until the driver detects a dead node."""


@dataclass(slots=True)
class KillRun:
    """The processes and records of a running drill."""

    venue: SupervisedNode
    records: list[Path]
    traders: list["subprocess.Popen[bytes]"]
    kills: list[tuple[int, int]] = field(default_factory=list)
    """Wall-clock and monotonic time of each kill, in ns."""


def kill_drill(
    options: KillDrillOptions, folder: Path, on_progress: Callable[[int], None] = lambda _: None
) -> dict[str, Any]:
    """Run the drill in the empty directory `folder` and check the result. Raises NodeFailed if it cannot continue."""
    ipc_and_udp = (IPC, UDP_INGRESS.format(port=_free_port()))
    with ExitStack() as stack:
        driver = supervised_driver(liveness_s=options.liveness_s, loss=options.loss, seed=options.seed)
        aeron_dir = stack.enter_context(driver)
        flags = ("--ingress", ipc_and_udp[1], "--segment-mib", str(SEGMENT_MIB))
        archive = folder / "archive"
        flags += ("--keep", "0", "--archive", str(archive))
        venue = stack.enter_context(SupervisedNode(folder / "journal", aeron_dir=aeron_dir, options=flags))
        _define_instrument(venue)
        recorder = stack.enter_context(RecorderProcess(venue.journal, folder / "log"))
        run = KillRun(venue, *_start_traders(stack, options, folder, venue, ipc_and_udp))
        _await_responses(run, time.monotonic_ns())
        _await_second_segment(run)
        _kill_repeatedly(run, options, on_progress)
        await_truncated(venue.journal, recorder)
        _finish(run.traders)
        state = venue.stop()
    backup(venue.journal, archive)  # completes the archive, which has the truncated segments
    received = [read_received(record) for record in run.records]
    return _check_run(options, run, state, np.concatenate(received), archive)


def _define_instrument(venue: SupervisedNode) -> None:
    with Client(venue.client_config(timeout_s=30.0)) as client:
        one = Decimal(mantissa=1, exponent=0)
        administer(client, DefineInstrument(instrument=1, symbol="OAK", tick_size=one, lot_size=one))


def _start_traders(
    stack: ExitStack, options: KillDrillOptions, folder: Path, venue: SupervisedNode, channels: Sequence[str]
) -> tuple[list[Path], list["subprocess.Popen[bytes]"]]:
    records, traders = [], []
    for index in range(options.clients):
        record = folder / f"events-{index}"
        record.touch()
        ingress = channels[index % len(channels)]
        settings = DrillTraderSettings(
            venue.aeron_dir,
            ingress,
            str(venue.key_file),
            str(record),
            options.seed + index,
            options.rate,
            parent_pid=os.getpid(),
        )
        command = [sys.executable, "-m", "seriatim.tools.drill.trader", settings.as_json()]
        trader = subprocess.Popen(command, start_new_session=True)
        stack.callback(_kill, trader)
        records.append(record)
        traders.append(trader)
    return records, traders


def _kill(process: "subprocess.Popen[bytes]") -> None:
    process.kill()
    process.wait()


def _kill_repeatedly(run: KillRun, options: KillDrillOptions, on_progress: Callable[[int], None]) -> None:
    rng = random.Random(options.seed)
    for number in range(options.times):
        if rng.random() < EARLY_KILLS:
            time.sleep(rng.uniform(0, EARLY_S_MAX))
        else:
            _await_responses(run, time.monotonic_ns())
            time.sleep(rng.uniform(0, UNDER_LOAD_S_MAX))
        run.kills.append((time.time_ns(), time.monotonic_ns()))
        run.venue.kill()
        run.venue.start()
        on_progress(number + 1)


def _await_responses(run: KillRun, since_ns: int) -> None:
    """Wait until every client has received an event after `since_ns`."""
    deadline = time.monotonic() + RESPONSE_TIMEOUT_S
    waiting = list(zip(run.records, run.traders, strict=True))
    while waiting := [(record, trader) for record, trader in waiting if _last_event_ns(record) <= since_ns]:
        for record, trader in waiting:
            if trader.poll() is not None:
                raise NodeFailed(f"the client of {record.name} exited with code {trader.returncode}")
        if time.monotonic() > deadline:
            raise NodeFailed(
                f"{waiting[0][0].name}: no response within {RESPONSE_TIMEOUT_S} s; {run.venue.last_log_line()}"
            )
        time.sleep(POLL_S)


def _await_second_segment(run: KillRun) -> None:
    """Let the first node fill a segment, because later ones may all be killed too early for that."""
    deadline = time.monotonic() + RESPONSE_TIMEOUT_S
    while scan(run.venue.journal).segments == [1] and time.monotonic() < deadline:
        _await_responses(run, time.monotonic_ns())


def _last_event_ns(record: Path) -> int:
    """Time of the last recorded event; 0 if there is none."""
    rows = record.stat().st_size // RECEIVED_EVENT.itemsize
    return (
        int(np.fromfile(record, RECEIVED_EVENT, 1, offset=(rows - 1) * RECEIVED_EVENT.itemsize)["time_ns"][0])
        if rows
        else 0
    )


def _finish(traders: "list[subprocess.Popen[bytes]]") -> None:
    for trader in traders:
        trader.send_signal(signal.SIGTERM)
    for trader in traders:
        if trader.wait(FINISH_TIMEOUT_S):
            raise NodeFailed(f"a client exited with code {trader.returncode}: its last commands were not acknowledged")


def _check_run(
    options: KillDrillOptions, run: KillRun, state: dict[str, Any], received: np.ndarray, archive: Path
) -> dict[str, Any]:
    history = read_history(archive)
    verdict = check_events(history, received)
    replayed = journal_state(run.venue.journal)
    hashes_agree = all(replayed[name] == state[name] for name in ("outcome_hash", "state_hash"))
    hashes_agree = hashes_agree and int(state["outcome_hash"], 16) == history.outcome_hash
    recoveries_ms = recovery_ms(history, received, run.kills)
    return {
        "kills": len(run.kills),
        "acknowledged": verdict.acknowledged,
        "lost": verdict.lost,
        "differing": verdict.differing,
        "repeated": verdict.repeated,
        "hashes_agree": hashes_agree,
        "recovery_ms": {
            "p50": round(float(np.percentile(recoveries_ms, 50))) if recoveries_ms else None,
            "p99": round(float(np.percentile(recoveries_ms, 99))) if recoveries_ms else None,
        },
        "recoveries": len(recoveries_ms),
        "answered_again": verdict.answered_again,
        "filled_segments": filled_segments(archive),
        "packed_blocks": packed_blocks(archive),
        "truncated_seqs": journal_start(run.venue.journal) - 1,
        "clients": options.clients,
        "udp_loss": options.loss,
        "seed": options.seed,
        "passed": hashes_agree and not (verdict.lost or verdict.differing or verdict.repeated),
    }


def recovery_ms(history: JournalHistory, received: np.ndarray, kills: list[tuple[int, int]]) -> list[float]:
    """Milliseconds from each kill to the next node's first response. Kills too close to the next one give no value.

    Events that a client reads late from the dead node are recognised by a seq before the new node's epoch.
    """
    received = np.sort(received, order="time_ns")
    durations_ms = []
    ends = [monotonic_ns for _, monotonic_ns in kills[1:]] + [int(received["time_ns"][-1]) + 1]
    for (wall_ns, monotonic_ns), end_ns in zip(kills, ends, strict=True):
        epoch_seqs = [seq for time_ns, seq in history.epochs if time_ns >= wall_ns]
        if not epoch_seqs:
            continue
        span = received[(received["time_ns"] > monotonic_ns) & (received["time_ns"] < end_ns)]
        fresh = span[(span["seq"] >= epoch_seqs[0]) | (span["flags"] & REPEATED_FLAG > 0)]
        if len(fresh):
            durations_ms.append((int(fresh["time_ns"][0]) - monotonic_ns) / 1e6)
    return durations_ms


def _free_port() -> int:
    with socket(AF_INET, SOCK_DGRAM) as probe:
        probe.bind(("127.0.0.1", 0))
        return probe.getsockname()[1]

"""`seriatim drill kill`: kills a node repeatedly under load, then checks its clients' events against the journal.

Driver, clients, node and recorder are child processes. The recorder takes snapshots continuously, the node restarts
from them, and it keeps truncating its journal into an archive. Half of the clients use IPC and half lossy UDP. Most
kills come under full load, some while the node is starting or the clients are reconnecting.
"""

import random
import time
from collections.abc import Callable, Sequence
from contextlib import ExitStack
from dataclasses import dataclass, field
from pathlib import Path
from typing import Any

import click
import numpy as np

from seriatim.config import IPC
from seriatim.journal.format.layout import scan
from seriatim.journal.maintenance.backup import backup
from seriatim.journal.storage.bounds import journal_start
from seriatim.tools.commands.journal.state import journal_state
from seriatim.tools.drill.coverage import await_truncated, filled_segments, packed_blocks
from seriatim.tools.drill.event_record import REPEATED_FLAG
from seriatim.tools.drill.journal_checker import JournalHistory, check_events, read_history
from seriatim.tools.drill.options import drill, drill_folder
from seriatim.tools.drill.traders import RESPONSE_TIMEOUT_S, Traders
from seriatim.tools.options.param_types import Integer, Number
from seriatim.tools.options.shared import option
from seriatim.tools.output import progress
from seriatim.tools.synthetic import definition
from seriatim.venue.supervisor.helpers import free_port
from seriatim.venue.supervisor.node import UDP_INGRESS, SupervisedNode
from seriatim.venue.supervisor.services import SMALL_LOG
from seriatim.venue.supervisor.venue import SupervisedVenue

EARLY_KILL_SHARE = 0.2
"""Fraction of kills that do not wait until every client has had a response again."""
EARLY_S_MAX = 2.5
UNDER_LOAD_S_MAX = 0.3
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
    traders: Traders
    kills: list[tuple[int, int]] = field(default_factory=list)
    """Wall-clock and monotonic time of each kill, in ns."""


def kill_drill(
    options: KillDrillOptions, folder: Path, on_progress: Callable[[int], None] = lambda _: None
) -> dict[str, Any]:
    """Run the drill in the empty directory `folder` and check the result. Raises NodeFailed if it cannot continue."""
    ipc_and_udp = (IPC, UDP_INGRESS.format(port=free_port()))
    with ExitStack() as stack:
        venue, archive = stack.enter_context(SupervisedVenue(folder)), folder / "archive"
        venue.add_driver(liveness_s=options.liveness_s, loss=options.loss, seed=options.seed)
        retention = "--keep", "0", "--archive", str(archive)
        node = venue.add_node("--ingress", ipc_and_udp[1], "--segment-mib", str(SEGMENT_MIB), *retention)
        [recorder] = venue.add_recorders(*SMALL_LOG, "--key-file", str(node.key_file), marketdata=SMALL_LOG)
        venue.start()
        venue.administer(definition(1, "OAK"))
        run = KillRun(node, Traders(stack, folder, node.last_log_line))
        _start_traders(run.traders, options, node, ipc_and_udp)
        run.traders.await_responses()
        _await_second_segment(run)
        _kill_repeatedly(run, options, on_progress)
        await_truncated(venue.journal, recorder)
        received = np.concatenate([record.responses for record in run.traders.finish()])
        recorder.stop()  # raises if it has failed, or found that the node diverged
        state = node.stop()
    backup(venue.journal, archive)  # completes the archive, which has the truncated segments
    return _check_run(options, run, state, received, archive)


def _start_traders(traders: Traders, options: KillDrillOptions, venue: SupervisedNode, channels: Sequence[str]) -> None:
    for index in range(options.clients):
        ingress = channels[index % len(channels)]
        connection = {"aeron_dir": venue.aeron_dir, "ingress": ingress, "key_file": str(venue.key_file)}
        traders.add(seed=options.seed + index, rate=options.rate, sends_noise=ingress == IPC, connection=connection)


def _kill_repeatedly(run: KillRun, options: KillDrillOptions, on_progress: Callable[[int], None]) -> None:
    rng = random.Random(options.seed)
    for number in range(options.times):
        if rng.random() < EARLY_KILL_SHARE:
            time.sleep(rng.uniform(0, EARLY_S_MAX))
        else:
            run.traders.await_responses()
            time.sleep(rng.uniform(0, UNDER_LOAD_S_MAX))
        run.kills.append((time.time_ns(), time.monotonic_ns()))
        run.venue.kill()
        run.venue.start()
        on_progress(number + 1)


def _await_second_segment(run: KillRun) -> None:
    """Wait for a segment rollover before the first kill, because later runs may all be too short to fill one."""
    deadline = time.monotonic() + RESPONSE_TIMEOUT_S
    while scan(run.venue.journal).segments == [1] and time.monotonic() < deadline:
        run.traders.await_responses()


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

    Events that a client reads late from the dead node are recognised by a seq before the new node's epoch. The response
    to a resent command (`REPEATED_FLAG`) has such a seq too, but comes from the new node, so it counts.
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


@click.command("kill", short_help="Kill a node repeatedly under load.")
@option("--times", type=Integer(1), default=20, help="Number of kills.")
@option("--clients", type=Integer(1, 64), default=4, help="Clients: half IPC, half UDP.")
@option("--rate", type=Integer(100, 100_000), default=1_000, help="Commands per second per client.")
@option("--loss", type=Number(0, 0.5), default=0.02, help="Fraction of UDP packets that Aeron's loss generator drops.")
@drill
def command(*, times: int, clients: int, rate: int, loss: float, seed: int) -> dict[str, Any]:
    """Kill and restart a node at random moments under load.

    Client processes reconnect and resend unacknowledged commands. Each kill takes about four seconds, two of which the
    media driver needs to detect it.

    Afterwards, every acknowledged command must be in the journal exactly once, with the same seq and order ID, and a
    replay must reproduce the node's hashes. `recovery_ms` is the time from a kill to the next response. The page cache
    survives SIGKILL, so use `seriatim drill power` to test durability.

    \b
    Examples:
      seriatim drill kill --times 100 --json
      seriatim drill kill --times 5 --loss 0.1 --seed 7
    """
    options = KillDrillOptions(times, seed, clients, rate, loss)
    with drill_folder() as folder, progress("killing", times) as advance:
        return kill_drill(options, folder, advance)

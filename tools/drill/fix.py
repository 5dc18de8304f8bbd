"""`seriatim drill fix`: clients trade through a FIX gateway while it, the node and the recorder are killed.

Driver, node, recorder and gateway are child processes; the clients are threads. At the end the gateway is restarted
once more and asked to resend every message.
"""

import random
import time
from collections.abc import Callable, Sequence
from dataclasses import dataclass
from pathlib import Path
from typing import Any

import click
import numpy as np

from seriatim.engine import EVENT
from seriatim.errors import NoAnswer, NodeFailed
from seriatim.journal.storage.bounds import journal_end
from seriatim.recorder.event_log import EventLog
from seriatim.tools.drill.fix_checker import SessionMessage, SessionRecord, as_dict, check_sessions, fields_of
from seriatim.tools.drill.fix_session import RecordingSession
from seriatim.tools.drill.options import drill, drill_folder
from seriatim.tools.options.param_types import Integer
from seriatim.tools.options.shared import option
from seriatim.tools.output import progress
from seriatim.tools.synthetic import definition
from seriatim.tools.traders.base import SYMBOL
from seriatim.venue.supervisor.node import SupervisedNode
from seriatim.venue.supervisor.process import SupervisedProcess
from seriatim.venue.supervisor.services import SMALL_LOG, GatewayProcess
from seriatim.venue.supervisor.venue import Stage, SupervisedVenue

GATEWAY, NODE, RECORDER = "gateway", "node", "recorder"
VICTIMS = (GATEWAY,), (NODE,), (RECORDER,), (NODE, GATEWAY), (RECORDER, GATEWAY)
"""The processes killed together, in rotation."""
EARLY_KILL_SHARE = 0.2
"""Fraction of kills that do not wait until every client has had a response again."""
EARLY_S_MAX = 2.5
UNDER_LOAD_S_MAX = 0.5
RESEND_SHARE = 0.5
"""Fraction of kills that follow right after a client requests a full resend."""
RESEND_S_MAX = 0.1
RESPONSE_TIMEOUT_S, FINISH_TIMEOUT_S, RESEND_TIMEOUT_S, LOG_TIMEOUT_S = 60.0, 60.0, 120.0, 60.0
POLL_S = 0.01
READ_BATCH_BYTES = 1 << 20


@dataclass(frozen=True, slots=True)
class FixDrillOptions:
    """Parameters of the drill."""

    times: int
    seed: int
    clients: int = 4
    seconds: float = float("inf")
    """No process is killed after this many seconds."""
    rate: int = 100
    """Requests per second per client."""
    liveness_s: float = 2.0
    """Time until the driver detects a dead process."""


@dataclass(slots=True)
class FixRun:
    """The processes and clients of a running drill."""

    node: SupervisedNode
    gateway: GatewayProcess
    recorder: SupervisedProcess
    traders: Sequence[RecordingSession]

    def kill(self, victims: Sequence[str]) -> None:
        """Kill all victims at once, then restart them."""
        processes = [{NODE: self.node, GATEWAY: self.gateway, RECORDER: self.recorder}[victim] for victim in victims]
        for process in processes:
            process.kill()
        for process in processes:
            process.start()


def fix_drill(
    options: FixDrillOptions, folder: Path, on_progress: Callable[[int], None] = lambda _: None
) -> dict[str, Any]:
    """Run the drill in the empty directory `folder` and check the result. Raises NodeFailed if it cannot continue."""
    records, counts = trade(options, folder, on_progress)
    return {**counts, "clients": options.clients, "seed": options.seed, **as_dict(check_sessions(records))}


def trade(
    options: FixDrillOptions, folder: Path, on_progress: Callable[[int], None] = lambda _: None
) -> tuple[list[SessionRecord], dict[str, int]]:
    """Trade through the kills. Returns each client's session record, and the kill and logon counts."""
    with SupervisedVenue(folder) as venue:
        venue.add_driver(liveness_s=options.liveness_s)
        node, [recorder] = venue.add_node("--segment-mib", "16"), venue.add_recorders(*SMALL_LOG)
        gateway, log = venue.add_gateway("fix"), venue.log
        venue.start(Stage.NODES)
        venue.administer(definition(1, SYMBOL, tick_exponent=-2))
        venue.start()
        traders = [
            RecordingSession(index, gateway.port, options.seed + index, options.rate)
            for index in range(options.clients)
        ]
        for trader in traders:
            trader.start()
        run = FixRun(node, gateway, recorder, traders)
        kills = _kill_repeatedly(run, options, on_progress)
        for trader in traders:
            trader.finish(FINISH_TIMEOUT_S)
        for trader in traders:
            trader.join()
        run.kill([GATEWAY])
        resent = [trader.request_full_resend(RESEND_TIMEOUT_S) for trader in traders]
        node.stop()
        _await_log(node.journal, log)
    records = [
        SessionRecord(trader.name, trader.requests, trader.received, messages, _session_events(log, messages))
        for trader, messages in zip(traders, resent, strict=True)
    ]
    return records, {"kills": kills, "logons": sum(trader.logons for trader in traders)}


def _kill_repeatedly(run: FixRun, options: FixDrillOptions, on_progress: Callable[[int], None]) -> int:
    """Run the kills and return their number."""
    rng, start_s = random.Random(options.seed), time.monotonic()
    _await_outcomes(run, start_s)
    for number in range(options.times):
        if rng.random() < EARLY_KILL_SHARE:
            time.sleep(rng.uniform(0, EARLY_S_MAX))
        else:
            _await_outcomes(run, time.monotonic())
            time.sleep(rng.uniform(0, UNDER_LOAD_S_MAX))
        if time.monotonic() - start_s > options.seconds:
            return number
        if rng.random() < RESEND_SHARE:
            rng.choice(run.traders).wants_resend = True
            time.sleep(rng.uniform(0, RESEND_S_MAX))
        run.kill(VICTIMS[number % len(VICTIMS)])
        on_progress(number + 1)
    return options.times


def _await_outcomes(run: FixRun, since: float) -> None:
    """Wait until every client has received an outcome after `since`."""
    deadline = time.monotonic() + RESPONSE_TIMEOUT_S
    while waiting := [trader for trader in run.traders if trader.outcome_at <= since]:
        if not all(trader.is_alive() for trader in waiting) or time.monotonic() > deadline:
            last_line = run.gateway.log[-1] if run.gateway.log else "empty"
            raise NodeFailed(
                f"{waiting[0].name} received no outcome within {RESPONSE_TIMEOUT_S} s; gateway log: {last_line}"
            )
        time.sleep(POLL_S)


def _await_log(journal: Path, log: Path) -> None:
    """Wait until the recorder has caught up with the journal."""
    deadline, end = time.monotonic() + LOG_TIMEOUT_S, journal_end(journal)
    with EventLog(log) as events:
        while events.next_seq <= end:
            if time.monotonic() > deadline:
                raise NoAnswer(f"the recorder is at {events.next_seq}, and the journal ends with {end}")
            time.sleep(POLL_S)


def _session_events(log: Path, messages: Sequence[SessionMessage]) -> np.ndarray:
    """All events of the session that received these messages, identified by the log position in an ExecID (17)."""
    exec_ids = (fields_of(message.content).get("17", "") for message in messages)
    seq, index = next(map(int, exec_id[1:].split("-")) for exec_id in exec_ids if exec_id.startswith("E"))
    rows, next_event = [np.zeros(0, EVENT)], 1
    with EventLog(log) as events:
        seq_events = np.concatenate([batch.rows for batch in events.range(seq, seq)])
        session = int(seq_events[seq_events["index"] == index]["session"][0])
        while page := events.session_events(session, next_event, READ_BATCH_BYTES):
            rows.append(page.rows[next_event - page.first_event :])
            next_event = page.next_event
    return np.concatenate(rows)


@click.command("fix", short_help="Kill gateway, node and recorder under FIX load.")
@option("--times", type=Integer(1), default=20, help="Number of kills.")
@option("--seconds", type=Integer(1), help="Stop killing this many seconds after the first orders.")
@option("--clients", type=Integer(1, 64), default=4, help="Number of FIX clients.")
@drill
def command(*, times: int, seconds: int | None, clients: int, seed: int) -> dict[str, Any]:
    """Kill the FIX gateway, the node and the recorder while FIX clients trade.

    They are killed singly and in pairs, also during resends. The clients log on again with their sequence numbers,
    request what they missed, and resend what did not arrive.

    At the end a new gateway resends every message. The original messages, the resent ones and the recorder's event log
    must agree: each request has one outcome, each report has one sequence number and never changes, and quantities and
    average prices match the fills.

    \b
    Examples:
      seriatim drill fix
      seriatim drill fix --times 1000 --seconds 600 --clients 8 --json
    """
    options = FixDrillOptions(times, seed, clients, float("inf") if seconds is None else seconds)
    with drill_folder() as folder, progress("killing", times) as advance:
        return fix_drill(options, folder, advance)

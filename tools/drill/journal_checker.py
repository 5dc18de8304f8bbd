"""Checks clients' events against the journal: each acknowledged command must be in it once, with the same outcome."""

from collections import Counter
from dataclasses import dataclass, field
from pathlib import Path

import numpy as np

from seriatim.journal import Block, JournalReader
from seriatim.recorder.replica import RecordingReplica
from seriatim.schemas import Command, OpenEpoch, Outcome
from seriatim.tools.drill.event_record import LAST_FLAG

_OPEN_EPOCH = OpenEpoch.TEMPLATE_ID.to_bytes(2, "little")
_COMPARED_COLUMNS = ["session", "number", "seq", "order_id", "kind"]


@dataclass(frozen=True, slots=True)
class LoggedCommand:
    """A command according to the journal: its seq, and the order ID (0 for none) and kind of its first event."""

    seq: int
    order_id: int
    kind: int


@dataclass(slots=True)
class JournalHistory:
    """The result of replaying a journal."""

    commands: dict[tuple[int, int], LoggedCommand] = field(default_factory=dict)
    """Each command, by session and command number."""
    repeated: int = 0
    """Number of commands that are in the journal more than once."""
    epochs: list[tuple[int, int]] = field(default_factory=list)
    """Timestamp (ns since 1970) and seq of each node start."""
    terms: list[int] = field(default_factory=list)
    """The Raft term of each of the `epochs`."""
    outcome_hash: int = 0
    time_ns: int = 0
    """The log time at the end."""


@dataclass(slots=True)
class JournalCheckResult:
    """Result of the check. `lost`, `differing` and `repeated` must be 0."""

    acknowledged: int = 0
    lost: int = 0
    """Acknowledged commands that are not in the journal."""
    differing: int = 0
    """Commands acknowledged with a seq or order ID that differs from the journal's."""
    repeated: int = 0
    """Commands that are in the journal twice, or whose events were delivered twice."""
    answered_again: int = 0
    """Outcome messages for resent commands."""


def read_history(journal: Path) -> JournalHistory:
    """Replay a journal in a new replica."""
    history = JournalHistory()
    with JournalReader(journal) as reader, RecordingReplica() as replica:
        for block in reader:
            _record_epochs(history, block)
            _record_first_events(history, replica.record(block.data).events.rows)
        history.outcome_hash, history.time_ns = replica.state.outcome_hash, replica.state.time_ns
    return history


def _record_epochs(history: JournalHistory, block: Block) -> None:
    for frame in block.frames():
        data = bytes(frame.body)
        header = Command.wrap(data)
        if not header.session and data[header.encoded_length + 2 :][:2] == _OPEN_EPOCH:
            history.epochs.append((frame.time_ns, frame.seq))
            history.terms.append(block.term)


def _record_first_events(history: JournalHistory, rows: np.ndarray) -> None:
    """Record the first event of each response. Events caused by ticks or other sessions have no command number."""
    own = rows[rows["number"] > 0]
    _, first_events = np.unique(own["seq"], return_index=True)
    for session, number, seq, order_id, kind in own[_COMPARED_COLUMNS][first_events].tolist():
        history.repeated += (session, number) in history.commands
        history.commands[session, number] = LoggedCommand(seq, order_id, kind)


def check_events(history: JournalHistory, received: np.ndarray) -> JournalCheckResult:
    """Compare the events that clients received with the journal."""
    verdict = JournalCheckResult(repeated=history.repeated)
    acks = received[received["flags"] & LAST_FLAG == 1]
    verdict.acknowledged = len({(row["session"], row["number"]) for row in acks[["session", "number"]]})
    first_events = received[received["index"] == 0]
    for session, number, seq, order_id, kind in first_events[_COMPARED_COLUMNS].tolist():
        logged_command = history.commands.get((session, number))
        if logged_command is None:
            verdict.lost += 1
        elif (logged_command.seq, logged_command.order_id) != (seq, order_id) or kind not in (
            logged_command.kind,
            Outcome.TEMPLATE_ID,
        ):
            verdict.differing += 1
    full_responses = acks[acks["kind"] != Outcome.TEMPLATE_ID]
    verdict.answered_again = len(acks) - len(full_responses)
    response_counts = Counter(map(tuple, full_responses[["session", "number"]].tolist()))
    verdict.repeated += sum(times - 1 for times in response_counts.values())
    return verdict

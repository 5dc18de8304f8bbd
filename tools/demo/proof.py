"""The checks that end the demo."""

from collections.abc import Mapping
from pathlib import Path
from typing import Any

import numpy as np

from seriatim.journal import JournalReader
from seriatim.journal.format.layout import scan, segment_path
from seriatim.journal.storage.meta_pages import used_bytes
from seriatim.recorder.replica import RecordingReplica
from seriatim.sequencer.recovery.replay import remaining_blocks, replay
from seriatim.sequencer.replica import Replica
from seriatim.tools.commands.journal.replicas import compare_replicas


def journal_bytes(journal: Path) -> int:
    """Bytes of the journal that are in use. The files are larger because they are preallocated."""
    return sum(used_bytes(segment_path(journal, first)) for first, _ in scan(journal).ranges())


def verify_replay(journal: Path, state: Mapping[str, Any]) -> dict[str, Any]:
    """Replay the journal from its start and compare the result with the node's final state."""
    with Replica() as replica, JournalReader(journal) as reader:
        replayed = replay(remaining_blocks(reader), replica)
        replayed_state = replica.state.as_dict()
    names = ("seq", "outcome_hash", "state_hash")
    return {
        **{name: replayed_state[name] for name in names},
        "messages_per_second": round(replayed.messages_per_second),
        "same": all(replayed_state[name] == state[name] for name in names),
    }


def verify_cluster(
    journals: Mapping[int, Path], final_states: Mapping[int, Mapping[str, Any]], acknowledged: Mapping[int, int]
) -> dict[str, Any]:
    """Compare the members, and look for each acknowledged command in the shortest journal. `acknowledged` has each
    session's last acknowledged command number.
    """
    replicas = compare_replicas(journals, final_states)
    executions = count_executions(journals[replicas.shortest], acknowledged)
    return {
        "lost": sum(int(np.count_nonzero(counts == 0)) for counts in executions),
        "repeated": sum(int(np.count_nonzero(counts > 1)) for counts in executions),
        "compared_seq": replicas.seq,
        "state_hashes": {str(member_id): state_hash for member_id, state_hash in replicas.state_hashes.items()},
        "hashes_agree": replicas.agree,
    }


def count_executions(journal: Path, acknowledged: Mapping[int, int]) -> list[np.ndarray]:
    """For each session, how often a replay executes each of its acknowledged commands."""
    counts = {session: np.zeros(last_number, np.uint32) for session, last_number in acknowledged.items()}
    with JournalReader(journal) as reader, RecordingReplica() as replica:
        for blocks in remaining_blocks(reader):
            events = replica.record(blocks).events.rows
            own = events[events["number"] > 0]  # events that other sessions cause have no number
            commands = own[np.unique(own["seq"], return_index=True)[1]]
            for session, session_counts in counts.items():
                numbers = commands["number"][commands["session"] == session]
                np.add.at(session_counts, numbers[numbers <= len(session_counts)] - 1, 1)
    return list(counts.values())

"""Compares the members of a stopped cluster: their journals with each other, and with the states that they reported."""

from collections.abc import Mapping
from pathlib import Path
from typing import Any, NamedTuple

from seriatim.journal import JournalReader
from seriatim.sequencer.recovery.replay import remaining_blocks, replay
from seriatim.sequencer.replica import Replica

COMPARED = ("index", "seq", "header_hash", "outcome_hash", "state_hash")


class ReplicaComparison(NamedTuple):
    """The result of `compare_replicas`."""

    shortest: int
    """Id of the member with the shortest log."""
    seq: int
    """The last seq of that log."""
    state_hashes: dict[int, str]
    """Each member's state hash at that seq, from a replay of its own journal."""
    agree: bool


def compare_replicas(journals: Mapping[int, Path], final_states: Mapping[int, Mapping[str, Any]]) -> ReplicaComparison:
    """Replay each member's journal from its start. Both arguments are by member id.

    Members stop a few blocks apart. They agree if each member's replay reproduces its own final state and, along the
    way, the final state of every member that stopped earlier.
    """
    in_log_order = sorted(final_states, key=lambda member_id: final_states[member_id]["index"])
    shortest = in_log_order[0]
    state_hashes, agree = {}, True
    for member_id, journal in journals.items():
        with JournalReader(journal) as reader, Replica() as replica:
            for other_id in in_log_order[: in_log_order.index(member_id) + 1]:
                expected = final_states[other_id]
                replay(remaining_blocks(reader, expected["index"]), replica)
                replayed = replica.state.as_dict()
                state_hashes.setdefault(member_id, replayed["state_hash"])
                agree = agree and all(replayed[name] == expected[name] for name in COMPARED)
    return ReplicaComparison(shortest, final_states[shortest]["seq"], state_hashes, agree)

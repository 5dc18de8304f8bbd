"""Replays a journal to obtain its state."""

from collections.abc import Callable, Iterator
from contextlib import contextmanager
from pathlib import Path
from typing import Any

from seriatim._common.log import Log
from seriatim.dataset.times import Moment
from seriatim.journal import JournalReader
from seriatim.sequencer.recovery.overrides import check_overrides_reached
from seriatim.sequencer.recovery.replay import ReplayStatistics, remaining_blocks, replay
from seriatim.sequencer.recovery.snapshot_file import load_snapshot
from seriatim.sequencer.recovery.snapshot_store import replica_for_full_replay
from seriatim.sequencer.replica import Replica
from seriatim.tools.options.moments import journal_range

log = Log("seriatim.journal")


@contextmanager
def replayed_journal(
    folder: Path,
    on_progress: Callable[[int, int], None] | None = None,
    key: bytes = b"",
    snapshot: Path | None = None,
) -> Iterator[tuple[Replica, ReplayStatistics]]:
    """Replay a journal from its start, or from `snapshot`, to the commit position, and yield the replica.

    A truncated journal is replayed from its oldest snapshot. `on_progress(index, seq)` is called periodically, and
    `key` authenticates the journal's overrides.

    Raises `JournalError`, BadBlockError, PoisonMessage, OverrideRefused, UnknownLogic, SnapshotRefused or OSError.
    """
    with JournalReader(folder) as reader:
        if snapshot is None:  # with a snapshot only later blocks matter, and the reader raises at a gap in those
            reader.check_complete()
        with _initial_replica(reader, key, snapshot) as replica:
            replayed = replay(remaining_blocks(reader), replica, on_progress)
            check_overrides_reached(reader, replica)
            yield replica, replayed


def journal_state(
    folder: Path,
    on_progress: Callable[[int, int], None] | None = None,
    key: bytes = b"",
    snapshot: Path | None = None,
) -> dict[str, Any]:
    """The final state and speed of a replay. Arguments and errors are those of `replayed_journal`."""
    with replayed_journal(folder, on_progress, key, snapshot) as (replica, replayed):
        state = replica.state.as_dict()
        first_seq = replica.state.seq - replayed.messages + 1
    return {
        "seq": state.pop("seq"),
        "outcome_hash": state.pop("outcome_hash"),
        "state_hash": state.pop("state_hash"),
        "messages_per_second": round(replayed.messages_per_second),
        "first_seq": first_seq,
        "messages": replayed.messages,
        "blocks": replayed.blocks,
        "bytes": replayed.bytes,
        "seconds": round(replayed.elapsed_s, 3),
        **state,
    }


def replica_at(folder: Path, key_file: Path | None, at: Moment, snapshot: Path | None) -> Replica:
    """A replica after the last command at or before `at`, replayed from `snapshot` or else the nearest snapshot."""
    with journal_range(folder, key_file, allow_gaps=snapshot is not None) as source:
        seq = source.seq_at(at)
        return source.replica_at(seq) if snapshot is None else source.replica_from(snapshot, seq)


def state_at(folder: Path, key_file: Path | None, at: Moment, snapshot: Path | None) -> dict[str, Any]:
    """The position and hashes at a moment. In the middle of a block there is no header hash."""
    with replica_at(folder, key_file, at, snapshot) as replica, JournalReader(folder) as reader:
        state = replica.state.as_dict()
        if state["index"] >= reader.first_index:
            reader.seek(state["index"])
            if (block := reader.step()) is not None and block.next_seq > state["seq"] + 1:
                state["header_hash"] = None
    return {name: state.pop(name) for name in ("seq", "outcome_hash", "state_hash")} | state


def _initial_replica(reader: JournalReader, key: bytes, snapshot: Path | None) -> Replica:
    return replica_for_full_replay(reader, key, log) if snapshot is None else load_snapshot(snapshot, reader, key)
